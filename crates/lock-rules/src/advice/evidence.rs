//! Looks in a run's log for the cause of a breach.
//!
//! ```text
//! 2.0 s  B is granted the lock that A has lost
//! 2.1 s  A: PSETEX presence → OK      compares no token, but is for another key
//! 2.1 s  A: EVAL … the lock → 0       the store turns the renewal down
//! 4.8 s  A has reported nothing       the breach
//! ```
//!
//! So A is told to report that refusal. After a 1, it would be told not to take the lock again, and after a reply that
//! means nothing to these rules, it would get no advice.

use domain::action::{Direction, Request};
use domain::ids::Endpoint;
use domain::lock_request::{LockKind, Operation};

use super::LockAdvice;
use crate::judge::{Breach, LockOperation, LockSymptom, SETTLE_US};
use crate::traffic::{COMPARE_WORDS, IF_MISSING_WORDS};
use crate::transcript::{FaultKind, LinkState, LockCall, MAX_LAG_US, StoreMessage, Transcript, micros};

const SUBSCRIBE_COMMANDS: &[&str] = &["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "LISTEN", "Watch"];

/// A breach, together with the call and the store requests that are to blame for it.
pub(super) struct BreachContext<'a> {
    pub breach: &'a Breach,
    transcript: &'a Transcript,
    /// The call that is to blame. `None` if it is the library's own renewals.
    call: Option<&'a LockCall>,
    /// What the operation that is to blame sent to one node.
    pub requests: Vec<&'a StoreMessage>,
}

