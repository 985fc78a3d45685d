//! No arrow may say that the store did something that it has not answered. The real machine of each strategy runs
//! against the model of its store, and the store falls silent at each command in turn.

use std::collections::{BTreeSet, VecDeque};

use domain::event::{Kind, WorkEnd};
use domain::ids::{At, Token};
use domain::setup::Setup;
use domain::strategy::ALL;
use domain::test_log::{by, id};
use strategies::{Input, Op, Output, Strategy, Visitor, dispatch};

use super::log::{JOB, slot};
use super::*;

/// A label with one of these words allows for a missing answer.
const ALLOWS_FOR_SILENCE: [&str; 12] = [
    "no answer",
    "no reply",
    "not sent",
    "gave up",
    "failed",
    "no epoch",
    "not acquired",
    "not confirmed",
    "unconfirmed",
    "session lost",
    "fewer than 3",
    "can’t trust",
];
/// A label that begins like this says what the replica, its clock or the bank has done.
const SAYS_NOTHING_OF_THE_STORE: [&str; 15] = [
    "time to",
    "may ask again",
    "may read again",
    "work done",
    "handler",
    "effect",
    "pays, with",
    "left",
    "finished before",
    "grant expired",
    "idle limit reached",
    "sees its lease is over",
    "answered, grant expired",
    "claim lost, claim expired",
    "entered",
];

#[derive(Clone, Copy, PartialEq)]
enum Silence {
    CutWire,
    HeldReply,
    NoConnection,
}

#[derive(Clone)]
struct Case {
    setup: Setup,
    has_rival: bool,
    /// Whether up to three timers fire while the job works, and while the bank thinks.
    is_slow: bool,
    silence: Silence,
    /// The numbers of the commands that get no answer. One that goes to five nodes counts once.
    unanswered: std::ops::Range<usize>,
}

/// One attempt, and the log that its replica would write.
struct Replay<'a, S: Strategy> {
    case: &'a Case,
    attempt: &'static str,
    machine: S,
    store: &'a mut <S::Op as Op>::Store,
    now: At,
    log: TestLog,
    commands: usize,
    waits: usize,
    /// Each reply comes with its command.
    inputs: VecDeque<(Input, Option<domain::event::StoreCommand>)>,
    /// The end of the work or the bank's answer, which waits until nothing else is left to do.
    awaited: Option<Input>,
    is_last_unanswered: bool,
    /// The labels of the arrows that were taken while the latest command was unanswered.
    lit: BTreeSet<&'static str>,
}

impl<'a, S: Strategy> Replay<'a, S> {
    fn new(case: &'a Case, attempt: &'static str, store: &'a mut <S::Op as Op>::Store) -> Self {
        let mut log = TestLog::new(json!(case.setup));
        log.due(1000, attempt, 1).task(1000, attempt, TaskState::Due);
        let token = Token(attempt.to_owned());
        let due = Input::Due { attempt: id(attempt), slot: slot(1), lock: JOB.into(), token, jitter: 7 };
        Replay {
            case,
            attempt,
            machine: S::new(&case.setup, None, attempt),
            store,
            now: At(1000),
            log,
            commands: 0,
            waits: 0,
            inputs: VecDeque::from([(due, None)]),
            awaited: None,
            is_last_unanswered: false,
            lit: BTreeSet::new(),
        }
    }

    fn run_until(&mut self, state: &str) {
        for _ in 0..1000 {
            let (input, command) = self.inputs.pop_front().unwrap_or_else(|| (self.wait(), None));
            if let (Input::Reply { reply, .. }, Some(command)) = (&input, command) {
                self.is_last_unanswered = matches!(reply, Reply::Unknown | Reply::NotSent);
                self.log.answered(self.now.0, self.attempt, command, reply.clone());
            }
            self.feed(input);
            if self.machine.state() == state {
                return;
            }
        }
        panic!("{} never gets to {state}: {:?}", S::info().name, self.machine);
    }

    fn wait(&mut self) -> Input {
        self.waits += 1;
        let timer = self.machine.next_timer();
        if let Some(input) =
            self.awaited.take_if(|_| !self.case.is_slow || timer.is_none() || self.waits.is_multiple_of(4))
        {
            return input;
        }
        self.now = self.now.max(timer.expect("the machine waits for something"));
        Input::Timer
    }

