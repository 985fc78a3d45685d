//! The questions, their answers, and the words for both. Each asks for something that a user can observe.

use Answer::*;

/// In the order in which they are asked. Whether one applies depends only on those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DiagnosisQuestion {
    Scheduler,
    Process,
    Gap,
    Missing,
    Delay,
    Often,
    Timing,
    FirstRun,
    Logs,
    Pods,
    Meanwhile,
    Restart,
    OtherJobs,
    Before,
    Lock,
    /// What the lock looks like while the job runs.
    LockDuringRun,
    /// What the lock looks like while the job fails to start.
    LockWhileOverdue,
    Holder,
}

/// Each belongs to one question, whose [`QuestionText`] lists it. "I don't know" is the absence of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[rustfmt::skip]
pub(super) enum Answer {
    Spring, Quartz, CronJob, Cron, Queue, Laravel, Hangfire, Library, OwnCode,
    SameProcess, OtherProcess,
    Together, SecondsApart, MinutesApart, HoursApart, PeriodApart,
    OneTick, SomeTicks, SeveralInARow, AllTicks, NeverRan,
    WholeHours, WholePeriod, SameDelay, SecondsLate, MinutesLate, Growing,
    Always, Sometimes, Once,
    ByClock, ByInterval, PollsRows,
    StillRunning, Slow, Finished, Failed,
    Unfinished, LostLeadership, ErrorThenLocked, Error, LoggedLocked, LoggedMissed, Enqueued, OtherJob, Asleep, NothingLogged,
    JobRuns, OnlySidecar, PodFailed, NoJob,
    OtherRun, LongQueue, NotUp, EarlierRunAborted, Frozen, Idle,
    RestartHelps, RestartFails,
    OnlyThisJob, AllJobs,
    Deployed, Crashed, Outage, StoreTrouble, StoreEditedByHand, ConfigChanged, ReplicasAdded, MoreLoad, ClocksChanged, NoChange,
    InRedis, InShedLockTable, Advisory, InKubernetesLease, OtherStore, NoLock,
    HeldThroughout, EndsEarly, HolderChanges, SeveralLocks, ExpiredWhenTaken, Uncommitted, NotTaken,
    ExpiryMoves, ExpiryFixed, NoExpiry, Free, NotFound,
    OneReplica, SharedName, DeadHolder, UnknownHolder, NoName,
}

pub(super) struct QuestionText {
    /// The parameter in the address.
    pub name: &'static str,
    /// What stands before the answer in a list of answers.
    pub topic: &'static str,
    pub title: &'static str,
    /// How to find the answer. Backticks mark code.
    pub hint: &'static str,
    pub choices: &'static [DiagnosisChoice],
}

pub(super) struct DiagnosisChoice {
    pub answer: Answer,
    /// The value in the address.
    pub value: &'static str,
    pub label: &'static str,
    /// Empty if the label says it all.
    pub detail: &'static str,
}

const fn choice(answer: Answer, value: &'static str, label: &'static str, detail: &'static str) -> DiagnosisChoice {
    DiagnosisChoice { answer, value, label, detail }
}

impl DiagnosisQuestion {
    pub const ALL: [DiagnosisQuestion; 18] = [
        DiagnosisQuestion::Scheduler,
        DiagnosisQuestion::Process,
        DiagnosisQuestion::Gap,
        DiagnosisQuestion::Missing,
        DiagnosisQuestion::Delay,
        DiagnosisQuestion::Often,
        DiagnosisQuestion::Timing,
        DiagnosisQuestion::FirstRun,
        DiagnosisQuestion::Logs,
        DiagnosisQuestion::Pods,
        DiagnosisQuestion::Meanwhile,
        DiagnosisQuestion::Restart,
        DiagnosisQuestion::OtherJobs,
        DiagnosisQuestion::Before,
        DiagnosisQuestion::Lock,
        DiagnosisQuestion::LockDuringRun,
        DiagnosisQuestion::LockWhileOverdue,
        DiagnosisQuestion::Holder,
    ];

    pub fn named(name: &str) -> Option<DiagnosisQuestion> {
        DiagnosisQuestion::ALL.into_iter().find(|question| question.text().name == name)
    }

