//! A replica's code, with a marker and with results as a debugger shows them.

use domain::machine::TaskState;
use domain::strategy::Anchor;
use film::{Health, ListingLine, ReplicaSnapshot, StageConfig, seconds};
use leptos::prelude::*;

use super::badges::{classes, colour, short_badge};
use super::layout::StageContext;
use crate::ui::icons::Icon;
use crate::ui::{client, highlight, memo, reactive};

/// A check that lies further back than this is shown with its age.
pub(super) const STALE_CHECK_AGE_MS: i64 = 500;

/// What the call that asks for the lock does by itself after a timeout.
const CLEAN_UP_LINE: &str = "  ↳ on timeout: cleanUp(JOB, me);";

/// As a context, marks each line that contains one of these texts as new in the job.
#[derive(Clone, Copy)]
pub(crate) struct AddedCode(pub Memo<Vec<String>>);

/// The listing with the markers of these replicas. If there are several, each marker is its replica's letter.
pub(super) fn listing(stage: StageContext, names: Vec<String>) -> AnyView {
    let config = stage.config.read_value().of_replica(names.first().map_or("", String::as_str)).clone();
    let lines = config.lines.clone();
    let stage = StageContext { config: StoredValue::new(config), ..stage };
    let names = StoredValue::new(names);
    // A card has little room, so a closing brace gets a low line without a number.
    let mut number = 0;
    let lines = lines.into_iter().enumerate().map(|(index, text)| {
        if text.is_brace() {
            return view! { <div class="st-line closing"><span class="st-gutter"></span><code>{text.text}</code></div> }
                .into_any();
        }
        number += 1;
        code_line(stage, names, index, number, text)
    });
    // A low card shows only a part of a long listing.
    let (element, size) = client::measured::<leptos::html::Div>((0, 0));
    Effect::new(move |_| {
        size.track();
        stage.frame.track();
        if let Some(listing) = element.get() {
            request_animation_frame(move || client::reveal_within(&listing, ".here, .held"));
        }
    });
    view! {
        <div class="st-listing" node_ref=element tabindex="0" role="group" aria-label=format!("The code of {}", names.read_value().join(" and "))>
            {lines.collect_view()}
            <div class="st-line brace"><span class="st-gutter"></span><code>"}"</code></div>
            {super::script::script(stage, names)}
        </div>
    }
    .into_any()
}

fn code_line(
    stage: StageContext,
    names: StoredValue<Vec<String>>,
    index: usize,
    number: usize,
    ListingLine { anchor, text }: ListingLine,
) -> AnyView {
    let is_shared = names.read_value().len() > 1;
    let added = use_context::<AddedCode>().map(|added| added.0.get_untracked()).unwrap_or_default();
    let is_added = added.iter().any(|code| text.contains(code));
    let is_listed_replica = move |replica: &&ReplicaSnapshot| names.read_value().contains(&replica.name);
    let replicas_on_line = memo(move || {
        let frame = stage.frame.read();
        let is_on_line =
            |replica: &&ReplicaSnapshot| stage.config.with_value(|config| marked_line(config, replica)) == Some(index);
        frame
            .replicas
            .iter()
            .filter(is_listed_replica)
            .filter(is_on_line)
            .map(|replica| (replica.name.clone(), replica.health))
            .collect::<Vec<_>>()
    });
    let paused_replica = move || {
        replicas_on_line
            .get()
            .into_iter()
            .find(|(_, health)| matches!(health, Health::Paused { .. }))
            .map(|(name, _)| name)
    };
    let class = move || {
        let replicas_on_line = replicas_on_line.read();
        let running_replicas: Vec<&String> =
            replicas_on_line.iter().filter(|(_, health)| *health == Health::Up).map(|(name, _)| name).collect();
        let colour = colour(if let [name] = running_replicas[..] { name } else { "" });
        let states =
            [("here", !running_replicas.is_empty()), ("held", paused_replica().is_some()), ("added", is_added)];
        classes(&format!("st-line {colour}"), states)
    };
    let gutter = move || match replicas_on_line.get().as_slice() {
        [] if is_added => view! { <b role="img" aria-label="New line">"+"</b> }.into_any(),
        [] => number.to_string().into_any(),
        replicas_on_line if is_shared => {
            replicas_on_line.iter().map(|(name, _)| short_badge(stage, name)).collect_view().into_any()
        }
        _ => view! { <i class="st-marker" role="img" aria-label="Next line"></i> }.into_any(),
    };
    let note = memo(move || {
        let frame = stage.frame.read();
        let mut listed_replicas = frame.replicas.iter().filter(is_listed_replica);
        if !is_shared {
            return result_note(listed_replicas.next()?, anchor?, frame.time_ms);
        }
        // A shared listing has room only for a check that has grown old.
        listed_replicas.find_map(|replica| {
            let (text, is_old) = result_note(replica, anchor?, frame.time_ms)?;
            is_old.then(|| (format!("{}: {text}", replica.name), true))
        })
    });
    let clean_up = move || {
        let cleans_up = stage.frame.read().replicas.iter().filter(is_listed_replica).any(|replica| replica.cleans_up);
        cleans_up.then(
            || view! { <div class="st-line inner"><span class="st-gutter"></span><code>{CLEAN_UP_LINE}</code></div> },
        )
    };
    view! {
        <div class=class data-anchor=anchor.map(|anchor| format!("{anchor:?}").to_lowercase())>
            {reactive(move || {
                paused_replica().map(|_| view! { <span class="st-pause-bar"><Icon name="snow" />"paused here"</span> })
            })}
            <span class="st-gutter">{reactive(gutter)}</span>
            <code inner_html=highlight::html("java", &text)></code>
            {reactive(move || {
                note.get().map(|(text, is_old)| view! { <span class=classes("st-note", [("old", is_old)])>{text}</span> })
            })}
        </div>
        {(anchor == Some(Anchor::Acquire)).then(|| reactive(clean_up))}
    }
    .into_any()
}

