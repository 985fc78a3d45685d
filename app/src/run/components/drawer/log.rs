//! The tab with the events of the log, newest first, and a text filter.

use domain::application::Note;
use domain::event::{Event, Kind};
use leptos::prelude::*;

use crate::run::components::event_link::EventLink;
use crate::run::components::view_state::view_state;
use crate::run::state::view::rows::{self, LogLine};
use crate::stage::badges::badge;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

/// Maximum number of lines shown.
const MAX_LINES: usize = 200;

pub(super) fn is_output(event: &Event) -> bool {
    matches!(event.kind, Kind::Application { note: Note::Output { .. } } | Kind::AdapterOutput { .. })
}

/// Lists the events for which `is_listed` is true.
#[component]
pub(super) fn Log(is_listed: fn(&Event) -> bool) -> impl IntoView {
    let state = view_state();
    let filter = RwSignal::new(String::new());
    let rows = memo(move || {
        let pattern = filter.read().to_ascii_lowercase();
        let seq = state.with_playhead_state(|run| run.seq);
        let clock = state.with_live_untracked(|run| run.clock().clone());
        state.with_log(|events| {
            let past_events = events.get(..(seq as usize).min(events.len())).unwrap_or_default();
            let lines =
                past_events.iter().rev().filter(|event| is_listed(event)).map(|event| rows::log_line(event, &clock));
            let matching_lines = lines.filter(|line| matches_filter(line, &pattern)).take(MAX_LINES);
            matching_lines.map(|line| (line.seq == seq, line)).collect::<Vec<_>>()
        })
    });
    view! {
        <div class="tab-bar">
            <label class="field">
                <span>"Filter"</span>
                <input
                    class="pick"
                    type="search"
                    placeholder="a kind, a source, a word"
                    on:input=move |event| filter.set(event_target_value(&event))
                />
            </label>
            <span class="muted num">
                {reactive(move || {
                    match (state.is_log_complete.get(), rows.read().len()) {
                        (false, _) => "loading the log".to_owned(),
                        (true, 0) if filter.read().is_empty() => "Nothing has been logged up to this moment.".to_owned(),
                        (true, 0) => "No event matches. Filter by an event type or a replica name.".to_owned(),
                        (true, n) => format!("newest {n} shown"),
                    }
                })}
            </span>
        </div>
        <div class="scroll-x" tabindex="0" role="group" aria-label="Events, scrolls">
            <table class="rows log">
                <thead>
                    <tr>
                        <th>"event"</th>
                        <th class="r">"time"</th>
                        <th>"source"</th>
                        <th>"kind"</th>
                        <th class="w60">"what"</th>
                    </tr>
                </thead>
                <tbody>
                    <Keyed
                        each=move || rows.get()
                        key=|(is_current, line)| (*is_current, line.seq)
                        children=|(is_current, line)| view! { <LogRow line is_current /> }
                    />
                </tbody>
            </table>
        </div>
    }
    .into_any()
}

#[component]
fn LogRow(line: LogLine, is_current: bool) -> impl IntoView {
    let source = match line.replica {
        Some(name) => badge(&name),
        None => line.source.into_any(),
    };
    view! {
        <tr class:chg=is_current>
            <td class="num"><EventLink seq=line.seq /></td>
            <td class="r num">{line.at}</td>
            <td>{source}</td>
            <td>{line.kind}</td>
            <td class="w60">{line.text}</td>
        </tr>
    }
    .into_any()
}

fn matches_filter(line: &LogLine, pattern: &str) -> bool {
    pattern.is_empty()
        || [&line.source, &line.kind, &line.text].iter().any(|text| text.to_ascii_lowercase().contains(pattern))
}
