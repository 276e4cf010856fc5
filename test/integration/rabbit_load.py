"""A confirming publisher and an acknowledging consumer on quorum queues, all the time; and the account of them.

    load = Load(ports, queues=3)      # a process of its own; ports of this machine, or "address:port"
    ...
    account = load.finish()           # {"confirmed": n, "lost": [...], "doubled": n, "longest_gap": s}

The publisher sends persistent messages, one by one, and counts a message only when the broker confirmed it. After an error, a nack or a silence it
opens a new connection to the next node. The consumer acknowledges by hand. At the end the queues are emptied; a message is lost when it
was confirmed and never came. If one queue stops delivering while the others go on, the consumer subscribes anew and counts that as a stall:
what waits in the queue is not lost (after a change of its leader, acknowledgements can go missing: rabbitmq-server issue 15473).
During `load.partition()` a queue may be out of the consumer's reach, so the consumer keeps its subscription and must be served again afterwards.
"""
import contextlib
import json
import subprocess
import sys
import threading
import time

import pika

MAX_GAP = 10  # seconds an operation may take before the connection is given up
OVERTAKEN = 100  # messages of other queues that must come before a silent one counts as stalled


def connect(ports, i, name):
    host, port = str(ports[i % len(ports)]).rpartition(":")[::2]
    params = pika.ConnectionParameters(host or "127.0.0.1", int(port), heartbeat=10, blocked_connection_timeout=MAX_GAP, socket_timeout=3,
                                       stack_timeout=5, connection_attempts=1, client_properties={"connection_name": name})
    return pika.BlockingConnection(params)


class Worker:
    def __init__(self, ports, queues):
        self.ports, self.queues = ports, queues
        self.confirmed, self.seen = {}, {}
        self.gaps, self.errors, self.stalls = [], 0, 0
        self.at = None  # which of `ports` the publisher is connected to
        self.took, self.got_at = [], None  # between two messages that came
        self.reachable = (0, 0)  # since that time and that many messages; in a partition, None
        self.stop = threading.Event()
        self.drained = threading.Event()

    def declare(self):
        end = time.monotonic() + 60
        while True:
            try:
                c = connect(self.ports, 0, "declare")
                ch = c.channel()
                for q in self.queues:
                    ch.queue_declare(q, durable=True, arguments={"x-queue-type": "quorum", "x-quorum-initial-group-size": 3})
                c.close()
                return
            except (pika.exceptions.AMQPError, OSError):
                if time.monotonic() > end:
                    raise
                time.sleep(0.5)

    def publish(self):
        n, i, last = 0, 0, time.monotonic()
        while not self.stop.is_set():
            c = None
            try:
                c = connect(self.ports, i, "publisher")
                self.at = self.ports[i % len(self.ports)]
                ch = c.channel()
                ch.confirm_delivery()
                while not self.stop.is_set():
                    q = self.queues[n % len(self.queues)]
                    n += 1
                    ch.basic_publish("", q, str(n), pika.BasicProperties(delivery_mode=2), mandatory=True)
                    now = time.monotonic()
                    self.gaps.append(now - last)
                    last = now
                    self.confirmed[n] = q
                    time.sleep(0.005)
            except Exception:  # pylint: disable=broad-except  # whatever pika throws: the next node
                self.errors += 1
                i += 1
                time.sleep(0.05)
            finally:
                try:
                    if c is not None and c.is_open:
                        c.close()
                except Exception:  # pylint: disable=broad-except
                    pass

    def consume(self):
        i = 1
        while not self.drained.is_set():
            try:
                c = connect(self.ports, i, "consumer")
                ch = c.channel()
                ch.basic_qos(prefetch_count=50)
                last = dict.fromkeys(self.queues, (time.monotonic(), len(self.seen)))

                def got(channel, method, _properties, body):
                    key, now = int(body), time.monotonic()
                    self.took.append(now - (self.got_at or now))
                    self.got_at = now
                    self.seen[key] = self.seen.get(key, 0) + 1
                    last[method.routing_key] = now, len(self.seen)
                    channel.basic_ack(method.delivery_tag)
                for q in self.queues:
                    ch.basic_consume(q, got)
                while not self.drained.is_set():
                    c.process_data_events(0.2)
                    if self.stalled(last.values()):
                        self.stalls += 1
                        break
                c.close()
            except Exception:  # pylint: disable=broad-except
                i += 1
                time.sleep(0.2)

    def stalled(self, last):
        """`last`: for each queue, the time and the number of all messages at its last delivery."""
        reachable = self.reachable
        since = [max(one, reachable) for one in last] if reachable else []
        return any(time.monotonic() - at > MAX_GAP and len(self.seen) - count > OVERTAKEN for at, count in since)

    def drain(self, consumer, seconds):
        """Ends that thread once all has come. Returns how many messages are still missing."""
        end = time.monotonic() + seconds
        while self.account()["lost_count"] and time.monotonic() < end:
            time.sleep(0.2)
        self.drained.set()
        consumer.join(10)
        return self.account()["lost_count"]

    def account(self):
        # Copies in one step each: the other threads go on.
        confirmed, seen, gaps, took = list(self.confirmed), dict(self.seen), list(self.gaps), list(self.took)
        lost = sorted(set(confirmed) - set(seen))
        return {"confirmed": len(confirmed), "lost": lost[:20], "lost_count": len(lost), "errors": self.errors, "stalls": self.stalls,
                "doubled": sum(1 for n in seen.values() if n > 1), "longest_gap": round(max(gaps, default=0), 2),
                "consumer_gap": round(max(took, default=0), 2), "publisher_at": self.at}


