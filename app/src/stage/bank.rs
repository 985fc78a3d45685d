//! The bank's card with its payments and its own check, and the audit table. A lock test has a promise instead.

use domain::guard::Guard;
use domain::machine::Outcome;
use domain::outcome::TickOutcome;
use domain::promise::Promise;
use film::{AMOUNT, AuditRow, BankRefusal, Frame, PaymentSnapshot, StageElement, WorkloadKind, euros, time_of_day};
use leptos::prelude::*;

use super::StageView;
use super::badges::{alarm, badge, capitalized, classes, header};
use super::layout::StageContext;
use crate::ui::keyed::Keyed;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive};

/// The bank and the audit table show this many of their latest rows, and count the others.
const MAX_ROWS: usize = 3;
/// Beside the state machine, the payments are badges in the header.
const MAX_PAYMENT_BADGES: usize = 24;

pub(super) fn bank(stage: StageContext, view: StageView) -> AnyView {
    let bank = memo(move || stage.frame.read().bank.clone());
    let outcome = memo(move || {
        // A script may stop a run in the middle of the job.
        let is_cut_short = stage.frame.read().replicas.iter().any(|replica| replica.is_running && !replica.is_paused());
        bank.read().outcome.filter(|outcome| *outcome != TickOutcome::Never || !is_cut_short)
    });
    let class = move || {
        let is_wrong = outcome.get().is_some_and(|outcome| !outcome.is_good());
        classes("st-card st-bank", [("wrong", is_wrong), ("look", stage.is_highlighted(StageElement::Bank))])
    };
    // On timers the stage follows one tick, although an older one may still be on a card.
    let is_on_timers = stage.config.read_value().is_on_timers;
    let owed = move || euros(AMOUNT * if is_on_timers { 1 } else { stage.frame.read().ticks.len().max(1) as u64 });
    let shows_amounts = stage.workload() == WorkloadKind::Jobs;
    let owed = (shows_amounts && view == StageView::Code).then(|| view! { <span>"Owed " {reactive(owed)}</span> });
    let chip = move || outcome.get().map(|outcome| Chip::counted(outcome, bank.read().most_per_tick()).view());
    let guards = stage.config.with_value(|config| config.guards.clone());
    let checks = guards.into_iter().filter(|_| shows_amounts).map(|guard| {
        let check = memo(move || check_label_and_value(guard, &stage.frame.read(), is_on_timers));
        view! { <p class="st-check">{reactive(move || check.get().0)}<b>{reactive(move || check.get().1)}</b></p> }
            .into_any()
    });
    let max_shown = if view == StageView::Machine { MAX_PAYMENT_BADGES } else { MAX_ROWS };
    let hidden_count = move || bank.read().payments.len().saturating_sub(max_shown);
    let payments = move || bank.get().payments.into_iter().skip(hidden_count());
    let unpaid = move || {
        let tick = *bank.read().unpaid.last().filter(|_| outcome.get() == Some(TickOutcome::Never))?;
        let text = format!("{} unpaid", stage.frame.read().tick_name(tick));
        Some(view! { <p class="st-payment refused"><b>{text}</b></p> })
    };
    let has_several_ticks = move || {
        !bank.read().unpaid.is_empty() || bank.read().payments.windows(2).any(|pair| pair[0].tick != pair[1].tick)
    };
    let list = view! {
        <div class="st-payments">
            <Keyed each=move || payments().zip(std::iter::repeat(has_several_ticks())) key=Clone::clone children=move |(snapshot, shows_tick_name)| payment(stage, snapshot, shows_tick_name) />
            {reactive(unpaid)}
            {reactive(move || {
                bank.read().payments.is_empty().then(|| view! { <p class="st-empty">{if outcome.get().is_some() { "No payment" } else { "No payment yet" }}</p> })
            })}
        </div>
    };
    let (list_in_header, list_below) = if view == StageView::Machine { (Some(list), None) } else { (None, Some(list)) };
    view! {
        <div class=class>
            {header("bank", "Bank", (reactive(move || hidden_rows_note(hidden_count())), owed, list_in_header, reactive(chip)).into_any())}
            {list_below}
            {checks.collect_view()}
        </div>
    }
    .into_any()
}

