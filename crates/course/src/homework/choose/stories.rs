//! The stories (use cases) of exercise `choose`. Each defines the available stores, the injected faults, and the
//! requirements that the learner's choice must meet.

pub struct Story {
    /// The name of the TOML table that holds the learner's choice for this use case, such as `story1`.
    pub name: &'static str,
    pub title: &'static str,
    /// The situation and its limits, for the learner.
    pub text: &'static str,
    /// The scenario files that inject this use case's faults. They run in order, with the learner's lock configuration.
    pub scenarios: &'static [&'static str],
    pub has_postgres: bool,
    pub redis_nodes: usize,
    /// Another replica must get the lock within this time after a fault on the holder.
    pub max_takeover_ms: Option<u64>,
    /// The maximum number of Redis commands that one scheduled job run may cost.
    pub max_redis_commands: Option<usize>,
    /// Whether critical sections must not overlap.
    pub forbids_overlaps: bool,
    /// Whether a holder must keep the lock while it works, whenever a rival happens to ask.
    pub forbids_lost_locks: bool,
    /// Whether the use case forbids duplicate and stale effects. An effect is stale if it comes from a former lock
    /// holder.
    pub forbids_duplicates: bool,
    /// Whether different job runs must execute in parallel, because running them one at a time would be too slow.
    pub needs_concurrent_slots: bool,
    /// Whether it is an error if a scheduled job run is missed.
    pub needs_every_slot: bool,
}

const DEFAULT: Story = Story {
    name: "",
    title: "",
    text: "",
    scenarios: &[],
    has_postgres: true,
    redis_nodes: 5,
    max_takeover_ms: None,
    max_redis_commands: None,
    forbids_overlaps: false,
    forbids_lost_locks: false,
    forbids_duplicates: false,
    needs_concurrent_slots: false,
    needs_every_slot: false,
};

const HOLDER_DIES: &str = include_str!("holder-dies.toml");
const STALE_FIRST: &str = include_str!("stale-first.toml");
const ONCE_MORE: &str = include_str!("once-more.toml");
const LONG_WORK: &str = include_str!("long-work.toml");
const DIES_BEHIND_EFFECT: &str = include_str!("dies-behind-effect.toml");
const SLOT_BESIDE_SLOT: &str = include_str!("slot-beside-slot.toml");
const BOTH_CLAIM: &str = include_str!("both-claim.toml");
const NODE_EMPTY: &str = include_str!("node-empty.toml");
const NODE_DEAD: &str = include_str!("../redlock/node-dead.toml");

pub const STORIES: [Story; 6] = [
    Story {
        name: "story1",
        title: "digest mail",
        text: "You have one Redis and no Postgres. A duplicate email does little harm. When a holder crashes, another \
            replica must get the lock within 3 seconds. A tick may cost at most 3 Redis commands.",
        scenarios: &[ONCE_MORE, HOLDER_DIES],
        has_postgres: false,
        max_takeover_ms: Some(3000),
        redis_nodes: 1,
        max_redis_commands: Some(3),
        ..DEFAULT
    },
    Story {
        name: "story2",
        title: "the ledger, and long pauses",
        text: "You have only Postgres. After a long pause, a former holder may write before the new one does, \
            and that must be refused. Another replica must get the lock within 10 seconds.",
        scenarios: &[STALE_FIRST],
        redis_nodes: 0,
        max_takeover_ms: Some(10_000),
        forbids_duplicates: true,
        ..DEFAULT
    },
    Story {
        name: "story3",
        title: "the bank",
        text: "A second payment is expensive. A tick may fire again, late: after the job has finished, or \
            after its holder crashed right after paying.",
        scenarios: &[ONCE_MORE, DIES_BEHIND_EFFECT],
        forbids_duplicates: true,
        ..DEFAULT
    },
    Story {
        name: "story4",
        title: "long work",
        text: "The job takes 4 seconds and cannot be stopped. Two replicas must never run it at once. When a holder \
            crashes, another replica must get the lock within 3 seconds.",
        scenarios: &[LONG_WORK, HOLDER_DIES],
        max_takeover_ms: Some(3000),
        forbids_overlaps: true,
        forbids_lost_locks: true,
        ..DEFAULT
    },
    Story {
        name: "story5",
        title: "many small ticks",
        text: "60 ticks of 50 ms each are due at once. Three replicas must finish them within 2 seconds, and pay \
            each one once.",
        scenarios: &[SLOT_BESIDE_SLOT, BOTH_CLAIM],
        forbids_duplicates: true,
        needs_concurrent_slots: true,
        ..DEFAULT
    },
    Story {
        name: "story6",
        title: "five nodes",
        text: "You have five Redis nodes and no Postgres. Nobody is paused, and no clock jumps. Within one lease, at \
            most one node is down or comes back empty. Every tick must run, and never on two replicas at once.",
        scenarios: &[NODE_EMPTY, NODE_DEAD],
        has_postgres: false,
        forbids_overlaps: true,
        needs_every_slot: true,
        ..DEFAULT
    },
];
