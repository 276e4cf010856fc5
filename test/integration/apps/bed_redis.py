"""Redis with backups, HAProxy as the route `service`, and the agents' Sentinel port."""
import pathlib
import secrets
import shutil

from apps.bed import MachinesBed
from harness import BOUND
from networks import InNetwork, MachinesCluster
from redis_archive import RecordingCluster, RecordingMember, to_text
from redis_load import APP, PASSWORD

TLS_PORT = 16379
# After a crash, `status` is right to report what the clients may have lost.
TRUE_AFTER_A_CRASH = "nobody has accepted that loss"


class Machine(InNetwork, RecordingMember):
    def config(self):
        out = super().config()
        out["redis"].update(sentinel_listen=f"{self.address}:{self.sentinel_port}", tls_port=TLS_PORT)
        return out


class Machines(MachinesCluster, RecordingCluster):
    MEMBER, relay = Machine, True


class RedisBed(MachinesBed):
    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        self.prepare(c := Machines(3, build=life.build, profile="default"))
        self.write_users()
        c.start()
        self.primary()
        self.port = self.start_route_to_primary("REDIS_CLIENTS.md")

    def write_users(self, *more_passwords):
        """With the rules that the chart gives its default user."""
        self.c.write_users(f"user {APP} on >{PASSWORD} ~* &* +@all -@admin", f"user watch on >{PASSWORD} +role +info +ping",
                           *(f"user {name} on {' '.join('>' + passwords[name] for passwords in (self.passwords, *more_passwords))} ~* &* +@all -@admin"
                             for name in self.passwords))

    def login(self, name, route):
        address = "mymaster" if route == "sentinel" else f"127.0.0.1:{self.port}"
        return {"USER": name, "PASSWORD": self.passwords[name], "HOST:PORT": address}

    def sentinels(self, route):
        return ",".join(f"{m.address}:{m.sentinel_port}" for m in self.c.members if route == "sentinel")

    def stored(self, name, _application):
        return self.c.wait_primary().ask("LRANGE", name, "0", "-1", timeout=BOUND)

    def false_alarms(self):
        crashed = any(period.heading == "crash" for period in self.life.periods)
        return [text for text in self.status() if not (crashed and TRUE_AFTER_A_CRASH in text)]

    def wait_renewed(self):
        for m in self.c.members:
            with m.inside():
                self.c.wait(f"{m.name} serves its new certificate", lambda m=m: m.secret.is_served(TLS_PORT), BOUND, 0.5)

    # ---- events ----
    def new_password(self, _period):
        """As docs/REDIS.md says: both passwords, the clients, and then only the new one."""
        former, self.passwords = self.passwords, {name: secrets.token_hex(8) for name in self.passwords}
        self.write_users(former)
        self.reload()
        self.each_deployment(lambda d: d.restart())
        self.write_users()
        self.reload()

    def restore(self, period):
        self.restore_to(period, lambda: to_text(self.c.moment()))
        self.repairs.append(self.delete_former_data)

    def delete_former_data(self):
        """As `status` asks."""
        for m in self.c.members:
            for folder in pathlib.Path(m.data_dir).glob("before-restore-*"):
                shutil.rmtree(folder)
