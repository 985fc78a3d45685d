//! Says how locks avoid a breach. Advice that names a cause is given only if the traffic shows that cause.

use domain::action::Request;
use domain::ids::Endpoint;

use crate::judge::{Breach, Part, Symptom};
use crate::transcript::{Call, FaultKind, Message, Transcript};

impl Breach {
    pub fn remedy(&self, transcript: &Transcript) -> Option<String> {
        let case = Case::of(self, transcript);
        let remedy = match self.symptom {
            Symptom::TwoHolders => return case.second_grant(),
            Symptom::FreesOthersLock | Symptom::RenewsLostLock | Symptom::SilentLoss => return case.stale_holder(),
            Symptom::DoesNotExpire => return case.no_expiry(),
            Symptom::RenewalDoesNotLast => case.lost_session().or(case.minority())?,
            Symptom::RenewalLetsGo => {
                "When a renewal fails, leave the lock in the store and tell the caller. Its work relies on the old lease \
                 until then."
            }
            Symptom::LateDeadline => "Read the clock before the request is sent, and count the lease from there.",
            Symptom::ExpiredOnArrival if case.requests.len() > 1 => {
                "Count the lease from the try that got the lock, not from the first try."
            }
            Symptom::ReleasesLostLock => {
                "Answer true only if the store has removed your own lock. If the library does not tell, let the adapter \
                 answer null."
            }
            Symptom::NotReleased if case.suffered(FaultKind::Cancel) && case.requests.is_empty() => {
                "Keep the token until the store has answered the release, so that a cancelled release can be repeated."
            }
            Symptom::NotReleased if case.suffered(FaultKind::ErrorReply) => {
                "When the store answers a release with an error, try again or pass the error on."
            }
            Symptom::KeptAfterFailure => "Stop the renewals on every way out of a call, also after an error.",
            Symptom::StillSends => "Stop the renewals before the release, and wait for one that is under way.",
            Symptom::FalseLoss if case.renewal_crossed_call() => {
                "Ignore the result of a renewal that was under way when the release began."
            }
            Symptom::Oversleeps => case.missed_notice()?,
            Symptom::Overwaits if case.requests.len() > 2 => {
                "Compare the time with the caller's limit after every try, and give up then."
            }
            Symptom::GivesUpEarly => {
                "Go on trying until wait_ms has passed. If the library cannot wait, let the adapter poll."
            }
            Symptom::WaitsInStore => {
                "An open transaction keeps its row locks, whatever the lease says. Change the lock in one statement \
                 that commits by itself, or set lock_timeout and idle_in_transaction_session_timeout."
            }
            Symptom::MissesScripts => "When Redis answers NOSCRIPT, send the script again with EVAL or SCRIPT LOAD.",
            Symptom::RefusedForGood if case.requests.is_empty() => {
                "The call sent nothing to the store. Reset the client's own state when a call fails, and do not report a \
                 broken connection as a busy lock."
            }
            Symptom::Hangs if case.suffered(FaultKind::Reset) => {
                "Fail the requests of a connection that has closed, and give each request a timeout."
            }
            Symptom::Crashes if self.faults(transcript).next().is_some() => {
                "Catch the errors of the store's client. In the adapter, answer them with {\"error\":\"text\"}."
            }
            _ => return None,
        };
        Some(remedy.to_owned())
    }
}

struct Case<'a> {
    breach: &'a Breach,
    transcript: &'a Transcript,
    call: Option<&'a Call>,
    /// What the part that is to blame sent to one node.
    requests: Vec<&'a Message>,
}

