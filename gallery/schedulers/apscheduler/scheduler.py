"""Replicas that share one job store. APScheduler 3 does not support that, but people try it, so it is measured."""

import os
import signal
import sys
import urllib.request

from apscheduler.jobstores.sqlalchemy import SQLAlchemyJobStore
from apscheduler.schedulers.background import BackgroundScheduler


def call_lab(path: str) -> None:
    with urllib.request.urlopen(os.environ["AEGIS_JOB_URL"] + path):
        pass


def main() -> None:
    # The scheduler's threads inherit this mask, so that SIGTERM reaches `sigwait` below.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    url = os.environ["DATABASE_URL"].replace("postgresql://", "postgresql+psycopg://")
    scheduler = BackgroundScheduler(jobstores={"default": SQLAlchemyJobStore(url)})
    is_setup = "setup" in sys.argv
    scheduler.start(paused=is_setup)
    if is_setup:
        scheduler.add_job("__main__:call_lab", "cron", ["/run"], id="settle", second="*/10")
    else:
        call_lab("/ready")
        signal.sigwait({signal.SIGTERM})
    scheduler.shutdown()


if __name__ == "__main__":
    main()
