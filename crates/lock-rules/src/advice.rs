//! Says how locks avoid a breach. A symptom can have many causes, so `evidence` chooses advice only if the run's log
//! shows its cause, and `facts` says what that log shows. Each piece has a test with a log that gets it, and a similar
//! one that does not.

mod evidence;
mod facts;

use self::evidence::BreachContext;
use crate::judge::{Breach, BreachHarm, LockOperation};
use crate::transcript::Transcript;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockAdvice {
    CountMajority,
    AskAfterReconnect,
    RenewInheritedLease,
    TakeAtomically,
    CompareToken(LockOperation),
    ReportRefusal,
    NeverRetake,
    WatchOwnClock,
    KeepLockOnFailure,
    CountFromRequest,
    CountFromLastTry,
    PassOnRefusedRelease,
    DistrustRepeatedRelease,
    SetExpiryAtOnce,
    UseMilliseconds,
    ReplaceExpiry,
    TieToSession,
    KeepTokenForRetry,
    PassOnReleaseError,
    UnlockOnSameConnection,
    ReleaseWithOwnToken,
    SendRelease,
    StopRenewalsOnError,
    ReleaseLateGrant,
    StopRenewalsFirst,
    IgnoreCrossingRenewal,
    SubscribeAgain,
    ListenBeforeLooking,
    LookAfterExpiry,
    CheckLimit,
    KeepTrying,
    AvoidOpenTransaction,
    SendScriptAgain,
    ResetClient,
}

impl Breach {
    pub fn remedy(&self, transcript: &Transcript) -> Option<String> {
        let context = BreachContext::of(self, transcript);
        let advice = context.advice()?;
        Some(format!("{} {}", context.fact(advice)?, advice.text()))
    }
}

impl BreachHarm {
    /// What to say in place of a remedy. `lab_url` is empty on the lab's own pages.
    pub fn without_remedy(self, lab_url: &str) -> String {
        let symptom = match self {
            BreachHarm::RunsTwice => "?symptom=twice",
            BreachHarm::DoesNotRun => "?symptom=never",
            BreachHarm::RunsLate => "?symptom=late",
            BreachHarm::Noise => "",
        };
        format!(
            "The log does not show what to change, but these questions help to find the cause: {lab_url}/diagnose{symptom}"
        )
    }
}

impl LockAdvice {
    pub(crate) fn text(self) -> &'static str {
        match self {
            LockAdvice::CountMajority => {
                "Count the nodes that said yes, and go on only with more than half of all nodes: three of five."
            }
            LockAdvice::AskAfterReconnect => {
                "A lock that lives in a session ends with it. After a reconnect, ask the store who holds the lock, \
                 and report it as lost unless that is still you."
            }
            LockAdvice::RenewInheritedLease => {
                "If an acquire finds the token of its own earlier try, it must set the expiry anew before it answers. \
                 Or use a fresh token for each try."
            }
            LockAdvice::TakeAtomically => {
                "Check and take the lock in one atomic step, such as SET NX or an UPDATE with a condition."
            }
            LockAdvice::CompareToken(LockOperation::Release) => {
                "Compare the token and delete in one script or statement."
            }
            LockAdvice::CompareToken(LockOperation::Renew) => {
                "Compare the token and extend in one script or statement."
            }
            LockAdvice::CompareToken(LockOperation::Acquire) => {
                "When an acquire fails or gives up, change only what carries its own token."
            }
            LockAdvice::ReportRefusal => "Read that reply, and report the lock as lost.",
            LockAdvice::NeverRetake => {
                "A renewal that does not find its own token must report the lock as lost, and must not take it again."
            }
            LockAdvice::WatchOwnClock => {
                "Report the lock as lost when a lease has passed since the last confirmed \
                 renewal was sent, also while a request is unanswered."
            }
            LockAdvice::KeepLockOnFailure => {
                "When a renewal fails, leave the lock in the store and tell the caller. Its work relies on the old \
                 lease until then."
            }
            LockAdvice::CountFromRequest => {
                "Read the clock before the request is sent, and count the lease from there."
            }
            LockAdvice::CountFromLastTry => "Count the lease from the try that got the lock, not from the first try.",
            LockAdvice::PassOnRefusedRelease => {
                "Answer true only if the store has removed your own lock. If the library does not tell, let the \
                 adapter answer null."
            }
            LockAdvice::DistrustRepeatedRelease => {
                "A repeated release that finds no lock proves no loss: report the \
                 connection's error instead, or let the store remember the first result."
            }
            LockAdvice::SetExpiryAtOnce => {
                "Take the lock and set its expiry in one command, such as SET with NX and PX."
            }
            LockAdvice::UseMilliseconds => "Use PX or PEXPIRE.",
            LockAdvice::ReplaceExpiry => {
                "Let a renewal set the expiry to one lease from now. It must not add to the time that is left."
            }
            LockAdvice::TieToSession => {
                "Tie everything that acquire writes to the session, as an ephemeral node or with the session's lease."
            }
            LockAdvice::KeepTokenForRetry => {
                "Keep the token until the store has answered the release, so that a cancelled release can be \
                 repeated."
            }
            LockAdvice::PassOnReleaseError => {
                "When the store answers a release with an error, try again or pass the error on."
            }
            LockAdvice::UnlockOnSameConnection => {
                "An advisory lock belongs to its connection, so unlock on the connection that locked. Take one from the \
                 pool, and keep it from the acquire to the release."
            }
            LockAdvice::ReleaseWithOwnToken => {
                "Release with the same name, and the same token or owner, that the acquire has stored."
            }
            LockAdvice::SendRelease => {
                "Let the release free the lock in the store, and wait for the reply before it returns."
            }
            LockAdvice::StopRenewalsOnError => "Stop the renewals on every way out of a call, also after an error.",
            LockAdvice::ReleaseLateGrant => "If a try succeeds after wait_ms, report the grant or release the lock.",
            LockAdvice::StopRenewalsFirst => {
                "Stop the renewals before the release, and wait for one that is under way."
            }
            LockAdvice::IgnoreCrossingRenewal => {
                "Ignore the result of a renewal that was under way when the release began."
            }
            LockAdvice::SubscribeAgain => {
                "Notices are lost with their connection. Subscribe again after a reconnect, and then look at the \
                 lock."
            }
            LockAdvice::ListenBeforeLooking => {
                "Listen for the release before the last look at the lock, and keep a notice that overtakes the reply."
            }
            LockAdvice::LookAfterExpiry => "Do not rely on notices alone: also look at the lock from time to time.",
            LockAdvice::CheckLimit => {
                "Compare the time with the caller's limit after every try, also after one that failed, and give up \
                 then."
            }
            LockAdvice::KeepTrying => {
                "Go on trying until wait_ms has passed. If the library cannot wait, let the adapter poll."
            }
            LockAdvice::AvoidOpenTransaction => {
                "An open transaction keeps its row locks, whatever the lease says. Change the lock in one statement \
                 that commits by itself, or set lock_timeout and idle_in_transaction_session_timeout."
            }
            LockAdvice::SendScriptAgain => {
                "When Redis answers NOSCRIPT, send the script again with EVAL or SCRIPT LOAD."
            }
            LockAdvice::ResetClient => {
                "Reset the client's own state when a call fails, and do not \
                 report a broken connection as a busy lock."
            }
        }
    }
}
