"""
Sends the rows of `work_rows`, on any number of replicas and in no promised order. A worker claims one row, commits,
calls the receiver and records the outcome. The call's time limit is shorter than the claim, so nothing is renewed. A
stop waits only for the row that is being sent.

If the receiver takes keys, a row is sent until it is taken. If not, a row that may have been taken becomes `doubtful`,
for a person to settle. If Postgres loses a write, as in a failover to an asynchronous standby, a row can be sent again.
"""

import asyncio
import logging
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from multiprocessing.pool import ThreadPool
from typing import Any

from psycopg import ClientCursor
from psycopg import Error as StoreError
from psycopg_pool import ConnectionPool

log = logging.getLogger(__name__)

# Claims the row that has waited longest. One that is still `sending` has a claim that has run out, so it may have been
# taken. The claim outlasts the call by 10 s, for this statement's answer and for the record.
CLAIM = """
    update work_rows set claim = gen_random_uuid(), attempts = attempts + 1,
      not_before = clock_timestamp() + make_interval(secs => %(limit)s) + interval '10 s',
      state = case when state = 'ready' then 'sending' when not %(takes_keys)s then 'doubtful'
        when attempts >= 15 then 'failed' else 'sending' end
    where key = (
      select key from work_rows where job = %(job)s and state in ('ready', 'sending') and not_before <= now()
      order by not_before limit 1 for update skip locked)
    returning key, payload, planned_at, state, claim"""
# A row that is `ready` again waits 2 s, then 4 s, and so on up to an hour, and has failed after 15 attempts. A worker
# that has lost its claim can record only that the row was sent, which stays true whatever others did.
RECORD = """
    update work_rows set not_before = clock_timestamp() + make_interval(secs => least(2 ^ attempts, 3600)),
      state = case when %(state)s = 'ready' and attempts >= 15 then 'failed' else %(state)s end
    where key = %(key)s and (%(state)s = 'sent' or (state = 'sending' and claim = %(claim)s))"""


@dataclass(frozen=True)
class Row:
    key: str
    payload: str
    planned_at: datetime


class NotTaken(Exception):
    """The receiver has provably not taken the row, so it may be sent again even without a key."""


@dataclass(frozen=True)
class Job:
    name: str
    # Whether the receiver ignores a second request with the same key.
    takes_keys: bool
    time_limit_s: int
    # Raises unless the receiver has taken the row. Python cannot stop a thread, so give the call a timeout too.
    send: Callable[[Row], object]

    def __post_init__(self) -> None:
        if not isinstance(self.takes_keys, bool):
            raise TypeError("takes_keys must be True or False")
        if self.time_limit_s < 1:
            raise ValueError("a time limit must be at least 1 s")


def run_workers(url: str, jobs: Sequence[Job], stopping: threading.Event) -> None:
    """Runs a worker for each job. Returns when `stopping` is set and each worker is between two rows."""
    if len({job.name for job in jobs}) < len(jobs):
        raise ValueError("each job needs a name of its own")

    settings = {"autocommit": True, "connect_timeout": 5, "tcp_user_timeout": 5000, "keepalives_idle": 5}
    with ConnectionPool(url, kwargs=settings, min_size=1, max_size=4, timeout=5, reconnect_timeout=5) as store:
        workers = [threading.Thread(target=_work, args=[store, job, stopping], name=job.name) for job in jobs]
        for worker in workers:
            worker.start()
        try:
            # Signal handlers run on the main thread, and a signal that another thread gets does not wake it.
            for worker in workers:
                while worker.is_alive():
                    worker.join(0.2)
        finally:
            stopping.set()


def _work(store: ConnectionPool, job: Job, stopping: threading.Event) -> None:
    while not stopping.is_set():
        try:
            if _poll(store, job, stopping):
                continue
        except Exception:
            log.warning("%s: the poll failed", job.name, exc_info=True)
        stopping.wait(1)


def _poll(store: ConnectionPool, job: Job, stopping: threading.Event) -> bool:
    """Returns whether it found a row."""
    found = _ask(store, CLAIM, {"job": job.name, "takes_keys": job.takes_keys, "limit": job.time_limit_s})
    if not found:
        return False

    key, payload, planned_at, state, claim = found
    if state != "sending":
        log.error("%s: its claim has run out, so the row is %s", key, state)
        return True

    state = _send(job, Row(key, payload, planned_at))
    _record(store, {"key": key, "claim": claim, "state": state}, stopping)
    return True


def _send(job: Job, row: Row) -> str:
    """Returns the row's next state."""

    def call() -> None:
        if asyncio.iscoroutine(unfinished := job.send(row)):
            asyncio.run(unfinished)

    try:
        with ThreadPool(1) as thread:
            thread.apply_async(call).get(job.time_limit_s)
    except Exception as error:
        may_repeat = job.takes_keys or isinstance(error, NotTaken)
        log.exception("%s: the call failed%s", row.key, "" if may_repeat else ", so the row is doubtful")
        return "ready" if may_repeat else "doubtful"
    return "sent"


def _record(store: ConnectionPool, outcome: Mapping[str, str], stopping: threading.Event) -> None:
    """Asks until the store answers, because only this worker knows the outcome."""
    tries = 0
    while True:
        tries += 1
        try:
            _ask(store, RECORD, outcome)
            return
        except StoreError as error:
            log.warning("%s: the outcome %s is not recorded yet: %s", outcome["key"], outcome["state"], error)
            if stopping.is_set() and tries >= 5:
                raise
            time.sleep(1)


def _ask(store: ConnectionPool, statement: str, values: Mapping[str, object]) -> tuple[Any, ...] | None:
    with store.connection() as db, _time_limit(db.fileno()), ClientCursor(db) as cursor:
        # One message is one transaction, so the timeout also works through PgBouncer and affects nobody else.
        cursor.execute(f"set local statement_timeout = '3s'; {statement}", values)
        cursor.nextset()
        return cursor.fetchone() if cursor.description else None


@contextmanager
def _time_limit(descriptor: int) -> Iterator[None]:
    """Breaks the connection after 5 s, because psycopg waits for ever for a server or a proxy that has gone silent."""
    with socket.socket(fileno=socket.dup(descriptor)) as line:
        timer = threading.Timer(5, line.shutdown, [socket.SHUT_RDWR])
        timer.start()
        try:
            yield
        finally:
            timer.cancel()
            timer.join()
