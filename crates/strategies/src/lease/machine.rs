//! The state machine of a lease, up to the critical section: get a new epoch if one is needed, acquire the lock,
//! confirm it, publish the epoch, enter. The modules `inside` and `release` handle renewal and release.
//!
//! A session never has two commands in flight: a release waits for the answer to a renewal.

use domain::event::Why;
use domain::ids::{At, CommandId, Endpoint};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::{EpochSource, StrategyInfo};

use super::attempt::{AfterRelease, LeaseAttempt, PendingCall, Phase, ReceivedGrant};
use super::definition::{AcquireReply, ChangeReply, LeaseRequest, LeaseSettings, LeaseStrategy, read_change_reply};
use super::quorum_call::QuorumCall;
use crate::contract::{Input, Output, Reply, Session, SessionSpec, Strategy};
use crate::critical_section::{AttemptEnd, CriticalSection, HeldLock, end_after_answer};
use crate::epochs::{EPOCHS, EpochStatement, minted_epoch, published_epoch};

/// The maximum number of times that an attempt retries because another replica published a newer epoch. These retries
/// ignore the acquire timeout.
const MAX_OVERTAKEN_RETRIES: u16 = 3;
const OVERTAKEN: AttemptEnd = (Outcome::Skipped, Why::Overtaken);

/// The state machine of the lease strategy `L`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaseMachine<L> {
    pub(super) strategy: L,
    pub(super) settings: LeaseSettings,
    last_command_id: u32,
    attempt: Option<LeaseAttempt>,
}

pub(super) type Outputs<O> = Vec<Output<O>>;

impl<L: LeaseStrategy> Strategy for LeaseMachine<L> {
    type Op = L::Op;

    fn info() -> &'static StrategyInfo {
        L::INFO
    }

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        let strategy = L::new(setup, variant, host);
        let mut settings = strategy.settings(setup);
        settings.epochs &= L::INFO.epochs == EpochSource::Minted;
        LeaseMachine { strategy, settings, last_command_id: 0, attempt: None }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let lock_session = |(to, session): &(Endpoint, Session)| SessionSpec {
            needs_all_keys: self.strategy.needs_all_keys(),
            ..SessionSpec::new(*session, *to, self.strategy.texts())
        };
        let epoch_session = self.settings.epochs.then(EpochStatement::session);
        L::STORES.iter().map(lock_session).chain(epoch_session).collect()
    }

    fn on(&mut self, now: At, input: Input) -> Vec<Output<L::Op>> {
        let mut out = Vec::new();
        match (self.attempt.take(), input) {
            (None, Input::Due { attempt, lock, token, jitter, .. }) => {
                let mut attempt = LeaseAttempt {
                    request: LeaseRequest { attempt, lock, token: self.strategy.token(token) },
                    jitter,
                    tries: 0,
                    overtaken_count: 0,
                    minted_epoch: None,
                    published_epoch: None,
                    give_up_at: now.plus(self.settings.acquire_timeout_ms),
                    lease_end: now,
                    keep_until: None,
                    is_cancelled: false,
                    phase: Phase::Waiting(now),
                };
                self.begin_acquisition(&mut attempt, false, &mut out);
                self.attempt = Some(attempt);
            }
            (Some(current), Input::Due { attempt, .. }) => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
                self.attempt = Some(current);
            }
            (Some(mut attempt), input) if input.attempt().is_none_or(|id| *id == attempt.request.attempt) => {
                match self.on_attempt(&mut attempt, now, &input, &mut out) {
                    Some((outcome, why)) => {
                        out.push(Output::Finish { attempt: attempt.request.attempt, outcome, why });
                    }
                    None => self.attempt = Some(attempt),
                }
            }
            (attempt, _) => self.attempt = attempt,
        }
        out
    }

    fn state(&self) -> &'static str {
        match self.attempt.as_ref().map(|attempt| &attempt.phase) {
            None => "idle",
            Some(Phase::Minting(_)) => "minting",
            Some(Phase::Acquiring(_) | Phase::Confirming(..)) => "acquiring",
            Some(Phase::Publishing(..)) => "publishing",
            Some(Phase::Waiting(_)) => "waiting",
            Some(Phase::Inside { section, .. }) => section.state(),
            Some(Phase::Releasing { .. }) => "releasing",
            Some(Phase::Settling) => "settling",
        }
    }

    fn next_timer(&self) -> Option<At> {
        match &self.attempt.as_ref()?.phase {
            Phase::Waiting(until) => Some(*until),
            Phase::Inside { section, renewal } => match renewal {
                PendingCall::Scheduled(at) if section.needs_grant() => {
                    Some(section.next_timer().map_or(*at, |deadline| deadline.min(*at)))
                }
                _ => section.next_timer(),
            },
            Phase::Releasing { call: PendingCall::Scheduled(at), .. } => Some(*at),
            _ => None,
        }
    }
}

