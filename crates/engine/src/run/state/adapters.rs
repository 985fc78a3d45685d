//! The state of a run's adapters, computed from the event log.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use domain::action::Direction;
use domain::event::{Event, Kind, ProcessName, ProcessState, Reply, Source};
use domain::ids::{AttemptId, LockName};
use domain::strategy::own::{self, AdapterProfile};

use super::callers::Callers;

#[derive(Clone, Debug, Default)]
pub struct AdapterState {
    /// What the protocol check found out about the run's user-supplied lock. `None` for a built-in strategy.
    pub profile: Option<AdapterProfile>,
    /// Whether any adapter has exited, hung or broken the protocol.
    pub has_failed: bool,
    pub callers: Callers,
    pub(super) open_requests: BTreeMap<AttemptId, OpenRequest>,
    hanging_replicas: BTreeSet<String>,
    /// The latest attempt for each replica and lock.
    latest_attempts: BTreeMap<(String, LockName), AttemptId>,
    /// Maps each word that adapters sent to a store to the replica that sent it first. This reveals the owner of a lock
    /// token.
    first_sender_by_word: HashMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenRequest {
    pub op: String,
    /// When the adapter's answer is due: the time at which the request's timeout (`wait_ms`) expires.
    pub due_us: u64,
}

impl AdapterState {
    pub fn push(&mut self, event: &Event) {
        self.callers.push(event);
        match (&event.kind, &event.source) {
            (Kind::Began { setup, .. } | Kind::Undone { setup, .. } | Kind::Set { setup, .. }, _) => {
                self.profile = setup.profile(&setup.strategy).cloned()
            }
            (Kind::Sent { attempt: Some(attempt), lock, command }, _) if own::is_session(&command.session) => {
                let request =
                    OpenRequest { op: command.name.to_string(), due_us: event.at_us + command.timeout_ms * 1000 };
                self.open_requests.insert(attempt.clone(), request);
                self.latest_attempts.insert((attempt.replica.clone(), lock.clone()), attempt.clone());
            }
            // A `call` step has no attempt. Number 0 stands for it, so that the store's view can name the holder.
            (Kind::Sent { attempt: None, lock, command }, Source::Replica { name, incarnation })
                if own::is_session(&command.session) =>
            {
                let caller = AttemptId { replica: name.clone(), incarnation: *incarnation, n: 0 };
                self.latest_attempts.insert((name.clone(), lock.clone()), caller);
            }
            (Kind::Answered { attempt: Some(attempt), reply: Reply::Adapter { .. }, .. }, _) => {
                self.open_requests.remove(attempt);
                self.hanging_replicas.remove(&attempt.replica);
            }
            (Kind::Answered { attempt: None, reply: Reply::Adapter { .. }, .. }, Source::Replica { name, .. })
            | (Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Started, .. }, _) => {
                self.hanging_replicas.remove(name);
            }
            (Kind::AdapterFailed { name, hangs, .. }, _) => {
                self.has_failed = true;
                self.hanging_replicas.extend(hangs.then(|| name.clone()));
            }
            (Kind::AdapterTraffic { direction: Direction::Request, text, .. }, Source::Link { replica, .. }) => {
                for word in text.split(' ') {
                    self.first_sender_by_word.entry(word.to_owned()).or_insert_with(|| replica.clone());
                }
            }
            _ => {}
        }
    }

    pub fn hangs(&self, replica: &str) -> bool {
        self.hanging_replicas.contains(replica)
    }

    /// Finds the replica that sent `token` to the store, and returns its latest attempt to acquire `lock`.
    pub fn owner(&self, lock: &str, token: &str) -> Option<&AttemptId> {
        let longest_word = token.split_whitespace().max_by_key(|word| word.len())?;
        let replica = self.first_sender_by_word.get(longest_word)?;
        self.latest_attempts.get(&(replica.clone(), lock.to_owned()))
    }
}
