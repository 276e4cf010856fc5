#!/usr/bin/env python3
"""monitoring/opensearch and docs/LOG_ALERTS.md. `Files` needs no server. `Live` installs as the page says, puts the lines of real faults and of
quiet times into a real OpenSearch, and runs every monitor and the review on each scene. It prints the messages, which the page shows.
"""
import datetime
import glob
import json
import os
import re
import subprocess
import time
import unittest

import log_stories
import opensearch
from opensearch import ROOT

FOLDER = os.path.join(ROOT, "monitoring", "opensearch")
INDEX = "mainstay-logs-2026.12.27"
DELAY = 30_000  # ms by which the monitors' periods lie back, so that all lines in them can be searched
# What Fluent Bit and Fluentd add. Labels with dots are the usual reason for refused lines.
ADDED = ({"@timestamp": "2026-12-27T09:00:00.000Z", "time": "2026-12-27T09:00:00.000000000Z", "stream": "stdout", "_p": "F",
          "kubernetes": {"pod_name": "pg-0", "labels": {"app": "pg", "app.kubernetes.io/name": "postgresql"}}},
         {"@timestamp": "2026-12-27T09:00:00.000000000+00:00", "stream": "stdout", "logtag": "F", "kubernetes": {"labels": {"app": {"name": "pg"}}}})


