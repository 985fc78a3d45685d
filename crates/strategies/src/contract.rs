//! The interface between a strategy and the driver, which is the replica code that does the strategy's I/O. Read the
//! parent module first: it shows the life cycle of an attempt.

use std::fmt::Debug;
use std::hash::Hash;

use domain::event::CommandName;
pub use domain::event::{EffectAnswer, Param, Reply, Why, WorkEnd};
use domain::ids::{At, AttemptId, CommandId, Endpoint, LockName, Slot, Token};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::StrategyInfo;

/// The name of a strategy's own connection to a store. The connection never comes from a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Session(pub &'static str);

/// A session that must be open, with every statement prepared, before the replica reports ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionSpec {
    pub session: Session,
    pub to: Endpoint,
    /// The texts of all commands that need preparation: SQL to prepare and Lua scripts to load. Plain Redis commands
    /// need none.
    pub prepare: Vec<&'static str>,
    /// Postgres settings for the whole session: name and value.
    pub settings: Vec<(&'static str, String)>,
    /// Whether the replica refuses to start if the store is configured to evict keys.
    pub needs_all_keys: bool,
}

impl SessionSpec {
    /// A session without settings, which accepts any eviction policy.
    pub(crate) fn new(session: Session, to: Endpoint, prepare: Vec<&'static str>) -> SessionSpec {
        SessionSpec { session, to, prepare, settings: Vec::new(), needs_all_keys: false }
    }
}

/// The state machine of a strategy. Each replica keeps one instance per schedule. The instance handles that schedule's
/// attempts one at a time.
pub trait Strategy: Clone + Eq + Hash + Debug + Send + 'static {
    /// The commands that the strategy sends to stores.
    type Op: Op;
    fn info() -> &'static StrategyInfo;
    /// Creates the state machine. `setup` already includes the replica's overrides, and `host` is its host name.
    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self;
    fn sessions(&self) -> Vec<SessionSpec>;
    /// Handle an input. This never panics and ignores inputs of unknown attempts or commands.
    fn on(&mut self, now: At, input: Input) -> Vec<Output<Self::Op>>;
    /// The name of the current state. It must appear in `info().transitions`.
    fn state(&self) -> &'static str;
    /// When the strategy next needs an [`Input::Timer`]. The driver calls this again after each input.
    fn next_timer(&self) -> Option<At>;

    /// The driver calls this before each input, with the replica's wall clock in microseconds since the Unix epoch.
    fn set_wall_clock(&mut self, _wall_us: i64) {}

    /// Whether a command sent outside any attempt, such as a leader's renewal, still awaits its reply. During shutdown,
    /// the driver repeats [`Input::Shutdown`] until this is false.
    fn awaits_reply(&self) -> bool {
        false
    }
}

/// A store command. It provides the text to send, and can simulate itself on a model of the store.
pub trait Op: Clone + Eq + Hash + Debug + Send + 'static {
    /// How the command acts on a simulated store. Used by tests and by the model checker, but not by the driver.
    type Store: Clone + Eq + Hash + Debug + Default;
    fn wire(&self) -> WireCommand;
    /// Run the command on the model. `store_now` is the time of the store's clock.
    fn apply(&self, store: &mut Self::Store, store_now: At) -> Reply;

    /// Whether the statement must use the same connection as the session's previous statement. If that connection is
    /// lost, the driver answers with `Reply::NotSent`.
    fn needs_same_connection(&self) -> bool {
        false
    }
}

