//! The state machine of `pg-claim`, up to the critical section. It reads the slot's row, then claims the slot or takes
//! over an expired claim. The modules `inside` and `ending` handle the later phases.
//!
//! The session never has two commands in flight. If an answer is lost, the state machine reads the slot's row instead
//! of guessing.

use domain::event::Why;
use domain::ids::{At, AttemptId, CommandId, Endpoint, LockName, Token};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::pg_claim::{CLAIMS_BY_ID, COMMANDS, EFFECT_BEFORE_KEY, INFO, RESCUES_LIVE, UNCHECKED_COMPLETE};

use super::ending::ClaimEnding;
use super::inside::CallPurpose;
use super::statements::{
    ClaimAction, ClaimStatement, Claimer, CompletionCheck, FinalState, ObservedClaim, SlotState, read_version,
};
use crate::contract::{EffectAnswer, Input, Output, Param, Reply, Session, SessionSpec, Strategy};
use crate::critical_section::{AttemptEnd, CriticalSection, HeldLock};
use crate::lease::LeaseSettings;

pub(super) const SESSION: Session = Session("lock");
/// The maximum number of immediate retries if reading the slot's row returns nothing.
const MAX_EMPTY_READS: u16 = 3;
/// The outcome when an earlier holder may already have sent the effect. Such a slot is never run again.
const IN_DOUBT: AttemptEnd = (Outcome::Skipped, Why::InDoubt);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PgClaim {
    pub(super) settings: LeaseSettings,
    variant: Option<&'static str>,
    last_command_id: u32,
    attempt: Option<ClaimAttempt>,
}

/// The state of the current command on the Postgres connection, which runs one command at a time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum PendingCommand {
    /// No command is in flight or scheduled.
    Idle,
    /// The next command is due at this time.
    Scheduled(At),
    InFlight(CommandId),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    Looking(CommandId),
    Waiting {
        until: At,
        /// Whether the previous read found a claim with an overdue heartbeat. If the next read confirms that, the claim
        /// is taken over.
        confirms_overdue_heartbeat: bool,
    },
    Claiming(CommandId),
    /// The claim statement timed out, so the replica reads the row to see whether the claim succeeded. `claim_sent_at`
    /// is when the claim statement was sent.
    LookingUp {
        claim_sent_at: At,
        command: PendingCommand,
    },
    Inside {
        section: CriticalSection,
        /// When the next heartbeat is due. `None`: no heartbeats are sent.
        next_heartbeat: Option<At>,
        command: PendingCommand,
        purpose: CallPurpose,
    },
    Ending(ClaimEnding),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ClaimAttempt {
    pub id: AttemptId,
    lock: LockName,
    token: Token,
    jitter: u16,
    /// The number of retries of the current command.
    pub tries: u16,
    /// When the attempt stops polling the row of a busy slot.
    give_up_at: At,
    /// When the lease expires. Commands are not retried after this time.
    pub lease_end: At,
    is_cancelled: bool,
    /// The row's version, if the last read found an overdue heartbeat. The claim is taken over only if the next read
    /// finds the same version still overdue.
    overdue_version: Option<u64>,
    /// The version of this attempt's claim.
    pub version: u64,
    pub answer: Option<EffectAnswer>,
    pub phase: Phase,
}

pub(super) type Outputs = Vec<Output<ClaimStatement>>;

impl Strategy for PgClaim {
    type Op = ClaimStatement;