    /// Whether it asks how the job is set up, rather than what happened to it.
    pub fn is_about_set_up(self) -> bool {
        matches!(self, DiagnosisQuestion::Scheduler | DiagnosisQuestion::Timing | DiagnosisQuestion::Lock)
    }

    /// Whether its answer is read from the store, rather than from logs or memory.
    pub fn is_about_lock_state(self) -> bool {
        matches!(self, DiagnosisQuestion::LockDuringRun | DiagnosisQuestion::LockWhileOverdue)
    }

    /// What the users of this scheduler need to know beyond the hint.
    pub fn hint_for(self, scheduler: Answer) -> Option<&'static str> {
        match (self, scheduler) {
            (DiagnosisQuestion::Process | DiagnosisQuestion::Gap | DiagnosisQuestion::FirstRun, Queue | Hangfire) => {
                Some(
                    "If the job was put into the queue twice, answer for the schedulers that sent it. If it was sent once, \
                 or you can’t tell, answer for the workers that ran it.",
                )
            }
            (DiagnosisQuestion::LockDuringRun, Queue | Hangfire) => Some(
                "If the lock belongs to the scheduler, look while the scheduler is sending jobs. If the job takes the \
                 lock, look while a worker runs it.",
            ),
            (DiagnosisQuestion::Lock, CronJob) => Some("`concurrencyPolicy: Forbid` does not count as a lock here."),
            _ => None,
        }
    }

    pub fn has_any(self, answers: &[Answer]) -> bool {
        self.text().choices.iter().any(|choice| answers.contains(&choice.answer))
    }

    pub fn text(self) -> &'static QuestionText {
        match self {
            DiagnosisQuestion::Scheduler => &SCHEDULER,
            DiagnosisQuestion::Process => &PROCESS,
            DiagnosisQuestion::Gap => &GAP,
            DiagnosisQuestion::Missing => &MISSING,
            DiagnosisQuestion::Delay => &DELAY,
            DiagnosisQuestion::Often => &OFTEN,
            DiagnosisQuestion::Timing => &TIMING,
            DiagnosisQuestion::FirstRun => &FIRST_RUN,
            DiagnosisQuestion::Logs => &LOGS,
            DiagnosisQuestion::Pods => &PODS,
            DiagnosisQuestion::Meanwhile => &MEANWHILE,
            DiagnosisQuestion::Restart => &RESTART,
            DiagnosisQuestion::OtherJobs => &OTHER_JOBS,
            DiagnosisQuestion::Before => &BEFORE,
            DiagnosisQuestion::Lock => &LOCK,
            DiagnosisQuestion::LockDuringRun => &LOCK_DURING_RUN,
            DiagnosisQuestion::LockWhileOverdue => &LOCK_WHILE_OVERDUE,
            DiagnosisQuestion::Holder => &HOLDER,
        }
    }
}

static SCHEDULER: QuestionText = QuestionText {
    name: "runner",
    topic: "Scheduler",
    title: "What runs the job?",
    hint: "If yours is not listed, pick the one that works most like it.",
    choices: &[
        choice(Spring, "spring", "Spring, Micronaut or Quarkus", "`@Scheduled`, with or without ShedLock"),
        choice(Quartz, "quartz", "Quartz", "Also inside Spring, and Quartz.NET"),
        choice(CronJob, "cronjob", "A Kubernetes CronJob", "Each run gets its own pod"),
        choice(Cron, "cron", "cron", "Or a systemd timer, or a cloud’s scheduler"),
        choice(Queue, "queue", "A queue with workers", "Celery, RQ, Sidekiq, Resque, BullMQ, Airflow"),
        choice(Laravel, "laravel", "Laravel", "Its scheduler, `schedule:run`"),
        choice(Hangfire, "hangfire", "Hangfire", "Or JobRunr, or db-scheduler"),
        choice(Library, "library", "A timer library", "APScheduler, node-cron, NestJS, gocron"),
        choice(OwnCode, "own", "Our own code", "A loop, a timer, or ShedLock without Spring"),
    ],
};

static PROCESS: QuestionText = QuestionText {
    name: "process",
    topic: "Process",
    title: "Did the same process run it both times?",
    hint: "Find both runs in your logs, and compare the host or pod, and the process id.",
    choices: &[
        choice(
            OtherProcess,
            "other",
            "Different processes",
            "Another pod, host or worker, or the same one after a restart",
        ),
        choice(SameProcess, "same", "The same process", "One process logged both runs, perhaps on two threads"),
    ],
};

