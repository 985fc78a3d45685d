//! The part of a run's history that is not about its jobs: the lab's faults, the store requests, and the load.

use std::ops::RangeBounds;

use domain::action::Direction;
use domain::event::{Event, Fault, Kind, Source};
use domain::ids::Endpoint;
use domain::lock_request::{LockRequest, Operation};

use super::History;
use crate::requests::{self, RequestPattern, begins_with_any};
use crate::wording::quoted;

/// How many requests back the commands of a Redis `MULTI` are looked for.
const MAX_QUEUED_COMMANDS: usize = 100;
const READ_COMMANDS: &str =
    "select get mget hget hgetall exists hexists sismember zscore zrange zrangebyscore ttl pttl";

/// The time in which a fault was in force.
#[derive(Clone, Debug)]
pub(crate) struct FaultPeriod {
    pub what: Fault,
    pub asked_ms: i64,
    /// When it had certainly taken effect.
    pub done_ms: i64,
    /// `i64::MAX` while it lasts.
    pub until_ms: i64,
}

impl FaultPeriod {
    pub fn overlaps(&self, from_ms: i64, until_ms: i64) -> bool {
        self.asked_ms <= until_ms && from_ms <= self.until_ms
    }
}

/// A request to a store. Its time is when it reached the link, even if it was held there.
#[derive(Clone, Debug)]
pub(crate) struct StoreRequest {
    pub replica: String,
    pub store: Endpoint,
    pub text: String,
    pub reply: Option<String>,
    pub at_ms: i64,
    pub connection: u64,
    /// The numbers of its event and of that of its reply, which is `u64::MAX` until it comes.
    pub seq: u64,
    pub reply_seq: u64,
    /// What it does to a lock, if its whole shape is known.
    pub lock: Option<LockRequest>,
    pub transaction: TransactionState,
}

/// What has become of a request's transaction. Outside of one, a request is committed at its own time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TransactionState {
    Open,
    Committed { at_ms: i64 },
    RolledBack,
}

/// The store's answer to a request that checks and writes in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimReply {
    Granted,
    Refused,
}

impl StoreRequest {
    pub fn pattern(&self) -> RequestPattern {
        RequestPattern::of(self.store, &self.replica, &self.text)
    }

    /// Whether it is a `SETNX`, or a `SET` with `NX`.
    pub fn claims_key(&self) -> bool {
        let has_nx = self.text.split(' ').skip(2).any(|word| word.eq_ignore_ascii_case("NX"));
        begins_with_any(&self.text, "setnx") || (begins_with_any(&self.text, "set") && has_nx)
    }

    /// `None` if the reply does not tell. What a script's reply means is up to its author.
    pub fn claim_reply(&self) -> Option<ClaimReply> {
        let reply = self.reply.as_deref()?;
        if self.claims_key() || self.text.to_ascii_lowercase().contains("pg_try_advisory") {
            return match reply {
                "OK" | "1" | "t" => Some(ClaimReply::Granted),
                "(nil)" | "0" | "f" => Some(ClaimReply::Refused),
                _ => None,
            };
        }
        if self.is_refusal() || reply.starts_with("error: duplicate key") {
            return Some(ClaimReply::Refused);
        }
        Some(if self.rows_written()? == 0 { ClaimReply::Refused } else { ClaimReply::Granted })
    }

    pub fn has_operation(&self, operation: Operation) -> bool {
        self.lock.as_ref().is_some_and(|lock| lock.operation == operation)
    }

    pub fn is_refusal(&self) -> bool {
        self.has_operation(Operation::Take) && self.has_succeeded() == Some(false)
    }

    pub fn is_for_lock(&self, name: &str) -> bool {
        self.lock.as_ref().is_some_and(|lock| lock.name == name)
    }

    /// Whether the store has done to the lock what was asked, if the reply tells.
    pub fn has_succeeded(&self) -> Option<bool> {
        self.lock.as_ref()?.has_succeeded(self.reply.as_deref()?)
    }

    /// ShedLock takes a lock with an insert at first, and with an update from then on.
    pub fn is_same_kind_as(&self, other: &StoreRequest) -> bool {
        let is_for_same = other.has_operation(Operation::Take)
            && other.lock.as_ref().is_some_and(|lock| self.is_for_lock(&lock.name));
        (self.has_operation(Operation::Take) && is_for_same) || self.pattern() == other.pattern()
    }

    pub fn lease_ms(&self) -> Option<i64> {
        self.lock.as_ref()?.lease_ms
    }

    /// A query that calls a function, locks rows or has a further statement may do more.
    pub fn only_reads(&self) -> bool {
        let is_simple = !self.text.contains(['(', ';']) && !self.text.to_ascii_lowercase().contains(" for ");
        is_simple && begins_with_any(&self.text, READ_COMMANDS)
    }

    /// Whether it certainly takes no lock.
    pub fn takes_no_lock(&self) -> bool {
        self.only_reads() || self.is_unconditional_write()
    }

    pub fn has_failed(&self) -> bool {
        let errors = ["error: ", "ERR ", "NOSCRIPT ", "READONLY ", "LOADING "];
        self.reply.as_deref().is_some_and(|reply| errors.iter().any(|error| reply.starts_with(error)))
    }

    /// As in "A sent `SETNX a 1`, and got `0`".
    pub fn in_words(&self) -> String {
        format!("{} sent {}", self.replica, self.quoted_with_reply())
    }

