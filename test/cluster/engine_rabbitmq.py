"""RabbitMQ under helm/rabbitmq. Clients of the Service publish, one message after the other, to quorum queues and count a message when the broker
confirmed it; a consumer acknowledges by hand all the time. A message is lost when it was confirmed and never came.

There is no primary: every member takes messages, so what must never be two is the cluster. While a case runs each agent is asked for the id of the
cluster that its broker belongs to, and which brokers run.
"""
import contextlib
import re
import threading
import time
import urllib.request

import pika

import load as load_
import shell
from engine import Engine
from world import World

QUEUES = ("mainstay.kept0", "mainstay.kept1", "mainstay.fresh", "mainstay.beside")
ERRORS = (pika.exceptions.AMQPError, OSError)
CLUSTER = "cluster"  # who acknowledges: all members as one


@contextlib.contextmanager
def as_os_error():
    """pika has errors of all kinds for a connection that ends under it."""
    try:
        yield
    except ERRORS:
        raise
    except Exception as other:
        raise OSError(f"{type(other).__name__}: {other}") from other


class Session:
    """A connection whose channel confirms. Its end is noticed by segments that nobody acknowledges (2 s) and by heartbeats."""

    def __init__(self, target, timeout):
        with as_os_error():
            self._open(target, timeout)

    def _open(self, target, timeout):
        told = dict(w.split("=", 1) for w in target.split())
        parameters = pika.ConnectionParameters(
            told["host"], int(told["port"]), credentials=pika.PlainCredentials(told["user"], told["password"]), heartbeat=4, blocked_connection_timeout=10,
            socket_timeout=timeout, stack_timeout=timeout + 2, connection_attempts=1, tcp_options={"TCP_USER_TIMEOUT": 2000})
        self.connection = pika.BlockingConnection(parameters)
        self.channel = self.connection.channel()
        self.channel.confirm_delivery()

    def publish(self, queue, ident):
        with as_os_error():
            self.channel.basic_publish("", queue, str(ident), pika.BasicProperties(delivery_mode=2), mandatory=True)

    def close(self):
        with contextlib.suppress(Exception):  # whatever pika makes of a connection that is half gone
            self.connection.close()


class Consumer:
    """Takes everything out of the queues, through the Service, all the time; knows what came."""

    def __init__(self, target, where):
        self.target, self.where = target, where
        self.lock, self.came, self.last, self.again = threading.Lock(), {q: {} for q in QUEUES}, time.monotonic(), 0
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        with shell.inside(self.where):
            while not self.ending.is_set():
                session = None
                try:
                    session = Session(self.target, 2.0)
                    session.channel.basic_qos(prefetch_count=100)
                    for queue in QUEUES:
                        session.channel.basic_consume(queue, lambda ch, method, _p, body, q=queue: self._got(ch, method, q, body))
                    while not self.ending.is_set():
                        session.connection.process_data_events(0.2)
                except Exception:  # whatever pika makes of a connection that ends under it
                    self.again += 1
                    time.sleep(0.2)
                finally:
                    if session:
                        session.close()

    def _got(self, channel, method, queue, body):
        with self.lock:
            ident = int(body)
            self.came[queue][ident] = self.came[queue].get(ident, 0) + 1
            self.last = time.monotonic()
        channel.basic_ack(method.delivery_tag)

    def all(self, quiet=3.0, timeout=60.0):
        """{queue: ids}, when nothing came for QUIET seconds."""
        end = time.monotonic() + timeout
        while time.monotonic() < end and time.monotonic() - self.last < quiet:
            time.sleep(0.2)
        with self.lock:
            return {q: set(ids) for q, ids in self.came.items()}

    def doubled(self):
        with self.lock:
            return sum(n > 1 for ids in self.came.values() for n in ids.values())

    def stop(self):
        self.ending.set()
        self.thread.join(10)


class Watch:
    """Which clusters there are and how many brokers were down at the same moment, asked of the agents twice a second."""

    def __init__(self, world):
        self.world, self.clusters, self.most_down, self.ending = world, set(), 0, threading.Event()
        self.missed = {}  # pod: looks in a row at which its broker did not say that it runs; one may be a slow answer
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        while not self.ending.wait(0.5):
            try:
                pods = self.world.pods()
            except Exception:  # the API server is away: who is where is not known
                continue
            for name in {*pods, *self.missed}:
                self.missed[name] = self.missed.get(name, 0) + 1
                with contextlib.suppress(Exception):  # no agent, no answer: its broker may run all the same
                    broker = self.world.status(name, 1)["broker"]
                    if broker.get("state") in ("running", "blocked"):
                        self.missed[name] = 0
                        self.clusters.update(filter(None, [broker["cluster_id"]]))  # an agent that has just begun does not know it yet
            self.most_down = max(self.most_down, sum(n > 1 for n in self.missed.values()))

    def stop(self):
        self.ending.set()
        self.thread.join(10)


class RabbitLoad(load_.Load):
    """With a consumer and a watch, until stop()."""

    def __init__(self, world, *args):
        super().__init__(*args)
        self.world, self.watch = world, None

    def start(self):
        self.watch = Watch(self.world)
        return super().start()

    def stop(self):
        super().stop()
        self.watch.stop()