static GAP: QuestionText = QuestionText {
    name: "gap",
    topic: "Gap",
    title: "How far apart did the two runs begin?",
    hint: "If there were more than two, take the first two.",
    choices: &[
        choice(Together, "together", "A second or less", "They began practically together"),
        choice(SecondsApart, "seconds", "A few seconds", "Up to about a minute"),
        choice(MinutesApart, "minutes", "Minutes or more", "But not exactly whole hours, or one period"),
        choice(HoursApart, "hours", "Exactly whole hours", "One hour or several, to the minute"),
        choice(PeriodApart, "period", "One period", "The second run began with the next tick"),
    ],
};

static MISSING: QuestionText = QuestionText {
    name: "missing",
    topic: "Missing",
    title: "Which ticks are missing?",
    hint: "A tick is one planned run. Find the last run that began, and see what came after it.",
    choices: &[
        choice(OneTick, "one", "One tick", "Just once, or one with each restart or downtime"),
        choice(SomeTicks, "some", "Some, now and then", "Even without a restart, or always on the same days"),
        choice(SeveralInARow, "stretch", "Several in a row", "Then the job came back by itself"),
        choice(AllTicks, "all", "All since a certain time", "It used to run, and has not recovered by itself so far"),
        choice(NeverRan, "ever", "It has never run here", "Not once on its schedule, in this environment"),
    ],
};

static DELAY: QuestionText = QuestionText {
    name: "delay",
    topic: "Late by",
    title: "How late is it?",
    hint: "Compare the planned and actual start times of several runs. The answers also apply to a job that is early.",
    choices: &[
        choice(WholeHours, "hours", "Exactly whole hours", "Or half hours, to the minute, even if only once"),
        choice(WholePeriod, "period", "A whole day or period", "It is punctual, but on the wrong day or tick"),
        choice(SameDelay, "same", "Another constant delay", "The same seconds or minutes each time"),
        choice(SecondsLate, "seconds", "A few seconds", "It varies, up to about a minute"),
        choice(MinutesLate, "minutes", "Minutes or hours", "It varies, or it was a one-off that fits none of these"),
        choice(Growing, "growing", "More with each run", "The start slides further and further"),
    ],
};

static OFTEN: QuestionText = QuestionText {
    name: "often",
    topic: "How often",
    title: "How often does it happen?",
    hint: "Count from the first time that you saw it.",
    choices: &[
        choice(Always, "always", "Every time", "On nearly every tick, or on the only one so far"),
        choice(Sometimes, "sometimes", "Now and then", "Most ticks are fine"),
        choice(Once, "once", "Only once", "Or only during one incident, and other ticks were fine"),
    ],
};

static TIMING: QuestionText = QuestionText {
    name: "timing",
    topic: "Schedule",
    title: "When is the job meant to run?",
    hint: "Look at its schedule in the code.",
    choices: &[
        choice(ByClock, "cron", "At times on the clock", "A cron expression, or “daily at 02:00”"),
        choice(ByInterval, "interval", "At an interval", "“Every ten minutes”, `fixedRate` or `fixedDelay`"),
        choice(
            PollsRows,
            "rows",
            "Whenever rows are waiting",
            "It polls a table or an outbox, and a row was handled twice",
        ),
    ],
};

static FIRST_RUN: QuestionText = QuestionText {
    name: "first",
    topic: "First run",
    title: "How was the first run doing when the second began?",
    hint: "Look for the first run’s last line in the log.",
    choices: &[
        choice(StillRunning, "running", "Still running", "At its usual pace"),
        choice(Slow, "slow", "Running for a long time", "It is a long job, or this run was slow or frozen"),
        choice(Finished, "finished", "Finished", "It had ended without an error"),
        choice(Failed, "failed", "Failed or killed", "An exception, a timeout, or a log that just stops"),
    ],
};

