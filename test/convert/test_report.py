#!/usr/bin/env python3
"""The report names every field and no password; files are taken as people keep them; bad ones get an error."""
import json
import os
import re
import subprocess
import unittest

from converting import HEADS, LINE, PROGRAM, ROOT, SAMPLES, convert, documents, manifest, places

BROKER = HEADS["rabbitmq"] + "metadata:\n  name: db\nspec:\n  replicas: 3\n  resources:\n    requests: {memory: 1Gi}\n    limits: {memory: 1Gi}\n"


def is_within(path, outer):
    return outer == "(all)" or path == outer or path.startswith((outer + ".", outer + "["))


class Report(unittest.TestCase):
    def test_every_field_has_a_line(self):
        for name, sample in SAMPLES.items():
            sections = re.split(r"\n\n", convert(sample).report)
            for document, section in zip(documents(sample), sections):
                reported = [path for _, _, path, _ in LINE.findall(section)]
                for path, holder, key in places(document):
                    # A text or a line of settings is reported by the names in it.
                    holders = (path, re.sub(r"\[\d+\]$", "", path)) if isinstance(holder[key], str) else (path,)
                    found = any(is_within(path, line) or any(is_within(line, h) for h in holders) for line in reported)
                    self.assertTrue(found, f"{name}: {path}")

    def test_an_unknown_field_is_copied_or_named(self):
        """In any map. Else it must be in a part that is, as a whole, not taken."""
        for name, sample in SAMPLES.items():
            source = documents(sample)
            marks = {}
            for document in source:
                for path, holder, key in [("", [document], 0), *places(document)]:
                    if isinstance(holder[key], dict) and not re.search(r"(requests|limits|\.users|imagePullSecrets\[\d\])$", path):
                        mark = f"zz{len(marks)}zz"
                        holder[key][mark] = "true"
                        marks[mark] = f"{path}.{mark}".lstrip(".")
            converted = convert(source)
            self.assertEqual(converted.status, 0, converted.report)
            whole = [path for _, verdict, path, _ in LINE.findall(converted.report) if verdict != "taken"]
            for mark, path in marks.items():
                self.assertTrue(mark in converted.text or mark in converted.report or any(is_within(path, p) for p in whole), f"{name}: {path}")

    def test_a_misspelt_field_is_not_possible(self):
        self.assertIn("    6  not possible  spec.replcas: unknown field", convert(BROKER.replace("replicas", "replcas")).report)

    def test_no_password_reaches_it(self):
        for name, sample in SAMPLES.items():
            self.assertIn("hunter2", sample.read_text())
            converted = convert(sample)
            self.assertNotIn("hunter2", converted.report, name)
            # The server needs the one in a line of pg_hba.conf.
            self.assertNotIn("hunter2", converted.text.replace("ldapbindpasswd=hunter2a", ""), name)

    def test_no_password_reaches_an_error(self):
        for source in ("auth: {password:hunter2}", "auth:\n  password: *hunter2", 'auth:\n  password: "hunter2\\q"', "auth: {password=hunter2, password=hunter2}",
                       "extraEnvVars: PASS=hunter2", "podLabels: hunter2", "extraConfiguration: |\n  default_pass\n  hunter2", "auth:\n  password: a: hunter2"):
            self.assertNotIn("hunter2", convert(source, "--bitnami", "rabbitmq").report, source)

    def test_the_page_shows_what_it_prints(self):
        blocks = re.findall(r"^```\w*\n(.*?)^```", (ROOT / "docs" / "CONVERT.md").read_text(), re.M | re.S)
        self.assertEqual(blocks[1].split("\n", 1)[1], convert(blocks[0]).report)


