//! The causes of a job that ran twice, each with the answers that point to it. A pattern names its cause by the anchor in
//! `causes.md`. The answers are defined in `questions`, and `ranking` turns the patterns into scores.

use super::{AnswerPattern, pattern};
use crate::diagnose::questions::Answer::*;

pub(super) const PATTERNS: &[AnswerPattern] = &[
    // Each replica or web worker has its own timer.
    pattern("nothing-keeps-the-schedulers-apart")
        .typical(&[OtherProcess, Together, Always, StillRunning, ReplicasAdded, NoLock])
        .plausible(&[SecondsApart, Sometimes, Finished, NoChange, Deployed, NotTaken, SeveralLocks])
        .unlikely_with(&[CronJob, PollsRows, InRedis, InShedLockTable, Advisory, InKubernetesLease, OtherStore]),
    // One process has registered the job twice.
    pattern("nothing-keeps-the-schedulers-apart")
        .typical(&[SameProcess, Together, Always, NoLock])
        .plausible(&[SecondsApart, StillRunning, Finished, NoChange, Deployed])
        .unlikely_with(&[CronJob, InRedis, InShedLockTable, Advisory, InKubernetesLease])
        .impossible_with(&[OtherProcess]),
    pattern("the-lock-is-not-in-effect")
        .typical(&[OtherProcess, Together, Always, StillRunning, ReplicasAdded, NotTaken, SeveralLocks])
        .plausible(&[
            SecondsApart,
            Sometimes,
            Finished,
            ConfigChanged,
            Deployed,
            NoChange,
            HeldThroughout,
            StoreEditedByHand,
        ])
        .impossible_with(&[NoLock]),
    pattern("a-timer-is-late-or-the-clocks-disagree")
        .typical(&[OtherProcess, Together, SecondsApart, Always, Sometimes, Finished])
        .plausible(&[MinutesApart, Once, ReplicasAdded, NoChange, HeldThroughout, NotTaken, MoreLoad])
        .unlikely_with(&[CronJob])
        .impossible_with(&[SameProcess, NoLock]),
    pattern("the-lock-does-not-cover-the-job")
        .typical(&[Library, OtherProcess, Together, Always, StillRunning, HeldThroughout, OneReplica])
        .plausible(&[SecondsApart, Finished, ReplicasAdded, Deployed, NoChange, NotTaken, DeadHolder])
        .unlikely_with(&[Spring, Quartz, CronJob, Cron, Laravel, Hangfire, InShedLockTable])
        .impossible_with(&[SameProcess, NoLock]),
    pattern("the-schedule-does-not-mean-what-you-think")
        .typical(&[SameProcess, SecondsApart, MinutesApart, Always, Finished])
        .plausible(&[
            OtherProcess,
            Together,
            HoursApart,
            PeriodApart,
            Sometimes,
            StillRunning,
            ConfigChanged,
            NoChange,
        ]),
    pattern("a-deployment-or-a-new-leader-repeats-the-tick")
        .typical(&[OtherProcess, Sometimes, Once, Deployed])
        .plausible(&[
            SameProcess,
            Together,
            SecondsApart,
            MinutesApart,
            StillRunning,
            Finished,
            Failed,
            Crashed,
            Outage,
            HeldThroughout,
            HolderChanges,
            NotTaken,
        ]),
    pattern("taking-the-lock-has-a-race")
        .typical(&[OtherProcess, Together, Sometimes, StillRunning])
        .plausible(&[
            SameProcess,
            SecondsApart,
            Always,
            Once,
            Finished,
            ReplicasAdded,
            NoChange,
            HeldThroughout,
            MoreLoad,
        ])
        .unlikely_with(&[CronJob, Advisory, InKubernetesLease])
        .impossible_with(&[NoLock]),
    // The job checks a mark that it writes only after its work, so the race lasts the whole run.
    pattern("taking-the-lock-has-a-race")
        .typical(&[OtherProcess, Together, SecondsApart, Always, StillRunning, OtherStore, NotTaken])
        .plausible(&[SameProcess, MinutesApart, Sometimes, Slow, ReplicasAdded, Deployed, NoChange, MoreLoad])
        .unlikely_with(&[Quartz, CronJob, Hangfire, InShedLockTable, Advisory, InKubernetesLease])
        .impossible_with(&[NoLock]),
    pattern("the-job-outlasts-its-lease")
        .typical(&[OtherProcess, MinutesApart, Sometimes, Slow, EndsEarly, HolderChanges, MoreLoad, NoChange])
        .plausible(&[
            SameProcess,
            SecondsApart,
            HoursApart,
            PeriodApart,
            Always,
            Once,
            StillRunning,
            StoreTrouble,
            NotTaken,
        ])
        .unlikely_with(&[Advisory])
        .impossible_with(&[NoLock]),
    // The lease is a queue's visibility timeout, which few users think of as a lock.
    pattern("the-job-outlasts-its-lease")
        .requires(&[Queue, Hangfire, Laravel, Quartz])
        .typical(&[Queue, MinutesApart, HoursApart, Slow, MoreLoad, NoChange])
        .plausible(&[SecondsApart, Always, Sometimes, StillRunning, Deployed]),
    // A task waits for a distant time, and is delivered again and again until then.
    pattern("the-job-outlasts-its-lease")
        .rare()
        .requires(&[Queue])
        .typical(&[Together, NoLock])
        .plausible(&[Always, Sometimes, StillRunning, Finished])
        .unlikely_with(&[InRedis, InShedLockTable, Advisory, InKubernetesLease, OtherStore]),
    pattern("a-crash-or-an-error-came-after-the-work")
        .typical(&[Queue, Hangfire, SecondsApart, MinutesApart, Sometimes, Once, Failed, Crashed])
        .plausible(&[HoursApart, PeriodApart, Always, Finished, Deployed, StoreTrouble, NoChange, MoreLoad])
        .unlikely_with(&[Cron, Library]),
    pattern("the-timer-woke-early")
        .typical(&[Library, OwnCode, SameProcess, Together, Sometimes, Finished])
        .plausible(&[SecondsApart, Always, Once, StillRunning])
        .unlikely_with(&[CronJob, Cron])
        .impossible_with(&[OtherProcess]),
    // Two groups each hold their own election.
    pattern("there-are-two-leaders")
        .typical(&[OtherProcess, Together, Always, StillRunning, ReplicasAdded, InKubernetesLease, SeveralLocks])
        .plausible(&[SecondsApart, Finished, Deployed, NoChange, HeldThroughout, OneReplica, UnknownHolder])
        .unlikely_with(&[Quartz])
        .impossible_with(&[SameProcess, NoLock]),
    // The old leader has not stopped its timers.
    pattern("there-are-two-leaders")
        .typical(&[OtherProcess, Together, StoreTrouble, Outage, InKubernetesLease, HeldThroughout, OneReplica])
        .plausible(&[SecondsApart, StillRunning, Slow, Finished, Deployed, NoChange, HolderChanges, MoreLoad])
        .impossible_with(&[SameProcess, NoLock]),
    pattern("the-lock-was-cleared-with-the-cache")
        .requires(&[InRedis, OtherStore])
        .typical(&[OtherProcess, Sometimes, Once, StillRunning, StoreTrouble, InRedis, EndsEarly, StoreEditedByHand])
        .plausible(&[
            SecondsApart,
            MinutesApart,
            PeriodApart,
            Slow,
            Finished,
            Deployed,
            NoChange,
            NotTaken,
            HolderChanges,
            HeldThroughout,
            MoreLoad,
        ]),
    pattern("missed-ticks-are-caught-up")
        .typical(&[Quartz, SameProcess, Together, SecondsApart, Once, Finished, Outage, ConfigChanged])
        .plausible(&[OtherProcess, MinutesApart, Sometimes, StillRunning, Deployed, Crashed, StoreTrouble])
        .unlikely_with(&[Cron, Laravel]),
    pattern("a-standby-had-not-seen-the-lock")
        .typical(&[OtherProcess, Once, StoreTrouble])
        .plausible(&[
            Together,
            SecondsApart,
            MinutesApart,
            Sometimes,
            StillRunning,
            Finished,
            HeldThroughout,
            HolderChanges,
            EndsEarly,
        ])
        .unlikely_with(&[InKubernetesLease])
        .impossible_with(&[NoLock]),
    // Summer time has ended.
    pattern("time-zones-differ-or-the-clocks-went-back")
        .typical(&[SameProcess, HoursApart, Once, Finished, ClocksChanged])
        .plausible(&[OtherProcess, Together, SecondsApart, Sometimes]),
    // The machines are in different zones.
    pattern("time-zones-differ-or-the-clocks-went-back")
        .typical(&[OtherProcess, HoursApart, Always, Finished])
        .plausible(&[ReplicasAdded, Deployed, NoChange]),
    pattern("each-replica-counts-its-own-interval")
        .requires(&[ByInterval])
        .typical(&[ByInterval, OtherProcess, SecondsApart, MinutesApart, Always, Finished])
        .plausible(&[HoursApart, Sometimes, ReplicasAdded, Deployed, NoChange])
        .unlikely_with(&[Cron, Laravel])
        .impossible_with(&[SameProcess, CronJob, NoLock]),
    pattern("the-next-tick-began-before-the-last-had-ended")
        .typical(&[PeriodApart, Sometimes, Slow, StillRunning, NoLock, MoreLoad, NoChange])
        .plausible(&[
            SecondsApart,
            MinutesApart,
            Always,
            Once,
            HeldThroughout,
            SeveralLocks,
            NotTaken,
            EndsEarly,
            Deployed,
            ConfigChanged,
        ])
        .impossible_with(&[Finished]),
    pattern("two-runs-read-the-same-rows")
        .requires(&[PollsRows])
        .typical(&[PollsRows, OtherProcess, Together, SecondsApart, Sometimes, StillRunning, ReplicasAdded, NoLock])
        .plausible(&[SameProcess, PeriodApart, Always, Once, Slow, Finished, MoreLoad, NoChange, Deployed, NotTaken]),
    pattern("an-old-schedule-is-still-stored")
        .typical(&[Quartz, Queue, Hangfire, Together, Always, ConfigChanged])
        .plausible(&[
            SecondsApart,
            MinutesApart,
            HoursApart,
            StillRunning,
            Finished,
            Deployed,
            NoChange,
            StoreEditedByHand,
        ])
        .unlikely_with(&[Spring, Laravel, OwnCode]),
    pattern("a-cronjob-started-a-second-pod")
        .requires(&[CronJob])
        .typical(&[CronJob, OtherProcess, Sometimes, Once, Failed, Crashed])
        .plausible(&[Always, StillRunning, Slow, Finished, Deployed, Outage, NoChange, MoreLoad])
        .impossible_with(&[SameProcess]),
    pattern("the-lease-is-far-shorter-than-you-meant")
        .typical(&[OtherProcess, Together, SecondsApart, Always, StillRunning, ConfigChanged, EndsEarly, NotTaken])
        .plausible(&[Sometimes, Finished, Deployed, ReplicasAdded, NoChange, HolderChanges, ExpiredWhenTaken])
        .impossible_with(&[Advisory, NoLock]),
    pattern("the-lock-was-taken-inside-an-open-transaction")
        .requires(&[InShedLockTable, Advisory, OtherStore])
        .typical(&[OtherProcess, Together, Sometimes, StillRunning, Uncommitted])
        .plausible(&[SecondsApart, MinutesApart, Always, Once, Finished, Failed, NotTaken, ExpiredWhenTaken]),
    // A replica that was refused releases all the same.
    pattern("a-replica-released-anothers-lock")
        .typical(&[OtherProcess, SecondsApart, Sometimes, StillRunning, EndsEarly, HolderChanges])
        .plausible(&[Together, PeriodApart, Always, NotTaken])
        .unlikely_with(&[Advisory])
        .impossible_with(&[NoLock]),
    // A replica releases after its own lease has run out. That needs a short lease first, which is the commoner cause.
    pattern("a-replica-released-anothers-lock")
        .rare()
        .typical(&[OtherProcess, Sometimes, Slow, EndsEarly, HolderChanges])
        .plausible(&[SecondsApart, MinutesApart, PeriodApart, Once, StillRunning, StoreTrouble, MoreLoad, NoChange])
        .unlikely_with(&[Advisory])
        .impossible_with(&[NoLock]),
    pattern("the-lock-ended-with-its-connection")
        .requires(&[Advisory, OtherStore])
        .typical(&[OtherProcess, Sometimes, Once, StillRunning, Slow, StoreTrouble, Advisory, EndsEarly, HolderChanges])
        .plausible(&[SecondsApart, MinutesApart, PeriodApart, Always, NoChange, NotTaken, HeldThroughout]),
    pattern("the-lock-was-released-before-the-work-ended")
        .typical(&[OtherProcess, SecondsApart, PeriodApart, Sometimes, StillRunning, NotTaken])
        .plausible(&[SameProcess, Together, MinutesApart, Always, Slow, EndsEarly])
        .unlikely_with(&[InKubernetesLease])
        .impossible_with(&[NoLock]),
    pattern("all-replicas-use-one-owner-name")
        .typical(&[OtherProcess, Together, Always, StillRunning, HeldThroughout, SharedName])
        .plausible(&[SameProcess, SecondsApart, Sometimes, Finished, ReplicasAdded, Deployed, NoChange])
        .impossible_with(&[Advisory, NoLock, NoName]),
    pattern("the-lease-had-already-ended-when-it-was-taken")
        .typical(&[OtherProcess, Together, SecondsApart, Always, StillRunning, ExpiredWhenTaken])
        .plausible(&[MinutesApart, Sometimes, Finished, NotTaken, HolderChanges])
        .impossible_with(&[InRedis, InKubernetesLease, Advisory, NoLock]),
];
