"""The conditions of production that a recipe must bear. Each test has a job of its own, so that they share replicas."""

import re
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from itertools import pairwise
from zoneinfo import ZoneInfo

import wrong_clock
from clock import DAILY, daily_ticks, ticks_and_keys_follow_the_calendar_and_the_clock_changes
from lab import VIRTUAL_THREADS, Lab
from network import ENDLESS_BODY, ENDLESS_HEADERS, HANG_UP, Fate, Trap
from processes import PATIENCE_S, free_port, is_open, until
from programs import Job, Language, Program, has_virtual_threads, output
from stores import Postgres, Redis

Test = Callable[[Lab], None]

HOUR = datetime.now(UTC).hour
NIGHTLY = Job("nightly", f"0 0 {(HOUR - 3) % 24} * * *")
FREQUENT = Job("frequent", "*/2 * * * * *")
JOBS = [
    NIGHTLY,
    FREQUENT,
    replace(NIGHTLY, name="outage"),
    replace(NIGHTLY, name="owed"),
    *(Job(f"daily-{number}") for number in range(len(DAILY))),
    Job("hanging", longest_run_s=2),
    Job("cancelled-overlong", lease_s=60, longest_run_s=2),
    *(Job(name) for name in ("failing", "long", "manual", "poison", "emptied", "unanswered", "stopped", "begun")),
    *(Job(name, lease_s=60) for name in ("unrecorded", "stuck", "cancelled")),
]
BAD_SCHEDULES = [
    Job("bad-hour", "0 0 25 * * *"),
    Job("bad-zone", "0 0 2 * * *", "Europe/Atlantis"),
    Job("bad-zone-each-second", "* * * * * *", "Europe/Atlantis"),
]
NO_ZONE = Job("no-zone", zone="")
EACH_SECOND = {"SETTLE_CRON": "* * * * * *"}


def the_first_start_waits_for_the_next_tick(lab: Lab) -> None:
    lab.start("A", JOBS)
    lab.start("B", JOBS)
    lab.expect("nightly", [])
    assert lab.next_tick("nightly") % 86400 == (HOUR - 3) % 24 * 3600


def the_shipped_job_posts_and_accepts_only_2xx(lab: Lab) -> None:
    account = lab.account("run")
    account.statuses = [409, HANG_UP, 201, 302, 202, 204] if lab.is_lease else [HANG_UP, 302]
    count = len(account.statuses) + 1
    lab.launch("shipped", lab.program.shipped, lab.store.pooled(), "run")
    lab.await_payments("run", count)
    ticks = account.ticks[:count]
    assert [tick - ticks[0] for tick in ticks] == ([0, 0, 0, 10, 10, 20, 30] if lab.is_lease else [0, 10, 20]), ticks
    assert all(one.key == (f"settle-invoices-{one.tick}" if lab.is_lease else None) for one in account.payments)
    assert not lab.bank.logins, "the job followed a redirect"
    lab.replicas["shipped"].terminate()
    lab.replicas["shipped"].wait(15)


def expect_the_shipped_job_to_go_on(lab: Lab, replica: str, answer: int) -> None:
    lab.account(replica).statuses = [answer]
    lab.launch(replica, lab.program.shipped, lab.store.variables(lab.store.port), replica)
    lab.await_payments(replica, 2)
    lab.stop(replica)


def the_shipped_job_outlives_a_body_that_never_ends(lab: Lab) -> None:
    expect_the_shipped_job_to_go_on(lab, "endless-body", ENDLESS_BODY)


def the_shipped_job_outlives_headers_that_never_end(lab: Lab) -> None:
    expect_the_shipped_job_to_go_on(lab, "endless-headers", ENDLESS_HEADERS)


def a_deployment_finishes_the_shipped_job_with_virtual_threads(lab: Lab) -> None:
    lab.launch("virtual", lab.program.shipped, lab.store.variables(lab.store.port) | VIRTUAL_THREADS, "virtual")
    lab.await_payments("virtual", 1)
    tick = lab.stop_during_a_payment("virtual", "virtual")
    assert lab.next_tick("settle-invoices") > tick and "failed" not in lab.log("virtual")