    fn info() -> &'static StrategyInfo {
        &INFO
    }

    fn new(setup: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        PgClaim { settings: LeaseSettings::of(setup), variant, last_command_id: 0, attempt: None }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let variant = self.variant.and_then(|name| INFO.variant(name));
        let prepare = COMMANDS.iter().filter_map(|(name, _)| INFO.command(variant, *name)).collect();
        vec![SessionSpec::new(SESSION, Endpoint::Postgres, prepare)]
    }

    fn on(&mut self, now: At, input: Input) -> Outputs {
        let mut out = Vec::new();
        match (self.attempt.take(), input) {
            (None, Input::Due { attempt, lock, token, jitter, .. }) => {
                let mut attempt = ClaimAttempt {
                    id: attempt,
                    lock,
                    token,
                    jitter,
                    tries: 0,
                    give_up_at: now.plus(self.settings.acquire_timeout_ms),
                    lease_end: now,
                    is_cancelled: false,
                    overdue_version: None,
                    version: 0,
                    answer: None,
                    phase: Phase::Waiting { until: now, confirms_overdue_heartbeat: false },
                };
                self.read_row(&mut attempt, false, &mut out);
                self.attempt = Some(attempt);
            }
            (Some(current), Input::Due { attempt, .. }) => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
                self.attempt = Some(current);
            }
            (Some(mut attempt), input) if input.attempt().is_none_or(|id| *id == attempt.id) => {
                match self.on_attempt(&mut attempt, now, &input, &mut out) {
                    Some((outcome, why)) => out.push(Output::Finish { attempt: attempt.id, outcome, why }),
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
            Some(Phase::Looking(_)) => "looking",
            Some(Phase::Waiting { .. }) => "waiting",
            Some(Phase::Claiming(_)) => "acquiring",
            Some(Phase::LookingUp { .. }) => "looking it up",
            Some(Phase::Inside { section, .. }) => section.state(),
            Some(Phase::Ending(ending)) => ending.state(),
        }
    }

    fn next_timer(&self) -> Option<At> {
        match &self.attempt.as_ref()?.phase {
            Phase::Waiting { until, .. } | Phase::LookingUp { command: PendingCommand::Scheduled(until), .. } => {
                Some(*until)
            }
            Phase::Inside { section, next_heartbeat, command, .. } => {
                let next = match command {
                    PendingCommand::Scheduled(at) if section.needs_key_now() => Some(*at),
                    PendingCommand::Idle => next_heartbeat.filter(|_| section.needs_grant()),
                    _ => None,
                };
                [next, section.next_timer()].into_iter().flatten().min()
            }
            Phase::Ending(ending) => ending.next_timer(),
            Phase::Looking(_) | Phase::Claiming(_) | Phase::LookingUp { .. } => None,
        }
    }
}

impl PgClaim {
    fn is_variant(&self, variant: &str) -> bool {
        self.variant == Some(variant)
    }

    /// Handle an input of the current attempt. Returns the attempt's outcome if it has ended.
    fn on_attempt(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        match (&attempt.phase, input) {
            (Phase::Looking(command), Input::Reply { command: answered, reply, .. }) if command == answered => {
                self.on_row_read(attempt, now, reply, out)
            }
            (Phase::Claiming(command), Input::Reply { command: answered, sent, reply }) if command == answered => {
                self.on_claimed(attempt, now, *sent, reply, out)
            }
            (Phase::Waiting { until, confirms_overdue_heartbeat }, Input::Timer) if now >= *until => {
                // Reading the slot again to confirm an overdue heartbeat does not count as a retry. Retries skip their
                // gate, but this read must stop at its gate.
                let is_retry = !confirms_overdue_heartbeat;
                self.read_row(attempt, is_retry, out);
                None
            }
            (Phase::Waiting { .. }, Input::Cancel { .. } | Input::Shutdown) => Some((Outcome::Skipped, Why::Cancelled)),
            (Phase::LookingUp { .. }, _) => self.on_looking_up(attempt, now, input, out),
            (Phase::Inside { .. }, _) => {
                self.on_inside(attempt, now, input, out);
                None
            }
            (Phase::Ending(_), _) => self.on_ending(attempt, now, input, out),
            (_, Input::Cancel { .. } | Input::Shutdown) => {
                attempt.is_cancelled = true;
                None
            }
            _ => None,
        }
    }

    fn read_row(&mut self, attempt: &mut ClaimAttempt, is_retry: bool, out: &mut Outputs) {
        attempt.phase = Phase::Looking(self.send(attempt, ClaimAction::Look, is_retry, out));
    }