impl<L: LeaseStrategy> LeaseMachine<L> {
    /// Handle an input of the current attempt. Returns the attempt's outcome if it has ended.
    fn on_attempt(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs<L::Op>,
    ) -> Option<AttemptEnd> {
        if matches!(input, Input::Cancel { .. } | Input::Shutdown) {
            attempt.is_cancelled = true;
        }
        match (&mut attempt.phase, input) {
            (Phase::Minting(command), Input::Reply { command: answered, reply, .. }) if command == answered => {
                self.on_minted(attempt, reply, out)
            }
            (Phase::Acquiring(call), Input::Reply { command, sent, reply }) => {
                let store = call.store_of(*command)?;
                let answer = self.strategy.read_acquire_reply(reply);
                call.add_answer(*command, *sent, answer);
                if answer == AcquireReply::Unknown {
                    out.push(Output::Discard { session: L::STORES[store].1 });
                }
                let (sent, call) = (call.sent_at_if_complete()?, call.clone());
                self.on_all_answered(attempt, now, sent, &call, out)
            }
            (Phase::Confirming(command, grant), Input::Reply { command: answered, reply, .. })
                if command == answered =>
            {
                let grant = grant.clone();
                self.on_confirmed(attempt, now, grant, reply, out);
                None
            }
            (Phase::Publishing(command, grant), Input::Reply { command: answered, reply, .. })
                if command == answered =>
            {
                let grant = grant.clone();
                self.on_published(attempt, now, grant, reply, out);
                None
            }
            (Phase::Waiting(_), Input::Cancel { .. } | Input::Shutdown) => Some((Outcome::Skipped, Why::Cancelled)),
            (Phase::Waiting(until), Input::Timer) if now >= *until => {
                self.begin_acquisition(attempt, true, out);
                None
            }
            (Phase::Inside { .. }, _) => {
                self.on_inside(attempt, now, input, out);
                None
            }
            (Phase::Releasing { .. }, _) => self.on_releasing(attempt, now, input, out),
            (Phase::Settling, Input::EffectAnswered { answer, .. }) => Some(end_after_answer(answer)),
            _ => None,
        }
    }

    /// Starts acquiring the lock. First takes a new epoch from Postgres if a guard checks epochs.
    fn begin_acquisition(&mut self, attempt: &mut LeaseAttempt, is_retry: bool, out: &mut Outputs<L::Op>) {
        let mint = EpochStatement::MintAndRead { lock: attempt.request.lock.clone() };
        match self.strategy.epoch_command(mint).filter(|_| self.settings.epochs) {
            Some(op) => attempt.phase = Phase::Minting(self.send_epoch_statement(attempt, op, is_retry, out)),
            None => self.acquire(attempt, is_retry, out),
        }
    }

