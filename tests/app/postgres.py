"""A PostgreSQL server of the tests' own, on a free loopback port. It trusts the user `postgres`."""
import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from programs import PATIENCE_SECONDS, refuse, temporary_folder

NOBODY = 65534
# A repo's pool has two connections for each core, and several VMs run at a time.
CONNECTIONS_MAX = 500


@contextmanager
def serving() -> Iterator[int]:
    """Yields the port when the server answers; then stops the server and removes its data."""
    program = find_pg_ctl()
    # PostgreSQL does not run as root.
    user = NOBODY if os.geteuid() == 0 else None

    def pg_ctl(*arguments: str) -> None:
        subprocess.run([program, "--silent", "--wait", "-D", data, *arguments], user=user, group=user, cwd="/",
                       env={"LC_ALL": "C"}, check=True, timeout=PATIENCE_SECONDS)

    with temporary_folder() as data:
        if user is not None:
            os.chown(data, user, user)
        pg_ctl("init", "-o", "--no-sync --no-locale --encoding=UTF8 --auth=trust -U postgres")
        port = free_port()
        try:
            pg_ctl("start", "--log", f"{data}/log", "-o", f"-F -k '' -h 127.0.0.1 -p {port} -N {CONNECTIONS_MAX}")
            yield port
        finally:
            if (data / "postmaster.pid").exists():
                pg_ctl("stop", "--mode=immediate")


def find_pg_ctl() -> str:
    # Debian keeps the server's programs off the path.
    versions = Path("/usr/lib/postgresql").glob("*/bin/pg_ctl")
    found = shutil.which("pg_ctl") or max(versions, key=lambda path: float(path.parts[-3]), default=None)
    if found is None:
        refuse("PostgreSQL is not installed", "run tests/setup, or put pg_ctl on PATH")
    return str(found)


def free_port() -> int:
    """PostgreSQL cannot be given port 0."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])
