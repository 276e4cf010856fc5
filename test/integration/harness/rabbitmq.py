"""What a suite of RabbitMQ imports: `from harness.rabbitmq import RabbitAgents, Scratch, main, wait`.

RabbitAgents is a cluster with agents, Beside one node with its agent, Servers are nodes without agents. Each lives in a Scratch.
The package does not import this file, so that a change of RabbitMQ's helpers does not select the suites of the other engines (test/ci).
"""
from procs import Scratch
from rabbit_agents import RabbitAgents
from rabbit_beside import Beside
from rabbit_servers import BOOT_BOUND, Servers

from .running import BOUND, main, say
from .waiting import Failure, wait

__all__ = ["BOOT_BOUND", "BOUND", "Beside", "Failure", "RabbitAgents", "Scratch", "Servers", "main", "say", "wait"]
