# kazoo 2.11.0, its Lock on ZooKeeper: a numbered node that lives as long as its session.
# pip install kazoo
import json
import sys
import threading

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import LockTimeout
from kazoo.version import __version__


def send(answer):
    sys.stdout.write(json.dumps(answer) + "\n")  # one write, because two threads call this
    sys.stdout.flush()


class Adapter:
    def hello(self, ask):
        self.hosts = ask["zookeeper"]
        self.held = {}
        self.latest = None
        title = f"kazoo {__version__}"
        return {"ok": True, "lock": title, "uses": ["zookeeper"], "several_locks": True, "cancel": True}

    def acquire(self, ask):
        name = ask["lock"]
        client = KazooClient(self.hosts, timeout=ask["lease_ms"] / 1000)  # the session is the lease
        lock = self.latest = client.Lock("/locks/" + name)
        client.add_listener(lambda state: self.session_changed(name, state))
        client.start()
        try:
            if lock.acquire(blocking=ask["wait_ms"] > 0, timeout=ask["wait_ms"] / 1000 or None):
                self.held[name] = lock
                return {"granted": True, "renews": True, "fence": int(lock.node[-10:])}
        except LockTimeout:
            pass
        finally:
            if not lock.is_acquired:
                client.stop()
                client.close()
        return {"granted": False, "reason": "busy"}

    def session_changed(self, name, state):
        # Treat SUSPENDED as a lost lock, as kazoo's manual advises: kazoo reports LOST only after it has reconnected.
        if state != KazooState.CONNECTED and name in self.held:
            send({"lost": True, "lock": name})

    def renew(self, ask):
        return {"unsupported": True}  # the session's heartbeats keep the lock

    def release(self, ask):
        lock = self.held.pop(ask["lock"])
        try:
            lock.release()
        finally:
            lock.client.stop()
            lock.client.close()
        return {"released": None}  # the library does not tell whether the node was still there

    def cancel(self):
        if self.latest:
            self.latest.cancel()  # this ends only an acquire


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
