//! Finds the first broken promise of a run. Later ones are left out, because they usually follow from the first.

use locks::action::{ANSWER_LIMIT_MS, Request};
use locks::ids::Endpoint;
use locks::promise::Promise;

use crate::claim::{self, Claim, End, Tenure};
use crate::transcript::{Call, Message, NEVER, Transcript, first, first_us};

/// How long after the end of a lease the lock may still be taken, or a loss still be unreported.
pub(crate) const GRACE_US: u64 = 700_000;
/// How long a waiter may sleep while the lock is free. It allows for a slow poll.
const SLEEP_US: u64 = 3_000_000;
/// How long after a release its last requests may still be sent.
const SETTLE_US: u64 = 300_000;
/// How long an acquire may take beyond twice its `wait_ms`.
const OVERWAIT_US: u64 = 4_000_000;
/// A little less than the time for which a script waits for an answer.
const HANG_US: u64 = ANSWER_LIMIT_MS * 900;

/// How a promise was broken. If two happen at the same moment, the one that is listed first explains the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Symptom {
    /// A renewal answered "held" after another replica had got the lock.
    RenewsLostLock,
    /// Another replica got the lock within the lease that a renewal had confirmed.
    RenewalDoesNotLast,
    /// A slow call reported a deadline that lay beyond its real lease.
    LateDeadline,
    ExpiredOnArrival,
    SilentLoss,
    FreesOthersLock,
    /// A failing renewal gave the lock away before it had told its caller.
    RenewalLetsGo,
    TwoHolders,
    StillSends,
    FalseLoss,
    /// The lock was not free after a release.
    NotReleased,
    /// The lock was not free one lease after its holder had died or given up.
    DoesNotExpire,
    /// A library kept the lock alive after a call had failed.
    KeptAfterFailure,
    Oversleeps,
    Overwaits,
    /// A call outlasted its limit, because Postgres made it wait for a replica that was held up.
    WaitsInStore,
    /// Redis had forgotten its scripts, and the library did not load them again.
    MissesScripts,
    RefusedForGood,
    Hangs,
    Crashes,
}

/// The part of a lock that has the bug. Renewals by the library itself count as `Renew`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Acquire,
    Renew,
    Release,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breach {
    pub symptom: Symptom,
    pub part: Part,
    /// The replica whose lock misbehaved.
    pub replica: String,
    /// The replica that suffered from it. If there is none, the same as `replica`.
    pub other: String,
    /// When the story of the breach begins.
    pub(crate) from_us: u64,
    pub(crate) at_us: u64,
    /// The event that shows it.
    pub seq: u64,
}

impl Symptom {
    pub fn promise(self) -> Promise {
        match self {
            Symptom::TwoHolders | Symptom::RenewalLetsGo => Promise::OneHolder,
            Symptom::FreesOthersLock => Promise::HandsOff,
            Symptom::RenewsLostLock
            | Symptom::RenewalDoesNotLast
            | Symptom::LateDeadline
            | Symptom::ExpiredOnArrival
            | Symptom::SilentLoss => Promise::Truthful,
            Symptom::NotReleased | Symptom::DoesNotExpire | Symptom::KeptAfterFailure => Promise::Freed,
            Symptom::StillSends | Symptom::FalseLoss => Promise::Quiet,
            Symptom::Oversleeps | Symptom::Overwaits | Symptom::WaitsInStore => Promise::WakesUp,
            Symptom::MissesScripts | Symptom::RefusedForGood | Symptom::Hangs | Symptom::Crashes => Promise::Recovers,
        }
    }
}

impl Part {
    pub fn name(self) -> &'static str {
        match self {
            Part::Acquire => "acquire",
            Part::Renew => "renew",
            Part::Release => "release",
        }
    }

    fn of(call: &Call) -> Part {
        match call.request {
            Request::Acquire { .. } => Part::Acquire,
            Request::Renew { .. } => Part::Renew,
            Request::Release | Request::Cancel => Part::Release,
        }
    }
}

impl Breach {
    /// Equal for breaches that have the same cause. A client that does not recover does so in every call.
    pub fn cause(&self) -> (Promise, Option<Part>) {
        let promise = self.symptom.promise();
        (promise, Some(self.part).filter(|_| promise != Promise::Recovers))
    }