    fn on_minted(&mut self, attempt: &mut LeaseAttempt, reply: &Reply, out: &mut Outputs<L::Op>) -> Option<AttemptEnd> {
        if *reply == Reply::Unknown {
            out.push(Output::Discard { session: EPOCHS });
        }
        if attempt.is_cancelled {
            return Some((Outcome::Skipped, Why::Cancelled));
        }
        let Some(epoch) = minted_epoch(reply) else { return Some((Outcome::Skipped, Why::NoEpoch)) };
        let is_retry = attempt.minted_epoch.replace(epoch).is_some();
        attempt.published_epoch = published_epoch(reply);
        self.acquire(attempt, is_retry, out);
        None
    }

    fn acquire(&mut self, attempt: &mut LeaseAttempt, is_retry: bool, out: &mut Outputs<L::Op>) {
        let lease_ms = self.settings.lease_ms;
        let all_stores: Vec<usize> = (0..L::STORES.len()).collect();
        let calls = self.send_to_stores(attempt, &all_stores, is_retry, out, |strategy, request, store| {
            strategy.acquire(request, lease_ms, store)
        });
        attempt.phase = Phase::Acquiring(QuorumCall::new(calls));
    }

    /// Decides whether the lock was acquired, once every store has replied or timed out.
    fn on_all_answered(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        sent: At,
        call: &QuorumCall<AcquireReply>,
        out: &mut Outputs<L::Op>,
    ) -> Option<AttemptEnd> {
        let epoch = call.find_map(|answer| if let AcquireReply::Granted(epoch) = answer { epoch } else { None });
        let granting_stores = call.stores(|answer| matches!(answer, AcquireReply::Granted(_)));
        let unanswered_count = call.count(|answer| answer == AcquireReply::Unknown);
        let has_quorum = granting_stores.len() >= self.settings.quorum;
        if has_quorum || (unanswered_count > 0 && self.strategy.defects().takes_timeout_for_grant) {
            let all_stores: Vec<usize> = (0..L::STORES.len()).collect();
            let stores = if has_quorum { granting_stores } else { all_stores };
            let nodes = stores.iter().map(|store| L::STORES[*store].0).collect();
            let sent = if self.strategy.defects().counts_lease_from_reply { now } else { sent };
            self.on_granted(attempt, now, ReceivedGrant { sent, epoch: epoch.or(attempt.minted_epoch), nodes }, out);
            return None;
        }
        let why = if L::STORES.len() > 1 {
            Why::NoQuorum
        } else if unanswered_count > 0 {
            Why::NoAnswer
        } else {
            call.find_map(|answer| if let AcquireReply::NotGranted(why) = answer { Some(why) } else { None })
                .unwrap_or(Why::NotSent)
        };
        let end = (Outcome::Skipped, if attempt.is_cancelled && unanswered_count == 0 { Why::Cancelled } else { why });
        if granting_stores.is_empty() && unanswered_count == 0 {
            if call.count(|answer| answer == AcquireReply::NotSent) == L::STORES.len() {
                return Some(if attempt.is_cancelled { end } else { (Outcome::Skipped, Why::NotSent) });
            }
            return self.retry_later(attempt, now, end);
        }
        // The acquisition failed, but some stores may have granted the lock, so a release is still needed.
        attempt.lease_end = sent.plus(self.settings.lease_ms);
        if self.strategy.defects().keeps_lock_after_failed_try {
            return self.retry_later(attempt, now, end);
        }
        let after = if L::STORES.len() > 1 { AfterRelease::RetryOrEnd(end) } else { AfterRelease::End(end) };
        self.begin_release(attempt, now, after, PendingCall::Idle, out);
        None
    }

