//! Follows the `call` steps of each replica, so that a script makes only the calls that a program would make.

use std::collections::BTreeMap;

use domain::action::Request;
use domain::event::{Event, Kind, ProcessName, ProcessState, Reply};
use domain::ids::LockName;
use domain::strategy::own;
use domain::strategy::own::protocol::AdapterReply;

#[derive(Clone, Debug, Default)]
pub struct Callers(BTreeMap<String, Caller>);

#[derive(Clone, Debug, Default)]
pub struct Caller {
    /// The unanswered call, and when its `wait_ms` is over.
    pub open_call: Option<(Request, u64)>,
    /// How many calls the replica has sent.
    pub sent_calls: u64,
    /// How many of its store requests a link has held back.
    pub held_requests: u64,
    /// One entry for each name that the process has been asked for.
    lock_states: BTreeMap<LockName, AssumedLockState>,
}

/// What a program would conclude from the answers so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum AssumedLockState {
    #[default]
    NotHolding,
    Holding,
    /// A release has failed. The program may repeat it, or start over.
    Unsure,
}

impl Caller {
    pub fn would_send(&self, request: Request, lock: &str) -> bool {
        let assumed = self.lock_states.get(lock).copied().unwrap_or_default();
        match request {
            Request::Cancel => self.open_call.is_some(),
            _ if self.open_call.is_some() => false,
            Request::Acquire { .. } => assumed != AssumedLockState::Holding,
            Request::Renew { .. } => assumed == AssumedLockState::Holding,
            Request::Release => assumed != AssumedLockState::NotHolding,
        }
    }

    /// A name other than `lock` that the process has been asked for.
    pub fn other_lock(&self, lock: &str) -> Option<&LockName> {
        self.lock_states.keys().find(|other| *other != lock)
    }

    fn apply_answer(&mut self, lock: &str, answer: &AdapterReply) {
        let assumed = self.lock_states.entry(lock.to_owned()).or_default();
        *assumed = match self.open_call.take() {
            Some((Request::Acquire { .. }, _)) if answer.success == Some(true) => AssumedLockState::Holding,
            Some((Request::Release, _)) if answer.is_error => AssumedLockState::Unsure,
            Some((Request::Acquire { .. } | Request::Release, _)) => AssumedLockState::NotHolding,
            _ => *assumed,
        };
    }
}

impl Callers {
    pub fn of(&self, replica: &str) -> Caller {
        self.0.get(replica).cloned().unwrap_or_default()
    }

    pub(super) fn push(&mut self, event: &Event) {
        let Some(replica) = event.replica() else { return };
        match &event.kind {
            Kind::Sent { attempt: None, command, .. } if own::is_session(&command.session) => {
                let caller = self.entry(replica);
                caller.sent_calls += 1;
                let request = serde_json::from_str(&command.text).ok().filter(|request| *request != Request::Cancel);
                caller.open_call =
                    request.map(|request| (request, event.at_us + command.timeout_ms * 1000)).or(caller.open_call);
            }
            Kind::Answered { attempt: None, lock, name, reply: Reply::Adapter { line, .. }, .. } => {
                self.entry(replica).apply_answer(lock, &AdapterReply::parse(name.as_str(), line).unwrap_or_default());
            }
            Kind::AdapterTraffic { is_held: true, .. } => self.entry(replica).held_requests += 1,
            Kind::Process { process: ProcessName::Replica(_), state: ProcessState::Gone, .. } => {
                let caller = self.entry(replica);
                caller.open_call = None;
                caller.lock_states.clear();
            }
            _ => {}
        }
    }

    fn entry(&mut self, replica: &str) -> &mut Caller {
        self.0.entry(replica.to_owned()).or_default()
    }
}