/// What the bank goes by when it applies a check, as a label and a value. For a fencing token, that is its latest
/// comparison, once it has made one.
fn check_label_and_value(guard: Guard, frame: &Frame, is_on_timers: bool) -> (&'static str, String) {
    let token_or_none = |token: Option<u64>| token.map_or_else(|| "none yet".to_owned(), |token| token.to_string());
    let (latest_payment, earlier_payments) = frame.bank.payments.split_last().unzip();
    let format_comparison = |sign: &str, other: Option<u64>| {
        let PaymentSnapshot { replica, fencing_token, .. } = latest_payment?;
        Some(("Fencing token", format!("{replica}’s {} {sign} {}", (*fencing_token)?, other?)))
    };
    let latest_result = latest_payment.map(|payment| payment.nth);
    match guard {
        Guard::MaxSeen => {
            let accepted = earlier_payments.into_iter().flatten().filter(|payment| payment.nth.is_ok());
            let comparison = match latest_result {
                Some(Err(BankRefusal::OlderToken)) => format_comparison("< highest seen", frame.bank.highest_token),
                Some(Ok(_)) => {
                    format_comparison("≥ highest seen", accepted.filter_map(|payment| payment.fencing_token).max())
                }
                _ => None,
            };
            comparison.unwrap_or_else(|| ("Highest fencing token seen", token_or_none(frame.bank.highest_token)))
        }
        Guard::CurrentEpoch => {
            let sent_token = latest_payment.and_then(|payment| payment.fencing_token);
            let current_token = frame.store.fencing_token;
            let comparison = match latest_result {
                Some(Err(BankRefusal::NotCurrent)) if sent_token != current_token => {
                    format_comparison("≠ current", current_token)
                }
                Some(Ok(_)) if sent_token == current_token => format_comparison("= current", current_token),
                _ => None,
            };
            comparison.unwrap_or_else(|| ("Current fencing token", token_or_none(current_token)))
        }
        Guard::UniqueSlot if is_on_timers => {
            let is_paid = frame.bank.accepted().any(|payment| payment.tick + 1 == frame.ticks.len());
            ("This tick’s idempotency key", if is_paid { "already paid" } else { "not seen yet" }.to_owned())
        }
        Guard::UniqueSlot => {
            let keys: Vec<String> = frame.bank.accepted().map(|payment| frame.tick_name(payment.tick)).collect();
            let keys = match keys.len() {
                0 => "none yet".to_owned(),
                1 | 2 => keys.join(", "),
                count => count.to_string(),
            };
            ("Idempotency keys already paid", keys)
        }
    }
}

fn hidden_rows_note(count: usize) -> Option<AnyView> {
    (count > 0).then(|| view! { <span>{format!("+{count} earlier")}</span> }.into_any())
}

/// Among the payments of several ticks, its tick matters more than its amount.
fn payment(
    stage: StageContext,
    PaymentSnapshot { replica, tick, time_ms, fencing_token, nth, .. }: PaymentSnapshot,
    shows_tick_name: bool,
) -> AnyView {
    let tick = stage.frame.read_untracked().tick_name(tick);
    let (headline, detail) = match fencing_token.filter(|_| stage.config.read_value().is_fenced()) {
        _ if stage.workload() == WorkloadKind::Application => {
            (format!("Tick {tick}"), format!("at {}", &time_of_day(time_ms)[..8]))
        }
        Some(token) => (euros(AMOUNT), format!("fencing token {token}")),
        None if shows_tick_name => (format!("{tick} tick"), euros(AMOUNT)),
        None => (euros(AMOUNT), format!("{tick} tick")),
    };
    let (class, headline, detail) = match nth {
        Ok(..=1) => ("st-payment", headline, detail),
        Ok(_) if stage.config.read_value().is_fenced() => ("st-payment again", headline, detail),
        Ok(_) => ("st-payment again", headline, detail + ", again"),
        Err(BankRefusal::Repeat) => ("st-payment refused", "ignored".to_owned(), "a repeat".to_owned()),
        Err(_) => ("st-payment refused", "refused".to_owned(), detail),
    };
    view! { <p class=class>{badge(&replica)}<b>{headline}</b><span>{detail}</span></p> }.into_any()
}

/// The promise that the lock breaks in this run. It is marked from the event that shows the breach.
pub(super) fn promise(stage: StageContext, breach: Option<(Promise, u64)>) -> AnyView {
    let (title, meaning) = breach.map_or(("Promises", "no broken promise is known for this run"), |(promise, _)| {
        (promise.title(), promise.meaning())
    });
    let is_broken = move || breach.is_some_and(|(_, seq)| stage.player.is_at_end() || stage.frame.read().seq >= seq);
    view! {
        <div class=move || classes("st-card st-bank", [("wrong", is_broken())])>
            {header("lock", title, reactive(move || is_broken().then(|| Chip::PromiseBroken.view())))}
            <p class="st-empty">{capitalized(meaning) + "."}</p>
        </div>
    }
    .into_any()
}