    /// A breach by `call`, which shows in the answer to `shown_by`.
    fn new(symptom: Symptom, call: &Call, shown_by: &Call) -> Breach {
        Breach {
            symptom,
            part: Part::of(call),
            replica: call.replica.clone(),
            other: shown_by.replica.clone(),
            from_us: call.sent_us.min(shown_by.sent_us),
            at_us: shown_by.end_us(),
            seq: shown_by.answer.as_ref().map_or(shown_by.seq, |answer| answer.seq),
        }
    }
}

pub fn first_breach(transcript: &Transcript) -> Option<Breach> {
    breaches(transcript).into_iter().next()
}

/// Every breach of a run, the earliest first.
pub fn breaches(transcript: &Transcript) -> Vec<Breach> {
    let judge = Judge { transcript, claims: claim::all(transcript) };
    let mut all: Vec<Breach> = transcript.calls.iter().filter_map(|call| judge.unanswered(call)).collect();
    all.extend(judge.crash());
    for claim in &judge.claims {
        all.extend(judge.overlaps(claim));
        all.extend([judge.lie(claim), judge.stale_grant(claim), judge.noise(claim)].into_iter().flatten());
        all.extend([judge.refusal(claim), judge.long_wait(claim)].into_iter().flatten());
    }
    all.sort_by_key(|breach| (breach.at_us, breach.symptom));
    all
}

struct Judge<'a> {
    transcript: &'a Transcript,
    claims: Vec<Claim<'a>>,
}

impl<'a> Judge<'a> {
    fn rivals(&self, claim: &Claim<'a>) -> impl Iterator<Item = &Claim<'a>> {
        let replica = claim.replica();
        self.claims.iter().filter(move |other| other.replica() != replica)
    }

    /// Finds the tenures of `claim` that began while another replica surely held the lock.
    fn overlaps(&self, claim: &Claim<'a>) -> Vec<Breach> {
        let breach = |second: Tenure<'a>| {
            let at_us = second.answer.at_us;
            let earlier = self.rivals(claim).flat_map(|rival| rival.tenures());
            let covering = earlier.filter(|tenure| (tenure.answer.at_us..tenure.until_us).contains(&at_us));
            let first = covering.min_by_key(|tenure| tenure.answer.at_us)?;
            Some(self.explain_overlap(claim, first, second))
        };
        claim.tenures().filter_map(breach).collect()
    }

    fn explain_overlap(&self, claim: &Claim<'a>, first: Tenure<'a>, second: Tenure<'a>) -> Breach {
        let by_second =
            |symptom| Breach { other: first.call.replica.clone(), ..Breach::new(symptom, second.call, second.call) };
        let is_slow = self.transcript.is_disturbed(second.call);
        if is_slow && second.answer.at_us > claim.lease_end_us(second.call) {
            return by_second(Symptom::LateDeadline);
        }
        if !second.call.is_acquire() {
            return by_second(Symptom::RenewsLostLock);
        }
        if let Some(renewal) = self.renewal_giving_up(&first.call.replica, second.answer.at_us) {
            return Breach::new(Symptom::RenewalLetsGo, renewal, second.call);
        }
        if !first.call.is_acquire() {
            return Breach::new(Symptom::RenewalDoesNotLast, first.call, second.call);
        }
        let Some(message) = self.intrusion(first, second).filter(|_| !is_slow) else {
            return Breach { from_us: first.call.sent_us.min(second.call.sent_us), ..by_second(Symptom::TwoHolders) };
        };
        let call = message.call.map(|index| &self.transcript.calls[index]);
        Breach {
            part: call.map_or(Part::Renew, Part::of),
            replica: message.replica.clone(),
            from_us: call.map_or(message.at_us, |call| call.sent_us).min(first.call.sent_us),
            ..by_second(Symptom::FreesOthersLock)
        }
    }

