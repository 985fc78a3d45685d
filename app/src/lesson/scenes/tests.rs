//! Tests the phases of a lesson scene without a browser. The phase is derived from the run's frames and the learner's
//! answers.

use film::{Film, Frame, Highlight, RunResult};
use leptos::prelude::*;
use locks::event::{EffectAnswer, EndReason, Event, Kind, Source};
use locks::ids::{AttemptId, SinkName, Slot};
use locks::setup::Setup;

use super::data::*;
use super::lanes;
use super::state::{Phase, SceneState};

fn event(seq: u64, kind: Kind) -> Event {
    let source = match &kind {
        Kind::Entered { attempt, .. } | Kind::Left { attempt, .. } | Kind::SlotDue { attempt, .. } => {
            Source::Replica { name: attempt.replica.clone(), incarnation: 1 }
        }
        Kind::EffectSettled { .. } => Source::Sink(SinkName::Bank),
        _ => Source::Runner,
    };
    Event { seq, at_us: seq * 1000, until_us: None, source, kind }
}

/// Returns the event log of a run without a lock, in which replicas A and B both pay for the same slot.
fn log() -> Vec<Event> {
    let slot = Slot { schedule: "settle-invoices".to_owned(), fire_ms: 1 };
    let attempt = |name: &str| AttemptId { replica: name.to_owned(), incarnation: 1, n: 1 };
    let lock = "settle-invoices".to_owned();
    let due = |name| Kind::SlotDue { attempt: attempt(name), slot: slot.clone(), lock: lock.clone(), by_timer: false };
    let entered = |name| Kind::Entered { attempt: attempt(name), lock: lock.clone(), epoch: None };
    let paid = |name, nth| Kind::EffectSettled {
        attempt: attempt(name),
        lock: lock.clone(),
        slot: slot.clone(),
        epoch: None,
        answer: EffectAnswer::Accepted,
        nth,
    };
    let began = Kind::Began {
        run: "r".to_owned(),
        name: "both".to_owned(),
        title: String::new(),
        tag: None,
        script: String::new(),
        wall_ms: 0,
        setup: Box::new(Setup { replicas: vec!["A".to_owned(), "B".to_owned()], ..Setup::default() }),
        catalog: Vec::new(),
    };
    let kinds = [began, due("A"), due("B"), entered("A"), entered("B"), paid("A", 1), paid("B", 2)];
    let ended = Kind::Ended { why: EndReason::Closed };
    (1..).zip(kinds.into_iter().chain([ended])).map(|(seq, kind)| event(seq, kind)).collect()
}

fn learned(frames: usize, status: RunStatus) -> LearnerState {
    let frames = Film::of(&log()).frames[..frames].to_vec();
    let run = OpenRun { id: "r".to_owned(), stage: "both".to_owned(), frames, status };
    LearnerState { scene: "two".to_owned(), run: Some(run), ..LearnerState::default() }
}

fn state(is_by_hand: bool) -> SceneState {
    let runs = vec![RunData { stage: "both".to_owned(), ..RunData::default() }];
    let scenes = vec![SceneData { id: "two".to_owned(), runs, is_by_hand, ..SceneData::default() }];
    let learned = LearnerState { scene: "two".to_owned(), ..LearnerState::default() };
    SceneState::new(ScenePage { scenes, learned, ..ScenePage::default() })
}

#[test]
fn question_and_result_wait_until_the_picture_has_reached_them() {
    Owner::new().with(|| {
        let state = state(false);
        assert_eq!(state.phase(), Phase::Predict);
        state.show(learned(4, RunStatus::Stopped));
        assert_eq!((state.at.get(), state.phase()), (0, Phase::Watch));
        state.at.set(3);
        assert_eq!(state.phase(), Phase::Stop);

        let mut ended = learned(6, RunStatus::Ended);
        state.show(ended.clone());
        assert_eq!((state.at.get(), state.phase()), (3, Phase::Watch));
        state.at.set(5);
        assert_eq!(state.phase(), Phase::Watch, "the server has not stored the result yet");
        ended.results.insert("both".to_owned(), StoredResult { run: "r".to_owned(), result: RunResult::default() });
        state.show(ended);
        assert_eq!(state.phase(), Phase::Keep);
    });
}