/// `place` says where the table is kept.
pub(super) fn audit(stage: StageContext, place: Option<&'static str>) -> AnyView {
    let rows = memo(move || {
        let frame = stage.frame.read();
        let rows = &frame.audit;
        rows.iter()
            .enumerate()
            .skip(rows.len().saturating_sub(MAX_ROWS))
            .map(|(index, row)| (index, frame.tick_name(row.tick), row.clone(), success_count(row, rows)))
            .collect::<Vec<_>>()
    });
    let warning = move || repeat_warning(rows.read().iter().map(|(.., successes)| *successes).max()?);
    let earlier = move || hidden_rows_note(stage.frame.read().audit.len().saturating_sub(MAX_ROWS));
    let row = move |(_, tick, row, successes): (usize, String, AuditRow, usize)| {
        view! {
            <tr class=classes("", [("again", successes > 1)])>
                <td>{tick}</td>
                <td>{badge(&row.replica)}{format!(" scheduler-{}", row.replica.to_lowercase())}</td>
                <td><b>{row.outcome.name().to_uppercase()}</b></td>
            </tr>
        }
        .into_any()
    };
    view! {
        <div class=move || classes("st-card st-audit", [("wrong", warning().is_some())])>
            {header("table", "Audit table", (earlier, move || warning().map(|text| alarm(&text)), place).into_any())}
            <table class="st-row">
                <thead><tr><th>"tick"</th><th>"instance"</th><th>"task state"</th></tr></thead>
                <tbody><Keyed each=move || rows.get() key=Clone::clone children=row /></tbody>
            </table>
            {reactive(move || {
                rows.read().is_empty().then(|| view! { <p class="st-empty">"Each replica adds a row when it is done"</p> })
            })}
        </div>
    }
    .into_any()
}

/// How many rows report a success for this row's tick. It is 0 unless this row is one of them.
fn success_count(row: &AuditRow, all: &[AuditRow]) -> usize {
    let is_success =
        |other: &AuditRow| other.outcome == Outcome::Executed && !other.is_ignored_repeat && other.tick == row.tick;
    if is_success(row) { all.iter().filter(|other| is_success(other)).count() } else { 0 }
}

fn repeat_warning(successes: usize) -> Option<String> {
    match successes {
        0 | 1 => None,
        2 => Some("One tick, two runs".to_owned()),
        _ => Some(format!("One tick, {successes} runs")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_audit_table_counts_the_runs_of_one_tick() {
        let row = |tick, is_ignored_repeat| AuditRow {
            replica: "A".to_owned(),
            tick,
            outcome: Outcome::Executed,
            is_ignored_repeat,
        };
        for (runs, shown) in [(1, None), (2, Some("One tick, two runs")), (12, Some("One tick, 12 runs"))] {
            let rows = [vec![row(0, false); runs], vec![row(0, true), row(1, false)]].concat();
            assert_eq!(repeat_warning(success_count(&rows[0], &rows)).as_deref(), shown);
        }
    }

    #[test]
    fn the_bank_shows_the_comparison_of_fencing_tokens() {
        let payment = |replica: &str, token, nth| PaymentSnapshot {
            seq: 0,
            time_ms: 0,
            replica: replica.to_owned(),
            tick: 0,
            fencing_token: Some(token),
            nth,
        };
        for (guard, payments, shown) in [
            (Guard::MaxSeen, vec![payment("B", 2, Ok(1))], "2"),
            (
                Guard::MaxSeen,
                vec![payment("B", 2, Ok(1)), payment("A", 1, Err(BankRefusal::OlderToken))],
                "A’s 1 < highest seen 2",
            ),
            (Guard::MaxSeen, vec![payment("A", 1, Ok(1)), payment("B", 2, Ok(2))], "B’s 2 ≥ highest seen 1"),
            (Guard::CurrentEpoch, vec![payment("A", 1, Err(BankRefusal::NotCurrent))], "A’s 1 ≠ current 2"),
            (Guard::CurrentEpoch, vec![payment("B", 2, Ok(1))], "B’s 2 = current 2"),
            (Guard::CurrentEpoch, vec![payment("A", 1, Ok(1))], "2"),
        ] {
            let mut frame = Frame::default();
            frame.bank = film::BankSnapshot { payments, highest_token: Some(2), ..frame.bank };
            frame.store.fencing_token = Some(2);
            assert_eq!(check_label_and_value(guard, &frame, false).1, shown);
        }
    }
}
