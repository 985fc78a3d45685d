//! Tests the phases of a lesson scene without a browser. The phase is derived from the run's status and from how far
//! the player has come.

use film::{Animation, AnimationStep};
use leptos::prelude::*;

use super::data::*;
use super::state::{ScenePhase, SceneState};
use crate::stage::run_status::RunStatus;

fn learner(steps: usize, status: RunStatus) -> LearnerState {
    let run = OpenRun { id: "r".to_owned(), script: "both".to_owned(), runs: vec!["r".to_owned()], status };
    let animation = Animation { tracks: Vec::new(), steps: vec![AnimationStep::default(); steps] };
    LearnerState { scene: "two".to_owned(), animation, run: Some(run), ..LearnerState::default() }
}

fn saved(steps: usize) -> LearnerState {
    let result = StoredResult { run: "r".to_owned(), ..StoredResult::default() };
    LearnerState { results: [("both".to_owned(), result)].into(), ..learner(steps, RunStatus::Ended) }
}

fn state() -> SceneState {
    let scenes = vec![SceneData { id: "two".to_owned(), ..SceneData::default() }];
    let learner = LearnerState { scene: "two".to_owned(), ..LearnerState::default() };
    SceneState::new(ScenePage { scenes, learner, ..ScenePage::default() })
}

fn position(state: SceneState) -> (usize, ScenePhase) {
    (state.player.at.get(), state.phase())
}

#[test]
fn question_and_result_wait_until_the_picture_has_reached_them() {
    Owner::new().with(|| {
        let state = state();
        assert_eq!(state.phase(), ScenePhase::Predict);
        state.show(learner(4, RunStatus::Stopped));
        assert_eq!(position(state), (0, ScenePhase::Watch));
        state.player.seek(9);
        assert_eq!(position(state), (3, ScenePhase::Stopped), "the scrubber cannot pass the question");
        state.player.seek(1);
        assert_eq!(state.phase(), ScenePhase::Stopped, "the question stays while the learner looks back");

        state.show(learner(6, RunStatus::Ended));
        assert_eq!(position(state), (1, ScenePhase::Watch));
        assert!(state.poll().is_none(), "a run is not reported before its end has been shown");
        state.player.seek(5);
        assert_eq!(state.phase(), ScenePhase::Watch, "the server has not stored the result yet");
        assert_eq!(state.poll().unwrap().form, Some(vec![("seen".to_owned(), "r".to_owned())]));
        state.show(saved(6));
        assert_eq!(state.phase(), ScenePhase::Done);
        assert!(state.poll().is_none());
    });
}

#[test]
fn a_run_that_was_seen_before_opens_at_its_result() {
    Owner::new().with(|| {
        let state = state();
        state.show(saved(6));
        assert_eq!(position(state), (5, ScenePhase::Done));
    });
}

#[test]
fn an_answer_is_right_if_it_has_no_wrong_choice() {
    let choices = [("a", true), ("b", false), ("c", true)];
    let choices = choices.map(|(value, right)| Choice { value: value.to_owned(), right, ..Choice::default() });
    let question = Question { id: "p".to_owned(), choices: choices.into(), ..Question::default() };
    let is_right = |answer: &str| {
        LearnerState { answers: [("p".to_owned(), answer.to_owned())].into(), ..LearnerState::default() }
            .is_right(&question)
    };
    assert_eq!(["a", "a,c", "a,b", "b", ""].map(is_right), [true, true, false, false, false]);
}
