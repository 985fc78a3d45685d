# Adapter for the Lock class of redis.asyncio in redis-py 8.2.1. It can cancel a call, as a task of a program may be.
# pip install redis
import asyncio
import json
import sys
from typing import Any

import redis
import redis.asyncio
from redis.asyncio.lock import Lock
from redis.exceptions import LockError

Json = dict[str, Any]


class Adapter:
    async def hello(self, ask: Json) -> Json:
        self.redis = redis.asyncio.Redis.from_url(ask["redis"][0])
        self.locks: dict[str, Lock] = {}
        abilities = {"several_locks": True, "cancel": True}
        title = f"redis.asyncio {redis.__version__}"
        return {"ok": True, "lock": title, "uses": ["redis-1"], "keys": ["{lock}"], **abilities}

    async def acquire(self, ask: Json) -> Json:
        lock = self.locks[ask["lock"]] = self.redis.lock(ask["lock"], timeout=ask["lease_ms"] / 1000)
        return {"granted": await lock.acquire(blocking_timeout=ask["wait_ms"] / 1000)}

    async def renew(self, ask: Json) -> Json:
        try:
            return {"held": await self.locks[ask["lock"]].reacquire()}
        except LockError:
            return {"held": False}

    async def release(self, ask: Json) -> Json:
        try:
            await self.locks[ask["lock"]].release()
            return {"released": True}
        except LockError:
            return {"released": False}


def answer(call: "asyncio.Task[Json]") -> None:
    error = "cancelled" if call.cancelled() else call.exception()
    print(json.dumps(call.result() if error is None else {"error": repr(error)}), flush=True)


async def main() -> None:
    adapter = Adapter()
    call: asyncio.Task[Json] | None = None
    # Keep reading while a call is under way, because `cancel` comes then.
    while line := await asyncio.to_thread(sys.stdin.readline):
        ask = json.loads(line)
        if ask["op"] != "cancel":
            call = asyncio.create_task(getattr(adapter, ask["op"])(ask))
            call.add_done_callback(answer)
        elif call:
            call.cancel()


asyncio.run(main())
