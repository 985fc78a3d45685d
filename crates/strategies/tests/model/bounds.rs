//! What a model check explores.
//!
//! [`Bounds::no_pauses`] forbids delayed steps, so in that mode a crash is a separate step.

/// Limits the states that a model check explores. Time advances in fixed steps called moments.
#[derive(Clone)]
pub struct Bounds {
    /// The last clock step that the check explores.
    pub last_moment: u64,
    /// The length of one clock step. All clocks run at the same speed.
    pub moment_ms: u64,
    /// If true, replicas never pause: each takes its next step as soon as it can.
    pub no_pauses: bool,
    /// How many replicas may die.
    pub deaths: u8,
    /// The Redis nodes that each replica can reach. An empty list means all nodes.
    pub reachable_nodes: [&'static [u8]; 2],
    /// A fault that may happen to a store, once.
    pub fault: Option<NodeFault>,
    /// If true, every message arrives before the clock advances. Checks that measure durations need this.
    pub no_delays: bool,
    /// If true, a dead replica's connections close at once, as after a process crash. If false, the stores do not
    /// notice the death, as after a machine or network failure.
    pub death_closes_connections: bool,
    /// The longest that a replica may wait to take over a dead replica's lock.
    pub takeover_ms: u64,
}

impl Bounds {
    /// Bounds that let both replicas pause for any length of time.
    pub fn paused(last_moment: u64) -> Bounds {
        Bounds {
            last_moment,
            moment_ms: 1,
            no_pauses: false,
            deaths: 0,
            reachable_nodes: [&[], &[]],
            fault: None,
            no_delays: false,
            death_closes_connections: false,
            takeover_ms: 0,
        }
    }

    /// Bounds that allow lost messages and one replica crash, but no pauses. The check lasts four clock steps.
    pub fn no_pauses() -> Bounds {
        Bounds { no_pauses: true, deaths: 1, ..Bounds::paused(4) }
    }

    /// Bounds that allow lost messages and one store fault, but no replica pauses or crashes.
    pub fn faulty(fault: NodeFault) -> Bounds {
        Bounds { deaths: 0, fault: Some(fault), ..Bounds::no_pauses() }
    }

    /// Bounds in which replicas never pause and messages arrive instantly. One replica may die, and the other must then
    /// take over the lock within `takeover_ms`.
    pub fn no_delays(last_moment: u64, takeover_ms: u64) -> Bounds {
        Bounds { last_moment, takeover_ms, no_delays: true, ..Bounds::no_pauses() }
    }
}

/// A fault of one Redis node.
#[derive(Clone, Copy)]
pub enum NodeFault {
    /// The node loses all its keys, and does not answer for `away_ms`.
    LosesKeys { node: u8, away_ms: u64 },
    /// The node's clock jumps ahead.
    Jumps { node: u8, by_ms: u64 },
    /// The node's standby becomes the primary, with the data replicated so far. All connections are reset, and the new
    /// primary gets an empty standby.
    FailsOver { node: u8 },
}
