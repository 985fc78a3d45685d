# Times a Python lock library and plain commands of its client. See mod.rs.
import json
import statistics
import sys
import time

name, stores = sys.argv[1], json.loads(sys.argv[2])
RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"
WARM_UP, ROUNDS = 200, 400

if name == "kazoo":
    from kazoo.client import KazooClient

    client = KazooClient(stores["zookeeper"])
    client.start()
    client.ensure_path("/plain")
    lock = client.Lock("/library")

    def plain():
        node = client.create("/plain/lock-", ephemeral=True, sequence=True)
        client.get_children("/plain")
        client.delete(node)
else:
    import redis

    nodes = [redis.Redis.from_url(url) for url in stores["redis"][: 5 if name == "redlock-py" else 1]]
    hashes = [node.script_load(RELEASE) for node in nodes]
    lock = nodes[0].lock(name, timeout=60)

    def plain():
        for node in nodes:
            assert node.set("plain", "token", nx=True, px=60000)
        for node, script in zip(nodes, hashes):
            node.evalsha(script, 1, "plain", "token")

if name == "redlock-py":
    from redlock import Redlock

    redlock = Redlock(nodes)

    def library():
        redlock.unlock(redlock.lock(name, 60000))
else:
    def library():
        assert lock.acquire()
        lock.release()


def microseconds(attempt):
    began = time.perf_counter()
    attempt()
    return (time.perf_counter() - began) * 1e6


rounds = [(microseconds(library), microseconds(plain)) for _ in range(WARM_UP + ROUNDS)][WARM_UP:]
print([statistics.median(times) for times in zip(*rounds)], flush=True)
for _ in sys.stdin:
    try:
        library()
        print("done", flush=True)
    except Exception:
        print("an error", flush=True)
