# Postgres advisory lock through psycopg 3.3.10: held by the session, without a lease.
# pip install "psycopg[binary]"
import json
import sys
import threading
from contextlib import ExitStack, suppress

import psycopg

KEY = "hashtextextended(%s, 0)"


def send(answer):
    print(json.dumps(answer), flush=True)


def take(session, name, wait_ms):
    if wait_ms == 0:
        return session.execute(f"select pg_try_advisory_lock({KEY})", [name]).fetchone()[0]
    session.execute(f"set lock_timeout = {int(wait_ms)}")
    try:
        session.execute(f"select pg_advisory_lock({KEY})", [name])
    except psycopg.errors.LockNotAvailable:
        return False
    return True


class Adapter:
    def hello(self, ask):
        self.url = ask["postgres"]
        self.sessions = {}
        self.latest = None
        title = f"Postgres advisory lock, psycopg {psycopg.__version__}"
        return {"ok": True, "lock": title, "uses": ["postgres"], "several_locks": True, "cancel": True}

    def acquire(self, ask):
        with ExitStack() as closing:
            self.latest = closing.enter_context(psycopg.connect(self.url, autocommit=True))
            if not take(self.latest, ask["lock"], ask["wait_ms"]):
                return {"granted": False, "reason": "busy"}
            closing.pop_all()  # the session stays open, because the lock ends with it
        self.sessions[ask["lock"]] = self.latest
        return {"granted": True, "lease_ms": None}  # the lock never expires

    def renew(self, ask):
        return {"unsupported": True}

    def release(self, ask):
        self.latest = self.sessions[ask["lock"]]
        with self.latest as session:  # closes the session afterwards
            released = session.execute(f"select pg_advisory_unlock({KEY})", [ask["lock"]]).fetchone()[0]
        return {"released": released}

    def cancel(self):
        if self.latest:
            with suppress(psycopg.Error):
                self.latest.cancel_safe()  # this ends only a statement that Postgres is running


def answer(ask):
    try:
        send(getattr(adapter, ask["op"])(ask))
    except Exception as error:
        send({"error": f"{type(error).__name__}: {error}"})


adapter = Adapter()
# Keep reading while a call is under way, because `cancel` comes then.
for ask in map(json.loads, sys.stdin):
    if ask["op"] == "cancel":
        adapter.cancel()
    else:
        threading.Thread(target=answer, args=[ask], daemon=True).start()
