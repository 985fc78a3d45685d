# Adapter for the Lock class of redis-py 8.2.1, which uses one key on one Redis node.
# pip install redis
import json
import sys

import redis
from redis.exceptions import LockNotOwnedError


class Adapter:
    def hello(self, ask):
        self.redis = redis.Redis.from_url(ask["redis"][0])
        self.locks = {}
        title = f"redis-py {redis.__version__}"
        return {"ok": True, "lock": title, "uses": ["redis-1"], "keys": ["{lock}"], "several_locks": True}

    def acquire(self, ask):
        lock = self.locks[ask["lock"]] = self.redis.lock(ask["lock"], timeout=ask["lease_ms"] / 1000)
        return {"granted": lock.acquire(blocking_timeout=ask["wait_ms"] / 1000)}

    def renew(self, ask):
        try:
            return {"held": self.locks[ask["lock"]].reacquire()}
        except LockNotOwnedError:
            return {"held": False}

    def release(self, ask):
        try:
            self.locks[ask["lock"]].release()
            return {"released": True}
        except LockNotOwnedError:
            return {"released": False}


adapter = Adapter()
for line in sys.stdin:
    ask = json.loads(line)
    try:
        answer = getattr(adapter, ask["op"])(ask)
    except Exception as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
