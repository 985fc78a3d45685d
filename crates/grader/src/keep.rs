//! Grades exercise `keep`. A violation is recorded as an event log, which can be opened and stepped through like a run.
//!
//! The log comes from a state-space search, not from real processes, and its title says so.

use course::homework::keep::search::{self, ModelTrace, search};
use course::homework::keep::state::{
    CallState, HolderPhase, LEASE, LockRow, ModelState, ModelTransition, StoreReply, Timer,
};
use course::homework::keep::table::TransitionTable;
use course::homework::{Graded, keep};
use domain::event::{
    Blame, CommandName, EndReason, Event, Kind, Param, Problem, ProcessName, ProcessState, Reply, RunKind, Schedule,
    Source, StoreCommand,
};
use domain::ids::{AttemptId, CommandId, Endpoint, Slot, Token};
use domain::machine::{LockState, Outcome, TaskState};
use domain::setup::{Gated, Setup};
use engine::run::log::new_run_id;

const SCHEDULE: &str = "settle-invoices";
const SECOND_US: u64 = 1_000_000;
/// The gap between the log timestamps of two state transitions within the same simulated second.
const TRANSITION_GAP_US: u64 = 40_000;

pub(super) fn grade(text: &str) -> Graded {
    let mut graded = keep::grade(text);
    if let (Graded::Failed(failure), Ok(table)) = (&mut graded, TransitionTable::read(text))
        && let search::SearchOutcome::Violation(_, trace) = search(&table)
    {
        let title =
            format!("Exercise “Keep it, or let go”: {} (a counterexample from the model checker)", failure.title);
        failure.evidence = CounterexampleLog::build(&table, &trace, title, &failure.test_case, &failure.why);
        // Point at the violation, which is the second to last event. Sequence numbers start at 1.
        failure.at = failure.evidence.len() as u64 - 1;
    }
    graded
}

/// An event log under construction.
struct CounterexampleLog {
    events: Vec<Event>,
    at_us: u64,
    command_count: u64,
    /// The last command: its id, its name, and when it was sent.
    last_command: (CommandId, CommandName, u64),
}

impl CounterexampleLog {
    fn build(table: &TransitionTable, trace: &ModelTrace, title: String, test_case: &str, why: &str) -> Vec<Event> {
        let mut log = CounterexampleLog {
            events: Vec::new(),
            at_us: SECOND_US,
            command_count: 0,
            last_command: (CommandId(0), CommandName::Acquire, 0),
        };
        log.log_run_start(table, title, test_case);
        let (mut before, mut index_in_second) = (ModelState::start(), 0);
        for (transition, state) in trace {
            index_in_second = if state.now == before.now { index_in_second + 1 } else { 0 };
            log.at_us = (u64::from(state.now) + 1) * SECOND_US + index_in_second * TRANSITION_GAP_US;
            log.log_transition(*transition, &before, state);
            before = *state;
        }
        let problem = Problem { whose: Blame::Answer, text: why.to_owned() };
        log.push(Source::Runner, Kind::Trouble { problem });
        log.push(Source::Runner, Kind::Ended { why: EndReason::Done });
        log.events
    }

    fn push(&mut self, source: Source, kind: Kind) {
        let seq = self.events.len() as u64 + 1;
        self.events.push(Event { seq, at_us: self.at_us, until_us: None, source, kind });
        // Keep timestamps strictly increasing, because the UI sorts events by time.
        self.at_us += 1;
    }

    fn push_replica_event(&mut self, name: &str, kind: Kind) {
        self.push(Source::Replica { name: name.to_owned(), incarnation: 1 }, kind);
    }

    fn log_run_start(&mut self, table: &TransitionTable, title: String, test_case: &str) {
        let ms = |seconds: u8| u64::from(seconds) * SECOND_US / 1000;
        let setup = Setup {
            strategy: "pg-lease".into(),
            lease_ms: ms(LEASE),
            margin_ms: ms(table.margin),
            store_timeout_ms: ms(table.timeout),
            renew: true,
            cron: false,
            gated: Gated::No,
            ..Setup::default()
        };
        let schedule_info = Schedule::new(SCHEDULE, "*/5 * * * * *");
        let began = Kind::Began {
            run: new_run_id(),
            name: "keep-searched".to_owned(),
            title,
            tag: Some(RunKind::Homework.tag(format!("keep/{test_case}"))),
            script: String::new(),
            wall_ms: chrono::Utc::now().timestamp_millis(),
            setup: Box::new(setup),
            catalog: vec![schedule_info],
            is_live: Some(false),
        };
        self.push(Source::Runner, began);
        for name in ["A", "B"] {
            let process = ProcessName::Replica(name.to_owned());
            let started = Kind::Process { process, pid: 0, incarnation: 1, state: ProcessState::Started };
            self.push(Source::Runner, started);
            self.push_replica_event(name, Kind::Ready);
        }
        self.begin_attempt("A");
        self.log_command("A", CommandName::Acquire);
    }

