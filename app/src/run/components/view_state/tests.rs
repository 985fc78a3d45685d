//! Checks that the stage and the drawer show the same moment.

#[path = "../../../../tests/sample/mod.rs"]
mod sample;

use domain::event::{Kind, Source};
use domain::outcome::TickOutcome;

use super::*;
use crate::run::presentation::Conclusion;
use sample::{SETTLE, SampleLog};

/// Runs `test` on a lab whose first tick was paid twice.
fn with_lab(setup: Setup, test: impl FnOnce(ViewState, SampleLog)) {
    let mut log = SampleLog::new(setup);
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    Owner::new().with(|| {
        let page = RunPage::new(String::new(), &log.events, true, true);
        let state = ViewState::new(page.clone(), serde_json::from_str(&page.initial_frame).unwrap());
        state.is_log_complete.set(true);
        receive(state, &log);
        test(state, log);
    });
}

fn receive(state: ViewState, log: &SampleLog) {
    state.extend(log.events.clone());
    state.advance_film();
}

fn outcome(state: ViewState) -> Option<TickOutcome> {
    let Conclusion::Paid(summary) = state.outcome_line.get()?.result else { return None };
    Some(summary.outcome)
}

#[test]
fn stage_follows_new_ticks_unless_the_picture_is_held() {
    with_lab(Setup::live(), |state, mut log| {
        log.none_slot(6000.0, SETTLE, &["A"]);
        receive(state, &log);
        assert_eq!(state.focus.get(), Focus::Tick(sample::settle_slot(6)));
        state.toggle_picture();
        log.none_slot(11_000.0, SETTLE, &["A"]);
        receive(state, &log);
        assert_eq!(state.focus.get(), Focus::Tick(sample::settle_slot(6)));
        state.follow_end();
        assert_eq!(state.focus.get(), Focus::Tick(sample::settle_slot(11)));
    });
}

#[test]
fn stage_and_drawer_lead_each_other() {
    with_lab(Setup::live(), |state, mut log| {
        let seq = state.with_live_untracked(|run| run.recent.effects[1].seq) + 1;
        log.none_slot(6000.0, SETTLE, &["A"]);
        receive(state, &log);
        state.seek(seq);
        state.sync_playhead();
        assert_eq!(state.playhead.get(), Playhead::At(seq));
        assert_eq!(state.player.frame(0).unwrap().bank.payments.len(), 2);
        state.player.seek(1);
        state.sync_playhead();
        assert!(state.with_playhead_state(|run| run.recent.effects.is_empty()));
    });
}

#[test]
fn scrubbing_keeps_the_job_and_picking_an_event_shows_its_own() {
    with_lab(Setup::live(), |state, mut log| {
        log.none_slot(3000.0, "dispatch-orders", &["A"]);
        log.none_slot(6000.0, SETTLE, &["A"]);
        receive(state, &log);
        let of_other_job = state.with_live_untracked(|run| run.recent.effects[2].clone());
        state.seek_in_job(of_other_job.seq, None);
        state.step(-1);
        assert_eq!(state.focus.get(), Focus::Tick(sample::settle_slot(1)));
        state.seek(of_other_job.seq);
        assert_eq!(state.focus.get(), Focus::Tick(of_other_job.slot));
    });
}

#[test]
fn undo_takes_back_the_outcome_and_the_commands() {
    with_lab(Setup::default(), |state, mut log| {
        assert_eq!(outcome(state), Some(TickOutcome::Twice));
        let undone = Kind::Undone { wall_ms: 0, setup: Box::default(), catalog: Vec::new() };
        log.record(3000.0, Source::Runner, undone);
        log.due(4000.0, "A", SETTLE);
        receive(state, &log);
        assert_eq!(outcome(state), None);
        assert_eq!(state.with_live_untracked(|run| crate::run::state::view::rows::command_rows(run, None)), []);
    });
}
