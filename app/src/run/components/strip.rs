//! Above the stage: a tab for each job, and the strip of that job's ticks or of a lock's promises.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use domain::ids::Slot;
use domain::outcome::{Summary, TickOutcome, TickResult};
use domain::promise::Promise;
use film::{Focus, Frame};
use leptos::prelude::*;

use super::button::{appearance, button, when};
use super::view_state::ViewState;
use crate::run::heading::{BreachSummary, Subject};
use crate::run::presentation::final_outcome;
use crate::run::state::view::catalog;
use crate::stage::player::PlayMode;
use crate::ui::keyed::Keyed;
use crate::ui::outcome::{self, Chip};
use crate::ui::{memo, reactive, words};

/// How many ticks the strip shows at a time.
const VISIBLE_TICKS: usize = 8;
/// How many of an application's items get a tab, apart from the one that is shown.
const VISIBLE_ITEMS: usize = 8;
const DAY_MS: i64 = 86_400_000;

/// What the tab of a job says about its ticks.
#[derive(Clone, Debug, PartialEq)]
enum JobStatus {
    Decided(Summary),
    /// So many ticks have no outcome, and no other tick has come to harm.
    Undecided(usize),
}

impl JobStatus {
    /// It is normal that the latest tick has no outcome yet, but not that an earlier one has none.
    fn of(ticks: &[TickResult], job: &str) -> Option<JobStatus> {
        let ticks = Vec::from_iter(ticks.iter().filter(|tick| tick.slot.schedule == job));
        let summary = Summary::of(ticks.iter().copied());

        let is_behind = ticks.iter().rev().skip(1).any(|tick| tick.outcome.is_none());
        if is_behind && summary.as_ref().is_none_or(|summary| summary.outcome.is_good()) {
            return Some(JobStatus::Undecided(ticks.iter().filter(|tick| tick.outcome.is_none()).count()));
        }
        Some(JobStatus::Decided(Summary { notes: Default::default(), ..summary? }))
    }

    fn view(self) -> AnyView {
        match self {
            JobStatus::Decided(summary) => outcome::summary(&summary),
            JobStatus::Undecided(count) => Chip::Inconclusive.view_with_label(crate::timeline::ticks(count, "open")),
        }
    }
}

/// The jobs with the worst outcomes and the one that is shown, in the order of `jobs`.
fn worst_jobs(mut jobs: Vec<String>, ticks: &[TickResult], shown: &str) -> Vec<String> {
    let mut outcomes: BTreeMap<&str, Option<TickOutcome>> = BTreeMap::new();
    for tick in ticks {
        let worst = outcomes.entry(&tick.slot.schedule).or_default();
        *worst = tick.outcome.max(*worst);
    }

    let mut ranked = jobs.clone();
    ranked.sort_by_key(|job| Reverse(outcomes.get(job.as_str()).copied().flatten()));
    ranked.truncate(VISIBLE_ITEMS);

    jobs.retain(|job| job == shown || ranked.contains(job));
    jobs
}

pub(super) fn job_tabs(state: ViewState) -> AnyView {
    let all_jobs = memo(move || {
        state.with_live(|run| {
            if run.is_lab && run.ended.is_none() { catalog::names(run) } else { run.slots.keys().cloned().collect() }
        })
    });
    let jobs = memo(move || {
        if !state.with_live(|run| run.is_of_application()) {
            return all_jobs.get();
        }
        state.with_ticks(|ticks| worst_jobs(all_jobs.get(), ticks, &state.schedule.read()))
    });
    let left_out = move || {
        let count = all_jobs.read().len() - jobs.read().len();
        (count > 0)
            .then(|| view! { <span class="muted lab-more">{format!("and {count} more, none of them worse")}</span> })
    };

    Effect::new(move |_| {
        state.schedule.track();
        jobs.track();
        request_animation_frame(|| scroll_to_current(".lab-jobs > [aria-pressed=true]"));
    });

    // The strip cannot show all ticks of a long run, so even a single job gets a tab with their summary.
    let is_long = state.with_live_untracked(|run| {
        run.ended.is_some() && !run.is_of_application() && run.verdict().ticks.len() > VISIBLE_TICKS
    });
    let tab = move |job: String| {
        let job = StoredValue::new(job);
        let status = memo(move || state.with_ticks(|ticks| JobStatus::of(ticks, &job.read_value())));
        let is_shown = move || (*state.schedule.read() == *job.read_value()).to_string();
        view! {
            <button aria-pressed=is_shown on:click=move |_| state.show_job(&job.get_value())>
                <span>{job.get_value()}</span>{reactive(move || status.get().map(JobStatus::view))}
            </button>
        }
    };
    when(
        move || jobs.read().len() > 1 || is_long,
        move || {
            view! { <div class="lab-tabs lab-jobs" role="group" aria-label="Jobs"><Keyed each=move || jobs.get() key=String::clone children=tab />{reactive(left_out)}</div> }.into_any()
        },
    )
}

