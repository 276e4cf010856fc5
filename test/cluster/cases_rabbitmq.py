"""Cases of RabbitMQ alone: who must never be down together, a member that is taken out and comes back, a lost disk, a full stop."""
import json
import socket
import time

from cases_change import certificate
from world import Failure, NAMESPACE


def _broker(w, pod):
    return w.status(pod)["broker"]


def _cluster(w):
    return _broker(w, f"{w.release}-0")["cluster_id"]


def _one_at_a_time(m):
    m.figures["most_down"] = m.load.watch.most_down
    m.note(f"at most {m.load.watch.most_down} of the brokers down at a time")
    if m.load.watch.most_down > 1:
        m.problem("two brokers were down together")


def _ask(w, *words, pod=None):
    return w.kubectl("exec", pod or w.primary(), "-c", "mainstay", "--", "mainstay", *words, "--yes")


def restart_all(w, m):
    """`mainstay restart` of all three at once"""
    pids = {n: w.server(n) for n in w.pods()}

    def all_of_them():
        for n in pids:
            _ask(w, "restart", n, pod=n)
    m.fault(all_of_them)
    w.wait("all three are other processes", lambda: all(w.server(n) not in ([], pids[n]) for n in pids), 420, 1)
    w.wait_well()
    m.note(f"all restarted in {m.since():.0f} s")
    _one_at_a_time(m)
    # Each new leader may meet the former one's last write; a leader that meets its own does not know what it wrote.
    refused = sum('"logger":"audit"' in line and "will retry: the cluster plan could not be saved" in line
                  for n in w.pods() for line in w.kubectl("logs", n, "-c", "mainstay", f"--since={m.since():.0f}s").splitlines())
    if refused > len(pids):
        m.problem(f"{refused} writes of the memory were refused")


def node_cut(w, m):
    """the node loses its network"""
    m.undo(w.bed.restore, m.node)
    m.fault(lambda: w.bed.cut(m.node))
    m.wait_clients(60)
    time.sleep(max(0, 40 - m.since()))
    w.bed.restore(m.node)
    m.healing_from()


def update(w, m):
    """`helm upgrade` that restarts all pods"""
    name, one, other = w.engine.restart
    w.parameters[name] = other if w.parameters[name] == one else one
    w.values["resources"]["requests"]["cpu"] = "60m" if w.values["resources"]["requests"]["cpu"] != "60m" else "50m"
    _roll(w, m)


def _roll(w, m):
    m.fault(lambda: w.helm("upgrade"))

    def rolled():
        s = w.bed.get("statefulset", w.release, NAMESPACE)
        st = s["status"]
        return (st.get("observedGeneration") == s["metadata"]["generation"] and st.get("updatedReplicas", 0) == w.instances
                and st["currentRevision"] == st["updateRevision"] and st.get("readyReplicas", 0) == w.instances)
    w.wait("all pods are of the new revision", rolled, 420, 0.5)
    w.wait_well()
    m.note(f"rolled in {m.since():.0f} s")
    _one_at_a_time(m)


def tls(w, m):
    """`helm upgrade` that adds TLS for clients"""
    name, trust = certificate(w, "broker-tls")
    w.values["rabbitmq"].update(tls={"secretName": "broker-tls"}, additionalPlugins=["rabbitmq_management", "rabbitmq_stomp"])
    _roll(w, m)
    with w.bed.inside(w.writer_node()):
        def answer(port, asked, by_tls=True):
            with socket.create_connection((w.service, port), 5) as plain:
                with trust.wrap_socket(plain, server_hostname=name) if by_tls else plain as s:
                    s.sendall(asked)
                    return s.recv(4096)
        heard = {"AMQP by TLS": answer(5671, b"AMQP\0\0\x09\x01")[:1] == b"\x01",  # a frame: connection.start
                 "management by TLS": answer(15671, f"GET /api/overview HTTP/1.1\r\nHost: {name}\r\n\r\n".encode()).startswith(b"HTTP/1.1 401"),
                 "STOMP": answer(61613, f"CONNECT\nlogin:default_user\npasscode:{w.password}\naccept-version:1.2\nhost:/\n\n\0".encode(), False).startswith(b"CONNECTED")}
    m.note(", ".join(heard) + " answered")
    for what in [k for k, well in heard.items() if not well]:
        m.problem(f"{what} did not answer as it should")


def pvc_lost(w, m):
    """pod, claim and data are lost"""
    claim, before = f"data-{m.primary}", _cluster(w)
    old = w.bed.get("pvc", claim, NAMESPACE)["metadata"]["uid"]
    w.kubectl("delete", "pvc", claim, "--wait=false")
    m.fault(lambda: w.kubectl("delete", "pod", m.primary, "--wait=false"))
    w.wait("another claim", lambda: w.bed.get("pvc", claim, NAMESPACE)["metadata"]["uid"] != old, 200)
    w.wait("another volume", lambda: w.bed.get("pvc", claim, NAMESPACE)["status"]["phase"] == "Bound", 120)
    m.undo(w.bed.recycle_volumes)
    w.wait_well()
    if _cluster(w) != before:
        m.problem(f"another cluster: {_cluster(w)}, it was {before}")


def scale(w, m):
    """scaled to two members and back"""
    last = f"{w.release}-2"
    m.fault(lambda: _ask(w, "forget", last))
    w.wait(f"{last} is taken out", lambda: last not in str(_broker(w, w.primary()).get("members")) and not _working(w), 180, 1)
    m.note(f"taken out after {m.since():.0f} s")
    w.instances = 2
    m.undo(setattr, w, "instances", 3)
    w.helm("upgrade")
    w.wait(f"{last} is gone", lambda: last not in w.pods(), 150)
    w.wait_well(300)
    m.note(f"two members and well after {m.since():.0f} s")
    w.kubectl("delete", "pvc", f"data-{last}")
    w.bed.recycle_volumes()
    w.instances = 3
    w.helm("upgrade")
    w.wait("three pods", lambda: len(w.pods()) == 3, 60)
    w.wait_well(400)
    m.note(f"three members again after {m.since():.0f} s")


def _working(w):
    return [s for s in _broker(w, w.primary()).get("work", []) if s.startswith(("removing", "repair", "restart"))]


def full_stop(w, m):
    """reinstalled on the kept volumes"""
    before = _cluster(w)
    m.load.stop()
    begun = time.monotonic()
    w.uninstall()
    gone = time.monotonic() - begun
    w.helm("install")
    begun = time.monotonic()
    w.wait_well(300)
    m.note(f"uninstalled in {gone:.0f} s, well again {time.monotonic() - begun:.0f} s after the install")
    w.service_of()
    if _cluster(w) != before:
        raise Failure(f"another cluster: {_cluster(w)}, it was {before}")
    m.load.service = w.target(w.service)
    w.engine.aim(w)
    w.wait("a client writes", lambda: w.engine.write_after(w), 60)


def memory_deleted(w, m):
    """lock and cluster plan are deleted"""
    before = json.loads(w.kubectl("get", "configmap", f"{w.release}-mainstay-memory", "-o", "json"))["metadata"]["uid"]
    m.fault(lambda: w.kubectl("delete", "configmap", f"{w.release}-mainstay", f"{w.release}-mainstay-memory"))
    w.wait("another memory", lambda: json.loads(w.kubectl("get", "configmap", f"{w.release}-mainstay-memory", "-o", "json"))["metadata"]["uid"] != before, 120, 1)