class RabbitWorld(World):
    """The pod that is hit is that of the maintenance leader."""

    def first_values(self):
        values = super().first_values()
        values["mainstay"] = {**values["mainstay"], "shim": {"termWait": 60}}  # the other pods of an uninstall wait for so long
        return values

    def primary(self):
        """The maintenance leader's pod; None: none, or they do not agree."""
        told = set()
        for name in self.pods():
            with contextlib.suppress(Exception):  # one that is away says nothing
                told.add(self.status(name).get("leader") or None)
        told.discard(None)
        return told.pop() if len(told) == 1 else None

    def unwell(self):
        pods, why = self.pods(), ""
        if len(pods) != self.instances:
            return f"{len(pods)} pods, not {self.instances}"
        late = [n for n, p in pods.items() if not self.ready(p)]
        if late:
            return f"not Ready: {', '.join(late)}"
        ids, leaders = set(), set()
        for name in pods:
            status = self.status(name)
            broker = status["broker"]
            if broker["state"] != "running" or len(broker.get("running", [])) != self.instances or len(broker.get("members", [])) != self.instances:
                return f"{name}: {broker['state']}, sees {broker.get('running')} of {broker.get('members')}, {broker.get('work')}"
            why = why or next((w for w in broker.get("work", []) if re.match(r"repair|restart|removing|\S+ is bootstrapping", w)), "")
            ids.add(broker["cluster_id"])
            leaders.add(status.get("leader"))
        if why or len(leaders) != 1 or not leaders.isdisjoint({None, ""}):
            return why or f"leaders {leaders}"
        return "" if len(ids) == 1 else f"TWO CLUSTERS: {ids}"

    @staticmethod
    def ready(pod):
        return any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))

    def load(self):
        return RabbitLoad(self, self.engine, self.target(self.service), self.bed.netns(self.writer_node()), self.members, self.ids)

    def judge(self, load, planned=True):
        lost, unconfirmed, overlap, problems = super().judge(load, planned)
        if len(load.watch.clusters) > 1:
            problems.append(f"two clusters: {load.watch.clusters}")
        return lost, unconfirmed, overlap, problems

    def close(self):
        self.engine.end()
        super().close()


class Rabbitmq(Engine):
    name, release, container, process, section = "rabbitmq", "rb", "rabbitmq", "beam.smp", "rabbitmq"
    world = RabbitWorld
    values = {
        "rabbitmq": {"parameters": {"disk_free_limit.absolute": "50MB", "heartbeat": "60"}},
        "resources": {"requests": {"cpu": "50m", "memory": "256Mi"}, "limits": {"memory": "1Gi"}},
    }
    deadline = {"default": 0.0, "fast": 0.0}  # nobody is fenced
    node_goal = 8.0  # rabbitmq.netUserTimeout and a new leader: so long do new connections hang
    images, tag = ("agent", "rabbitmq"), "3-management"
    secret, key = "rb-default-user", "password"
    tables = QUEUES
    kept = 2
    errors = ERRORS
    reload, restart = None, ("heartbeat", "30", "60")
    title = "RabbitMQ 3.10.8"

    def __init__(self):
        self.consumer = None

    def target(self, host, password):
        return f"host={host} port=5672 user=default_user password={password}"

    def session(self, target, timeout):
        return Session(target, timeout)

    def table(self, source):
        return QUEUES[{"kept0": 0, "kept1": 1}.get(source, 3 if source.startswith("beside") else 2)]

    def promised(self, source, planned):
        return True  # a confirm is a promise, whatever breaks

    def write(self, session, source, ident, timeout):
        session.publish(self.table(source), ident)
        return CLUSTER, CLUSTER

    def pool(self, target, where):
        return Pool(target, where)

    # ---- the cluster ----
    def prepare(self, world):
        """The queues and the consumer. What is wrong with what Prometheus is told, if anything."""
        self.end()
        node = world.bed.layout.nodes[0].name
        with world.bed.inside(node):
            session = Session(world.target(world.service), 10.0)
            for queue in QUEUES:
                session.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", "x-quorum-initial-group-size": 3})
            session.close()
        self.consumer = Consumer(world.target(world.service), world.bed.netns(node))
        pod = sorted(world.pods())[0]
        with world.bed.inside(world.node_of(pod)):
            with urllib.request.urlopen(f"http://{world.address(pod)}:7401/metrics", timeout=10) as answer:
                text = answer.read().decode()
        missing = [n for n in ("\nrabbitmq_queues ", "\nmainstay_rabbitmq_maintenance_leader ") if n not in text]
        return [f"/metrics of {pod}'s agent has no {n.strip()}" for n in missing]

    def end(self):
        if self.consumer:
            self.consumer.stop()
        self.consumer = None

    def aim(self, world):
        """The Service has another address now."""
        self.consumer.target = world.target(world.service)

    def everywhere(self, world, primary, pods):
        return {"the consumer": self.consumer.all()}

    def show(self, world, parameter):
        """As the broker was started with."""
        told = {n: world.kubectl("exec", n, "-c", "rabbitmq", "--", "sh", "-c", "cat /var/lib/rabbitmq/mnesia.conf") for n in world.pods()}
        return {n: next((line.split("=", 1)[1].strip() for line in text.splitlines() if line.split("=")[0].strip() == parameter), "") for n, text in told.items()}

    def write_after(self, world):
        node = world.writer_node()
        with world.bed.inside(node):
            session = Session(world.target(world.service), 5.0)
            session.publish(QUEUES[2], -1)  # of nobody whose messages are counted
            session.close()
        return True


class Pool:
    """Twenty connections that do nothing."""

    def __init__(self, target, where):
        with shell.inside(where):
            self.sessions = [Session(target, 5.0) for _ in range(20)]

    def close(self):
        for session in self.sessions:
            session.close()