    fn on_row_read(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        reply: &Reply,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        if *reply == Reply::Unknown {
            out.push(Output::Discard { session: SESSION });
        }
        if attempt.is_cancelled {
            return Some((Outcome::Skipped, Why::Cancelled));
        }
        let previous_overdue_version = attempt.overdue_version.take();
        let Some(claim) = ObservedClaim::from_reply(reply) else {
            let why = match reply {
                // Another replica inserted the row at the same moment. Reading again will return it.
                Reply::Rows { .. } | Reply::Busy if attempt.tries < MAX_EMPTY_READS => {
                    attempt.tries += 1;
                    self.read_row(attempt, true, out);
                    return None;
                }
                Reply::Rows { .. } | Reply::Busy => Why::Busy,
                Reply::Refused { .. } => return Some((Outcome::Skipped, Why::Refused)),
                Reply::NotSent => Why::NotSent,
                Reply::Unknown | Reply::Adapter { .. } | Reply::Redis(_) => Why::NoAnswer,
            };
            return self.schedule_read(attempt, now, why);
        };
        let by = Claimer { token: attempt.token.clone(), owner: attempt.id.clone(), lease_ms: self.settings.lease_ms };
        let action = match claim.state {
            SlotState::Due => {
                ClaimAction::Claim { by, version: (!self.is_variant(CLAIMS_BY_ID)).then_some(claim.version) }
            }
            SlotState::Claimed | SlotState::Sending if !claim.is_dead => {
                return self.schedule_read(attempt, now, Why::Busy);
            }
            SlotState::Claimed | SlotState::Sending
                if previous_overdue_version == Some(claim.version) || self.is_variant(RESCUES_LIVE) =>
            {
                ClaimAction::Rescue { by, version: claim.version }
            }
            SlotState::Claimed | SlotState::Sending => {
                attempt.overdue_version = Some(claim.version);
                attempt.phase =
                    Phase::Waiting { until: now.plus(self.heartbeat_ms()), confirms_overdue_heartbeat: true };
                return None;
            }
            SlotState::Ended(FinalState::Done) => return Some((Outcome::Skipped, Why::AlreadyDone)),
            SlotState::Ended(FinalState::Doubtful) => return Some(IN_DOUBT),
        };
        attempt.tries = 0;
        attempt.phase = Phase::Claiming(self.send(attempt, action, false, out));
        None
    }

    /// Schedule another read of the slot's row. Ends the attempt if there is no time left.
    fn schedule_read(&mut self, attempt: &mut ClaimAttempt, now: At, why: Why) -> Option<AttemptEnd> {
        let until = now.plus(self.settings.retry_delay_ms(attempt.tries, Some(attempt.jitter), false));
        if until > attempt.give_up_at {
            return Some((Outcome::Skipped, why));
        }
        attempt.tries = attempt.tries.wrapping_add(1);
        attempt.phase = Phase::Waiting { until, confirms_overdue_heartbeat: false };
        None
    }

    fn on_claimed(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        sent: At,
        reply: &Reply,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let cancelled = attempt.is_cancelled.then_some((Outcome::Skipped, Why::Cancelled));
        match reply {
            Reply::Rows { affected: 0, .. } | Reply::Busy => {
                cancelled.or_else(|| self.schedule_read(attempt, now, Why::Busy))
            }
            Reply::Rows { row, .. } => {
                let doubtful = SlotState::Ended(FinalState::Doubtful).name();
                if row.get(1) == Some(&Param::Text(doubtful.to_owned())) {
                    return Some(IN_DOUBT);
                }
                attempt.version = row.first().and_then(read_version).unwrap_or_default();
                self.enter(attempt, now, sent, out);
                None
            }
            Reply::Refused { .. } => Some((Outcome::Skipped, Why::Refused)),
            Reply::NotSent | Reply::Redis(_) => cancelled.or(Some((Outcome::Skipped, Why::NotSent))),
            Reply::Unknown | Reply::Adapter { .. } => {
                out.push(Output::Discard { session: SESSION });
                attempt.lease_end = sent.plus(self.settings.lease_ms);
                let command = PendingCommand::InFlight(self.send(attempt, ClaimAction::Look, true, out));
                attempt.phase = Phase::LookingUp { claim_sent_at: sent, command };
                None
            }
        }
    }

