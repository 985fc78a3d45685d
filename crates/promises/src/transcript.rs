//! What the rules need from a log: the `call` steps with their answers, the adapters' store requests, and the faults.
//! Times are microseconds of the machine's monotonic clock.

use std::collections::BTreeMap;

use locks::action::{Action, Direction, NodeAction, Request, Wait};
use locks::event::{Event, Fault, Kind, ProcessName, Reply, Source};
use locks::ids::Endpoint;
use locks::strategy::own;
use locks::strategy::own::protocol::{AdapterReply, LOST};

/// The end of something that did not end.
pub(crate) const NEVER: u64 = u64::MAX;
/// A run is too slow for the rules' margins if a process had to wait this long for the CPU.
const MAX_LAG_US: u64 = 300_000;

#[derive(Debug, Default)]
pub struct Transcript {
    /// Every call but `cancel`, in the order in which they were sent.
    pub(crate) calls: Vec<Call>,
    pub(crate) messages: Vec<Message>,
    pub(crate) blocks: Vec<Block>,
    pub(crate) resets: Vec<Mark>,
    /// The adapters' reports of a lost lock.
    pub(crate) losses: Vec<Mark>,
    /// Kills, and adapters that failed.
    pub(crate) deaths: Vec<Mark>,
    /// Adapters that exited or broke the protocol.
    pub(crate) crashes: Vec<Mark>,
    /// When Redis was made to forget its scripts.
    pub(crate) flushes: Vec<u64>,
    pub(crate) lock: String,
    pub(crate) end_us: u64,
    /// Whether the transcript ends early, at a fault under which a correct lock may fail too.
    pub is_cut_short: bool,
    lag_us: u64,
}

#[derive(Debug)]
pub(crate) struct Call {
    pub replica: String,
    pub request: Request,
    pub seq: u64,
    pub sent_us: u64,
    pub answer: Option<Answer>,
    pub was_cancelled: bool,
}

#[derive(Debug)]
pub(crate) struct Answer {
    pub seq: u64,
    pub at_us: u64,
    pub line: String,
    pub reply: AdapterReply,
    pub valid_until_us: Option<u64>,
}

/// A request from an adapter to a store.
#[derive(Debug)]
pub(crate) struct Message {
    pub replica: String,
    pub to: Endpoint,
    pub seq: u64,
    pub at_us: u64,
    pub text: String,
    /// The reply, and when the adapter got it.
    pub reply: Option<(u64, String)>,
    /// What the link held back of it.
    pub held: Option<Direction>,
    /// The index of the call during which it was sent. `None` if the library sent it by itself.
    pub call: Option<usize>,
}

/// A time in which a replica's link was cut, or held messages back.
#[derive(Debug)]
pub(crate) struct Block {
    fault: u32,
    pub replica: String,
    pub from_us: u64,
    pub until_us: u64,
    holds: Option<Direction>,
}

/// Something that happened to a replica.
#[derive(Debug)]
pub(crate) struct Mark {
    pub replica: String,
    pub seq: u64,
    pub at_us: u64,
}

impl Transcript {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Transcript {
        let mut events: Vec<&Event> = events.into_iter().collect();
        events.sort_by(|one, other| one.order().cmp(&other.order()));
        let mut reader = Reader::default();
        for event in events {
            if reader.transcript.is_cut_short {
                break;
            }
            reader.read(event);
        }
        reader.transcript
    }

    pub fn has_calls(&self) -> bool {
        !self.calls.is_empty()
    }

    pub fn was_too_slow(&self) -> bool {
        self.lag_us > MAX_LAG_US
    }

    /// Whether a link has held back a request or its reply.
    pub fn has_held_message(&self) -> bool {
        self.messages.iter().any(|message| message.held.is_some())
    }

    /// The replica's blocks that overlap the time from `from_us` to `until_us`.
    pub(crate) fn blocks_of(&self, replica: &str, from_us: u64, until_us: u64) -> impl Iterator<Item = &Block> {
        let overlaps = move |block: &&Block| block.from_us < until_us && block.until_us > from_us;
        self.blocks.iter().filter(move |block| block.replica == replica).filter(overlaps)
    }

    /// Whether a fault or a cancellation touched the call.
    pub(crate) fn is_disturbed(&self, call: &Call) -> bool {
        call.was_cancelled || self.blocks_of(&call.replica, call.sent_us, call.end_us()).next().is_some()
    }

    /// The store requests of one of the transcript's calls.
    pub(crate) fn messages_of(&self, call: &Call) -> impl Iterator<Item = &Message> {
        self.messages.iter().filter(move |message| message.call.is_some_and(|index| self.calls[index].seq == call.seq))
    }
}

/// The replica's first mark at or after `from_us`.
pub(crate) fn first<'a>(marks: &'a [Mark], replica: &str, from_us: u64) -> Option<&'a Mark> {
    marks.iter().find(|mark| mark.replica == replica && mark.at_us >= from_us)
}

/// The time of the replica's first mark at or after `from_us`, or [`NEVER`].
pub(crate) fn first_us(marks: &[Mark], replica: &str, from_us: u64) -> u64 {
    first(marks, replica, from_us).map_or(NEVER, |mark| mark.at_us)
}

impl Call {
    pub fn end_us(&self) -> u64 {
        self.answer.as_ref().map_or(NEVER, |answer| answer.at_us)
    }

    pub fn success(&self) -> Option<bool> {
        self.answer.as_ref()?.reply.success
    }

    pub fn is_error(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.reply.is_error)
    }

    pub fn is_acquire(&self) -> bool {
        matches!(self.request, Request::Acquire { .. })
    }

    pub fn wait_us(&self) -> u64 {
        self.request.wait_ms() * 1000
    }
}

