//! One lock on one node of a simulated store, in several correct designs and with planted bugs.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockDesign {
    Lease,
    Watchdog,
    /// Never expires, and ends with its connection.
    Session,
    /// Waiters have places in a queue, which expire unless they ask again.
    Fair,
    /// A majority of three nodes.
    Quorum,
    /// The row has no lease. Each requester applies its own.
    RequestersLease,
    /// A waiter takes over a row that it has seen unchanged for a lease.
    Watched,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    ShortLease,
    NoExpiry,
    BlindRelease,
    ReleaseKeepsLock,
    ReleaseAlwaysTrue,
    RenewalRevives,
    RenewalAdds,
    ErrorIsGrant,
    OneNodeIsEnough,
    HidesLoss,
    GivesUp,
    SleepsThrough,
    RenewsAfterRelease,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreOp {
    Take,
    Extend,
    Remove,
}

#[derive(Clone, Copy)]
pub struct SimulatedToken {
    pub client: usize,
    /// When its acquire began, which makes it unique.
    pub id: u64,
    pub lease_ms: u64,
}

#[derive(Default)]
pub struct SimulatedRow {
    /// The holder, and from when its lease counts.
    holder: Option<(SimulatedToken, u64)>,
    /// The waiters' ids, and when their places expire.
    queue: Vec<(u64, u64)>,
}

impl SimulatedRow {
    pub fn run(
        &mut self,
        op: StoreOp,
        token: SimulatedToken,
        now_ms: u64,
        design: LockDesign,
        bug: Option<Bug>,
    ) -> bool {
        self.holder.take_if(|(holder, since_ms)| match (design, bug) {
            (LockDesign::Session, _) | (_, Some(Bug::NoExpiry)) => false,
            (_, Some(Bug::ShortLease)) => now_ms > *since_ms + holder.lease_ms / 2,
            (LockDesign::RequestersLease, _) => op == StoreOp::Take && now_ms > *since_ms + token.lease_ms,
            (LockDesign::Watched, _) => op == StoreOp::Take && now_ms > token.id.max(*since_ms) + token.lease_ms,
            _ => now_ms > *since_ms + holder.lease_ms,
        });
        self.queue.retain(|(id, until_ms)| *until_ms > now_ms && (op, *id) != (StoreOp::Remove, token.id));
        let own_ms = self.holder.filter(|(holder, _)| holder.id == token.id).map(|(_, since_ms)| since_ms);
        let is_next = op == StoreOp::Take && (design != LockDesign::Fair || self.line_up(token, now_ms));
        self.holder = match (op, bug, own_ms) {
            (StoreOp::Take, ..) if is_next && self.holder.is_none() => Some((token, now_ms)),
            (StoreOp::Extend, Some(Bug::RenewalRevives), _) if self.holder.is_none() => Some((token, now_ms)),
            (StoreOp::Extend, Some(Bug::RenewalAdds), Some(since_ms)) => Some((token, since_ms + token.lease_ms)),
            (StoreOp::Extend, _, Some(_)) => Some((token, now_ms)),
            (StoreOp::Remove, Some(Bug::ReleaseKeepsLock), Some(_)) => self.holder,
            (StoreOp::Remove, _, Some(_)) | (StoreOp::Remove, Some(Bug::BlindRelease), _) => None,
            (StoreOp::Remove, Some(Bug::ReleaseAlwaysTrue), _) => self.holder,
            _ => return false,
        };
        self.queue.retain(|(id, _)| *id != token.id);
        true
    }

    /// Returns whether the token is first in the queue.
    fn line_up(&mut self, token: SimulatedToken, now_ms: u64) -> bool {
        let place = (token.id, now_ms + token.lease_ms);
        match self.queue.iter_mut().find(|(id, _)| *id == token.id) {
            Some(old) => *old = place,
            None => self.queue.push(place),
        }
        self.queue[0] == place
    }

    pub fn end_session(&mut self, client: usize) {
        self.holder.take_if(|(holder, _)| holder.client == client);
    }
}
