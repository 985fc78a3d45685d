//! Reads a log into a transcript, in one pass.

use std::collections::BTreeMap;

use domain::action::{Action, Direction, NodeAction, Request, Wait};
use domain::event::{Event, Fault, Kind, ProcessName, Reply, Source};
use domain::ids::Endpoint;
use domain::strategy::own;
use domain::strategy::own::protocol::{self, AdapterReply};

use super::{
    AdapterProcess, CallAnswer, Death, FaultKind, InjectedFault, LinkFault, LinkState, LockCall, LossReport,
    MAX_LAG_US, NEVER, OutputLine, StoreMessage, Transcript, micros,
};

impl Transcript {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Transcript {
        let mut events: Vec<&Event> = events.into_iter().filter(|event| event.at_us < NEVER).collect();
        events.sort_by(|one, other| one.order().cmp(&other.order()));
        let mut reader = TranscriptReader::default();
        for event in events {
            if reader.transcript.is_cut_short {
                break;
            }
            reader.read(event);
        }
        reader.end_open_faults(NEVER, |_| true);
        reader.transcript
    }
}

/// The transcript so far, and whatever has begun in the log but has not ended yet.
#[derive(Default)]
struct TranscriptReader<'a> {
    transcript: Transcript,
    current_processes: BTreeMap<&'a str, CurrentProcess<'a>>,
    /// The faults of links that have not ended.
    open_faults: Vec<OpenLinkFault<'a>>,
    /// The step that is in progress, and when it began.
    current_step: Option<(&'a Action, u64)>,
}

/// The current process of a replica.
#[derive(Default)]
struct CurrentProcess<'a> {
    process: usize,
    /// The index of the unanswered call.
    open_call: Option<usize>,
    /// For each name, the index of its latest acquire, and whether the process believes that it holds the lock.
    latest_acquires: BTreeMap<&'a str, (usize, bool)>,
    /// The index of each unanswered request, by connection and number.
    unanswered_requests: BTreeMap<(u64, u64), usize>,
}

struct OpenLinkFault<'a> {
    /// `None` for errors that last, because the log has only their steps.
    fault: Option<u32>,
    replica: &'a str,
    endpoint: Endpoint,
    state: LinkState,
    /// `None` as long as the fault cannot have caught anything.
    from_us: Option<u64>,
    has_held_message: bool,
}

impl<'a> TranscriptReader<'a> {
    fn read(&mut self, event: &'a Event) {
        let at_us = event.at_us;
        let replica = event.replica().unwrap_or_default();
        match &event.kind {
            Kind::Began { setup, .. } => {
                let profile = setup.profile(&setup.strategy);
                self.transcript.supports_several_locks = profile.is_some_and(|profile| profile.several_locks);
            }
            Kind::StepBegan { action, .. } => self.begin_step(action, at_us),
            Kind::StepEnded { .. } => self.end_step(at_us),
            Kind::FaultBegan { fault, what } => self.begin_fault(*fault, what, event),
            Kind::FaultEnded { fault, .. } => {
                self.end_open_faults(at_us, |open_fault| open_fault.fault == Some(*fault))
            }
            Kind::Sent { attempt: None, lock, command } if own::is_session(&command.session) => {
                self.note_lag(self.current_step.map_or(at_us, |(_, began_us)| began_us), at_us);
                match serde_json::from_str(&command.text) {
                    Ok(Request::Cancel) => self.note_cancellation(replica, at_us),
                    Ok(request) => self.begin_call(replica, lock, request, event),
                    Err(_) => {}
                }
            }
            Kind::Answered { attempt: None, name, reply: Reply::Adapter { line, valid_until }, .. } => {
                let reply = AdapterReply::parse(name.as_str(), line).unwrap_or_default();
                let valid_until_us = valid_until.map(|at| micros(at.0));
                self.end_call(replica, CallAnswer { seq: event.seq, at_us, line: line.clone(), reply, valid_until_us });
            }
            Kind::AdapterOutput { .. } if event.source == Source::Runner => self.transcript.omits_messages = true,
            Kind::AdapterOutput { text } => self.read_output(replica, text, event),
            Kind::AdapterFailed { name, hangs: false, .. } => {
                self.adapter_process(name).death.get_or_insert(Death { seq: event.seq, at_us, is_crash: true });
            }
            Kind::AdapterTraffic { .. } => self.read_traffic(event),
            _ => {}
        }
    }

