"""A bank that checks no key, and a link to the store that can hold or lose a message."""

import socket
import ssl
import subprocess
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer
from urllib.parse import parse_qsl

HANG_UP = 0
# Two answers with the status 200 that never end: they go on with one byte each second.
ENDLESS_HEADERS = 1
ENDLESS_BODY = 2


@dataclass(frozen=True)
class Payment:
    replica: str
    tick: int
    key: str | None
    at: float
    body: str


class Account:
    """What the bank knows of one job."""

    def __init__(self) -> None:
        self.payments: list[Payment] = []
        # The next answers. After them, it answers 200.
        self.statuses: list[int] = []
        self.gate = threading.Event()
        self.gate.set()

    @property
    def ticks(self) -> list[int]:
        return [payment.tick for payment in self.payments]

    @property
    def keys(self) -> list[str | None]:
        return [payment.key for payment in self.payments]


class Bank(ThreadingHTTPServer):
    """Takes POST /REPLICA/JOB/run?slot=TICK. An `item` has an account of its own. Each GET gets a login page."""

    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Teller)
        self.accounts: defaultdict[str, Account] = defaultdict(Account)
        self.logins = 0


class Teller(BaseHTTPRequestHandler):
    server: Bank

    def do_POST(self) -> None:
        path, query = self.path.split("?")
        _, replica, job, _ = path.split("/")
        values = dict(parse_qsl(query))
        slot = values.get("slot", "0")
        tick = int(slot if slot.isdigit() else datetime.fromisoformat(slot).timestamp())
        body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()

        account = self.server.accounts[values.get("item", job)]
        status = account.statuses.pop(0) if account.statuses else 200
        account.payments.append(Payment(replica, tick, self.headers["Idempotency-Key"], time.time(), body))
        account.gate.wait()
        if status == ENDLESS_HEADERS:
            self.trickle(b"HTTP/1.1 200 OK\r\nPadding: ")
        elif status == ENDLESS_BODY:
            self.trickle(b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n")
        elif status != HANG_UP:
            self.answer(status)

    def do_GET(self) -> None:
        self.server.logins += 1
        self.answer(200)

    def trickle(self, beginning: bytes) -> None:
        with suppress(OSError):
            self.wfile.write(beginning)
            while True:
                time.sleep(1)
                self.wfile.write(b".")

    def answer(self, status: int) -> None:
        with suppress(OSError):
            self.send_response_only(status)
            self.send_header("Location", "/login")
            self.send_header("Content-Length", "0")
            self.send_header("Connection", "close")
            self.end_headers()


@contextmanager
def untrusted_receiver(folder: Path) -> Iterator[str]:
    """Yields the URL of a bank that has signed its own certificate."""
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bank -keyout key.pem -out certificate.pem"
    subprocess.run(request.split(), cwd=folder, capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "certificate.pem", folder / "key.pem")

    with Bank() as bank:
        bank.socket = context.wrap_socket(bank.socket, server_side=True)
        threading.Thread(target=bank.serve_forever, daemon=True).start()
        yield f"https://127.0.0.1:{bank.server_port}"
        bank.shutdown()


class Fate(Enum):
    DELIVERED = auto()
    ANSWER_LOST = auto()
    REQUEST_LOST = auto()


@dataclass
class Trap:
    """Catches the requests that contain `text`, until it is released. Then they meet their fate."""

    text: str
    fate: Fate
    caught: int = 0
    released: threading.Event = field(default_factory=threading.Event)


class Link(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, store_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.store_port = store_port
        self.trap: Trap | None = None

    def fate_of(self, request: bytes) -> Fate:
        trap = self.trap
        if trap is None or trap.released.is_set() or trap.text.encode() not in request:
            return Fate.DELIVERED
        trap.caught += 1
        trap.released.wait()
        return trap.fate


class Relay(BaseRequestHandler):
    server: Link
    fate = Fate.DELIVERED

    def handle(self) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.server.store_port)) as store:
            threading.Thread(target=self.answer, args=[store], daemon=True).start()
            while request := self.request.recv(65536):
                if self.fate is Fate.DELIVERED:
                    self.fate = self.server.fate_of(request)
                if self.fate is Fate.REQUEST_LOST:
                    break
                store.sendall(request)
            store.shutdown(socket.SHUT_RDWR)

    def answer(self, store: socket.socket) -> None:
        with suppress(OSError):
            while (answer := store.recv(65536)) and self.fate is Fate.DELIVERED:
                self.request.sendall(answer)
        with suppress(OSError):
            self.request.shutdown(socket.SHUT_RDWR)
