"""One member of a cluster: its folders and ports, its shim and agent, the faults that it can suffer and the questions that it answers."""
import glob
import json
import os
import pwd
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

import psycopg2

import procs
import system_servers
from workload import Late, Session

from .waiting import Failure

PG_BIN = os.environ.get("MAINSTAY_PG_BIN", system_servers.PG_BIN)
APP = "app"
ADMIN = ("switchover", "failover", "pause", "resume", "restart", "reload", "reinit", "fence", "unfence", "forget", "durability", "promote", "demote",
         "upgrade")


class Member:
    bin = None  # the folder of its programs, if they are not the cluster's

    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name
        self.home = os.path.join(cluster.scratch.path, name)
        ports = cluster.ports
        self.pg_port, self.grpc_port, self.http_port = ports.take(), ports.take(), ports.take()
        self.data_dir = os.path.join(self.home, "pg", "data")
        self.run_dir = os.path.join(self.home, "run")
        self.shim_socket = os.path.join(self.run_dir, "shim.sock")
        self.config_file = os.path.join(self.home, "mainstay.yaml")
        self.shim_log = os.path.join(self.home, "shim.log")
        self.agent_log = os.path.join(self.home, "agent.log")
        self.pg_log = os.path.join(self.home, "postgresql.log")
        self.shim = self.agent = None
        self.overrides = {}
        self._make_folders()

    def _make_folders(self):
        for path in (self.home, os.path.join(self.home, "pg"), self.run_dir):
            os.mkdir(path, 0o700)
            self.cluster.own(path)

    # ---- configuration ----
    def config(self):
        c = self.cluster
        out = {
            "cluster": c.name, "name": self.name, "profile": c.profile, "durability": c.durability, "sync_count": c.sync_count,
            "members": [{"name": m.name, "peer": m.peer, "http": f"127.0.0.1:{m.http_port}"} for m in c.members if m is not self],
            "election": {"lock": "file", "path": c.lock_dir, "takeover": c.takeover},
            "listen": {"grpc": self.peer, "http": f"127.0.0.1:{self.http_port}"},
            "advertise": {"database": f"127.0.0.1:{self.pg_port}"},
            "shim": {"socket": self.shim_socket},
            "postgresql": {
                "data_dir": self.data_dir, "bin_dir": PG_BIN, "socket_dir": self.run_dir, "port": self.pg_port,
                "password_file": c.password_file, "initdb": ["--locale=C.UTF-8", "--encoding=UTF8"],
                "parameters": {"shared_buffers": "32MB", "max_wal_size": "256MB"},
            },
            "log": {"format": "text", "level": c.log_level},
        }
        for path, value in list(c.overrides.items()) + list(self.overrides.items()):
            node = out
            *parents, leaf = path.split("/")
            for p in parents:
                node = node.setdefault(p, {})
            if value is None:
                node.pop(leaf, None)
            else:
                node[leaf] = value
        return out

    def write_config(self):
        # JSON is YAML.
        with open(self.config_file + ".new", "w") as f:
            json.dump(self.config(), f, indent=2)
            f.write("\n")
        os.rename(self.config_file + ".new", self.config_file)
        self.cluster.own(self.config_file)

    @property
    def peer(self):
        return f"127.0.0.1:{self.grpc_port}"

    # ---- life ----
    def start(self):
        self.start_shim()
        self.start_agent()

    def start_shim(self):
        c = self.cluster
        argv = [os.path.join(self.bin or c.bin, "mainstay-shim"), "--socket", self.shim_socket, *self.programs(), "--data-dir", self.data_dir,
                "--mode", c.shim_mode, "--path", c.secrets]
        argv += c.shim_options
        if not c.relay:
            argv += ["--log", self.pg_log]
        if c.user:
            argv += ["--user", c.user]
        self.shim = procs.Proc(f"{self.name}/shim", procs.limited(argv), self.shim_log, scratch=c.scratch, env=c.environment(), **self.outputs("shim"))

    def programs(self):
        return ["--bin-dir", PG_BIN]

    def start_agent(self):
        c = self.cluster
        self.write_config()
        self.agent = procs.Proc(f"{self.name}/agent", procs.limited([os.path.join(self.bin or c.bin, "mainstay"), "agent", "--config", self.config_file]),
                                self.agent_log, user=c.user, scratch=c.scratch, env=c.environment(), **self.outputs("agent"))

    def outputs(self, _program):
        """Where a program's outputs go, when not into its log file: stdout=, stderr=."""
        return {}

    def agent_text(self):
        with open(self.agent_log, encoding="utf-8", errors="replace") as f:
            return f.read()

    def tails(self, count):
        """The last lines of what the programs wrote, for a person: (title, lines)."""
        for log in (self.agent_log, self.shim_log, self.pg_log):
            try:
                with open(log, errors="replace") as f:
                    yield log, f.readlines()[-count:]
            except OSError:
                continue

    def running(self):
        return bool(self.agent and self.agent.running() and self.shim and self.shim.running())

    def postmaster_pid(self):
        """In our PID namespace (the file has the one in the shim's)."""
        if not self.shim or not self.shim.running():
            return None
        for pid in procs.tree(self.shim.pid):
            try:
                with open(f"/proc/{pid}/comm") as f, open(f"/proc/{pid}/cmdline", "rb") as g:
                    # Its children rewrite their command lines to "postgres: demo: checkpointer" and the like.
                    if f.read().strip() == "postgres" and g.read().split(b"\0")[0].endswith(b"postgres"):
                        return pid
            except OSError:
                continue
        return None

    def database_pids(self):
        top = self.postmaster_pid()
        return procs.tree(top) if top else []

    def processes(self, title):
        """Of the database, with that word in its title."""
        for pid in self.database_pids():
            try:
                with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as f:
                    found = title in f.read()
            except OSError:
                continue  # a session that ended
            if found:
                yield pid

    def process(self, title):
        for pid in self.processes(title):
            return pid
        raise Failure(f"{self.name} has no {title}")

    def shim_pids(self):
        """The shim itself: the outer process and, with a PID namespace of its own, the inner one."""
        pids = []
        for pid in procs.tree(self.shim.pid):
            try:
                with open(f"/proc/{pid}/comm") as f:
                    if f.read().startswith("mainstay-shim"):
                        pids.append(pid)
            except OSError:
                pass
        return pids

    def all_pids(self):
        out = [self.agent.pid] if self.agent and self.agent.running() else []
        return out + (procs.tree(self.shim.pid) if self.shim and self.shim.running() else [])

    # ---- faults ----
    def kill_postmaster(self):
        pid = self.postmaster_pid()
        if pid is None:
            raise Failure(f"{self.name} has no postmaster to kill")
        os.kill(pid, signal.SIGKILL)
        return pid

    def pause_postmaster(self):
        os.kill(self.postmaster_pid(), signal.SIGSTOP)

    def kill_all(self):
        """Node death: agent, shim and database at once."""
        procs.send(self.all_pids(), signal.SIGKILL)
        for p in (self.agent, self.shim):
            p.popen.wait(10)

    def freeze_agent(self):
        self.agent.pause_without_flock(self.cluster.lock_dir)

    def pause_all(self):
        self.freeze_agent()
        for _ in range(2):  # twice: what was forked meanwhile
            procs.send(self.all_pids(), signal.SIGSTOP)

    def resume_all(self):
        procs.send(reversed(self.all_pids()), signal.SIGCONT)

    def pause_shim(self):
        procs.send(self.shim_pids(), signal.SIGSTOP)

    def pause_database(self):
        for _ in range(2):
            procs.send(self.database_pids(), signal.SIGSTOP)

    def resume_database(self):
        procs.send(self.database_pids(), signal.SIGCONT)

    def stop(self, timeout=20):
        """In good order: the agent first (a primary hands over), then the shim with its database."""
        for p in (self.agent, self.shim):
            if p and p.running():
                p.terminate(timeout)

    def settings_files(self):
        """The inodes of the files beside the data directory that are derived from the configuration."""
        return {path: os.stat(path).st_ino for path in glob.glob(self.data_dir + ".*") if ".mainstay." not in os.path.basename(path)}

    def wipe(self):
        """As a new disk: nothing of the data is left. Only when stopped."""
        assert not self.running()
        shutil.rmtree(os.path.join(self.home, "pg"))
        os.mkdir(os.path.join(self.home, "pg"), 0o700)
        self.cluster.own(os.path.join(self.home, "pg"))

    # ---- questions ----
    def dsn(self, user=APP):
        return (f"host=127.0.0.1 port={self.pg_port} user={user} password={user} dbname={APP} connect_timeout=3 "
                f"tcp_user_timeout=5000 gssencmode=disable sslmode=disable application_name=mainstay-test")

    def sql(self, statement, args=None, timeout=15.0):
        s = Session(self.dsn(), 5.0)
        try:
            return s.run(statement, args, timeout)
        finally:
            s.close()

    def superuser(self, statement, database="postgres"):
        """psql as the superuser over the unix socket."""
        prefix = ["/usr/bin/setpriv", "--reuid", self.cluster.user, "--regid", str(pwd.getpwnam(self.cluster.user).pw_gid),
                  "--init-groups"] if self.cluster.user else []
        out = subprocess.run(prefix + [os.path.join(PG_BIN, "psql"), "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-h", self.run_dir,
                                       "-p", str(self.pg_port), "-U", "postgres", "-d", database, "-c", statement],
                             capture_output=True, text=True, timeout=60, cwd="/", check=False)
        if out.returncode:
            raise Failure(f"psql on {self.name}: {out.stderr.strip()}")
        return out.stdout.strip()

    def http(self, path, timeout=2.0):
        """(code, body); code 0: no answer."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http_port}{path}", timeout=timeout) as r:
                return r.status, r.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()
        except OSError as e:
            return 0, str(e)

    def status(self, timeout=2.0):
        """The Status message of this member's agent; None: no answer."""
        code, body = self.http("/status", timeout)
        return json.loads(body) if code == 200 else None

    def decisions(self):
        """What `mainstay why` shows, oldest first, one line each: time, row, sentence, facts. []: no answer."""
        code, body = self.http("/decisions")
        decisions = json.loads(body).get("decisions", []) if code == 200 else []
        return [" ".join(d.get(field, "") for field in ("time", "row", "sentence", "facts")) for d in decisions]

    def probes(self):
        """How often this agent has probed its database; 0 also without an answer."""
        found = re.search(r"(?m)^mainstay_probe_duration_seconds_count\S* (\S+)$", self.http("/metrics", 10.0)[1])
        return float(found[1]) if found else 0

    def ctl(self, verb, *args, timeout=60, check=True):
        """mainstay VERB, asking this member first and the others if it does not answer."""
        addresses = [self.peer] + [m.peer for m in self.cluster.members if m is not self]
        argv = [os.path.join(self.cluster.bin, "mainstay"), verb, "--address", ",".join(addresses), "--timeout", f"{timeout}s"]
        argv += ["--yes"] if verb in ADMIN else []
        out = subprocess.run(argv + list(args), capture_output=True, text=True, timeout=timeout + 10, stdin=subprocess.DEVNULL,
                             env=self.cluster.environment(), check=False)
        if check and out.returncode:
            raise Failure(f"mainstay {verb} {' '.join(args)}: exit {out.returncode}: {out.stderr.strip() or out.stdout.strip()}")
        return out

    def accepts_writes(self):
        try:
            return not self.sql("SELECT pg_is_in_recovery()", timeout=2.0)[0][0]
        except (psycopg2.Error, Late):
            return False