static LOGS: QuestionText = QuestionText {
    name: "logs",
    topic: "Logs",
    title: "What do the logs show?",
    hint: "Read all replicas’ logs from the last run that began. Pick the first answer that fits.",
    choices: &[
        choice(Unfinished, "unfinished", "A run that never ended", "It began, and logged neither an end nor an error"),
        choice(LostLeadership, "deposed", "A leader that stepped down", "It lost its lease, or failed to renew it"),
        choice(
            ErrorThenLocked,
            "error-locked",
            "An error, and then “locked”",
            "A run failed, and later ticks are skipped",
        ),
        choice(Error, "error", "An error", "In the last run, or when the job was due"),
        choice(
            LoggedLocked,
            "locked",
            "Skipped, because it is locked or overlapping",
            "Or “already running”, or “not the leader”, with no error before it",
        ),
        choice(LoggedMissed, "missed", "A missed tick", "The scheduler says “missed” or “misfire”"),
        choice(Enqueued, "queued", "Sent, but never started", "It went into a queue, and no worker took it"),
        choice(OtherJob, "busy", "Another job was running", "It was still busy when this one was due"),
        choice(Asleep, "asleep", "The whole application was silent", "It logged nothing at all, or was down or asleep"),
        choice(NothingLogged, "nothing", "Nothing about this job", "No error, and no mention of the missing tick"),
    ],
};

static PODS: QuestionText = QuestionText {
    name: "pods",
    topic: "Pods",
    title: "What happened to the last Job?",
    hint: "Run `kubectl get jobs,pods -n NAMESPACE`. Then `kubectl describe pod` shows the state of each container.",
    choices: &[
        choice(
            OnlySidecar,
            "sidecar",
            "Active, but the work is done",
            "Only another container still runs: `1/2 NotReady` or `1/2 Running`",
        ),
        choice(JobRuns, "running", "Active, and still working", "Our own container still runs"),
        choice(PodFailed, "failed", "Failed, or never started", "Its pod is pending, missing or in an error state"),
        choice(NoJob, "none", "Complete, or there is none", "No Job was created for the missing tick"),
    ],
};

static MEANWHILE: QuestionText = QuestionText {
    name: "meanwhile",
    topic: "Meanwhile",
    title: "What was going on when the job was due?",
    hint: "Read the logs from the planned time up to the actual start.",
    choices: &[
        choice(OtherRun, "busy", "Another run was busy", "Ours began just as that one ended"),
        choice(LongQueue, "backlog", "Many jobs were waiting", "The queue was long, and all workers were busy"),
        choice(NotUp, "down", "No scheduler was up", "Ours began just after a start, or a change of leader"),
        choice(
            EarlierRunAborted,
            "locked",
            "A run had been aborted",
            "Or the job was skipped because it was still locked",
        ),
        choice(
            Frozen,
            "frozen",
            "The process was frozen",
            "Its whole log has a gap, or the machine was asleep or overloaded",
        ),
        choice(Idle, "idle", "Nothing special", "The scheduler was up, and had little to do"),
    ],
};

static RESTART: QuestionText = QuestionText {
    name: "restart",
    topic: "Restart",
    title: "Does a restart bring the job back?",
    hint: "If you have not tried it, don’t restart just for this question. That would wipe out what the lock can \
           tell you.",
    choices: &[
        choice(RestartHelps, "helps", "It helps", "At least for a while"),
        choice(RestartFails, "no", "It does not help", "The job still doesn’t run after all replicas have restarted"),
    ],
};

static OTHER_JOBS: QuestionText = QuestionText {
    name: "others",
    topic: "Other jobs",
    title: "Do the scheduler’s other jobs still run?",
    hint: "If it has no other jobs, answer “I don’t know”.",
    choices: &[
        choice(OnlyThisJob, "run", "They still run", "Only this job is missing, or a few"),
        choice(AllJobs, "stopped", "They are missing too", "All jobs are missing for the same period"),
    ],
};

static BEFORE: QuestionText = QuestionText {
    name: "before",
    topic: "Just before",
    title: "What happened just before?",
    hint: "If it recurs, pick what is usually true.",
    choices: &[
        choice(Deployed, "deployment", "A deployment or quick restart", "Down for a minute or two at most"),
        choice(Outage, "outage", "Longer downtime or sleep", "For any reason, including a slow deployment"),
        choice(Crashed, "crash", "A crash or an exception", "A run failed, or a process died or was evicted"),
        choice(StoreTrouble, "store", "Store or network trouble", "A restart, a failover, or slow or lost requests"),
        choice(
            StoreEditedByHand,
            "hand",
            "Somebody changed the store by hand",
            "A lock, row or key was edited or cleared",
        ),
        choice(ConfigChanged, "edit", "A new schedule, setting or version", ""),
        choice(ReplicasAdded, "added", "More replicas or applications", ""),
        choice(MoreLoad, "load", "The load or the data grew", ""),
        choice(ClocksChanged, "clocks", "Daylight saving time began or ended", ""),
        choice(NoChange, "nothing", "Nothing special", "Or it has always been like this"),
    ],
};

