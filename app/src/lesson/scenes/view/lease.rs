//! The panel below the stage in the scene "Choose the lease". A slider sets the length of the lease, and a table shows
//! how each length did in two test runs ("nights"): a slow job and a crash.
//!
//! The scene lists both runs of each fixed lease first, and then those of each renewed lease.

use film::lease_choice::{LEASE_MINUTES, TAKEOVER_MINUTES};
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, actions, heading, intro};
use super::switches::{goal, preview_selected_run, switch};
use super::{dock, result};
use crate::lesson::scenes::data::{LearnerState, SceneRunData, SceneSwitch};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::stage::badges::capitalized;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, rebuilt};

const NIGHTS: [&str; 2] = ["Slow job", "Crash"];
const SLOW_JOB_NIGHT: usize = 0;
const CRASH_NIGHT: usize = 1;
/// The slider's first position: a lease that outlasts the slow job, so that the first goal takes a decision.
const DEFAULT_LEASE_INDEX: usize = 6;
const STATE_GOAL: &str = "Make the lock Expired while A’s task is still Running";

#[derive(Clone, Copy, PartialEq, Eq)]
struct LeaseSetting {
    /// An index into [`LEASE_MINUTES`].
    lease: usize,
    is_renewed: bool,
}

impl LeaseSetting {
    fn of_run(index: usize) -> LeaseSetting {
        let setting = index / NIGHTS.len();
        LeaseSetting { lease: setting % LEASE_MINUTES.len(), is_renewed: setting >= LEASE_MINUTES.len() }
    }

    fn run(self, state: SceneState, night: usize) -> SceneRunData {
        let index = (usize::from(self.is_renewed) * LEASE_MINUTES.len() + self.lease) * NIGHTS.len() + night;
        state.scene(|scene| scene.runs.get(index).cloned()).unwrap_or_default()
    }

    fn all(is_renewed: bool) -> impl Iterator<Item = LeaseSetting> {
        (0..LEASE_MINUTES.len()).map(move |lease| LeaseSetting { lease, is_renewed })
    }

    /// `None` if the learner has not run it.
    fn has_failed(self, state: SceneState, night: usize) -> Option<bool> {
        let script = self.run(state, night).script;
        state.learner.with(|learner: &LearnerState| Some(learner.results.get(&script)?.result.is_harm))
    }
}

pub(super) fn dock(state: SceneState, phase: ScenePhase) -> AnyView {
    let open_script = state.learner.read().run.as_ref().map(|run| run.script.clone());
    let shown_index = state.scene(|scene| scene.runs.iter().position(|run| Some(&run.script) == open_script.as_ref()));
    let shown = shown_index.map(LeaseSetting::of_run);
    let lease = RwSignal::new(shown.map_or(DEFAULT_LEASE_INDEX, |setting| setting.lease));
    let is_renewed = RwSignal::new(shown.is_some_and(|setting| setting.is_renewed));
    let chosen = move || LeaseSetting { lease: lease.get(), is_renewed: is_renewed.get() };
    let is_complete = state.scene(|scene| state.learner.read().is_complete(scene));
    let has_seen_failure =
        |night| LeaseSetting::all(false).any(|setting| setting.has_failed(state, night) == Some(true));
    let renewal_switch = state
        .scene(|scene| scene.switch.clone())
        .filter(|_| has_seen_failure(SLOW_JOB_NIGHT) && has_seen_failure(CRASH_NIGHT));
    let story = story(state, shown.filter(|_| phase == ScenePhase::Done), renewal_switch.clone(), is_complete);
    let script = move || Some(chosen().run(state, SLOW_JOB_NIGHT).script);
    let buttons = if phase == ScenePhase::Watch {
        dock::playing(state, None)
    } else {
        // Only the renewal changes the code. A new picture would move the slider away from under the finger.
        let renewal = memo(move || is_renewed.get());
        preview_selected_run(state, move || {
            Some(LeaseSetting { lease: 0, is_renewed: renewal.get() }.run(state, SLOW_JOB_NIGHT).script)
        });
        view! {
            <form class="acts with-scripts" method="post" action=state.address()>
                {renewal_switch.as_ref().map(|renewal_switch| switch(&renewal_switch.label, is_renewed))}
                <button class=if is_complete { "btn" } else { MAIN_BUTTON } name="open" value=script><Icon name="play" />"Run both nights"</button>
            </form>
            {form_without_scripts(state, renewal_switch.is_some())}
            {is_complete.then(|| actions(state, result::continue_buttons(state)))}
        }
        .into_any()
    };
    let goals = match has_seen_failure(SLOW_JOB_NIGHT) {
        false => vec![goal(STATE_GOAL, false)],
        true => vec![
            goal("Safety: pay the slow job once", false),
            goal(&format!("Liveness: take over within {TAKEOVER_MINUTES} min"), false),
        ],
    };
    let choose = (phase != ScenePhase::Watch).then_some(lease);
    view! {
        <div class="nights lease">
            {story}
            <div class="nights-play">{slider(lease, phase)}{reactive(move || table(state, chosen(), choose))}</div>
            <div class="nights-play">{(!is_complete).then(|| view! { <ul class="nights-goals">{goals}</ul> })}{buttons}</div>
        </div>
    }
    .into_any()
}