def only_a_lease_retries_and_it_backs_off(lab: Lab) -> None:
    account = lab.account("failing")
    account.statuses = [500] * 3
    lab.expect("failing", [lab.make_due("failing")] * (4 if lab.is_lease else 1))
    waits = [later.at - earlier.at for earlier, later in pairwise(account.payments)]
    assert all(2**number <= wait < 2**number + 6 for number, wait in enumerate(waits, 1)), waits


def a_job_may_take_longer_than_its_lease(lab: Lab) -> None:
    lab.account("long").gate.clear()
    tick = lab.make_due("long")
    lab.await_payments("long", 1)
    lab.let_poll("long", 12)
    lab.account("long").gate.set()
    lab.expect("long", [tick])


def a_hanging_job_is_run_again_after_its_longest_run(lab: Lab) -> None:
    account = lab.account("hanging")
    account.gate.clear()
    tick = lab.make_due("hanging")
    lab.await_payments("hanging", 2)
    account.gate.set()
    until("the tick's end", lambda: lab.next_tick("hanging") > tick)
    assert set(account.ticks) == {tick}


def a_job_is_cancelled_after_its_longest_run(lab: Lab) -> None:
    lab.make_due("cancelled-overlong")
    lab.await_payments("cancelled-overlong", 2)
    first, second = lab.account("cancelled-overlong").payments[:2]
    assert second.at - first.at < 30, "the job was not cancelled, but run again when its lease was over"


def a_job_is_cancelled_when_its_tick_passes_to_others_but_not_when_it_is_forgotten(lab: Lab) -> None:
    tick = lab.make_due("cancelled")
    lab.await_payments("cancelled", 1)
    lab.store.forget("cancelled")
    lab.let_poll("cancelled", 4)
    assert lab.account("cancelled").ticks == [tick], "the job was cancelled, though nobody would run its tick again"
    lab.store.set_time("cancelled", "locked_until", tick + 3600)
    lab.make_due("cancelled", tick)
    lab.expect("cancelled", [tick, tick])


def run_now_runs_once_and_keeps_the_schedule(lab: Lab) -> None:
    planned = lab.next_tick("manual")
    lab.store.operate("run one now", "manual")
    lab.await_payments("manual", 1)
    lab.expect("manual", lab.account("manual").ticks[:1])
    assert lab.next_tick("manual") == planned
    assert not lab.is_lease or lab.account("manual").keys == [f"manual-{lab.account('manual').ticks[0]}"]


def a_failing_tick_can_be_skipped(lab: Lab) -> None:
    account = lab.account("poison")
    account.statuses = [500]
    account.gate.clear()
    tick = lab.make_due("poison")
    lab.await_payments("poison", 1)
    lab.store.operate("skip a tick", "poison", tick + 1)
    account.gate.set()
    lab.expect("poison", [tick, tick + 1])


def a_lease_can_be_freed(lab: Lab) -> None:
    lab.store.set_time("stuck", "locked_until", int(time.time()) + 3600)
    tick = lab.make_due("stuck")
    lab.let_poll("stuck")
    assert not lab.account("stuck").payments
    lab.store.operate("free a lease", "stuck")
    lab.expect("stuck", [tick])


def an_emptied_store_repeats_nothing(lab: Lab) -> None:
    tick = lab.make_due("emptied")
    lab.expect("emptied", [tick])
    for job in ("emptied", "frequent", "nightly"):
        lab.store.forget(job)
    lab.expect("emptied", [tick])
    lab.expect("nightly", [])
    lab.await_payments("frequent", len(lab.account("frequent").payments) + 2)
    no_frequent_tick_was_repeated(lab)


def no_frequent_tick_was_repeated(lab: Lab) -> None:
    ticks = lab.account("frequent").ticks
    assert len(ticks) == len(set(ticks)), ticks