static LOCK: QuestionText = QuestionText {
    name: "lock",
    topic: "Lock",
    title: "Is there a lock or a leader, and where does it live?",
    hint: "A lock that your scheduler or framework takes for you counts too.",
    choices: &[
        choice(
            InRedis,
            "redis",
            "In Redis",
            "Also Redisson, ShedLock on Redis, and the locks of RedBeat, RQ or Resque",
        ),
        choice(InShedLockTable, "shedlock", "In ShedLock’s table", "The SQL table `shedlock`"),
        choice(Advisory, "advisory", "A Postgres advisory lock", "`pg_try_advisory_lock` and its relatives"),
        choice(InKubernetesLease, "lease", "A Kubernetes Lease", "The replicas elect a leader"),
        choice(
            OtherStore,
            "other",
            "Somewhere else",
            "Quartz’s or Hangfire’s database, Laravel’s cache, a “last run” column, a file, or a leader that etcd or your platform names",
        ),
        choice(NoLock, "none", "There is none", "Neither our code nor the scheduler takes one"),
    ],
};

static LOCK_DURING_RUN: QuestionText = QuestionText {
    name: "during",
    topic: "During a run",
    title: "Look at the lock twice while the job runs",
    hint: "Look just after a run has begun, and again shortly before it ends.",
    choices: &[
        choice(HeldThroughout, "held", "Held both times", "One lock, with the same holder"),
        choice(EndsEarly, "gone", "Held, and then free", "It expires or vanishes while the job is still running"),
        choice(HolderChanges, "changes", "The holder changes", "While the first run is still going on"),
        choice(SeveralLocks, "several", "There are several locks", "The replicas use different names, rows or stores"),
        choice(
            ExpiredWhenTaken,
            "ended",
            "Ended before it was taken",
            "Its end time is earlier than the time when it was taken",
        ),
        choice(
            Uncommitted,
            "uncommitted",
            "Written, but not committed",
            "It looks free, and a transaction on its table stays open",
        ),
        choice(NotTaken, "none", "Not found, or free both times", "Although the job is running"),
    ],
};

static LOCK_WHILE_OVERDUE: QuestionText = QuestionText {
    name: "look",
    topic: "The lock now",
    title: "Look at the lock twice",
    hint: "Look while the job is overdue, and again half a minute later. A long lease may be renewed less often.",
    choices: &[
        choice(ExpiryMoves, "moves", "Held, and its end moves", "Somebody keeps renewing it"),
        choice(
            ExpiryFixed,
            "stays",
            "Held, and its end stays",
            "It has not expired yet, and the time left keeps falling",
        ),
        choice(NoExpiry, "endless", "Held, without an end", "It has no expiry at all"),
        choice(Free, "free", "There, but free", "It has expired, or its holder was cleared"),
        choice(NotFound, "none", "Not found", "There is no key, row or entry for the job"),
    ],
};

static HOLDER: QuestionText = QuestionText {
    name: "holder",
    topic: "Holder",
    title: "Whose name is in the lock?",
    hint: "Take it from the lock or your logs, and compare it with the hosts, pods and processes that are running now. \
           The last holder of a free lock counts too.",
    choices: &[
        choice(OneReplica, "ours", "One of our running replicas", "The name fits exactly one of them"),
        choice(
            SharedName,
            "shared",
            "A name that several share",
            "Replicas have the same host name, process id or instance name",
        ),
        choice(DeadHolder, "dead", "A process that is gone", "It was ours, and has crashed or been replaced"),
        choice(
            UnknownHolder,
            "stranger",
            "Somebody else",
            "Another application or environment, or a host or process that we don’t know",
        ),
        choice(NoName, "none", "It has no name in it", "Only a time, a random value, or a constant such as `true`"),
    ],
};