    pub fn rows_written(&self) -> Option<u64> {
        let reply = self.reply.as_deref()?;
        reply.strip_prefix("UPDATE ").or(reply.strip_prefix("INSERT 0 "))?.parse().ok()
    }

    /// As in "`SETNX a 1`, and got `0`".
    pub fn quoted_with_reply(&self) -> String {
        match &self.reply {
            Some(reply) if reply.is_empty() => format!("{}, and got an empty reply", quoted(&self.text)),
            Some(reply) => format!("{}, and got {}", quoted(&self.text), quoted(reply)),
            None => quoted(&self.text),
        }
    }

    pub(crate) fn is_unconditional_write(&self) -> bool {
        requests::is_unconditional_write(self.store, &self.text)
    }
}

/// A replica had to wait for a core in the second before `at_ms`.
#[derive(Clone, Debug)]
pub(crate) struct CpuWait {
    pub replica: String,
    pub waited_ms: i64,
    pub at_ms: i64,
    pub was_up: bool,
}

/// A start that took longer than planned, and ended at `at_ms`.
#[derive(Clone, Debug)]
pub(crate) struct SlowRestart {
    pub name: String,
    pub took_ms: i64,
    pub planned_ms: i64,
    pub at_ms: i64,
}

impl History {
    pub(super) fn push_traffic(&mut self, event: &Event) {
        let Kind::AdapterTraffic { connection, nth, direction, text, .. } = &event.kind else { return };
        let Source::Link { replica, endpoint } = &event.source else { return };
        self.stores_used.insert(*endpoint);
        let id = (replica.clone(), *endpoint, *connection, *nth);
        if *direction == Direction::Reply {
            match self.unanswered_requests.remove(&id) {
                Some(index) => {
                    self.requests[index].reply = Some(text.clone());
                    self.requests[index].reply_seq = event.seq;
                }
                None => self.add_exec_reply(*connection, text),
            }
            return;
        }
        let at_ms = self.wall_ms(event.at_us);
        let has_statement = |names| {
            *endpoint == Endpoint::Postgres && text.split(';').any(|statement| begins_with_any(statement, names))
        };
        let mut transaction_requests = self.open_transactions.remove(connection);
        if has_statement("begin start") {
            transaction_requests.get_or_insert_default();
        }
        if !requests::is_housekeeping(*endpoint, text) {
            if let Some(transaction_requests) = &mut transaction_requests {
                transaction_requests.push(self.requests.len());
            }
            if self.lock_reader.learn(*endpoint, text) {
                self.requests
                    .iter_mut()
                    .for_each(|request| request.lock = self.lock_reader.read(request.store, &request.text));
            }
            self.unanswered_requests.insert(id, self.requests.len());
            self.requests.push(StoreRequest {
                replica: replica.clone(),
                store: *endpoint,
                text: text.clone(),
                reply: None,
                at_ms,
                connection: *connection,
                seq: event.seq,
                reply_seq: u64::MAX,
                lock: self.lock_reader.read(*endpoint, text),
                transaction: if transaction_requests.is_some() {
                    TransactionState::Open
                } else {
                    TransactionState::Committed { at_ms }
                },
            });
        }
        let Some(transaction_requests) = transaction_requests else { return };
        let end = if has_statement("commit end") {
            TransactionState::Committed { at_ms }
        } else if text.trim_end_matches(';').eq_ignore_ascii_case("rollback") {
            TransactionState::RolledBack
        } else {
            self.open_transactions.insert(*connection, transaction_requests);
            return;
        };
        for index in transaction_requests {
            self.requests[index].transaction = end;
        }
    }

    /// After queued commands, the next reply without a request of its own is that to EXEC. Adds it to their replies.
    fn add_exec_reply(&mut self, connection: u64, text: &str) {
        let recent = self.requests.iter_mut().rev().take(MAX_QUEUED_COMMANDS);
        let on_connection = recent.filter(|request| request.connection == connection);
        for reply in on_connection.map_while(|request| request.reply.as_mut().filter(|reply| *reply == "QUEUED")) {
            *reply += &format!(", then from EXEC: {text}");
        }
    }

    /// Whether a fault concerned this replica or a store in that time.
    pub(crate) fn has_fault(&self, replica: &str, from_ms: i64, until_ms: i64) -> bool {
        let mut faults = self.faults.values().filter(|period| period.overlaps(from_ms, until_ms));
        faults.any(|period| period.what.replica().is_none_or(|name| name == replica))
    }

    pub(crate) fn requests_in(&self, times_ms: impl RangeBounds<i64>) -> impl Iterator<Item = &StoreRequest> {
        self.requests.iter().filter(move |request| times_ms.contains(&request.at_ms))
    }

    pub(crate) fn faults_on<'a>(&'a self, replica: &'a str) -> impl Iterator<Item = &'a FaultPeriod> {
        self.faults.values().filter(move |period| period.what.replica() == Some(replica))
    }

    /// How long a replica has waited for a core since then.
    pub fn waited_ms(&self, replica: &str, since_ms: i64) -> i64 {
        let own_waits = self.cpu_waits.iter().filter(|wait| wait.replica == replica && wait.at_ms >= since_ms);
        own_waits.fold(0, |sum, wait| sum.saturating_add(wait.waited_ms))
    }
}