    fn feed(&mut self, input: Input) {
        let from = self.machine.state();
        let outputs = self.machine.on(self.now, input);
        let to = self.machine.state();
        if from != to {
            self.take_arrow(from, to);
        }
        let sends = outputs.iter().any(|output| matches!(output, Output::Send { .. }));
        outputs.into_iter().for_each(|output| self.perform(output));
        self.commands += usize::from(sends);
    }

    fn take_arrow(&mut self, from: &'static str, to: &'static str) {
        let before = self.outline_arrows();
        let fields = json!({ "schedule": JOB, "from": from, "on": "", "to": to });
        self.log.by(self.now.0, self.attempt, "strategy", fields);
        if self.is_last_unanswered {
            self.lit.extend(S::info().on(from, to));
            self.lit.extend(self.outline_arrows().difference(&before));
        }
    }

    /// The labels of the outline's arrows that the stage shows as taken.
    fn outline_arrows(&self) -> BTreeSet<&'static str> {
        let Some(outline) = MachineOutline::of(S::info().name).filter(|_| self.is_last_unanswered) else {
            return BTreeSet::new();
        };
        let path = outline.path(&last(&self.log).replicas[0]);
        let taken = outline.arrows.iter().filter(|(from, _, to)| path.windows(2).any(|two| two == [*from, *to]));
        taken.map(|(_, label, _)| *label).collect()
    }

    fn perform(&mut self, output: Output<S::Op>) {
        let (ms, name) = (self.now.0, self.attempt);
        let attempt = id(name);
        match output {
            Output::Send { command, to, op, .. } => {
                let logged = self.log.sent(ms, name, op.wire().name.as_str(), to);
                let silence = self.case.unanswered.contains(&self.commands).then_some(self.case.silence);
                let reply = match silence {
                    None => op.apply(self.store, self.now),
                    Some(Silence::CutWire) => Reply::Unknown,
                    Some(Silence::HeldReply) => {
                        op.apply(self.store, self.now);
                        Reply::Unknown
                    }
                    Some(Silence::NoConnection) => Reply::NotSent,
                };
                self.inputs.push_back((Input::Reply { command, sent: self.now, reply }, Some(logged)));
                self.now = self.now.plus(10);
            }
            Output::Enter { nodes, .. } => {
                self.log.granted(ms, name, &nodes).entered(ms, name);
                self.inputs.push_back((Input::Entered { attempt: attempt.clone() }, None));
                self.awaited = Some(Input::WorkEnded { attempt, how: WorkEnd::Done });
            }
            Output::Effect { .. } => {
                self.log.paying(ms, name, 1);
                self.inputs.push_back((Input::EffectSent { attempt: attempt.clone() }, None));
                self.awaited = Some(Input::EffectAnswered { attempt, answer: EffectAnswer::Accepted });
            }
            Output::Leave { why, .. } => {
                self.log.add(ms, by(name), Kind::Left { attempt: attempt.clone(), lock: JOB.into(), why: why.into() });
                self.inputs.push_back((Input::Left { attempt }, None));
            }
            _ => {}
        }
    }
}

impl Visitor for &Case {
    /// The labels that were lit without an answer, and the number of commands.
    type Out = (BTreeSet<&'static str>, usize);

    fn visit<S: Strategy>(self, _: Option<&'static str>) -> Self::Out {
        let mut store = Default::default();
        if self.has_rival {
            let healthy = Case { unanswered: 0..0, ..self.clone() };
            Replay::<S>::new(&healthy, "B.1.1", &mut store).run_until("working");
        }
        let mut replay = Replay::<S>::new(self, "A.1.1", &mut store);
        replay.run_until("idle");
        (replay.lit, replay.commands)
    }
}

fn lit_without_answer(strategy: &str) -> BTreeSet<&'static str> {
    let plain = Setup { strategy: strategy.into(), ..Setup::default() };
    let busy = Setup { renew: true, acquire_timeout_ms: 500, guard: vec![Guard::CurrentEpoch], ..plain.clone() };
    let mut lit = BTreeSet::new();
    for setup in [plain, busy] {
        for (has_rival, is_slow) in [(false, false), (false, true), (true, false)] {
            for silence in [Silence::CutWire, Silence::HeldReply, Silence::NoConnection] {
                let healthy = Case { setup: setup.clone(), has_rival, is_slow, silence, unanswered: 0..0 };
                let (_, commands) = dispatch(&setup.strategy, &healthy).unwrap();
                for unanswered in (0..commands).flat_map(|first| [first..first + 1, first..usize::MAX]) {
                    lit.extend(dispatch(&setup.strategy, &Case { unanswered, ..healthy.clone() }).unwrap().0);
                }
            }
        }
    }
    lit
}