/// The index of the line that the replica runs next. `None` if its method has returned, and it plans no retry.
fn marked_line(config: &StageConfig, replica: &ReplicaSnapshot) -> Option<usize> {
    if replica.state().is_final() {
        return replica.plans_retry.then(|| config.line_of(Anchor::Look));
    }
    Some(config.line_of(replica.marker?))
}

/// The result beside a line, and whether it is a check that has grown old during a pause.
fn result_note(replica: &ReplicaSnapshot, anchor: Anchor, now_ms: i64) -> Option<(String, bool)> {
    if anchor == Anchor::Skip && replica.plans_retry && !replica.shown_path().contains(&TaskState::Running) {
        return Some(("will retry".to_owned(), false));
    }
    let text = replica.note(anchor)?;
    let was_paused = anchor == Anchor::Check && (replica.is_paused() || replica.paused_ms.is_some());
    Some(match replica.checked_ms.map(|ms| now_ms - ms) {
        Some(age_ms) if was_paused && age_ms > STALE_CHECK_AGE_MS => (format!("{text}, {} ago", seconds(age_ms)), true),
        _ => (text.to_owned(), false),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_for_a_taken_lock_has_no_note_after_a_lost_lease() {
        use TaskState::{Acquiring, Lost, Releasing, Running, Skipped};
        for (path, has_note) in [(vec![Acquiring, Skipped], true), (vec![Acquiring, Running, Releasing, Lost], false)] {
            let replica = ReplicaSnapshot { path, plans_retry: true, ..ReplicaSnapshot::default() };
            assert_eq!(result_note(&replica, Anchor::Skip, 0).is_some(), has_note);
        }
    }

    #[test]
    fn a_check_stays_old_after_its_replica_has_woken_up() {
        let checked = ReplicaSnapshot {
            notes: vec![(Anchor::Check, "true".to_owned())],
            checked_ms: Some(0),
            ..ReplicaSnapshot::default()
        };
        let paused = ReplicaSnapshot { health: Health::Paused { since_ms: 5 }, ..checked.clone() };
        let awake = ReplicaSnapshot { paused_ms: Some(600_000), ..checked.clone() };
        let texts = [checked, paused, awake].map(|replica| result_note(&replica, Anchor::Check, 600_005).unwrap().0);
        assert_eq!(texts, ["true", "true, 10 min ago", "true, 10 min ago"]);
    }
}