    /// Schedules a retry of the acquisition. Returns `end` instead if the attempt is cancelled or out of time.
    pub(super) fn retry_later(&mut self, attempt: &mut LeaseAttempt, now: At, end: AttemptEnd) -> Option<AttemptEnd> {
        let retry_at = now.plus(self.retry_delay_ms(attempt, false));
        // If another replica published its epoch first, retry even past the acquire timeout, up to
        // `MAX_OVERTAKEN_RETRIES` times.
        let replaces_overtaken_try = end == OVERTAKEN && attempt.overtaken_count <= MAX_OVERTAKEN_RETRIES;
        if attempt.is_cancelled || (retry_at > attempt.give_up_at && !replaces_overtaken_try) {
            return Some(end);
        }
        attempt.tries = attempt.tries.wrapping_add(1);
        attempt.phase = Phase::Waiting(retry_at);
        None
    }

    /// Handles a granted lock. The lease is measured from when the request was sent, not from the reply.
    fn on_granted(&mut self, attempt: &mut LeaseAttempt, now: At, grant: ReceivedGrant, out: &mut Outputs<L::Op>) {
        attempt.lease_end = grant.sent.plus(self.settings.lease_ms);
        if self.release_if_unusable(attempt, now, &grant, out) {
            return;
        }
        match self.strategy.confirm(&attempt.request, self.settings.lease_ms) {
            Some(op) => {
                let command = self.send(attempt, op, L::STORES[0], self.settings.timeout_ms, false, out);
                attempt.phase = Phase::Confirming(command, grant);
            }
            None => self.publish(attempt, grant, out),
        }
    }

    fn on_confirmed(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        grant: ReceivedGrant,
        reply: &Reply,
        out: &mut Outputs<L::Op>,
    ) {
        let why = match self.strategy.read_confirm_reply(reply) {
            AcquireReply::Granted(_) if self.release_if_unusable(attempt, now, &grant, out) => return,
            AcquireReply::Granted(_) => return self.publish(attempt, grant, out),
            AcquireReply::NotGranted(why) => why,
            AcquireReply::NotSent => Why::NotSent,
            AcquireReply::Unknown => {
                out.push(Output::Discard { session: L::STORES[0].1 });
                Why::NoAnswer
            }
        };
        self.begin_release(attempt, now, AfterRelease::RetryOrEnd((Outcome::Skipped, why)), PendingCall::Idle, out);
    }

    /// Stores the grant's epoch in Postgres if a guard checks epochs. Otherwise enters the critical section at once.
    fn publish(&mut self, attempt: &mut LeaseAttempt, grant: ReceivedGrant, out: &mut Outputs<L::Op>) {
        let (lock, seen) = (attempt.request.lock.clone(), attempt.published_epoch);
        let publish = grant
            .epoch
            .filter(|_| self.settings.epochs)
            .and_then(|epoch| self.strategy.epoch_command(EpochStatement::PublishIfUnchanged { lock, epoch, seen }));
        match publish {
            Some(op) => attempt.phase = Phase::Publishing(self.send_epoch_statement(attempt, op, false, out), grant),
            None => self.enter(attempt, grant, out),
        }
    }

    fn on_published(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        grant: ReceivedGrant,
        reply: &Reply,
        out: &mut Outputs<L::Op>,
    ) {
        let after = match read_change_reply(reply) {
            ChangeReply::Applied if self.release_if_unusable(attempt, now, &grant, out) => return,
            ChangeReply::Applied => return self.enter(attempt, grant, out),
            ChangeReply::NotOwner => {
                attempt.overtaken_count = attempt.overtaken_count.saturating_add(1);
                AfterRelease::RetryOrEnd(OVERTAKEN)
            }
            ChangeReply::NotExecuted => AfterRelease::End((Outcome::Skipped, Why::EpochNotPublished)),
            ChangeReply::Unknown => {
                out.push(Output::Discard { session: EPOCHS });
                AfterRelease::End((Outcome::Skipped, Why::EpochNotPublished))
            }
        };
        self.begin_release(attempt, now, after, PendingCall::Idle, out);
    }