/// The language of a command's text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CommandLanguage {
    /// A JSON request with placeholders, sent to the adapter program of a user-supplied lock.
    Adapter,
    /// A statement with the placeholders `$1`, `$2` and so on.
    Sql,
    /// A Redis command, split at blanks. A word may be a placeholder: `SET $1 $2 NX PX $3`.
    Redis,
    /// A Lua script. Key parameters become `KEYS`, the others `ARGV`. The script is called by its hash, and sent in
    /// full if the node does not know the hash.
    Lua,
    /// A Lua script that is called by its hash, and never sent in full.
    LuaByHash,
    /// A request to etcd's JSON API: a path, followed by a body. The strings in the body may contain placeholders. The
    /// reply is `Reply::Rows`: `affected` is 0 if a comparison failed or the lease is unknown. After a `kv` request,
    /// `row` has the store's revision, and then the value and revision of each key that was read.
    Etcd,
    /// A command in the style of ZooKeeper's shell, with placeholders. The reply is `Reply::Rows`: `affected` is 0 if
    /// the node or the session does not exist.
    ZooKeeper,
}

/// A command in the form in which it is sent to a store: its text and parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WireCommand {
    /// The command's name, such as `acquire` or `release`. The gate before it is called `send:<name>`.
    pub name: CommandName,
    pub language: CommandLanguage,
    pub text: &'static str,
    pub params: Vec<Param>,
}

/// An event that the driver reports to a strategy.
#[derive(Clone, Debug, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Input {
    /// A scheduled job is due, so a new attempt starts.
    Due {
        attempt: AttemptId,
        slot: Slot,
        /// The lock to acquire. Depending on the strategy, there is one lock per schedule, per slot or for all jobs.
        lock: LockName,
        /// A fresh token, for this acquisition only.
        token: Token,
        /// A random number for jitter.
        jitter: u16,
    },
    /// The result of a command. Late replies are reported too, and the strategy decides whether to use them.
    Reply {
        command: CommandId,
        /// When the command was sent: after any wait at its gate, and before its first byte is written.
        sent: At,
        reply: Reply,
    },
    /// The timer requested by [`Strategy::next_timer`] has fired.
    #[strum(serialize = "tick")] // The name in event logs.
    Timer,
    /// The attempt has entered its critical section, and the handler is working.
    Entered { attempt: AttemptId },
    /// The attempt did not enter its critical section, because the grant had already expired (`not_after`).
    #[strum(serialize = "enter refused")]
    EnterRefused { attempt: AttemptId },
    /// The handler ended.
    #[strum(serialize = "work ended")]
    WorkEnded { attempt: AttemptId, how: WorkEnd },
    /// The job's side effect has passed the gate `effect` and is being sent.
    #[strum(serialize = "effect sent")]
    EffectSent { attempt: AttemptId },
    /// The side effect was not sent, because the grant had already expired (`not_after`).
    #[strum(serialize = "effect refused")]
    EffectRefused { attempt: AttemptId },
    /// The sink of the side effect answered, or the request timed out.
    #[strum(serialize = "effect answered")]
    EffectAnswered { attempt: AttemptId, answer: EffectAnswer },
    /// The attempt has left its critical section.
    Left { attempt: AttemptId },
    /// The attempt is cancelled and must release any lock it holds.
    ///
    /// The driver drops outputs that wait at a gate, except `Leave`. It answers a dropped `Send` with
    /// `Reply::NotSent`, `Enter` with `EnterRefused`, and `Effect` with `EffectRefused`.
    Cancel { attempt: AttemptId },
    /// A session lost its connection. The driver reconnects, and answers the command in flight with `Reply::Unknown`.
    #[strum(serialize = "session lost")]
    SessionLost { session: Session },
    /// The replica is shutting down. This has the same effect as `Cancel` for the current attempt.
    Shutdown,
}

impl Input {
    /// The attempt that this input belongs to. `None` for inputs that concern the whole state machine.
    pub fn attempt(&self) -> Option<&AttemptId> {
        match self {
            Input::Due { attempt, .. }
            | Input::Entered { attempt }
            | Input::EnterRefused { attempt }
            | Input::WorkEnded { attempt, .. }
            | Input::EffectSent { attempt }
            | Input::EffectRefused { attempt }
            | Input::EffectAnswered { attempt, .. }
            | Input::Left { attempt }
            | Input::Cancel { attempt } => Some(attempt),
            Input::Reply { .. } | Input::Timer | Input::SessionLost { .. } | Input::Shutdown => None,
        }
    }
}

