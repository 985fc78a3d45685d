"""A correct lock on one Redis node that takes several names. Its arguments plant bugs."""

import json
import os
import socket
import sys
import time
import uuid
from typing import Any
from urllib.parse import urlparse

Message = dict[str, Any]
BUGS = set(sys.argv[1:])
IF_OURS = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call(%s) or 0"
NIL = "$-1"
LEASES_OF_THE_CHECK = (1000, 30000)


def is_first_time() -> bool:
    """True once for all processes together, as a rare race would be."""
    try:
        os.mkdir("struck")
    except FileExistsError:
        return False
    return True


class Adapter:
    def hello(self, ask: Message) -> Message:
        url = urlparse(ask["redis"][0])
        self.server = socket.create_connection((url.hostname, url.port)).makefile("rwb")
        self.tokens: dict[str, str] = {}
        self.held: list[str] = []
        return {"ok": True, "lock": "several locks", "uses": ["redis-1"], "several_locks": True}

    def acquire(self, ask: Message) -> Message:
        name = ask["lock"]
        self.tokens[name] = uuid.uuid4().hex
        if "one-token" in BUGS:
            self.tokens = dict.fromkeys(self.tokens, self.tokens[name])
        granted = self.take(ask) or (ask["wait_ms"] > 0 and self.wait(ask))
        if granted:
            self.held.append(name)
        return {"granted": granted}

    def take(self, ask: Message) -> bool:
        if self.redis("SET", ask["lock"], self.tokens[ask["lock"]], "NX", "PX", ask["lease_ms"]) != NIL:
            return True
        if "stale" in BUGS and ask["lock"] in self.held:
            return True
        return "rare-race" in BUGS and ask["lease_ms"] not in LEASES_OF_THE_CHECK and is_first_time()

    def wait(self, ask: Message) -> bool:
        seat = "waiter:" + ask["lock"]
        if "one-waiter" in BUGS and self.redis("SET", seat, 1, "NX", "PX", ask["wait_ms"]) == NIL:
            return False
        give_up = time.monotonic() + ask["wait_ms"] / 1000
        granted = False
        while not granted and time.monotonic() < give_up:
            time.sleep(0.1)
            granted = self.take(ask)
        if "one-waiter" in BUGS:
            self.redis("DEL", seat)
        return granted

    def renew(self, ask: Message) -> Message:
        if "stale" in BUGS:
            return {"unsupported": True}
        return {"held": self.if_ours(ask["lock"], "'pexpire', KEYS[1], ARGV[2]", ask["lease_ms"])}

    def release(self, ask: Message) -> Message:
        # The bug `stale` takes a busy lock on this list for its own, and the list goes stale once it has two
        # names. Its other answers tell nothing, so that it shows only as two holders.
        if self.held == [ask["lock"]]:
            self.held.pop()
        released = self.if_ours(ask["lock"], "'del', KEYS[1]")
        return {"released": None if "stale" in BUGS else released}

    def if_ours(self, name: str, command: str, *arguments: object) -> bool:
        return self.redis("EVAL", IF_OURS % command, 1, name, self.tokens[name], *arguments) == ":1"

    def redis(self, *words: object) -> str:
        parts = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
        self.server.write(f"*{len(words)}\r\n{parts}".encode())
        self.server.flush()
        answer = self.server.readline().decode().strip()
        if not answer or (answer.startswith("-") and "ignores-errors" not in BUGS):
            raise ConnectionError(answer or "Redis closed the connection")
        return answer


adapter = Adapter()
for request in map(json.loads, sys.stdin):
    try:
        reply = getattr(adapter, request["op"])(request)
    except OSError as error:
        reply = {"error": str(error)}
    print(json.dumps(reply), flush=True)
