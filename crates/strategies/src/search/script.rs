//! Converts a counterexample into sentences for the user, and into a scenario that replays it on real stores.

use domain::action::{Action, Advance, Fire, NodeAction, Wait};
use domain::event::CommandName;
use domain::guard::Guard;
use domain::harm::Harm;
use domain::ids::{Endpoint, Gate};
use domain::machine::Outcome;
use scenario::Scenario;

use super::SearchScope;
use crate::model::world::{LOCK, NAMES};

/// The time limit of an `advance` step: enough for a replica to wait for the lock and then do the longest work.
const ADVANCE_LIMIT_MS: u64 = 20_000;
/// Time for Postgres to notice a closed connection, and to free its locks.
const CONNECTION_CLOSE_MS: u64 = 300;

/// One move of a counterexample. Replicas are identified by their index in [`NAMES`].
#[derive(Clone)]
pub(super) enum ScriptMove {
    Run {
        replica: usize,
        activities: Vec<ScriptActivity>,
        until: Gate,
        outcome: Option<Outcome>,
    },
    /// Pauses each replica whose flag is true, until every grant has expired.
    Pause([bool; 2]),
    Crash(usize),
    RestartRedis,
    /// Waits until every lease has expired, then fires the next slot on the replica with this index.
    NextSlot(usize),
}

/// Something that a replica does during a move, such as taking the lock. Used to describe a counterexample in words.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum ScriptActivity {
    Resumes,
    GetsSlot,
    Retries,
    Waits,
    TakesLock,
    Works,
    WorksLong,
    GivesUp,
    Pays,
    PaysAgain,
    PaysInTransaction,
    Commits,
    CannotPay,
    IsRejected(Guard),
}

#[derive(Clone, Debug)]
pub struct Counterexample {
    /// The counterexample in words, with one sentence per move.
    pub moves: Vec<String>,
    pub scenario: Scenario,
}

impl Counterexample {
    pub(super) fn new(scope: &SearchScope, harm: Harm, moves: &[ScriptMove]) -> Counterexample {
        let actions = moves.iter().enumerate().flat_map(|(index, script_move)| script_move.actions(scope, index == 0));
        let title = format!("How can this break? {}", harm.title());
        let scenario = Scenario::new(format!("search-{}", harm.name()), title, scope.setup.clone(), actions);
        Counterexample { moves: moves.iter().map(|script_move| script_move.sentence(scope)).collect(), scenario }
    }
}

impl ScriptMove {
    fn actions(&self, scope: &SearchScope, is_first: bool) -> Vec<Action> {
        let replica_names = |replica_index: usize| vec![NAMES[replica_index].to_owned()];
        let fire = |replica_index, again| {
            Action::Fire(Fire { schedule: LOCK.to_owned(), to: Some(replica_names(replica_index)), again })
        };
        let advance = |replica_index, gate| {
            Action::Advance(Advance {
                replica: replica_names(replica_index),
                until: Some(gate),
                limit_ms: ADVANCE_LIMIT_MS,
            })
        };
        let outlast_grants = Action::PassTime { ms: scope.pause_ms() };
        match *self {
            ScriptMove::Run { replica, ref activities, ref until, .. } => {
                let start = activities.iter().filter_map(|activity| match activity {
                    ScriptActivity::Resumes => Some(Action::Resume(replica_names(replica))),
                    ScriptActivity::GetsSlot => Some(fire(replica, !is_first)),
                    ScriptActivity::Retries => Some(Action::Advance(Advance {
                        replica: replica_names(replica),
                        until: None,
                        limit_ms: ADVANCE_LIMIT_MS,
                    })),
                    _ => None,
                });
                start.chain([advance(replica, until.clone())]).collect()
            }
            ScriptMove::Pause(paused) => (0..NAMES.len())
                .filter(|replica_index| paused[*replica_index])
                .map(|replica_index| Action::Pause(replica_names(replica_index)))
                .chain([outlast_grants])
                .collect(),
            ScriptMove::Crash(replica_index) if scope.info.has_lease => {
                vec![Action::Kill(replica_names(replica_index))]
            }
            ScriptMove::Crash(replica_index) => {
                vec![Action::Kill(replica_names(replica_index)), Action::Wait(Wait::Ms(CONNECTION_CLOSE_MS))]
            }
            ScriptMove::RestartRedis => {
                [NodeAction::Kill, NodeAction::Start].map(|act| Action::Node(act(Endpoint::Redis(1)))).into()
            }
            ScriptMove::NextSlot(replica_index) => {
                vec![outlast_grants, fire(replica_index, false), advance(replica_index, Gate::Done)]
            }
        }
    }

