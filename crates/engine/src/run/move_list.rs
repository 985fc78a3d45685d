//! The actions (moves) that a learner has performed in a live session. The list is used for undo, and for building a
//! shareable URL that replays the moves. This module only stores and encodes the list.

use std::collections::BTreeMap;

use domain::action::{Action, Advance};
use domain::ids::Gate;
use domain::machine::{LockState, Outcome};
use domain::setup::{Gated, Setup};
use scenario::{Expect, FileProblem, LIMIT_MS, Scenario, Step};

use super::state::RunState;

/// The maximum number of moves in a URL that replays a session. The time between them does not count.
const MAX_MOVES: usize = 200;
/// The longest time that one step of a file can have. No lease or job lasts nearly as long.
pub(super) const MAX_TIME_MS: u64 = 86_400_000;
/// The learner is warned once the time that cannot be replayed exactly adds up to the lease divided by this number.
const LEASE_DIVISOR_FOR_WARNING: u64 = 10;

/// The learner's actions since the run began or was last reset.
#[derive(Clone, Debug)]
pub struct MoveList {
    /// The set-up before the learner's first action.
    pub initial_setup: Setup,
    /// The learner's actions, oldest first.
    pub moves: Vec<ListedMove>,
    /// How many of the first actions set the scene, and cannot be undone.
    pub opening_len: usize,
}

#[derive(Clone, Debug)]
pub struct ListedMove {
    pub action: Action,
    pub condition: StartCondition,
}

/// What the player waits for before it takes an action.
#[derive(Clone, Debug)]
pub enum StartCondition {
    /// Nothing, because the action is new, or its script has waits of its own.
    Now,
    /// The replies to the previous action, so that requests reach the stores in their original order.
    Replies,
    /// The end of a time between two moves. Waiting for it takes the place of the action, and Undo does not stop there.
    Passed { until_ms: u64, inexact: Option<InexactReason> },
    /// The replies to the previous action. This one is no move: it skips the time of a sleep, and Undo does not stop there.
    Slept,
    /// The run must stand as it did when the action was first taken.
    Recorded(RecordedState),
}

#[derive(Clone, Debug)]
pub struct RecordedState {
    pub before: RunPosition,
    /// When the action was taken, counted from the beginning of the list.
    pub at_ms: u64,
    /// The fire time of the newest slot after the action. A replay gives the ticks the same times again.
    pub newest_fire_ms: i64,
}

/// Why a replay cannot repeat some time exactly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InexactReason {
    StoreDown,
    OwnLock,
    TooBusy,
}

impl InexactReason {
    pub fn warning(self) -> String {
        let cause = match self {
            InexactReason::StoreDown => "Time passed while the lock’s store was down or cut off from its standby",
            InexactReason::OwnLock => "Your own lock ran on its own timers while you were thinking",
            InexactReason::TooBusy => "The replicas sent hundreds of commands between two of your moves",
        };
        format!("{cause}. The lab can’t repeat that exactly, so a lease may end earlier or later than it did for you.")
    }
}

impl ListedMove {
    pub fn now(action: Action) -> ListedMove {
        ListedMove { action, condition: StartCondition::Now }
    }

    /// An action from a link or a stored puzzle, which do not say where the run stood.
    pub fn listed(action: Action) -> ListedMove {
        let condition = match action {
            Action::PassTime { .. } => StartCondition::Now,
            Action::Elapse { .. } => StartCondition::Slept,
            _ => StartCondition::Replies,
        };
        ListedMove { action, condition }
    }

    pub fn is_move(&self) -> bool {
        !matches!(self.condition, StartCondition::Passed { .. } | StartCondition::Slept)
    }
}

/// The state that a replay waits for before it repeats an action. It records the gate of each waiting replica,
/// the state of the latest slot's lock, and the number of payments.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunPosition {
    replicas: BTreeMap<String, Vec<AttemptPosition>>,
    lock: LockState,
    payments: usize,
}

