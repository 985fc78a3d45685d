# A lock on ZooKeeper without a client library: one ephemeral node. The adapter sends no pings, so its session expires
# like a lease.
import json
import socket
import struct
import sys
import time


def sized(data):
    return struct.pack(">i", len(data)) + data


def exchange(request):
    server.write(sized(request))
    server.flush()
    return server.read(int.from_bytes(server.read(4), "big"))


def acquire(ask):
    global server
    server = socket.create_connection(address).makefile("rwb")
    exchange(struct.pack(">iqiq", 0, 0, ask["lease_ms"], 0) + sized(bytes(16)))
    open_to_all = struct.pack(">ii", 1, 31) + sized(b"world") + sized(b"anyone")
    create = struct.pack(">ii", 1, 1) + sized(b"/lock") + sized(b"") + open_to_all + struct.pack(">i", 1)
    give_up = time.time() + ask["wait_ms"] / 1000
    while exchange(create)[12:16] != bytes(4):
        if time.time() >= give_up:
            return {"granted": False}
        time.sleep(0.1)
    return {"granted": True, "renews": True}


for ask in map(json.loads, sys.stdin):
    answer = {"unsupported": True}
    if ask["op"] == "hello":
        address = tuple(ask["zookeeper"].split(":"))
        answer = {"ok": True, "uses": ["zookeeper"]}
    elif ask["op"] == "acquire":
        answer = acquire(ask)
    elif ask["op"] == "release":
        exchange(struct.pack(">ii", 2, -11))  # closes the session
        answer = {"released": None}
    print(json.dumps(answer), flush=True)