pub(super) fn strip(state: ViewState) -> AnyView {
    if let Subject::Calls(breaches) = &*state.subject.read_value() {
        return promise_strip(state, breaches);
    }
    let slots = memo(move || {
        let job = state.schedule.read();
        state.with_ticks(|ticks| {
            ticks.iter().map(|tick| &tick.slot).filter(|slot| slot.schedule == *job).cloned().collect::<Vec<_>>()
        })
    });
    when(
        move || slots.read().len() > 1 || (state.is_live() && !state.is_by_hand.get()),
        move || tick_strip(state, slots),
    )
}

fn tick_strip(state: ViewState, slots: Memo<Vec<Slot>>) -> AnyView {
    let current_fire_ms = memo(move || match state.focus.get() {
        Focus::Tick(slot) => Some(slot.fire_ms),
        Focus::Job(_) => state.player.frame(0)?.ticks.last().copied(),
    });
    let max_first_index = move || slots.read().len().saturating_sub(VISIBLE_TICKS);
    let index = memo(move || slots.read().iter().position(|slot| Some(slot.fire_ms) == current_fire_ms.get()));
    let centred_first_index = move || {
        index.get().map_or(usize::MAX, |index| index.saturating_sub(VISIBLE_TICKS / 2)).min(untrack(max_first_index))
    };
    let first_index = RwSignal::new(untrack(centred_first_index));
    Effect::new(move |_| {
        state.schedule.track();
        let window_start = first_index.get_untracked();
        if index.get().is_none_or(|index| !(window_start..window_start + VISIBLE_TICKS).contains(&index)) {
            first_index.set(centred_first_index());
        }
        request_animation_frame(|| scroll_to_current(".lab-tick[aria-pressed=true]"));
    });
    let spans_days = move || {
        slots.with(|slots| {
            slots.first().zip(slots.last()).is_some_and(|(first, last)| last.fire_ms - first.fire_ms >= DAY_MS / 2)
        })
    };
    let cell = move |slot: Slot| {
        let fire_ms = slot.fire_ms;
        let slot = StoredValue::new(slot);
        let outcome = memo(move || {
            state.with_ticks(|ticks| {
                let tick = ticks.iter().rfind(|tick| tick.slot == *slot.read_value())?;
                let chip = |outcome| Chip::counted(outcome, tick.payments.len() as u32);
                if state.is_live() {
                    final_outcome(tick).map(chip)
                } else {
                    Some(tick.outcome.map_or(Chip::Inconclusive, chip))
                }
            })
        });
        let progress_text = memo(move || {
            let is_replayed = state.player.play_mode.get() != PlayMode::Live && !state.player.is_at_end();
            let is_on_stage = match &*state.focus.read() {
                Focus::Tick(shown) => shown.fire_ms == fire_ms,
                Focus::Job(_) => true,
            };
            if !is_replayed || !is_on_stage {
                return None;
            }
            let frame = state.player.frame(0)?;
            state.with_ticks(|ticks| {
                replay_progress(&frame, ticks.iter().rfind(|tick| tick.slot == *slot.read_value())?)
            })
        });
        let payments = memo(move || {
            state.with_ticks(|ticks| {
                ticks.iter().rfind(|tick| tick.slot == *slot.read_value()).map_or(0, |tick| tick.payments.len())
            })
        });
        let result = move || match (progress_text.get(), outcome.get()) {
            (Some(text), _) => view! { <em>{text}</em> }.into_any(),
            (None, Some(chip)) => chip.view(),
            (None, None) => view! { <em>{paid_so_far(payments.get())}</em> }.into_any(),
        };
        let strike = state.subject.read_value().strike_at(fire_ms);
        let time = move || {
            let time_ms = state.time_of(&slot.read_value());
            if spans_days() { words::date(time_ms) } else { words::whole_second(time_ms) }
        };
        view! {
            <button class="lab-tick" aria-pressed=move || (current_fire_ms.get() == Some(fire_ms)).to_string() on:click=move |_| state.replay_tick(slot.get_value())>
                <span>{reactive(time)}{strike.map(|label| view! { <b>{format!(" · {label}")}</b> })}</span>
                {reactive(result)}
            </button>
        }
    };
    let earlier_button = move || {
        button(
            "btn-quiet lab-page",
            move || appearance("prev", "Earlier ticks").enabled_if(first_index.get() > 0),
            move || first_index.set(first_index.get().saturating_sub(VISIBLE_TICKS)),
        )
    };
    let later_button = move || {
        button(
            "btn-quiet lab-page",
            move || appearance("next", "Later ticks").enabled_if(first_index.get() < max_first_index()),
            move || first_index.set(max_first_index().min(first_index.get() + VISIBLE_TICKS)),
        )
    };
    let next_tick_button = move || button("btn-quiet", || appearance("", "Next tick"), move || state.next_tick());
    let has_pages = move || max_first_index() > 0;
    let shown_slots = move || {
        slots
            .read()
            .iter()
            .skip(first_index.get().min(max_first_index()))
            .take(VISIBLE_TICKS)
            .cloned()
            .collect::<Vec<_>>()
    };
    view! {
        <div class="lab-strip" role="group" aria-label="Ticks">
            <span class="lab-kicker">"Ticks"</span>
            {when(has_pages, earlier_button)}
            <div><Keyed each=shown_slots key=Slot::clone children=cell /></div>
            {when(has_pages, later_button)}
            {when(move || state.is_owner && !state.is_by_hand.get(), next_tick_button)}
        </div>
    }
    .into_any()
}