/// The gates at which a lock attempt is stopped, and the attempt's outcome if it has finished.
type AttemptPosition = (Vec<Gate>, Option<Outcome>);

impl RunPosition {
    pub fn of(run: &RunState) -> RunPosition {
        let idle = run.replicas.iter().filter(|(_, replica)| replica.is_ready() && replica.is_idle());
        let replicas = idle.map(|(name, replica)| {
            let positions = replica.attempts.values().map(|attempt| {
                let gates = attempt.gate_stops.iter().map(|(gate, _)| gate.clone()).collect();
                (gates, attempt.progress.outcome())
            });
            (name.clone(), positions.collect())
        });
        let lock = run.latest_lock.as_ref().and_then(|lock| run.locks.get(lock));
        RunPosition {
            replicas: replicas.collect(),
            lock: lock.map(|lock| lock.state).unwrap_or_default(),
            payments: run.payments,
        }
    }

    /// Whether the run, whose current state is `now`, has reached this recorded state.
    pub fn is_reached(&self, now: &RunPosition) -> bool {
        let awaits_expiry = self.lock == LockState::Expired && now.lock == LockState::Held;
        self.lagging(now).next().is_none() && !awaits_expiry && now.payments == self.payments
    }

    /// The replicas that, in state `now`, are not yet stopped at their recorded gates.
    pub fn lagging<'a>(&'a self, now: &'a RunPosition) -> impl Iterator<Item = &'a str> {
        let lagging = self.replicas.iter().filter(|(name, positions)| now.replicas.get(*name) != Some(positions));
        lagging.map(|(name, _)| name.as_str())
    }
}

impl MoveList {
    pub fn new(initial_setup: Setup) -> MoveList {
        MoveList { initial_setup, moves: Vec::new(), opening_len: 0 }
    }

    /// Adds time that has passed, to the previous time if no move lies between them.
    pub(super) fn add_time(&mut self, mut ms: u64, until_ms: u64, mut inexact: Option<InexactReason>) {
        if let Some(ListedMove {
            action: Action::PassTime { ms: previous_ms },
            condition: StartCondition::Passed { inexact: previous_reason, .. },
        }) = self.moves[self.opening_len..].last()
        {
            ms += previous_ms;
            inexact = inexact.or(*previous_reason);
            self.moves.pop();
        }
        let action = Action::PassTime { ms: ms.min(MAX_TIME_MS) };
        self.moves.push(ListedMove { action, condition: StartCondition::Passed { until_ms, inexact } });
    }

    /// Why a replay may differ from what the learner saw.
    pub fn inexact(&self) -> Option<InexactReason> {
        let mut total_ms = 0;
        let mut lease_ms = self.initial_setup.lease_ms;
        for listed_move in &self.moves {
            match (&listed_move.action, &listed_move.condition) {
                (Action::Set(change), _) => lease_ms = change.lease_ms.unwrap_or(lease_ms),
                (Action::PassTime { ms }, StartCondition::Passed { inexact: Some(why), .. }) => {
                    total_ms += ms;
                    if total_ms >= lease_ms / LEASE_DIVISOR_FOR_WARNING {
                        return Some(*why);
                    }
                }
                _ => {}
            }
        }
        None
    }

    pub fn undoable(&self) -> usize {
        self.moves[self.opening_len..].iter().filter(|listed_move| listed_move.is_move()).count()
    }

    /// Returns the move that is `count` moves back, and all entries before that move.
    pub fn split_before_undo(&self, count: usize) -> Option<(&ListedMove, &[ListedMove])> {
        let mut move_indices = (self.opening_len..self.moves.len()).filter(|index| self.moves[*index].is_move());
        let index = move_indices.nth_back(count.checked_sub(1)?)?;
        self.moves[..=index].split_last()
    }

