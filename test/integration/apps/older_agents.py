"""What a released build cannot do yet, in a life that begins on it."""
import copy
import pathlib
import re
import subprocess

from harness import BOUND


def has_pool(build):
    verbs = subprocess.run([pathlib.Path(build, "agent/mainstay"), "--help"], capture_output=True, text=True, timeout=BOUND, check=True).stdout
    return bool(re.search(r"(?m)^ +pool ", verbs))


class NewSettings:
    """Those that the cluster's agents refuse as unknown. They are withheld until the upgrade."""

    def __init__(self, cluster):
        first = cluster.members[0]
        overrides = copy.deepcopy(first.overrides)  # writing merges "tls/database" into the value of "tls"
        first.write_config()
        first.overrides = overrides
        check = subprocess.run([pathlib.Path(cluster.bin, "mainstay"), "config", "check", "--config", first.config_file],
                               capture_output=True, text=True, timeout=BOUND, check=False)
        paths = [name.replace(".", "/") for name in re.findall(r"(\S+) is unknown", check.stdout + check.stderr)]
        self.withheld = [(of.overrides, path, of.overrides.pop(path)) for path in paths for of in (cluster, *cluster.members) if path in of.overrides]

    def apply(self):
        for overrides, path, value in self.withheld:
            overrides[path] = value
