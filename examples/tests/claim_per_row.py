"""The conditions that apply to the claim of a row. A replica has only one worker, so the tests take turns."""

import json
import signal
import time
from functools import partial
from itertools import pairwise
from urllib.parse import unquote_plus

from clock import DAILY, daily_ticks
from conditions import Test
from lab import Lab
from network import ENDLESS_HEADERS, HANG_UP, Fate, Trap, untrusted_receiver
from processes import PATIENCE_S, free_port, until
from programs import Language, Recipe
from shedlock import store
from stores import documented

OUTBOX = "send-mails"
BATCH = "pay-merchants"
AWKWARD_IDS = ["müller 株", "a/b&c=d#e", "a b", "a+b", "a%20b"]


def has_keys(lab: Lab) -> bool:
    return lab.program.recipe is Recipe.OUTBOX


def start(lab: Lab, replica: str, **settings: str) -> None:
    lab.launch(replica, lab.program.shipped, lab.store.variables(lab.link.server_address[1]) | settings, "rows")


def add(lab: Lab, *items: str) -> None:
    values = ", ".join(f"('{OUTBOX}', '{OUTBOX}/{item}', 'Hello')" for item in items)
    store(lab).sql(f"insert into work_rows (job, key, payload) values {values}")


def field(lab: Lab, item: str, name: str) -> str:
    return store(lab).sql(f"select {name} from work_rows where key = '{OUTBOX}/{item}'")


def keys_of(lab: Lab, item: str) -> list[str | None]:
    return [key and unquote_plus(key) for key in lab.account(item).keys]


def expect(lab: Lab, item: str, state: str, calls: int) -> None:
    """The row ends in this state, after so many calls, which all have its key if the receiver takes one."""
    until(f"the end of {item}", lambda: field(lab, item, "state") not in ("ready", "sending"))
    keys = [f"{OUTBOX}/{item}" if has_keys(lab) else None] * calls
    assert (field(lab, item, "state"), keys_of(lab, item)) == (state, keys), item


def expect_doubt_or_repeat(lab: Lab, item: str) -> None:
    if has_keys(lab):
        expect(lab, item, "sent", 2)
    else:
        expect(lab, item, "doubtful", 1)


def hold(lab: Lab, item: str) -> str:
    """Adds a row whose call the bank holds. Returns the replica that makes it."""
    lab.account(item).gate.clear()
    add(lab, item)
    lab.await_payments(item, 1)
    return lab.account(item).payments[0].replica


def operate(lab: Lab, task: str, item: str = "") -> str:
    return store(lab).sql(documented(Recipe.OUTBOX, task).replace("KEY", f"{OUTBOX}/{item}").replace("NAME", OUTBOX))


def a_receiver_that_cannot_be_reached_has_not_taken_the_row(lab: Lab) -> None:
    add(lab, "unreached")
    start(lab, "lonely", AEGIS_JOB_URL=f"http://127.0.0.1:{free_port()}")
    until("a second attempt", lambda: int(field(lab, "unreached", "attempts")) >= 2)
    lab.stop("lonely")

    add(lab, "untrusted")
    with untrusted_receiver(lab.program.folder) as url:
        start(lab, "wary", AEGIS_JOB_URL=url)
        until("a second handshake", lambda: int(field(lab, "untrusted", "attempts")) >= 2)
        lab.stop("wary")

    start(lab, "A")
    for item in ("unreached", "untrusted"):
        expect(lab, item, "sent", 1)


def any_text_can_be_an_id(lab: Lab) -> None:
    add(lab, *AWKWARD_IDS)
    for item in AWKWARD_IDS:
        expect(lab, item, "sent", 1)


def a_row_is_stored_with_its_transaction_or_not_at_all(lab: Lab) -> None:
    lab.launch("driver", lab.program.driver, lab.store.variables(lab.store.port), "rows")
    assert lab.replicas["driver"].wait(PATIENCE_S) == 0, lab.log("driver")

    expect(lab, "kept", "sent", 1)
    assert lab.account("kept").payments[0].body == "it's 100% ü"
    assert not field(lab, "dropped", "state") and not lab.account("dropped").payments


def replicas_share_the_rows(lab: Lab) -> None:
    lab.launch("B", lab.program.shipped, lab.store.pooled(), "rows")

    def has_b_sent_one() -> bool:
        items = [f"shared-{time.monotonic_ns()}-{number}" for number in range(20)]
        add(lab, *items)
        for item in items:
            expect(lab, item, "sent", 1)
        return any(lab.account(item).payments[0].replica == "B" for item in items)

    until("a row that B has sent", has_b_sent_one)
    lab.stop("B")


