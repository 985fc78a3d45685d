# A lock of your own in plain Python: one key on one Redis. Copy it and change what you like.
import json
import socket
import sys
import time
import uuid
from urllib.parse import urlparse

RENEW = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2]) or 0"
RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"


class Adapter:
    def hello(self, ask):
        self.tokens = {}  # by the name of the lock
        url = urlparse(ask["redis"][0])
        self.server = socket.create_connection((url.hostname, url.port)).makefile("rwb")
        return {"ok": True, "lock": "my own lock", "uses": ["redis-1"], "keys": ["{lock}"], "several_locks": True}

    def acquire(self, ask):
        token = str(uuid.uuid4())  # a new token for each acquisition, so that only its holder can release
        self.tokens[ask["lock"]] = token
        give_up = time.monotonic() + ask["wait_ms"] / 1000
        while self.redis("SET", ask["lock"], token, "NX", "PX", ask["lease_ms"]) != "+OK":
            if time.monotonic() >= give_up:
                return {"granted": False, "reason": "busy"}
            time.sleep(0.05)
        return {"granted": True}

    def renew(self, ask):
        return {"held": self.redis("EVAL", RENEW, 1, ask["lock"], self.tokens[ask["lock"]], ask["lease_ms"]) == ":1"}

    def release(self, ask):
        return {"released": self.redis("EVAL", RELEASE, 1, ask["lock"], self.tokens[ask["lock"]]) == ":1"}

    def redis(self, *words):
        """Sends one command and returns its answer, which is a single line: +OK, :1, $-1."""
        words = [str(word).encode() for word in words]
        self.server.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        self.server.flush()
        answer = self.server.readline().decode().strip()
        if not answer or answer.startswith("-"):
            raise ConnectionError(answer or "Redis closed the connection")
        return answer


adapter = Adapter()
for line in sys.stdin:
    ask = json.loads(line)
    try:
        answer = getattr(adapter, ask["op"])(ask)
    except Exception as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
