"""What the steps of torture_plan.py do to members of either engine, and what puts it right again.

A step's function is named as the step and returns what undoes it, or None. Programs that are gone come back at the end of the round, as a
container runtime or systemd brings them back; nothing else is done for the cluster.
"""
import os
import signal
import threading
import time

import procs
from harness import Failure
from procs import now_ns

ALONE = 60  # seconds until the one member that an administrator chose must lead
SUCCESSOR = 15  # seconds in which a second fault waits for a new term


class Faults:
    def __init__(self, world, say):
        self.world, self.c, self.say = world, world.cluster, say
        self.undo, self.asked, self.roles = [], [], {}

    # ---- a round ----
    def play(self, plan, primary):
        standbys = [m for m in self.c.members if m is not primary]
        self.roles = {"primary": primary, **{f"standby{i}": m for i, m in enumerate(standbys, 1)}}
        self.undo, self.asked, hit = [], [], set()
        for step in plan.steps:
            m = self.member(step.on)
            if m is not None and (not m.running() or self.world.spares(step, m, hit)):
                self.say(f"  {step}: left out{'' if m.running() else f', {m.name} is down'}")
                continue
            self.say(f"  {step}{f' ({m.name})' if m else ''}")
            back = getattr(self, step.what, None) or getattr(self.world, step.what)
            back = back(m, step.options)
            hit.add((step.what, m.name if m else "all"))
            if back:
                self.undo.append(back)
            time.sleep(step.pause)
        time.sleep(plan.hold)
        self.put_right()
        return hit

    def member(self, role):
        if role == "leader":
            return self.c.announced_primary() or self.roles["primary"]
        return self.roles.get(role)

    def put_right(self):
        for back in reversed(self.undo):
            try:
                back()
            except (ProcessLookupError, Failure):
                pass  # it died meanwhile, or is no standby any more
        self.undo = []
        for m in self.c.members:
            if not m.shim.running():
                m.start_shim()
            if not m.agent.running():
                m.start_agent()
        for thread in self.asked:
            thread.join(30)

    # ---- processes ----
    def kill_server(self, m, _o):
        if m.postmaster_pid():
            os.kill(m.postmaster_pid(), signal.SIGKILL)

    def stop_database(self, m, _o):
        m.pause_database()
        return m.resume_database

    def kill_agent(self, m, _o):
        m.agent.kill()

    def stop_agent(self, m, _o):
        m.freeze_agent()
        return m.agent.resume

    def kill_shim(self, m, _o):
        m.shim.kill()

    def stop_shim(self, m, _o):
        m.pause_shim()
        return lambda: procs.send(m.shim_pids(), signal.SIGCONT)

    def kill_node(self, m, _o):
        m.kill_all()

    def stop_node(self, m, _o):
        m.pause_all()
        return m.resume_all

    def power_cut_node(self, m, _o):
        m.kill_all()
        m.disk.power_cut()

    # ---- network and lock ----
    def cut_off(self, m, _o):
        """From the other members, from clients that are not on its machine, and from the lock."""
        self.c.cut_lock(m)
        self.c.cut_network(m)
        return lambda: self.c.mend(m)

    still_network = cut_off

    def cut_lock(self, m, _o):
        self.c.cut_lock(m)
        return lambda: self.c.mend(m)

    def delete_lock(self, _m, _o):
        try:
            os.unlink(os.path.join(self.c.lock_dir, "lock.json"))
        except FileNotFoundError:
            pass

    # ---- people ----
    def ask(self, m, *words):
        """Meanwhile the next fault may come."""
        thread = threading.Thread(target=m.ctl, args=words, kwargs={"timeout": 15, "check": False}, daemon=True)
        thread.start()
        self.asked.append(thread)

    def switchover(self, m, _o):
        self.ask(m, "switchover")

    def restart(self, m, _o):
        self.ask(m, "restart", m.name)

    def reinit(self, m, _o):
        self.ask(m, "reinit", m.name)

    # ---- a new primary ----
    def second_fault(self, m, o):
        def successor():
            name = self.c.record().get("holder_name", m.name)
            return name != m.name and self.c[name]
        since = now_ns()
        getattr(self, o["first"])(m, {})
        try:
            new = self.c.wait("another member takes the lock", successor, SUCCESSOR, 0.005)
        except Failure:
            self.say("  the second fault is left out: the primary has not changed")  # it restarted in place, or refused
            return None
        time.sleep(o["after"])
        if o["then"] == "stop_node" and self.world.loses:
            return None  # as in `spares`
        back = getattr(self, o["then"])(new, {})
        if o["first"] == "switchover" and o["then"] in ("kill_node", "power_cut_node"):
            self.world.survives(new, since)
        return back

    # ---- everybody ----
    def all_die(self, power):
        """At once. With `power` what was not synced is gone, too."""
        for _ in range(2):  # twice: what was forked meanwhile
            procs.send([pid for m in self.c.members for pid in m.all_pids()], signal.SIGKILL)
        for m in self.c.members:
            for p in (m.agent, m.shim):
                p.popen.wait(10)
        if power:
            for m in self.c.members:
                m.disk.power_cut()
                self.c.mend(m)  # who boots has a network
        self.world.all_died()

    def power_cut(self, _m, o):
        back = [self.roles[role] for role in o["back"]]
        first, rest = back[:o["first"]], back[o["first"]:]
        for again in (o["again"], None) if o["again"] else (None,):
            self.all_die(power=True)
            for m, gap in zip(first, o["gaps"]):
                m.start()
                time.sleep(gap)
            time.sleep(again or 0)
        if rest:
            time.sleep(o["rest"])
        for m, gap in zip(rest, o["gaps"]):
            m.start()
            time.sleep(gap)

    def accept_loss(self, _m, o):
        """One member is left and an administrator lets it lead, whatever the others had. With two names the second one leads next, and
        neither knows of the other."""
        for name in o["leads"]:
            self.all_die(o["how"] == "power")
            m = self.c[name]
            m.start()
            time.sleep(o["wait"])
            accepted, end = None, time.monotonic() + ALONE
            while not m.accepts_writes():
                if time.monotonic() > end:
                    raise Failure(f"{name} is alone and does not lead {ALONE} s after `failover {name} --accept-loss`\n{self.c.describe()}")
                at = now_ns()
                if m.ctl("failover", name, "--accept-loss", timeout=5, check=False).returncode not in (2, 3, 4):  # refused, or nobody there
                    accepted = accepted or at
            if accepted:
                self.world.accept(m, accepted)
            self.world.write_alone(m)
