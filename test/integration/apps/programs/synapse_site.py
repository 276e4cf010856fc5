"""Matrix's homeserver Synapse, with a configuration for one busy user. It migrates its own schema when it starts."""
import json
import os
import sys
import urllib.parse

from synapse.app import homeserver

url = urllib.parse.urlsplit(os.environ["URL"])
login = {"user": url.username, "password": url.password, "dbname": url.path[1:], "host": url.hostname, "port": url.port}
with open("homeserver.yaml", "w", encoding="utf-8") as f:
    json.dump({"server_name": "shop", "report_stats": False, "trusted_key_servers": [], "federation_domain_whitelist": [], "media_store_path": "media",
               "signing_key": "ed25519 a_shop " + "A" * 43, "macaroon_secret_key": "shop", "log_config": "log.yaml",
               "enable_registration": True, "enable_registration_without_verification": True, "bcrypt_rounds": 4,
               "rc_message": {"per_second": 1000, "burst_count": 1000},
               "listeners": [{"port": int(os.environ["PORT"]), "bind_addresses": ["127.0.0.1"], "type": "http", "resources": [{"names": ["client"]}]}],
               "database": {"name": "psycopg2", "args": {**login, **eval(f"dict({os.environ['SETTINGS'].replace(':', '=')})")}}}, f)
with open("log.yaml", "w", encoding="utf-8") as f:
    json.dump({"version": 1, "handlers": {"out": {"class": "logging.StreamHandler"}}, "root": {"level": "WARNING", "handlers": ["out"]}}, f)
sys.argv = ["synapse", "--config-path", "homeserver.yaml"]
homeserver.main()