/// How a tick stands in a frame of its replay. `None` once the frame has all of its payments, so that the strip never
/// says more than the bank below it.
fn replay_progress(frame: &Frame, tick: &TickResult) -> Option<String> {
    let Some(index) = frame.ticks.iter().position(|fire_ms| *fire_ms == tick.slot.fire_ms) else {
        return Some("Not due yet".to_owned());
    };
    let count = frame.bank.accepted().filter(|payment| payment.tick == index).count();
    (count == 0 || count < tick.payments.len()).then(|| paid_so_far(count))
}

/// How a tick stands that is not decided. It may only be waiting for the lock, so this does not say that a job runs.
fn paid_so_far(payments: usize) -> String {
    match payments {
        0 => "Not paid yet".to_owned(),
        count => format!("Paid {} so far", words::times(count)),
    }
}

/// A narrow strip scrolls sideways. This leaves the page where it is.
fn scroll_to_current(selector: &str) {
    let Ok(Some(cell)) = document().query_selector(selector) else { return };
    if let Some(row) = cell.parent_element() {
        let (room, cell) = (row.get_bounding_client_rect(), cell.get_bounding_client_rect());
        let hidden_right = (cell.right() - room.right()).max(0.0);
        row.scroll_by_with_x_and_y(hidden_right.min(cell.left() - room.left()), 0.0);
    }
}

fn promise_strip(state: ViewState, breaches: &[BreachSummary]) -> AnyView {
    let cell = |promise: Promise| {
        match breaches.iter().position(|breach| breach.promise == promise) {
        Some(index) => {
            let seq = breaches[index].seq;
            view! {
                <button class="lab-tick" title=promise.meaning() aria-pressed=(index == 0).to_string() on:click=move |_| state.seek(seq)>
                    <span>{promise.title()}</span>{Chip::PromiseBroken.view()}
                </button>
            }
            .into_any()
        }
        None => view! { <p class="lab-tick" title=promise.meaning()><span>{promise.title()}</span>{Chip::NoFinding.view()}</p> }.into_any(),
    }
    };
    view! {
        <div class="lab-strip">
            <span class="lab-kicker">"Promises"</span>
            <div role="group" aria-label="Promises in this run" tabindex="0">{Promise::ALL.map(cell)}</div>
        </div>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_many_items_the_worst_and_the_shown_one_get_a_tab() {
        let jobs = Vec::from_iter((10..40).map(|number| format!("job:{number}")));
        let tick = |job: &String| TickResult {
            slot: Slot { schedule: job.clone(), fire_ms: 0 },
            outcome: Some(if job == "job:39" { TickOutcome::Never } else { TickOutcome::Once }),
            notes: Default::default(),
            payments: Vec::new(),
            is_over: true,
        };
        let ticks = Vec::from_iter(jobs.iter().map(tick));

        let tabs = worst_jobs(jobs, &ticks, "job:25");

        assert_eq!(tabs[VISIBLE_ITEMS - 2..], ["job:16", "job:25", "job:39"]);
    }

    #[test]
    fn the_tab_of_a_job_is_not_green_while_its_ticks_pile_up() {
        let status = |outcomes: &[Option<TickOutcome>]| {
            let tick = |(fire_ms, outcome): (i64, &Option<TickOutcome>)| TickResult {
                slot: Slot { schedule: "job".to_owned(), fire_ms },
                outcome: *outcome,
                notes: Default::default(),
                payments: Vec::new(),
                is_over: outcome.is_some(),
            };
            JobStatus::of(&Vec::from_iter((0..).zip(outcomes).map(tick)), "job")
        };
        let decided = |outcome| Some(JobStatus::Decided(Summary::single(outcome, Default::default())));

        assert_eq!(status(&[Some(TickOutcome::Once), None, None]), Some(JobStatus::Undecided(2)));
        assert_eq!(status(&[Some(TickOutcome::Once), None]), decided(TickOutcome::Once));
        assert_eq!(status(&[Some(TickOutcome::Twice), None, None]), decided(TickOutcome::Twice));
    }
}