    fn log_transition(&mut self, transition: ModelTransition, before: &ModelState, state: &ModelState) {
        match transition {
            ModelTransition::SecondPasses
                if before.row == LockRow::HeldByA && before.now < before.expires && state.now >= state.expires =>
            {
                self.log_lock_state(LockState::Expired, None, None);
            }
            ModelTransition::SecondPasses => {}
            ModelTransition::RequestArrives(StoreReply::Ok) => self.log_grant("A", 1, state),
            ModelTransition::LateRenewalArrives if state.row == LockRow::HeldByA && state.expires != before.expires => {
                self.log_grant("A", 1, state)
            }
            ModelTransition::RequestArrives(_) | ModelTransition::LateRenewalArrives => {}
            ModelTransition::RowDeleted => {
                let text = format!("delete from locks where name = '{SCHEDULE}'");
                let answer = "DELETE 1".to_owned();
                self.push(Source::Runner, Kind::Outsider { to: Endpoint::Postgres, text, answer });
                self.log_lock_state(LockState::Free, None, None);
            }
            ModelTransition::BTakesOver => {
                self.begin_attempt("B");
                self.log_command("B", CommandName::Acquire);
                self.log_grant("B", 2, state);
                self.log_reply("B", grant_reply(2));
                let until_us = self.at_us + u64::from(LEASE) * SECOND_US;
                self.log_entry("B", 2, until_us);
            }
            ModelTransition::ReplyArrives(answer) => {
                let epoch = if before.a == HolderPhase::Asking { Some(1) } else { None };
                self.log_reply("A", logged_reply(answer, epoch));
            }
            ModelTransition::GrantArrivesTooLate => {
                self.log_reply("A", grant_reply(1));
                self.log_task_state("A", TaskState::Acquiring, TaskState::Skipped);
                self.log_finish("A", Outcome::Skipped, "its grant came too late");
            }
            ModelTransition::TimerFires(Timer::Timeout) => self.log_reply("A", Reply::Unknown),
            ModelTransition::TimerFires(Timer::Deadline | Timer::RenewDue) => {}
        }
        self.log_replica_a(transition, before, state);
    }

    /// Logs what replica A did in one search step, by comparing the states before and after the step.
    fn log_replica_a(&mut self, transition: ModelTransition, before: &ModelState, state: &ModelState) {
        let trusted_until_us = (u64::from(state.deadline) + 1) * SECOND_US;
        if before.a == HolderPhase::Asking && state.is_a_inside() {
            return self.log_entry("A", 1, trusted_until_us);
        }
        if before.is_a_inside() && state.is_a_inside() && state.deadline != before.deadline {
            self.push_replica_event("A", Kind::Extended { attempt: attempt("A"), trusted_until_us });
        }
        let is_same_call = (before.a, before.call, before.sent) == (state.a, state.call, state.sent);
        if state.a == HolderPhase::Renewing && state.call == CallState::RequestInFlight && !is_same_call {
            self.log_command("A", CommandName::Renew);
        }
        if before.is_a_inside() && state.a == HolderPhase::Stopped {
            let why = match transition {
                ModelTransition::TimerFires(Timer::Deadline) => "its deadline is reached",
                ModelTransition::TimerFires(Timer::RenewDue) => "a renewal was due",
                ModelTransition::TimerFires(Timer::Timeout) => "its call timed out",
                _ => "the answer to its renewal",
            };
            self.push_replica_event("A", Kind::StopAsked { attempt: attempt("A") });
            self.push_replica_event(
                "A",
                Kind::Left { attempt: attempt("A"), lock: SCHEDULE.to_owned(), why: why.to_owned().into() },
            );
            self.log_task_state("A", TaskState::Running, TaskState::Lost);
            self.log_finish("A", Outcome::Lost, why);
        }
    }

    fn begin_attempt(&mut self, name: &str) {
        let lock = SCHEDULE.to_owned();
        self.push_replica_event(name, Kind::SlotDue { attempt: attempt(name), slot: slot(), lock, by_timer: false });
        self.log_task_state(name, TaskState::Due, TaskState::Acquiring);
    }

    fn log_command(&mut self, name: &str, command_name: CommandName) {
        self.command_count += 1;
        self.last_command = (CommandId(self.command_count as _), command_name, self.at_us);
        let command = StoreCommand {
            command: self.last_command.0,
            name: command_name.into(),
            to: Endpoint::Postgres,
            session: format!("{SCHEDULE}/lock"),
            text: format!("{command_name}, for {LEASE} seconds"),
            params: Vec::new(),
            timeout_ms: 0,
            binding: None,
        };
        self.push_replica_event(name, Kind::Sent { attempt: Some(attempt(name)), lock: SCHEDULE.to_owned(), command });
    }

    fn log_reply(&mut self, name: &str, reply: Reply) {
        let (command, command_name, sent_us) = self.last_command;
        let took_us = self.at_us.saturating_sub(sent_us);
        let (attempt, lock, logged_name) = (Some(attempt(name)), SCHEDULE.to_owned(), command_name.into());
        self.push_replica_event(name, Kind::Answered { attempt, lock, command, name: logged_name, reply, took_us });
    }