    fn sentence(&self, scope: &SearchScope) -> String {
        // The search scales durations down, so a number of seconds would contradict the lease that the user has set.
        let limit = if scope.info.has_lease { "the lease" } else { "Postgres lets a lock's session stay idle" };
        match self {
            ScriptMove::Run { replica, activities, until, outcome } => {
                let (name, end) = (NAMES[*replica], describe_stop(until, *outcome));
                let activities: Vec<String> = activities.iter().map(|activity| activity.description()).collect();
                if activities.is_empty() {
                    format!("{name} {end}.")
                } else {
                    format!("{name} {} and {end}.", activities.join(", "))
                }
            }
            ScriptMove::Pause(paused) => {
                let subject = match paused {
                    [false, false] => "Nothing happens",
                    [true, false] => "A is paused",
                    [false, true] => "B is paused",
                    [true, true] => "A and B are paused",
                };
                format!("{subject} for longer than {limit}.")
            }
            ScriptMove::Crash(replica_index) => format!("{} crashes.", NAMES[*replica_index]),
            ScriptMove::RestartRedis => "Redis restarts and loses its keys.".to_owned(),
            ScriptMove::NextSlot(replica_index) => {
                let replica = NAMES[*replica_index];
                format!("Later, {replica} gets the next tick. The first tick stays unpaid.")
            }
        }
    }
}

fn describe_stop(gate: &Gate, outcome: Option<Outcome>) -> String {
    let next = match gate {
        Gate::Done if outcome == Some(Outcome::Skipped) => return "skips the work".to_owned(),
        Gate::Done if outcome == Some(Outcome::Lost) => return "finishes without paying".to_owned(),
        Gate::Done => return "finishes".to_owned(),
        Gate::Enter => "start the work",
        Gate::Check => "check its lease",
        Gate::Effect => "pay",
        Gate::Leave => "mark the tick as done",
        Gate::Send(command) => match command {
            Some(CommandName::Acquire) => "ask for the lock",
            Some(CommandName::Release) => "release the lock",
            Some(CommandName::Publish) => "publish its fencing token",
            Some(CommandName::Complete) => "complete the tick in the store",
            Some(CommandName::Rescue) => "take over the expired claim",
            Some(CommandName::Key) => "mark the tick as sending",
            Some(CommandName::Expire) => "set the expiry of its lock",
            Some(CommandName::Confirm) => "confirm its lock",
            _ => "send its next command",
        },
    };
    format!("is about to {next}")
}

impl ScriptActivity {
    fn description(self) -> String {
        match self {
            ScriptActivity::Resumes => "wakes up",
            ScriptActivity::GetsSlot => "gets the tick",
            ScriptActivity::Retries => "retries the tick",
            ScriptActivity::Waits => "waits",
            ScriptActivity::TakesLock => "takes the lock",
            ScriptActivity::Works => "does the work",
            ScriptActivity::WorksLong => "works for longer than the lock lasts without renewal",
            ScriptActivity::GivesUp => "stops working (its lock has expired)",
            ScriptActivity::Pays => "pays",
            ScriptActivity::PaysAgain => "makes a second payment",
            ScriptActivity::PaysInTransaction => "pays in its open transaction",
            ScriptActivity::Commits => "commits",
            ScriptActivity::CannotPay => "cannot pay (its connection is closed)",
            ScriptActivity::IsRejected(Guard::UniqueSlot) => "has its repeat ignored by the bank",
            ScriptActivity::IsRejected(Guard::MaxSeen | Guard::CurrentEpoch) => {
                "has its payment refused for its fencing token"
            }
        }
        .to_owned()
    }
}