    /// Starts releasing the lock if the grant has expired or the attempt was cancelled. Returns `true` in that case.
    fn release_if_unusable(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        grant: &ReceivedGrant,
        out: &mut Outputs<L::Op>,
    ) -> bool {
        let why = if attempt.is_cancelled {
            Why::Cancelled
        } else if self.deadline(grant.sent).is_some_and(|deadline| now >= deadline) {
            Why::GrantedTooLate
        } else {
            return false;
        };
        self.begin_release(attempt, now, AfterRelease::End((Outcome::Skipped, why)), PendingCall::Idle, out);
        true
    }

    fn enter(&mut self, attempt: &mut LeaseAttempt, grant: ReceivedGrant, out: &mut Outputs<L::Op>) {
        attempt.tries = 0;
        let ReceivedGrant { sent, epoch, nodes } = grant;
        attempt.keep_until = (self.settings.at_least_ms > 0).then(|| sent.plus(self.settings.at_least_ms));
        let token = Some(attempt.request.token.clone());
        let grant = HeldLock { token, epoch, not_after: self.deadline(sent), nodes };
        let section = CriticalSection::enter(attempt.request.attempt.clone(), grant, self.settings.stubborn, out);
        let renewal = if self.settings.renew { PendingCall::Scheduled(self.renew_at(sent)) } else { PendingCall::Idle };
        attempt.phase = Phase::Inside { section, renewal };
    }

    /// Until when the replica trusts a grant or renewal that it requested at `sent`.
    pub(super) fn deadline(&self, sent: At) -> Option<At> {
        let deadline = sent.plus(self.settings.lease_ms).minus(self.settings.margin_ms);
        (!self.strategy.defects().ignores_deadline).then_some(deadline)
    }

    pub(super) fn retry_delay_ms(&self, attempt: &LeaseAttempt, backoff: bool) -> u64 {
        let jitter = (!self.strategy.defects().skips_jitter).then_some(attempt.jitter);
        self.settings.retry_delay_ms(attempt.tries, jitter, backoff)
    }

    fn send_epoch_statement(
        &mut self,
        attempt: &LeaseAttempt,
        op: L::Op,
        is_retry: bool,
        out: &mut Outputs<L::Op>,
    ) -> CommandId {
        self.send(attempt, op, (Endpoint::Postgres, EPOCHS), self.settings.epoch_timeout_ms, is_retry, out)
    }

    /// Send a command to several stores at once. Returns pairs of command id and store index.
    pub(super) fn send_to_stores(
        &mut self,
        attempt: &LeaseAttempt,
        stores: &[usize],
        is_retry: bool,
        out: &mut Outputs<L::Op>,
        command: impl Fn(&L, &LeaseRequest, Endpoint) -> L::Op,
    ) -> Vec<(CommandId, usize)> {
        let mut calls = Vec::new();
        for &store in stores {
            let op = command(&self.strategy, &attempt.request, L::STORES[store].0);
            let timeout_ms = self.settings.timeout_ms;
            calls.push((self.send(attempt, op, L::STORES[store], timeout_ms, is_retry, out), store));
        }
        calls
    }

    fn send(
        &mut self,
        attempt: &LeaseAttempt,
        op: L::Op,
        (to, session): (Endpoint, Session),
        timeout_ms: u64,
        retry: bool,
        out: &mut Outputs<L::Op>,
    ) -> CommandId {
        self.last_command_id = self.last_command_id.wrapping_add(1);
        let command = CommandId(self.last_command_id);
        let attempt = Some(attempt.request.attempt.clone());
        out.push(Output::Send { command, attempt, to, session, op, timeout_ms, retry });
        command
    }
}

impl<L> LeaseMachine<L> {
    /// Modify the wrapped strategy. The model checker uses this to give each replica its own settings.
    #[must_use]
    pub fn map(self, change: impl FnOnce(L) -> L) -> Self {
        LeaseMachine { strategy: change(self.strategy), ..self }
    }
}
