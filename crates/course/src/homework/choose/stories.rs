//! The stories (use cases) of exercise `choose`. Each defines the available stores, the injected faults, and the
//! requirements that the learner's choice must meet.

pub struct Story {
    /// The name of the TOML table that holds the learner's choice for this use case, such as `story1`.
    pub name: &'static str,
    pub title: &'static str,
    /// The scenario files that inject this use case's faults. They run in order, with the learner's lock configuration.
    pub scenarios: &'static [&'static str],
    pub has_postgres: bool,
    pub has_redis: bool,
    /// Another replica must get the lock within this time after a fault on the holder.
    pub max_takeover_ms: Option<u64>,
    /// The maximum number of Redis commands that one scheduled job run may cost.
    pub max_redis_commands: Option<usize>,
    /// Whether critical sections must not overlap.
    pub forbids_overlaps: bool,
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
    scenarios: &[],
    has_postgres: true,
    has_redis: true,
    max_takeover_ms: None,
    max_redis_commands: None,
    forbids_overlaps: false,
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
        scenarios: &[ONCE_MORE, HOLDER_DIES],
        has_postgres: false,
        max_takeover_ms: Some(3000),
        max_redis_commands: Some(3),
        ..DEFAULT
    },
    Story {
        name: "story2",
        title: "the ledger, and long pauses",
        scenarios: &[STALE_FIRST],
        has_redis: false,
        max_takeover_ms: Some(10_000),
        forbids_duplicates: true,
        ..DEFAULT
    },
    Story {
        name: "story3",
        title: "the bank",
        scenarios: &[ONCE_MORE, DIES_BEHIND_EFFECT],
        forbids_duplicates: true,
        ..DEFAULT
    },
    Story {
        name: "story4",
        title: "long work",
        scenarios: &[LONG_WORK, HOLDER_DIES],
        max_takeover_ms: Some(3000),
        forbids_overlaps: true,
        ..DEFAULT
    },
    Story {
        name: "story5",
        title: "many small ticks",
        scenarios: &[SLOT_BESIDE_SLOT, BOTH_CLAIM],
        forbids_duplicates: true,
        needs_concurrent_slots: true,
        ..DEFAULT
    },
    Story {
        name: "story6",
        title: "five nodes",
        scenarios: &[NODE_EMPTY, NODE_DEAD],
        has_postgres: false,
        forbids_overlaps: true,
        needs_every_slot: true,
        ..DEFAULT
    },
];
