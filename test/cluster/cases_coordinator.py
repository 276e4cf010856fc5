"""Cases of people who change a cluster through its coordinator from outside; the coordinator's pod that does it is killed in the middle."""
import re
import time

from coordinator import Coordinator
from world import Failure


def _pids(w):
    return {n: w.server(n) for n in w.pods()}


def _taken_up(c, m, killed, began):
    """Another pod than the killed one leads now."""
    m.note(f"{killed} was killed after {began:.1f} s, {c.leading()} went on")
    if c.leading() == killed:
        raise Failure(f"{killed} was to be killed")


def switchover(w, m):
    """`mainstay switchover`, its coordinator is killed meanwhile"""
    c = Coordinator.of(w)
    target = sorted(set(w.pods()) - {m.primary})[0]
    before = c.plan().get("id")
    m.fault(lambda: None)
    process = c.begin("switchover", target, "-y")
    c.wait_while(process, "the plan is recorded", lambda: _recorded(w) not in ("", before), 20)
    killed = c.kill()
    began = m.since()
    out = c.end(process, 120)
    m.note(out.strip().splitlines()[-1])
    w.wait(f"{target} has the label", lambda: w.primary() == target, 30)
    _taken_up(c, m, killed, began)


def _recorded(w):
    """The newest plan's id in the cluster's own state."""
    found = w.kubectl("get", "configmap", f"{w.release}-mainstay-plan", "-o", "jsonpath={.data.state}", check=False)
    return found.split('"id":"', 1)[1].split('"', 1)[0] if '"id":"' in found else ""


def restart(w, m):
    """`mainstay restart` of all, its coordinator is killed meanwhile"""
    c, pids = Coordinator.of(w), _pids(w)
    before = c.plan().get("id")
    m.fault(lambda: None)
    process = c.begin("restart", "-y")
    c.wait_while(process, "the second member's turn", lambda: c.plan().get("id") != before and c.step() >= 3, 60)
    killed = c.kill()
    began = m.since()
    out = c.end(process, 560)
    m.note(out.strip().splitlines()[-1])
    w.wait("all servers are other processes", lambda: all(p not in ([], pids[n]) for n, p in _pids(w).items()), 420, 1)
    m.note(f"all restarted in {m.since():.0f} s")
    _taken_up(c, m, killed, began)


def setting(w, m):
    """`mainstay config edit`, its coordinator is killed meanwhile"""
    c = Coordinator.of(w)
    name, one, other = w.engine.reload or w.engine.restart
    want = other if w.engine.show(w, name)[sorted(w.pods())[0]] == one else one
    m.fault(lambda: None)
    process = c.begin("config edit", "--set", f"{w.engine.section}.parameters.{name}={want}", "-y", timeout=60)
    time.sleep(0.1)
    killed = c.kill()
    began = m.since()
    m.note(" ".join(c.end(process, 90).split())[:200])
    if not w.engine.reload:  # RabbitMQ reads its parameters when it starts
        settings = f"{w.release}-mainstay-settings"
        w.wait("the members have it", lambda: all(re.search(rf'^ +{name}: "?{want}"? ', w.kubectl("exec", n, "-c", "mainstay", "--", "mainstay", "config", "show", n), re.M)
                                              for n in w.pods()), m.files_timeout(200), 2)
        m.note(f"{settings} was there after {m.since():.0f} s")
        c.end(c.begin("restart", "-y"), 560)
    w.wait(f"{name} is {want} at all members", lambda: set(w.engine.show(w, name).values()) == {want}, 420, 1)
    m.note(f"in force everywhere after {m.since():.0f} s")
    _taken_up(c, m, killed, began)
    c.ask("config edit", "--unset", f"{w.engine.section}.parameters.{name}", "-y")
