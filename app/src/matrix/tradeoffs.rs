//! The table that compares the lesson's locks, with links into the matrix. On a narrow screen, the style sheet turns
//! each row into a card, whose cells show their `data-label`. The page has the table with and without Retry, and the
//! style sheet shows the one that the switch asks for.

use course::lesson::tradeoffs::{
    CAPTION, GUESSED_CELLS, INCIDENTS, KEY_INCIDENT, LOCKS, LockTradeoffs, NOBODY_ASKED, NOTES, WITH_RETRY,
    WITHOUT_RETRY,
};
use domain::incident::Incident;
use domain::outcome::TickOutcome;
use film::lock_title;
use leptos::prelude::*;

use super::{CellName, MatrixQuery, Retry};
use crate::ui::outcome::Chip;
use crate::ui::static_html;

const COSTS_HEADING: &str = "What it costs";
const USED_BY_HEADING: &str = "Who uses it";

/// Looks up how a strategy pays in an incident. `None` if the matrix has no such cell.
pub type Outcomes = fn(&str, Incident, Retry) -> Option<TickOutcome>;

pub fn html(outcome_of: Outcomes) -> String {
    static_html(|| {
        let notes = NOTES.map(|note| view! { <p><b>{note.question}</b>" "{note.answer}</p> }.into_any());
        let tables = [Retry::On, Retry::Off].map(|retry| table(outcome_of, retry));
        view! { <div class="tradeoffs">{retry_switch()}{tables}<div class="to-notes">{notes}</div></div> }.into_any()
    })
}

fn retry_switch() -> AnyView {
    view! {
        <div class="to-switch answer">
            <label class="btn">
                <input type="checkbox" role="switch" class="sr" checked aria-describedby="to-retry" />
                <i class="lab-toggle"></i>"Retry"
            </label>
            <p id="to-retry">
                <b class="to-on">{WITH_RETRY}</b>
                <b class="to-off">{WITHOUT_RETRY}</b>
                {CAPTION}
            </p>
        </div>
    }
    .into_any()
}

fn table(outcome_of: Outcomes, retry: Retry) -> AnyView {
    let (class, label) = match retry {
        Retry::On => ("to-on", "The locks with Retry"),
        Retry::Off => ("to-off", "The locks without Retry"),
    };
    let incidents =
        INCIDENTS.map(|incident| view! { <th scope="col" class=column_class(incident)>{incident.title()}</th> });
    view! {
        <table class=class aria-label=label>
            <thead>
                <tr><th scope="col">"The lock, and what it needs"</th><th scope="col">{COSTS_HEADING}</th>{incidents}<th scope="col">{USED_BY_HEADING}</th></tr>
            </thead>
            <tbody>{LOCKS.map(|lock| row(&lock, outcome_of, retry))}</tbody>
        </table>
    }
    .into_any()
}

fn row(lock: &LockTradeoffs, outcome_of: Outcomes, retry: Retry) -> AnyView {
    view! {
        <tr>
            <th scope="row">{lock_title(&lock.strategy.into())}<small>{lock.needs}</small></th>
            <td data-label=COSTS_HEADING><div class="answer">{lock.costs}</div></td>
            {INCIDENTS.map(|incident| cell(lock, incident, retry, outcome_of))}
            <td data-label=USED_BY_HEADING>{lock.used_by}</td>
        </tr>
    }
    .into_any()
}

fn cell(lock: &LockTradeoffs, incident: Incident, retry: Retry, outcome_of: Outcomes) -> AnyView {
    let href =
        MatrixQuery { retry, ..MatrixQuery::default() }.with_cell(CellName::new(lock.strategy, incident.name())).href();
    let content = match outcome_of(lock.strategy, incident, retry) {
        Some(outcome) => {
            let caveat = caveat(lock, incident, retry, outcome_of);
            let class = (outcome.is_good() && caveat.is_some()).then_some("to-conditional");
            view! {
                <a href=href class=class target="_blank">
                    {Chip::Tick(outcome).view()}{caveat.map(|text| view! { <small>{text}</small> })}
                </a>
            }
            .into_any()
        }
        None => view! { <small>"no lock store"</small> }.into_any(),
    };
    let guess = GUESSED_CELLS.iter().position(|cell| *cell == (lock.strategy, incident) && retry == Retry::On);
    view! {
        <td class=column_class(incident) data-label=incident.title() data-guess=guess><div class="answer">{content}</div></td>
    }
    .into_any()
}

fn column_class(incident: Incident) -> &'static str {
    if incident == KEY_INCIDENT { "to-outcome to-key" } else { "to-outcome" }
}

/// What an outcome depends on.
fn caveat(lock: &LockTradeoffs, incident: Incident, retry: Retry, outcome_of: Outcomes) -> Option<&'static str> {
    let is_good = |retry| outcome_of(lock.strategy, incident, retry).is_some_and(TickOutcome::is_good);
    let retry_caveats = if retry == Retry::On { lock.retry_caveats } else { &[] };
    let listed_caveat =
        retry_caveats.iter().chain(lock.caveats).find(|(other, _)| *other == incident).map(|&(_, text)| text);
    listed_caveat.or((is_good(retry) && !is_good(Retry::On)).then_some(NOBODY_ASKED))
}
