"""Checks the ticks that a helper computes, above all on the days when the clocks change."""

from collections.abc import Iterator
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise, product
from zoneinfo import ZoneInfo

from lab import AWKWARD_SETTINGS, Lab
from programs import Job, output

# Consecutive ticks in Berlin, written in UTC.
KNOWN = [
    ("0 0 2 * * *", "2027-03-27T01:00 2027-03-28T01:00 2027-03-29T00:00"),
    ("15 30 2 * * *", "2027-03-27T01:30:15 2027-03-28T01:00 2027-03-29T00:30:15"),
    ("0 0 2 * * *", "2026-10-24T00:00 2026-10-25T00:00 2026-10-26T01:00"),
    ("*/10 * * * * *", "2026-10-25T00:59:50 2026-10-25T01:00 2026-10-25T01:00:10"),
    ("*/10 * * * * *", "2027-03-28T00:59:50 2027-03-28T01:00 2027-03-28T01:00:10"),
    ("0 0 2 1 * *", "2027-02-01T01:00 2027-03-01T01:00 2027-04-01T00:00"),
    ("0 0 2 L * *", "2028-01-31T01:00 2028-02-29T01:00 2028-03-31T00:00"),
    ("0 0 2 LW * *", "2027-01-29T01:00 2027-02-26T01:00"),
    ("0 0 2 * * MON", "2027-03-22T01:00 2027-03-29T00:00"),
    ("0 0 2 * * MON#2", "2027-01-11T01:00 2027-02-08T01:00"),
    ("0 0 2 * * 7", "2027-03-21T01:00 2027-03-28T01:00 2027-04-04T00:00"),
]
# Santiago skips midnight, Nuuk the hour before it, and Lord Howe only half an hour.
CHANGES = {
    "Europe/Berlin": ["2025-03-30T01:00", "2025-10-26T01:00"],
    "America/New_York": ["2025-03-09T07:00", "2025-11-02T06:00"],
    "America/Santiago": ["2025-04-06T03:00", "2025-09-07T04:00"],
    "America/Nuuk": ["2025-03-30T01:00", "2025-10-26T01:00"],
    "Australia/Lord_Howe": ["2025-04-05T15:00", "2025-10-04T15:30"],
}
MINUTES_AND_HOURS = [("0", "2"), ("0", "0"), ("30", "23"), ("10,40", "1,2,3"), ("0", "*"), ("0,20,40", "*")]
# Daily times that are missing or repeated when the clocks change. In Nuuk, the gap ends on the next day.
DAILY = [
    ("0 30 2 * 3,10,11 *", "Europe/Berlin"),
    ("0 30 1 * 3,10,11 *", "America/New_York"),
    ("0 30 2 * 3,10,11 *", "America/New_York"),
    ("0 30 23 * 3,10,11 *", "America/Nuuk"),
]


def daily_ticks(cron: str, zone: str) -> tuple[int, list[date]]:
    """The first tick of last year for one of DAILY, and the days of that year on which it fires."""
    first = datetime(datetime.now(UTC).year - 1, 3, 1, int(cron.split()[2]), 30, tzinfo=ZoneInfo(zone))
    days = [first.date() + timedelta(days=count) for count in range(300)]
    return int(first.timestamp()), [day for day in days if day.month in (3, 10, 11)]


def seconds(utc: str) -> int:
    return int(datetime.fromisoformat(f"{utc}Z").timestamp())


def watch_the_clock(minutes: str, hours: str, zone: str, around: int) -> Iterator[tuple[int, date]]:
    """Finds the ticks and their planned dates without a cron library, by reading the local time once a minute."""

    def matches(local: datetime) -> bool:
        return str(local.minute) in minutes.split(",") and (hours == "*" or str(local.hour) in hours.split(","))

    passed = None
    for time in range(around - 86400, around + 2 * 86400, 60):
        local = datetime.fromtimestamp(time, ZoneInfo(zone)).replace(tzinfo=None)
        passed = passed or local
        new = []
        while passed < local:
            passed += timedelta(minutes=1)
            new.append(passed)
        if planned := next(filter(matches, [local] if hours == "*" else new), None):
            yield time, planned.date()


def questions() -> Iterator[tuple[Job, str]]:
    """Each job's name is the time after which its next tick is asked for. The answer is that tick and its key."""
    for cron, times in KNOWN:
        for after, tick in pairwise(map(seconds, times.split())):
            label = tick if "*/10" in cron else datetime.fromtimestamp(tick, ZoneInfo("Europe/Berlin")).date()
            yield Job(str(after), cron, "Europe/Berlin"), f"{tick} {after}-{label}"
    for zone, changes in CHANGES.items():
        for change, (minutes, hours) in product(map(seconds, changes), MINUTES_AND_HOURS):
            ticks = list(watch_the_clock(minutes, hours, zone, change))
            for after in [change - 80000, *range(change - 4200, change + 4800, 600)]:
                tick, day = min(found for found in ticks if found[0] > after)
                label = day if (minutes + hours).isdigit() else tick
                yield Job(str(after), f"0 {minutes} {hours} * * *", zone), f"{tick} {after}-{label}"


QUESTIONS = dict(questions())


def ticks_and_keys_follow_the_calendar_and_the_clock_changes(lab: Lab) -> None:
    lines = "\n".join(map(str, QUESTIONS))
    answers = output(*lab.program.driver, folder=lab.program.folder, QUESTIONS=lines, **AWKWARD_SETTINGS).splitlines()
    compared = zip(QUESTIONS.items(), answers, strict=True)
    wrong = [f"{job}: {answer} instead of {right}" for (job, right), answer in compared if answer != right]
    assert not wrong, "\n".join(wrong)
