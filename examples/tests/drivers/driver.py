"""Runs the jobs in $JOBS, or prints the next tick and its key for each line of $QUESTIONS."""

import operator
import os
import signal
import threading
import time
from datetime import (
    datetime,
    timedelta,  # lease only
)
from functools import partial
from typing import Any
from urllib.request import Request, urlopen

from ticks import Job, run_jobs


def job(line: str) -> Job:
    fields = line.split("|")

    def run(tick: datetime, cancelled: threading.Event | None = None, key: str = "") -> None:
        url = f"{os.environ['BANK_URL']}/{fields[0]}/run?slot={int(tick.timestamp())}"
        urlopen(Request(url, data=b"", headers={"Idempotency-Key": key})).close()
        # This job waits until it is cancelled, and shows that by a second payment.
        if fields[0].startswith("cancelled") and cancelled:
            cancelled.wait()
            run(tick)

    async def run_async(*arguments: Any) -> None:
        run(*arguments)

    return Job(
        name=fields[0],
        cron=fields[1],
        zone=fields[2],
        lease=timedelta(seconds=int(fields[3])),  # lease only
        longest_run=timedelta(seconds=int(fields[4])),  # lease only
        # One job hides that it is a coroutine, which does nothing unless the helper runs it.
        run=partial(operator.call, run_async) if fields[0] == "manual" else run,
    )


if "QUESTIONS" in os.environ:
    for question in map(job, os.environ["QUESTIONS"].splitlines()):
        next_tick = question.next(int(question.name))
        print(next_tick, question.key(next_tick))
else:
    print("clock:", time.time(), flush=True)
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    run_jobs(os.environ["STORE_URL"], [job(line) for line in os.environ["JOBS"].splitlines()], stopping)
