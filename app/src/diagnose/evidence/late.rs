//! The causes of a job that ran late, each with the answers that point to it. A pattern names its cause by the anchor in
//! `causes.md`. The answers are defined in `questions`, and `ranking` turns the patterns into scores.

use super::{AnswerPattern, pattern};
use crate::diagnose::questions::Answer::*;

pub(super) const PATTERNS: &[AnswerPattern] = &[
    // The clock is wrong.
    pattern("the-clock-is-wrong-or-the-process-was-stalled")
        .typical(&[SameDelay, Always, Idle])
        .plausible(&[SecondsLate]),
    // The process was stalled.
    pattern("the-clock-is-wrong-or-the-process-was-stalled")
        .typical(&[SecondsLate, MinutesLate, Sometimes, Once, Frozen])
        .plausible(&[Always, Idle]),
    pattern("the-tick-was-caught-up-after-a-deployment").typical(&[MinutesLate, Once, NotUp]).plausible(&[
        SecondsLate,
        Sometimes,
        Frozen,
    ]),
    pattern("the-tick-waited-for-a-dead-holders-lease")
        .typical(&[MinutesLate, Once, EarlierRunAborted, ExpiryFixed, DeadHolder])
        .plausible(&[WholeHours, SameDelay, SecondsLate, Sometimes, NotUp, ExpiryMoves, Free, NotFound, OneReplica])
        .impossible_with(&[NoLock]),
    pattern("the-schedule-is-read-in-another-time-zone")
        .typical(&[WholeHours, Always, Idle])
        .plausible(&[Sometimes, Once])
        .impossible_with(&[SecondsLate, Growing]),
    pattern("the-schedule-does-not-mean-what-you-think")
        .typical(&[WholePeriod, Always, Idle])
        .plausible(&[WholeHours, SameDelay, MinutesLate, Sometimes])
        .impossible_with(&[SecondsLate]),
    pattern("the-scheduler-has-too-few-threads")
        .typical(&[Spring, Laravel, SecondsLate, MinutesLate, Sometimes, OtherRun])
        .plausible(&[SameDelay, Growing, Always, Once, LongQueue])
        .unlikely_with(&[CronJob, Cron]),
    pattern("the-interval-counts-from-the-last-run-or-start")
        .typical(&[Growing, Always, Idle])
        .plausible(&[SameDelay, MinutesLate, Sometimes, OtherRun, NotUp])
        .unlikely_with(&[Cron])
        .impossible_with(&[CronJob]),
    pattern("the-scheduler-only-looks-now-and-then")
        .typical(&[Queue, Hangfire, SecondsLate, Always, Idle])
        .plausible(&[SameDelay, MinutesLate, Sometimes])
        .unlikely_with(&[Spring]),
    pattern("jobs-arrive-faster-than-the-workers-finish-them")
        .typical(&[Queue, Hangfire, MinutesLate, Sometimes, LongQueue])
        .plausible(&[SecondsLate, Growing, Always, Once, OtherRun])
        .unlikely_with(&[Spring, Cron]),
];
