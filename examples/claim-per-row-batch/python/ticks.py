"""
Runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease, runs the oldest
unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks wait for it. A
replica that is paused or cut off for longer than the lease may still be running it then.

A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer than
your slowest run: Kubernetes kills after 30 s by default.

If Postgres loses a write, as in a failover to an asynchronous standby, a tick can run again.
"""

import asyncio
import logging
import socket
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from cronsim import CronSim
from psycopg import ClientCursor
from psycopg import Error as StoreError
from psycopg_pool import ConnectionPool

log = logging.getLogger(__name__)

# Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text. A
# new job has the tick 0.
POLL = """
    with ours as (
      update ticks_leases set seen_at = clock_timestamp() where name = %(name)s and schedule = %(schedule)s)
    select floor(extract(epoch from now()))::bigint,
      floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
      coalesce(extract(epoch from max(next_tick)), 0)::bigint, coalesce(max(schedule), '')
    from ticks_leases where name = %(name)s"""
# Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never runs
# both. A tick that has begun must end first.
PLAN = """
    insert into ticks_leases as job (name, schedule, first_tick, next_tick)
    values (%(name)s, %(schedule)s, to_timestamp(%(first)s), to_timestamp(%(first)s))
    on conflict (name) do update
    set schedule = %(schedule)s, seen_at = clock_timestamp(), first_tick = excluded.first_tick,
      next_tick = excluded.next_tick
    where job.schedule <> %(schedule)s and job.attempts = 0
      and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
    returning 1"""
# Takes the lease, unless another replica has it or has just finished the tick.
TAKE = """
    update ticks_leases set owner = %(owner)s, attempts = attempts + 1, seen_at = greatest(seen_at, next_tick),
      locked_until = clock_timestamp() + make_interval(secs => %(lease)s)
    where name = %(name)s and schedule = %(stored)s and next_tick = to_timestamp(%(due)s)
      and locked_until <= clock_timestamp()
    returning 1"""
# Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten the
# tick will not run it again, so then the job must go on.
RENEW = """
    with ours as (
      update ticks_leases set locked_until = clock_timestamp() + make_interval(secs => %(lease)s),
        seen_at = case when schedule = %(schedule)s then clock_timestamp() else seen_at end
      where name = %(name)s and owner = %(owner)s)
    select 1 from ticks_leases where name = %(name)s and owner is distinct from %(owner)s
      and least(first_tick, next_tick) <= to_timestamp(%(due)s)"""
# Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
FINISH = """
    update ticks_leases set owner = null, attempts = 0, locked_until = clock_timestamp(),
      seen_at = greatest(seen_at, next_tick),
      next_tick = case when next_tick < first_tick then first_tick else to_timestamp(%(following)s) end
    where name = %(name)s and next_tick = to_timestamp(%(due)s)
    returning 1"""
# After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
BACK_OFF = """
    update ticks_leases
    set owner = null, locked_until = clock_timestamp() + make_interval(secs => 2 ^ least(attempts, 8))
    where name = %(name)s and owner = %(owner)s
    returning 1"""


@dataclass(frozen=True)
class Job:
    name: str
    cron: str
    zone: str
    # How long the other replicas wait for one that has gone silent.
    lease: timedelta
    # After this time the job is cancelled, and its lease is left to run out.
    longest_run: timedelta
    # Gets the planned time, an event that cancels it, and a key that each retry of the tick gets too. Raises unless the
    # work is done. Python cannot stop a thread, so check the event between the job's steps, and give its calls
    # timeouts.
    run: Callable[[datetime, threading.Event, str], object]

    def __post_init__(self) -> None:
        self.next(int(time.time()))  # a bad schedule stops the start
        if self.lease < timedelta(seconds=3):
            raise ValueError("a lease must be at least 3 s")

    def next(self, after: int) -> int:
        """
        Returns the first tick after a time, both in seconds since 1970. When the clocks change, a missing local time
        moves to the end of the gap, and a repeated one counts the first time. A job with * as its hour keeps its pace
        instead.
        """
        zone = ZoneInfo(self.zone)
        start = datetime.fromtimestamp(after, zone)
        every_hour = self.cron.split()[-4:-3] == ["*"]
        for match in CronSim(self.cron, start if every_hour else start.replace(tzinfo=None)):
            local = match.replace(tzinfo=zone)
            while datetime.fromtimestamp(local.timestamp(), zone) != local:
                local = local.replace(second=0) + timedelta(minutes=1)
            if local.timestamp() > after:
                return int(local.timestamp())
        raise ValueError(f"{self.cron} has no next tick")

    def key(self, tick: int) -> str:
        """
        Returns the key of a tick. If the schedule fires at most once a day, that is the name and the planned local
        date, so a day keeps its key when its hour moves. Any other tick, such as one started by hand, has its time
        instead.
        """
        times = CronSim(self.cron, datetime.fromtimestamp(tick - 1, ZoneInfo(self.zone)).replace(tzinfo=None))
        planned = next(times)
        is_daily = next(times).time() == planned.time()

        return f"{self.name}-{planned.date() if is_daily and self.next(tick - 1) == tick else tick}"


