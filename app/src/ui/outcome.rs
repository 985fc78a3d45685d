//! The chip that shows an outcome. It always has an icon and a text, and green means exactly one payment.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::event::EndReason;
use domain::grading::Night;
use domain::outcome::{Summary, TickNote, TickOutcome};
use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use super::icons::Icon;

/// What a chip can say.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub enum Chip {
    Tick(TickOutcome),
    /// One tick was paid this many times, which is more than twice.
    PaidTimes(u32),
    /// Several ticks were paid more than once, and the worst of them this many times.
    PaidUpTo(u32),
    /// The tick that a fault struck was paid, but the next was not.
    NextSkipped,
    /// A schedule that does not follow the clock paid each of its ticks, but made none for too long.
    Gap,
    Inconclusive,
    PromiseBroken,
    NoFinding,
    Passed,
    Failed,
}

impl Chip {
    /// The chip of one tick with so many payments.
    pub fn counted(outcome: TickOutcome, payments: u32) -> Chip {
        if outcome == TickOutcome::Twice && payments > 2 { Chip::PaidTimes(payments) } else { Chip::Tick(outcome) }
    }

    pub fn of(summary: &Summary) -> Chip {
        match summary.up_to {
            Some(payments) => Chip::PaidUpTo(payments),
            None => Chip::counted(summary.outcome, summary.times.unwrap_or_default()),
        }
    }

    pub fn icon(self) -> &'static str {
        match self {
            Chip::Tick(TickOutcome::Once) | Chip::NoFinding | Chip::Passed => "check",
            Chip::Tick(TickOutcome::Late) => "clock",
            Chip::Tick(TickOutcome::Twice | TickOutcome::Overlap)
            | Chip::PaidTimes(_)
            | Chip::PaidUpTo(_)
            | Chip::PromiseBroken
            | Chip::Failed => "oct",
            Chip::Tick(TickOutcome::Never) | Chip::NextSkipped | Chip::Gap => "never",
            Chip::Tick(TickOutcome::Stopped | TickOutcome::Gone) => "stop",
            Chip::Inconclusive => "help",
        }
    }

    pub fn with_notes(self, class: &'static str, notes: &[String]) -> AnyView {
        let notes = (!notes.is_empty()).then(|| view! { " " <span class="oc-notes">{self::notes(notes)}</span> });
        view! { <span class=class>{self.view()} {notes}</span> }.into_any()
    }

    /// The chip is drawn large inside an element with the class `oc-big`.
    pub fn view(self) -> AnyView {
        self.view_with_label(self.class_and_title().1)
    }

    pub fn view_with_label(self, title: String) -> AnyView {
        let (class, _) = self.class_and_title();
        view! { <span class=format!("oc oc-{class}")><Icon name=self.icon() />{title}</span> }.into_any()
    }

    fn class_and_title(self) -> (&'static str, String) {
        match self {
            Chip::Tick(outcome) => (outcome.name(), outcome.title().to_owned()),
            Chip::PaidTimes(payments) => (TickOutcome::Twice.name(), TickOutcome::Twice.title_with_payments(payments)),
            Chip::PaidUpTo(payments) => ("twice oc-long", TickOutcome::paid_up_to(payments)),
            Chip::NextSkipped => ("skips", "Skips next".to_owned()),
            Chip::Gap => (TickOutcome::Never.name(), "Long gap".to_owned()),
            Chip::Inconclusive => ("unsure", "Inconclusive".to_owned()),
            Chip::PromiseBroken => ("broken", "Promise broken".to_owned()),
            Chip::Passed => ("kept", "Passed".to_owned()),
            Chip::Failed => ("broken", "Failed".to_owned()),
            Chip::NoFinding => ("kept", "No finding".to_owned()),
        }
    }
}

/// Joins the notes below a chip. The reports' "by a former holder" needs a subject here, where it follows other notes.
pub fn notes(notes: &[String]) -> String {
    let former_holder_note = TickNote::ByFormerHolder.title();
    let with_subject = |note: &String| {
        if note == former_holder_note { format!("one payment {former_holder_note}") } else { note.clone() }
    };
    notes.iter().map(with_subject).collect::<Vec<_>>().join(" · ")
}

/// The chip of a summary, followed by its count and notes.
pub fn summary(summary: &Summary) -> AnyView {
    summary_among(summary, 2)
}

/// Like [`summary`], for a run with so many replicas.
pub fn summary_among(summary: &Summary, replicas: usize) -> AnyView {
    with_details(summary, &summary.details_among(replicas))
}

/// The outcome of a whole run, in a list or a comparison.
pub fn of_run(summary: Option<&Summary>, ended: Option<EndReason>, replicas: usize) -> AnyView {
    match (summary, ended) {
        (_, Some(EndReason::Inconclusive | EndReason::LabFailed)) => Chip::Inconclusive.view(),
        (Some(summary), _) => summary_among(summary, replicas),
        (None, _) => view! { <span class="muted">"No finished tick"</span> }.into_any(),
    }
}

/// The chip of a summary, followed by `details`. Skipped ticks take the green from it.
pub fn with_details(summary: &Summary, details: &[String]) -> AnyView {
    let class = if summary.notes.contains(&TickNote::TicksSkipped) { "oc-line oc-gaps" } else { "oc-line" };
    Chip::of(summary).with_notes(class, details)
}

/// The result of a night of `your-lock`, followed by the outcome of its worst tick if that agrees with it.
pub fn of_night(night: Night, is_passed: bool, outcome: Option<TickOutcome>) -> AnyView {
    let outcome = outcome.filter(|outcome| outcome.is_good() == is_passed);
    let notes: Vec<String> = outcome.iter().map(ToString::to_string).collect();
    match outcome {
        Some(outcome) if !night.is_graded() => Chip::Tick(outcome).view(),
        _ if is_passed => Chip::Passed.with_notes("oc-line", &notes),
        _ => Chip::Failed.with_notes("oc-line", &notes),
    }
}