    fn log_entry(&mut self, name: &str, epoch: u64, trusted_until_us: u64) {
        let lock = SCHEDULE.to_owned();
        let granted = Kind::Granted {
            attempt: attempt(name),
            lock: lock.clone(),
            token: token(name),
            epoch: Some(epoch),
            trusted_until_us: Some(trusted_until_us),
            nodes: vec![Endpoint::Postgres],
        };
        self.push_replica_event(name, granted);
        self.log_task_state(name, TaskState::Acquiring, TaskState::Running);
        self.push_replica_event(name, Kind::Entered { attempt: attempt(name), lock, epoch: Some(epoch) });
    }

    fn log_task_state(&mut self, name: &str, from: TaskState, to: TaskState) {
        self.push_replica_event(name, Kind::Task { attempt: attempt(name), from, to });
    }

    fn log_finish(&mut self, name: &str, outcome: Outcome, why: &str) {
        self.push_replica_event(
            name,
            Kind::Finished { attempt: attempt(name), slot: slot(), outcome, why: why.to_owned().into() },
        );
    }

    /// Records that the store granted or extended the lock.
    fn log_grant(&mut self, name: &str, epoch: u64, state: &ModelState) {
        let seconds_left = match name {
            "A" => i64::from(state.expires) - i64::from(state.now),
            _ => i64::from(LEASE),
        };
        self.log_lock_state(LockState::Held, Some((name, epoch)), Some(seconds_left * (SECOND_US / 1000) as i64));
    }

    /// Records the lock's state in the store.
    fn log_lock_state(&mut self, state: LockState, holder: Option<(&str, u64)>, ttl_ms: Option<i64>) {
        let (token, owner) = (holder.map(|(name, _)| token(name)), holder.map(|(name, _)| attempt(name)));
        let (lock, epoch) = (SCHEDULE.to_owned(), holder.map(|(_, epoch)| epoch));
        let report = Kind::StoreSays { lock, state, token, owner, epoch, ttl_ms };
        self.push(Source::Store(Endpoint::Postgres), report);
    }
}

fn attempt(name: &str) -> AttemptId {
    AttemptId { replica: name.to_owned(), incarnation: 1, n: 1 }
}

fn slot() -> Slot {
    Slot { schedule: SCHEDULE.to_owned(), fire_ms: 0 }
}

fn token(name: &str) -> Token {
    Token(name.to_lowercase())
}

fn grant_reply(epoch: i64) -> Reply {
    Reply::Rows { affected: 1, row: vec![Param::Int(epoch)] }
}

fn logged_reply(answer: StoreReply, epoch: Option<i64>) -> Reply {
    match answer {
        StoreReply::Ok => Reply::Rows { affected: 1, row: epoch.map(Param::Int).into_iter().collect() },
        StoreReply::Zero => Reply::Rows { affected: 0, row: Vec::new() },
        StoreReply::Error => Reply::Refused { code: "error".to_owned(), message: "nothing was changed".to_owned() },
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use engine::run::export::judged;

    fn failed(text: &str) -> (String, Vec<Arc<Event>>, u64) {
        match grade(text) {
            Graded::Failed(failure) => {
                (failure.reason.clone(), failure.evidence.into_iter().map(Arc::new).collect(), failure.at)
            }
            other => panic!("{text}\n{other:?}"),
        }
    }

    #[test]
    fn the_judge_confirms_the_violation_in_the_log() {
        let model = keep::EXERCISE.model;
        for (from, to, reason, overlaps) in [
            ("margin = 1", "margin = 0", "both inside", 1),
            ("timeout = \"Holding\"", "timeout = \"Holding+\"", "both inside", 1),
            ("\"sent\"", "\"answered\"", "both inside", 1),
            ("zero = \"Stopped\"", "zero = \"Holding\"", "went on after \"not yours\"", 0),
            ("ok = \"Holding+\"", "ok = \"Holding\"", "let go without trouble", 0),
            ("margin = 1", "margin = 6", "let go without trouble", 0),
        ] {
            let text = model.replacen(from, to, 1);
            assert_ne!(text, model);
            let (found, events, at) = failed(&text);
            assert_eq!(found, reason, "{from}");
            assert!(events.iter().zip(1..).all(|(event, seq)| event.seq == seq));
            assert!(events.windows(2).all(|pair| pair[0].at_us < pair[1].at_us), "events are in order of time");
            assert!(matches!(events[at as usize - 1].kind, Kind::Trouble { .. }));
            let verdict = judged(&events);
            assert_eq!(verdict.overlaps.len(), overlaps, "{from}: {:?}", verdict.overlaps);
            let left = events.iter().any(|event| matches!(event.kind, Kind::Left { .. }));
            assert_eq!(left, reason.starts_with("let go") && to != "margin = 6", "{from}");
        }
        let sent = events_named(&failed(keep::EXERCISE.starter).1);
        assert_eq!(sent, ["acquire", "renew"], "{sent:?}");
    }

    fn events_named(events: &[Arc<Event>]) -> Vec<String> {
        let name = |event: &Arc<Event>| match &event.kind {
            Kind::Sent { command, .. } => Some(command.name.to_string()),
            _ => None,
        };
        events.iter().filter_map(name).collect()
    }
}
