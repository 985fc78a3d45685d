//! The bank's card with its payments and its own check, and the audit table. A lock test has a promise instead.

use domain::guard::Guard;
use domain::machine::Outcome;
use domain::outcome::TickOutcome;
use domain::promise::Promise;
use film::{AMOUNT, AuditRow, Cast, Frame, Part, Payment, Refusal, euros, time_of_day};
use leptos::prelude::*;

use super::View;
use super::layout::Scene;
use super::marks::{alarm, badge, capitalized, classes, header};
use crate::ui::keyed::Keyed;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive};

/// The bank and the audit table show this many of their latest rows, and count the others.
const ROWS: usize = 3;
/// Beside the state machine, many payments shrink to their badges.
const BADGES: usize = 24;

pub(super) fn bank(scene: Scene, view: View) -> AnyView {
    let bank = memo(move || scene.frame.read().bank.clone());
    let outcome = memo(move || {
        // A script may stop a run in the middle of the job.
        let is_cut_short = scene.frame.read().replicas.iter().any(|replica| replica.is_running && !replica.is_paused());
        bank.read().outcome.filter(|outcome| *outcome != TickOutcome::Never || !is_cut_short)
    });
    let class = move || {
        let is_wrong = outcome.get().is_some_and(|outcome| !outcome.is_good());
        classes("st-card st-bank", [("wrong", is_wrong), ("look", scene.is_looked_at(Part::Bank))])
    };
    // On timers the stage follows one tick, although an older one may still be on a card.
    let is_on_timers = scene.scenery.read_value().is_on_timers;
    let owed = move || euros(AMOUNT * if is_on_timers { 1 } else { scene.frame.read().ticks.len().max(1) as u64 });
    let has_euros = scene.cast() == Cast::Jobs;
    let aside = move || match (outcome.get(), bank.read().accepted().count()) {
        (Some(outcome), _) => Chip::counted(outcome, bank.read().most_per_tick()).view(),
        (_, 0) => has_euros.then(|| view! { <span class="st-owed">"Owed " {reactive(owed)}</span> }).into_any(),
        (_, 1) => "1 payment".into_any(),
        (_, count) => format!("{count} payments").into_any(),
    };
    let guards = scene.scenery.with_value(|scenery| scenery.guards.clone());
    let checks = guards.into_iter().filter(|_| has_euros).map(|guard| {
        let check = memo(move || check(guard, &scene.frame.read(), is_on_timers));
        view! { <p class="st-check">{reactive(move || check.get().0)}<b>{reactive(move || check.get().1)}</b></p> }
            .into_any()
    });
    let rows = if view == View::Machine { BADGES } else { ROWS };
    let earlier = move || bank.read().payments.len().saturating_sub(rows);
    let payments = move || bank.get().payments.into_iter().skip(earlier());
    let unpaid = move || {
        let tick = *bank.read().unpaid.last().filter(|_| outcome.get() == Some(TickOutcome::Never))?;
        let text = format!("{} unpaid", scene.frame.read().tick_name(tick));
        Some(view! { <p class="st-payment refused"><b>{text}</b></p> })
    };
    let has_several_ticks = move || {
        !bank.read().unpaid.is_empty() || bank.read().payments.windows(2).any(|pair| pair[0].tick != pair[1].tick)
    };
    let paid = move || euros(AMOUNT * bank.read().accepted().count() as u64);
    let total = has_euros
        .then(|| view! { <p class="st-total"><span>"Owed " {reactive(owed)}</span><span>"Paid " <b>{reactive(paid)}</b></span></p> });
    view! {
        <div class=class>
            {header("bank", "Bank", (move || hidden_rows(earlier()), aside).into_any())}
            <div class=move || classes("st-payments", [("of-ticks", has_several_ticks())])>
                <Keyed each=payments key=Clone::clone children=move |one| payment(scene, one) />
                {reactive(unpaid)}
                {reactive(move || {
                    bank.read().payments.is_empty().then(|| view! { <p class="st-empty">{if outcome.get().is_some() { "No payment" } else { "No payment yet" }}</p> })
                })}
            </div>
            {checks.collect_view()}
            {total}
        </div>
    }
    .into_any()
}

