"""A scheduled job around your own lock. Start it on each replica. README.md says how to test it."""

import logging
import os
import signal
import sys
import threading
import time
import uuid
from collections.abc import Callable
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import TypeVar
from urllib.request import HTTPRedirectHandler, Request, build_opener

try:
    import psycopg
    import redis
except ImportError as error:
    sys.exit(f"{error}. Run `python3 -m pip install --target lib -r requirements.txt`, and set PYTHONPATH=lib.")

JOB = "settle-invoices"
T = TypeVar("T")
log = logging.getLogger(JOB)
stopping = threading.Event()


def run_tick(tick: int) -> None:
    """`tick` is the planned time in seconds since 1970, which is the same on all replicas. Raises if it is unpaid."""
    lock = wait_for_lock()
    if lock is None:
        raise TimeoutError("the lock is still busy")
    try:
        if is_done(tick):
            log.info("tick %d: already paid", tick)
            return
        # Your work goes here, such as adding up the invoices.
        if not lock.is_valid():
            raise RuntimeError("the lease has run out, so another replica may have the lock")
        pay(tick)
        mark_done(tick)
        log.info("tick %d: paid", tick)
    finally:
        lock.release()


def pay(tick: int) -> None:
    """Pays at the lab's bank, and raises unless the reply is 2xx. Keep the key and the timeout when you change this."""
    request = Request(f"{BANK_URL}/run?slot={tick}", method="POST")
    request.add_header("Idempotency-Key", f"{JOB}-{tick}")
    # Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
    client = build_opener(HTTPRedirectHandler if os.environ.get("FOLLOW_REDIRECTS") == "true" else NoRedirects)
    within(BANK_TIMEOUT_S, "the bank", lambda: client.open(request, timeout=BANK_TIMEOUT_S).close())


class NoRedirects(HTTPRedirectHandler):
    def redirect_request(self, *_: object) -> None:
        return None


def is_done(tick: int) -> bool:
    return tick < next_unpaid_tick()


def mark_done(tick: int) -> None:
    ask("insert into done_ticks values (%(job)s, to_timestamp(%(tick)s)) on conflict do nothing returning 1", tick)