#[test]
fn picture_follows_a_move_that_is_taken_back() {
    Owner::new().with(|| {
        let state = state(true);
        let waiting = |frames| learned(frames, RunStatus::Waiting { turns: Vec::new(), can_undo: true });
        state.show(waiting(5));
        state.at.set(4);
        state.show(waiting(3));
        assert_eq!((state.at.get(), state.phase()), (2, Phase::Step));
    });
}

#[test]
fn bars_and_payments_are_in_their_columns() {
    let lanes = lanes::lanes(&Film::of(&log()).frames, Default::default());
    let [a, b, bank] = &lanes[..] else { panic!("a run without a lock has three lanes") };
    let classes = |lane: &lanes::Lane| lane.marks.iter().map(|mark| mark.class.clone()).collect::<Vec<_>>();
    // The diagram has one column per event: A gets the slot, B gets it, A works, B works, A pays, B pays.
    assert_eq!(classes(a), ["", "", "works a from", "works a", "works a", "works a"]);
    assert_eq!(classes(b), ["", "", "", "works b from", "works b", "works b"]);
    assert_eq!(classes(bank), ["", "", "", "", "paid a", "paid again b"]);
    assert_eq!(bank.marks[5].label, "B");
    assert!(bank.is_harm && bank.has_changed && !a.has_changed);
}

#[test]
fn labels_of_pauses_do_not_overlap() {
    let frame = |at_ms: u64| Frame { at_us: at_ms * 1000, ..Default::default() };
    let labels = lanes::pauses(&[0, 10, 900, 4000, 4010, 4020, 4030, 4040, 5000].map(frame));
    assert_eq!(labels, ["", "", "", "← 3.10 s →", "", "", "", "", "← 960 ms →"]);
    assert_eq!(lanes::stretched(&[0, 10, 3000].map(frame)), [0, 10, 10, 10, 10, 10, 3000].map(frame));
}

#[test]
fn highlights_are_numbered_across_lanes_and_stay_in_their_columns() {
    let mut frames = Film::of(&log()).frames;
    for (from, lane) in [(2, "B"), (4, "A")] {
        let highlight = Highlight { lane: lane.to_owned(), text: "got no answer".to_owned() };
        frames[from..].iter_mut().for_each(|frame| frame.highlights.push(highlight.clone()));
    }
    let pins = |frames: &[Frame]| {
        let highlights = lanes::lanes(frames, Default::default()).into_iter().flat_map(|lane| lane.highlights);
        highlights.map(|highlight| (highlight.number, highlight.column)).collect::<Vec<_>>()
    };
    assert_eq!(pins(&frames[..4]), [(1, 2)]);
    assert_eq!(pins(&frames), [(2, 4), (1, 2)]);
    assert_eq!(pins(&lanes::stretched(&frames)), [(2, 5), (1, 2)]);
}

#[test]
fn slots_are_numbered_only_in_a_run_with_several() {
    let notes = |log: &[Event]| -> Vec<String> {
        lanes::lanes(&Film::of(log).frames, Default::default()).into_iter().map(|lane| lane.note).collect()
    };
    let mut log = log();
    assert_eq!(notes(&log), ["", "", ""]);
    let slot = Slot { schedule: "settle-invoices".to_owned(), fire_ms: 2 };
    log.push(event(9, Kind::SlotFired { slot, lock: String::new(), to: vec!["B".to_owned()] }));
    assert_eq!(notes(&log), ["slot 1", "slot 2", "paid: slot 1 · not paid: slot 2"]);
}

#[test]
fn prediction_about_one_run_is_decided_by_that_run() {
    let runs = ["first", "second"].map(|stage| RunData { stage: stage.to_owned(), ..RunData::default() }).to_vec();
    let learned =
        LearnerState { results: [("first".to_owned(), StoredResult::default())].into(), ..LearnerState::default() };
    let is_decided = |run: Option<&str>| {
        let scene = SceneData { runs: runs.clone(), predicted_run: run.map(str::to_owned), ..SceneData::default() };
        learned.is_prediction_decided(&scene)
    };
    assert_eq!([Some("first"), Some("second"), None].map(is_decided), [true, false, false]);
}
