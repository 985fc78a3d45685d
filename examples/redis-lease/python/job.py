"""Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
If it dies, another replica runs that tick again when the lease has run out.
"""

import logging
import os
import signal
import threading
import urllib.request

from redis import Redis

log = logging.getLogger(__name__)

JOB = "settle-invoices"
# With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
PERIOD_S = 10
OFFSET_S = 2 * 3600
# Longer than your slowest run. It is also how long a crash delays the tick.
LEASE_S = 12


def due_tick(redis: Redis) -> int | None:
    """Returns the first unfinished tick, if it is due by the clock of Redis."""
    now, _ = redis.time()
    redis.zadd("next-tick", {JOB: now - (now - OFFSET_S) % PERIOD_S}, nx=True)
    tick = redis.zscore("next-tick", JOB)
    if tick is None or tick > now:
        return None
    if tick + PERIOD_S <= now:
        log.warning("the tick of %d is more than a period late", tick)
    return int(tick)


def run_due_tick(redis: Redis) -> None:
    lock = redis.lock(f"lock:{JOB}", timeout=LEASE_S, blocking=False)
    if due_tick(redis) is None or not lock.acquire():
        return
    try:
        # Read the tick again, because another replica may have finished it just now.
        if (tick := due_tick(redis)) is not None:
            pay(tick)
            # GT keeps a replica that has overstayed its lease from undoing later ticks.
            redis.zadd("next-tick", {JOB: tick + PERIOD_S}, gt=True)
    finally:
        lock.release()


def pay(tick: int) -> None:
    """Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank."""
    request = urllib.request.Request(f"{os.environ['AEGIS_JOB_URL']}/run?slot={tick}")
    request.add_header("Idempotency-Key", f"{JOB}-{tick}")  # "paid before" must count as success
    urllib.request.urlopen(request, timeout=30).close()


def main() -> None:
    # A stop ends the loop, but lets the running job finish.
    stopping = threading.Event()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())
    with Redis.from_url(os.environ["REDIS_URL"], socket_timeout=5, socket_connect_timeout=5) as redis:
        while not stopping.wait(1):
            try:
                run_due_tick(redis)
            except Exception:
                log.exception("%s failed", JOB)


if __name__ == "__main__":
    main()
