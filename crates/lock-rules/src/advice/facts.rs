//! Says which fact of the log a piece of advice rests on.

use super::Advice;
use super::evidence::Case;
use crate::transcript::Message;

const MAX_QUOTED_CHARS: usize = 100;

impl Case<'_> {
    pub(super) fn fact(&self, advice: Advice) -> Option<String> {
        let part = self.breach.part.name();
        let fact = match advice {
            Advice::TakeAtomically | Advice::CompareToken(_) => {
                let write = self.on_lock().find(|one| one.is_blind_write() && !one.was_turned_down())?.command();
                &match self.requests_of_call() {
                    count @ 2..=4 => {
                        format!("The {part} takes {count} requests, and its `{write}` does not check the holder.")
                    }
                    _ => format!("The {part}'s `{write}` does not check the holder."),
                }
            }
            Advice::UnlockOnSameConnection => {
                &format!("The unlock went to another connection than the lock: {}.", quoted(self.stray_unlock()?))
            }
            Advice::ReleaseWithOwnToken => {
                &format!("The store turned down the holder's release: {}.", quoted(self.refused_release()?))
            }
            Advice::PassOnRefusedRelease => {
                &format!("The store turned the release down: {}.", quoted(self.on_lock().last()?))
            }
            Advice::PassOnReleaseError => {
                &format!("The release ended with an error of the store: {}.", quoted(self.requests.last()?))
            }
            Advice::SendRelease => "The release sent nothing to the store.",
            Advice::CountMajority => "A call answered yes, although fewer than half of the nodes had agreed.",
            Advice::AskAfterReconnect => "The holder's connection was reset, and it went on with a new one.",
            Advice::RenewInheritedLease => "The acquire repeated a request whose reply had been lost, word for word.",
            Advice::ReportRefusal => "The store turned the renewal down.",
            Advice::NeverRetake => "The store accepted a renewal of a lost lock.",
            Advice::WatchOwnClock => "No renewal got through.",
            Advice::KeepLockOnFailure => "A request of the renewal failed, and the lock was free after its next one.",
            Advice::CountFromRequest => "The reported deadline lies about one lease after the late reply.",
            Advice::CountFromLastTry => "The reported deadline lies about one lease after the start of the wait.",
            Advice::DistrustRepeatedRelease => "The store ran the release twice.",
            Advice::SetExpiryAtOnce => {
                "The key was written without an expiry, and the store confirmed none afterwards."
            }
            Advice::UseMilliseconds => "The request passes milliseconds where Redis expects seconds.",
            Advice::ReplaceExpiry => "The renewal reads the time that the key has left.",
            Advice::TieToSession => "What the acquire wrote was still in the way after its process had been killed.",
            Advice::KeepTokenForRetry => "After a cancelled call, the release sent nothing to the store.",
            Advice::StopRenewalsOnError => "The call ended with an error, but renewals followed.",
            Advice::ReleaseLateGrant => "The acquire answered that it had not got the lock, but renewals followed.",
            Advice::StopRenewalsFirst => "A renewal was sent well after the release had returned.",
            Advice::IgnoreCrossingRenewal => "A renewal got its reply after the release had begun.",
            Advice::SubscribeAgain => "The waiter's connection was reset after its last subscription.",
            Advice::ListenBeforeLooking => "The release came while a request of the waiter was under way.",
            Advice::LookAfterExpiry => {
                "The waiter had subscribed to notices, but the lock came free without a release."
            }
            Advice::CheckLimit => "The acquire kept asking the store after wait_ms had passed.",
            Advice::KeepTrying => "The acquire asked the store, and gave up without an error long before its limit.",
            Advice::AvoidOpenTransaction => "The replica was held up between BEGIN and COMMIT.",
            Advice::SendScriptAgain => "Redis answered NOSCRIPT, and the script was not sent again.",
            Advice::ResetClient => "The call sent nothing to the store.",
        };
        Some(fact.to_owned())
    }
}

/// As in "`DEL job` answered `1`".
fn quoted(message: &Message) -> String {
    let code = |text: &str| {
        let shown: String = text.chars().take(MAX_QUOTED_CHARS).collect();
        let cut = if shown.len() < text.len() { "…" } else { "" };
        format!("`{}{cut}`", shown.replace('`', " "))
    };
    match &message.reply {
        Some((_, reply)) => format!("{} answered {}", code(&message.text), code(reply)),
        None => code(&message.text),
    }
}
