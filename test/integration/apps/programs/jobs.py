"""jobs.py celery|rq serve|work: a service that enqueues a job for each order, and its worker."""
import http.server
import os
import socket
import sys
import urllib.parse

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(__file__))

import celery
import redis
import rq
from redis.backoff import ExponentialBackoff
from redis.retry import Retry

NAME, URL = os.environ["NAME"], urllib.parse.urlsplit(os.environ["URL"])
SENTINELS = [address for address in os.environ["SENTINELS"].split(",") if address]
SETTINGS = eval(f"dict({os.environ['SETTINGS']})", {"redis": redis, "socket": socket, "Retry": Retry, "ExponentialBackoff": ExponentialBackoff})


def work(token):
    with open("done", "a", encoding="utf-8") as done:
        done.write(f"{token}\n")


def serve(add):
    class Orders(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            try:
                add(self.rfile.read(int(self.headers["Content-Length"])).decode().rpartition("token=")[2])
                error = ""
            except Exception as raised:
                error = repr(raised)
            self.send_response_only(500 if error else 200)
            self.end_headers()
            self.wfile.write(error.encode())
    http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Orders).serve_forever()


def run_celery(role):
    app = celery.Celery(NAME, broker=URL.geturl())
    app.conf.update(task_default_queue=NAME, **SETTINGS)
    if SENTINELS:
        app.conf.broker_url = ";".join(f"sentinel://{URL.username}:{URL.password}@{address}{URL.path}" for address in SENTINELS)
        app.conf.broker_transport_options = {**app.conf.broker_transport_options, "master_name": URL.hostname}
    task = app.task(name="work")(work)
    if role == "serve":
        serve(task.delay)
    app.worker_main(["worker", "--concurrency", "2", "--hostname", NAME])


def run_rq(role):
    if SENTINELS:
        sentinel = redis.Sentinel([(host, int(port)) for host, port in (address.split(":") for address in SENTINELS)], **SETTINGS)
        server = sentinel.master_for(URL.hostname, username=URL.username, password=URL.password)
    else:
        server = redis.Redis.from_url(URL.geturl(), **SETTINGS)
    if role == "serve":
        serve(lambda token: rq.Queue(NAME, connection=server).enqueue("jobs.work", token))
    sys.modules["jobs"] = sys.modules[__name__]  # or each job's process would import it again
    rq.Worker([NAME], connection=server).work(logging_level="WARNING")


if __name__ == "__main__":
    {"celery": run_celery, "rq": run_rq}[sys.argv[1]](sys.argv[2])
