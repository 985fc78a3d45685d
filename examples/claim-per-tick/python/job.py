"""Runs each tick at most once. The replica that inserts the tick's row runs it, and nobody ever retries."""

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

CLAIM = """
    insert into claims (job, tick) values (%(job)s, date_bin(%(period)s, now(), '2000-01-01 02:00Z'))
    on conflict do nothing
    returning tick,
        (select max(tick) from claims where job = %(job)s and finished) + %(period)s < tick as missed"""


def run_due_tick(pool: ConnectionPool) -> None:
    with pool.connection() as db:
        claimed = db.execute(CLAIM, {"job": JOB, "period": PERIOD}).fetchone()
    if claimed is None:
        return
    tick, missed = claimed
    if missed:
        log.error("the tick before %s was missed or has not finished", tick)
    pay(int(tick.timestamp()))
    with pool.connection() as db:
        db.execute("update claims set finished = true where job = %s and tick = %s", [JOB, tick])


def pay(tick: int) -> None:
    """Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank."""
    request = urllib.request.Request(f"{os.environ['AEGIS_JOB_URL']}/run?slot={tick}")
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