    /// The replica's renewal that is under way at `at_us` and will fail, if it has sent another request to a store after
    /// one that was held back.
    fn renewal_giving_up(&self, replica: &str, at_us: u64) -> Option<&'a Call> {
        let transcript = self.transcript;
        let is_open = |call: &&Call| call.replica == replica && (call.sent_us..call.end_us()).contains(&at_us);
        let call = transcript.calls.iter().find(is_open)?;
        let held = transcript.messages_of(call).find(|message| message.held.is_some())?;
        let mut later = transcript.messages_of(call).filter(|message| message.seq > held.seq && message.at_us < at_us);
        let has_failed = Part::of(call) == Part::Renew && call.success() != Some(true);
        (has_failed && later.any(|message| message.to == held.to)).then_some(call)
    }

    /// The last request of another replica that can have reached the store between two grants.
    fn intrusion(&self, first: Tenure<'a>, second: Tenure<'a>) -> Option<&'a Message> {
        let from_us = first.answer.at_us;
        let is_probe =
            |message: &Message| message.replica == second.call.replica && message.at_us >= second.call.sent_us;
        let is_late = |message: &Message| message.reply.as_ref().is_some_and(|(at_us, _)| *at_us > from_us);
        let mut messages = self.transcript.messages.iter().filter(|message| message.at_us < second.answer.at_us);
        messages.rfind(|message| {
            // A third replica that merely asks for the lock, as the scripts' probes do, is no suspect.
            let only_asked = message.replica == second.call.replica && self.is_in_plain_refusal(message);
            message.replica != first.call.replica && !is_probe(message) && !only_asked && is_late(message)
        })
    }

    fn is_in_plain_refusal(&self, message: &Message) -> bool {
        let call = message.call.map(|index| &self.transcript.calls[index]);
        call.is_some_and(|call| call.is_acquire() && !self.transcript.is_disturbed(call))
    }

    /// Finds a replica that has provably lost its lock, and either denies it or never tells.
    fn lie(&self, claim: &Claim<'a>) -> Option<Breach> {
        let granted_us = claim.grant()?.at_us;
        let ousts = |rival: &&Claim<'a>| {
            // A grant whose reply was held back may be older than this claim.
            let is_newer = rival.grant().is_some_and(|grant| grant.at_us > granted_us);
            (is_newer && !self.transcript.is_disturbed(rival.acquire))
                || rival.tenures().any(|tenure| (tenure.answer.at_us..tenure.until_us).contains(&granted_us))
        };
        let rival = self.rivals(claim).filter(ousts).min_by_key(|rival| rival.acquire.end_us())?;
        let lost_us = rival.acquire.end_us().max(granted_us);
        let about = |symptom, call: &Call| Breach {
            part: Part::Renew,
            other: rival.replica().to_owned(),
            from_us: rival.acquire.sent_us,
            ..Breach::new(symptom, call, call)
        };
        if let Some(renewal) = claim.renewals().find(|call| call.sent_us > lost_us && call.success() == Some(true)) {
            return Some(about(Symptom::RenewsLostLock, renewal));
        }
        let due_us = lost_us.max(claim.healed_us()).saturating_add(claim.lease_us).saturating_add(GRACE_US);
        let is_silent = claim.renews_by_itself() && due_us < claim.left_us().min(self.transcript.end_us);
        let seq = rival.grant()?.seq;
        is_silent.then(|| Breach { at_us: due_us, seq, ..about(Symptom::SilentLoss, claim.acquire) })
    }

    fn stale_grant(&self, claim: &Claim<'a>) -> Option<Breach> {
        let grant = claim.grant()?;
        let is_stale = grant.valid_until_us? <= grant.at_us && !self.transcript.is_disturbed(claim.acquire);
        is_stale.then(|| Breach::new(Symptom::ExpiredOnArrival, claim.acquire, claim.acquire))
    }

    /// Finds a library that is still busy with a lock that it has released.
    fn noise(&self, claim: &Claim<'a>) -> Option<Breach> {
        let release = claim.releases().find(|call| call.answer.is_some() && !call.is_error())?;
        let after = |symptom, at_us, seq| Breach { at_us, seq, ..Breach::new(symptom, release, release) };
        let loss = first(&self.transcript.losses, claim.replica(), release.end_us());
        if let Some(loss) = loss.filter(|loss| loss.at_us < claim.next_us) {
            return Some(after(Symptom::FalseLoss, loss.at_us, loss.seq));
        }
        // After a reset, a client may send what it had queued whenever it has connected again.
        let quiet_us = release.end_us().max(claim.healed_us()).saturating_add(SETTLE_US);
        let mut late = claim.own_messages().filter(|message| message.at_us > quiet_us && !claim.was_reset());
        let message = late.find(|message| message.text.contains(&self.transcript.lock))?;
        Some(after(Symptom::StillSends, message.at_us, message.seq))
    }

    /// From when the lock must have been free for the acquire of `claim`, and whose claim ended last.
    fn free_for(&self, claim: &Claim<'a>) -> (End, Option<&Claim<'a>>) {
        let call = claim.acquire;
        let others = || {
            self.claims.iter().filter(|other| other.acquire.seq != call.seq && other.acquire.sent_us < call.end_us())
        };
        // A call that a fault has struck may have left its own token in the store.
        let own =
            self.transcript.is_disturbed(call).then(|| End::Expiry(claim.healed_us().saturating_add(claim.lease_us)));
        let ends = others().filter(|other| !self.is_failed_retry(other, claim)).map(Claim::end).chain(own);
        let end = ends.max_by_key(|end| end.at_us()).unwrap_or(End::AtOnce(0));
        let suspects = others().filter(|other| other.grant().is_some() || self.transcript.is_disturbed(other.acquire));
        (end, suspects.max_by_key(|other| other.end().at_us()))
    }

    /// Whether `other` failed on a healthy link before `claim` began, and so cannot be in its way.
    fn is_failed_retry(&self, other: &Claim<'a>, claim: &Claim<'a>) -> bool {
        other.grant().is_none()
            && other.acquire.end_us() < claim.acquire.sent_us
            && !self.transcript.is_disturbed(other.acquire)
    }

    /// Whether the lock said no. An error counts too, unless it comes from a connection that a fault has closed: a lock
    /// need not reconnect.
    fn is_refused(&self, call: &Call) -> bool {
        let was_reset = first_us(&self.transcript.resets, &call.replica, 0) < call.end_us();
        let has_reached_store = self.transcript.messages_of(call).any(|message| message.reply.is_some());
        call.success() == Some(false) || (call.is_error() && (!was_reset || has_reached_store))
    }

    fn next_acquire(&self, call: &Call) -> Option<&'a Call> {
        self.transcript.calls.iter().find(|other| other.is_acquire() && other.sent_us > call.end_us())
    }

    /// Finds an acquire that was refused although the lock had to be free. The next acquire tells whether the lock was
    /// really taken, or only this client fails.
    fn refusal(&self, claim: &Claim<'a>) -> Option<Breach> {
        let call = claim.acquire;
        let (end, suspect) = self.free_for(claim);
        let due_us = if let End::Expiry(at_us) = end { at_us.saturating_add(GRACE_US) } else { end.at_us() };
        if call.sent_us < due_us || self.transcript.is_disturbed(call) || !self.is_refused(call) {
            return None;
        }
        let next = self.next_acquire(call);
        if next.is_some_and(|next| next.replica == call.replica) {
            return None;
        }
        let replies = self.transcript.messages_of(call).filter_map(|message| message.reply.as_ref());
        if replies.last().is_some_and(|(_, text)| text.starts_with("NOSCRIPT")) {
            return Some(Breach::new(Symptom::MissesScripts, call, call));
        }
        if next.is_some_and(|next| next.success() == Some(true)) {
            let before = self.transcript.calls.iter().rfind(|other| other.is_acquire() && other.sent_us < call.sent_us);
            let is_repeated = before.is_some_and(|before| before.replica == call.replica && self.is_refused(before));
            return is_repeated.then(|| Breach::new(Symptom::RefusedForGood, call, call));
        }
        Some(suspect.map_or_else(|| Breach::new(Symptom::RefusedForGood, call, call), |holder| not_freed(holder, call)))
    }

    /// Finds a waiter that slept on although the lock was free, or that waited far longer than it was asked to.
    fn long_wait(&self, claim: &Claim<'a>) -> Option<Breach> {
        let call = claim.acquire;
        let ended_us = call.end_us().min(claim.died_us()).min(self.transcript.end_us);
        let at = |symptom, at_us| Breach { at_us, ..Breach::new(symptom, call, call) };
        let (end, suspect) = self.free_for(claim);
        let awake_us = end.at_us().max(call.sent_us).saturating_add(SLEEP_US);
        let waited_for_it = call.sent_us < end.at_us() && !call.is_error() && call.answer.is_some();
        if waited_for_it && awake_us < ended_us {
            let was_taken =
                call.success() != Some(true) && self.next_acquire(call).is_none_or(|next| self.is_refused(next));
            return Some(match suspect.filter(|_| was_taken) {
                Some(_) if self.transcript.is_disturbed(call) => not_freed(claim, call),
                Some(holder) => not_freed(holder, call),
                None => at(Symptom::Oversleeps, ended_us),
            });
        }
        let limit_us = call.sent_us + 2 * call.wait_us() + OVERWAIT_US;
        let overwaits = call.wait_us() > 0 && limit_us < ended_us && !self.transcript.is_disturbed(call);
        let symptom = if awake_us < ended_us { Symptom::Oversleeps } else { Symptom::Overwaits };
        overwaits.then(|| self.wait_in_store(call, limit_us).unwrap_or_else(|| at(symptom, limit_us)))
    }

    /// Explains a call that is overdue at `due_us`, if Postgres has kept its request waiting for as long as another
    /// replica was held up.
    fn wait_in_store(&self, call: &Call, due_us: u64) -> Option<Breach> {
        let transcript = self.transcript;
        let is_waiting = |message: &&Message| {
            let is_unanswered = message.reply.as_ref().is_none_or(|(at_us, _)| *at_us > due_us);
            message.to == Endpoint::Postgres && message.at_us + SLEEP_US < due_us && is_unanswered
        };
        let request = transcript.messages_of(call).find(is_waiting)?;
        let mut blocks = transcript.blocks.iter().filter(|block| block.replica != call.replica);
        let block = blocks.find(|block| block.from_us < request.at_us && block.until_us > due_us)?;
        Some(Breach {
            part: Part::Acquire,
            replica: block.replica.clone(),
            from_us: block.from_us,
            at_us: due_us,
            seq: request.seq,
            ..Breach::new(Symptom::WaitsInStore, call, call)
        })
    }

    /// Finds a call that never answered, although its link had long been healthy.
    fn unanswered(&self, call: &Call) -> Option<Breach> {
        let blocks = self.transcript.blocks_of(&call.replica, call.sent_us, NEVER);
        let healed_us = blocks.map(|block| block.until_us).max().unwrap_or_default();
        let due_us = healed_us.max(call.sent_us + call.wait_us()).saturating_add(HANG_US);
        let ended_us = first_us(&self.transcript.deaths, &call.replica, call.sent_us).min(self.transcript.end_us);
        if call.answer.is_some() || ended_us < due_us {
            return None;
        }
        let is_waiter = call.wait_us() > 0 && !self.transcript.is_disturbed(call);
        let symptom = if is_waiter { Symptom::Overwaits } else { Symptom::Hangs };
        self.wait_in_store(call, due_us).or_else(|| Some(Breach { at_us: due_us, ..Breach::new(symptom, call, call) }))
    }

    fn crash(&self) -> Option<Breach> {
        let crash = self.transcript.crashes.first()?;
        let call = self.transcript.calls.iter().rfind(|call| call.replica == crash.replica)?;
        Some(Breach { at_us: crash.at_us, seq: crash.seq, ..Breach::new(Symptom::Crashes, call, call) })
    }
}

/// Explains why `holder` was still in the way of the acquire `refused`.
fn not_freed(holder: &Claim<'_>, refused: &Call) -> Breach {
    if let Some(release) = holder.clean_release() {
        let from_us = holder.releases().next().unwrap_or(release).sent_us;
        return Breach { from_us, ..Breach::new(Symptom::NotReleased, release, refused) };
    }
    let last_call = holder.later.last().copied().unwrap_or(holder.acquire);
    let quiet_us = last_call.end_us().max(holder.healed_us()).saturating_add(SETTLE_US);
    if holder.died_us() == NEVER && holder.own_messages().any(|message| message.at_us > quiet_us) {
        return Breach::new(Symptom::KeptAfterFailure, last_call, refused);
    }
    // Blame the call that last set the expiry.
    let breach = Breach::new(Symptom::DoesNotExpire, holder.last_renewal().unwrap_or(holder.acquire), refused);
    let has_renewed_itself = holder.renews_by_itself() && holder.own_messages().next().is_some();
    Breach { part: if has_renewed_itself { Part::Renew } else { breach.part }, ..breach }
}
