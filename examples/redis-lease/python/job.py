import os
import signal
import threading
from datetime import datetime, timedelta
from multiprocessing.pool import ThreadPool
from urllib.request import HTTPRedirectHandler, OpenerDirector, Request, build_opener

from ticks import Job, run_jobs


def settle_invoices(tick: datetime, cancelled: threading.Event, key: str) -> None:
    # Your work goes here. Under `aegis app test`, this pays at the lab's bank.
    # A tick can run again. Only 2xx means paid: a 409 may be a payment in progress.
    if cancelled.is_set():  # check this before each step of a long job
        raise RuntimeError("the job was cancelled")
    slot = int(tick.timestamp())
    request = Request(f"{os.environ['AEGIS_JOB_URL']}/run?slot={slot}", method="POST")
    request.add_header("Idempotency-Key", key)
    # The timeout of `open` starts again with each byte. That of `get` limits the whole call.
    with ThreadPool(1) as thread:
        reply = thread.apply_async(http_client().open, [request], {"timeout": 60})
        reply.get(timeout=60).close()  # raises unless the answer is 2xx


JOB = Job(
    name="settle-invoices",
    cron=os.environ.get("SETTLE_CRON", "0 0 2 * * *"),
    zone="UTC",
    # How long a crash delays the tick.
    lease=timedelta(seconds=int(os.environ.get("SETTLE_LEASE_S", "60"))),
    longest_run=timedelta(seconds=300),
    run=settle_invoices,
)


def main() -> None:
    stopping = threading.Event()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())
    report_ready()
    run_jobs(os.environ["REDIS_URL"], [JOB], stopping)


# Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
def http_client() -> OpenerDirector:
    class NoRedirects(HTTPRedirectHandler):
        def redirect_request(self, *_: object) -> None:
            return None

    follows = os.environ.get("FOLLOW_REDIRECTS") == "true"
    return build_opener(HTTPRedirectHandler if follows else NoRedirects)


# Tells `aegis app test` that this replica is up, which shortens the test.
def report_ready() -> None:
    if "AEGIS_REPLICA" in os.environ:
        http_client().open(f"{os.environ['AEGIS_JOB_URL']}/ready", timeout=5).close()


if __name__ == "__main__":
    main()
