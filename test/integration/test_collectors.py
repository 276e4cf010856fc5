#!/usr/bin/env python3
"""The log collectors themselves with the configurations of docs/collectors, on the examples of lines, split as containerd splits them.

Neither is in Debian 12, so each runs where it is named:
  MAINSTAY_FLUENT_BIT  the program, "fluent-bit"
  MAINSTAY_FLUENTD     the command, "fluentd"; with fluent-plugin-concat and fluent-plugin-rewrite-tag-filter
What is changed of a configuration: where the files are, that they are read from their beginning, that there is no API server to ask, and where it goes.
"""
import json
import os
import re
import shlex
import time
import unittest

import outputs
import procs

FLUENT_BIT, FLUENTD = os.environ.get("MAINSTAY_FLUENT_BIT"), os.environ.get("MAINSTAY_FLUENTD")
LOG = "shop-0_prod_mainstay-0123456789abcdef.log"


def page(*name):
    with open(os.path.join(outputs.ROOT, "docs", *name), encoding="utf-8") as f:
        return f.read()


def examples():
    """Every line that the page shows, and one that containerd splits into three."""
    lines = [line for line in page("schema", "examples.md").splitlines() if line.startswith('{"ts":')]
    longest = json.loads(next(line for line in lines if '"class":"audit"' in line))
    return lines + [json.dumps(dict(longest, msg=longest["msg"] + "x" * 40_000), separators=(",", ":"))]


class Collector(unittest.TestCase):
    def setUp(self):
        self.scratch = procs.Scratch(prefix="mainstay-collectors-")
        self.addCleanup(self.scratch.close)
        self.home = self.scratch.path
        self.lines = examples()
        self.assertGreater(len(self.lines), 40)
        with open(os.path.join(self.home, LOG), "wb") as f:
            f.write(outputs.cri_split("\n".join(self.lines + [""]).encode()))
            f.write(outputs.cri_split(b'{"level":"warn","component":"agent","msg":"is not passed on","error":"a text"}\n', b"stderr"))

    def run_one(self, argv, log, taken, env=None):
        """What `taken()` says, [(tag, record)], once it is as much as there is."""
        proc = procs.Proc("collector", argv, log, scratch=self.scratch, env=env)
        deadline = time.monotonic() + 30
        try:
            while len(taken()) < len(self.lines) and time.monotonic() < deadline:
                self.assertTrue(proc.running(), f"it ended: {self.text(log)[-3000:]}")
                time.sleep(0.2)
            time.sleep(0.5)  # nothing comes twice
            return taken()
        finally:
            proc.terminate(10)

    def compare(self, records, is_audit):
        """Every record whole, with the types it had, and of the right stream."""
        got = {json.dumps(self.own(r), sort_keys=True): tag for tag, r in records}
        for line in self.lines:
            entry = json.loads(line)
            tag = got.get(json.dumps(entry, sort_keys=True))
            self.assertIsNotNone(tag, f"of {len(self.lines)} came {len(records)}; this one not as it was: {line[:1000]}")
            self.assertEqual(tag.startswith("audit."), is_audit(entry), f"{tag}: {line[:300]}")
        self.assertEqual(len(records), len(self.lines))

    @staticmethod
    def text(path):
        with open(path, encoding="utf-8") as f:
            return f.read()

    @staticmethod
    def own(record):
        return {k: v for k, v in record.items() if k not in outputs.TAKEN}

    @unittest.skipUnless(FLUENT_BIT, "no MAINSTAY_FLUENT_BIT")
    def test_fluent_bit(self):
        text = page("collectors", "fluent-bit.conf").replace("/var/log/containers", self.home).replace("/var/log/mainstay.db", self.home + "/db")
        text = text.replace("Name              tail", "Name              tail\n    Read_from_Head    On")
        text = text.replace("Name                kubernetes", "Name                kubernetes\n    Dummy_Meta          On")
        text = text[:text.index("[OUTPUT]")]
        for tag in ("audit", "kube"):
            text += f"[OUTPUT]\n    Name   file\n    Match  {tag}.*\n    Path   {self.home}\n    File   {tag}.out\n    Format plain\n"
        path = os.path.join(self.home, "fluent-bit.conf")
        with open(path, "w", encoding="utf-8") as f:
            f.write("[SERVICE]\n    Flush 0.2\n" + text)

        def taken():
            out = []
            for tag in ("audit", "kube"):
                try:
                    out += [(tag + ".", json.loads(line)) for line in self.text(os.path.join(self.home, tag + ".out")).split("\n")[:-1]]
                except FileNotFoundError:
                    pass
            return out
        # pgaudit's lines of the database go with the audit log.
        self.compare(self.run_one([FLUENT_BIT, "-c", path], os.path.join(self.home, "log"), taken),
                     lambda e: e["schema"] == "mainstay.audit/v1" or e.get("class") == "audit")

    @unittest.skipUnless(FLUENTD, "no MAINSTAY_FLUENTD")
    def test_fluentd(self):
        text = page("collectors", "fluentd.conf").replace("/var/log/containers", self.home).replace("/var/log/mainstay.pos", self.home + "/pos")
        text = text[:text.index("<match {audit,database}.**>")]
        path, log = os.path.join(self.home, "fluentd.conf"), os.path.join(self.home, "log")
        with open(path, "w", encoding="utf-8") as f:
            f.write(text + "<match {audit,database}.**>\n  @type stdout\n</match>\n")

        def taken():
            return [(m[1], json.loads(m[2]))
                    for m in re.finditer(r"^\S+ \S+ \S+ ((?:audit|database)\.\S+): (\{.*\})$", self.text(log), re.M)]
        self.compare(self.run_one(shlex.split(FLUENTD) + ["-c", path], log, taken), lambda e: e["schema"] == "mainstay.audit/v1")


if __name__ == "__main__":
    unittest.main(verbosity=2)