impl<'a> BreachContext<'a> {
    pub fn of(breach: &'a Breach, transcript: &'a Transcript) -> BreachContext<'a> {
        let call = transcript
            .calls
            .iter()
            .find(|call| call.seq == breach.blamed_seq && LockOperation::of(call) == breach.operation);
        let mut requests: Vec<&StoreMessage> = match call {
            Some(call) => transcript.messages_of(call).collect(),
            None => {
                let messages = transcript.messages_between(breach.from_us, breach.at_us).iter();
                messages
                    .filter(|message| {
                        message.replica == breach.replica
                            && (message.call.is_none() || message.seq == breach.blamed_seq)
                    })
                    .collect()
            }
        };
        let last_node = requests.last().map(|message| message.to);
        requests.retain(|message| {
            Some(message.to) == last_node
                && !message.is_housekeeping()
                && !transcript.is_for_other_lock(message, &breach.lock)
        });
        BreachContext { breach, transcript, call, requests }
    }

    pub fn blamed_call_request_count(&self) -> usize {
        if self.call.is_some() { self.requests.len() } else { 0 }
    }

    /// The advice of the first rule whose symptom matches and whose evidence is in the log.
    pub fn advice(&self) -> Option<LockAdvice> {
        use LockSymptom::*;
        let advice = match self.breach.symptom {
            TwoHolders | RenewsLostLock | RenewalDoesNotLast if self.relies_on_minority() => LockAdvice::CountMajority,
            RenewsLostLock | RenewalDoesNotLast | SilentLoss if self.has_lost_session() => {
                LockAdvice::AskAfterReconnect
            }
            TwoHolders if self.repeats_lost_request() && self.has_lease() => LockAdvice::RenewInheritedLease,
            TwoHolders if self.writes_blindly() && !self.has_condition() => LockAdvice::TakeAtomically,
            FreesOthersLock | OverwritesOthersLock if self.writes_blindly() => {
                LockAdvice::CompareToken(self.breach.operation)
            }
            RenewsLostLock | SilentLoss | SilentDuringFault => self.advice_for_hidden_loss()?,
            // The judge has seen the failed request, and the one that gave the lock away.
            FailedRenewalFreesLock => LockAdvice::KeepLockOnFailure,
            LateDeadline if self.deadline_counts_from(self.call?.end_us()) => LockAdvice::CountFromRequest,
            ExpiredOnArrival if self.requests.len() > 1 && self.deadline_counts_from(self.call?.sent_us) => {
                LockAdvice::CountFromLastTry
            }
            ReleasesLostLock if self.requests_for_lock().last()?.was_rejected() => LockAdvice::PassOnRefusedRelease,
            // The judge has seen both requests.
            ReportsOwnReleaseAsLoss => LockAdvice::DistrustRepeatedRelease,
            DoesNotExpire if self.leaves_key_without_expiry() => LockAdvice::SetExpiryAtOnce,
            DoesNotExpire if self.passes_lease_as_seconds() => LockAdvice::UseMilliseconds,
            DoesNotExpire | RenewalsFallBehind if self.renewal_reads_expiry() => LockAdvice::ReplaceExpiry,
            DoesNotExpire if self.outlives_session() => LockAdvice::TieToSession,
            NotReleased if self.had_fault(FaultKind::Cancel) && self.sent_nothing() => LockAdvice::KeepTokenForRetry,
            NotReleased if self.ends_with_error_reply() => LockAdvice::PassOnReleaseError,
            NotReleased | DoesNotExpire | ReportsHeldLockAsLost if self.unlock_on_other_connection().is_some() => {
                LockAdvice::UnlockOnSameConnection
            }
            NotReleased | ReportsHeldLockAsLost if self.refused_release().is_some() && self.outlasts_release() => {
                LockAdvice::ReleaseWithOwnToken
            }
            NotReleased if self.had_no_fault_before_breach() && self.sent_nothing() && self.has_lease() => {
                LockAdvice::SendRelease
            }
            KeptAfterFailure if self.call?.is_error() && self.renews_after_call() => LockAdvice::StopRenewalsOnError,
            KeptAfterFailure if self.ran_out_of_time() && self.renews_after_call() => LockAdvice::ReleaseLateGrant,
            SendsAfterRelease if self.renews_after_call() => LockAdvice::StopRenewalsFirst,
            ReportsLossAfterRelease if self.renewal_crossed_call() => LockAdvice::IgnoreCrossingRenewal,
            MissesWakeUp => self.advice_for_missed_notice()?,
            ExceedsWaitLimit if self.tries_after_limit() => LockAdvice::CheckLimit,
            GivesUpEarly if !self.call?.is_error() && !self.requests.is_empty() => LockAdvice::KeepTrying,
            // Without a lease, the open transaction may be the lock itself.
            WaitsInStore if self.has_open_transaction() && self.has_lease() => LockAdvice::AvoidOpenTransaction,
            MissesScripts if !self.sends_script() => LockAdvice::SendScriptAgain,
            RefusedWhileFree if self.sent_nothing() && self.has_failed_before() => LockAdvice::ResetClient,
            _ => return None,
        };
        Some(advice)
    }

    /// Those of the requests that are for the lock itself, and not for some other key of the library.
    pub fn requests_for_lock(&self) -> impl Iterator<Item = &'a StoreMessage> {
        self.requests.iter().copied().filter(|message| self.transcript.concerns_lock(message, &self.breach.lock))
    }

    /// All that the replica sent up to the breach.
    fn requests_before_breach(&self) -> impl DoubleEndedIterator<Item = &'a StoreMessage> {
        self.transcript
            .messages_between(0, self.breach.at_us)
            .iter()
            .filter(|message| message.replica == self.breach.replica)
    }

    /// The calls for this lock that were answered in the breach's time.
    fn calls_during_breach(&self) -> impl Iterator<Item = &'a LockCall> {
        let Breach { lock, from_us, at_us, .. } = self.breach;
        self.transcript
            .calls
            .iter()
            .filter(move |call| call.lock == *lock && (*from_us..=*at_us).contains(&call.end_us()))
    }

    fn grant_to_other_replica(&self) -> Option<&'a LockCall> {
        self.calls_during_breach().find(|call| {
            call.is_acquire() && call.replica == self.breach.other && call.reported_success() == Some(true)
        })
    }

    fn had_fault(&self, kind: FaultKind) -> bool {
        self.breach
            .faults(self.transcript)
            .any(|injected| injected.kind == kind && injected.replica == self.breach.replica)
    }

    fn sent_nothing(&self) -> bool {
        let Some(call) = self.call else { return false };
        !self.transcript.omits_messages && self.transcript.messages_of(call).next().is_none()
    }

    fn lease_ms(&self) -> Option<u64> {
        match self.call?.request {
            Request::Acquire { lease_ms, .. } | Request::Renew { lease_ms } => Some(lease_ms),
            Request::Release | Request::Cancel => None,
        }
    }

    /// Whether the operation changed the lock without checking who holds it, and without `WATCH` or `FOR UPDATE`.
    fn writes_blindly(&self) -> bool {
        let is_guard = |message: &&StoreMessage| {
            message.is_command(&["WATCH"]) || message.text.to_lowercase().contains("for update")
        };
        self.requests_for_lock().any(|message| message.is_blind_write() && !message.was_rejected())
            && !self.requests.iter().any(is_guard)
    }

    fn has_condition(&self) -> bool {
        self.requests_for_lock().any(|message| {
            message.has_word(IF_MISSING_WORDS)
                || message.has_word(COMPARE_WORDS)
                || message.has_word(&["EVAL", "EVALSHA", "Txn"])
        })
    }

    /// Whether a call said yes with the support of some nodes, but not of most.
    fn relies_on_minority(&self) -> bool {
        let nodes = &self.transcript.stores;
        let has_node_agreed = |call: &LockCall, node: Endpoint| {
            let last =
                self.transcript.messages_of(call).rfind(|message| message.to == node && !message.is_housekeeping());
            last.is_some_and(|message| message.was_accepted() && message.replied_us() <= call.end_us())
        };
        let mut successful_calls = self
            .calls_during_breach()
            .filter(|call| call.reported_success() == Some(true) && LockOperation::of(call) != LockOperation::Release);
        successful_calls.any(|call| {
            let agreeing_nodes = nodes.iter().filter(|node| has_node_agreed(call, **node)).count();
            (1..=nodes.len() / 2).contains(&agreeing_nodes)
        })
    }

    fn has_lease(&self) -> bool {
        let mut answers = self.transcript.calls.iter().filter_map(|call| call.answer.as_ref());
        !answers.any(|answer| answer.reply.never_expires)
    }

    fn had_no_fault_before_breach(&self) -> bool {
        self.transcript.injected_faults.iter().all(|injected| injected.at_us > self.breach.at_us)
    }

    /// Whether, without any fault, the next acquire found the lock still taken.
    fn outlasts_release(&self) -> bool {
        let Some(release) = self.call.filter(|call| call.request == Request::Release) else { return false };
        let mut later =
            self.transcript.calls.iter().filter(|call| call.end_us() > release.end_us() && call.lock == release.lock);
        let is_refused =
            later.find(|call| call.is_acquire()).is_some_and(|call| call.reported_success() == Some(false));
        self.had_no_fault_before_breach() && (self.breach.symptom == LockSymptom::NotReleased || is_refused)
    }

    /// The last request of the release, if the store turned it down and accepted no other.
    pub fn refused_release(&self) -> Option<&'a StoreMessage> {
        let last = *self.requests.last()?;
        (last.is_refused_release() && !self.requests.iter().any(|message| message.was_accepted())).then_some(last)
    }

    /// The replica's refused unlock of an advisory lock that it was granted on another connection, which is still open.
    pub fn unlock_on_other_connection(&self) -> Option<&'a StoreMessage> {
        let advisory_lock_name = |message: &StoreMessage, operation, has_succeeded| {
            let (lock, outcome) = message.outcome()?;
            (lock.kind == LockKind::Advisory && lock.operation == operation && outcome == has_succeeded)
                .then_some(lock.name)
        };
        let mut earlier = self.requests_before_breach().rev();
        let (unlock, name) =
            earlier.find_map(|message| Some((message, advisory_lock_name(message, Operation::Release, false)?)))?;
        let grant =
            earlier.find(|message| advisory_lock_name(message, Operation::Take, true).as_ref() == Some(&name))?;
        let is_of_breach = unlock.at_us >= self.breach.from_us && !self.had_fault(FaultKind::Reset);
        (is_of_breach && grant.connection != unlock.connection).then_some(unlock)
    }

    /// Only a session of Postgres ends with its connection.
    fn has_lost_session(&self) -> bool {
        !self.has_lease()
            && self.requests.iter().any(|message| message.to == Endpoint::Postgres)
            && self.had_fault(FaultKind::Reset)
    }

    /// Whether the first holder's grant repeats, word for word, a request whose reply was lost.
    fn repeats_lost_request(&self) -> bool {
        let transcript = self.transcript;
        let Some(grant) = self.grant_to_other_replica() else { return false };
        let struck_requests =
            self.breach.faults(transcript).filter_map(|injected| Some(&transcript.messages[injected.message?]));
        let mut lost = struck_requests.filter(|message| {
            message.replica == grant.replica && message.at_us < grant.sent_us && message.reply.is_none()
        });
        lost.any(|lost| transcript.messages_of(grant).any(|message| message.text == lost.text))
    }

    /// Goes by what the store told the renewals after the other replica had got the lock.
    fn advice_for_hidden_loss(&self) -> Option<LockAdvice> {
        let Breach { replica, at_us, .. } = self.breach;
        let lost_us = self.grant_to_other_replica()?.end_us();
        let answered: Vec<&StoreMessage> =
            self.requests_for_lock().filter(|message| (lost_us..=*at_us).contains(&message.replied_us())).collect();
        // One node of several does not speak for the lock.
        let has_one_node = self.transcript.stores.len() == 1;
        match answered.iter().rfind(|message| message.was_accepted() || message.was_rejected()) {
            Some(last) if last.was_accepted() && last.is_blind_write() && self.writes_blindly() => {
                Some(LockAdvice::CompareToken(LockOperation::Renew))
            }
            Some(last) if has_one_node && last.was_rejected() => Some(LockAdvice::ReportRefusal),
            Some(last) if has_one_node && last.held != Some(Direction::Reply) => Some(LockAdvice::NeverRetake),
            Some(_) => None,
            None => {
                let faults = self.transcript.link_faults_of(replica, lost_us, lost_us);
                let is_blocked = faults
                    .iter()
                    .any(|fault| fault.until_us >= *at_us && !matches!(fault.state, LinkState::Slow { .. }));
                if is_blocked { Some(LockAdvice::WatchOwnClock) } else { None }
            }
        }
    }

    /// Whether the call's `valid_until_ms` is about one lease after `from_us`.
    fn deadline_counts_from(&self, from_us: u64) -> bool {
        let Some(answer) = self.call.and_then(|call| call.answer.as_ref()) else { return false };
        let Some(deadline_us) = answer.valid_until_us else { return false };
        let lease_us = micros(answer.reply.lease_ms.or(self.lease_ms()).unwrap_or_default());
        (from_us + lease_us / 2..=from_us + lease_us + MAX_LAG_US).contains(&deadline_us)
    }

    fn leaves_key_without_expiry(&self) -> bool {
        let sets_key_without_expiry = |message: &StoreMessage| {
            message.is_to_redis() && message.is_command(&["SET", "SETNX"]) && !message.sets_expiry()
        };
        self.requests_for_lock().any(sets_key_without_expiry)
            && !self.requests_for_lock().any(|message| message.sets_expiry() && message.was_accepted())
    }

    fn passes_lease_as_seconds(&self) -> bool {
        let Some(lease_ms) = self.lease_ms() else { return false };
        self.requests_for_lock().any(|message| {
            message.has_word(&["EX", "EXPIRE", "HEXPIRE", "SETEX"]) && message.has_word(&[&lease_ms.to_string()])
        })
    }

    fn renewal_reads_expiry(&self) -> bool {
        self.breach.operation == LockOperation::Renew
            && self.requests_for_lock().any(|message| self.script_source_of(message).has_word(&["PTTL", "TTL"]))
    }

    /// The request that has loaded the script which `request` runs by its hash, or else `request` itself.
    fn script_source_of(&self, request: &'a StoreMessage) -> &'a StoreMessage {
        let mut loads = self.transcript.messages.iter().filter(|message| message.is_command(&["SCRIPT"]));
        let hash = request.text.split(' ').nth(1);
        loads.find(|load| load.reply.as_ref().is_some_and(|(_, reply)| Some(reply.as_str()) == hash)).unwrap_or(request)
    }

    fn outlives_session(&self) -> bool {
        self.had_fault(FaultKind::Kill)
            && self.transcript.has_sessions()
            && self.requests.iter().any(|message| message.is_command(&["create", "Put", "Txn"]))
    }

    fn ends_with_error_reply(&self) -> bool {
        let (Some(call), Some(last)) = (self.call, self.requests.last()) else { return false };
        self.transcript.process_of(call).error_replies.overlaps(last.at_us, last.replied_us())
    }

    /// Whether the library, well after the call, set an expiry or repeated what it had sent by itself before.
    fn renews_after_call(&self) -> bool {
        let Some(call) = self.call else { return false };
        let background_requests = || {
            self.requests_before_breach()
                .filter(|message| message.call.is_none() && self.transcript.concerns_lock(message, &self.breach.lock))
        };
        let Some(last) = background_requests().next_back() else { return false };
        if last.at_us < call.end_us() + SETTLE_US {
            return false;
        }
        self.script_source_of(last).sets_expiry()
            || last.is_command(&["LeaseKeepAlive"])
            || background_requests()
                .any(|message| message.at_us < call.sent_us && message.request_pattern() == last.request_pattern())
    }

    fn renewal_crossed_call(&self) -> bool {
        let Some(call) = self.call else { return false };
        let mut background_requests = self
            .requests_before_breach()
            .filter(|message| message.call.is_none() && self.transcript.concerns_lock(message, &call.lock));
        background_requests.any(|message| (call.sent_us..=self.breach.at_us).contains(&message.replied_us()))
    }

    fn advice_for_missed_notice(&self) -> Option<LockAdvice> {
        let wait = self.call?;
        let subscription = self.requests_before_breach().rfind(|message| message.is_command(SUBSCRIBE_COMMANDS))?;
        if self.transcript.process_of(wait).resets.overlaps(subscription.at_us, wait.end_us()) {
            return Some(LockAdvice::SubscribeAgain);
        }
        let Some(release) = self.calls_during_breach().filter(|call| call.request == Request::Release).last() else {
            // etcd announces an expiry as it does a release.
            return if self.transcript.has_sessions() { None } else { Some(LockAdvice::LookAfterExpiry) };
        };
        let mut held =
            self.transcript.messages_of(wait).filter(|message| message.held.is_some() && message.reply.is_some());
        if held.any(|message| message.at_us < release.end_us() && message.replied_us() > release.sent_us) {
            return Some(LockAdvice::ListenBeforeLooking);
        }
        None
    }

    /// Whether an acquire was refused after a try whose reply came too late for its `wait_ms`.
    fn ran_out_of_time(&self) -> bool {
        let Some(call) = self.call else { return false };
        let limit_us = call.sent_us + call.wait_us();
        let has_late_reply =
            self.requests.iter().any(|message| message.reply.is_some() && message.replied_us() > limit_us);
        call.wait_us() > 0 && call.reported_success() == Some(false) && has_late_reply
    }

    fn tries_after_limit(&self) -> bool {
        let Some(call) = self.call else { return false };
        let too_late = call.sent_us + call.wait_us() + SETTLE_US..self.breach.at_us;
        self.transcript
            .messages_of(call)
            .filter(|message| too_late.contains(&message.at_us) && self.transcript.mentions_lock(message, &call.lock))
            .count()
            > 2 * self.transcript.stores.len()
    }

    fn has_open_transaction(&self) -> bool {
        let has_ended = |message: &StoreMessage| {
            message.has_word(&["COMMIT", "ROLLBACK"]) && message.replied_us() <= self.breach.at_us
        };
        self.requests_before_breach()
            .rev()
            .take_while(|message| !has_ended(message))
            .any(|message| message.has_word(&["BEGIN"]) || message.is_command(&["START"]))
    }

    fn sends_script(&self) -> bool {
        self.requests_before_breach()
            .any(|message| message.at_us >= self.breach.from_us && message.is_command(&["EVAL", "SCRIPT"]))
    }

    fn has_failed_before(&self) -> bool {
        [FaultKind::Reset, FaultKind::ErrorReply, FaultKind::Cancel].into_iter().any(|kind| self.had_fault(kind))
    }
}