    /// Builds a relative URL that replays the learner's moves.
    pub fn address(&self) -> String {
        let setup = scenario(self.initial_setup.clone(), Vec::new()).to_toml();
        let setup = setup.split_once("[setup]\n").map_or("", |(_, setup)| setup).trim_end();
        let moves: Vec<String> = self.moves.iter().map(|listed_move| short_form(&listed_move.action)).collect();
        let mut query = form_urlencoded::Serializer::new(String::new());
        format!("/lab/moves?{}", query.append_pair("setup", setup).append_pair("do", &moves.join("; ")).finish())
    }
}

#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    #[error("The URL must list 1 to {MAX_MOVES} moves to replay, but it lists {0}.")]
    MoveCount(usize),
    #[error("{}", describe_problems(.0))]
    Invalid(Vec<FileProblem>),
    #[error("Moves can only be replayed by hand: set `gated = true` and `cron = false`.")]
    NotByHand,
    #[error("A lab can have {} replicas at most.", Setup::MAX_LIVE_REPLICAS)]
    TooManyReplicas,
}

fn describe_problems(problems: &[FileProblem]) -> String {
    let texts = problems.iter().map(|problem| format!("{} (allowed: {})", problem.what, problem.allowed));
    texts.collect::<Vec<_>>().join("; ")
}

/// Parses the set-up and the moves of a URL made by [`MoveList::address`], and validates them like a scenario file.
pub fn parse_address(setup: &str, moves: &str) -> Result<(Setup, Vec<Action>), AddressError> {
    let mut text = format!("name = \"moves\"\ntitle = \"Moves\"\n\n[setup]\n{setup}\n");
    let entries: Vec<&str> = moves.split(';').map(str::trim).filter(|entry| !entry.is_empty()).collect();
    // Each move may be followed by a time.
    if entries.is_empty() || entries.len() > 2 * MAX_MOVES {
        return Err(AddressError::MoveCount(entries.len()));
    }
    for entry in entries {
        text.push_str(&format!("\n[[step]]\n{}\n", expand_to_toml_step(entry)));
    }
    let scenario = Scenario::parse(&text).map_err(AddressError::Invalid)?;
    let count = scenario.steps.iter().filter(|step| !step.action.only_passes_time()).count();
    if count > MAX_MOVES {
        return Err(AddressError::MoveCount(count));
    }
    if scenario.setup.gated == Gated::No || scenario.setup.cron {
        return Err(AddressError::NotByHand);
    }
    if scenario.setup.replicas.len() > Setup::MAX_LIVE_REPLICAS {
        return Err(AddressError::TooManyReplicas);
    }
    Ok((scenario.setup, scenario.steps.into_iter().map(|step| step.action).collect()))
}

/// Converts a move from a URL to a step in TOML. This is the inverse of [`short_form`].
fn expand_to_toml_step(entry: &str) -> String {
    if entry.chars().all(char::is_alphanumeric) {
        return format!("advance = {{ replica = \"{entry}\" }}");
    }
    match entry.strip_suffix(" ms").map(str::parse::<u64>) {
        Some(Ok(ms)) => format!("pass_time = {{ ms = {ms} }}"),
        _ => entry.to_owned(),
    }
}

/// Formats an action for a URL. An action that steps one replica to its next gate is written as just the
/// replica's name, and the time between two moves as `1500 ms`.
pub fn short_form(action: &Action) -> String {
    match action {
        Action::Advance(Advance { replica, until: None, .. }) if replica.len() == 1 => replica[0].clone(),
        // Reset `limit_ms` to its default, so that the text does not depend on the action's timeout.
        Action::Advance(advance) => {
            scenario::action::to_toml_inline(&Action::Advance(Advance { limit_ms: LIMIT_MS, ..advance.clone() }))
        }
        Action::PassTime { ms } => format!("{ms} ms"),
        action => scenario::action::to_toml_inline(action),
    }
}

