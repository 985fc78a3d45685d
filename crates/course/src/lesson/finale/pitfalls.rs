//! The ways in which a job with `@SchedulerLock` still runs on every replica. In all texts, code stands between
//! backticks.

pub struct Pitfall {
    pub title: &'static str,
    pub cause: &'static str,
    /// How to find out.
    pub sign: &'static str,
    /// The title and the address of the documentation that it was checked against.
    pub source: (&'static str, &'static str),
}

pub const ALL: [Pitfall; 6] = [
    Pitfall {
        title: "ShedLock was never switched on",
        cause: "Without `@EnableSchedulerLock` on a configuration class, nothing reads the annotation.",
        sign: "The job runs, but the table `shedlock` stays empty.",
        source: ("ShedLock: Usage", "https://github.com/lukas-krecan/ShedLock#usage"),
    },
    Pitfall {
        title: "Spring can’t wrap the method",
        cause: "A proxy around your bean takes the lock, so keep the method public and not final. Kotlin makes methods \
                final unless they are opened.",
        sign: "`assertLocked()` throws on the first tick.",
        source: ("ShedLock: Method proxy", "https://github.com/lukas-krecan/ShedLock#scheduled-method-proxy"),
    },
    Pitfall {
        title: "The call comes from the same class",
        cause: "A call on `this` goes around the proxy. That’s why our `retry()` has a `@SchedulerLock` of its own.",
        sign: "`assertLocked()` throws, but only for that caller.",
        source: ("Spring: Proxying", "https://docs.spring.io/spring-framework/reference/core/aop/proxying.html"),
    },
    Pitfall {
        title: "The work outlives the method",
        cause: "The lock is released when the method returns. Whatever it has handed to another thread runs on without it.",
        sign: "The debug log says “Task finished” before your work has.",
        source: ("ShedLock: Behavior", "https://github.com/lukas-krecan/ShedLock#behavior"),
    },
    Pitfall {
        title: "Each replica has a lock of its own",
        cause: "Only the same name in the same store is the same lock. A lock named after the host breaks that, and so \
                does an in-memory provider left over from the tests.",
        sign: "Both replicas log “Locked”, and neither logs “Not executing”.",
        source: ("ShedLock: Behavior", "https://github.com/lukas-krecan/ShedLock#behavior"),
    },
    Pitfall {
        title: "The table has no primary key",
        cause: "A replica first tries to insert the lock’s row. Unless `name` is the primary key, that can work for all of them.",
        sign: "The table has several rows with the same name.",
        source: ("ShedLock: Troubleshooting", "https://github.com/lukas-krecan/ShedLock#troubleshooting"),
    },
];
