"""What is done to the cluster. Each case is one function of the world and the measurement; the sentence of its table is its docstring.

A case calls m.fault(...) at the moment from which an outage counts, and returns when what it did is done (or undone by m.undo). The
runner then waits until all clients write again and all members are well, and compares all rows (run.py).
"""
import signal
import time
from collections import namedtuple

import cases_backup
import cases_change
import cases_coordinator
import cases_rabbitmq
from engine import NODE
from engine_redis import WAITS
from procs import now_ns
from world import ROLE, Failure

# planned: nothing breaks, people only change something. engines: names of those that have the case; None: all.
Case = namedtuple("Case", "name function goal peer quick planned engines", defaults=(False, None))

# CloudNativePG 1.30.0, same kind of machine and bed, through its Service, measured 2026-11-23: seconds. Only what was measured there.
DEAD, KILL, SWITCH, DELETE = "75-79", "7.5-8.0", "7.5-8.7", "188"
FORCE, ISOLATED, API = "17.8-26.5", "75-79", "0.1"


def kill_server(w, m):
    """the server is killed"""
    m.fault(lambda: w.bed.kill_in(m.primary, w.engine.container, w.engine.process, "db"))


def kill_agent(w, m):
    """the agent is killed"""
    m.fault(lambda: w.bed.kill_in(m.primary, "mainstay", "main", "db"))


def kill_shim(w, m):
    """the shim is killed, and so its container"""
    before = w.server(m.primary)
    m.fault(lambda: w.bed.kill_in(m.primary, w.engine.container, "main", "db"))
    w.wait("another server runs there", lambda: w.server(m.primary) not in ([], before), 120, 0.2)  # else all looks well for another second


def kill_containers(w, m):
    """all processes of the pod are killed at once"""
    pids = [p for c in ("mainstay", w.engine.container) for p in w.bed.find_in(m.primary, c, "all", "db")]
    m.fault(lambda: m.send_kill(pids))


def delete_pod(w, m):
    """the pod is deleted with 20 sessions open"""
    pool = w.engine.pool(m.load.service, m.load.where)
    m.undo(pool.close)
    old = w.pods()[m.primary]["metadata"]["uid"]
    m.fault(lambda: w.kubectl("delete", "pod", m.primary, "--wait=false"))
    w.wait("the pod is made anew", lambda: w.pods()[m.primary]["metadata"]["uid"] != old, 120)


def delete_force(w, m):
    """the pod is deleted by force"""
    old = w.pods()[m.primary]["metadata"]["uid"]
    m.fault(lambda: w.kubectl("delete", "pod", m.primary, "--force", "--grace-period=0", "--wait=false"))
    w.wait("the pod is made anew", lambda: w.pods()[m.primary]["metadata"]["uid"] != old, 120)


def switchover(w, m):
    """`mainstay switchover`"""
    m.fault(lambda: w.kubectl("exec", m.primary, "-c", "mainstay", "--", "mainstay", "switchover", "--yes"))
    w.wait("another primary", lambda: w.primary() not in (None, m.primary), 60)


def node_cut(w, m):
    """the node loses its network"""
    m.undo(w.bed.restore, m.node)
    m.fault(lambda: w.bed.cut(m.node))
    m.wait_clients(60)
    ends = w.wait("the session beside the isolated primary is ended", lambda: [t for t in m.load.broken.get(m.address, []) if t > m.at], w.deadline + 20)
    ended = (ends[0] - m.at) / 1e9
    last = max(0, m.load.last_ack_of(m.address) - m.at) / 1e9
    m.figures.update(isolated_last_ack_s=round(last, 2), isolated_ended_s=round(ended, 2))
    m.note(f"isolated primary: last acknowledged {last:.2f} s after the cut, sessions ended after {ended:.1f} s (deadline {w.deadline:g})")
    if last > w.deadline or ended > w.deadline + 1:
        m.problem(f"the isolated primary was not silent within {w.deadline:g} s: last row {last:.2f} s, its session ended {ended:.1f} s after the cut")
    time.sleep(max(0, 20 - m.since()))
    w.bed.restore(m.node)
    m.healing_from()


def node_power(w, m):
    """the node loses power for 20 s"""
    m.undo(_power_on, w, m.node)
    m.fault(lambda: w.bed.power_off(m.node))
    m.wait_clients(60)
    time.sleep(max(0, 20 - m.since()))
    _power_on(w, m.node)
    m.healing_from()


def _cut_two(w, m):
    """Returns the member that is left, on the clients' node, and the other nodes."""
    m.may_lose = True
    pods, here = w.pods(), w.writer_node()
    left = next(n for n in pods if w.node_of(n) == here)
    gone = [w.node_of(n) for n in pods if n != left]

    def cut():
        for node in gone:
            m.undo(w.bed.restore, node)
            w.bed.cut(node)
    m.fault(cut)
    return left, gone


