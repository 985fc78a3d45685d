//! A claim is one acquire, together with the renewals and releases that follow it. The rules ask two things of it: when
//! its replica surely held the lock, and from when the lock must be free of it. Both answers favour the lock, so that
//! only a bug contradicts them.

use locks::action::{Direction, Request};

use crate::transcript::{Answer, Call, Message, NEVER, Transcript, first_us};

pub(crate) struct Claim<'a> {
    transcript: &'a Transcript,
    pub acquire: &'a Call,
    /// The replica's calls up to its next acquire.
    pub later: Vec<&'a Call>,
    /// When that next acquire was sent.
    pub next_us: u64,
    pub lease_us: u64,
}

/// A time in which a replica surely held the lock, if `call` told the truth.
#[derive(Clone, Copy)]
pub(crate) struct Tenure<'a> {
    pub call: &'a Call,
    pub answer: &'a Answer,
    pub until_us: u64,
}

/// From when the lock must be free of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// A release has answered, or an undisturbed acquire was refused.
    AtOnce(u64),
    /// A lease has passed since the replica could last have extended it.
    Expiry(u64),
    Never,
}

impl End {
    pub fn at_us(self) -> u64 {
        match self {
            End::AtOnce(at_us) | End::Expiry(at_us) => at_us,
            End::Never => NEVER,
        }
    }
}

pub(crate) fn all(transcript: &Transcript) -> Vec<Claim<'_>> {
    let calls = &transcript.calls;
    let claim = |index: usize| {
        let acquire = &calls[index];
        let following = || calls[index + 1..].iter().filter(|call| call.replica == acquire.replica);
        Some(Claim {
            transcript,
            acquire,
            later: following().take_while(|call| !call.is_acquire()).collect(),
            next_us: following().find(|call| call.is_acquire()).map_or(NEVER, |call| call.sent_us),
            lease_us: lease_ms(calls, acquire)?.saturating_mul(1000),
        })
    };
    (0..calls.len()).filter_map(claim).collect()
}

/// The real lease of an acquire. A failed one reports none, so a grant for the same requested lease stands in.
fn lease_ms(calls: &[Call], acquire: &Call) -> Option<u64> {
    let asked = |call: &Call| match call.request {
        Request::Acquire { lease_ms, renew, .. } => Some((lease_ms, renew)),
        _ => None,
    };
    let (asked_ms, _) = asked(acquire)?;
    let alike = calls.iter().filter(|call| asked(call) == asked(acquire));
    let reported = [acquire].into_iter().chain(alike).find_map(|call| call.answer.as_ref()?.reply.lease_ms);
    Some(reported.unwrap_or(asked_ms))
}

