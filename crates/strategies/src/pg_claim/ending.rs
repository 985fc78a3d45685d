//! Closes a claim after the critical section. The replica completes the slot if an effect may have been accepted, and
//! releases the slot otherwise. Even after a cancel, it retries until the store replies or the claim expires.

use domain::guard::Guard;
use domain::ids::At;

use super::machine::{ClaimAttempt, Outputs, PendingCommand, PgClaim, Phase, SESSION};
use super::statements::{ClaimAction, FinalState, ObservedClaim, SlotState};
use crate::contract::{EffectAnswer, Input, Output, Reply};
use crate::critical_section::{AttemptEnd, end_after_answer};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum ClosingAction {
    /// Wait for the answer to the effect, which determines whether to complete or release the slot.
    AwaitAnswer,
    Complete(FinalState),
    Release,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ClaimEnding {
    action: ClosingAction,
    /// The attempt's outcome. `None` if it depends on whether the effect is accepted.
    end: Option<AttemptEnd>,
    command: PendingCommand,
    /// Whether `command` was sent during the critical section and is still pending. The replica must wait for its reply
    /// before closing the claim.
    awaits_earlier_reply: bool,
    /// Whether the reply to `complete` was lost. The replica must then read the slot's row to learn the result.
    needs_lookup: bool,
}

impl ClaimEnding {
    pub fn state(&self) -> &'static str {
        match self.action {
            ClosingAction::AwaitAnswer => "settling",
            ClosingAction::Complete(_) => "completing",
            ClosingAction::Release => "releasing",
        }
    }

    pub fn next_timer(&self) -> Option<At> {
        match self.command {
            PendingCommand::Scheduled(at) => Some(at),
            PendingCommand::Idle | PendingCommand::InFlight(_) => None,
        }
    }
}

/// Decides from the answer to the effect whether to complete the slot, or release it for other replicas. A slot is
/// released only if its effect was certainly not accepted.
fn closing_action(answer: Option<&EffectAnswer>) -> ClosingAction {
    match answer {
        None => ClosingAction::AwaitAnswer,
        Some(EffectAnswer::Accepted | EffectAnswer::Rejected(Guard::UniqueSlot)) => {
            ClosingAction::Complete(FinalState::Done)
        }
        Some(EffectAnswer::Rejected(_) | EffectAnswer::GuardUnreachable(_)) => ClosingAction::Release,
        Some(EffectAnswer::Unknown) => ClosingAction::Complete(FinalState::Doubtful),
    }
}

impl PgClaim {
    /// Release a claim that the attempt never used.
    pub(super) fn release_unused_claim(&mut self, attempt: &mut ClaimAttempt, end: AttemptEnd, out: &mut Outputs) {
        self.end_claim(attempt, false, Some(end), PendingCommand::Idle, out);
    }

    /// Starts completing or releasing the slot after the critical section. `command` is the section's last store
    /// command, which may still be in flight.
    pub(super) fn end_claim(
        &mut self,
        attempt: &mut ClaimAttempt,
        has_sent_effect: bool,
        end: Option<AttemptEnd>,
        command: PendingCommand,
        out: &mut Outputs,
    ) {
        let action = if has_sent_effect { closing_action(attempt.answer.as_ref()) } else { ClosingAction::Release };
        let awaits_earlier_reply = matches!(command, PendingCommand::InFlight(_));
        let command = if awaits_earlier_reply { command } else { PendingCommand::Idle };
        let mut ending = ClaimEnding { action, end, command, awaits_earlier_reply, needs_lookup: false };

        attempt.tries = 0;
        if !ending.awaits_earlier_reply {
            ending.command = self.send_closing(attempt, &ending, false, out);
        }
        attempt.phase = Phase::Ending(ending);
    }

    fn send_closing(
        &mut self,
        attempt: &ClaimAttempt,
        ending: &ClaimEnding,
        is_retry: bool,
        out: &mut Outputs,
    ) -> PendingCommand {
        let version = attempt.version;
        let action = match ending.action {
            ClosingAction::AwaitAnswer => return PendingCommand::Idle,
            ClosingAction::Complete(how) => ClaimAction::Complete { how, version, check: self.completion_check() },
            ClosingAction::Release => ClaimAction::Release { version },
        };
        PendingCommand::InFlight(self.send(attempt, action, is_retry, out))
    }

    pub(super) fn on_ending(
        &mut self,
        attempt: &mut ClaimAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let Phase::Ending(mut ending) = attempt.phase.clone() else { return None };
        let is_done = match (&ending.command, input) {
            (_, Input::EffectAnswered { answer, .. }) => {
                ending.end = Some(end_after_answer(answer));
                attempt.answer = Some(answer.clone());
                if ending.action == ClosingAction::AwaitAnswer {
                    ending.action = closing_action(Some(answer));
                    if !ending.awaits_earlier_reply {
                        ending.command = self.send_closing(attempt, &ending, false, out);
                    }
                }
                false
            }
            (PendingCommand::InFlight(command), Input::Reply { command: answered, sent, reply })
                if command == answered =>
            {
                if *reply == Reply::Unknown {
                    out.push(Output::Discard { session: SESSION });
                }
                if ending.awaits_earlier_reply {
                    ending.awaits_earlier_reply = false;
                    attempt.lease_end = attempt.lease_end.max(sent.plus(self.settings.lease_ms));
                    ending.command = self.send_closing(attempt, &ending, false, out);
                    false
                } else {
                    self.on_closing_answer(attempt, &mut ending, now, reply, out)
                }
            }
            (PendingCommand::Scheduled(at), Input::Timer) if now >= *at => {
                if ending.needs_lookup {
                    ending.command = PendingCommand::InFlight(self.send(attempt, ClaimAction::Look, true, out));
                } else {
                    ending.command = self.send_closing(attempt, &ending, true, out);
                }
                false
            }
            _ => return None,
        };
        let end = ending.end;
        attempt.phase = Phase::Ending(ending);
        if is_done { end } else { None }
    }

    /// Handles the reply to `complete` or `release`, or to the read that follows a lost reply. Returns whether the
    /// claim is closed.
    fn on_closing_answer(
        &mut self,
        attempt: &mut ClaimAttempt,
        ending: &mut ClaimEnding,
        now: At,
        reply: &Reply,
        out: &mut Outputs,
    ) -> bool {
        if ending.needs_lookup && matches!(reply, Reply::Rows { .. }) {
            let is_ours = ObservedClaim::from_reply(reply).is_some_and(|claim| {
                claim.version == attempt.version && matches!(claim.state, SlotState::Claimed | SlotState::Sending)
            });
            ending.needs_lookup = false;
            if is_ours {
                ending.command = self.send_closing(attempt, ending, true, out);
            }
            return !is_ours;
        }
        if let Reply::Rows { .. } = reply {
            return true;
        }
        ending.needs_lookup |= *reply == Reply::Unknown && matches!(ending.action, ClosingAction::Complete(_));
        let retry_at = self.next_try_at(attempt, now);
        ending.command = PendingCommand::Scheduled(retry_at);
        retry_at >= attempt.lease_end
    }
}
