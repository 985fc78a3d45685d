"""Starts the tests' processes, and waits for conditions."""

import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

PATIENCE_S = 120
# Postgres and PgBouncer refuse to run as root.
SERVER_USER = "nobody" if os.geteuid() == 0 else None

Process = subprocess.Popen[bytes]


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.5)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def running(
    command: Sequence[str | Path],
    log: Path,
    variables: Mapping[str, str] = {},
    user: str | None = None,
    stop: signal.Signals = signal.SIGKILL,
) -> Iterator[Process]:
    """Runs the command in the log's folder. It inherits no variable that could name one of your own stores."""
    environment = {name: os.environ[name] for name in ("PATH", "HOME", "JAVA_HOME", "TMPDIR") if name in os.environ}
    environment.update(variables)
    with (
        log.open("ab") as file,
        subprocess.Popen(command, cwd=log.parent, env=environment, stdout=file, stderr=file, user=user) as process,
    ):
        try:
            yield process
        finally:
            process.send_signal(stop)


@contextmanager
def served_lab(aegis: Path, folder: Path) -> Iterator[str]:
    """Yields the URL of a lab that keeps its data in this folder."""
    port = free_port()
    log = folder / "aegis.log"
    command: list[str | Path] = [aegis, "serve", "--port", str(port), "--data-dir", folder / "data"]
    site = {name: os.environ[name] for name in ["AEGIS_SITE"] if name in os.environ}
    with running(command, log, site, stop=signal.SIGTERM):
        until("the lab", lambda: "Aegis is at" in log.read_text())
        yield f"http://localhost:{port}"