impl<'a> Claim<'a> {
    pub fn replica(&self) -> &'a str {
        &self.acquire.replica
    }

    pub fn grant(&self) -> Option<&'a Answer> {
        self.acquire.answer.as_ref().filter(|answer| answer.reply.success == Some(true))
    }

    pub fn renews_by_itself(&self) -> bool {
        self.grant().is_some_and(|grant| grant.reply.renews)
    }

    /// Whether the lock lasts without calls: the library renews it, or it lives in a session.
    fn lasts(&self) -> bool {
        self.grant().is_some_and(|grant| grant.reply.renews || grant.reply.never_expires)
    }

    pub fn renewals(&self) -> impl Iterator<Item = &'a Call> {
        self.later.iter().copied().filter(|call| matches!(call.request, Request::Renew { .. }))
    }

    pub fn releases(&self) -> impl Iterator<Item = &'a Call> {
        self.later.iter().copied().filter(|call| call.request == Request::Release)
    }

    /// The last renewal that can have set the expiry. It need not have answered.
    pub fn last_renewal(&self) -> Option<&'a Call> {
        let has_run = |call: &&Call| {
            let lost_its_reply = self.transcript.messages_of(call).any(|one| one.held == Some(Direction::Reply));
            call.success() == Some(true) || lost_its_reply || (call.answer.is_none() && self.died_us() != NEVER)
        };
        self.renewals().filter(has_run).last()
    }

    /// The store requests that the library sent by itself during this claim.
    pub fn own_messages(&self) -> impl Iterator<Item = &'a Message> {
        let during = self.acquire.sent_us..self.next_us;
        let messages = self.transcript.messages.iter().filter(move |message| during.contains(&message.at_us));
        messages.filter(|message| message.replica == self.replica() && message.call.is_none())
    }

    pub fn died_us(&self) -> u64 {
        first_us(&self.transcript.deaths, self.replica(), self.acquire.sent_us)
    }

    /// When the adapter first said that the lock is lost.
    pub fn told_us(&self) -> u64 {
        let refused = self.renewals().find(|call| call.success() == Some(false));
        let reported = first_us(&self.transcript.losses, self.replica(), self.acquire.sent_us);
        reported.min(refused.map_or(NEVER, Call::end_us))
    }

    /// When the replica stopped relying on the lock.
    pub fn left_us(&self) -> u64 {
        let released = self.releases().next().map_or(NEVER, |call| call.sent_us);
        released.min(self.told_us()).min(self.died_us())
    }

    /// When the last fault on the replica's links ended, or 0 if there was none.
    pub fn healed_us(&self) -> u64 {
        let blocks = self.transcript.blocks_of(self.replica(), self.acquire.sent_us, self.next_us);
        blocks.map(|block| block.until_us).max().unwrap_or_default()
    }

    pub fn was_reset(&self) -> bool {
        first_us(&self.transcript.resets, self.replica(), self.acquire.sent_us) < self.next_us
    }

    /// One tenure for the grant, and one for each renewal that answered "held".
    pub fn tenures(&self) -> impl Iterator<Item = Tenure<'a>> {
        let calls = self.grant().into_iter().flat_map(|_| [self.acquire].into_iter().chain(self.renewals()));
        calls.filter(|call| call.success() == Some(true)).filter_map(|call| {
            let answer = call.answer.as_ref()?;
            let until_us = self.trusted_until_us(call, answer).min(self.left_us()).min(self.doubted_us(answer.at_us));
            (answer.at_us < until_us).then_some(Tenure { call, answer, until_us })
        })
    }

    /// The earliest time at which the lease of a successful call may end. The margin allows for rounding.
    pub fn lease_end_us(&self, call: &Call) -> u64 {
        call.sent_us.saturating_add(self.lease_us / 10 * 9)
    }

    fn trusted_until_us(&self, call: &Call, answer: &Answer) -> u64 {
        if self.lasts() && !self.transcript.is_disturbed(call) {
            return NEVER;
        }
        answer.valid_until_us.map_or(self.lease_end_us(call), |until_us| until_us.saturating_sub(self.lease_us / 20))
    }

    /// The first event after `from_us` by which a correct lock may be lost early.
    fn doubted_us(&self, from_us: u64) -> u64 {
        let transcript = self.transcript;
        let failed = self.renewals().filter(|call| call.is_error()).map(|call| call.sent_us);
        let blocked = transcript.blocks_of(self.replica(), from_us, NEVER).map(|block| block.from_us.max(from_us));
        let unrenewed = blocked.chain(transcript.flushes.iter().copied()).filter(|_| self.lasts());
        let reset = first_us(&transcript.resets, self.replica(), from_us);
        failed.chain(unrenewed).filter(|at_us| *at_us >= from_us).fold(reset, u64::min)
    }

    /// The release that must have freed the lock at once.
    pub fn clean_release(&self) -> Option<&'a Call> {
        let release = self.releases().find(|call| call.answer.is_some() && !call.is_error())?;
        let repeats_a_cancelled_one = self.releases().any(|call| call.was_cancelled && call.seq < release.seq);
        let is_in_doubt = release.success() == Some(false)
            || release.was_cancelled
            || self.was_reset()
            || self.healed_us() > release.end_us()
            || !self.transcript.flushes.is_empty();
        (repeats_a_cancelled_one || !is_in_doubt).then_some(release)
    }

    /// Whether the acquire was refused on a healthy link, and so has left nothing in the store.
    pub fn was_simply_refused(&self) -> bool {
        self.acquire.success() == Some(false) && !self.transcript.is_disturbed(self.acquire)
    }

    pub fn end(&self) -> End {
        if self.was_simply_refused() {
            return End::AtOnce(self.acquire.end_us());
        }
        if let Some(release) = self.clean_release() {
            return End::AtOnce(release.end_us());
        }
        let died_us = self.died_us();
        let is_kept = self.lasts() && self.releases().next().is_none();
        let last_call = self.later.last().copied().unwrap_or(self.acquire);
        let active_us = if is_kept { died_us } else { last_call.end_us().min(died_us) };
        match active_us.max(self.healed_us()) {
            NEVER => End::Never,
            at_us => End::Expiry(at_us.saturating_add(self.lease_us)),
        }
    }
}
