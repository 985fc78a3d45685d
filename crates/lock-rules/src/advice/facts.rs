//! Says which fact of the log a piece of advice rests on.

use super::LockAdvice;
use super::evidence::BreachContext;
use crate::transcript::StoreMessage;

const MAX_QUOTED_CHARS: usize = 100;

impl BreachContext<'_> {
    /// The sentence that states the evidence for `advice`. `None` if the log lacks the request that it would quote.
    pub(super) fn fact(&self, advice: LockAdvice) -> Option<String> {
        let operation = self.breach.operation.name();
        let fact = match advice {
            LockAdvice::TakeAtomically | LockAdvice::CompareToken(_) => {
                let write_command = self
                    .requests_for_lock()
                    .find(|message| message.is_blind_write() && !message.was_rejected())?
                    .command();
                &match self.blamed_call_request_count() {
                    count @ 2..=4 => {
                        format!(
                            "The {operation} takes {count} requests, and its `{write_command}` does not check the holder."
                        )
                    }
                    _ => format!("The {operation}'s `{write_command}` does not check the holder."),
                }
            }
            LockAdvice::UnlockOnSameConnection => &format!(
                "The unlock went to another connection than the lock: {}.",
                quote_request_and_reply(self.unlock_on_other_connection()?)
            ),
            LockAdvice::ReleaseWithOwnToken => &format!(
                "The store turned down the holder's release: {}.",
                quote_request_and_reply(self.refused_release()?)
            ),
            LockAdvice::PassOnRefusedRelease => &format!(
                "The store turned the release down: {}.",
                quote_request_and_reply(self.requests_for_lock().last()?)
            ),
            LockAdvice::PassOnReleaseError => &format!(
                "The release ended with an error of the store: {}.",
                quote_request_and_reply(self.requests.last()?)
            ),
            LockAdvice::SendRelease => "The release sent nothing to the store.",
            LockAdvice::CountMajority => "A call answered yes, although fewer than half of the nodes had agreed.",
            LockAdvice::AskAfterReconnect => "The holder's connection was reset, and it went on with a new one.",
            LockAdvice::RenewInheritedLease => {
                "The acquire repeated a request whose reply had been lost, word for word."
            }
            LockAdvice::ReportRefusal => "The store turned the renewal down.",
            LockAdvice::NeverRetake => "The store accepted a renewal of a lost lock.",
            LockAdvice::WatchOwnClock => "No renewal got through.",
            LockAdvice::KeepLockOnFailure => {
                "A request of the renewal failed, and the lock was free after its next one."
            }
            LockAdvice::CountFromRequest => "The reported deadline lies about one lease after the late reply.",
            LockAdvice::CountFromLastTry => "The reported deadline lies about one lease after the start of the wait.",
            LockAdvice::DistrustRepeatedRelease => "The store ran the release twice.",
            LockAdvice::SetExpiryAtOnce => {
                "The key was written without an expiry, and the store confirmed none afterwards."
            }
            LockAdvice::UseMilliseconds => "The request passes milliseconds where Redis expects seconds.",
            LockAdvice::ReplaceExpiry => "The renewal reads the time that the key has left.",
            LockAdvice::TieToSession => {
                "What the acquire wrote was still in the way after its process had been killed."
            }
            LockAdvice::KeepTokenForRetry => "After a cancelled call, the release sent nothing to the store.",
            LockAdvice::StopRenewalsOnError => "The call ended with an error, but renewals followed.",
            LockAdvice::ReleaseLateGrant => "The acquire answered that it had not got the lock, but renewals followed.",
            LockAdvice::StopRenewalsFirst => "A renewal was sent well after the release had returned.",
            LockAdvice::IgnoreCrossingRenewal => "A renewal got its reply after the release had begun.",
            LockAdvice::SubscribeAgain => "The waiter's connection was reset after its last subscription.",
            LockAdvice::ListenBeforeLooking => "The release came while a request of the waiter was under way.",
            LockAdvice::LookAfterExpiry => {
                "The waiter had subscribed to notices, but the lock came free without a release."
            }
            LockAdvice::CheckLimit => "The acquire kept asking the store after wait_ms had passed.",
            LockAdvice::KeepTrying => {
                "The acquire asked the store, and gave up without an error long before its limit."
            }
            LockAdvice::AvoidOpenTransaction => "The replica was held up between BEGIN and COMMIT.",
            LockAdvice::SendScriptAgain => "Redis answered NOSCRIPT, and the script was not sent again.",
            LockAdvice::ResetClient => "The call sent nothing to the store.",
        };
        Some(fact.to_owned())
    }
}

/// As in "`DEL job` answered `1`".
fn quote_request_and_reply(message: &StoreMessage) -> String {
    let as_inline_code = |text: &str| {
        let shown: String = text.chars().take(MAX_QUOTED_CHARS).collect();
        let ellipsis = if shown.len() < text.len() { "…" } else { "" };
        format!("`{}{ellipsis}`", shown.replace('`', " "))
    };
    match &message.reply {
        Some((_, reply)) => format!("{} answered {}", as_inline_code(&message.text), as_inline_code(reply)),
        None => as_inline_code(&message.text),
    }
}
