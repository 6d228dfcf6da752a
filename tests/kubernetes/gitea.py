"""A real Gitea with one user, `acme`, who creates a private repository by pushing to it."""
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from shell import attempt, run, wait_until

URL = "http://10.99.0.1:3000"
SETTINGS = f"""[server]
ROOT_URL = {URL}/
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 20000
[repository]
ENABLE_PUSH_CREATE_USER = true
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
"""


@contextmanager
def serving() -> Iterator[str]:
    """Yields the user's token."""
    with TemporaryDirectory() as home:
        Path(home, "app.ini").write_text(SETTINGS)
        # It refuses to run as root, and another user cannot read root's cache.
        run(f"cp {os.environ['AIEX_CACHE']}/gitea/bin/gitea {home} && chown -R nobody {home}")
        gitea = f"setpriv --reuid nobody --regid nogroup --clear-groups env -iC {home} PATH=/usr/bin HOME={home} USER=nobody ./gitea -w {home} -c {home}/app.ini"
        token = run(f"""{gitea} migrate
          {gitea} admin user create --username acme --email acme@example.test --random-password --must-change-password=false
          {gitea} admin user generate-access-token --username acme --scopes all --raw""").split()[-1]
        with subprocess.Popen([*gitea.split(), "web"], stdout=subprocess.DEVNULL) as server:
            try:
                wait_until("Gitea answers", lambda: attempt(f"curl -f {URL}/api/healthz").returncode == 0)
                yield token
            finally:
                server.terminate()