fn scenario(setup: Setup, steps: Vec<Step>) -> Scenario {
    let (name, title) = ("moves".to_owned(), "Moves".to_owned());
    Scenario { name, title, timed: false, setup, steps, expect: Expect::default(), homework: None }
}

#[cfg(test)]
mod tests {
    use domain::action::Fire;
    use domain::event::CommandName;

    use super::*;

    fn step(name: &str) -> Action {
        Action::Advance(Advance { replica: vec![name.to_owned()], until: None, limit_ms: 2500 })
    }

    #[test]
    fn a_url_parses_back_to_the_same_moves() {
        let mut from = Setup { strategy: "redis-set-nx/look-then-take".into(), ..Setup::default() };
        from.gated = Gated::Yes(vec![CommandName::Look]);
        from.replicas = vec!["A".to_owned(), "B".to_owned()];
        from.lease_ms = 600_000;
        let fire = Action::Fire(Fire { schedule: "settle-invoices".to_owned(), to: None, again: false });
        let actions = [fire, step("A"), step("B"), Action::Pause(vec!["A".to_owned()]), Action::Elapse { ms: 600_000 }];
        let address = MoveList {
            opening_len: 0,
            initial_setup: from.clone(),
            moves: actions.clone().map(ListedMove::now).into(),
        }
        .address();
        let query: BTreeMap<_, _> =
            form_urlencoded::parse(address.strip_prefix("/lab/moves?").unwrap().as_bytes()).collect();
        let [setup, moves] = ["setup", "do"].map(|name| &query[name]);
        assert!(moves.contains("; A; B; pause = \"A\"; "), "{moves}");
        let (read_setup, read_actions) = parse_address(setup, moves).unwrap();
        assert_eq!(read_setup, from);
        let words = |actions: &[Action]| actions.iter().map(short_form).collect::<Vec<_>>();
        assert_eq!(words(&read_actions), words(&actions));
    }

    #[test]
    fn time_counts_towards_no_limit_on_moves() {
        for time in ["1500 ms", "elapse = { ms = 1500 }"] {
            let moves = format!("set = {{ work_ms = 1 }}; {time}; ");
            let (_, actions) = parse_address("", &moves.repeat(MAX_MOVES)).unwrap();
            assert_eq!((actions.len(), short_form(&actions[1]).as_str()), (2 * MAX_MOVES, time));
            assert!(matches!(parse_address("", &moves.repeat(MAX_MOVES + 1)), Err(AddressError::MoveCount(_))));
        }
        let file = "[[step]]\nset = { work_ms = 1 }\n[[step]]\npass_time = { ms = 1 }\n".repeat(1000);
        assert!(Scenario::parse(&format!("name = \"long\"\ntitle = \"Long\"\n{file}")).is_ok());
    }

    #[test]
    fn times_without_a_move_between_them_add_up() {
        let mut move_list = MoveList::new(Setup { lease_ms: 30_000, ..Setup::default() });
        move_list.moves.push(ListedMove::now(step("A")));
        move_list.add_time(2000, 2000, Some(InexactReason::StoreDown));
        assert_eq!(move_list.inexact(), None);
        move_list.add_time(1000, 3000, Some(InexactReason::StoreDown));
        assert_eq!(move_list.inexact(), Some(InexactReason::StoreDown));
        assert!(move_list.address().ends_with("do=A%3B+3000+ms"));
        assert_eq!(move_list.undoable(), 1);
    }

    #[test]
    fn an_invalid_url_is_refused_with_a_reason() {
        for (setup, moves, expected) in [
            ("", "", "1 to"),
            ("replicas = [\"A\"]", "fire = { schedule = \"settle-invoices\" }; Z", "Z"),
            ("gated = false", "fire = { schedule = \"settle-invoices\" }", "gated"),
            ("", "dance = \"A\"", "dance"),
        ] {
            let error = parse_address(setup, moves).unwrap_err().to_string();
            assert!(error.contains(expected), "{setup} {moves}: {error}");
        }
    }
}
