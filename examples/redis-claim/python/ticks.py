"""
Runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it begins, so a tick
that fails or is cut short by a crash is not run again.

A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer than
your slowest run: Kubernetes kills after 30 s by default.

The helper refuses to start unless Redis syncs each write to an append-only file and evicts nothing of ours. If your
Redis blocks CONFIG, check `appendfsync always` yourself. If Redis comes back with older data, as from a standby, a
tick can run again. If it comes back empty, due ticks are forgotten.

Turning on `appendonly` by a restart can empty Redis. First run `CONFIG SET appendonly yes` on the live server, wait
until `INFO persistence` shows that the rewrite has succeeded, and only then put the setting into its configuration.
"""

import asyncio
import logging
import os
import threading
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from cronsim import CronSim
from redis import Redis, ResponseError
from redis import RedisError as StoreError

log = logging.getLogger(__name__)

# After an outage only the latest tick runs, and only if it is no older than this. The time is short, because to a
# Redis that has lost a claim, a paid tick looks like a missed one.
MAX_DELAY_SECONDS = 60

MAY_LOSE_DATA = (
    "Redis can lose its data, and paid ticks would then run again. On the live server, "
    "run `CONFIG SET appendonly yes`, `CONFIG SET appendfsync always` "
    "and `CONFIG SET maxmemory-policy noeviction`, then save these settings. "
    "To accept the risk instead, set TICKS_ACCEPT_DATA_LOSS=true."
)

# Begins each script. A job is one hash, and the arguments are pairs of name and value.
PRELUDE = """
    local function named(list)
      local map = {}
      for i = 1, #list, 2 do map[list[i]] = list[i + 1] end
      return map
    end
    local function set(...) redis.call('HSET', KEYS[1], ...) return {1} end
    local job = named(redis.call('HGETALL', KEYS[1]))
    local arg = named(ARGV)
    local time = redis.call('TIME')
    local now = time[1] + time[2] / 1e6"""
# Answers if Redis can lose the job's hash. It asks with INFO, because hosted stores often block CONFIG.
CHECK = """
    local info = redis.call('INFO', 'persistence') .. redis.call('INFO', 'memory')
    local evicts = info:find('maxmemory_policy:allkeys') and not info:find('maxmemory:0%s')
    return (evicts or not info:find('aof_enabled:1')) and {1} or {}"""
# Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which is 0
# if the store has another schedule or none.
POLL = """
    if job.schedule ~= arg.schedule then return {now, tonumber(job.seen_at or now), 0} end
    set('seen_at', now)
    local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
    return {now, now, due}"""
# Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never runs
# both.
PLAN = """
    if job.schedule == arg.schedule then return {} end
    if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
    return set('schedule', arg.schedule, 'seen_at', now, 'next_tick', arg.first)"""
# Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
# An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
CLAIM = """
    if job.owner == arg.owner then return {1} end
    if job.schedule ~= arg.schedule or job.next_tick ~= arg.due then return {} end
    set('seen_at', now, 'next_tick', arg.following)
    if (job.owner or ''):match('(.*) ') == arg.key then return {} end
    return set('owner', arg.owner)"""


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
    with Redis.from_url(url, socket_timeout=5, socket_connect_timeout=5) as store:
        accepts_data_loss = os.environ.get("TICKS_ACCEPT_DATA_LOSS") == "true"
        runners = [_Runner(store, job, stopping, is_store_accepted=accepts_data_loss) for job in jobs]
        try:
            for runner in runners:
                runner.check_store()
        except StoreError as error:
            log.warning("Redis does not answer, so each job checks it before its first poll: %s", error)

        threads = [threading.Thread(target=runner.run, name=runner.job.name) for runner in runners]
        for thread in threads:
            thread.start()
        try:
            # Signal handlers run on the main thread, and a signal that another thread gets does not wake it.
            for thread in threads:
                while thread.is_alive():
                    thread.join(0.2)
        finally:
            stopping.set()


def _utc(seconds: int) -> datetime:
    return datetime.fromtimestamp(seconds, UTC)


@dataclass
class _Runner:
    """Runs one job. Times are seconds since 1970, by the store's clock."""

    store: Redis
    job: Job
    stopping: threading.Event
    is_store_accepted: bool
    started: int = 0

    def run(self) -> None:
        while not self.stopping.is_set():
            try:
                if self.poll():
                    continue
            except Exception:
                log.warning("%s: the poll failed", self.job.name, exc_info=True)
            self.stopping.wait(1)

    def check_store(self) -> None:
        self.is_store_accepted = self.is_store_accepted or (self.syncs_each_write() and not self.ask(CHECK, {}))
        if not self.is_store_accepted:
            raise RuntimeError(MAY_LOSE_DATA)

    def syncs_each_write(self) -> bool:
        """INFO does not show this setting, so a store that blocks CONFIG is trusted."""
        try:
            return all(value == "always" for value in self.store.config_get("appendfsync").values())
        except ResponseError:
            return True

    def poll(self) -> bool:
        """Returns whether it ran a tick."""
        self.check_store()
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

    def insist(self, script: str, values: Mapping[str, object]) -> bool:
        """Asks until the store answers, because a claim that timed out may still have been stored."""
        tries = 0
        while True:
            tries += 1
            try:
                return bool(self.ask(script, values))
            except StoreError as error:
                log.warning("%s: the claim has no answer yet: %s", self.job.name, error)
                if self.stopping.is_set() and tries >= 5:
                    raise
                time.sleep(1)

    def ask(self, script: str, values: Mapping[str, object]) -> list[int]:
        """Returns the script's answer, which is empty if its condition did not hold."""
        params = {"schedule": f"{self.job.cron} {self.job.zone}", **values}
        args = [str(part) for pair in params.items() for part in pair]
        try:
            return list(self.store.eval(PRELUDE + script, 1, f"ticks:claim:{self.job.name}", *args))
        except ResponseError:
            # After a switchover, the open connections still lead to the former primary, which refuses writes.
            self.store.connection_pool.disconnect(inuse_connections=False)
            raise
