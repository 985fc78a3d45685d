"""Plays some settings of /lesson/times on real ShedLock, in real time, and expects the page's results.

Both replicas get every tick here, and nothing is taken from the page's scripts but its annotation and titles.
"""

import argparse
import json
import re
import shutil
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from urllib.request import urlopen

from processes import running, served_lab, until
from programs import EXAMPLES, libraries, output
from stores import postgres_program, postgres_server

# The first tick of the slowest run and of the crash is this late, and
# the replica that wakes second is this far behind the other.
FIRST_TICK_MS = 1500
BEHIND_MS = 700
CASES = ["ordinary", "late-timer", "slowest", "crash"]


@dataclass(frozen=True)
class Setting:
    """All times are seconds."""

    name: str
    period: int
    usual: int
    slowest: int
    late: int
    at_least: int
    at_most: int
    renew: bool = False

    @property
    def query(self) -> str:
        fields = ["period", "usual", "slowest", "late", "at_least", "at_most"]
        return "&".join(f"{field}={getattr(self, field)}s" for field in fields) + f"&renew={self.renew}"


SETTINGS = [
    Setting("minimum_equals_period", period=10, usual=2, slowest=4, late=3, at_least=10, at_most=25),
    Setting("short_lock", period=10, usual=2, slowest=14, late=3, at_least=0, at_most=6),
    # A crashes after 12 s, so a renewal after a third of the lease would cost the next tick.
    Setting("renewed", period=35, usual=24, slowest=40, late=3, at_least=6, at_most=30, renew=True),
    Setting("late_timer_wins", period=60, usual=5, slowest=10, late=30, at_least=45, at_most=45),
    Setting("early_release", period=60, usual=18, slowest=18, late=23, at_least=30, at_most=30, renew=True),
]


@dataclass(frozen=True)
class Event:
    tick: int
    what: str
    time_ms: int


def pages(aegis: Path, folder: Path) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []

    def has_results(url: str, setting: Setting) -> bool:
        with urlopen(f"{url}/api/lesson/times?{setting.query}&wait_for=all", timeout=60) as answer:
            page = json.load(answer)
        if is_whole := all(isinstance(run["status"], dict) and "measured" in run["status"] for run in page["runs"]):
            found.append(page)
        return is_whole

    with served_lab(aegis, folder) as url:
        for setting in SETTINGS:
            until(f"the page for {setting.name}", partial(has_results, url, setting))
    return found