def a_row_that_always_fails_backs_off_holds_up_nothing_and_gives_up(lab: Lab) -> None:
    account = lab.account("poison")
    account.statuses = [422] * 4
    add(lab, "poison", "behind-poison")
    expect(lab, "behind-poison", "sent", 1)

    until("the third wait", lambda: field(lab, "poison", "(attempts, state)") == "(3,ready)")
    waits = [later.at - earlier.at for earlier, later in pairwise(account.payments)]
    assert all(2**number <= wait < 2**number + 6 for number, wait in enumerate(waits, 1)), waits

    store(lab).sql("update work_rows set attempts = 14, not_before = now() where state = 'ready'")
    expect(lab, "poison", "failed", 4)
    assert "poison" in operate(lab, "alarm: rows that need a person")

    operate(lab, "send a doubtful or failed row again", "poison")
    expect(lab, "poison", "sent", 5)


def only_a_key_lets_an_unclear_answer_be_repeated(lab: Lab) -> None:
    answers = {"error": 500, "conflict": 409, "hang-up": HANG_UP, "login": 302, "slow": ENDLESS_HEADERS}
    for item, answer in answers.items():
        lab.account(item).statuses = [answer]
    add(lab, *answers, "behind-slow")

    expect(lab, "behind-slow", "sent", 1)
    for item in answers:
        expect_doubt_or_repeat(lab, item)
    assert not lab.bank.logins, "the job followed a redirect"

    operate(lab, "settle a row that the receiver has", "error")
    assert field(lab, "error", "state") == "sent"


def a_claim_that_the_store_never_answers_is_tried_again(lab: Lab) -> None:
    trap = lab.link.trap = Trap("skip locked", Fate.REQUEST_LOST)
    until("a claim", lambda: trap.caught)
    add(lab, "unanswered")
    until("a second claim", lambda: trap.caught >= 2)
    trap.released.set()
    expect(lab, "unanswered", "sent", 1)


def a_record_that_the_store_never_answers_is_sent_again(lab: Lab) -> None:
    trap = lab.link.trap = Trap("least(2 ^ attempts", Fate.REQUEST_LOST)
    add(lab, "unrecorded")
    until("a second record", lambda: trap.caught >= 2)
    trap.released.set()
    expect(lab, "unrecorded", "sent", 1)


def a_worker_that_wakes_late_undoes_nothing(lab: Lab) -> None:
    lab.account("paused").statuses = [429]
    paused = lab.replicas[hold(lab, "paused")]
    paused.send_signal(signal.SIGSTOP)
    lab.account("paused").gate.set()
    start(lab, "C")
    expect_doubt_or_repeat(lab, "paused")
    operate(lab, "settle a row that the receiver has", "paused")
    lab.stop("C")

    recorded = field(lab, "paused", "(state, not_before)")
    paused.send_signal(signal.SIGCONT)
    add(lab, "after-pause")
    expect(lab, "after-pause", "sent", 1)
    assert field(lab, "paused", "(state, not_before)") == recorded


def a_stop_ends_between_two_rows(lab: Lab) -> None:
    replica = lab.replicas[hold(lab, "stopped")]
    add(lab, "after-stop")
    replica.terminate()
    time.sleep(1.5)  # in which a stop that does not wait would cut the call short
    lab.account("stopped").gate.set()
    replica.wait(PATIENCE_S)

    assert [field(lab, item, "(attempts, state)") for item in ("stopped", "after-stop")] == ["(1,sent)", "(0,ready)"]
    store(lab).sql("update work_rows set planned_at = now() - interval '1 day'")
    assert operate(lab, "alarm: rows that are stuck") == f"{OUTBOX}|1"


def only_sent_rows_are_deleted(lab: Lab) -> None:
    others = store(lab).sql("select count(*) from work_rows where state <> 'sent'")
    store(lab).sql("update work_rows set planned_at = now() - interval '1 year'")
    operate(lab, "delete old rows")
    assert store(lab).sql("select count(*) from work_rows") == others != "0"


def is_shedlock(lab: Lab) -> bool:
    return lab.program.language is Language.JAVA


def owe(lab: Lab, cron: str, zone: str, first: int) -> None:
    if is_shedlock(lab):
        store(lab).set_mark(cron, zone, first - 1)
    else:
        store(lab).set_schedule(BATCH, f"{cron} {zone}", first)


def await_rest(lab: Lab) -> None:
    table = "done_marks where done_until > now() - interval '1 min'"
    if not is_shedlock(lab):
        table = "ticks_leases where next_tick > now() and seen_at > now() - interval '5 s'"
    until("the last tick", partial(store(lab).sql, f"select 1 from {table}"))
    until("the last row", lambda: not store(lab).sql("select 1 from work_rows where state <> 'sent'"))


