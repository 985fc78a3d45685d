//! Tests of how the page shows an action that the server refused.

use app::run::state::RunProjection;
use domain::action::Action;
use domain::event::{Blame, Kind, Problem, Source};
use domain::setup::Setup;

use crate::sample::SampleLog;

fn failed_pause(whose: Blame) -> SampleLog {
    let mut log = SampleLog::new(Setup::live());
    log.record(100.0, Source::Runner, Kind::StepBegan { step: 1, action: Action::Pause(vec!["Z".to_owned()]) });
    let problem = Some(Problem { whose, text: "Z cannot be paused".to_owned() });
    log.record(101.0, Source::Runner, Kind::StepEnded { step: 1, problem });
    log
}

#[test]
fn refused_action_is_not_drawn_and_its_notice_ends_with_the_next_action() {
    let mut log = failed_pause(Blame::Yours);
    let run = RunProjection::of(&log.events);
    assert_eq!((run.recent.actions.len(), run.trouble.is_some()), (0, true));
    log.pause(200.0, "A");
    let run = RunProjection::of(&log.events);
    assert_eq!((run.recent.actions.len(), run.trouble), (1, None));
}

#[test]
fn failure_of_the_lab_stays_visible() {
    let mut log = failed_pause(Blame::Lab);
    log.pause(200.0, "A");
    let run = RunProjection::of(&log.events);
    assert_eq!((run.recent.actions.len(), run.trouble.is_some()), (2, true));
}
