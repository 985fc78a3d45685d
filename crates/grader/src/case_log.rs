//! Records a homework test case as an ordinary event log, so that a failure can be stored, opened and replayed like
//! a run. The log contains only what the grader itself sent, received and read.

use std::collections::{BTreeMap, BTreeSet};

use course::homework::Exercise;
use course::homework::test_case::{ExerciseSettings, TestCase};
use domain::action::Action;
use domain::event::{
    Blame, EndReason, Event, Kind, Param, Problem, ProcessName, ProcessState, Reply, RunKind, Schedule, Source,
    StoreCommand,
};
use domain::ids::{CommandId, Endpoint};
use domain::setup::{Gated, Setup};
use engine::clock;
use engine::run::log::{RunId, new_run_id};
use engine::run::runner::script_hash;
use scenario::{Expect, Homework, Scenario, Step as ScenarioStep};
use serde_json::Value;

use super::graded::Stopwatch;

/// The name of the grader's own database sessions in the event log.
pub const GRADER: &str = "grader";

/// An event log under construction.
pub struct CaseLog {
    id: RunId,
    events: Vec<Event>,
    endpoint: Endpoint,
    lock: String,
    step_count: u32,
    command_count: u32,
    /// The id and send time of each replica's pending command.
    pending_commands: BTreeMap<String, (CommandId, u64)>,
    started_replicas: BTreeSet<String>,
    /// The replica and the name of each session whose opening has been logged.
    sessions: BTreeSet<(String, String)>,
    scenario: Scenario,
    stopwatch: Stopwatch,
}

impl CaseLog {
    pub fn new(
        exercise: &Exercise,
        test_case: &TestCase,
        settings: &ExerciseSettings,
        answer: &str,
        stopwatch: &Stopwatch,
    ) -> CaseLog {
        let scenario = Scenario {
            name: format!("{}-{}", exercise.slug, test_case.name),
            title: format!("{}: {}", exercise.title, test_case.title),
            timed: false,
            setup: Setup {
                strategy: settings.strategy.into(),
                replicas: settings.replicas.iter().map(|name| (*name).to_owned()).collect(),
                gated: Gated::No,
                cron: false,
                ..Setup::default()
            },
            steps: test_case.steps.iter().map(|step| ScenarioStep { span: 0..0, action: step.action() }).collect(),
            expect: Expect::default(),
            homework: Some(Homework {
                exercise: exercise.slug.to_owned(),
                schedule: test_case.name.clone(),
                answer: answer.to_owned(),
            }),
        };
        let mut case_log = CaseLog {
            id: new_run_id(),
            events: Vec::new(),
            endpoint: settings.endpoint,
            lock: settings.lock.to_owned(),
            step_count: 0,
            command_count: 0,
            pending_commands: BTreeMap::new(),
            started_replicas: BTreeSet::new(),
            sessions: BTreeSet::new(),
            scenario,
            stopwatch: stopwatch.clone(),
        };
        let scenario = &case_log.scenario;
        let began = Kind::Began {
            run: case_log.id.clone(),
            name: scenario.name.clone(),
            title: scenario.title.clone(),
            tag: Some(RunKind::Homework.tag(format!("{}/{}", exercise.slug, test_case.name))),
            // Leave the scenario's hash empty. Only stored logs need it, so `finish` computes it.
            script: String::new(),
            wall_ms: chrono::Utc::now().timestamp_millis(),
            setup: Box::new(scenario.setup.clone()),
            // Name the cron job after the lock, because the UI groups a lock's commands by the job's name.
            catalog: vec![Schedule {
                handler: exercise.title.to_owned(),
                ..Schedule::new(settings.lock, "*/5 * * * * *")
            }],
            is_live: Some(false),
        };
        case_log.push_runner_event(began);
        case_log
    }

    /// Renders the test case as a scenario file.
    pub fn steps_as_file(&self) -> String {
        self.scenario.to_toml()
    }

    pub fn answer(&self) -> &str {
        self.scenario.homework.as_ref().map_or("", |homework| &homework.answer)
    }

    /// Returns the sequence number of the latest event.
    pub fn last_seq(&self) -> u64 {
        self.events.len() as u64
    }

    fn push(&mut self, at_us: u64, source: Source, kind: Kind) {
        let seq = self.last_seq() + 1;
        self.events.push(Event { seq, at_us, until_us: None, source, kind });
    }

    fn push_runner_event(&mut self, kind: Kind) {
        self.push(clock::now_us(), Source::Runner, kind)
    }

    fn push_replica_event(&mut self, name: &str, kind: Kind) {
        let source = Source::Replica { name: name.to_owned(), incarnation: 1 };
        self.push(clock::now_us(), source, kind)
    }