#[test]
fn no_arrow_of_any_strategy_claims_what_the_store_has_not_answered() {
    let mut false_claims = Vec::new();
    for info in ALL.iter().filter(|info| !info.uses.is_empty()) {
        let lit = lit_without_answer(info.name);
        assert!(lit.len() > 1, "{}: {lit:?}", info.name);
        for label in lit {
            let is_true = ALLOWS_FOR_SILENCE.iter().any(|words| label.contains(words))
                || SAYS_NOTHING_OF_THE_STORE.iter().any(|words| label.starts_with(words));
            false_claims.extend((!is_true).then(|| format!("{}: {label}", info.name)));
        }
    }
    assert!(false_claims.is_empty(), "{false_claims:#?}");
}

/// A pays, and gets these replies to its release.
fn releases(strategy: &str, replies: &[Reply]) -> TestLog {
    let mut log = under(strategy);
    let enter = |log: &mut TestLog, ms, to: &str| {
        log.by(ms, "A.1.1", "strategy", json!({ "schedule": JOB, "from": "", "on": "", "to": to }));
    };
    log.holds(10, "A.1.1", 1).paying(20, "A.1.1", 1).settled(20, "A.1.1", 1, EffectAnswer::Accepted);
    ["acquiring", "working", "effect sent", "releasing"].into_iter().for_each(|to| enter(&mut log, 30, to));
    log.left(30, "A.1.1");
    for reply in replies {
        log.command(40, "A.1.1", "release", reply.clone());
    }
    enter(&mut log, 50, "idle");
    log.task(50, "A.1.1", TaskState::Executed).finished(50, "A.1.1", 1, Outcome::Executed);
    log
}

fn state_of_a(log: &TestLog) -> &'static str {
    film(log).config.outline().unwrap().path(&last(log).replicas[0]).pop().unwrap()
}

#[test]
fn an_unanswered_commit_leaves_the_row_held() {
    let remark = "Postgres still holds the row, and has not confirmed A’s COMMIT.";
    let log = releases("pg-row-lock", &[Reply::Unknown]);
    assert_eq!(state_of_a(&log), "Sent");
    assert!(last(&log).caption.ends_with(remark), "{}", last(&log).caption);
    assert!(film(&log).outcome_sentence(&log.results()[0]).ends_with(remark));

    let mut arrived = releases("pg-row-lock", &[Reply::Unknown]);
    arrived.store_reports(60, LockState::Free, None);
    let answered = releases("pg-row-lock", &[Reply::Rows { affected: 0, row: Vec::new() }]);
    assert_eq!([&arrived, &answered].map(state_of_a), ["Sent", "Done"]);
    for log in [arrived, answered] {
        assert_eq!(film(&log).outcome_sentence(&log.results()[0]), "A paid on time, and nobody paid again.");
    }
}

#[test]
fn a_quorum_lock_is_released_when_a_majority_has_answered() {
    for (answers, state) in [(2, "Sent"), (3, "Done")] {
        let mut replies = vec![Reply::Redis(Param::Int(1)); answers];
        replies.resize(5, Reply::Unknown);
        assert_eq!(state_of_a(&releases("redlock", &replies)), state);
    }
}

#[test]
fn a_row_that_postgres_frees_by_itself_was_not_released() {
    let mut log = under("pg-row-lock");
    log.holds(10, "A.1.1", 1).left(20, "A.1.1");
    log.fault(30, &json!({ "fault_kind": "cut", "replica": "A", "endpoint": "postgres" }));
    let commit = log.sent(40, "A.1.1", "release", Endpoint::Postgres);
    log.answered(240, "A.1.1", commit, Reply::Unknown).store_reports(9000, LockState::Free, None);
    let StoreSnapshot { path, lost_session, .. } = last(&log).store;
    assert_eq!((path, lost_session), (Vec::new(), Some("A".to_owned())));
}