    fn current_process(&mut self, replica: &'a str) -> &mut CurrentProcess<'a> {
        let processes = &mut self.transcript.processes;
        self.current_processes.entry(replica).or_insert_with(|| {
            processes.push(AdapterProcess::default());
            CurrentProcess { process: processes.len() - 1, ..CurrentProcess::default() }
        })
    }

    fn adapter_process(&mut self, replica: &'a str) -> &mut AdapterProcess {
        let index = self.current_process(replica).process;
        &mut self.transcript.processes[index]
    }

    fn note_lag(&mut self, due_us: u64, at_us: u64) {
        if at_us > due_us + MAX_LAG_US {
            self.transcript.lags.add(due_us, at_us);
        }
    }

    fn note_fault_time(&mut self, replica: &str, from_us: u64, until_us: u64) {
        self.transcript.fault_times.entry(replica.to_owned()).or_default().add(from_us, until_us);
    }

    fn note_injected_fault(&mut self, kind: FaultKind, replica: &str, at_us: u64, message: Option<usize>) {
        self.transcript.injected_faults.push(InjectedFault { kind, replica: replica.to_owned(), at_us, message });
    }

    fn begin_step(&mut self, action: &'a Action, at_us: u64) {
        self.current_step = Some((action, at_us));
        match action {
            Action::Node(NodeAction::ScriptFlush(_)) => {
                self.transcript.script_flushes.add(at_us, at_us);
                self.note_injected_fault(FaultKind::ScriptsForgotten, "", at_us, None);
            }
            Action::Heal { links, drop: true } => {
                links.replica.iter().for_each(|name| self.note_connection_reset(name, at_us))
            }
            Action::ErrorReply { links, lasts: true, .. } => {
                for replica in &links.replica {
                    for &endpoint in &links.endpoint {
                        let state = LinkState::Failing;
                        self.open_faults.push(OpenLinkFault {
                            fault: None,
                            replica,
                            endpoint,
                            state,
                            from_us: None,
                            has_held_message: false,
                        });
                    }
                }
            }
            Action::Start(names) => {
                for name in names {
                    if self.adapter_process(name).death.is_some() {
                        self.current_processes.remove(name.as_str());
                    }
                }
            }
            Action::Call(_)
            | Action::Wait(_)
            | Action::Assert(_)
            | Action::Kill(_)
            | Action::Cut(_)
            | Action::Delay { .. }
            | Action::Heal { .. }
            | Action::Hold { .. }
            | Action::ErrorReply { .. }
            | Action::LetGo { .. } => {}
            _ => self.transcript.is_cut_short = true,
        }
    }

    fn end_step(&mut self, at_us: u64) {
        self.transcript.end_us = at_us;
        match self.current_step.take() {
            Some((Action::Wait(Wait::Ms(ms)), began_us)) => self.note_lag(began_us + micros(*ms), at_us),
            Some((Action::LetGo { links, what: None }, _)) => {
                let links = links.each();
                self.end_open_faults(at_us, |open_fault| {
                    open_fault.state == LinkState::Failing
                        && links.contains(&(open_fault.replica.to_owned(), open_fault.endpoint))
                });
            }
            _ => {}
        }
    }

    fn note_connection_reset(&mut self, replica: &'a str, at_us: u64) {
        self.adapter_process(replica).resets.add(at_us, at_us);
        self.note_fault_time(replica, at_us, at_us);
        // A script cuts a link for a moment in order to reset it.
        let injected_faults = &mut self.transcript.injected_faults;
        injected_faults.pop_if(|injected| {
            injected.kind == FaultKind::Cut && injected.replica == replica && at_us < injected.at_us + MAX_LAG_US
        });
        self.note_injected_fault(FaultKind::Reset, replica, at_us, None);
    }

    fn begin_fault(&mut self, fault: u32, what: &'a Fault, event: &Event) {
        let at_us = event.at_us;
        // A fault may act before it is logged.
        let requested_us = match self.current_step {
            Some((Action::Kill(_) | Action::Cut(_) | Action::Hold { .. } | Action::Delay { .. }, began_us)) => began_us,
            _ => at_us,
        };
        let open_fault = |replica, endpoint, state, from_us| OpenLinkFault {
            fault: Some(fault),
            replica,
            endpoint,
            state,
            from_us,
            has_held_message: false,
        };
        match what {
            Fault::Cut { replica, endpoint } => {
                if !self.has_open_fault(replica, LinkState::Cut) {
                    self.note_injected_fault(FaultKind::Cut, replica, at_us, None);
                }
                self.open_faults.push(open_fault(replica.as_str(), *endpoint, LinkState::Cut, Some(requested_us)));
            }
            Fault::Hold { replica, endpoint, direction } => {
                // A hold also catches a request that is already under way, and the log does not mark that one.
                let is_busy =
                    self.transcript.omits_messages || !self.current_process(replica).unanswered_requests.is_empty();
                self.open_faults.push(open_fault(
                    replica.as_str(),
                    *endpoint,
                    LinkState::Holding(*direction),
                    is_busy.then_some(requested_us),
                ));
            }
            Fault::Delay { replica, endpoint, ms, jitter_ms } => {
                let state = LinkState::Slow { round_trip_us: 2 * (micros(*ms) + micros(*jitter_ms)) };
                if !self.has_open_fault(replica, state) {
                    self.note_injected_fault(FaultKind::SlowLink, replica, at_us, None);
                }
                self.open_faults.push(open_fault(replica.as_str(), *endpoint, state, Some(requested_us)));
            }
            Fault::ErrorReply { replica, endpoint, .. } => {
                for open_fault in &mut self.open_faults {
                    if open_fault.state == LinkState::Failing
                        && open_fault.replica == replica
                        && open_fault.endpoint == *endpoint
                    {
                        open_fault.from_us.get_or_insert(at_us);
                    }
                }
                self.adapter_process(replica).error_replies.add(at_us, at_us);
                self.note_fault_time(replica, at_us, at_us);
                let mut messages = self.transcript.messages.iter();
                let struck_message =
                    messages.rposition(|message| message.replica == *replica && message.to == *endpoint);
                self.note_injected_fault(FaultKind::ErrorReply, replica, at_us, struck_message);
            }
            Fault::Kill { process: ProcessName::Replica(replica) } => {
                self.adapter_process(replica).death.get_or_insert(Death {
                    seq: event.seq,
                    at_us: requested_us,
                    is_crash: false,
                });
                self.note_injected_fault(FaultKind::Kill, replica, at_us, None);
            }
            _ => {}
        }
    }

    fn has_open_fault(&self, replica: &str, state: LinkState) -> bool {
        self.open_faults.iter().any(|open_fault| open_fault.replica == replica && open_fault.state == state)
    }

    fn end_open_faults(&mut self, at_us: u64, has_ended: impl Fn(&OpenLinkFault) -> bool) {
        let ended: Vec<OpenLinkFault> = self.open_faults.extract_if(.., |open_fault| has_ended(open_fault)).collect();
        for OpenLinkFault { replica, endpoint, state, from_us, .. } in ended {
            let Some(from_us) = from_us else { continue };
            let until_us = match state {
                // What is under way keeps its delay.
                LinkState::Slow { round_trip_us } => NEVER.min(at_us + round_trip_us),
                _ => at_us,
            };
            if state == LinkState::Failing {
                self.adapter_process(replica).error_replies.add(from_us, until_us);
            }
            self.note_fault_time(replica, from_us, until_us);
            self.transcript.link_faults.push(LinkFault {
                replica: replica.to_owned(),
                endpoint,
                state,
                from_us,
                until_us,
            });
        }
    }

    fn note_cancellation(&mut self, replica: &'a str, at_us: u64) {
        let Some(index) = self.current_process(replica).open_call else { return };
        self.transcript.calls[index].was_cancelled = true;
        // A client may close its connection to cancel, which concerns its other locks too.
        self.note_fault_time(replica, at_us, at_us);
        self.note_injected_fault(FaultKind::Cancel, replica, at_us, None);
    }

    fn begin_call(&mut self, replica: &'a str, lock: &'a str, request: Request, event: &Event) {
        let index = self.transcript.calls.len();
        let current = self.current_process(replica);
        current.open_call = Some(index);
        match request {
            Request::Acquire { .. } => _ = current.latest_acquires.insert(lock, (index, false)),
            Request::Release => _ = current.latest_acquires.entry(lock).and_modify(|(_, holds)| *holds = false),
            Request::Renew { .. } | Request::Cancel => {}
        }
        let process = current.process;
        self.transcript.processes[process].calls.push(index);
        self.transcript.locks.insert(lock.to_owned());
        self.transcript.calls.push(LockCall {
            replica: replica.to_owned(),
            process,
            lock: lock.to_owned(),
            request,
            seq: event.seq,
            sent_us: event.at_us,
            answer: None,
            was_cancelled: false,
            messages: Vec::new(),
        });
    }

    fn end_call(&mut self, replica: &str, answer: CallAnswer) {
        let Some(current) = self.current_processes.get_mut(replica) else { return };
        let Some(index) = current.open_call.take() else { return };
        let call = &mut self.transcript.calls[index];
        if let Some((_, holds)) = current.latest_acquires.get_mut(call.lock.as_str()).filter(|_| call.is_acquire()) {
            *holds = answer.reply.success == Some(true);
        }
        call.answer = Some(answer);
    }

    /// A loss without a name means all that the process holds or asks for, or else the lock that it asked for last.
    fn read_output(&mut self, replica: &'a str, text: &str, event: &Event) {
        let Some(loss) = protocol::Loss::parse(text) else {
            let line =
                OutputLine { replica: replica.to_owned(), seq: event.seq, at_us: event.at_us, text: text.to_owned() };
            return self.transcript.output.push(line);
        };
        let CurrentProcess { latest_acquires, open_call, .. } = self.current_process(replica);
        let mut lost: Vec<&(usize, bool)> = match &loss.lock {
            Some(lock) => latest_acquires.get(lock.as_str()).into_iter().collect(),
            None => latest_acquires.values().filter(|(index, holds)| *holds || *open_call == Some(*index)).collect(),
        };
        if lost.is_empty() && loss.lock.is_none() {
            lost.extend(latest_acquires.values().max());
        }
        let losses: Vec<LossReport> = lost
            .iter()
            .map(|(acquire, _)| LossReport { acquire: *acquire, seq: event.seq, at_us: event.at_us })
            .collect();
        self.transcript.losses.extend(losses);
    }

    fn read_traffic(&mut self, event: &'a Event) {
        let (Kind::AdapterTraffic { connection, nth, direction, text, is_held }, Source::Link { replica, endpoint }) =
            (&event.kind, &event.source)
        else {
            return;
        };
        let index = self.transcript.messages.len();
        let current = self.current_process(replica);
        if *direction == Direction::Reply {
            if let Some(index) = current.unanswered_requests.remove(&(*connection, *nth)) {
                self.transcript.messages[index].reply = Some((event.at_us, text.clone()));
            }
            return;
        }
        current.unanswered_requests.insert((*connection, *nth), index);
        let call = current.open_call;
        if let Some(call) = call {
            self.transcript.calls[call].messages.push(index);
        }
        let held = if *is_held { self.note_held_message(replica, *endpoint, event.at_us) } else { None };
        self.transcript.stores.insert(*endpoint);
        self.transcript.messages.push(StoreMessage {
            replica: replica.clone(),
            to: *endpoint,
            connection: *connection,
            seq: event.seq,
            at_us: event.at_us,
            text: text.clone(),
            reply: None,
            held,
            call,
        });
    }

    /// Notes that a hold has caught the next message, and returns what it holds back.
    fn note_held_message(&mut self, replica: &str, endpoint: Endpoint, at_us: u64) -> Option<Direction> {
        let is_first =
            !self.open_faults.iter().any(|open_fault| open_fault.replica == replica && open_fault.has_held_message);
        let mut holds =
            self.open_faults.iter_mut().filter(|open_fault| matches!(open_fault.state, LinkState::Holding(_)));
        let hold = holds.rfind(|open_fault| open_fault.replica == replica && open_fault.endpoint == endpoint)?;
        hold.from_us.get_or_insert(at_us);
        hold.has_held_message = true;
        let LinkState::Holding(direction) = hold.state else { return None };
        if is_first {
            let kind = if direction == Direction::Request { FaultKind::LateRequest } else { FaultKind::SlowReply };
            self.note_injected_fault(kind, replica, at_us, Some(self.transcript.messages.len()));
        }
        Some(direction)
    }
}
