//! What to change for each cause that a log has shown, in the terms of the lock that it has shown.

use domain::lock_request::LockKind;

use crate::verdict::{AppVerdict, FailureCause, Workload};

/// The change that removes `cause`. It begins in lower case, because it continues a sentence.
pub(super) fn fix_for(cause: FailureCause, verdict: &AppVerdict) -> &'static str {
    if let Some(fix) = fix_for_items(cause, verdict) {
        return fix;
    }

    let lock_is = |kind| verdict.lock == Some(kind);
    match cause {
        FailureCause::NeverGranted => {
            "find out why the store refuses that request. An old lock may still stand, the application's start or `setup` \
             may have taken it, or its row may be missing. If the request only polls, check that the job is scheduled."
        }
        FailureCause::OtherConnection => {
            "unlock on the connection that locked, because an advisory lock belongs to it. Take one connection from the \
             pool, keep it from the lock to the unlock, and give it back only then."
        }
        FailureCause::ReleaseRefused => {
            "the release does not recognise its own lock. Pass it the same name, and the same token or owner, that the \
             lock was taken with."
        }
        FailureCause::ReleaseError => {
            "the store answers the release with an error, and the lock stays held. Remove the cause that this error names."
        }
        FailureCause::ReleaseNotCommitted => {
            "nobody else sees the release. Commit its transaction, also after an error in the job."
        }
        FailureCause::LockedTwice => {
            "Postgres counts how often a connection takes an advisory lock. Take it once, or unlock it as often."
        }
        FailureCause::FreedOthersLock => {
            "release the lock only if it was granted, and only while it is still yours. Store a random token with it, \
             and compare that token and release in one statement or script."
        }
        FailureCause::ReleasedEarly if verdict.uses_shedlock => {
            "the lock is released before the work ends, because ShedLock unlocks when the method returns. Let the method \
             wait for every thread or future that it starts."
        }
        FailureCause::ReleasedEarly if lock_is(LockKind::Transaction) => {
            "the lock is released before the work ends, because it ends with its transaction. Begin a transaction before \
             you take it, and commit only when all of the work has ended."
        }
        FailureCause::ReleasedEarly => {
            "the lock is released before the work ends. Do all of the work while you hold it, and wait for every thread, \
             task or promise that the job starts."
        }
        FailureCause::NeverReleased if lock_is(LockKind::Advisory) => {
            "an advisory lock has no lease, and stays held while its connection is open. Unlock it on that connection \
             when the job ends, also after an error."
        }
        FailureCause::NeverReleased if lock_is(LockKind::Transaction) => {
            "this lock stays held while its transaction is open. Commit or roll back when the job ends, also after an error."
        }
        FailureCause::NeverReleased => {
            "the lock still stands when the next tick is due. Release it when the job ends, also after an error."
        }
        FailureCause::StillLocked if verdict.uses_shedlock => {
            "the lock of one tick still stands when the next is due. Keep lockAtLeastFor below the job's period."
        }
        FailureCause::StillLocked => {
            "the lock of one tick still stands when the next is due. Let it end before then: release it when the job \
             has ended, or, if you keep it on purpose, keep it for less than a period."
        }
        FailureCause::TinyLease => {
            "the lock expires almost at once. Check the unit of its lease: in Redis, PX counts milliseconds, and EX seconds."
        }
        FailureCause::LeaseInPast => {
            "the lease is over before it begins. Work out its end anew at each try. With ShedLock, make a new \
             LockConfiguration for each run, because it keeps the time at which it was made."
        }
        FailureCause::OtherLock => {
            "the two jobs took different locks. If they are different jobs, name each with `item` in its request, so that \
             it is judged alone. If not, let all replicas lock the same name: leave host names and paths out of it, and \
             use the planned time of the tick instead of the current time."
        }
        FailureCause::IgnoredRefusal => "look at the lock's answer, and run the job only if the lock was granted.",
        FailureCause::OwnInterval => {
            "each replica counts its own interval, and finds the lock free when its turn comes. Use a cron expression, so \
             that all replicas have the same ticks, or keep the lock for nearly the whole interval."
        }
        FailureCause::LongLease => {
            "the lock of a dead replica blocks the job until its lease ends. Shorten the lease, which ShedLock calls \
             lockAtMostFor, to little more than the job's longest run, and keep `recover_s` above it."
        }
        FailureCause::NoExpiry => {
            "a lock without an expiry blocks the job for good once its holder is gone. Give it the end of a lease in the \
             very request that takes it, such as one SET with NX and EX in Redis."
        }
        FailureCause::JobErrorEndsTimer => {
            "one error in the job ends its timer for good. Catch every error around the job, so that the next tick still \
             runs."
        }
        FailureCause::StoreErrorEndsTimer => {
            "one error of the store ends the schedule for good. Catch it in the scheduler's loop and connect again, or \
             let the process exit, so that it is restarted."
        }
        FailureCause::ScheduleLost => {
            "it is rare that the store loses its data, but then the schedule can stop for good. Declare it again from \
             time to time, not only at the start, and raise an alarm when the job has not run for a few periods."
        }
        FailureCause::EndlessRepeats => "look in the run for what the recovery leaves behind.",
        FailureCause::FailedRestart => {
            "a replica does not come up again after it was stopped. Its output in the run may say why."
        }
        FailureCause::SeveralPayments => {
            "one replica pays several times in each tick. If these are different payments or jobs, name each with `item` \
             in its request, so that it is judged alone. If not, the job is scheduled twice."
        }
        FailureCause::NoLock => {
            "each replica runs the job without asking the others, so it repeats even without a fault. Let the replicas \
             claim each tick in a store."
        }
        FailureCause::BothTook => {
            "two replicas can both find a tick free before either takes it. Check and take it in one step, such as SET \
             with NX in Redis, or an insert with a unique key in a database."
        }
        FailureCause::CurrentTime => {
            "send the planned time of the tick as `slot`, so that a retry can be told from the next tick."
        }
        FailureCause::FinishedTick if verdict.uses_shedlock => {
            "a replica that gets to a tick late runs it again, although another has finished it. Set lockAtLeastFor \
             above the longest delay that you expect but below the period, or claim each tick under its planned time."
        }
        FailureCause::CatchUp => {
            "a replica that has just started runs a tick that is already paid. Record each finished tick in the store, \
             and keep that record for longer than a period."
        }
        FailureCause::FinishedTick => {
            "a replica runs a tick again that another has finished, and a free lock does not tell it so. It must check \
             a record of finished ticks while it holds the lock, and not only before. Name each record after the planned \
             time, and keep it for longer than a timer can be late."
        }
        FailureCause::OtherSlot => {
            "two jobs of one period have different planned times. Let all replicas compute the same time for a tick, \
             from the schedule and not from the clock."
        }
        FailureCause::OtherKey | FailureCause::KeysDiffer => {
            "make the idempotency key from the planned time of the tick, so that a repeat has the same one."
        }
        FailureCause::RowRepeated => {
            "record the tick in the same transaction as the job's rows, under a unique key, so that a repeat is rolled back."
        }
        FailureCause::Forgotten | FailureCause::Retried if verdict.sends_idempotency_key => {
            fix_for(FailureCause::OtherKey, verdict)
        }
        FailureCause::Forgotten => {
            "the store can forget that a tick was taken. Send an idempotency key that is made from the planned time \
             of the tick, because the bank still remembers it then."
        }
        FailureCause::Retried => {
            "the job is run again although the bank may have paid, which no lock can rule out. Send an idempotency key \
             that is made from the planned time of the tick. The recipes in examples/ show how."
        }
        FailureCause::SigtermNotPassedOn => {
            "each deployment can lose a tick, because SIGTERM goes to the command in `run` and does not reach the \
             processes that it has started. Start your program directly, as with `node app.js` instead of `npm start`, \
             or with `exec` in a script. It must then let the running job finish."
        }
        FailureCause::IgnoredSigterm => {
            "each deployment can lose a tick, because the application goes on after SIGTERM until it is killed. Stop \
             taking new ticks, and exit when the running job has finished."
        }
        FailureCause::JobCutShort if verdict.uses_shedlock && lock_is(LockKind::Key) => {
            "each deployment can lose a tick, because Spring did not wait for the running job. Set \
             `spring.lifecycle.timeout-per-shutdown-phase` above its longest run, and with virtual threads declare a \
             ThreadPoolTaskScheduler bean. Leave `spring.task.scheduling.shutdown.await-termination` off, or Spring \
             disconnects from Redis before the job can release its lock."
        }
        FailureCause::JobCutShort if verdict.uses_shedlock => {
            "each deployment can lose a tick, because Spring did not wait for the running job. With virtual threads, \
             set `spring.task.scheduling.shutdown.await-termination=true`, and \
             `spring.task.scheduling.shutdown.await-termination-period` above its longest run. Without them, raise \
             `spring.lifecycle.timeout-per-shutdown-phase`."
        }
        FailureCause::JobCutShort => {
            "each deployment can lose a tick. On SIGTERM, stop taking new ticks, and let the running job finish."
        }
        FailureCause::KeyReused => {
            "the bank ignored a payment because another had the same idempotency key. Make the key from the planned time \
             of the tick and from its item."
        }
        FailureCause::UnknownItem => {
            "`items` lists a name that the job never paid. Write each name exactly as the job sends it, as in \
             items = [\"invoice-1\", \"invoice-2\"]."
        }
        FailureCause::PartlyPaid => {
            "a tick can end with only some of its items paid. Run an unfinished tick again. That is safe only with an \
             idempotency key for each item, or the retry repeats the payments that were already made."
        }
        FailureCause::BothYielded => {
            "when two replicas ask at the same moment, each leaves the tick to the other. Let the answer to a single \
             request decide who runs it, and do not back off because another replica has asked too."
        }
        FailureCause::IntervalFromStart => {
            "the interval begins anew with each process, so a restart can nearly double it. Keep the time of the last \
             run in a store, and count from that."
        }
        FailureCause::NoHandover => {
            "no other replica runs a tick that comes while one is being replaced. On SIGTERM, stop the timer first and \
             give up any lock or leadership, and let the successor make up for a tick that it has missed."
        }
        FailureCause::NotRetried => {
            "a job that is broken off is not run again, so decide whether you can do without a tick. If so, raise an \
             alarm when one is missing. If not, record each finished tick, and run the missing ones again, which is safe \
             only with an idempotency key or in one transaction. The recipes in examples/ show how."
        }
        FailureCause::NotMadeUp => {
            "a tick that no replica could take at its time is never made up for. If it must run, record the last \
             finished tick, and run all ticks since then. The recipes in examples/ show how."
        }
        FailureCause::LeaseRanOut if verdict.uses_shedlock => {
            "the job outlasts its lease. Set lockAtMostFor well above its longest run, or renew the lease with \
             KeepAliveLockProvider. One failed renewal silently ends its renewals, so retry it, as Locks.java in \
             examples/shedlock does."
        }
        FailureCause::LeaseRanOut => {
            "the job outlasts its lease. Renew the lease while the job runs, or set it well above the longest run."
        }
        FailureCause::TicksOverlap => {
            "if two ticks must not run at once, hold one lock for the whole job, with the same name at every tick."
        }
    }
}

/// The same changes for a job that pays items. A key that is made from the tick alone would lose all items but one.
fn fix_for_items(cause: FailureCause, verdict: &AppVerdict) -> Option<&'static str> {
    use FailureCause::*;

    let is_poller = verdict.workload == Workload::Enqueued;
    Some(match cause {
        _ if verdict.workload == Workload::Ticks => return None,
        Retried | Forgotten if !verdict.sends_idempotency_key => {
            "an item is sent again although the bank may have paid it, which no lock can rule out. Send an idempotency \
             key for each item, which stays the same in a retry."
        }
        Retried | Forgotten | OtherKey | KeysDiffer | KeyReused => {
            "give each item an idempotency key of its own, which stays the same in a retry. Make it from the item's id, \
             and from the planned time of the tick if the same item is due again and again."
        }
        NoLock | BothTook if is_poller => {
            "two replicas can both find an item before either takes it. Find and claim it in one step, such as an \
             update of a row that is selected with FOR UPDATE SKIP LOCKED."
        }
        NotRetried if is_poller => {
            "an item whose job is broken off is not sent again. If it must arrive, keep it until it is paid, let its \
             claim run out, and send it again with an idempotency key."
        }
        _ => return None,
    })
}