/// What to try next. `ended_setting` is the setting whose nights have just been shown.
fn story(
    state: SceneState,
    ended_setting: Option<LeaseSetting>,
    renewal_switch: Option<SceneSwitch>,
    is_complete: bool,
) -> AnyView {
    let has_failed = move |night| ended_setting.and_then(|setting| setting.has_failed(state, night));
    let lede = |html: String| view! { <div id="lede" class="lede" inner_html=html></div> }.into_any();
    let advice = move |text: &str| lede(format!("<p>{text}</p>"));
    // Each of the first two values is `None` if that night has no result to show.
    let draw = move |is_on_stage: bool| match (has_failed(SLOW_JOB_NIGHT), has_failed(CRASH_NIGHT), &renewal_switch) {
        (Some(false), Some(false), _) if is_on_stage && is_complete => {
            let (headline, after) = state.scene(|scene| (scene.headline.clone(), scene.after.clone()));
            view! { <div>{heading("", &headline)}{lede(after)}</div> }.into_any()
        }
        (_, Some(true), _) if is_on_stage && ended_setting.is_some_and(|setting| setting.is_renewed) => advice(
            "Renewal saves the slow job, but after a crash B still waits a whole lease. The lease can be shorter now.",
        ),
        (.., Some(renewal_switch)) => lede(renewal_switch.html.clone()),
        (Some(true), ..) => advice(
            "You did it: Expired and Running at once. So B got in, and the tick was paid twice. That breaks safety. Now try a longer lease.",
        ),
        (_, Some(true), _) => advice(&format!(
            "That lease covers the slow job, but after the crash B waited over {TAKEOVER_MINUTES} minutes. That’s too \
             long, and costs liveness. Try a shorter one."
        )),
        _ => intro(state),
    };
    rebuilt(move || state.player.last() > 0, draw)
}

fn slider(lease: RwSignal<usize>, phase: ScenePhase) -> AnyView {
    let slide = move |event| _ = event_target_value(&event).parse().map(|index| lease.set(index));
    view! {
        <label class="lease-slider with-scripts">
            <b>"Lease"</b>
            <input
                type="range"
                min="0"
                max=LEASE_MINUTES.len() - 1
                value=lease.get_untracked()
                prop:value=move || lease.get().to_string()
                aria-valuetext=move || format!("{} minutes", LEASE_MINUTES[lease.get()])
                disabled=phase == ScenePhase::Watch
                on:input=slide
            />
        </label>
    }
    .into_any()
}

/// The results of the fixed leases, or of the renewed ones. A click on a number moves the `slider` there, unless a run
/// is playing.
fn table(state: SceneState, chosen: LeaseSetting, slider: Option<RwSignal<usize>>) -> AnyView {
    let settings = move || LeaseSetting::all(chosen.is_renewed);
    let head = |setting: LeaseSetting| {
        let choose = move |_| slider.iter().for_each(|slider| slider.set(setting.lease));
        view! { <th scope="col" aria-current=(setting == chosen).then_some("true") on:click=choose>{LEASE_MINUTES[setting.lease]}</th> }
    };
    let cell = move |setting: LeaseSetting, night| {
        let script = setting.run(state, night).script;
        let result = state.learner.read().results.get(&script).map(|stored| stored.result.clone());
        let button = result.map(|result| {
            let words = capitalized(&result.words);
            let title = words.clone();
            view! {
                <button name="watch" value=script title=title class:failed=result.is_harm>
                    <Icon name=if result.is_harm { "x" } else { "check" } /><span class="sr">{words}</span>
                </button>
            }
        });
        view! { <td>{button}</td> }.into_any()
    };
    let row = |(night, name): (usize, &'static str)| {
        view! { <tr><th scope="row">{name}</th>{settings().map(|setting| cell(setting, night)).collect_view()}</tr> }
            .into_any()
    };
    view! {
        <form method="post" action=state.address()>
            <table aria-label=if chosen.is_renewed { "Your runs with a renewed lease" } else { "Your runs with a fixed lease" }>
                <thead><tr><th scope="row">"Minutes"</th>{settings().map(head).collect_view()}</tr></thead>
                <tbody>{NIGHTS.into_iter().enumerate().map(row).collect_view()}</tbody>
            </table>
        </form>
    }
    .into_any()
}

fn form_without_scripts(state: SceneState, offers_renewal: bool) -> AnyView {
    let option = |setting: LeaseSetting| {
        let label =
            format!("{} min{}", LEASE_MINUTES[setting.lease], if setting.is_renewed { ", renewed" } else { "" });
        view! { <option value=setting.run(state, SLOW_JOB_NIGHT).script>{label}</option> }
    };
    let settings = LeaseSetting::all(false).chain(LeaseSetting::all(true).filter(|_| offers_renewal));
    view! {
        <form class="acts without-scripts" method="post" action=state.address()>
            <select class="pick" name="open" aria-label="Lease">{settings.map(option).collect_view()}</select>
            <button class="btn">"Run it"</button>
        </form>
    }
    .into_any()
}
