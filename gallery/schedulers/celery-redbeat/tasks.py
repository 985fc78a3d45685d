"""Each replica runs a worker and a beat. Only the beat that holds RedBeat's lock in Redis sends the task."""

import os
import urllib.request

from celery import Celery, current_task

app = Celery(broker=os.environ["REDIS_URL"])
app.conf.beat_scheduler = "redbeat.RedBeatScheduler"
app.conf.beat_schedule = {"settle": {"task": "settle", "schedule": 10}}
# Shortened for the test, from 300 s and 1500 s.
app.conf.beat_max_loop_interval = 3
app.conf.redbeat_lock_timeout = 15


def settle() -> None:
    """Sends the task's id, which stays the same if the broker delivers the task again."""
    with urllib.request.urlopen(f"{os.environ['AEGIS_JOB_URL']}/run?key={current_task.request.id}"):
        pass


app.task(settle, name="settle")
