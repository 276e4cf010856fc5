"""What a suite of Redis imports: `from harness.redis import RedisCase, main, wait`. RedisCase is ClusterCase with Redis in its members.

The package does not import this file, so that a change of Redis' helpers does not select the suites of the other engines (test/ci).
"""
from redis_case import RedisCase
from redis_harness import RedisCluster, RedisMember, server_version
from redis_load import RedisLoad
from resp import Resp, RespError

from .running import BOUND, main, say
from .waiting import Failure, wait

__all__ = ["BOUND", "Failure", "RedisCase", "RedisCluster", "RedisLoad", "RedisMember", "Resp", "RespError", "main", "say", "server_version", "wait"]