def main():
    config = json.loads(sys.argv[1])
    w = Worker(config["ports"], [f"load{i}" for i in range(config["queues"])])
    w.declare()
    threads = [threading.Thread(target=w.publish, daemon=True), threading.Thread(target=w.consume, daemon=True)]
    for t in threads:
        t.start()
    print("ready", flush=True)
    for line in sys.stdin:
        if line.strip() == "account":
            print(json.dumps(w.account()), flush=True)
        if line.strip() == "mark":  # the longest gap counts from here
            w.gaps.clear()
            w.took.clear()
            print("{}", flush=True)
        if line.strip() in ("cut", "mended"):
            w.reachable = None if line.strip() == "cut" else (time.monotonic(), len(w.seen))
            print("{}", flush=True)
        if line.strip() == "finish":
            break
    w.stop.set()
    threads[0].join(30)
    if missing := w.drain(threads[1], 60):  # nothing overtakes a stalled queue any more, so only a new consumer tells a stall from a loss
        w.drained.clear()
        again = threading.Thread(target=w.consume, daemon=True)
        again.start()
        w.stalls += w.drain(again, MAX_GAP) < missing
    print(json.dumps(w.account()), flush=True)


class Load:
    def __init__(self, ports, queues=3, where=None):
        """`where`: PID of a process in whose network the clients are."""
        there = ["/usr/bin/nsenter", f"--net=/proc/{where}/ns/net", "--"] if where else []
        self.p = subprocess.Popen([*there, "/usr/bin/setpriv", "--pdeathsig", "KILL", "--", sys.executable, __file__,
                                   json.dumps({"ports": ports, "queues": queues})], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                  start_new_session=True)  # Ctrl-C is for its owner, with whom it ends
        if self.p.stdout.readline().strip() != "ready":
            raise AssertionError("the load did not start")

    def ask(self, word):
        self.p.stdin.write(word + "\n")
        self.p.stdin.flush()
        return json.loads(self.p.stdout.readline())

    def account(self):
        return self.ask("account")

    def mark(self):
        """The longest gap of later accounts begins here."""
        self.ask("mark")

    @contextlib.contextmanager
    def partition(self):
        self.ask("cut")
        try:
            yield
        finally:
            self.ask("mended")

    def finish(self, allow_stalls=False):
        """A stall is a failure of its own: a consumer that does not subscribe anew would still be waiting."""
        out = self.ask("finish")
        self.close()
        if out["stalls"] and not allow_stalls:
            raise AssertionError(f"a queue stopped delivering until the consumer subscribed anew: {out}")
        return out

    def close(self):
        if self.p.poll() is None:
            self.p.kill()
        self.p.wait()
        self.p.stdout.close()
        try:
            self.p.stdin.close()
        except BrokenPipeError:
            pass  # what was still to be sent


if __name__ == "__main__":
    main()