/// What the bank goes by when it applies a check, as a label and a value.
fn check(guard: Guard, frame: &Frame, is_on_timers: bool) -> (&'static str, String) {
    let token = |token: Option<u64>| token.map_or_else(|| "none yet".to_owned(), |token| token.to_string());
    match guard {
        Guard::MaxSeen => ("Highest token seen", token(frame.bank.highest_token)),
        Guard::CurrentEpoch => ("Current token in the store", token(frame.store.fencing_token)),
        Guard::UniqueSlot if is_on_timers => {
            let is_paid = frame.bank.accepted().any(|payment| payment.tick + 1 == frame.ticks.len());
            ("This tick’s key", if is_paid { "already paid" } else { "not seen yet" }.to_owned())
        }
        Guard::UniqueSlot => {
            let keys: Vec<String> = frame.bank.accepted().map(|payment| frame.tick_name(payment.tick)).collect();
            (
                "Keys already paid",
                match keys.len() {
                    0 => "none yet".to_owned(),
                    1 | 2 => keys.join(", "),
                    count => count.to_string(),
                },
            )
        }
    }
}

fn hidden_rows(count: usize) -> Option<AnyView> {
    (count > 0).then(|| view! { <span class="st-earlier">{format!("+{count} earlier")}</span> }.into_any())
}

fn payment(scene: Scene, Payment { replica, tick, time_ms, fencing_token, nth, .. }: Payment) -> AnyView {
    let tick = scene.frame.read_untracked().tick_name(tick);
    let (what, detail) = match fencing_token.filter(|_| scene.scenery.read_value().is_fenced()) {
        _ if scene.cast() == Cast::Application => {
            (format!("Tick {tick}"), format!("at {}", &time_of_day(time_ms)[..8]))
        }
        Some(token) => (euros(AMOUNT), format!("token {token}")),
        None => (euros(AMOUNT), format!("{tick} tick")),
    };
    let (class, what, detail) = match nth {
        Ok(..=1) => ("st-payment", what, detail),
        Ok(_) => ("st-payment again", what, detail + ", again"),
        Err(Refusal::Repeat) => ("st-payment refused", "ignored".to_owned(), "a repeat, same key".to_owned()),
        Err(_) => ("st-payment refused", "refused".to_owned(), detail),
    };
    view! { <p class=class>{badge(&replica)}<b>{what}</b><span>{detail}</span></p> }.into_any()
}

/// The promise that the lock breaks in this run. It is marked from the event that shows the breach.
pub(super) fn promise(scene: Scene, breach: Option<(Promise, u64)>, is_at_end: Signal<bool>) -> AnyView {
    let (title, meaning) = breach.map_or(("Promises", "no broken promise is known for this run"), |(promise, _)| {
        (promise.title(), promise.meaning())
    });
    let is_broken = move || breach.is_some_and(|(_, seq)| is_at_end.get() || scene.frame.read().seq >= seq);
    view! {
        <div class=move || classes("st-card st-bank", [("wrong", is_broken())])>
            {header("lock", title, reactive(move || is_broken().then(|| Chip::PromiseBroken.view())))}
            <p class="st-promise">{capitalized(meaning) + "."}</p>
        </div>
    }
    .into_any()
}

pub(super) fn audit(scene: Scene) -> AnyView {
    let rows = memo(move || {
        let frame = scene.frame.read();
        let rows = &frame.audit;
        rows.iter()
            .enumerate()
            .skip(rows.len().saturating_sub(ROWS))
            .map(|(index, row)| (index, frame.tick_name(row.tick), row.clone(), is_repeat(row, rows)))
            .collect::<Vec<_>>()
    });
    let has_repeat = move || rows.read().iter().any(|(.., is_repeat)| *is_repeat);
    let earlier = move || hidden_rows(scene.frame.read().audit.len().saturating_sub(ROWS));
    let row = move |(_, tick, row, is_repeat): (usize, String, AuditRow, bool)| {
        view! {
            <tr class=classes("", [("again", is_repeat)])>
                <td>{tick}</td>
                <td>{badge(&row.replica)}{format!(" scheduler-{}", row.replica.to_lowercase())}</td>
                <td><b>{row.outcome.name().to_uppercase()}</b></td>
            </tr>
        }
        .into_any()
    };
    view! {
        <div class=move || classes("st-card st-audit", [("wrong", has_repeat())])>
            {header("table", "Audit table", (earlier, move || has_repeat().then(|| alarm("One tick, two runs"))).into_any())}
            <table>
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

/// Whether this row reports a success for a tick that another row reports one for.
fn is_repeat(row: &AuditRow, all: &[AuditRow]) -> bool {
    let is_success =
        |other: &AuditRow| other.outcome == Outcome::Executed && !other.is_ignored_repeat && other.tick == row.tick;
    is_success(row) && all.iter().filter(|other| is_success(other)).count() > 1
}
