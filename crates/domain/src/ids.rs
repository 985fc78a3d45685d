//! Names and numbers that the event log, the strategies and the pages share. Each one prints and serialises as a short
//! text, so that people can read a log.

mod command_name;
mod strategy_name;

use borsh::{BorshDeserialize, BorshSerialize};
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

pub use command_name::{CommandName, LoggedName};
pub use strategy_name::StrategyName;

/// The error returned when an identifier fails to parse.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not {wanted}")]
pub struct InvalidName {
    pub text: String,
    /// Describes the expected format, for the error message.
    pub wanted: &'static str,
}

/// Makes a type serialise as its `Display` text and deserialise with `FromStr`.
macro_rules! as_text {
    ($t:ty) => {
        impl From<$t> for String {
            fn from(value: $t) -> String {
                value.to_string()
            }
        }
        impl TryFrom<String> for $t {
            type Error = InvalidName;
            fn try_from(text: String) -> Result<Self, InvalidName> {
                text.parse()
            }
        }
    };
}
pub(crate) use as_text;

/// One firing of a schedule, whose work must happen exactly once. Prints as `settle-invoices@1764450000000`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Slot {
    pub schedule: String,
    /// Fire time, in milliseconds since the Unix epoch. It never depends on when a process started.
    pub fire_ms: i64,
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.schedule, self.fire_ms)
    }
}

impl FromStr for Slot {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        text.rsplit_once('@')
            .and_then(|(schedule, ms)| Some(Slot { schedule: schedule.to_owned(), fire_ms: ms.parse().ok()? }))
            .ok_or_else(|| InvalidName { text: text.to_owned(), wanted: "a tick of the form `schedule@milliseconds`" })
    }
}
as_text!(Slot);

/// One replica's attempt at one slot. Prints as `A.2.17`: replica, incarnation, number.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
pub struct AttemptId {
    pub replica: String,
    /// 1 for the first process with this name, 2 for the next, and so on.
    pub incarnation: u32,
    /// The attempt's number within the process, from 1.
    pub n: u32,
}

impl fmt::Display for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.replica, self.incarnation, self.n)
    }
}

impl FromStr for AttemptId {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let invalid =
            || InvalidName { text: text.to_owned(), wanted: "an attempt id of the form `replica.incarnation.number`" };
        let mut parts = text.rsplitn(3, '.');
        let n = parts.next().and_then(|p| p.parse().ok()).ok_or_else(invalid)?;
        let incarnation = parts.next().and_then(|p| p.parse().ok()).ok_or_else(invalid)?;
        let replica = parts.next().ok_or_else(invalid)?.to_owned();
        Ok(AttemptId { replica, incarnation, n })
    }
}
as_text!(AttemptId);

/// The lock's name in the store: the job schedule's name, or `schedule@fire_ms` if the lock is for one firing only.
pub type LockName = String;

/// Proves that an attempt owns a lock: 160 random bits in hexadecimal, new for each acquisition.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(transparent)]
pub struct Token(pub String);

impl Token {
    /// Derives a new token from this one, for a retry of the acquisition.
    #[must_use]
    pub fn next(&self) -> Token {
        let mut text: Vec<char> = self.0.chars().collect();
        if !text.is_empty() {
            text.rotate_left(1);
        }
        Token(text.into_iter().collect())
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A command's sequence number, from 1. Each replica process counts separately for each scheduled job, so the number is
/// not globally unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(transparent)]
pub struct CommandId(pub u32);

/// A network destination: a store, the bank service, or the replication connection of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Endpoint {
    Postgres,
    /// Nodes are numbered from 1 to [`Endpoint::REDIS_NODES`].
    Redis(u8),
    /// The replication connection from this Redis node to its standby.
    RedisReplica(u8),
    /// The simulated bank: an HTTP service that receives the job's payments.
    Bank,
    Etcd,
    ZooKeeper,
    /// The replication connection from Postgres to its standby.
    PostgresReplica,
    /// A store that a user's application brings along. Its links do not know its protocol.
    Other,
}

impl Endpoint {
    pub const REDIS_NODES: u8 = 5;

    /// The stores that start only when a run needs them.
    pub const COORDINATORS: [Endpoint; 2] = [Endpoint::Etcd, Endpoint::ZooKeeper];

    pub fn is_coordinator(self) -> bool {
        Self::COORDINATORS.contains(&self)
    }

    /// The primary store that this replication connection copies from. `None` for all other endpoints.
    pub fn primary(self) -> Option<Endpoint> {
        match self {
            Endpoint::RedisReplica(node) => Some(Endpoint::Redis(node)),
            Endpoint::PostgresReplica => Some(Endpoint::Postgres),
            _ => None,
        }
    }

    /// The endpoints that replicas can reach in every run: Postgres, the Redis nodes and the bank.
    pub fn of_replicas() -> impl Iterator<Item = Endpoint> {
        [Endpoint::Postgres].into_iter().chain((1..=Self::REDIS_NODES).map(Endpoint::Redis)).chain([Endpoint::Bank])
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Postgres => f.write_str("postgres"),
            Endpoint::Redis(n) => write!(f, "redis-{n}"),
            Endpoint::RedisReplica(n) => write!(f, "redis-{n}/replica"),
            Endpoint::Bank => f.write_str("bank"),
            Endpoint::Etcd => f.write_str("etcd"),
            Endpoint::ZooKeeper => f.write_str("zookeeper"),
            Endpoint::PostgresReplica => f.write_str("postgres/replica"),
            Endpoint::Other => f.write_str("other-store"),
        }
    }
}