def only_a_lease_runs_old_ticks_after_an_outage(lab: Lab) -> None:
    planned = lab.next_tick("outage")
    missed = list(range(planned - 3 * 86400, planned, 86400))
    if lab.is_lease:
        lab.store.set_time("outage", "first_tick", missed[0])
    lab.make_due("outage", missed[0])
    lab.expect("outage", missed if lab.is_lease else [])
    assert lab.next_tick("outage") == planned


def each_day_of_a_clock_change_is_paid_once(lab: Lab) -> None:
    for number, (cron, zone) in enumerate(DAILY):
        job = f"daily-{number}"
        first, days = daily_ticks(cron, zone)
        until(f"the plan of {job}", partial(lab.next_tick, job))
        lab.store.set_schedule(job, f"{cron} {zone}", first)
        lab.await_payments(job, len(days))
        assert lab.account(job).keys[: len(days)] == [f"{job}-{day}" for day in days], zone


def a_day_whose_hour_moves_is_not_paid_again(lab: Lab) -> None:
    """A lease sends the same key again, and a claim does not run again."""
    zone = f"Etc/GMT{datetime.now(UTC).hour - 12:+}"  # where it is noon

    def daily(tick: int) -> Job:
        return Job("moved", datetime.fromtimestamp(tick, ZoneInfo(zone)).strftime("%-S %-M %-H * * *"), zone)

    def start_before() -> int:
        tick = int(time.time()) - 1
        lab.start("before", [daily(tick)])
        until("the plan", lambda: lab.next_tick("moved") == tick + 86400)
        return tick

    first = start_before()
    # A claim on Redis drops a tick that is a minute late, and a JVM that starts beside many others can take that long.
    while not lab.is_lease and time.time() - first > 45:
        lab.stop("before")
        first = start_before()
    lab.expect("moved", [lab.make_due("moved", first)])
    lab.stop("before")

    second = first + 1
    lab.start("after", [daily(second)])
    until("the new schedule", lambda: lab.next_tick("moved") == second + 86400)
    lab.make_due("moved", second)
    lab.expect("moved", [first, second] if lab.is_lease else [first])
    lab.stop("after")
    assert not lab.is_lease or set(lab.account("moved").keys) == {f"moved-{datetime.now(ZoneInfo(zone)).date()}"}


def only_a_redis_that_keeps_its_data_lets_the_job_start(lab: Lab) -> None:
    assert isinstance(lab.store, Redis)
    durable = "--appendonly yes --rename-command CONFIG hidden"
    cases = [
        ("no-file", "--appendfsync always", {}, False),
        ("unsynced", "--appendonly yes", {}, False),
        ("evicting", f"{durable} --maxmemory 100mb --maxmemory-policy allkeys-lru", {}, False),
        ("accepted", "", {"TICKS_ACCEPT_DATA_LOSS": "true"}, True),
        ("volatile", f"{durable} --maxmemory 100mb --maxmemory-policy volatile-lru", {}, True),
    ]
    for name, options, settings, starts in cases:
        port = free_port()
        (lab.program.folder / name).mkdir()
        lab.store.launch(port, lab.program.folder / name, options)
        until("Redis", partial(is_open, port))

        lab.launch(name, lab.program.shipped, lab.store.variables(port) | settings | EACH_SECOND, name)
        if starts:
            lab.await_payments(name, 1)
            lab.stop(name)
        else:
            assert lab.replicas[name].wait(PATIENCE_S) and "CONFIG SET appendonly yes" in lab.log(name), name


def a_redis_that_is_down_at_the_start_is_checked_before_the_first_tick(lab: Lab) -> None:
    assert isinstance(lab.store, Redis)
    port = free_port()
    lab.launch("early", lab.program.shipped, lab.store.variables(port) | EACH_SECOND, "early")
    until("the start", lambda: "Redis does not answer" in lab.log("early"))

    (lab.program.folder / "early").mkdir()
    lab.store.launch(port, lab.program.folder / "early", "")
    until("four refusals", lambda: lab.log("early").count("CONFIG SET appendonly yes") >= 4)
    assert not lab.account("early").payments

    for command in sorted(set(re.findall(r"`(CONFIG SET .+?)`", lab.log("early")))):
        output(f"{lab.store.product}-cli", "-p", str(port), *command.split())
    lab.await_payments("early", 1)
    lab.stop("early")