impl Message {
    /// The request's first word, such as `SET`.
    pub fn command(&self) -> &str {
        self.text.split(' ').next().unwrap_or_default()
    }
}

#[derive(Default)]
struct Reader {
    transcript: Transcript,
    /// The index of each replica's unanswered call.
    open: BTreeMap<String, usize>,
    /// The index of each request, by connection and number.
    requests: BTreeMap<(u64, u64), usize>,
    /// When the current step's sleep should end.
    wakes_us: Option<u64>,
    step_began_us: u64,
}

impl Reader {
    fn read(&mut self, event: &Event) {
        let at_us = event.at_us;
        let replica = event.replica().unwrap_or_default();
        let mark = |replica: &str| Mark { replica: replica.to_owned(), seq: event.seq, at_us };
        match &event.kind {
            Kind::StepBegan { action, .. } => self.begin_step(action, event),
            Kind::StepEnded { .. } => {
                self.transcript.end_us = at_us;
                let wakes_us = self.wakes_us.take();
                self.note_lag(at_us.saturating_sub(wakes_us.unwrap_or(at_us)));
            }
            Kind::FaultBegan { fault, what } => self.begin_fault(*fault, what, event),
            Kind::FaultEnded { fault, .. } => {
                let blocks = self.transcript.blocks.iter_mut();
                blocks.filter(|block| block.fault == *fault).for_each(|block| block.until_us = at_us);
            }
            Kind::Sent { attempt: None, lock, command } if own::is_session(&command.session) => {
                self.transcript.lock.clone_from(lock);
                self.note_lag(at_us.saturating_sub(self.step_began_us));
                if let Ok(request) = serde_json::from_str(&command.text) {
                    self.begin_call(replica, request, event);
                }
            }
            Kind::Answered { attempt: None, name, reply: Reply::Adapter { line, valid_until }, .. } => {
                let Some(index) = self.open.remove(replica) else { return };
                self.transcript.calls[index].answer = Some(Answer {
                    seq: event.seq,
                    at_us,
                    line: line.clone(),
                    reply: AdapterReply::parse(name.as_str(), line).unwrap_or_default(),
                    valid_until_us: valid_until.map(|at| at.0.saturating_mul(1000)),
                });
            }
            Kind::AdapterOutput { text } if text == LOST => self.transcript.losses.push(mark(replica)),
            Kind::AdapterFailed { name, hangs: false, .. } => {
                self.transcript.deaths.push(mark(name));
                self.transcript.crashes.push(mark(name));
            }
            Kind::AdapterTraffic { .. } => self.read_traffic(event),
            _ => {}
        }
    }

    fn note_lag(&mut self, lag_us: u64) {
        self.transcript.lag_us = self.transcript.lag_us.max(lag_us);
    }

    fn begin_step(&mut self, action: &Action, event: &Event) {
        self.step_began_us = event.at_us;
        match action {
            Action::Wait(Wait::Ms(ms)) => self.wakes_us = Some(event.at_us + ms * 1000),
            Action::Node(NodeAction::ScriptFlush(_)) => self.transcript.flushes.push(event.at_us),
            Action::Heal { links, drop: true } => {
                let mark = |replica: &String| Mark { replica: replica.clone(), seq: event.seq, at_us: event.at_us };
                self.transcript.resets.extend(links.replica.iter().map(mark));
            }
            Action::Call(_)
            | Action::Wait(_)
            | Action::Assert(_)
            | Action::Kill(_)
            | Action::Cut(_)
            | Action::Heal { .. }
            | Action::Hold { .. }
            | Action::LetGo { .. } => {}
            _ => self.transcript.is_cut_short = true,
        }
    }

    fn begin_fault(&mut self, fault: u32, what: &Fault, event: &Event) {
        let block = |replica: &String, holds| Block {
            fault,
            replica: replica.clone(),
            from_us: event.at_us,
            until_us: NEVER,
            holds,
        };
        match what {
            Fault::Cut { replica, .. } => self.transcript.blocks.push(block(replica, None)),
            Fault::Hold { replica, direction, .. } => self.transcript.blocks.push(block(replica, Some(*direction))),
            Fault::Kill { process: ProcessName::Replica(replica) } => {
                self.transcript.deaths.push(Mark { replica: replica.clone(), seq: event.seq, at_us: event.at_us });
            }
            _ => {}
        }
    }

    fn begin_call(&mut self, replica: &str, request: Request, event: &Event) {
        let calls = &mut self.transcript.calls;
        if request == Request::Cancel {
            if let Some(index) = self.open.get(replica) {
                calls[*index].was_cancelled = true;
            }
            return;
        }
        self.open.insert(replica.to_owned(), calls.len());
        calls.push(Call {
            replica: replica.to_owned(),
            request,
            seq: event.seq,
            sent_us: event.at_us,
            answer: None,
            was_cancelled: false,
        });
    }

    fn read_traffic(&mut self, event: &Event) {
        let (Kind::AdapterTraffic { connection, nth, direction, text, is_held }, Source::Link { replica, endpoint }) =
            (&event.kind, &event.source)
        else {
            return;
        };
        if *direction == Direction::Reply {
            if let Some(index) = self.requests.remove(&(*connection, *nth)) {
                self.transcript.messages[index].reply = Some((event.at_us, text.clone()));
            }
            return;
        }
        let hold = self.transcript.blocks.iter().rev().filter(|block| block.replica == *replica);
        let held = hold.filter_map(|block| block.holds).next().filter(|_| *is_held);
        self.requests.insert((*connection, *nth), self.transcript.messages.len());
        self.transcript.messages.push(Message {
            replica: replica.clone(),
            to: *endpoint,
            seq: event.seq,
            at_us: event.at_us,
            text: text.clone(),
            reply: None,
            held,
            call: self.open.get(replica).copied(),
        });
    }
}
