//! The faults in force on a link, as plain values that can be combined. This module does no I/O and reads no clock.

use domain::action::Direction;
use tokio::sync::watch;

use super::checkpoint::CheckpointSender;
use super::delay::Delay;

#[derive(Clone, Debug, Default)]
pub struct LinkRules {
    /// Whether the network is partitioned: the link reads neither socket, so bytes and FIN wait in the kernel.
    pub cut: bool,
    /// The directions in which the link buffers bytes instead of forwarding them.
    pub hold: HeldDirections,
    /// The number of the adapters' request at which the hold begins, as the link's `RequestCounter` counts. `None`: it
    /// begins at the first request that may write.
    pub(super) first_held_request: Option<u64>,
    /// The delay for bytes that are read from now on.
    pub delay: Delay,
    /// Whether all bytes pass at once for the time being, also those that are already delayed.
    pub(super) is_delay_lifted: bool,
    pub(super) reply_loss: Option<ReplyLoss>,
    /// Where the requests on the adapter port wait, as long as the checkpoint exists.
    pub(super) checkpoint: Option<CheckpointSender>,
    /// Incremented to reset all of the link's connections. A connection closes when this counter differs from its
    /// value at accept time.
    pub(super) resets: u64,
    /// Whether the link has been removed, which ends all its connections.
    pub(super) closed: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeldDirections {
    pub requests: bool,
    pub replies: bool,
}

/// The order to lose one reply. All connections of a link share it, and the first with a reply carries it out.
#[derive(Clone, Debug)]
pub(super) struct ReplyLoss {
    pub(super) has_happened: watch::Sender<bool>,
}

impl HeldDirections {
    pub fn holds(&self, direction: Direction) -> bool {
        match direction {
            Direction::Request => self.requests,
            Direction::Reply => self.replies,
        }
    }

    pub fn set(&mut self, direction: Direction, held: bool) {
        match direction {
            Direction::Request => self.requests = held,
            Direction::Reply => self.replies = held,
        }
    }
}

impl LinkRules {
    /// Whether the link may read its sockets.
    pub fn may_read(&self) -> bool {
        !self.cut
    }

    /// Whether the link may forward bytes in this direction.
    pub fn may_pass(&self, direction: Direction) -> bool {
        !self.cut && !self.hold.holds(direction)
    }

    /// Whether a connection may stay open. `resets_at_accept` is the value of `resets` when the connection was
    /// accepted.
    pub(super) fn is_alive(&self, resets_at_accept: u64) -> bool {
        !self.closed && self.resets == resets_at_accept
    }
}