def a_transactional_job_may_be_slow_and_roll_back(lab: Lab) -> None:
    assert isinstance(lab.store, Postgres)
    account = lab.account("transaction")
    account.gate.clear()
    committed = lab.make_due("transaction")
    lab.await_payments("transaction", 1)
    lab.let_poll("transaction", 6)
    account.gate.set()
    lab.expect("transaction", [committed])
    account.statuses = [500]
    failed = lab.make_due("transaction")
    retry = [failed] if lab.is_lease else []
    lab.expect("transaction", [committed, failed, *retry])
    assert list(map(int, lab.store.sql("select tick from invoices order by 1").split())) == [committed, *retry]


def set_trap(lab: Lab, tick: int, fate: Fate) -> Trap:
    lab.link.trap = Trap(str(tick), fate)
    return lab.link.trap


def unique_tick() -> int:
    """A time that no other job's requests contain: it is odd, and the frequent job's ticks are even."""
    return int(time.time()) | 1


def a_race_with_lost_answers_pays_once(lab: Lab) -> None:
    tick = unique_tick()
    trap = set_trap(lab, tick, Fate.ANSWER_LOST)
    lab.make_due("unanswered", tick)
    until("the requests of both replicas", lambda: trap.caught >= 2)
    trap.released.set()
    lab.expect("unanswered", [tick])


def a_request_that_the_store_never_answers_is_sent_again(lab: Lab) -> None:
    before = lab.account("unanswered").ticks
    tick = unique_tick()
    trap = set_trap(lab, tick, Fate.REQUEST_LOST)
    lab.make_due("unanswered", tick)
    until("a second request of one of the two replicas", lambda: trap.caught >= 3)
    trap.released.set()
    lab.expect("unanswered", [*before, tick])


def a_lost_record_of_a_paid_tick_is_sent_again(lab: Lab) -> None:
    account = lab.account("unrecorded")
    account.gate.clear()
    tick = lab.make_due("unrecorded")
    lab.await_payments("unrecorded", 1)
    trap = set_trap(lab, tick, Fate.REQUEST_LOST)
    account.gate.set()
    until("the requests of both replicas", lambda: trap.caught >= 2)
    trap.released.set()
    lab.expect("unrecorded", [tick])


def a_locked_table_loses_no_tick_and_piles_up_no_sessions(lab: Lab) -> None:
    assert isinstance(lab.store, Postgres)
    before = lab.account("unanswered").ticks
    tick = unique_tick()
    trap = set_trap(lab, tick, Fate.DELIVERED)
    lab.make_due("unanswered", tick)
    until("a request for the tick", lambda: trap.caught)
    with lab.store.locked():
        trap.released.set()
        time.sleep(14)
        abandoned = lab.store.sql(
            "select count(*) from pg_stat_activity where datname = current_database() "
            "and wait_event_type = 'Lock' and query_start < now() - interval '10 s'"
        )
    assert abandoned == "0", f"{abandoned} sessions were left waiting"
    lab.expect("unanswered", [*before, tick])


def a_killed_redis_repeats_nothing(lab: Lab) -> None:
    assert isinstance(lab.store, Redis)
    ticks = [*lab.account("unanswered").ticks, lab.make_due("unanswered")]
    lab.expect("unanswered", ticks)
    lab.store.process.kill()
    lab.store.process.wait()
    lab.store.start()
    lab.expect("unanswered", ticks)


def the_jobs_go_on_after_a_switchover(lab: Lab) -> None:
    assert isinstance(lab.store, Redis)
    lab.store.switch_over()
    lab.link.store_port = lab.store.port
    lab.expect("unanswered", [*lab.account("unanswered").ticks, lab.make_due("unanswered")])
    for replica in "AB":
        lab.let_poll(replica)


