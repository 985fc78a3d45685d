"""Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
If it dies, another replica runs that tick again when the lease has run out.
"""

import logging
import os
import signal
import threading
import urllib.request
from datetime import timedelta

from psycopg_pool import ConnectionPool

log = logging.getLogger(__name__)

JOB = "settle-invoices"
# With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
PERIOD = timedelta(seconds=10)
# Longer than your slowest run. It is also how long a crash delays the tick.
LEASE = timedelta(seconds=12)

TAKE = """
    insert into jobs (name, next_tick, locked_until)
    values (%(job)s, date_bin(%(period)s, now(), '2000-01-01 02:00Z'), now() + %(lease)s)
    on conflict (name) do update set locked_until = excluded.locked_until
    where jobs.next_tick <= now() and jobs.locked_until <= now()
    returning next_tick, next_tick + %(period)s <= now() as overdue"""
# The condition keeps a replica that has overstayed its lease from undoing later ticks.
FINISH = """
    update jobs set next_tick = next_tick + %(period)s, locked_until = now()
    where name = %(job)s and next_tick = %(tick)s"""


def run_due_tick(pool: ConnectionPool) -> None:
    with pool.connection() as db:
        taken = db.execute(TAKE, {"job": JOB, "period": PERIOD, "lease": LEASE}).fetchone()
    if taken is None:
        return
    tick, overdue = taken
    if overdue:
        log.warning("the tick of %s is more than a period late", tick)
    pay(int(tick.timestamp()))
    with pool.connection() as db:
        db.execute(FINISH, {"job": JOB, "period": PERIOD, "tick": tick})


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
    limits = {"connect_timeout": 5, "tcp_user_timeout": 5000, "options": "-c statement_timeout=5s"}
    with ConnectionPool(
        os.environ["DATABASE_URL"],
        kwargs={"autocommit": True, **limits},
        min_size=1,
        timeout=5,
        check=ConnectionPool.check_connection,
    ) as pool:
        while not stopping.wait(1):
            try:
                run_due_tick(pool)
            except Exception:
                log.exception("%s failed", JOB)


if __name__ == "__main__":
    main()
