"""The conditions that apply to the ShedLock job. It is one nightly job beside a slow one, so its tests take turns."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

import wrong_clock
from clock import DAILY, daily_ticks
from conditions import BAD_SCHEDULES, HOUR, NIGHTLY, NO_ZONE, Test, set_trap
from lab import VIRTUAL_THREADS, Lab
from network import ENDLESS_BODY, ENDLESS_HEADERS, HANG_UP, Fate, Trap
from processes import PATIENCE_S, until
from programs import has_virtual_threads, output
from stores import Postgres

JOB = "settle-invoices"
DAY = 86400
LATEST = int(time.time()) - (int(time.time()) - (HOUR - 3) * 3600) % DAY


def store(lab: Lab) -> Postgres:
    assert isinstance(lab.store, Postgres)
    return lab.store


def try_to_start(lab: Lab, replica: str, cron: str, **settings: str) -> bool:
    settings = {
        "SETTLE_CRON": cron,
        "SETTLE_RETRYDELAY": "1s",
        # The renewal needs a connection beside that of the payment's transaction.
        "SPRING_DATASOURCE_HIKARI_MAXIMUMPOOLSIZE": "2",
        **settings,
    }
    if "SLOW_NEIGHBOUR" not in settings:
        # The slow job never ends, so each stop takes this long.
        settings["SPRING_TASK_SCHEDULING_SHUTDOWN_AWAITTERMINATIONPERIOD"] = "15s"
    lab.launch(replica, lab.program.shipped, lab.store.variables(lab.link.server_address[1]) | settings, JOB)
    process = lab.replicas[replica]
    until(f"the start of {replica}", lambda: "Started Demo" in lab.log(replica) or process.poll())
    return not process.poll()


def start(lab: Lab, replica: str, cron: str, **settings: str) -> None:
    assert try_to_start(lab, replica, cron, **settings), f"{replica} did not start"


def mark(lab: Lab, job: str = JOB) -> float:
    return float(store(lab).sql(f"select extract(epoch from done_until) from done_marks where name = '{job}'") or 0)


def owe(lab: Lab, days: int) -> list[int]:
    """Sets the mark back, and returns the ticks since then."""
    lab.account(JOB).payments.clear()
    store(lab).sql("delete from invoices")
    store(lab).set_mark(NIGHTLY.cron, "UTC", LATEST - days * DAY)
    return [LATEST - day * DAY for day in reversed(range(days))]


def await_rest(lab: Lab) -> None:
    end = time.time() + 2
    until("a retry that finds nothing to pay", lambda: mark(lab) > end)


def expect(lab: Lab, ticks: list[int]) -> None:
    """The job comes to rest with exactly these payments."""
    await_rest(lab)
    account = lab.account(JOB)
    assert account.ticks == ticks, f"it paid {account.ticks} instead of {ticks}"
    assert account.keys == [f"{JOB}-{datetime.fromtimestamp(tick, UTC).date()}" for tick in ticks]


def run_switched_off(lab: Lab, replica: str) -> None:
    """A second job moves its own mark meanwhile, which shows that the timers are running."""
    rows = f"select * from shedlock; select * from done_marks where name = '{JOB}'"
    before = store(lab).sql(rows)
    start(lab, replica, "-", SECOND_JOB="true")
    end = time.time() + 3
    until("three runs of the second job", lambda: mark(lab, "second") > end)
    lab.stop(replica)
    assert not lab.account(JOB).payments, f"it paid {lab.account(JOB).ticks}"
    assert store(lab).sql(rows) == before, "the job's lock or mark has changed"


def a_bad_schedule_stops_the_start_and_is_never_stored(lab: Lab) -> None:
    for job in [*BAD_SCHEDULES, NO_ZONE]:
        assert not try_to_start(lab, job.name, job.cron, SETTLE_ZONE=job.zone), f"{job} did not stop the start"
        assert not mark(lab), f"{job} was stored"


def a_job_that_begins_switched_off_stores_nothing(lab: Lab) -> None:
    run_switched_off(lab, "never-on")


def the_first_start_waits_for_the_next_tick_and_a_slow_job_blocks_no_retry(lab: Lab) -> None:
    for replica in "AB":
        start(lab, replica, NIGHTLY.cron)
    expect(lab, [])


def old_ticks_run_in_order_after_an_outage(lab: Lab) -> None:
    expect(lab, owe(lab, 3))


def each_day_of_a_clock_change_is_paid_once(lab: Lab) -> None:
    for cron, zone in DAILY:
        first, days = daily_ticks(cron, zone)
        lab.account(JOB).payments.clear()
        store(lab).set_mark(cron, zone, first - 1)
        await_rest(lab)
        assert lab.account(JOB).keys[: len(days)] == [f"{JOB}-{day}" for day in days], zone


def the_applications_connections_and_lock_times_stay_as_they_are(lab: Lab) -> None:
    variables = lab.store.variables(lab.store.port)
    assert output(*lab.program.driver, folder=lab.program.folder, **variables).endswith("auto-commit: false")
    assert mark(lab, "short"), "the mark was not committed"
    assert store(lab).sql("select lock_until - locked_at from shedlock where name = 'renewed'") == "00:00:30"
    store(lab).sql("delete from shedlock; delete from done_marks")


def only_2xx_is_paid_and_a_failure_rolls_back(lab: Lab) -> None:
    lab.account(JOB).statuses = [409, HANG_UP, 302, 500, 201, 204]
    first, second = owe(lab, 2)
    expect(lab, [first] * 5 + [second])
    assert store(lab).sql("select tick from invoices order by 1").split() == [str(first), str(second)]


@contextmanager
def a_job_that_keeps_its_lease(lab: Lab) -> Iterator[None]:
    """The job runs until its lease has been renewed twice, and no other replica may begin it."""
    account = lab.account(JOB)
    account.gate.clear()
    ticks = owe(lab, 1)
    lab.await_payments(JOB, 1)
    yield
    renewed_twice = "select 1 from shedlock where lock_until > locked_at + '59 s'"
    until("two renewals", lambda: len(account.payments) > 1 or store(lab).sql(renewed_twice))
    account.gate.set()
    expect(lab, ticks)


def a_job_may_take_longer_than_its_lease(lab: Lab) -> None:
    with a_job_that_keeps_its_lease(lab):
        pass


def a_failed_renewal_is_logged_and_tried_again(lab: Lab) -> None:
    with a_job_that_keeps_its_lease(lab):
        store(lab).sql("""
            create sequence renewals;
            create function refuse() returns trigger language plpgsql as $$ begin
                if nextval('renewals') <= 2 then raise 'this renewal is refused'; end if;
                return new;
            end $$;
            create trigger refuse before update on shedlock for each row
            when (new.locked_at = old.locked_at and new.lock_until > old.lock_until) execute function refuse()""")
    store(lab).sql("drop function refuse cascade")
    assert f"{JOB}: the lease was not renewed" in lab.log(lab.account(JOB).payments[0].replica)


def a_renewal_that_is_never_answered_is_tried_again(lab: Lab) -> None:
    with a_job_that_keeps_its_lease(lab):
        trap = lab.link.trap = Trap("AND lock_until >", Fate.REQUEST_LOST)
        until("a second try of the renewal", lambda: trap.caught >= 2)
        trap.released.set()


def a_failing_tick_can_be_skipped(lab: Lab) -> None:
    account = lab.account(JOB)
    account.statuses = [500]
    account.gate.clear()
    ticks = owe(lab, 2)
    lab.await_payments(JOB, 1)
    lab.store.operate("skip the ticks up to a time", JOB, ticks[0])
    account.gate.set()
    expect(lab, ticks)


def a_lost_mark_repeats_the_tick_with_its_key(lab: Lab) -> None:
    lab.account(JOB).gate.clear()
    ticks = owe(lab, 1)
    lab.await_payments(JOB, 1)
    trap = set_trap(lab, LATEST, Fate.REQUEST_LOST)
    lab.account(JOB).gate.set()
    until("the mark's request", lambda: trap.caught)
    trap.released.set()
    expect(lab, ticks * 2)


def a_mark_that_is_never_answered_repeats_the_tick_with_its_key(lab: Lab) -> None:
    lab.account(JOB).gate.clear()
    ticks = owe(lab, 1)
    lab.await_payments(JOB, 1)
    trap = set_trap(lab, LATEST, Fate.REQUEST_LOST)
    lab.account(JOB).gate.set()
    until("a second try of the tick", lambda: trap.caught >= 2)
    trap.released.set()
    expect(lab, ticks * 2)


def an_emptied_table_repeats_nothing(lab: Lab) -> None:
    lab.account(JOB).payments.clear()
    store(lab).sql("delete from done_marks")
    expect(lab, [])


def a_deployment_finishes_the_job(lab: Lab) -> None:
    lab.account(JOB).gate.clear()
    ticks = owe(lab, 1)
    lab.await_payments(JOB, 1)
    for replica in "AB":
        lab.replicas[replica].terminate()
    time.sleep(2)  # in which a stop that does not wait would cut the job short
    lab.account(JOB).gate.set()
    for replica in "AB":
        lab.replicas[replica].wait(PATIENCE_S)
    assert lab.account(JOB).ticks == ticks and mark(lab) >= LATEST


def a_job_that_is_switched_off_pays_nothing_and_catches_up_on_its_return(lab: Lab) -> None:
    ticks = owe(lab, 2)
    run_switched_off(lab, "off")
    start(lab, "on-again", NIGHTLY.cron)
    expect(lab, ticks)
    lab.stop("on-again")


def the_bank_timeout_covers_the_whole_reply(lab: Lab) -> None:
    lab.account(JOB).statuses = [ENDLESS_HEADERS, ENDLESS_BODY]
    ticks = owe(lab, 1)
    start(lab, "impatient", NIGHTLY.cron, SETTLE_BANKTIMEOUT="5s", SLOW_NEIGHBOUR="false")
    expect(lab, ticks * 3)
    lab.stop("impatient")


def a_wrong_clock_pays_what_is_due_and_nothing_early(lab: Lab) -> None:
    for replica, offset_s in wrong_clock.OFFSETS_S.items():
        ticks = owe(lab, 1)
        start(lab, replica, NIGHTLY.cron, **wrong_clock.variables(lab.program, offset_s))
        wrong_clock.confirm(lab, replica, offset_s)
        expect(lab, ticks)
        assert mark(lab) <= time.time(), "the mark lies in the future"
        lab.stop(replica)


def a_changed_schedule_first_pays_what_the_old_one_owes(lab: Lab) -> None:
    ticks = owe(lab, 3)
    # The new schedule has no tick in the last three days.
    start(lab, "D", f"0 0 0 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *")
    expect(lab, ticks)
    lab.stop("D")


def a_changed_schedule_goes_on_from_the_mark_and_its_timer_needs_no_retry(lab: Lab) -> None:
    lab.account(JOB).payments.clear()
    since = int(time.time()) // 5 * 5 - 20
    store(lab).sql(f"update done_marks set done_until = to_timestamp({since})")
    start(lab, "C", "*/5 * * * * *", SETTLE_RETRYDELAY="1h")
    end = time.time() + 10
    until("two ticks of the timer", lambda: mark(lab) > end)
    ticks = lab.account(JOB).ticks
    assert ticks == list(range(since + 5, ticks[-1] + 1, 5)), ticks
    lab.stop("C")


def stop_during_a_run_of_the_timer(lab: Lab, replica: str, **settings: str) -> None:
    """With virtual threads, Spring itself waits for a run of the retry, but not for one of the cron timer."""
    start(lab, replica, "*/5 * * * * *", SETTLE_RETRYDELAY="1h", SLOW_NEIGHBOUR="false", **settings)
    started = time.time()
    until("a run of the timer", lambda: mark(lab) > started + 5)
    tick = lab.stop_during_a_payment(replica, JOB)
    assert mark(lab) >= tick, "the tick was not marked as done"
    assert store(lab).sql("select 1 from shedlock where lock_until <= timezone('utc', now())"), "the lock is held"


def a_deployment_finishes_the_timers_run_and_frees_the_lock(lab: Lab) -> None:
    stop_during_a_run_of_the_timer(lab, "platform")
    assert f"the client stops at the mark {mark(lab):.0f}" in lab.log("platform"), "a client stopped before the job"


def a_deployment_does_so_with_virtual_threads_too(lab: Lab) -> None:
    stop_during_a_run_of_the_timer(lab, "virtual", **VIRTUAL_THREADS)


STAGES: list[list[Test]] = [
    [the_applications_connections_and_lock_times_stay_as_they_are],
    [a_bad_schedule_stops_the_start_and_is_never_stored],
    [a_job_that_begins_switched_off_stores_nothing],
    [the_first_start_waits_for_the_next_tick_and_a_slow_job_blocks_no_retry],
    [old_ticks_run_in_order_after_an_outage],
    [each_day_of_a_clock_change_is_paid_once],
    [only_2xx_is_paid_and_a_failure_rolls_back],
    [a_job_may_take_longer_than_its_lease],
    [a_failed_renewal_is_logged_and_tried_again],
    [a_renewal_that_is_never_answered_is_tried_again],
    [a_failing_tick_can_be_skipped],
    [a_lost_mark_repeats_the_tick_with_its_key],
    [a_mark_that_is_never_answered_repeats_the_tick_with_its_key],
    [an_emptied_table_repeats_nothing],
    [a_deployment_finishes_the_job],
    [a_job_that_is_switched_off_pays_nothing_and_catches_up_on_its_return],
    [the_bank_timeout_covers_the_whole_reply],
    [a_wrong_clock_pays_what_is_due_and_nothing_early],
    [a_changed_schedule_first_pays_what_the_old_one_owes],
    [a_changed_schedule_goes_on_from_the_mark_and_its_timer_needs_no_retry],
    [a_deployment_finishes_the_timers_run_and_frees_the_lock],
]
if has_virtual_threads():
    STAGES.append([a_deployment_does_so_with_virtual_threads_too])
if not wrong_clock.FAKETIME:
    STAGES.remove([a_wrong_clock_pays_what_is_due_and_nothing_early])
