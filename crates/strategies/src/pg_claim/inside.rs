//! The critical section of `pg-claim`. The replica sends heartbeats while it works, writes the slot's idempotency key,
//! and only then sends the effect. The session runs one command at a time, so the write waits for any pending
//! heartbeat.

use domain::ids::At;

use super::machine::{ClaimAttempt, Outputs, PendingCommand, PgClaim, Phase, SESSION};
use super::statements::{ClaimAction, ObservedClaim, SlotState};
use crate::contract::{Input, Output, Reply};
use crate::critical_section::{GRANT_EXPIRED, GRANT_LOST};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum CallPurpose {
    Heartbeat,
    Key,
    /// Reads the slot's row after a lost reply, to learn whether the idempotency key was written.
    KeyLookup,
}

impl PgClaim {
    pub(super) fn on_inside(&mut self, attempt: &mut ClaimAttempt, now: At, input: &Input, out: &mut Outputs) {
        match (&mut attempt.phase, input) {
            (
                Phase::Inside { command: PendingCommand::InFlight(command), purpose, .. },
                Input::Reply { command: answered, sent, reply },
            ) if command == answered => {
                let purpose = *purpose;
                self.on_answer(attempt, now, purpose, *sent, reply, out);
            }
            (_, Input::Reply { .. }) => {}
            (Phase::Inside { section, .. }, Input::EffectAnswered { answer, .. }) => {
                attempt.answer = Some(answer.clone());
                section.on(now, input, out);
            }
            (Phase::Inside { section, .. }, _) => section.on(now, input, out),
            _ => {}
        }
        self.send_if_due(attempt, now, input, out);
        if let Phase::Inside { section, command, .. } = &attempt.phase
            && let Some(end) = section.exit()
        {
            let (has_sent_effect, command) = (section.has_sent_effect(), command.clone());
            self.end_claim(attempt, has_sent_effect, end, command, out);
        }
    }

    fn on_answer(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        answered_purpose: CallPurpose,
        sent: At,
        reply: &Reply,
        out: &mut Outputs,
    ) {
        if *reply == Reply::Unknown {
            out.push(Output::Discard { session: SESSION });
        }
        let retry_at = self.next_try_at(attempt, now);
        let (lease_end, version) = (attempt.lease_end, attempt.version);
        let Phase::Inside { section, next_heartbeat, command, purpose } = &mut attempt.phase else { return };
        *command = PendingCommand::Idle;
        match (answered_purpose, reply) {
            (CallPurpose::Heartbeat, Reply::Rows { affected: 0, .. }) => {
                *next_heartbeat = None;
                section.grant_lost(out);
            }
            (CallPurpose::Heartbeat, Reply::Rows { .. }) => {
                *next_heartbeat = Some(sent.plus(self.heartbeat_ms()));
                if section.needs_grant() {
                    section.extend(self.deadline(sent), out);
                }
                attempt.tries = 0;
                attempt.lease_end = lease_end.max(sent.plus(self.settings.lease_ms));
            }
            (CallPurpose::Heartbeat, _) => *next_heartbeat = Some(retry_at),
            (CallPurpose::Key, Reply::Rows { affected: 1.., .. }) => section.key_written(out),
            (CallPurpose::Key, Reply::Rows { .. }) => section.key_refused(GRANT_LOST, out),
            (CallPurpose::KeyLookup, Reply::Rows { .. }) => match ObservedClaim::from_reply(reply) {
                Some(claim) if claim.version == version && claim.state == SlotState::Sending => {
                    section.key_written(out);
                }
                Some(claim) if claim.version == version && claim.state == SlotState::Claimed => {
                    *command = PendingCommand::Scheduled(now);
                    *purpose = CallPurpose::Key;
                }
                _ => section.key_refused(GRANT_LOST, out),
            },
            (CallPurpose::Key | CallPurpose::KeyLookup, _) if retry_at >= lease_end => {
                section.key_refused(GRANT_EXPIRED, out);
            }
            (CallPurpose::Key, Reply::Unknown) => {
                (*command, *purpose) = (PendingCommand::Scheduled(now), CallPurpose::KeyLookup);
            }
            (CallPurpose::Key | CallPurpose::KeyLookup, _) => *command = PendingCommand::Scheduled(retry_at),
        }
    }

    /// Send a heartbeat while the handler works. When the work is done, write the slot's idempotency key.
    fn send_if_due(&mut self, attempt: &mut ClaimAttempt, now: At, input: &Input, out: &mut Outputs) {
        let Phase::Inside { section, next_heartbeat, command, purpose } = &attempt.phase else { return };
        let version = attempt.version;
        let (action, next_purpose, is_retry) = match command {
            PendingCommand::Idle if section.needs_key_now() => (ClaimAction::Key { version }, CallPurpose::Key, false),
            PendingCommand::Scheduled(at) if section.needs_key_now() && now >= *at => match purpose {
                CallPurpose::KeyLookup => (ClaimAction::Look, CallPurpose::KeyLookup, true),
                _ => (ClaimAction::Key { version }, CallPurpose::Key, true),
            },
            PendingCommand::Idle
                if section.needs_grant() && *input == Input::Timer && next_heartbeat.is_some_and(|at| now >= at) =>
            {
                (ClaimAction::Renew { version }, CallPurpose::Heartbeat, attempt.tries > 0)
            }
            _ => return,
        };
        if !is_retry {
            attempt.tries = 0;
        }
        let command_id = self.send(attempt, action, is_retry, out);
        if let Phase::Inside { command, purpose, .. } = &mut attempt.phase {
            (*command, *purpose) = (PendingCommand::InFlight(command_id), next_purpose);
        }
    }
}