    pub fn step_began(&mut self, action: Action) {
        self.step_count += 1;
        let step = self.step_count;
        self.push_runner_event(Kind::StepBegan { step, action });
    }

    /// Whether any command was sent to the store.
    pub fn has_commands(&self) -> bool {
        self.command_count > 0
    }

    pub fn steps_begun(&self) -> usize {
        self.step_count as usize
    }

    pub fn step_ended(&mut self) {
        let step = self.step_count;
        self.push_runner_event(Kind::StepEnded { step, problem: None });
    }

    /// Records that a replica opened a session. `pid` is the store's process that serves it. Repeated calls do nothing.
    pub fn session_opened(&mut self, replica: &str, session: &str, pid: u32) {
        if self.started_replicas.insert(replica.to_owned()) {
            let process = ProcessName::Replica(replica.to_owned());
            self.push_runner_event(Kind::Process { process, pid, incarnation: 1, state: ProcessState::Started });
            self.push_replica_event(replica, Kind::Ready);
        }
        if !self.sessions.insert((replica.to_owned(), session.to_owned())) {
            return;
        }
        let (endpoint, settings) = (self.endpoint, BTreeMap::new());
        self.push_replica_event(replica, Kind::SessionOpened { endpoint, session: session.to_owned(), settings });
    }

    pub fn command_sent(&mut self, replica: &str, name: &str, text: &str, params: Vec<Param>, timeout_ms: u64) {
        self.command_count += 1;
        let command = CommandId(self.command_count);
        self.pending_commands.insert(replica.to_owned(), (command, clock::now_us()));
        let command = StoreCommand {
            command,
            name: name.to_owned().into(),
            to: self.endpoint,
            session: name.to_owned(),
            text: text.to_owned(),
            params,
            timeout_ms,
            binding: None,
        };
        let lock = self.lock.clone();
        self.push_replica_event(replica, Kind::Sent { attempt: None, lock, command });
    }

    /// Records the store's reply to the replica's latest command.
    pub fn command_answered(&mut self, replica: &str, name: &str, reply: Reply) {
        let (command, sent_us) = self.pending_commands.remove(replica).unwrap_or((CommandId(0), clock::now_us()));
        let took_us = clock::now_us().saturating_sub(sent_us);
        if name != GRADER {
            self.stopwatch.add(took_us);
        }
        let lock = self.lock.clone();
        self.push_replica_event(
            replica,
            Kind::Answered { attempt: None, lock, command, name: name.to_owned().into(), reply, took_us },
        )
    }

    /// Records a command that the grader sent on its own connection, for itself or on behalf of a replica.
    pub fn grader_command(&mut self, replica: Option<&str>, text: &str, answer: &str) {
        let kind = Kind::Outsider { to: self.endpoint, text: text.to_owned(), answer: answer.to_owned() };
        match replica {
            Some(name) => self.push_replica_event(name, kind),
            None => self.push_runner_event(kind),
        };
    }

    /// Records what an exercise's model of a bank did with a payment.
    pub fn payment(&mut self, answer: String) {
        self.push_runner_event(Kind::Outsider { to: Endpoint::Bank, text: "pay".to_owned(), answer });
    }

    /// Records a row change. `row` is `None` for a deletion.
    pub fn row_changed(&mut self, table: &str, key: &str, row: Option<&serde_json::Map<String, Value>>) {
        let row = row.map(|row| row.iter().map(|(name, value)| (name.clone(), value.clone())).collect());
        let source = Source::Store(self.endpoint);
        self.push(clock::now_us(), source, Kind::Row { table: table.to_owned(), key: key.to_owned(), row })
    }

    /// Records a change to a Redis key. `value` is `None` if the key was deleted or has expired.
    pub fn key_changed(&mut self, key: &str, value: Option<String>, pttl_ms: i64) {
        let source = Source::Store(self.endpoint);
        self.push(clock::now_us(), source, Kind::Key { key: key.to_owned(), value, pttl_ms })
    }

    /// Appends a rule violation and ends the log. Returns the violation's sequence number and all events.
    pub fn finish_violated(mut self, explanation: &str) -> (u64, Vec<Event>) {
        let text = explanation.to_owned();
        self.push_runner_event(Kind::Trouble { problem: Problem { whose: Blame::Answer, text } });
        (self.last_seq(), self.finish())
    }

    pub fn finish(mut self) -> Vec<Event> {
        if let Some(Event { kind: Kind::Began { script, .. }, .. }) = self.events.first_mut() {
            *script = script_hash(&self.scenario);
        }
        self.push_runner_event(Kind::Ended { why: EndReason::Done });
        self.events
    }
}
