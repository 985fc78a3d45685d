//! Makes frames and journals from what a user's program does: an application's jobs, and the calls to an own lock.

use domain::action::{Call, Direction, Request};
use domain::application::Note;
use domain::event::{CommandName, Event, Kind, Reply, Source};
use domain::ids::{AttemptId, Endpoint};
use domain::machine::TaskState;
use domain::strategy::own::protocol::Loss;

use super::FilmBuilder;
use crate::in_flight::blocks;
use crate::replicas::bank_reply;
use crate::short_text::{self, rounded_span, span};
use crate::{FrameChange, JournalEntry, JournalEntryKind, MessageAnswer, MessageVerb, WireMessage, WorkloadKind};

/// How many entries each of the three lists on an application's card has room for.
const MAX_APPLICATION_ENTRIES: usize = 3;
const MAX_CALL_ENTRIES: usize = 9;

/// Identifies a request by its replica, store, connection and number.
pub(super) type RequestId = (String, Endpoint, u64, u64);

impl FilmBuilder {
    pub(super) fn handle_program_event(&mut self, event: &Event) {
        let name = event.replica().unwrap_or_default();
        match (&event.kind, &event.source) {
            (Kind::AdapterTraffic { connection, nth, direction, text, is_held }, Source::Link { endpoint, .. }) => {
                let id = (name.to_owned(), *endpoint, *connection, *nth);
                let is_stuck = *is_held && blocks(&self.current.faults, name, *endpoint, *direction);
                match direction {
                    Direction::Request => self.handle_store_request(id, short_text::traffic(text), is_stuck),
                    Direction::Reply => self.handle_store_reply(&id, short_text::traffic_reply(text), is_stuck),
                }
            }
            (Kind::Application { note: Note::Output { text } }, Source::Replica { .. }) => {
                let entry =
                    self.journal_entry(JournalEntryKind::Line, short_text::clipped(text, short_text::ENTRY_CHARS));
                self.replica(name).journal.output.push(entry, MAX_APPLICATION_ENTRIES);
            }
            (Kind::Application { note }, _) => self.handle_application_note(note),
            (Kind::Answered { reply: Reply::Adapter { line, .. }, .. } | Kind::AdapterOutput { text: line }, _)
                if Loss::parse(line).is_some() =>
            {
                self.report_loss(name, Loss::parse(line).and_then(|loss| loss.lock));
            }
            (Kind::Answered { name: command, reply, .. }, _) => {
                command.known().into_iter().for_each(|command| self.end_call(name, command, reply));
            }
            (Kind::SlotFired { .. }, _) if self.film.first(|frame| frame.ticks == self.current.ticks).is_none() => {
                self.begin_frame(FrameChange::Due, None, None);
            }
            (kind, _) => kind.attempt().into_iter().for_each(|attempt| self.handle_job_event(attempt, kind)),
        }
    }

    fn report_loss(&mut self, name: &str, lock: Option<String>) {
        if let Some(other) = lock.filter(|lock| lock != self.focus.job()) {
            return self.note_traffic(name, JournalEntryKind::Line, format!("reports {other} as lost"));
        }
        self.note_traffic(name, JournalEntryKind::Line, "reports the lock as lost".into());
        self.begin_frame(FrameChange::ReportsLoss, Some(name), None);
    }

    /// A replica of an application can run several jobs at once.
    fn handle_job_event(&mut self, id: &AttemptId, kind: &Kind) {
        let name = &id.replica;
        let Some(tick) = self.tick_of_attempt(id) else { return };
        let mut process_attempts = self
            .model
            .attempts
            .iter()
            .filter(|(other_id, _)| other_id.replica == *name && other_id.incarnation == id.incarnation);
        let has_running_job = process_attempts.any(|(_, attempt)| attempt.is_inside());
        let is_retry = self.is_retry(id);
        let replica = self.replica(name);
        replica.tick = Some(tick);
        replica.is_running = has_running_job && replica.is_alive();
        match kind {
            Kind::Entered { .. } => {
                replica.is_retry = is_retry;
                replica.path = vec![TaskState::Running];
                self.note_job(
                    name,
                    format!("began tick {}", self.current.tick_name(tick)),
                    is_retry.then_some("retry"),
                );
                self.begin_frame(FrameChange::Starts, Some(name), None);
            }
            Kind::EffectSent { .. } => self.handle_payment_sent(name, None),
            Kind::Finished { outcome, .. } if replica.is_alive() => {
                replica.path.extend(outcome.state());
                match self.has_just_got_reply(name) {
                    true => self.update_last_frame(),
                    false => self.begin_frame(FrameChange::Ends, Some(name), None),
                }
            }
            _ => {}
        }
    }

    pub(super) fn note_payment(&mut self, name: &str, answer: &domain::event::EffectAnswer) {
        if self.film.config.workload == WorkloadKind::Application {
            self.note_job(name, "paid".into(), Some(bank_reply(answer)));
        }
    }

    pub(super) fn note_interruption(&mut self, name: &str, kind: JournalEntryKind, text: &str) {
        let entry = self.journal_entry(kind, text.to_owned());
        match self.film.config.workload {
            WorkloadKind::Jobs => {}
            WorkloadKind::Application => self.replica(name).journal.job.push(entry, MAX_APPLICATION_ENTRIES),
            WorkloadKind::Calls => self.replica(name).journal.traffic.push(entry, MAX_CALL_ENTRIES),
        }
    }