def build(folder: Path) -> list[str]:
    jars = libraries(EXAMPLES / "shedlock/pom.xml", "mvn", "-B", "-DoutputDirectory=lib", "dependency:copy-dependencies")
    path = f"{folder}/classes:{jars}/lib/*"
    source = EXAMPLES / "tests/drivers/shedlock/TimesReplica.java"
    output("javac", "-parameters", "-proc:none", "-cp", path, "-d", "classes", source, folder=folder)
    return ["java", "-Xmx64m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, "com.example.times.TimesReplica"]


def start(setting: Setting, page: dict[str, Any], java: list[str], port: int, folder: Path, stack: ExitStack) -> None:
    database = ["-h127.0.0.1", f"-p{port}", "-Ulab", setting.name]
    output(postgres_program("createdb"), *database)
    output(postgres_program("psql"), "-Xq", *database, "-f", EXAMPLES / "shedlock/schema.sql")
    annotation = page["code"]["annotation"]
    at_least, at_most = re.findall(r'For = "(.+?)"', annotation)
    variables = {
        "JDBC_DATABASE_URL": f"jdbc:postgresql://127.0.0.1:{port}/{setting.name}?user=lab&sslmode=disable",
        "PERIOD_MS": str(setting.period * 1000),
        "AT_LEAST": at_least,
        "AT_MOST": at_most,
        "RENEW": str("KeepAliveLockProvider" in annotation).lower(),
    }
    usual, slowest, late = setting.usual * 1000, setting.slowest * 1000, setting.late * 1000
    of_a = f"{FIRST_TICK_MS},{BEHIND_MS}"
    of_b = f"{FIRST_TICK_MS + BEHIND_MS},0,{usual},{usual}"
    # The title says so if the run before the late timer does not end at once.
    first_run = sum(1000 * int(seconds) for seconds in re.findall(r"run takes (\d+) s", page["runs"][1]["title"]))
    replicas = {
        "A": [
            f"ordinary,{late + 500},{BEHIND_MS},{usual},{usual}",
            f"slowest,{of_a},{slowest},{usual}",
            f"late-timer,0,0,{first_run},0",
        ],
        "B": [
            f"ordinary,{late + 500 + BEHIND_MS},0,{usual},{usual}",
            f"slowest,{of_b}",
            f"crash,{of_b}",
            f"late-timer,{late},{late},0,0",
        ],
        "crashing": [f"crash,{of_a},{usual},{usual}"],
    }
    for name, jobs in replicas.items():
        own = variables | {"REPLICA": name, "CRASH": str(name == "crashing").lower()}
        stack.enter_context(running([*java, *jobs], folder / f"{setting.name}-{name}.log", own))


def events(setting: Setting, case: str, folder: Path) -> list[Event]:
    text = "".join(log.read_text() for log in folder.glob(f"{setting.name}-*.log"))
    found = re.findall(rf"^event {case} (\d+) (\w+) (\d+)\n", text, re.MULTILINE)
    return [Event(int(tick), what, int(time_ms)) for tick, what, time_ms in found]


def results(case: str, log: list[Event]) -> list[object] | None:
    """In the page's words, up to the first later tick that runs. `None` while that is open."""
    paid = [event for event in log if event.what == "paid"]
    later = [event for event in log if event.tick > 0 and event.what == "began"]
    first = [event.time_ms for event in paid if event.tick == 0]
    if not any(event.tick > 0 for event in paid) or (case != "crash" and not first):
        return None
    next_run = min(later, key=lambda event: event.time_ms)
    found: list[tuple[bool, object]] = [
        (len(first) > 1, "paid_twice"),
        (any(time_ms > next_run.time_ms for time_ms in first), "overlap"),
        (not first, "tick_lost"),
        # For the late timer, the page plays later ticks only if the minimum lets them in.
        (next_run.tick > 1 and case != "late-timer", {"skipped": next_run.tick - 1}),
    ]
    return [finding for holds, finding in found if holds] or ["every_tick_once"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("aegis", type=Path, help="the built program")
    aegis = parser.parse_args().aegis.resolve()
    if not shutil.which("mvn"):
        print("skipped: ShedLock needs mvn")
        return 0
    failed = 0
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        folder.chmod(0o755)
        expected = pages(aegis, folder)
        java = build(folder)
        port = stack.enter_context(postgres_server(folder / "postgres"))
        for setting, page in zip(SETTINGS, expected, strict=True):
            start(setting, page, java, port, folder, stack)
        until("all replicas", lambda: all("ready\n" in log.read_text() for log in folder.glob("*-*.log")))
        (folder / "start.new").write_text(str(int(time.time() * 1000) + 1000))
        (folder / "start.new").rename(folder / "start")
        for setting, page in zip(SETTINGS, expected, strict=True):
            until(setting.name, partial(has_ended, setting, folder))
            for run in page["runs"]:
                real = results(run["name"], events(setting, run["name"], folder))
                shown = run["status"]["measured"]["results"]
                failed += real != shown
                verdict = f"ok: {real}" if real == shown else f"FAILED: ShedLock has {real}, and the page {shown}"
                print(f"test {setting.name}::{run['name']} ... {verdict}", flush=True)
    print(f"test result: {'FAILED' if failed else 'ok'}. {len(SETTINGS) * len(CASES) - failed} passed; {failed} failed")
    return 1 if failed else 0


def has_ended(setting: Setting, folder: Path) -> bool:
    return all(results(case, events(setting, case, folder)) for case in CASES)


if __name__ == "__main__":
    sys.exit(main())