def two_cut(w, m):
    """two nodes lose their network, the primary's among them"""
    _, gone = _cut_two(w, m)
    gone_at = now_ns()
    w.wait("the last member takes writes", lambda: m.load.recovered(gone_at, but=WAITS), 60)
    w.wait("WAIT gives up", lambda before=len(m.load.warned): len(m.load.warned) > before, 30)
    if m.load.recovered(gone_at, 1):
        m.problem("WAIT confirmed a write without a replica")
    for node in gone:
        w.bed.restore(node)
    m.healing_from()


def accept_loss(w, m):
    """the nodes of the primary and of a standby lose their network: `mainstay failover --accept-loss`"""
    left, gone = _cut_two(w, m)
    gone_at = now_ns()
    time.sleep(15)
    if m.load.recovered(gone_at, 1):  # the others' writes may be missing: nobody may lead by itself, unless the last voter is left
        m.note(f"{left} had everything: it leads without being asked")
    else:
        m.note(w.kubectl("exec", left, "-c", "mainstay", "--", "mainstay", "failover", left, "--accept-loss", "--yes", timeout=90, check=False).strip())
    m.wait_clients(60)
    for node in gone:
        w.bed.restore(node)
    m.healing_from()


def label_lost(w, m):
    """somebody removes the label of the primary's pod"""
    m.fault(lambda: w.kubectl("label", "pod", m.primary, f"{ROLE}-"))
    w.wait("status names the label", lambda: "has lost the label primary" in str(w.status(m.primary)["warnings"]), 60)


def proxy_late(w, m):
    """a switchover that kube-proxy learns of 20 s late"""
    def send(number):
        for node in w.bed.cluster.ready_nodes():
            w.bed.daemons.signal(f"proxy-{node}", number)
    m.undo(send, signal.SIGCONT)
    send(signal.SIGSTOP)
    switchover(w, m)
    time.sleep(20)  # longer than a former primary turns all clients away
    send(signal.SIGCONT)
    m.healing_from()


def _power_on(w, node):
    if node not in w.bed.cluster.ready_nodes() or not w.bed.daemons.pid(f"kubelet-{node}"):
        w.bed.power_on(node)


def api_cut(w, m):
    """the node alone loses the API server for 30 s"""
    m.undo(w.bed.unblock, m.node)
    m.fault(lambda: w.bed.block(m.node, "api"))
    time.sleep(30)
    m.note(f"led by {m.leader_by_rows()}")
    w.bed.unblock(m.node)
    m.healing_from()


def kubelet_stopped(w, m):
    """the kubelet is stopped for 60 s"""
    m.undo(w.bed.start_kubelet, m.node)
    before = w.primary()
    m.fault(lambda: w.bed.stop_kubelet(m.node))
    time.sleep(20 if m.quick else 60)
    if w.primary() != before or len(m.terms()) > 1:
        m.problem(f"a stopped kubelet changed the primary from {before} to {w.primary()}")
    w.bed.start_kubelet(m.node)
    m.healing_from()


def api_down(w, m):
    """the API server is down for 60 s"""
    m.undo(w.bed.api_start)
    m.fault(w.bed.api_stop)
    time.sleep(20 if m.quick else 60)
    if len(m.terms()) > 1:
        m.problem("the primary changed while the API server was away")
    w.bed.api_start()
    m.healing_from()


def api_down_kill(w, m):
    """the server is killed while the API server is down for 40 s"""
    pids = w.server(m.primary)
    # The agents are through within seconds; Kubernetes' own watchers (endpoints, kube-proxy) ask again at intervals of up to a minute.
    m.bound = 180
    m.undo(w.bed.api_start)
    w.bed.api_stop()
    time.sleep(10)
    m.fault(lambda: m.send_kill(pids))
    end = time.monotonic() + 30
    while time.monotonic() < end and not m.load.recovered(m.at):
        time.sleep(0.1)
    back = m.since() if m.load.recovered(m.at) else None
    m.note("written again without the API server" if back else "nobody may take over without the lock: written again when the API server was back")
    time.sleep(max(0.0, end - time.monotonic()))
    w.bed.api_start()
    m.healing_from()