    /// Handles input after the reply to a claim was lost. The attempt reads the slot's row to learn whether the claim
    /// succeeded.
    fn on_looking_up(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let Phase::LookingUp { claim_sent_at, command } = attempt.phase.clone() else { return None };
        match (command, input) {
            (_, Input::Cancel { .. } | Input::Shutdown) => attempt.is_cancelled = true,
            (PendingCommand::InFlight(command), Input::Reply { command: answered, reply, .. })
                if command == *answered =>
            {
                if *reply == Reply::Unknown {
                    out.push(Output::Discard { session: SESSION });
                }
                match ObservedClaim::from_reply(reply) {
                    Some(claim) if claim.picked_by.as_ref() != Some(&attempt.token) => {
                        return Some((Outcome::Skipped, Why::ClaimFailed));
                    }
                    Some(ObservedClaim { state: SlotState::Claimed, version, .. }) => {
                        attempt.version = version;
                        self.enter(attempt, now, claim_sent_at, out);
                    }
                    Some(_) => return Some(IN_DOUBT),
                    None => {
                        let retry_at = self.next_try_at(attempt, now);
                        if retry_at >= attempt.lease_end {
                            return Some((Outcome::Skipped, Why::NoAnswer));
                        }
                        attempt.phase =
                            Phase::LookingUp { claim_sent_at, command: PendingCommand::Scheduled(retry_at) };
                    }
                }
            }
            (PendingCommand::Scheduled(at), Input::Timer) if now >= at => {
                let command = PendingCommand::InFlight(self.send(attempt, ClaimAction::Look, true, out));
                attempt.phase = Phase::LookingUp { claim_sent_at, command };
            }
            _ => {}
        }
        None
    }

    /// The claim succeeded: enter the critical section. If the attempt was cancelled or the claim came too late,
    /// release it instead. The lease counts from the moment at which the claim was sent.
    fn enter(&mut self, attempt: &mut ClaimAttempt, now: At, sent: At, out: &mut Outputs) {
        attempt.tries = 0;
        attempt.lease_end = sent.plus(self.settings.lease_ms);
        let deadline = self.deadline(sent);
        if attempt.is_cancelled {
            return self.release_unused_claim(attempt, (Outcome::Skipped, Why::Cancelled), out);
        }
        if now >= deadline {
            return self.release_unused_claim(attempt, (Outcome::Skipped, Why::ClaimedTooLate), out);
        }
        let grant = HeldLock {
            token: Some(attempt.token.clone()),
            epoch: Some(attempt.version),
            not_after: Some(deadline),
            nodes: vec![Endpoint::Postgres],
        };
        let section = CriticalSection::enter(attempt.id.clone(), grant, self.settings.stubborn, out);
        let section = if self.is_variant(EFFECT_BEFORE_KEY) { section } else { section.with_key() };
        let next_heartbeat = self.settings.renew.then(|| sent.plus(self.heartbeat_ms()));
        attempt.phase =
            Phase::Inside { section, next_heartbeat, command: PendingCommand::Idle, purpose: CallPurpose::Heartbeat };
    }

    /// Until when the replica trusts a claim or heartbeat that it sent at `sent`.
    pub(super) fn deadline(&self, sent: At) -> At {
        sent.plus(self.settings.lease_ms).minus(self.settings.margin_ms)
    }

    /// Counts a retry and returns when to send it, with exponential backoff.
    pub(super) fn next_try_at(&self, attempt: &mut ClaimAttempt, now: At) -> At {
        let retry_at = now.plus(self.settings.retry_delay_ms(attempt.tries, Some(attempt.jitter), true));
        attempt.tries = attempt.tries.wrapping_add(1);
        retry_at
    }

    /// The interval between heartbeats.
    pub(super) fn heartbeat_ms(&self) -> u64 {
        (self.settings.lease_ms / 3).max(1)
    }

    pub(super) fn completion_check(&self) -> CompletionCheck {
        match self.variant {
            Some(UNCHECKED_COMPLETE) => CompletionCheck::Nothing,
            Some(EFFECT_BEFORE_KEY) => CompletionCheck::Claim,
            _ => CompletionCheck::Key,
        }
    }

    pub(super) fn send(
        &mut self,
        attempt: &ClaimAttempt,
        action: ClaimAction,
        retry: bool,
        out: &mut Outputs,
    ) -> CommandId {
        self.last_command_id = self.last_command_id.wrapping_add(1);
        let command = CommandId(self.last_command_id);
        out.push(Output::Send {
            command,
            attempt: Some(attempt.id.clone()),
            to: Endpoint::Postgres,
            session: SESSION,
            op: ClaimStatement { slot: attempt.lock.clone(), action },
            timeout_ms: self.settings.timeout_ms,
            retry,
        });
        command
    }
}
