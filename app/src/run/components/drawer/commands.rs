//! The Commands tab: what the replicas sent, between the faults of the run, and the whole text of the selected command.

use leptos::prelude::*;

use super::Tab;
use crate::run::components::button::{appearance, button, when};
use crate::run::components::view_state::{Playhead, ViewState, view_state};
use crate::run::state::RunProjection;
use crate::run::state::view::rows::{self, CommandRow};
use crate::stage::badges::badge;
use crate::ui::keyed::Keyed;
use crate::ui::{client, highlight, memo, reactive, rebuilt};

/// A page of a long run reaches this many events beyond the playhead.
const LOOK_AHEAD_EVENTS: u64 = 60;
/// A row shows this many characters of its command.
const PREVIEW_CHARS: usize = 70;

#[derive(Clone, PartialEq, Eq, Hash)]
enum ListRow {
    Command(Box<CommandRow>),
    Move { seq: u64, at_us: u64, text: String },
}

/// One page of the list: the commands and moves from event `first_seq` to event `last_seq`.
#[derive(Clone, PartialEq)]
struct CommandPage {
    rows: Vec<ListRow>,
    /// 0 if no command is older.
    first_seq: u64,
    last_seq: u64,
    job: Option<String>,
}

impl CommandPage {
    fn of(run: &RunProjection, job: Option<String>) -> CommandPage {
        let has_older = run.command_log.total as usize > run.command_log.rows.len();
        let first_seq = run.command_log.rows.front().map(|row| row.seq).filter(|_| has_older).unwrap_or(0);
        let moves = run.recent.actions.iter().filter(|logged| logged.seq > first_seq);
        let actor = if run.is_lab { "You" } else { "The script" };
        let moves = moves.map(|logged| ListRow::Move {
            seq: logged.seq,
            at_us: logged.at_us,
            text: format!("{actor}: {}", logged.text),
        });
        let mut rows: Vec<ListRow> = rows::command_rows(run, job.as_deref())
            .into_iter()
            .map(Box::new)
            .map(ListRow::Command)
            .chain(moves)
            .collect();
        rows.sort_by_key(|row| row.seq_and_time().0);
        CommandPage { rows, first_seq, last_seq: run.seq, job }
    }

    /// The latest command up to an event, or else the first one.
    fn command_at(&self, seq: u64) -> Option<CommandRow> {
        let mut commands = self
            .rows
            .iter()
            .filter_map(|row| if let ListRow::Command(command) = row { Some(&**command) } else { None });
        commands.clone().rfind(|command| command.seq <= seq).or(commands.next()).cloned()
    }
}

impl ListRow {
    fn seq_and_time(&self) -> (u64, u64) {
        match self {
            ListRow::Command(command) => (command.seq, command.at_us),
            ListRow::Move { seq, at_us, .. } => (*seq, *at_us),
        }
    }
}