def a_batch_pays_each_missed_day_once_when_the_clocks_change(lab: Lab) -> None:
    store(lab).sql("delete from merchants where id > 1")
    for replica in "AB":
        start(lab, replica, PAYOUTS_CRON="0 0 2 29 2 *")
    await_rest(lab)

    for cron, zone in DAILY:
        first, days = daily_ticks(cron, zone)
        store(lab).sql("delete from work_rows")
        lab.account("1").payments.clear()
        owe(lab, cron, zone, first)
        await_rest(lab)
        keys = sorted(map(str, keys_of(lab, "1")))
        assert keys[: len(days)] == [f"{BATCH}-{day}/1" for day in days], zone


def a_repeated_tick_keeps_its_amounts_even_after_old_rows_are_deleted(lab: Lab) -> None:
    cron, zone = DAILY[-1]
    first, _ = daily_ticks(cron, zone)
    paid = list(lab.account("1").payments)
    assert json.loads(paid[0].body) == {"merchant": 1, "cents": 1000}
    task = "delete old rows in Java" if is_shedlock(lab) else "delete old rows in the other languages"
    delete = documented(Recipe.BATCH, task).replace("NAME", BATCH)

    # All ticks are owed again, as if none had been recorded.
    for replica in "AB":
        lab.stop(replica)
    owe(lab, cron, zone, first)
    store(lab).sql(f"{delete}; update merchants set payout_cents = 1")
    start(lab, "C", PAYOUTS_CRON="0 0 2 29 2 *")
    await_rest(lab)
    assert lab.account("1").payments == paid

    store(lab).sql(delete)
    assert not store(lab).sql(f"select 1 from work_rows where planned_at = to_timestamp({first})")


def any_text_can_be_a_merchants_id(lab: Lab) -> None:
    values = ", ".join(f"('{merchant}', 1)" for merchant in AWKWARD_IDS)
    store(lab).sql("delete from merchants; alter table merchants alter id type text")
    store(lab).sql(f"insert into merchants (id, payout_cents) values {values}")
    cron, zone = DAILY[-1]
    first, days = daily_ticks(cron, zone)
    owe(lab, cron, zone, first)
    await_rest(lab)

    for merchant in AWKWARD_IDS:
        assert keys_of(lab, merchant).count(f"{BATCH}-{days[0]}/{merchant}") == 1, merchant


def documented_sql(heading: str) -> str:
    section = (Recipe.BATCH.folder / "README.md").read_text().split(f"## {heading}")[1]
    return section.split("```sql")[1].split("```")[0].replace("?", "{}")


def the_statement_for_a_balance_pays_it_once(lab: Lab) -> None:
    lab.stop("C")
    store(lab).sql("delete from work_rows; update merchants set payout_cents = 7")
    statement = documented_sql("Paying out a balance")
    for day in (1, 1, 2):
        store(lab).sql(statement.format(f"'{BATCH}'", f"'{BATCH}-{day}'", "now()"))

    assert store(lab).sql("select sum((payload::json ->> 'cents')::int) from work_rows") == str(7 * len(AWKWARD_IDS))
    assert store(lab).sql("select distinct payout_cents from merchants") == "0"


def the_trigger_for_a_test_gives_each_tick_the_same_items(lab: Lab) -> None:
    store(lab).sql("delete from work_rows; update merchants set payout_cents = 7")
    store(lab).sql(documented_sql("Data for the test"))
    for day in (1, 2):
        store(lab).sql(documented_sql("Paying out a balance").format(f"'{BATCH}'", f"'{BATCH}-{day}'", "now()"))

    assert store(lab).sql("select count(*) from work_rows") == str(2 * len(AWKWARD_IDS))


OUTBOX_STAGES: list[list[Test]] = [
    [a_receiver_that_cannot_be_reached_has_not_taken_the_row],
    [any_text_can_be_an_id],
    [a_row_is_stored_with_its_transaction_or_not_at_all],
    [replicas_share_the_rows],
    [a_row_that_always_fails_backs_off_holds_up_nothing_and_gives_up],
    [only_a_key_lets_an_unclear_answer_be_repeated],
    [a_claim_that_the_store_never_answers_is_tried_again],
    [a_record_that_the_store_never_answers_is_sent_again],
    [a_worker_that_wakes_late_undoes_nothing],
    [a_stop_ends_between_two_rows],
    [only_sent_rows_are_deleted],
]
BATCH_STAGES: list[list[Test]] = [
    [a_batch_pays_each_missed_day_once_when_the_clocks_change],
    [a_repeated_tick_keeps_its_amounts_even_after_old_rows_are_deleted],
    [any_text_can_be_a_merchants_id],
    [the_statement_for_a_balance_pays_it_once],
    [the_trigger_for_a_test_gives_each_tick_the_same_items],
]
