# Writes fire_times.txt: for each job of the crontab, the number of fire times in 2027 and their SHA-256.
# Run in this folder: pip install cronsim==2.9 && python3 fire_times.py > fire_times.txt
from datetime import datetime, timezone
from hashlib import sha256
from itertools import takewhile
from zoneinfo import ZoneInfo

from cronsim import CronSim

START, END = (datetime(year, 1, 1, tzinfo=timezone.utc) for year in (2027, 2028))

for line in open("crontab"):
    if line.startswith("CRON_TZ="):
        zone = ZoneInfo(line.strip().split("=")[1])
    elif line[0] in "0123456789*@":
        expression = " ".join(line.replace("@daily", "0 0 * * *").split()[:5])
        times = takewhile(lambda time: time < END, CronSim(expression, START.astimezone(zone)))
        seconds = [str(int(time.timestamp())) for time in times]
        print(len(seconds), sha256(" ".join(seconds).encode()).hexdigest())