#[component]
pub(super) fn Commands() -> impl IntoView {
    let state = view_state();
    // The page stays while the playhead moves within it, so that selecting a row moves no other row.
    let page = Memo::new(move |before: Option<&CommandPage>| {
        let job = (!state.shows_all_schedules.get()).then(|| state.schedule.get());
        let Playhead::At(seq) = state.playhead.get() else { return state.with_live(|run| CommandPage::of(run, job)) };
        let covers_playhead = |page: &CommandPage| page.job == job && (page.first_seq..=page.last_seq).contains(&seq);
        let reusable_page = before.cloned().filter(covers_playhead).or_else(|| {
            Some(state.with_live_untracked(|run| CommandPage::of(run, job.clone()))).filter(covers_playhead)
        });
        reusable_page.unwrap_or_else(|| CommandPage::of(&state.state_at(seq + LOOK_AHEAD_EVENTS), job))
    });
    let selected = memo(move || page.read().command_at(state.with_playhead_state(|run| run.seq)));
    let selected_seq = memo(move || selected.read().as_ref().map(|command| command.seq));
    let list = NodeRef::<leptos::html::Div>::new();
    let reveal = move || {
        list.try_get_untracked().flatten().iter().for_each(|list| client::reveal_within(list, "[aria-current]"))
    };
    Effect::watch(move || selected_seq.get(), move |_, _, _| request_animation_frame(reveal), true);
    let earlier_button = move || {
        button("btn-quiet", || appearance("up", "Earlier commands"), move || state.seek(page.get().first_seq - 1))
    };
    let later_button = move || {
        button("btn-quiet", || appearance("down", "Later commands"), move || state.seek(page.get().last_seq + 1))
    };
    let headings =
        ["time", "from", "to", "purpose", "command", "reply", "took"].map(|heading| view! { <th>{heading}</th> });
    let has_earlier = move || page.read().first_seq > 0;
    let has_later = move || page.read().last_seq < state.with_live(|run| run.seq);
    view! {
        <div class="commands">
            <div class="commands-list" node_ref=list>
                {when(has_earlier, earlier_button)}
                <table>
                    <thead><tr>{headings}</tr></thead>
                    <tbody><Keyed each=move || page.get().rows key=ListRow::clone children=move |list_row| row(state, list_row, selected_seq) /></tbody>
                </table>
                {when(has_later, later_button)}
            </div>
            <div class="commands-text" tabindex="0" role="group" aria-label="The selected command">
                {rebuilt(move || selected.get(), move |command| details(state, command))}
            </div>
        </div>
    }
    .into_any()
}

fn row(state: ViewState, row: ListRow, selected: Memo<Option<u64>>) -> AnyView {
    let (seq, at_us) = row.seq_and_time();
    let cells = match row {
        ListRow::Move { text, .. } => view! { <td colspan="6"><i>{text}</i></td> }.into_any(),
        ListRow::Command(command) => {
            let CommandRow { replica, to, purpose, text, result, latency, .. } = *command;
            let ellipsis = text.chars().nth(PREVIEW_CHARS).map(|_| '…');
            let preview: String = text.chars().take(PREVIEW_CHARS).chain(ellipsis).collect();
            view! { <td>{badge(&replica)}</td><td>{to}</td><td>{purpose}</td><td><code>{preview}</code></td><td class="b">{result}</td><td>{latency}</td> }.into_any()
        }
    };
    view! {
        <tr aria-current=move || (selected.get() == Some(seq)).then_some("true") on:click=move |_| state.seek(seq)>
            <td>
                <button class="link" title="Show this moment" data-seq=seq>{reactive(move || state.clock_at(at_us))}</button>
            </td>
            {cells}
        </tr>
    }
    .into_any()
}

fn details(state: ViewState, command: Option<CommandRow>) -> AnyView {
    let Some(CommandRow { seq, replica, purpose, text, params, result, machine, task, .. }) = command else {
        let advice = if state.is_owner && state.is_by_hand.get() {
            " Step a replica, and its real command appears here."
        } else {
            ""
        };
        return view! { <p class="empty">"No replica has sent a command yet."{advice}</p> }.into_any();
    };
    let code = highlight::command(&text);
    let name = replica.clone();
    let show_state = move |_| {
        state.selected_replica.set(Some(replica.clone()));
        state.seek(seq);
        state.tab.set(Some(Tab::Machine));
    };
    let machine = (!machine.is_empty())
        .then(|| view! { " · sent in the state "<button class="link" on:click=show_state>{machine}</button> });
    let copy = button("btn-quiet lab-page", || appearance("copy", "Copy"), move || client::copy_to_clipboard(&text));
    view! {
        <p class="row">{badge(&name)}<b>{purpose}</b><code class="muted grow">{params}</code>{copy}</p>
        <pre inner_html=code></pre>
        <p class="muted">"Reply: "<b>{result}</b>{machine}{(!task.is_empty()).then(|| format!(" · {task}"))}</p>
    }
    .into_any()
}