def text(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as f:
        return f.read()


PAGE = text("docs", "LOG_ALERTS.md")
TEMPLATE = json.loads(text(FOLDER, "index-template.json"))
MONITORS = {os.path.basename(path)[:-5]: json.loads(text(path)) for path in sorted(glob.glob(os.path.join(FOLDER, "monitors", "*.json")))}
EXAMPLES = [line for line in text("docs", "schema", "examples.md").splitlines() if line.startswith('{"ts":')]


def leaves(node, path=""):
    if "properties" not in node:
        return {path: node}
    return {k: v for name, child in node["properties"].items() for k, v in leaves(child, f"{path}.{name}".lstrip(".")).items()}


def now():
    return time.time_ns() // 1_000_000


class Files(unittest.TestCase):
    def test_the_template_has_every_key_of_the_schemas(self):
        fitting = {"string": ("keyword", "text"), "integer": ("long", "double"), "number": ("double",), "boolean": ("boolean",), "array": ("keyword",)}
        mapped, known = leaves(TEMPLATE["template"]["mappings"]), set()
        for path in glob.glob(os.path.join(ROOT, "docs", "schema", "*.json")):
            for key, rule in leaves(json.loads(text(path))).items():
                known.add(key)
                if rule.get("type") != "object":
                    kinds = fitting[rule.get("type", "boolean" if rule.get("const") is True else "string")]
                    kinds = ("date",) if "T[0-9]{2}:" in rule.get("pattern", "") else kinds if "enum" not in rule else ("keyword",)
                    self.assertIn(mapped.get(key, {}).get("type"), kinds, f"{key} in index-template.json")
        self.assertGreater(len(known), 90)
        self.assertEqual({key for key in mapped.keys() - known if not key.startswith(("mainstay.", "request.params."))}, {"other"})

    def test_the_page_has_a_section_for_each_monitor(self):
        sections = {title.lower().replace(" ", "-") for title in re.findall(r"(?m)^### (.*)", PAGE)}
        self.assertEqual({re.search(r"LOG_ALERTS\.md#(\S+)", json.dumps(m))[1] for m in MONITORS.values()}, sections)

    def test_the_collectors_lead_to_the_index(self):
        for name, password in (("fluent-bit.conf", "${OPENSEARCH_PASSWORD}"), ("fluentd.conf", "\"#{ENV.fetch('OPENSEARCH_PASSWORD')}\"")):
            settings = {k.lower(): v for k, v in re.findall(r"(?m)^ +(\S+) +(.*)$", text("docs", "collectors", name))}
            self.assertEqual([settings["logstash_prefix"] + "-*"], TEMPLATE["index_patterns"], name)
            self.assertEqual(settings.get("http_passwd") or settings["password"], password, name)


class Live(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        if problem := opensearch.fetch():
            raise unittest.SkipTest(problem)
        cls.server = opensearch.OpenSearch()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()
        cls.front = opensearch.Front(cls.server)
        cls.addClassCleanup(cls.front.close)
        with open(os.path.join(cls.server.scratch.path, ".netrc"), "w", encoding="ascii") as f:
            f.write('machine 127.0.0.1 login {} password "{}"\n'.format(*cls.front.LOGIN))
        cls.installed = [cls.shell("\n".join(re.findall(r"(?m)^\$ (\S+manage\.sh install-.*)", PAGE))) for _ in range(2)]

    @classmethod
    def shell(cls, lines, status=0, **env):
        env = {"PATH": os.environ["PATH"], "HOME": cls.server.scratch.path, "OPENSEARCH": cls.front.url, "DASHBOARDS": cls.front.url, **env}
        done = subprocess.run(["bash", "-ec", lines], cwd=ROOT, env=env, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == status, f"{lines}: {done.returncode} {done.stdout} {done.stderr}"
        return done.stdout + done.stderr

    def tearDown(self):
        self.server.ask("DELETE", "mainstay-logs-*")

    def put(self, lines, **more):
        """None is refused. The monitors' period in which they arrived."""
        time.sleep(0.002)  # periods are counted in ms
        start = now() - 1
        self.assertEqual([answer for answer in self.server.put(lines, INDEX, **more) if answer["status"] != 201][:3], [])
        return start + DELAY, now() + DELAY

    def sent(self, start, end):
        return {name: message for name, monitor in MONITORS.items() if (message := self.server.run(monitor, start, end))}

    def test_installing_twice_makes_no_duplicates(self):
        shown = re.search(r"(?s)```console\n(\$ \S+manage\.sh install-index.*?)```", PAGE)[1]
        self.assertEqual(self.installed, [re.sub(r"(?m)^\$ .*\n", "", shown)] * 2)
        wanted = json.loads(json.dumps(list(MONITORS.values())).replace('"CHANNEL"', json.dumps(self.front.CHANNEL)))
        self.assertCountEqual(self.front.monitors(), wanted)
        self.assertEqual(list(self.front.saved), [("index-pattern", "mainstay-logs"), ("search", "mainstay-review")])

    def test_mistakes_are_named(self):
        manage = "monitoring/opensearch/manage.sh"
        self.assertIn("a channel must have the id 'nobody'", self.shell(f"{manage} install-monitors $OPENSEARCH nobody", 1))
        self.assertIn("no handler found", self.shell(f"{manage} install-monitors {self.server.url} on-call", 1))
        self.assertIn("that of OpenSearch Dashboards", self.shell(f"{manage} install-search {self.server.url}", 1))
        self.assertIn("~/.netrc", self.shell(f"{manage} install-index $OPENSEARCH", 1, HOME=FOLDER))
        self.assertIn("usage", self.shell(f"{manage} install-monitors $OPENSEARCH", 2))
        self.assertIn("check that the collector delivers", self.shell(f"{manage} review $OPENSEARCH", 1))
        self.server.ask("DELETE", "_index_template/mainstay-logs")
        self.put(EXAMPLES)
        self.assertIn(f"{INDEX} was made without the template", self.shell(f"{manage} install-index $OPENSEARCH", 1))

    def test_no_index_is_no_alert(self):
        self.assertEqual(self.sent(0, now() + DELAY), {})

    def test_no_key_adds_a_field_or_has_a_line_refused(self):
        admin = json.loads(next(line for line in EXAMPLES if '"accept_loss"' in line))
        event = json.loads(next(line for line in EXAMPLES if '"class":"audit"' in line))
        odd = [{"": "x"}, {"a": "x"}, {"a.b": "x"}, {"a..b": "x", ".": "x"}, *({f"key{i}": "x"} for i in range(1100))]
        lines = [{**event, "seq": 10**6 + i, "event": {"name": "user.created", "fields": fields}} for i, fields in enumerate(odd)]
        lines += [{**admin, "seq": 10**6, "request": {**admin["request"], "params": {"new": "x"}}}]
        lines += [{"object": "a text", "error": "a text", "ts": 1, "schema": 1}, {"log": "no JSON"}, {"msg": {"a": 1}}]
        self.put(EXAMPLES + list(map(json.dumps, lines)))
        mapping = self.server.ask("GET", f"{INDEX}/_mapping")[INDEX]["mappings"]
        self.assertEqual(leaves(mapping), leaves(TEMPLATE["template"]["mappings"]))

    def test_a_late_line_is_reported_once_and_a_repeated_one_not_again(self):
        line = next(line for line in EXAMPLES if '"fence.kill"' in line).replace('"ts":"2026', '"ts":"2020')
        self.put([line], operation="create")
        self.assertEqual(self.server.put([line], INDEX, "create")[0]["status"], 409)
        (hit,) = self.server.ask("GET", f"{INDEX}/_search")["hits"]["hits"]
        at = int(datetime.datetime.fromisoformat(hit["_source"]["mainstay"]["received"]).timestamp()) * 1000
        for first in (at, at + DELAY, at + DELAY + 1000):
            self.assertEqual(sum("fence-kill" in self.sent(first + i * 60_000, first + (i + 1) * 60_000) for i in (-2, -1, 0, 1)), 1)

    def test_refused_logins_are_counted_for_each_cluster(self):
        def refused(namespace, count):
            line = json.loads(next(line for line in EXAMPLES if '"http.denied"' in line))
            return [json.dumps({**line, "boot": namespace, "seq": i + 1, "object": {**line["object"], "namespace": namespace}}) for i in range(count)]
        self.assertEqual(self.sent(*self.put(refused("one", log_stories.TRIES - 1) + refused("two", log_stories.TRIES - 1))), {})
        message = self.sent(*self.put(refused("three", log_stories.TRIES - 1) + refused("four", log_stories.TRIES)))["refused-logins"]
        self.assertEqual(message.splitlines()[0], "Mainstay: refused logins in four/demo")

    def test_postgresql(self):
        self.watch(log_stories.postgresql, "shop/demo")

    def test_redis(self):
        self.watch(log_stories.redis, "web/sessions")

    def test_rabbitmq(self):
        self.watch(log_stories.rabbitmq, "mq")

    def watch(self, story, cluster):
        saved = self.front.saved["search", "mainstay-review"]["attributes"]["kibanaSavedObjectMeta"]["searchSourceJSON"]
        reviewed = 0
        for number, scene in enumerate(list(story())):
            with self.subTest(scene.name):
                lines = [json.loads(line) if line.startswith("{") else {"log": line} for line in scene.others + scene.lines]
                start, end = self.put([json.dumps({**line, **ADDED[number % 2]}) for line in lines], operation=("create", "index")[number % 2])
                review = [{"query_string": {"query": json.loads(saved)["query"]["query"]}}, {"range": {"mainstay.received": {"gt": start - DELAY}}}]
                found = {"review": self.server.ask("POST", f"{INDEX}/_search", {"size": 10000, "query": {"bool": {"filter": review}}})}
                found.update({name: self.server.search(monitor, start, end, size=10000) for name, monitor in MONITORS.items()})
                found = {name: [hit["_source"] for hit in result["hits"]["hits"]] for name, result in found.items()}
                reviewed += len(found["review"])
                for name, hits in found.items():
                    self.compare(name, hits, scene.found.get(name, []))
                messages = self.sent(start, end)
                self.assertEqual(messages.keys(), scene.found.keys() - {"review", *scene.silent})
                for name, message in messages.items():
                    print(f"\n{cluster}, {scene.name}:\n{message}")
                    latest = max(found[name], key=lambda line: line["ts"])
                    self.assertTrue(message.startswith(f"{MONITORS[name]['name']} in {cluster}\n"), message)
                    self.assertIn(f"- {latest['ts']} member {latest['object']['pod']}: ", message)
                    self.assertIn("\n" + message.splitlines()[-2] + "\n", PAGE, "the page shows what to do")
        printed = self.shell(re.search(r"(?m)^\$ (\S+manage\.sh review .*)", PAGE)[1]).splitlines()
        print("", *(line[:200] for line in printed[:30]), sep="\n")
        self.assertEqual([line.split()[1] for line in printed], [cluster] * reviewed)

    def compare(self, name, hits, wanted):
        """Each line is wanted, and nothing that is wanted is missing."""
        left = [json.dumps(hit, separators=(",", ":")) for hit in hits]
        for part in wanted:
            matching = [line for line in left if part.removesuffix("...") in line]
            self.assertTrue(matching, f"{name} does not find {part}")
            for line in matching if part.endswith("...") else matching[:1]:
                left.remove(line)
        self.assertEqual(left[:3], [], f"{name} finds too much")


if __name__ == "__main__":
    unittest.main()