def a_changed_schedule_first_pays_what_the_old_one_owes(lab: Lab) -> None:
    """Follows the deployment, since which no replica has had this job."""
    planned = lab.next_tick("owed")
    owed = list(range(planned - 4 * 86400, planned, 86400))
    lab.store.set_time("owed", "first_tick", owed[0])
    lab.make_due("owed", owed[0])
    lab.account("owed").statuses = [500]
    lab.start("D", [Job("owed", f"0 0 {(HOUR - 1) % 24} * * *", "Etc/UTC")])
    until("the new schedule", lambda: lab.next_tick("owed") == planned + 2 * 3600)
    lab.expect("owed", [owed[0], *owed])
    assert lab.account("owed").keys[1:] == [f"owed-{datetime.fromtimestamp(tick, UTC).date()}" for tick in owed]


def a_deployment_finishes_the_job_and_then_changes_the_schedule(lab: Lab) -> None:
    frequent = lab.account("frequent")
    until("the frequent job to catch up", lambda: lab.next_tick("frequent") > time.time() - 2)
    frequent.payments.clear()
    moved = replace(NIGHTLY, cron=f"0 0 {(HOUR - 1) % 24} * * *")
    for job in ("stopped", "begun"):
        lab.account(job).gate.clear()
    lab.account("begun").statuses = [500]
    stopped = lab.make_due("stopped")
    begun = lab.make_due("begun", int(time.time()) - (2 * 86400 if lab.is_lease else 0))
    for job in ("stopped", "begun"):
        lab.await_payments(job, 1)

    lab.start("C", [moved, replace(moved, name="begun"), replace(FREQUENT, cron="1-59/2 * * * * *"), Job("stopped")])
    lab.let_poll("C", 11)
    assert {tick % 2 for tick in frequent.ticks} == {0}, f"both schedules ran: {frequent.ticks}"

    for replica in "AB":
        lab.replicas[replica].terminate()
    until("the new schedule", lambda: frequent.ticks[-1] % 2)
    assert lab.replicas[lab.account("stopped").payments[0].replica].poll() is None, "the stop cut the job short"
    for job in ("stopped", "begun"):
        lab.account(job).gate.set()
    for replica in "AB":
        lab.replicas[replica].wait(PATIENCE_S)

    lab.expect("stopped", [stopped])
    lab.expect("nightly", [])
    lab.expect("begun", [begun] * (2 if lab.is_lease else 1))
    assert lab.next_tick("nightly") % 86400 == (HOUR - 1) % 24 * 3600
    assert min(tick for tick in frequent.ticks if tick % 2) > max(tick for tick in frequent.ticks if tick % 2 == 0)
    no_frequent_tick_was_repeated(lab)


def expect_no_start(lab: Lab, job: Job) -> None:
    lab.launch_driver(job.name, [replace(job, name="refused")])
    replica = lab.replicas[job.name]
    until(f"the end of {job.name}", lambda: replica.poll() is not None or lab.next_tick(job.name))
    assert replica.poll(), f"{job} did not stop the start"
    assert not lab.store.time("refused", "seen_at"), f"{job} was stored"


def a_bad_schedule_stops_the_start_and_is_never_stored(lab: Lab) -> None:
    for job in BAD_SCHEDULES:
        expect_no_start(lab, job)
    # In Go, the empty name means UTC.
    if lab.program.language is not Language.GO:
        expect_no_start(lab, NO_ZONE)
    lab.start("corrected", [replace(NIGHTLY, name="refused")])
    lab.expect("refused", [lab.make_due("refused")])
    lab.stop("corrected")


def a_wrong_clock_pays_what_is_due_and_nothing_early(lab: Lab) -> None:
    for replica, offset_s in wrong_clock.OFFSETS_S.items():
        job = f"nightly-{replica}"
        lab.start(replica, [replace(NIGHTLY, name=job)], **wrong_clock.variables(lab.program, offset_s))
        wrong_clock.confirm(lab, replica, offset_s)
        lab.expect(job, [])
        planned = lab.next_tick(job)
        assert planned < time.time() + 86400, "the first tick was planned by the replica's clock"
        lab.expect(job, [lab.make_due(job)])
        assert lab.next_tick(job) == planned
        lab.stop(replica)


