"""
Runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease, runs the oldest
unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks wait for it. A
replica that is paused or cut off for longer than the lease may still be running it then.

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
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from cronsim import CronSim
from redis import Redis, ResponseError
from redis import RedisError as StoreError

log = logging.getLogger(__name__)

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
# Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its text. A
# new job has the tick 0.
POLL = """
    if not job.schedule then return {now, now, 0, ''} end
    if job.schedule == arg.schedule then set('seen_at', now) end
    local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
    return {now, tonumber(job.seen_at), due, job.schedule}"""
# Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never runs
# both. A tick that has begun must end first.
PLAN = """
    if job.schedule == arg.schedule then return {} end
    if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
    if tonumber(job.attempts or 0) > 0 then return {} end
    set('next_tick', arg.first, 'attempts', 0, 'locked_until', 0)
    return set('schedule', arg.schedule, 'seen_at', now, 'first_tick', arg.first)"""
# Takes the lease, unless another replica has it or has just finished the tick.
TAKE = """
    if job.schedule ~= arg.stored or job.next_tick ~= arg.due then return {} end
    if tonumber(job.locked_until) > now then return {} end
    set('seen_at', math.max(job.seen_at, arg.due))
    return set('owner', arg.owner, 'attempts', job.attempts + 1, 'locked_until', now + arg.lease)"""
# Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has forgotten the
# tick will not run it again, so then the job must go on.
RENEW = """
    if job.owner ~= arg.owner then
      return job.schedule and math.min(job.first_tick, job.next_tick) <= tonumber(arg.due) and {1} or {}
    end
    set('locked_until', now + arg.lease, 'seen_at', job.schedule == arg.schedule and now or job.seen_at)
    return {}"""
# Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
FINISH = """
    if job.next_tick ~= arg.due then return {} end
    local following = tonumber(arg.due) < tonumber(job.first_tick) and job.first_tick or arg.following
    set('seen_at', math.max(job.seen_at, arg.due))
    return set('owner', '', 'attempts', 0, 'locked_until', 0, 'next_tick', following)"""
# After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
BACK_OFF = """
    if job.owner ~= arg.owner then return {} end
    return set('owner', '', 'locked_until', now + 2 ^ math.min(job.attempts, 8))"""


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
    with Redis.from_url(url, decode_responses=True, socket_timeout=5, socket_connect_timeout=5) as store:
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

    def insist(self, script: str, values: Mapping[str, object]) -> bool:
        """Asks until the store answers, because a tick that is not recorded runs again."""
        tries = 0
        while True:
            tries += 1
            try:
                return bool(self.ask(script, values))
            except StoreError as error:
                log.warning("%s: the tick's outcome is not recorded yet: %s", self.job.name, error)
                if self.stopping.is_set() and tries >= 5:
                    raise
                time.sleep(1)

    def ask(self, script: str, values: Mapping[str, object]) -> list[Any]:
        """Returns the script's answer, which is empty if its condition did not hold."""
        params = {"schedule": f"{self.job.cron} {self.job.zone}", **values}
        args = [str(part) for pair in params.items() for part in pair]
        try:
            return list(self.store.eval(PRELUDE + script, 1, f"ticks:lease:{self.job.name}", *args))
        except ResponseError:
            # After a switchover, the open connections still lead to the former primary, which refuses writes.
            self.store.connection_pool.disconnect(inuse_connections=False)
            raise