    /// Says for how long a message was stuck, now that the link has let go of it.
    pub(super) fn note_arrival(&mut self, name: &str) {
        let now_ms = self.current.time_ms;
        if let Some(entry) = self.replica(name).journal.traffic.latest(|entry| entry.kind == JournalEntryKind::Stuck) {
            entry.text = format!("stuck for {}", rounded_span(now_ms.abs_diff(entry.time_ms)));
        }
    }

    pub(super) fn begin_call(&mut self, Call { replica, request, lock, .. }: &Call) {
        let lock = lock.as_ref().unwrap_or(&self.default_lock);
        let other_lock = (lock != self.focus.job()).then(|| lock.clone());
        let arguments = match *request {
            Request::Cancel => String::new(),
            _ if other_lock.is_some() => lock.clone(),
            Request::Acquire { lease_ms, wait_ms: 0, .. } | Request::Renew { lease_ms } => {
                format!("lease {}", span(lease_ms))
            }
            Request::Acquire { lease_ms, wait_ms, .. } => format!("{}, wait {}", span(lease_ms), span(wait_ms)),
            Request::Release => String::new(),
        };
        self.replica(replica).has_grant &= *request != Request::Release || other_lock.is_some();
        if *request != Request::Cancel {
            self.replica(replica).journal.other_lock = other_lock;
        }
        // A cancel has no answer of its own: it ends the call above it.
        let kind = if *request == Request::Cancel { JournalEntryKind::Line } else { JournalEntryKind::Call };
        self.note_traffic(replica, kind, format!("{}({arguments})", request.name()));
        self.begin_frame(FrameChange::Calls(request.name()), Some(replica), None);
    }

    fn end_call(&mut self, name: &str, command: CommandName, reply: &Reply) {
        let Some(verb) = MessageVerb::of(command) else { return };
        let (text, answer) = short_text::reply(verb, reply).unwrap_or(("no answer".into(), MessageAnswer::Error));
        let replica = self.replica(name);
        if replica.journal.other_lock.is_none() {
            replica.has_grant = verb != MessageVerb::Release
                && (answer == MessageAnswer::Yes || (answer == MessageAnswer::Error && replica.has_grant));
        }
        if let Some(call) = replica.journal.traffic.latest(|entry| entry.kind == JournalEntryKind::Call) {
            call.result = Some(text);
        }
        self.begin_frame(FrameChange::Returns(command, answer), Some(name), None);
    }

    /// Adds a request to its replica's journal. A command that a call repeats while it waits is counted, and not listed
    /// again.
    fn handle_store_request(&mut self, id: RequestId, text: String, is_stuck: bool) {
        let name = &id.0;
        let may_count_repeats = self.film.config.workload == WorkloadKind::Calls && !is_stuck;
        let entries = self.replica(name).journal.traffic.entries.iter_mut().rev();
        let mut call_entries = entries.take_while(|entry| may_count_repeats && entry.kind == JournalEntryKind::Line);
        if let Some(repeated_entry) = call_entries.find(|entry| entry.text == text) {
            repeated_entry.times += 1;
            let seq = repeated_entry.seq;
            self.unanswered_requests.insert(id, seq);
            return;
        }
        if is_stuck {
            self.note_traffic(name, JournalEntryKind::Stuck, "stuck in the network".into());
        }
        self.note_traffic(name, JournalEntryKind::Line, text.clone());
        if is_stuck {
            self.in_flight.add_stuck(WireMessage::request(name, id.1, short_text::two_lines(&text)));
            self.begin_or_merge_frame(FrameChange::TrafficStuck, name, None);
        }
        self.unanswered_requests.insert(id, self.current.seq);
    }

    /// Adds a reply to the journal entry of its request. An application talks to its store all the time, so only the
    /// replies to a lock's calls get frames.
    fn handle_store_reply(&mut self, id: &RequestId, text: String, is_stuck: bool) {
        let name = &id.0;
        let Some(seq) = self.unanswered_requests.remove(id) else { return };
        let Some(entry) = self.replica(name).journal.traffic.latest(|entry| entry.seq == seq) else { return };
        let is_new = entry.result.replace(text.clone()).is_none_or(|before| before != text);
        let message =
            WireMessage { reply: Some(text), ..WireMessage::request(name, id.1, short_text::two_lines(&entry.text)) };
        if is_stuck {
            self.note_traffic(name, JournalEntryKind::Stuck, "the reply is stuck".into());
            self.in_flight.add_stuck(message);
            self.begin_or_merge_frame(FrameChange::TrafficStuck, name, None);
        } else if is_new && self.film.config.workload == WorkloadKind::Calls {
            self.begin_frame(FrameChange::Traffic, Some(name), Some(message));
        }
    }

    pub(super) fn note_job(&mut self, name: &str, text: String, result: Option<&str>) {
        let entry =
            JournalEntry { result: result.map(str::to_owned), ..self.journal_entry(JournalEntryKind::Line, text) };
        self.replica(name).journal.job.push(entry, MAX_APPLICATION_ENTRIES);
    }

    fn note_traffic(&mut self, name: &str, kind: JournalEntryKind, text: String) {
        let max_entries =
            if self.film.config.workload == WorkloadKind::Calls { MAX_CALL_ENTRIES } else { MAX_APPLICATION_ENTRIES };
        let entry = self.journal_entry(kind, text);
        self.replica(name).journal.traffic.push(entry, max_entries);
    }

    fn journal_entry(&self, kind: JournalEntryKind, text: String) -> JournalEntry {
        JournalEntry { seq: self.current.seq, time_ms: self.current.time_ms, kind, text, result: None, times: 1 }
    }
}
