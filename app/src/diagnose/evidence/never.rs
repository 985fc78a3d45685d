//! The causes of a job that never ran, each with the answers that point to it. A pattern names its cause by the anchor in
//! `causes.md`. The answers are defined in `questions`, and `ranking` turns the patterns into scores.

use super::{AnswerPattern, pattern};
use crate::diagnose::questions::Answer::*;

pub(super) const PATTERNS: &[AnswerPattern] = &[
    pattern("the-application-was-asleep-being-deployed-or-without-a-leader")
        .typical(&[OneTick, SomeTicks, NothingLogged, Deployed, Outage, Asleep])
        .plausible(&[SeveralInARow, Unfinished, LostLeadership, LoggedMissed, Crashed]),
    // The host stops an idle application, and its users may not know that.
    pattern("the-application-was-asleep-being-deployed-or-without-a-leader")
        .typical(&[Hangfire, SomeTicks, SeveralInARow, RestartHelps, AllJobs, Outage, Asleep])
        .plausible(&[AllTicks, NoChange, NothingLogged])
        .unlikely_with(&[Spring, CronJob, Cron, Queue, Laravel]),
    // The error ended one run.
    pattern("an-exception-ended-the-run-or-the-timer")
        .typical(&[OneTick, SomeTicks, Error, PodFailed, Crashed])
        .plausible(&[SeveralInARow, Unfinished, StoreTrouble, NoChange, MoreLoad]),
    // The error ended the scheduler's loop.
    pattern("an-exception-ended-the-run-or-the-timer")
        .typical(&[Library, OwnCode, AllTicks, Error, RestartHelps, Crashed])
        .plausible(&[NothingLogged, Unfinished, StoreTrouble, NoChange, Asleep])
        .unlikely_with(&[CronJob, Cron, Laravel]),
    pattern("an-earlier-run-hangs")
        .typical(&[AllTicks, Unfinished, JobRuns, RestartHelps, OneReplica])
        .plausible(&[
            SomeTicks,
            SeveralInARow,
            LoggedLocked,
            LoggedMissed,
            OtherJob,
            NothingLogged,
            StoreTrouble,
            NoChange,
            ExpiryMoves,
            ExpiryFixed,
            NoExpiry,
            Free,
            NotFound,
            MoreLoad,
        ])
        .unlikely_with(&[Cron])
        .impossible_with(&[NeverRan]),
    // The job logs too little to show that it has not ended, and it blocks the only thread.
    pattern("an-earlier-run-hangs")
        .typical(&[Spring, AllTicks, NothingLogged, RestartHelps, AllJobs])
        .plausible(&[SeveralInARow, OnlyThisJob, StoreTrouble, NoChange, Asleep, MoreLoad])
        .unlikely_with(&[CronJob, Cron, Queue, Laravel, Hangfire])
        .impossible_with(&[NeverRan]),
    pattern("the-schedule-does-not-mean-what-you-think")
        .typical(&[NeverRan, SomeTicks, NothingLogged, RestartFails, OnlyThisJob, ConfigChanged])
        .plausible(&[OneTick, SeveralInARow, AllTicks, Deployed, NoChange]),
    pattern("the-replica-died-in-the-job")
        .typical(&[OneTick, Unfinished, PodFailed, Crashed, DeadHolder])
        .plausible(&[
            SomeTicks,
            SeveralInARow,
            LoggedLocked,
            Deployed,
            ExpiryFixed,
            Free,
            NotFound,
            ErrorThenLocked,
            Asleep,
            MoreLoad,
        ])
        .impossible_with(&[NeverRan]),
    pattern("the-schedule-was-cleared-with-the-cache")
        .typical(&[Queue, AllTicks, NothingLogged, RestartHelps, AllJobs, StoreTrouble, StoreEditedByHand])
        .plausible(&[Error, RestartFails, OnlyThisJob, MoreLoad])
        .unlikely_with(&[Spring, Quartz, Cron, Laravel, InShedLockTable, Advisory, InKubernetesLease])
        .impossible_with(&[NeverRan, CronJob]),
    pattern("a-misfire-rule-dropped-the-tick")
        .typical(&[Quartz, Library, OneTick, SomeTicks, LoggedMissed])
        .plausible(&[SeveralInARow, OtherJob, NothingLogged, Deployed, Outage, NoChange, Asleep, MoreLoad])
        .unlikely_with(&[Spring, Cron, Laravel, OwnCode]),
    // A CronJob has missed too many starts, or its deadline is too short.
    pattern("a-misfire-rule-dropped-the-tick")
        .requires(&[CronJob])
        .typical(&[CronJob, AllTicks, LoggedMissed, NoJob, Outage])
        .plausible(&[NeverRan, Error, NothingLogged, NoChange, Asleep]),
    // The holder died.
    pattern("the-lease-is-far-longer-than-the-period")
        .typical(&[
            Laravel,
            SeveralInARow,
            LoggedLocked,
            RestartFails,
            OnlyThisJob,
            Crashed,
            Deployed,
            ExpiryFixed,
            DeadHolder,
            ErrorThenLocked,
        ])
        .plausible(&[
            OneTick,
            SomeTicks,
            AllTicks,
            Unfinished,
            NothingLogged,
            AllJobs,
            StoreTrouble,
            NoChange,
            OneReplica,
            SharedName,
        ])
        .impossible_with(&[NoExpiry, NeverRan, Advisory, NoLock]),
    // The lock is kept on purpose after each run, but for too long.
    pattern("the-lease-is-far-longer-than-the-period")
        .typical(&[SomeTicks, LoggedLocked, OnlyThisJob, ExpiryFixed, OneReplica])
        .plausible(&[SeveralInARow, NothingLogged, ConfigChanged, NoChange])
        .impossible_with(&[NoExpiry, NeverRan, Advisory, NoLock]),
    pattern("the-lock-never-expires")
        .typical(&[AllTicks, LoggedLocked, RestartFails, OnlyThisJob, Crashed, NoExpiry, DeadHolder, ErrorThenLocked])
        .plausible(&[
            Unfinished,
            Error,
            NothingLogged,
            RestartHelps,
            AllJobs,
            Deployed,
            StoreTrouble,
            NoChange,
            OneReplica,
            SharedName,
            StoreEditedByHand,
        ])
        .unlikely_with(&[InShedLockTable, InKubernetesLease])
        .impossible_with(&[NoLock, ExpiryMoves, ExpiryFixed]),
    // The scheduler's own mark is left behind, such as a blocked trigger.
    pattern("the-lock-never-expires")
        .requires(&[Quartz, Hangfire, Queue])
        .typical(&[Quartz, AllTicks, NothingLogged, OnlyThisJob, NoExpiry])
        .plausible(&[Unfinished, Error, LoggedLocked, Deployed, Crashed, StoreTrouble, NoChange, ErrorThenLocked])
        .impossible_with(&[NoLock, ExpiryMoves, ExpiryFixed]),
    pattern("the-interval-starts-again-with-the-pod")
        .typical(&[NeverRan, NothingLogged, RestartFails, OnlyThisJob, Deployed])
        .plausible(&[OneTick, SomeTicks, SeveralInARow, AllTicks, NoChange])
        .unlikely_with(&[Cron, Laravel])
        .impossible_with(&[CronJob]),
    pattern("the-clocks-went-forward")
        .typical(&[OneTick, NothingLogged, ClocksChanged])
        .plausible(&[SomeTicks, SeveralInARow, LoggedMissed])
        .impossible_with(&[NeverRan]),
    pattern("the-scheduler-cannot-start-the-command")
        .typical(&[Cron, CronJob, NeverRan, Error, NothingLogged, PodFailed, RestartFails])
        .plausible(&[AllTicks, Deployed, ConfigChanged, NoChange, Asleep])
        .unlikely_with(&[Spring, Quartz, Queue, Hangfire, Library, OwnCode]),
    pattern("the-job-or-its-lock-was-never-set-up")
        .typical(&[NeverRan, NothingLogged, RestartFails, AllJobs, NotFound])
        .plausible(&[AllTicks, OnlyThisJob, Error, Deployed, ConfigChanged, NoChange, Free, Asleep, StoreEditedByHand]),
    pattern("another-job-held-the-only-thread")
        .typical(&[Spring, SomeTicks, OtherJob])
        .plausible(&[OneTick, SeveralInARow, AllTicks, LoggedMissed, NothingLogged, RestartHelps])
        .unlikely_with(&[Cron])
        .impossible_with(&[CronJob]),
    pattern("the-locks-row-is-missing")
        .requires(&[InShedLockTable])
        .typical(&[Spring, AllTicks, LoggedLocked, RestartHelps, InShedLockTable, NotFound, StoreEditedByHand])
        .plausible(&[NothingLogged, StoreTrouble, NoChange])
        .impossible_with(&[NeverRan]),
    // Its loop has died or is stuck.
    pattern("the-scheduler-has-stopped-or-this-version-has-a-bug")
        .typical(&[AllTicks, NothingLogged, RestartHelps, AllJobs])
        .plausible(&[
            SeveralInARow,
            Error,
            Deployed,
            StoreTrouble,
            ClocksChanged,
            NoChange,
            ExpiryMoves,
            Free,
            NotFound,
            Asleep,
            Crashed,
            StoreEditedByHand,
            MoreLoad,
        ]),
    // It began with an upgrade.
    pattern("the-scheduler-has-stopped-or-this-version-has-a-bug")
        .typical(&[AllTicks, NothingLogged, RestartFails, AllJobs, ConfigChanged])
        .plausible(&[SomeTicks, NeverRan, Error, OnlyThisJob, Deployed]),
    pattern("no-worker-takes-the-job-from-the-queue")
        .typical(&[Queue, AllTicks, NeverRan, Enqueued])
        .plausible(&[SeveralInARow, Deployed, StoreTrouble, ConfigChanged, NoChange])
        .unlikely_with(&[Spring, Quartz, Cron, Library, OwnCode])
        .impossible_with(&[CronJob]),
    pattern("a-replica-lacks-the-jobs-code")
        .typical(&[Quartz, Hangfire, AllTicks, Error, RestartFails, OnlyThisJob, Deployed, ReplicasAdded])
        .plausible(&[SomeTicks, NeverRan, NothingLogged, ConfigChanged, NoChange])
        .unlikely_with(&[Spring, CronJob, Cron, Laravel, OwnCode]),
    pattern("the-unlock-went-to-another-connection")
        .requires(&[Advisory, OtherStore])
        .typical(&[SomeTicks, SeveralInARow, LoggedLocked, RestartHelps, OnlyThisJob, Advisory, NoExpiry, OneReplica])
        .plausible(&[AllTicks, NothingLogged, RestartFails, ErrorThenLocked])
        .unlikely_with(&[OtherStore])
        .impossible_with(&[NeverRan]),
    pattern("a-living-holder-renews-the-lock-for-ever")
        .typical(&[
            AllTicks,
            LoggedLocked,
            RestartHelps,
            OnlyThisJob,
            InRedis,
            ExpiryMoves,
            OneReplica,
            ErrorThenLocked,
            Crashed,
        ])
        .plausible(&[SomeTicks, SeveralInARow, Unfinished, NothingLogged, AllJobs, StoreTrouble, NoChange, Error])
        .impossible_with(&[NoExpiry, DeadHolder, NeverRan, Advisory, NoLock]),
    // The lock elects the scheduler's leader.
    pattern("another-application-or-environment-holds-the-lock")
        .typical(&[
            Queue,
            AllTicks,
            NeverRan,
            NothingLogged,
            RestartFails,
            AllJobs,
            ReplicasAdded,
            InRedis,
            ExpiryMoves,
            UnknownHolder,
        ])
        .plausible(&[SomeTicks, SeveralInARow, LoggedLocked, RestartHelps, Deployed, NoChange])
        .unlikely_with(&[CronJob, Cron])
        .impossible_with(&[NoLock]),
    // The lock guards one job.
    pattern("another-application-or-environment-holds-the-lock")
        .typical(&[
            SomeTicks,
            AllTicks,
            NeverRan,
            LoggedLocked,
            RestartFails,
            ReplicasAdded,
            ExpiryMoves,
            UnknownHolder,
        ])
        .plausible(&[
            SeveralInARow,
            NothingLogged,
            RestartHelps,
            Deployed,
            NoChange,
            ExpiryFixed,
            NoExpiry,
            Free,
            NotFound,
        ])
        .impossible_with(&[NoLock]),
    pattern("the-leader-does-not-have-the-schedule")
        .typical(&[Queue, AllTicks, SeveralInARow, NothingLogged, AllJobs, ExpiryMoves, OneReplica, Deployed])
        .plausible(&[SomeTicks, NeverRan, ReplicasAdded, ConfigChanged, NoChange, UnknownHolder])
        .unlikely_with(&[Spring, CronJob, Cron, Laravel, InShedLockTable])
        .impossible_with(&[NoLock, DeadHolder]),
    pattern("the-leader-stepped-down-and-nobody-stands-again")
        .typical(&[AllTicks, LostLeadership, RestartHelps, AllJobs, StoreTrouble, InKubernetesLease, Free])
        .plausible(&[
            Error,
            LoggedLocked,
            NothingLogged,
            OnlyThisJob,
            Deployed,
            Outage,
            NoChange,
            NotFound,
            ErrorThenLocked,
            Asleep,
        ])
        .impossible_with(&[NoLock]),
    pattern("each-start-overwrites-the-stored-trigger")
        .typical(&[Quartz, OneTick, NothingLogged, Deployed, Outage])
        .plausible(&[SomeTicks, SeveralInARow, NeverRan, Crashed, Asleep])
        .unlikely_with(&[Spring, Cron, Laravel, OwnCode])
        .impossible_with(&[CronJob]),
    pattern("a-sidecar-keeps-the-job-active")
        .requires(&[CronJob])
        .typical(&[CronJob, AllTicks, NothingLogged, OnlySidecar])
        .plausible(&[
            Unfinished,
            LoggedLocked,
            LoggedMissed,
            JobRuns,
            Deployed,
            ConfigChanged,
            ReplicasAdded,
            NoChange,
            Asleep,
        ])
        .impossible_with(&[NeverRan]),
];
