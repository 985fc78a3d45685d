"""
Runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it begins, so a tick
that fails or is cut short by a crash is not run again.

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
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from cronsim import CronSim
from psycopg import ClientCursor
from psycopg import Error as StoreError
from psycopg_pool import ConnectionPool

log = logging.getLogger(__name__)

# After an outage only the latest tick runs, and only if it is no older than this.
MAX_DELAY_SECONDS = 3600

# Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which is 0
# if the store has another schedule or none.
POLL = """
    with ours as (
      update ticks_claims set seen_at = clock_timestamp()
      where name = %(name)s and schedule = %(schedule)s returning next_tick)
    select floor(extract(epoch from now()))::bigint,
      floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
      coalesce((select extract(epoch from next_tick) from ours), 0)::bigint
    from ticks_claims where name = %(name)s"""
# Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never runs
# both.
PLAN = """
    insert into ticks_claims as job (name, schedule, next_tick)
    values (%(name)s, %(schedule)s, to_timestamp(%(first)s))
    on conflict (name) do update
    set schedule = %(schedule)s, seen_at = clock_timestamp(), next_tick = excluded.next_tick
    where job.schedule <> %(schedule)s
      and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
    returning 1"""
# Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
# An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
CLAIM = """
    with moved as (
      update ticks_claims set seen_at = clock_timestamp(),
        owner = case when starts_with(owner, %(key)s || ' ') then owner else %(owner)s end,
        next_tick = case when owner = %(owner)s then next_tick else to_timestamp(%(following)s) end
      where name = %(name)s
        and (owner = %(owner)s or (schedule = %(schedule)s and next_tick = to_timestamp(%(due)s)))
      returning owner)
    select 1 from moved where owner = %(owner)s"""


@dataclass(frozen=True)
class Job:
    name: str
    cron: str
    zone: str
    # Gets the planned time, and raises if the work has failed.
    run: Callable[[datetime], object]

    def __post_init__(self) -> None:
        self.next(int(time.time()))  # a bad schedule stops the start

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
        now, seen, due = self.ask(POLL, {})
        self.started = self.started or now
        if due == 0:
            first = self.job.next(max(seen, self.started))
            if self.ask(PLAN, {"first": first}):
                log.warning("%s: new schedule, first tick %s", self.job.name, _utc(first))
            return False
        return due <= now and self.run_due(due, now)

    def run_due(self, due: int, now: int) -> bool:
        job = self.job
        latest = due
        following = job.next(max(due, now - MAX_DELAY_SECONDS))
        while following <= now:
            latest = following
            following = job.next(latest)
        key = job.key(latest)
        if not self.insist(CLAIM, {"due": due, "following": following, "key": key, "owner": f"{key} {uuid.uuid4()}"}):
            return False
        too_late = now - latest > MAX_DELAY_SECONDS
        if too_late or latest != due:
            log.error("%s: missed ticks from %s on", job.name, _utc(due))
        if too_late:
            return False
        try:
            self.work(_utc(latest))
        except BaseException:  # sys.exit in a job must not end this thread
            log.exception("%s: tick %s failed, and is not run again", job.name, _utc(latest))
        return True

    def work(self, tick: datetime) -> None:
        """Runs the job, and keeps its schedule in force meanwhile."""
        ended = threading.Event()

        def keep_alive() -> None:
            while not ended.wait(1):
                try:
                    self.ask(POLL, {})
                except StoreError as error:
                    log.warning("%s: the poll failed: %s", self.job.name, error)

        threading.Thread(target=keep_alive, daemon=True).start()
        try:
            if asyncio.iscoroutine(unfinished := self.job.run(tick)):
                asyncio.run(unfinished)
        finally:
            ended.set()

    def insist(self, statement: str, values: Mapping[str, object]) -> bool:
        """Asks until the store answers, because a claim that timed out may still have been stored."""
        tries = 0
        while True:
            tries += 1
            try:
                return bool(self.ask(statement, values))
            except StoreError as error:
                log.warning("%s: the claim has no answer yet: %s", self.job.name, error)
                if self.stopping.is_set() and tries >= 5:
                    raise
                time.sleep(1)

    def ask(self, statement: str, values: Mapping[str, object]) -> list[int]:
        """Returns the statement's row, which is empty if its condition did not hold."""
        params = {"name": self.job.name, "schedule": f"{self.job.cron} {self.job.zone}", **values}
        with self.store.connection() as db, _time_limit(db.fileno()), ClientCursor(db) as cursor:
            # One message is one transaction, so the timeout also works through PgBouncer and affects nobody else.
            cursor.execute(f"set local statement_timeout = '3s'; {statement}", params)
            cursor.nextset()
            return list(cursor.fetchone() or ())