impl<'a> Case<'a> {
    fn of(breach: &'a Breach, transcript: &'a Transcript) -> Case<'a> {
        let call = transcript.calls.iter().find(|call| call.seq == breach.culprit && Part::of(call) == breach.part);
        let mut requests: Vec<&Message> = match call {
            Some(call) => transcript.messages_of(call).collect(),
            None => {
                let messages = transcript.messages_between(breach.from_us, breach.at_us).iter();
                messages.filter(|message| message.call.is_none() && message.replica == breach.replica).collect()
            }
        };
        let node = requests.last().map(|message| message.to);
        requests.retain(|one| Some(one.to) == node && !one.is_chore() && !transcript.is_elsewhere(one, &breach.lock));
        Case { breach, transcript, call, requests }
    }

    fn suffered(&self, kind: FaultKind) -> bool {
        let Breach { replica, other, .. } = self.breach;
        self.breach.faults(self.transcript).any(|hit| hit.kind == kind && [replica, other].contains(&&hit.replica))
    }

    fn writes_blindly(&self) -> bool {
        let is_guarded = |one: &&Message| one.is_one_of(&["WATCH"]) || one.text.to_lowercase().contains("for update");
        self.requests.iter().any(|one| is_blind_write(one)) && !self.requests.iter().any(is_guarded)
    }

    fn with_count(&self, remedy: &str) -> String {
        match self.requests.len() {
            count @ 2..=4 if self.call.is_some() => {
                format!("The {} takes {count} requests. {remedy}", self.breach.part.name())
            }
            _ => remedy.to_owned(),
        }
    }

    /// The calls for this lock that were answered in the breach's time.
    fn calls(&self) -> impl Iterator<Item = &'a Call> {
        let Breach { lock, from_us, at_us, .. } = self.breach;
        self.transcript
            .calls
            .iter()
            .filter(move |call| call.lock == *lock && (*from_us..=*at_us).contains(&call.end_us()))
    }

    fn second_grant(&self) -> Option<String> {
        if let Some(remedy) = self.minority().or(self.lost_session()).or(self.inherited_lease()) {
            return Some(remedy.to_owned());
        }
        let has_condition = self.requests.iter().any(|one| one.has_word(&["NX", "SETNX", "EVAL", "EVALSHA", "Txn"]));
        (self.writes_blindly() && !has_condition).then(|| {
            self.with_count("Check and take the lock in one atomic step, such as SET NX or an UPDATE with a condition.")
        })
    }

    fn stale_holder(&self) -> Option<String> {
        if let Some(remedy) = self.minority().or(self.lost_session()) {
            return Some(remedy.to_owned());
        }
        if self.writes_blindly() {
            return Some(self.with_count(match self.breach.part {
                Part::Release => "Compare the token and delete in one script or statement.",
                Part::Renew => "Compare the token and extend in one script or statement.",
                Part::Acquire => "When an acquire fails or gives up, change only what carries its own token.",
            }));
        }
        (self.breach.symptom != Symptom::FreesOthersLock).then(|| {
            "A renewal that finds the lock gone must report it as lost, and must not take it again.".to_owned()
        })
    }

    fn no_expiry(&self) -> Option<String> {
        let is_bare = |one: &&Message| one.is_to_redis() && one.is_one_of(&["SET", "SETNX"]) && !one.sets_expiry();
        let lease_ms = self.call.and_then(|call| match call.request {
            Request::Acquire { lease_ms, .. } | Request::Renew { lease_ms } => Some(lease_ms.to_string()),
            _ => None,
        });
        let is_in_seconds = |one: &&Message| {
            one.has_word(&["EX", "EXPIRE", "SETEX"]) && lease_ms.as_deref().is_some_and(|ms| one.has_word(&[ms]))
        };
        let remedy = if self.requests.iter().any(is_bare) {
            "Take the lock and set its expiry in one command, such as SET with NX and PX."
        } else if self.requests.iter().any(is_in_seconds) {
            "The request passes milliseconds where Redis expects seconds. Use PX or PEXPIRE."
        } else if self.breach.part == Part::Renew
            && self.transcript.messages.iter().any(|one| one.has_word(&["PTTL", "TTL"]))
        {
            "Let a renewal set the expiry to one lease from now. It must not add to the time that is left."
        } else if self.transcript.has_sessions() && self.suffered(FaultKind::Kill) {
            "Tie everything that acquire writes to the session, as an ephemeral node or with the session's lease."
        } else {
            return None;
        };
        Some(remedy.to_owned())
    }

    /// Advice for a yes that most nodes did not support.
    fn minority(&self) -> Option<&'static str> {
        let nodes = &self.transcript.stores;
        let agrees = |call: &Call, node: Endpoint| {
            let last = self.transcript.messages_of(call).rfind(|one| one.to == node && !one.is_chore());
            let reply = last.and_then(|one| one.reply.as_ref());
            reply.is_some_and(|(at_us, text)| *at_us <= call.end_us() && ["OK", "1"].contains(&text.as_str()))
        };
        let mut granted = self.calls().filter(|call| call.success() == Some(true) && Part::of(call) != Part::Release);
        granted
            .any(|call| (1..=nodes.len() / 2).contains(&nodes.iter().filter(|node| agrees(call, **node)).count()))
            .then_some("Count the nodes that said yes, and go on only with more than half of all nodes: three of five.")
    }

    fn lost_session(&self) -> Option<&'static str> {
        let mut answers = self.transcript.calls.iter().filter_map(|call| call.answer.as_ref());
        let has_session = self.transcript.has_sessions() || answers.any(|answer| answer.reply.never_expires);
        (has_session && self.breach.part == Part::Renew && self.suffered(FaultKind::Reset)).then_some(
            "A lock that lives in a session ends with it. After a reconnect, ask the store who holds the lock, and report \
             it as lost unless that is still you.",
        )
    }

    /// Advice for a grant that repeats, word for word, a request whose reply was lost.
    fn inherited_lease(&self) -> Option<&'static str> {
        let transcript = self.transcript;
        let grant = self.calls().find(|call| call.is_acquire() && call.replica == self.breach.other)?;
        let struck = self.breach.faults(transcript).filter_map(|hit| Some(&transcript.messages[hit.message?]));
        let mut lost = struck.filter(|one| one.replica == grant.replica && one.at_us < grant.sent_us);
        let is_repeated = lost.any(|lost| transcript.messages_of(grant).any(|one| one.text == lost.text));
        (is_repeated && self.suffered(FaultKind::Reset)).then_some(
            "If an acquire finds the token of its own earlier try, it must set the expiry anew before it answers. Or use \
             a fresh token for each try.",
        )
    }

    fn renewal_crossed_call(&self) -> bool {
        let crosses = |call: &Call, one: &Message| {
            one.call.is_none()
                && one.replica == call.replica
                && (call.sent_us..=self.breach.at_us).contains(&one.replied_us())
        };
        self.call.is_some_and(|call| self.transcript.messages.iter().any(|one| crosses(call, one)))
    }

    fn missed_notice(&self) -> Option<&'static str> {
        let subscribes = |one: &Message| one.is_one_of(&["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "LISTEN", "Watch"]);
        self.transcript.messages.iter().find(|one| one.replica == self.breach.replica && subscribes(one))?;
        Some(if self.suffered(FaultKind::Reset) {
            "Notices are lost with their connection. Subscribe again after a reconnect, and then look at the lock."
        } else if self.suffered(FaultKind::SlowReply) || self.suffered(FaultKind::LateRequest) {
            "Listen for the release before the last look at the lock, and keep a notice that overtakes the reply."
        } else {
            "Do not rely on notices alone: look at the lock again when the holder's lease ends."
        })
    }
}

/// Whether the request changes a lock whoever holds it. A script may compare anything, so it never counts.
fn is_blind_write(message: &Message) -> bool {
    match message.to {
        Endpoint::Postgres => {
            message.has_word(&["UPDATE", "DELETE"]) && !message.has_word(&["AND", "CONFLICT", "token", "owner"])
        }
        Endpoint::Etcd => message.is_one_of(&["Put"]),
        Endpoint::Redis(_) => {
            message.is_one_of(&["DEL", "UNLINK", "SET", "SETEX", "PSETEX", "GETSET", "EXPIRE", "PEXPIRE"])
                && !message.has_word(&["NX", "IFEQ"])
        }
        _ => false,
    }
}
