#!/usr/bin/env python3
"""RabbitMQ's dashboard and the fleet's, answered by a real Prometheus beside one node: through an alarm, a crash and the end of all scrapes."""
import os
import signal

import asking
import clusters
from base import main

WRITES, NODES, MAY_FAIL, RESTORABLE = "Can it take publishes?", "Nodes that take them", "Could a node fail now?", "Restorable up to (ago)"


class Rabbitmq(asking.Case):
    dashboard = "rabbitmq"

    def test_one_node(self):
        node = clusters.rabbitmq(self)
        self.watch(None, "jobs", [node])
        self.expect({WRITES: "yes", NODES: 1, MAY_FAIL: "no", RESTORABLE: "definitions only", "Unhealthy members": 0})
        self.expect({"Clusters": 1, "Cannot write": 0, "Without a primary": 0, "Could not fail over": 1}, "fleet")
        self.expect_data(but=[("fleet", "Replica lag")])

        node.broker_ctl("set_disk_free_limit", "100000GB")
        self.expect({WRITES: "no", NODES: 0})
        self.expect_all_metrics(but=["mainstay_role"])  # by which a shared query tells the engines apart
        self.expect_marks([])

        self.eventually(lambda: bool(self.prometheus.query("rabbitmq_erlang_uptime_seconds > 60")), True)  # longer than its next boot takes
        os.kill(node.beam(), signal.SIGKILL)
        self.expect({WRITES: "no", "Unhealthy members": 1})
        self.expect({WRITES: "yes", "Unhealthy members": 0})
        self.expect_marks([node.name])

        self.expect_unknown(later=150)
        node.agent.kill()
        self.expect_unknown()


if __name__ == "__main__":
    main()