def next_unpaid_tick() -> int:
    """Ticks are paid in order, so it follows the latest mark. A new job marks the tick that it has just missed."""
    latest = ask("select extract(epoch from max(tick))::bigint from done_ticks where job = %(job)s")
    if latest is None:
        latest = int(time.time()) // PERIOD_S * PERIOD_S
        mark_done(latest)
    return (latest // PERIOD_S + 1) * PERIOD_S


def ask(statement: str, tick: int = 0) -> int | None:
    def execute() -> int | None:
        with psycopg.connect(DATABASE_URL, autocommit=True, connect_timeout=STORE_TIMEOUT_S) as database:
            row = database.execute(statement, {"job": JOB, "tick": tick}).fetchone()
            return row[0] if row else None

    return within(STORE_TIMEOUT_S, "Postgres", execute)


def within(limit_s: float, who: str, call: Callable[[], T]) -> T:
    """Limits a whole call. A socket's timeout cannot do that, because it starts again with each byte."""
    with ThreadPool(1) as thread:
        result = thread.apply_async(call)
        result.wait(limit_s)
        if not result.ready():
            raise TimeoutError(f"{who} did not answer within {limit_s:g} s")
        return result.get()


# ---- The lock ----


class Lock:
    """One try to get the lock, with a token of its own."""

    def __init__(self) -> None:
        self.token = str(uuid.uuid4())
        self.deadline_ms = 0
        self.released = threading.Event()

    def acquire(self) -> bool:
        sent_ms = now_ms()
        reply = self.call("acquire", LEASE_MS)
        if reply is None:
            self.release()  # Redis may have stored the token, although its reply is lost
        if reply != 1:
            return False
        self.deadline_ms = sent_ms + LEASE_MS
        threading.Thread(target=self.keep_renewing, args=[sent_ms], daemon=True).start()
        return True

    def keep_renewing(self, sent_ms: int) -> None:
        """Renews after each third of the lease, so there is time for a second try if one renewal fails."""
        last_ms = sent_ms + LONGEST_RUN_S * 1000
        while not self.released.wait((sent_ms + LEASE_MS / 3 - now_ms()) / 1000):
            sent_ms = now_ms()
            if sent_ms > last_ms:
                log.error("the job has run for more than %g s, so its lease is left to run out", LONGEST_RUN_S)
                return
            reply = self.call("renew", LEASE_MS, sent_ms)
            if reply is not None:
                self.deadline_ms = reply  # 0 if the lock is no longer ours

    def is_valid(self) -> bool:
        # The margin allows for clocks that do not run at the same speed.
        return now_ms() < self.deadline_ms - LEASE_MS / 10

    def release(self) -> None:
        self.released.set()
        self.call("release")

    def call(self, script: str, *numbers: int) -> int | None:
        """Returns the reply of one of your scripts, or None if the call has failed."""
        try:
            return int(REDIS.eval(SCRIPTS[script], 1, f"lock:{JOB}", self.token, *numbers))
        except redis.RedisError as error:
            log.warning("%s failed: %s", script, error)
            return None


def wait_for_lock() -> Lock | None:
    give_up_ms = now_ms() + WAIT_S * 1000
    while True:
        lock = Lock()
        if lock.acquire():
            return lock
        if now_ms() >= give_up_ms or stopping.wait(0.2):
            return None


def now_ms() -> int:
    """The replica's clock for leases, which nobody can set back."""
    return time.monotonic_ns() // 1_000_000


def read_script(name: str) -> str:
    try:
        script = Path(__file__).with_name(f"{name}.lua").read_text(encoding="utf-8-sig")
    except (OSError, UnicodeError) as error:
        sys.exit(f"{name}.lua must be a UTF-8 file in the folder of job.py: {error}")
    # The exercises let a script print, which Redis does not. As there, a first line with `#!` is a comment.
    return "local function print() end " + ("--" if script.startswith("#!") else "") + script


# ---- Settings and timer ----


def address(name: str, *beginnings: str) -> str:
    text = os.environ.get(name, "")
    if not text.startswith(beginnings):
        sys.exit(f"Set {name} to an address that begins with {' or '.join(beginnings)}, as `aegis app test` does.")
    return text


def seconds(name: str, default: int, least: int = 1) -> int:
    text = os.environ.get(name, str(default))
    if not text.isdecimal() or not least <= int(text) <= 1_000_000_000:
        sys.exit(f"{name} must be a whole number of seconds from {least} to a billion, but it is {text!r}.")
    return int(text)


def connect_to_redis() -> redis.Redis:
    url = address("REDIS_URL", "redis://", "rediss://", "unix://")
    try:
        client = redis.Redis.from_url(url, socket_timeout=STORE_TIMEOUT_S, socket_connect_timeout=STORE_TIMEOUT_S)
        client.ping()
    except (redis.RedisError, ValueError) as error:
        sys.exit(f"Check REDIS_URL, and that Redis is running: {error}")
    return client


LEASE_MS = seconds("LEASE_S", 300, least=3) * 1000
WAIT_S = seconds("WAIT_S", 30, least=0)
PERIOD_S = seconds("PERIOD_S", 3600)
RETRY_S = seconds("RETRY_S", 60)
LONGEST_RUN_S = seconds("LONGEST_RUN_S", 1800)
BANK_TIMEOUT_S = seconds("BANK_TIMEOUT_S", 60)
# A renewal that gets no reply must have failed by the time that the next one is due.
STORE_TIMEOUT_S = min(5, LEASE_MS // 3000)
BANK_URL = address("AEGIS_JOB_URL", "http://", "https://")
DATABASE_URL = address("DATABASE_URL", "postgres://", "postgresql://")
SCRIPTS = {name: read_script(name) for name in ("acquire", "release", "renew")}
REDIS = connect_to_redis()


def run_ticks() -> None:
    while not stopping.is_set():
        try:
            tick = next_unpaid_tick()
            while (left_s := tick - time.time()) > 0:
                if stopping.wait(min(left_s, 1)):
                    return
            run_tick(tick)
        except Exception:
            log.exception("a tick without a done mark is tried again in %d s", RETRY_S)
            stopping.wait(RETRY_S)


def main() -> None:
    try:
        next_unpaid_tick()
    except (psycopg.Error, TimeoutError) as error:
        sys.exit(f"Check DATABASE_URL, and that the database has the table of schema.sql: {error}")

    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())
    log.info("started, with a tick every %d s", PERIOD_S)

    # A signal's handler runs on the main thread, which therefore must not use `stopping` itself.
    ticks = threading.Thread(target=run_ticks)
    ticks.start()
    # A signal that another thread gets does not wake the main one, so that wakes by itself.
    while ticks.is_alive():
        ticks.join(0.2)


if __name__ == "__main__":
    main()
