import os
import signal
import socket
import ssl
import threading
from datetime import datetime, timedelta
from urllib.error import HTTPError, URLError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, OpenerDirector, Request, build_opener

import psycopg
import rows
import ticks

NAME = "pay-merchants"
TIME_LIMIT_S = int(os.environ.get("PAYOUTS_TIME_LIMIT_S", "20"))
# With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
REFUSALS = (400, 401, 403, 404, 422, 429)
# Your query goes here. The tick only adds rows, so repeating it does no harm: a row that exists
# keeps its amount.
ADD_ROWS = """
    insert into work_rows (job, key, payload, planned_at)
    select %s, %s || '/' || id, json_build_object('merchant', id, 'cents', payout_cents), %s
    from merchants
    on conflict (key) do nothing"""


def add_rows(tick: datetime, cancelled: threading.Event, key: str) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"], connect_timeout=5, tcp_user_timeout=5000) as db:
        db.execute(ADD_ROWS, [NAME, key, tick])


TICK = ticks.Job(
    name=NAME,
    cron=os.environ.get("PAYOUTS_CRON", "0 0 2 * * *"),
    zone="UTC",
    # How long a crash delays the tick.
    lease=timedelta(seconds=int(os.environ.get("PAYOUTS_LEASE_S", "60"))),
    longest_run=timedelta(seconds=300),
    run=add_rows,
)


def pay_merchant(row: rows.Row) -> None:
    # Your call goes here. Under `aegis app test`, this sends to the lab's bank.
    # Use no client or proxy that retries. Only 2xx means taken.
    merchant = row.key.partition("/")[2]
    slot = int(row.planned_at.timestamp())
    url = f"{os.environ['AEGIS_JOB_URL']}/run?slot={slot}&item={quote(merchant)}"
    request = Request(url, data=row.payload.encode())
    request.add_header("Idempotency-Key", quote(row.key))

    try:
        http_client().open(request, timeout=TIME_LIMIT_S).close()  # raises unless the answer is 2xx
    except HTTPError as error:
        if error.code in REFUSALS:
            raise rows.NotTaken(f"the receiver answered {error.code}") from error
        raise
    except URLError as error:
        if isinstance(error.reason, ConnectionRefusedError | socket.gaierror | ssl.SSLCertVerificationError):
            raise rows.NotTaken("the receiver cannot be reached") from error
        raise


# `takes_keys` says whether the receiver ignores a second request with the same key.
WORKER = rows.Job(name=NAME, takes_keys=True, time_limit_s=TIME_LIMIT_S, send=pay_merchant)


def main() -> None:
    stopping = threading.Event()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())

    url = os.environ["DATABASE_URL"]
    report_ready()
    threading.Thread(target=ticks.run_jobs, args=[url, [TICK], stopping]).start()
    rows.run_workers(url, [WORKER], stopping)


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