impl FromStr for Endpoint {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let parse_node_number = |digits: &str| digits.parse().ok().filter(|n| (1..=Endpoint::REDIS_NODES).contains(n));
        let found = match text {
            "postgres" => Some(Endpoint::Postgres),
            "bank" => Some(Endpoint::Bank),
            "etcd" => Some(Endpoint::Etcd),
            "zookeeper" => Some(Endpoint::ZooKeeper),
            "postgres/replica" => Some(Endpoint::PostgresReplica),
            "other-store" => Some(Endpoint::Other),
            _ => text.strip_prefix("redis-").and_then(|rest| match rest.strip_suffix("/replica") {
                Some(digits) => parse_node_number(digits).map(Endpoint::RedisReplica),
                None => parse_node_number(rest).map(Endpoint::Redis),
            }),
        };
        found.ok_or_else(|| InvalidName {
            text: text.to_owned(),
            wanted: "an endpoint: postgres, redis-1 to redis-5, etcd, zookeeper, redis-1/replica, postgres/replica \
                     or bank",
        })
    }
}
as_text!(Endpoint);

/// Selects the receiver of a job's side effects (its payments).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum SinkName {
    /// The simulated bank: an HTTP service with its own store.
    #[default]
    Bank,
    /// A table in the run's Postgres database.
    Ledger,
}

/// A time on a replica's monotonic clock, in milliseconds. Model tests use small numbers: 0, 1, 2 and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(transparent)]
pub struct At(pub u64);

impl At {
    pub fn plus(self, ms: u64) -> At {
        At(self.0.saturating_add(ms))
    }
    /// The time `ms` earlier, but never before 0.
    pub fn minus(self, ms: u64) -> At {
        At(self.0.saturating_sub(ms))
    }
}

/// A breakpoint in an attempt. A replica waits there until a scenario step or the user lets it continue.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Gate {
    /// The replica waits before it sends the command with this name. `None` matches any command.
    Send(Option<CommandName>),
    /// The replica waits before it enters the critical section.
    Enter,
    /// The replica waits before it sends the effect, after its last check that it still holds the lock.
    Effect,
    /// The replica waits before it leaves the critical section.
    Leave,
    /// The replica waits after the attempt has reached its final outcome.
    Done,
    /// The replica waits after its work, before its last check. Only a set-up that asks for it has this gate.
    Check,
}

impl Gate {
    /// The store commands that can have a gate before they are sent.
    pub const COMMANDS: &[CommandName] = CommandName::ALL.split_at(16).0;
    /// Auxiliary commands that have no gate by default. This way, the first gate of every strategy is right
    /// before its lock request.
    pub const OPEN_BY_DEFAULT: [CommandName; 8] = [
        CommandName::Renew,
        CommandName::Mint,
        CommandName::Look,
        CommandName::Ensure,
        CommandName::Begin,
        CommandName::Rollback,
        CommandName::Reap,
        CommandName::Wait,
    ];

    /// Whether this gate from a scenario matches the one that a replica reached. A plain `send` matches any
    /// command.
    pub fn covers(&self, reached: &Gate) -> bool {
        self == reached || matches!((self, reached), (Gate::Send(None), Gate::Send(_)))
    }
}

impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Gate::Send(None) => f.write_str("send"),
            Gate::Send(Some(command)) => write!(f, "send:{command}"),
            Gate::Enter => f.write_str("enter"),
            Gate::Check => f.write_str("check"),
            Gate::Effect => f.write_str("effect"),
            Gate::Leave => f.write_str("leave"),
            Gate::Done => f.write_str("done"),
        }
    }
}

impl FromStr for Gate {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        Ok(match text {
            "send" => Gate::Send(None),
            "enter" => Gate::Enter,
            "check" => Gate::Check,
            "effect" => Gate::Effect,
            "leave" => Gate::Leave,
            "done" => Gate::Done,
            _ => match text.strip_prefix("send:").and_then(CommandName::named) {
                Some(command) if Gate::COMMANDS.contains(&command) => Gate::Send(Some(command)),
                _ => {
                    return Err(InvalidName {
                        text: text.to_owned(),
                        wanted: "a gate: send, send:<command>, enter, check, effect, leave or done; commands: \
                                 acquire, renew, release, mint, publish, complete, rescue, look, key, ensure, begin, \
                                 rollback, expire, confirm, reap, wait",
                    });
                }
            },
        })
    }
}
as_text!(Gate);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_parse_from_their_own_text() {
        for text in ["settle-invoices@1764450000000", "a@b@-3"] {
            assert_eq!(text.parse::<Slot>().unwrap().to_string(), text);
        }
        for text in ["A.1.3", "a.b.12.4"] {
            assert_eq!(text.parse::<AttemptId>().unwrap().to_string(), text);
        }
        for endpoint in Endpoint::of_replicas().chain([Endpoint::RedisReplica(1)]) {
            assert_eq!(endpoint.to_string().parse::<Endpoint>().unwrap(), endpoint);
        }
        for text in ["send", "send:acquire", "enter", "effect", "leave", "done"] {
            assert_eq!(text.parse::<Gate>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn invalid_names_are_refused() {
        assert!("settle-invoices".parse::<Slot>().is_err());
        assert!("A.1".parse::<AttemptId>().is_err());
        assert!("redis-6".parse::<Endpoint>().is_err());
        assert!("send:drop".parse::<Gate>().is_err());
    }
}