def a_job_that_is_switched_off_pays_nothing_and_only_a_lease_catches_up(lab: Lab) -> None:
    job = replace(NIGHTLY, name="switched")
    lab.start("on", [job])
    lab.expect(job.name, [])
    lab.stop("on")
    planned = lab.next_tick(job.name)
    missed = [planned - 2 * 86400, planned - 86400]
    if lab.is_lease:
        lab.store.set_time(job.name, "first_tick", missed[0])
    lab.store.set_time(job.name, "seen_at", missed[0] - 1)
    lab.make_due(job.name, missed[0])

    lab.start("off", [replace(job, cron="-"), Job("never-on", "-")])
    lab.let_poll("off")
    lab.stop("off")
    assert not lab.account(job.name).payments and lab.next_tick(job.name) == missed[0]
    assert not lab.store.time("never-on", "seen_at"), "a job that is switched off was stored"

    lab.start("on-again", [job])
    lab.expect(job.name, missed if lab.is_lease else [])
    assert lab.next_tick(job.name) == planned
    lab.stop("on-again")


def stages(program: Program) -> list[list[Test]]:
    """The tests of a stage run at the same time. One that disturbs the whole store or a replica runs alone."""
    together: list[Test] = [
        ticks_and_keys_follow_the_calendar_and_the_clock_changes,
        the_shipped_job_posts_and_accepts_only_2xx,
        only_a_lease_retries_and_it_backs_off,
        only_a_lease_runs_old_ticks_after_an_outage,
        a_job_may_take_longer_than_its_lease,
        run_now_runs_once_and_keeps_the_schedule,
        an_emptied_store_repeats_nothing,
        a_day_whose_hour_moves_is_not_paid_again,
    ]
    alone: list[Test] = [a_race_with_lost_answers_pays_once, a_request_that_the_store_never_answers_is_sent_again]
    if program.recipe.is_lease:
        together += [
            a_hanging_job_is_run_again_after_its_longest_run,
            a_job_is_cancelled_after_its_longest_run,
            a_failing_tick_can_be_skipped,
            a_lease_can_be_freed,
            a_job_is_cancelled_when_its_tick_passes_to_others_but_not_when_it_is_forgotten,
            each_day_of_a_clock_change_is_paid_once,
        ]
        alone.append(a_lost_record_of_a_paid_tick_is_sent_again)
    if program.recipe.on_postgres:
        alone.append(a_locked_table_loses_no_tick_and_piles_up_no_sessions)
        if program.language is Language.JAVA:
            together.append(a_transactional_job_may_be_slow_and_roll_back)
    else:
        together += [
            only_a_redis_that_keeps_its_data_lets_the_job_start,
            a_redis_that_is_down_at_the_start_is_checked_before_the_first_tick,
        ]
        alone += [a_killed_redis_repeats_nothing, the_jobs_go_on_after_a_switchover]
    alone.append(a_deployment_finishes_the_job_and_then_changes_the_schedule)
    if program.recipe.is_lease:
        alone.append(a_changed_schedule_first_pays_what_the_old_one_owes)
    alone.append(a_bad_schedule_stops_the_start_and_is_never_stored)
    if wrong_clock.is_available(program):
        alone.append(a_wrong_clock_pays_what_is_due_and_nothing_early)
    if program.language is Language.JAVA:
        alone.append(a_job_that_is_switched_off_pays_nothing_and_only_a_lease_catches_up)
    alone.append(the_shipped_job_outlives_a_body_that_never_ends)
    # With a lease, the Node job's only limit is its longest run, which is longer than a test waits.
    if not (program.recipe.is_lease and program.language is Language.NODE):
        alone.append(the_shipped_job_outlives_headers_that_never_end)
    if program.language is Language.JAVA and has_virtual_threads():
        alone.append(a_deployment_finishes_the_shipped_job_with_virtual_threads)
    return [[the_first_start_waits_for_the_next_tick], together, *([test] for test in alone)]
