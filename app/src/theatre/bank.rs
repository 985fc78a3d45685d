//! The bank's card with its payments and its own check, and the audit table.

use film::{AMOUNT, AuditRow, Frame, Part, Payment, euros};
use leptos::prelude::*;
use locks::guard::Guard;
use locks::machine::Outcome;

use super::marks::{alarm, badge, classes, header};
use super::stage::Scene;

pub(super) fn bank(scene: Scene) -> AnyView {
    let bank = Memo::new(move |_| scene.frame.read().bank.clone());
    let class = move || {
        let is_wrong = bank.read().most_per_tick() > 1 || bank.read().is_owed;
        classes("st-card st-bank", [("wrong", is_wrong), ("look", scene.is_looked_at(Part::Bank))])
    };
    let aside = move || match (bank.read().most_per_tick(), bank.read().accepted().count()) {
        (2.., _) => alarm("Paid twice"),
        (_, 0) if bank.read().is_owed => alarm("Never paid"),
        _ if bank.read().is_owed => alarm("Tick missed"),
        (_, 0) => ().into_any(),
        (_, 1) => "1 payment".into_any(),
        (_, count) => format!("{count} payments").into_any(),
    };
    let guards = scene.scenery.with_value(|scenery| scenery.guards.clone());
    let checks = guards.into_iter().map(|guard| {
        let check = Memo::new(move |_| check(guard, &scene.frame.read()));
        view! { <p class="st-check">{move || check.get().0}<b>{move || check.get().1}</b></p> }.into_any()
    });
    let payments = move || bank.get().payments.into_iter().enumerate();
    let owed = move || euros(AMOUNT * scene.frame.read().ticks.len().max(1) as u64);
    view! {
        <div class=class>
            {header("bank", "Bank", aside.into_any())}
            <div class="st-payments">
                <For each=payments key=Clone::clone children=move |(_, one)| payment(scene, one) />
                {move || bank.read().payments.is_empty().then(|| view! { <p class="st-empty">"No payment yet"</p> })}
            </div>
            {checks.collect_view()}
            <p class="st-total">
                <span>"Owed " {owed}</span>
                <span>"Paid " <b>{move || euros(AMOUNT * bank.read().accepted().count() as u64)}</b></span>
            </p>
        </div>
    }
    .into_any()
}

/// What the bank goes by when it applies a check, as a label and a value.
fn check(guard: Guard, frame: &Frame) -> (&'static str, String) {
    let token = |token: Option<u64>| token.map_or_else(|| "none yet".to_owned(), |token| token.to_string());
    match guard {
        Guard::MaxSeen => ("Highest token seen", token(frame.bank.highest_token())),
        Guard::CurrentEpoch => ("Current token in the store", token(frame.store.fencing_token)),
        Guard::UniqueSlot => {
            let keys: Vec<String> = frame.bank.accepted().map(|payment| frame.tick_name(payment.tick)).collect();
            ("Keys already paid", if keys.is_empty() { "none yet".to_owned() } else { keys.join(", ") })
        }
    }
}

fn payment(scene: Scene, Payment { replica, tick, fencing_token, nth }: Payment) -> AnyView {
    let detail = match fencing_token.filter(|_| scene.scenery.with_value(|scenery| scenery.is_fenced())) {
        Some(token) => format!("token {token}"),
        None => format!("tick {}", scene.frame.read_untracked().tick_name(tick)),
    };
    let class = classes("st-payment", [("again", nth.is_ok_and(|nth| nth > 1)), ("refused", nth.is_err())]);
    let amount = if nth.is_ok() { euros(AMOUNT) } else { "refused".to_owned() };
    view! { <p class=class>{badge(&replica)}<b>{amount}</b><span>{detail}</span></p> }.into_any()
}

pub(super) fn audit(scene: Scene) -> AnyView {
    let rows = Memo::new(move |_| {
        let rows = &scene.frame.read().audit;
        rows.iter().enumerate().map(|(index, row)| (index, row.clone(), is_repeat(row, rows))).collect::<Vec<_>>()
    });
    let has_repeat = move || rows.read().iter().any(|(.., is_repeat)| *is_repeat);
    let row = move |(_, row, is_repeat): (usize, AuditRow, bool)| {
        view! {
            <tr class=classes("", [("again", is_repeat)])>
                <td>{scene.frame.read_untracked().tick_name(row.tick)}</td>
                <td>{badge(&row.replica)}{format!(" scheduler-{}", row.replica.to_lowercase())}</td>
                <td><b>{row.outcome.name().to_uppercase()}</b></td>
            </tr>
        }
        .into_any()
    };
    view! {
        <div class=move || classes("st-card st-audit", [("wrong", has_repeat())])>
            {header("table", "Audit table", (move || has_repeat().then(|| alarm("One tick, two runs"))).into_any())}
            <table>
                <thead><tr><th>"tick"</th><th>"instance"</th><th>"outcome"</th></tr></thead>
                <tbody><For each=move || rows.get() key=Clone::clone children=row /></tbody>
            </table>
            {move || rows.read().is_empty().then(|| view! { <p class="st-empty">"Each replica adds a row when it is done"</p> })}
        </div>
    }
    .into_any()
}

/// Whether this row reports a success for a tick that another row reports one for.
fn is_repeat(row: &AuditRow, all: &[AuditRow]) -> bool {
    let is_success = |other: &AuditRow| other.outcome == Outcome::Executed && other.tick == row.tick;
    is_success(row) && all.iter().filter(|other| is_success(other)).count() > 1
}