def run_jobs(url: str, jobs: Sequence[Job], stopping: threading.Event) -> None:
    """Runs each job on a thread of its own. Returns when `stopping` is set and the running jobs have ended."""
    if len({job.name for job in jobs}) < len(jobs):
        raise ValueError("each job needs a name of its own")
    settings = {"autocommit": True, "connect_timeout": 5, "tcp_user_timeout": 5000, "keepalives_idle": 5}
    with ConnectionPool(url, kwargs=settings, min_size=1, max_size=4, timeout=5, reconnect_timeout=5) as store:
        threads = [threading.Thread(target=_Runner(store, job, stopping).run, name=job.name) for job in jobs]
        for thread in threads:
            thread.start()
        try:
            # Signal handlers run on the main thread, and a signal that another thread gets does not wake it.
            for thread in threads:
                while thread.is_alive():
                    thread.join(0.2)
        finally:
            stopping.set()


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


def _utc(seconds: int) -> datetime:
    return datetime.fromtimestamp(seconds, UTC)


@dataclass
class _Runner:
    """Runs one job. Times are seconds since 1970, by the store's clock."""

    store: ConnectionPool
    job: Job
    stopping: threading.Event
    started: int = 0

    def run(self) -> None:
        while not self.stopping.is_set():
            try:
                if self.poll():
                    continue
            except Exception:
                log.warning("%s: the poll failed", self.job.name, exc_info=True)
            self.stopping.wait(1)

    def poll(self) -> bool:
        """Returns whether it ran a tick."""
        now, seen, due, stored = self.ask(POLL, {})
        self.started = self.started or now
        if stored == f"{self.job.cron} {self.job.zone}":
            return bool(due <= now) and self.run_due(stored, due, now)
        changed = max(seen, self.started)
        if 0 < due <= changed:
            # The old schedule still owes this tick. Run it when the replicas with that schedule have gone.
            return bool(seen < now - 10) and self.run_due(stored, due, now)
        first = self.job.next(changed)
        if self.ask(PLAN, {"first": first}):
            log.warning("%s: new schedule, first tick %s", self.job.name, _utc(first))
        return False

    def run_due(self, stored: str, due: int, now: int) -> bool:
        job = self.job
        cron, zone = stored.rsplit(" ", 1)
        owing = replace(job, cron=cron, zone=zone)
        following = owing.next(due)
        lease = job.lease.total_seconds()
        attempt = {"stored": stored, "due": due, "following": following, "owner": str(uuid.uuid4()), "lease": lease}
        if not self.ask(TAKE, attempt):
            return False
        tick = _utc(due)
        if following <= now:
            log.warning("%s: tick %s is more than a period late", job.name, tick)
        outcome = FINISH
        try:
            self.work(tick, owing.key(due), attempt)
        except BaseException:  # sys.exit in a job must not end this thread
            log.exception("%s: tick %s failed", job.name, tick)
            outcome = BACK_OFF
        if not self.insist(outcome, attempt):
            log.warning("%s: tick %s was changed in the store while it ran", job.name, tick)
        return True

    def work(self, tick: datetime, key: str, attempt: Mapping[str, object]) -> None:
        """Runs the job, and renews the lease each second."""
        ended = threading.Event()
        cancelled = threading.Event()
        deadline = time.monotonic() + self.job.longest_run.total_seconds()

        def keep_alive() -> None:
            while not ended.wait(1):
                if time.monotonic() >= deadline:
                    log.error("%s: the job has exceeded its longest run", self.job.name)
                    break
                try:
                    if self.ask(RENEW, attempt) and not ended.is_set():
                        log.error("%s: the lease is lost, so the job is cancelled", self.job.name)
                        break
                except StoreError as error:
                    log.warning("%s: the lease was not renewed: %s", self.job.name, error)
            cancelled.set()

        threading.Thread(target=keep_alive, daemon=True).start()
        try:
            if asyncio.iscoroutine(unfinished := self.job.run(tick, cancelled, key)):
                asyncio.run(unfinished)
        finally:
            ended.set()

    def insist(self, statement: str, values: Mapping[str, object]) -> bool:
        """Asks until the store answers, because a tick that is not recorded runs again."""
        tries = 0
        while True:
            tries += 1
            try:
                return bool(self.ask(statement, values))
            except StoreError as error:
                log.warning("%s: the tick's outcome is not recorded yet: %s", self.job.name, error)
                if self.stopping.is_set() and tries >= 5:
                    raise
                time.sleep(1)

    def ask(self, statement: str, values: Mapping[str, object]) -> list[Any]:
        """Returns the statement's row, which is empty if its condition did not hold."""
        params = {"name": self.job.name, "schedule": f"{self.job.cron} {self.job.zone}", **values}
        with self.store.connection() as db, _time_limit(db.fileno()), ClientCursor(db) as cursor:
            # One message is one transaction, so the timeout also works through PgBouncer and affects nobody else.
            cursor.execute(f"set local statement_timeout = '3s'; {statement}", params)
            cursor.nextset()
            return list(cursor.fetchone() or ())
