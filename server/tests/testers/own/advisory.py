# A Postgres advisory lock without a client library. It has no lease, and ends with its session.
import json
import socket
import struct
import sys
import time
from urllib.parse import parse_qs, urlparse


def exchange(kind, body):
    """Sends one message, and returns whether the reply has a row that says true."""
    server.write(kind + struct.pack(">i", len(body) + 4) + body)
    server.flush()
    is_true = False
    while kind != b"Z":
        kind, size = struct.unpack(">ci", server.read(5))
        body = server.read(size - 4)
        is_true |= kind == b"D" and body.endswith(b"t")
    return is_true


def acquire(ask):
    give_up = time.time() + ask["wait_ms"] / 1000
    while not exchange(b"Q", b"select pg_try_advisory_lock(1)\0"):
        if time.time() >= give_up:
            return {"granted": False}
        time.sleep(0.1)
    return {"granted": True, "lease_ms": None}


for ask in map(json.loads, sys.stdin):
    answer = {"unsupported": True}
    if ask["op"] == "hello":
        url = urlparse(ask["postgres"])
        server = socket.create_connection((url.hostname, url.port)).makefile("rwb")
        name = parse_qs(url.query)["application_name"][0]
        login = ["user", url.username, "database", url.path[1:], "application_name", name, "", ""]
        exchange(b"", struct.pack(">hh", 3, 0) + "\0".join(login).encode())
        answer = {"ok": True, "uses": ["postgres"]}
    elif ask["op"] == "acquire":
        answer = acquire(ask)
    elif ask["op"] == "release":
        answer = {"released": exchange(b"Q", b"select pg_advisory_unlock(1)\0")}
    print(json.dumps(answer), flush=True)