class Files(unittest.TestCase):
    def test_a_full_disk_fails_and_a_closed_pipe_does_not(self):
        """`completion` stands for the commands that do not check their output themselves."""
        reader, writer = os.pipe()
        os.close(reader)
        for target, code in (("/dev/full", 1), (writer, 0)):
            with open(target, "wb") as out:
                done = subprocess.run([PROGRAM, "completion", "bash"], stdout=out, stderr=subprocess.PIPE, text=True, timeout=60,
                                      restore_signals=False)  # SIGPIPE stays ignored, as under systemd
            self.assertEqual((done.returncode, "its output is incomplete" in done.stderr), (code, code == 1), done.stderr)

    def test_the_same_cluster_in_other_forms(self):
        expected = convert(BROKER).values
        plain = {"apiVersion": "rabbitmq.com/v1beta1", "kind": "RabbitmqCluster", "metadata": {"name": "db"},
                 "spec": {"replicas": 3, "resources": {"requests": {"memory": "1Gi"}, "limits": {"memory": "1Gi"}}}}
        served = {**plain, "status": {"conditions": [{"type": "AllReplicasReady"}]},
                  "metadata": {"name": "db", "uid": "1", "generation": 4, "managedFields": [{"fieldsV1": {"f:spec": {}}}],
                               "annotations": {"kubectl.kubernetes.io/last-applied-configuration": '{"default_pass": "hunter2"}'}}}
        forms = {
            "Windows": b"\xef\xbb\xbf" + BROKER.replace("\n", "\r\n").encode(),
            "PowerShell": BROKER.replace("\n", "\r\n").encode("utf-16"),
            "JSON": json.dumps(plain, indent="\t"),
            "JSON with escapes": json.dumps({**plain, "status": "\U0001f600 \\ud83d\\ude00"}),
            "kubectl get": json.dumps({"apiVersion": "v1", "kind": "List", "items": [served], "metadata": {"resourceVersion": ""}}),
            "jq": json.dumps([served]),
            "documents": f"---\n# nothing\n---\napiVersion: v1\nkind: Namespace\nmetadata: {{name: a}}\n---\n{BROKER}...\n---\n",
            "anchor": BROKER.replace("requests: {", "requests: &r {").replace("limits: {memory: 1Gi}", "limits: *r"),
            "merge": BROKER.replace("  replicas: 3", "  <<: [{replicas: 3, resources: {}}, {replicas: 1}]"),
            "twice": BROKER.replace("  replicas: 3", "  replicas: 1\n  replicas: '3'"),
            "no-break spaces": BROKER.replace("  ", "\xa0\xa0"),
        }
        for name, source in forms.items():
            with self.subTest(name):
                converted = convert(source)
                self.assertEqual(converted.values, expected)
                self.assertNotIn("not possible  ", converted.report)
                self.assertNotIn("hunter2", converted.report)

    def test_several_clusters(self):
        source = "---\n".join((BROKER, manifest("spotahome", "{}", "cache"), manifest("cnpg", "{}")))
        self.assertEqual([(chart, key) for chart, key, _ in convert(source).releases()], [("rabbitmq", "db"), ("redis", "cache"), ("postgresql", "db-2")])
        self.assertEqual(convert(source, "--name", "db").values, convert(BROKER).values)
        self.assertIn("give --name one of: db, cache, db-2", convert(source, "--name", "other").report)

    def test_bad_input(self):
        bomb = "a0: &a0 [x, x]\n" + "".join(f"a{n}: &a{n} [*a{n - 1}, *a{n - 1}]\n" for n in range(1, 40))
        for source, flags, words in (
                (BROKER.replace("3", "three"), (), 'standard input: line 6: spec.replicas is "three"; write a whole number'),
                (BROKER.replace("1Gi", "1GB"), (), 'line 8: spec.resources.requests.memory is "1GB"; write a quantity'),
                (BROKER.replace("3", "${COUNT}"), (), "fill in the file's variables first"),
                (BROKER.replace("3", "{{ .Values.count }}"), (), "line 6: a key is not a string; if the file is a template"),
                (BROKER.replace("  replicas", "\treplicas"), (), "indented with a tab"),
                ("{a: 1},", (), "line 1"), ("a: &a [*a]", (), "inside of its own anchor"), ("[" * 100 + "]" * 100, (), "nested too deeply"),
                (bomb, (), "too many values"), ("#" * (5 << 20), (), "more than 4194304 bytes"),
                ("", (), "name it with --bitnami"), ("auth: {username: a}", (), "name it with --bitnami"),
                (BROKER.replace("RabbitmqC", "RabbitMQC"), (), 'line 1 begins a "RabbitMQCluster" of "rabbitmq.com/v1beta1"'),
                (BROKER, ("--bitnami", "redis"), "--bitnami is for values"),
                (BROKER, ("--backup-url", "s3://a", "--backup-secret", "b"), "--backup-url is for PostgreSQL"),
                (BROKER, ("--backup-url", "s3://a"), "needs --backup-secret"), (BROKER, ("--backup-secret", "b"), "needs --backup-url")):
            with self.subTest(words):
                converted = convert(source, *flags)
                self.assertEqual((converted.status, converted.text), (2, ""))
                self.assertIn(words, converted.report)

    def test_a_file_by_its_name(self):
        done = subprocess.run([PROGRAM, "convert", "-f", SAMPLES["spotahome"]], capture_output=True, text=True, timeout=30)
        self.assertEqual(done.stdout, convert(SAMPLES["spotahome"]).text)
        for path in ROOT / "missing.yaml", ROOT:
            done = subprocess.run([PROGRAM, "convert", "-f", path], capture_output=True, text=True, timeout=30)
            self.assertEqual(done.returncode, 2)
            self.assertIn(str(path), done.stderr)


if __name__ == "__main__":
    unittest.main()
