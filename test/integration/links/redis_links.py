"""Redis clusters whose members reach each other only through taps. The servers listen on 127.0.0.1, and the taps on the same ports of FRONT."""
import os
import pathlib
import unittest

import pki
from base import BOUND, KEEP, save_logs, say
from links.wire import Tap, authority, issue
from redis_archive import RecordingCluster, RecordingMember

FRONT, NAME = "127.0.0.2", "agent.demo.mainstay"


class TappedMember(RecordingMember):
    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.tls_port = cluster.ports.take()
        self.plain_tap, self.tls_tap = (Tap(port, port, FRONT) for port in (self.pg_port, self.tls_port))
        self.secret, self.own_secret = (pki.Secret(os.path.join(self.home, folder), cluster.own) for folder in ("tls", "server-tls"))
        self.overrides = {"advertise/database": f"{FRONT}:{self.pg_port}", "listen/admin": f"unix:{self.run_dir}/agent.sock"}

    def config(self):
        out = super().config()
        out["redis"]["bind"] = "127.0.0.1"
        out.setdefault("tls", {}).update(self.secret.config())
        if not self.bin:
            out["redis"]["tls_port"] = self.tls_port
        return out

    def ctl(self, verb, *args, timeout=60, check=True):
        return self.archive(verb, *args, timeout=timeout, check=check)

    def serve_own(self, files):
        """A certificate of the user's. By default Redis then asks clients for theirs."""
        self.own_secret.write(files)
        paths = self.own_secret.config()
        self.parameters.update({"tls-port": str(self.tls_port), "tls-cert-file": paths["cert"], "tls-key-file": paths["key"], "tls-ca-cert-file": paths["ca"]})

    def reload(self):
        self.write_config()
        self.cluster.wait("a reload", lambda: self.ctl("reload", self.name, "--yes", check=False).returncode == 0, BOUND, 0.3)

    def restart_agent(self):
        self.agent.terminate(BOUND)
        self.start_agent()

    def copies(self):
        """Full resyncs that it has loaded. A primary's counter includes the snapshots of backups."""
        return pathlib.Path(self.pg_log).read_text(errors="replace").count("sync: Finished with success")

    def problem(self, wanted):
        return " ".join(p["text"] for p in (self.status() or {}).get("problems", []) if p["id"] == wanted)

    def wait_problem(self, wanted, text=""):
        self.cluster.wait(f"{wanted} on {self.name}: {text}", lambda: (found := self.problem(wanted)) and text in found, BOUND, 0.2)


class TappedCluster(RecordingCluster):
    MEMBER = TappedMember

    def __init__(self, n):
        super().__init__(n, parameters={"save": "", "rdbcompression": "no", "repl-backlog-size": "32mb"}, profile="default")
        self.ca = self.authority("demo authority")
        for m in self.members:
            m.secret.write(self.issue())

    def authority(self, name):
        return authority(self.scratch.path, name)

    def issue(self, ca=None, **options):
        return issue(ca or self.ca, f"DNS:{NAME},IP:{FRONT}", **options)

    def start_plain(self):
        """As a cluster that was installed before its members had TLS."""
        self.overrides["tls/database"] = False
        self.start().ready()
        del self.overrides["tls/database"]
        for m in self.members:
            m.restart_agent()
            self.ready()
        return self

    def taps(self):
        return [tap for m in self.members for tap in (m.plain_tap, m.tls_tap)]

    def saw(self, text):
        return any(tap.saw(text.encode()) for tap in self.taps())

    def password(self):
        return pathlib.Path(self.password_file).read_text().strip()

    def wait_links(self, plain=()):
        """Until the primary's status shows TLS to all replicas but those. Returns the primary."""
        def shown():
            p = self.announced_primary()
            links = {m["name"]: str(m.get("link")).lower() for m in ((p and p.status()) or {}).get("members", [])}
            return p and all(links.get(m.name, "").endswith("plain" if m in plain or p in plain else "tls") for m in self.others(p) if m.running()) and p
        return self.wait(f"TLS on all links but those of {[m.name for m in plain]}", shown, BOUND, 0.2)

    def wait_green(self):
        self.wait("no warning", lambda: self.members[0].ctl("status", "--check=all", check=False).returncode == 0, BOUND, 0.3)

    def lead_by(self, member):
        """Asks b: the command line reads the files of `tls` too, and a test damages those of a."""
        self.wait(f"{member.name} leads", lambda: self.announced_primary() is member
                  or self["b"].ctl("switchover", member.name, "--yes", check=False).returncode == 0, BOUND, 0.3)

    def describe(self):
        return super().describe() + "".join(f"\n{name}: {(s or {}).get('warnings')}" for name, s in self.statuses().items())

    def close(self):
        super().close()
        for tap in self.taps():
            tap.close()


class LinksCase(unittest.TestCase):
    def cluster(self, n):
        say(f"{self.id()}: starts")
        c = TappedCluster(n)
        self.addCleanup(c.close)
        if KEEP:
            self.addCleanup(save_logs, c, os.path.join(KEEP, self.id()))
        return c

    def start_load(self, c):
        """It counts what a replica has confirmed, which a failover must keep."""
        load = c.load(wait=1, pause=0.02).start()
        self.addCleanup(load.stop)
        c.wait_writes(load, 10)
        return load

    def fail_over(self, c, load):
        """Only the server that was killed may need a full resync."""
        old = c.ready()
        before = [m.copies() for m in c.others(old)]
        old.kill_server()
        c.wait_primary(BOUND, other_than=old)
        c.ready()
        c.wait_writes(load, 10)
        self.assertEqual([m.copies() for m in c.others(old)], before)

    def finish(self, c, load):
        c.wait_writes(load, 10)
        load.stop()
        self.assertEqual(c.check(load), 0)
