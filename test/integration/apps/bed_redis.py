"""Redis with backups, HAProxy as the route `service`, and the agents' Sentinel port."""
import contextlib
import pathlib
import secrets
import shutil
import time

from apps.bed import CRASH, INCIDENT, MachinesBed
from apps.issuers import Issuer
from apps.older_agents import NewSettings
from harness import BOUND
from incidents.on_call import USUAL_WORK, commands_in
from networks import InNetwork, MachinesCluster
from redis_archive import RecordingCluster, RecordingMember, to_text
from redis_load import APP, PASSWORD, Resp

TLS_PORT = 16379


def without_losses_of_crashes(life, alarms):
    """After a crash, `status` is right to report what the clients may have lost."""
    crashed = any(period.heading.startswith(CRASH) for period in life.periods)
    return [text for text in alarms if not (crashed and "nobody has accepted that loss" in text)]


class Machine(InNetwork, RecordingMember):
    def config(self):
        out = super().config()
        out["redis"]["sentinel_listen"] = f"{self.address}:{self.sentinel_port}"
        if "tls-port" not in self.parameters:
            out["redis"]["tls_port"] = TLS_PORT
        return out


class Machines(MachinesCluster, RecordingCluster):
    MEMBER, relay = Machine, True


class RedisBed(MachinesBed):
    EVENTS = {**MachinesBed.EVENTS, "endless script": f"{CRASH}, endless script", "revoked privilege": INCIDENT}
    ISSUERS = ("", *(kind for kind in Issuer.KINDS if kind != "ACME"))  # the chart needs ca.crt

    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        if life.released and life.issuer == "intermediate CA":
            life.issuer = "CA"  # released agents replicate in plain text with the former, and rightly warn
        self.prepare(c := Machines(3, build=life.build, profile="default"))
        self.write_users()
        self.new_settings = NewSettings(c) if life.released else None
        c.start()
        self.primary()
        self.port = self.start_route_to_primary("REDIS_CLIENTS.md")

    def write_users(self, *more_passwords, without=""):
        """With the rules that the chart gives its default user."""
        self.c.write_users(f"user {APP} on >{PASSWORD} ~* &* +@all -@admin", f"user watch on >{PASSWORD} +role +info +ping",
                           *(f"user {name} on {' '.join('>' + passwords[name] for passwords in (self.passwords, *more_passwords))} ~* &* +@all -@admin {without}"
                             for name in self.passwords))

    def login(self, name, route):
        address = "mymaster" if route == "sentinel" else f"127.0.0.1:{self.port}"
        return {"USER": name, "PASSWORD": self.passwords[name], "HOST:PORT": address}

    def sentinels(self, route):
        return ",".join(f"{m.address}:{m.sentinel_port}" for m in self.c.members if route == "sentinel")

    def stored(self, name, _application):
        return self.c.wait_primary().ask("LRANGE", name, "0", "-1", timeout=BOUND)

    def false_alarms(self):
        return without_losses_of_crashes(self.life, self.status())

    def wait_renewed(self):
        self.wait_served(lambda _: TLS_PORT)

    @staticmethod
    def serve_issued(member, files):
        member.parameters.update({"tls-port": str(TLS_PORT), "tls-cert-file": files["cert"], "tls-key-file": files["key"], "tls-ca-cert-file": files["ca"],
                                  "tls-auth-clients": "no"})
        member.overrides["silence"] = ["redis.shared-ca"]  # as docs/ENCRYPTION.md says for a CA that signs nothing else

    # ---- events ----
    def rolling_upgrade(self, period):
        if self.new_settings:
            self.new_settings.apply()
        super().rolling_upgrade(period)

    def new_password(self, _period):
        """As docs/REDIS.md says: both passwords, the clients, and then only the new one."""
        former, self.passwords = self.passwords, {name: secrets.token_hex(8) for name in self.passwords}
        self.write_users(former)
        self.reload()
        self.each_deployment(lambda d: d.restart())
        self.write_users()
        self.reload()

    def endless_script(self, period):
        """It has written, so only the end of the server ends it."""
        member = self.primary()
        with contextlib.closing(Resp(member.pg_port, host=member.address)) as worker:
            worker.send("EVAL", "redis.call('SET', 'half', 'done') while true do end", 0)
            fence, unfence = (command.split()[1:] for command in commands_in(self.await_warning(period, "a script is blocking")))
            self.ctl(member, *fence)
        self.repairs.append(lambda: self.ctl(member, *unfence))

    def revoked_privilege(self, period):
        """Only that with which the applications add their work, since workers exit if they may not take any."""
        time.sleep(USUAL_WORK)
        self.write_users(without="-lpush -rpush")
        self.reload()
        self.await_warning(period, "NOPERM")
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
