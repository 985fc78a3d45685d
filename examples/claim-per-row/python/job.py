import os
import signal
import socket
import ssl
import threading
from urllib.error import HTTPError, URLError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, OpenerDirector, Request, build_opener

import rows
from psycopg import Connection

NAME = "send-mails"
TIME_LIMIT_S = int(os.environ.get("MAILS_TIME_LIMIT_S", "20"))
# With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
REFUSALS = (400, 401, 403, 404, 422, 429)


def add_mail(transaction: Connection, mail_id: str, payload: str) -> None:
    """Call this in the transaction of your own change, so that both are stored or neither is."""
    sql = "insert into work_rows (job, key, payload) values (%s, %s, %s) on conflict (key) do nothing"
    transaction.execute(sql, [NAME, f"{NAME}/{mail_id}", payload])


def send_mail(row: rows.Row) -> None:
    # Your call goes here. Under `aegis app test`, this sends to the lab's bank.
    # Use no client or proxy that retries. Only 2xx means taken.
    mail_id = row.key.removeprefix(f"{NAME}/")
    url = f"{os.environ['AEGIS_JOB_URL']}/run?item={quote(mail_id)}"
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
WORKER = rows.Job(name=NAME, takes_keys=True, time_limit_s=TIME_LIMIT_S, send=send_mail)


def main() -> None:
    stopping = threading.Event()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: stopping.set())
    report_ready()
    rows.run_workers(os.environ["DATABASE_URL"], [WORKER], stopping)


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