/// An instruction for the driver. The driver performs a strategy's outputs in their order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Output<O> {
    /// Send a command to a store, possibly after stopping at the gate `send:<name>`. Answered by `Reply`.
    Send {
        command: CommandId,
        attempt: Option<AttemptId>,
        to: Endpoint,
        session: Session,
        op: O,
        /// The reply timeout. Time spent at a gate does not count.
        timeout_ms: u64,
        /// Whether the command is a retry. Retries skip the command's gate, unless the `gated` setting lists the
        /// command.
        retry: bool,
    },
    /// Close a session's connection. The driver opens a new one.
    Discard { session: Session },
    /// The attempt took `slot` from a job queue, and works on it instead of the slot that started the attempt.
    Takes { attempt: AttemptId, slot: Slot },
    /// Enter the critical section. Answered by `Entered` or `EnterRefused`.
    Enter {
        attempt: AttemptId,
        /// The lock's token, or `None` if the strategy uses no lock.
        token: Option<Token>,
        epoch: Option<u64>,
        /// Until when the replica trusts the grant. `None`: the grant does not expire.
        not_after: Option<At>,
        /// The stores that granted the lock.
        nodes: Vec<Endpoint>,
    },
    /// The grant was extended until `not_after`.
    Extended { attempt: AttemptId, not_after: At },
    /// Ask the handler to stop. Answered by `WorkEnded`, even if the handler ignores the request.
    Stop { attempt: AttemptId },
    /// Send the job's side effect. Answered by `EffectSent` or `EffectRefused`, then by `EffectAnswered`.
    Effect {
        attempt: AttemptId,
        epoch: Option<u64>,
        /// The driver does not send the side effect after this time. `None`: the grant does not expire, or the handler
        /// ignores deadlines.
        not_after: Option<At>,
        /// The database session in whose open transaction the effect must be written. Applies only to the `ledger`
        /// sink. Nothing is written if that session has lost its connection since its last command.
        within: Option<Session>,
    },
    /// Leave the critical section. Answered by `Left`. The driver drops the attempt's commands that are still held at a
    /// gate, and answers them with `Reply::NotSent`.
    Leave {
        attempt: AttemptId,
        /// The latest time until which the attempt may wait at the gate `leave`. `None` means no limit.
        not_after: Option<At>,
        /// Whether to skip the gate `leave`, because the deadline passed, the attempt was cancelled or the
        /// connection was lost.
        forced: bool,
        /// A short reason for leaving the critical section.
        why: Why,
    },
    /// The attempt is over.
    Finish {
        attempt: AttemptId,
        outcome: Outcome,
        /// A short reason for the outcome.
        why: Why,
    },
}

/// A callback that is generic over the strategy type, so that [`super::dispatch`] can pick the type by name at run
/// time.
pub trait Visitor {
    type Out;
    fn visit<S: Strategy>(self, variant: Option<&'static str>) -> Self::Out;
}

/// Whether the command succeeded in the store. `None` after an error or a timeout.
pub fn took_effect(reply: &Reply) -> Option<bool> {
    match reply {
        Reply::Rows { affected, .. } => Some(*affected > 0),
        Reply::Redis(value) => Some(!matches!(value, Param::Null | Param::Int(0))),
        _ => None,
    }
}

pub fn one_row(row: Vec<Param>) -> Reply {
    Reply::Rows { affected: 1, row }
}

pub fn no_rows() -> Reply {
    Reply::Rows { affected: 0, row: Vec::new() }
}

/// Saturates at `i64::MAX`, which real values never reach.
pub fn int(number: u64) -> Param {
    Param::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

pub fn text(value: impl ToString) -> Param {
    Param::Text(value.to_string())
}
