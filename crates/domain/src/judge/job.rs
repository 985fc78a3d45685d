//! The job that a lock protects. Strategies may use different lock names for the same job, so conflicts are detected by
//! job and not by lock name.

/// The work that a lock protects: all firings of a schedule, or a single firing (slot).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Job<'a> {
    pub schedule: &'a str,
    /// The slot's fire time, in milliseconds since the Unix epoch. `None`: the whole schedule.
    pub fire_ms: Option<i64>,
}

impl<'a> Job<'a> {
    /// The job that a lock guards. A lock is named after its schedule or its slot.
    pub fn of_lock(lock: &'a str) -> Job<'a> {
        let slot = lock.rsplit_once('@').and_then(|(schedule, ms)| Some((schedule, ms.parse().ok()?)));
        match slot {
            Some((schedule, fire_ms)) => Job { schedule, fire_ms: Some(fire_ms) },
            None => Job { schedule: lock, fire_ms: None },
        }
    }

    /// Whether two jobs must not run at the same time. That is the case if they have the same schedule, and either both
    /// are for the same slot or one of them covers all slots.
    pub fn collides(self, other: Job) -> bool {
        let same_slot = self.fire_ms.is_none() || other.fire_ms.is_none() || self.fire_ms == other.fire_ms;
        self.schedule == other.schedule && same_slot
    }
}