def drain(w, m):
    """the node is drained"""
    m.undo(w.bed.kubectl, "uncordon", m.node)
    m.fault(lambda: w.bed.kubectl("drain", m.node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=110s", timeout=120))
    m.wait_clients(60)
    if w.primary() == m.primary:
        raise Failure(f"{m.primary} still leads though its node is drained")
    w.bed.kubectl("uncordon", m.node)
    m.healing_from()


def pvc_lost(w, m):
    """pod, claim and data are lost"""
    claim = f"data-{m.primary}"
    old = w.bed.get("pvc", claim, "db")["metadata"]["uid"]
    w.kubectl("delete", "pvc", claim, "--wait=false")
    m.fault(lambda: w.kubectl("delete", "pod", m.primary, "--wait=false"))
    w.wait("another claim", lambda: w.bed.get("pvc", claim, "db")["metadata"]["uid"] != old, 150)
    w.wait("another volume", lambda: w.bed.get("pvc", claim, "db")["status"]["phase"] == "Bound", 120)
    m.undo(w.bed.recycle_volumes)


def volatile_container(w, m):
    """without volumes: the shim is killed"""
    m.fault(lambda: w.bed.kill_in(m.primary, w.engine.container, "main", "db"))


def volatile_pods(w, m):
    """without volumes: two primaries are deleted in turn"""
    for kind in ([], ["--force", "--grace-period=0"]):
        lead = w.primary()
        old = w.pods()[lead]["metadata"]["uid"]
        if m.at is None:
            m.fault(lambda: w.kubectl("delete", "pod", m.primary, "--wait=false"))
        else:
            w.kubectl("delete", "pod", lead, "--wait=false", *kind)
        w.wait("the pod is made anew", lambda: w.pods().get(lead, {"metadata": {"uid": old}})["metadata"]["uid"] != old, 120)
        w.wait_well()


CASES = [
    Case("kill-server", kill_server, 1.5, KILL, True),
    Case("kill-agent", kill_agent, 1.5, "", False, True),
    Case("kill-shim", kill_shim, 1.5, "", True),
    Case("kill-containers", kill_containers, NODE, "", False),
    Case("switchover", switchover, 1.5, SWITCH, False, True),
    Case("delete-pod", delete_pod, 1.5, DELETE, True, True),
    Case("delete-force", delete_force, 1.5, FORCE, True),
    Case("node-cut", node_cut, NODE, ISOLATED, True),
    Case("node-power", node_power, NODE, DEAD, False),
    Case("accept-loss", accept_loss, None, "", False, False, ("postgresql",)),
    Case("two-cut", two_cut, None, "", False, False, ("redis",)),
    Case("label-lost", label_lost, 15.0, "", True, True),
    Case("proxy-late", proxy_late, 25.0, "", False, True),
    Case("kubelet-stopped", kubelet_stopped, 1.5, "", False, True),
    Case("drain", drain, 1.5, "", False, True),
    Case("api-down", api_down, 1.5, API, True, True),
    Case("api-cut-primary", api_cut, NODE, "", False),
    Case("api-down-kill", api_down_kill, None, "", False),
    Case("upgrade-reload", cases_change.upgrade_reload, 1.5, "", False, True),
    Case("upgrade-restart", cases_change.upgrade_restart, 1.5, "", True, True),
    Case("upgrade-other", cases_change.upgrade_other, 1.5, "", False, True),
    Case("upgrade-middle", cases_change.upgrade_middle, 1.5, "", False, True),
    Case("upgrade-degraded", cases_change.upgrade_degraded, 1.5, "", False, True),
    Case("scale", cases_change.scale, 1.5, "", False, True),
    Case("pvc-lost", pvc_lost, 1.5, "", False, True),
    Case("password", cases_change.password, 1.5, "", False, True, ("redis",)),
    Case("tls", cases_change.tls, 1.5, "", False, True, ("redis",)),
    Case("by-switchover", cases_coordinator.switchover, 1.5, "", False, True),
    Case("by-restart", cases_coordinator.restart, 1.5, "", False, True),
    Case("by-setting", cases_coordinator.setting, 1.5, "", False, True),
    Case("reinstall", cases_change.reinstall, None, "", True, True),
    # The last ones: they install the release anew.
    Case("all-lost", cases_backup.all_lost, None, "", False, False, ("postgresql",)),
    Case("from-zalando", cases_backup.from_zalando, None, "", False, False, ("postgresql",)),
    Case("restores", cases_backup.redis_restores, None, "", False, False, ("redis",)),
    Case("volatile", volatile_container, 1.5, "", True, False, ("redis",)),
    Case("volatile-pods", volatile_pods, 1.5, "", False, False, ("redis",)),
]


# Without a primary. The same functions where what they do is the same.
RABBITMQ = [
    Case("kill-server", kill_server, 3.0, "", True),
    Case("kill-agent", kill_agent, 1.5, "", False, True),
    Case("kill-shim", kill_shim, 3.0, "", False),
    Case("restart-all", cases_rabbitmq.restart_all, 3.0, "", False, True),
    Case("delete-pod", delete_pod, 3.0, "", True, True),
    Case("delete-force", delete_force, 3.0, "", False),
    Case("node-cut", cases_rabbitmq.node_cut, NODE, "", True),
    Case("api-down", api_down, 1.5, "", False, True),
    Case("memory-deleted", cases_rabbitmq.memory_deleted, 1.5, "", False, True),
    Case("update", cases_rabbitmq.update, 3.0, "", True, True),
    Case("tls", cases_rabbitmq.tls, 3.0, "", False, True),
    Case("pvc-lost", cases_rabbitmq.pvc_lost, 3.0, "", False, True),
    Case("scale", cases_rabbitmq.scale, 3.0, "", False, True),
    Case("by-restart", cases_coordinator.restart, 3.0, "", False, True),
    Case("by-setting", cases_coordinator.setting, 3.0, "", False, True),
    Case("full-stop", cases_rabbitmq.full_stop, None, "", False, True),
]


def cases_of(engine):
    if engine.name == "rabbitmq":
        return RABBITMQ
    return [c for c in CASES if c.engines is None or engine.name in c.engines]
