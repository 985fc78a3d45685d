import os
import signal
import threading
from datetime import datetime, timedelta
from multiprocessing.pool import ThreadPool
from urllib.request import HTTPRedirectHandler, OpenerDirector, Request, build_opener

from ticks import Job, run_jobs


def settle_invoices(tick: datetime, cancelled: threading.Event) -> None:
    # Your work goes here. Under `aegis app test`, this pays at the lab's bank.
    # A tick can run again. Only 2xx means paid: a 409 may be a payment in progress.
    if cancelled.is_set():  # check this before each step of a long job
        raise RuntimeError("the job was cancelled")
    slot = int(tick.timestamp())
    request = Request(f"{os.environ['AEGIS_JOB_URL']}/run?slot={slot}", method="POST")
    request.add_header("Idempotency-Key", f"settle-invoices-{slot}")
    # The timeout of `open` starts again with each byte. That of `get` limits the whole call.
    with ThreadPool(1) as thread:
        reply = thread.apply_async(http_client().open, [request], {"timeout": 60})
        reply.get(timeout=60).close()  # raises unless the answer is 2xx


JOB = Job(
    name="settle-invoices",
    cron="*/10 * * * * *",
    zone="UTC",
    lease=timedelta(seconds=12),  # how long a crash delays the tick
    longest_run=timedelta(seconds=300),
    run=settle_invoices,
)


def main() -> None:
    stopping = threading.Event()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())
    run_jobs(os.environ["REDIS_URL"], [JOB], stopping)


# Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
def http_client() -> OpenerDirector:
    class NoRedirects(HTTPRedirectHandler):
        def redirect_request(self, *_: object) -> None:
            return None

    follows = os.environ.get("FOLLOW_REDIRECTS") == "true"
    return build_opener(HTTPRedirectHandler if follows else NoRedirects)


if __name__ == "__main__":
    main()
