//! Sums up the verdicts of an application: what it guarantees, what to change first, and whether an idempotency key
//! would have helped.

use std::collections::BTreeMap;

use domain::application::Trial;

use crate::verdict::{Cause, Verdict, Word};
use crate::words::{capitalised, listed};

const MISSING: [Word; 4] = [Word::Stopped, Word::Lost, Word::Skipped, Word::Gap];

pub const BY_ARRIVAL: &str = "The job sends neither `slot` nor `key` in its URL, so the time of each call decided its \
     tick. A correct retry in a later period then looks like one lost tick and one that was paid twice.";

const KEEP_LONGER: &str = "a replica that gets to a tick late runs it again, although another has finished it. Keep the \
     lock for longer after the job, as ShedLock's lockAtLeastFor does, or claim each tick under its planned time.";
const UNCHECKED: &str = "The run without a fault was inconclusive, so the period and the keys were not checked. These results may be wrong.";

/// Returns no sentence if nothing was measured.
pub fn sentences(verdicts: &BTreeMap<Trial, Verdict>) -> Vec<String> {
    let measured = Measured(verdicts.iter().filter(|(_, verdict)| verdict.is_measured()).collect());
    if measured.0.is_empty() {
        return Vec::new();
    }
    let mut sentences = vec![measured.guarantee()];
    if verdicts.get(&Trial::Healthy).is_some_and(|healthy| healthy.has(Word::Inconclusive)) {
        sentences.push(UNCHECKED.to_owned());
    }
    let never_back = measured.names(|verdict| !verdict.never_back.is_empty());
    sentences.extend(never_back.map(|names| format!("A replica never came back under {names}.")));
    let first = measured.first_change();
    sentences.extend(first.map(|change| format!("Change this first: {change}")));
    // These have causes of their own, which the first change does not remove.
    let others = [measured.against_stops(), measured.against_lost_races(), measured.against_deployment_losses()];
    let others = others.into_iter().filter(|change| *change != first).flatten();
    sentences.extend(others.map(|change| format!("After that: {change}")));
    sentences
        .extend((!measured.pays_by_rows() && !measured.shows(Cause::SeveralPayments)).then(|| measured.idempotency()));
    if measured.0.values().any(|verdict| verdict.is_by_arrival) {
        sentences.push(BY_ARRIVAL.to_owned());
    }
    let in_part = measured.names(|verdict| verdict.untried > 0);
    sentences.extend(in_part.map(|names| format!("Some strikes of {names} were left out.")));
    let is_open = |trial: &Trial| match verdicts.get(trial) {
        Some(verdict) => verdict.has(Word::Inconclusive),
        // The healthy run always takes place, and is left out only if it went well.
        None => *trial != Trial::Healthy && Trial::ALL.contains(trial),
    };
    let open = listed(Trial::every().filter(is_open).map(|trial| trial.name()));
    if !open.is_empty() {
        sentences.push(format!("This says nothing about {open}."));
    }
    sentences
}

/// What to change because of one run. `None` if the run went well, or proves nothing.
pub fn remedy(trial: Trial, verdict: &Verdict) -> Option<String> {
    Measured([(&trial, verdict)].into()).first_change().map(capitalised)
}

struct Measured<'a>(BTreeMap<&'a Trial, &'a Verdict>);

impl Measured<'_> {
    /// The names of the faults whose verdict has one of the words. `None` if there is no such fault.
    fn under(&self, words: &[Word]) -> Option<String> {
        self.names(|verdict| words.iter().any(|word| verdict.has(*word)))
    }

    fn names(&self, holds: impl Fn(&Verdict) -> bool) -> Option<String> {
        let found = self.0.iter().filter(|(_, verdict)| holds(verdict));
        Some(listed(found.map(|(trial, _)| trial.name()))).filter(|names| !names.is_empty())
    }

    fn has(&self, trial: Trial, word: Word) -> bool {
        self.0.get(&trial).is_some_and(|verdict| verdict.has(word))
    }

    fn skips_because_of(&self, trial: Trial) -> bool {
        let skips_anyway = self.has(Trial::Healthy, Word::Skipped) || self.shows(Cause::UnknownItem);
        self.has(trial, Word::Skipped) && !skips_anyway
    }

    fn sends_key(&self) -> bool {
        self.0.values().any(|verdict| verdict.sends_idempotency_key)
    }

    fn pays_by_rows(&self) -> bool {
        self.0.values().all(|verdict| verdict.pays_by_rows)
    }

    fn shows(&self, cause: Cause) -> bool {
        self.0.values().any(|verdict| verdict.causes.contains(&cause))
    }

    /// When the job repeated, as in "under pause and cut".
    fn repeats(&self) -> Option<String> {
        let at_start = self.0.values().any(|verdict| verdict.repeated_during_start);
        let under = self.under(&[Word::Twice]).map(|names| format!("under {names}"));
        under.or(at_start.then(|| "while the replicas started".to_owned()))
    }

    fn guarantee(&self) -> String {
        match (self.repeats(), self.under(&MISSING)) {
            (None, None)
                if self.0.values().any(|verdict| verdict.ticks.iter().any(|tick| tick.payments.len() != 1)) =>
            {
                "In these runs, no disturbed request did harm of its own, but a plain restart or kill did.".to_owned()
            }
            (None, None) => "In these runs, every tick was paid exactly once.".to_owned(),
            (Some(twice), None) => {
                format!("In these runs, the job ran at least once: no tick went missing, but it repeated {twice}.")
            }
            (None, Some(missing)) => format!(
                "In these runs, the job ran at most once: no tick was paid twice, but it missed a tick under {missing}."
            ),
            (Some(twice), Some(missing)) => format!(
                "The job runs neither at most once nor at least once: it repeated {twice}, and missed a tick under \
                 {missing}."
            ),
        }
    }

    /// The faults that happen most often come first.
    fn first_change(&self) -> Option<&'static str> {
        let changes = [
            self.against_everyday_repeats(),
            self.against_stops(),
            self.against_lost_races(),
            self.against_deployment_losses(),
            self.against_repeats(),
            self.against_missing_ticks(),
        ];
        let overlap =
            "if two ticks must not run at once, hold one lock for the whole job, and renew it while the job runs.";
        changes.into_iter().flatten().next().or(self.under(&[Word::Overlap]).map(|_| overlap))
    }

    /// Repeats that need no failure.
    fn against_everyday_repeats(&self) -> Option<&'static str> {
        let is_late = |trial| self.0.get(&trial).is_some_and(|one| one.causes.contains(&Cause::FinishedTick));
        Some(if self.shows(Cause::SeveralPayments) {
            "one replica pays several times in each tick. If these are different payments or jobs, name each with `item` \
             in its request, so that it is judged alone. If not, the job is scheduled twice."
        } else if self.shows(Cause::OtherClaim) {
            "the replicas claim one tick under different names. Name the claim after the planned time of the tick, not \
             after the time at which the timer fires."
        } else if self.has(Trial::Healthy, Word::Twice) && !is_late(Trial::Healthy) {
            "the job repeats even without a fault. Let the replicas claim each tick in the store, or put a lock around \
             the job, such as ShedLock's with lockAtLeastFor."
        } else if self.has(Trial::Race, Word::Twice) && !is_late(Trial::Race) {
            "two replicas can both find a tick free before either takes it. Check and take it in one step, such as SET \
             with NX, or an insert with a unique key."
        } else if is_late(Trial::Healthy) || is_late(Trial::Race) || self.has(Trial::LateTimer, Word::Twice) {
            KEEP_LONGER
        } else {
            return None;
        })
    }

    fn against_stops(&self) -> Option<&'static str> {
        let stops = |trials: &[Trial]| trials.iter().any(|trial| self.has(*trial, Word::Stopped));
        Some(if self.0.values().any(|verdict| !verdict.never_back.is_empty()) {
            "a replica does not come up again after it was stopped. Its output in the run may say why: look for what the \
             old process left behind, such as a lock file. If it is only slow, raise `start_s`."
        } else if stops(&[Trial::BankError, Trial::BankErrorAfterPaying]) {
            "one error in the job ends its timer for good. Catch every error around the job, so that the next tick still \
             runs."
        } else if stops(&[Trial::ConnectionReset, Trial::StoreRestart, Trial::RequestFails]) {
            "one error of the store ends the schedule for good. Catch it in the scheduler's loop and connect again, or \
             let the process exit, so that it is restarted."
        } else if stops(&[Trial::KillInJob, Trial::KillAfterEffect]) {
            "the schedule does not go on after a replica has died. Let its lock expire, and plan the next tick before the \
             job runs. If it only takes longer, raise `recover_s`."
        } else if self.under(&[Word::Stopped]).is_some() {
            "the schedule can stop for good. Declare it again from time to time, not only at the start, and raise an \
             alarm when the job has not run for a few periods."
        } else {
            return None;
        })
    }

    fn against_lost_races(&self) -> Option<&'static str> {
        self.skips_because_of(Trial::Race).then_some(
            "when two replicas ask at the same moment, each leaves the tick to the other. Claim it in one step, such as \
             SET with NX or an insert with a unique key, and let the answer to that request decide.",
        )
    }

    fn against_deployment_losses(&self) -> Option<&'static str> {
        let is_lost = self.has(Trial::RollingRestart, Word::Lost);
        if !is_lost && self.skips_because_of(Trial::RollingRestart) {
            return Some(
                "a deployment can skip a tick. Check in the run whether a replica still takes the tick while it shuts \
                 down, and then fails, or whether no replica takes over in time. On SIGTERM, stop the timer before \
                 anything that the job needs, and give up any lock or leadership.",
            );
        }
        is_lost.then(|| {
            if self.shows(Cause::SigtermNotPassedOn) {
                "each deployment can lose a tick, because SIGTERM goes to the command in `run` and does not reach the \
                 processes that it has started. Start your program directly, as with `node app.js` instead of `npm \
                 start`, or with `exec` in a script. It must then let the running job finish."
            } else if self.shows(Cause::IgnoredSigterm) {
                "each deployment can lose a tick, because the application goes on after SIGTERM until it is killed. Stop \
                 taking new ticks, and exit when the running job has finished."
            } else {
                "each deployment can lose a tick. On SIGTERM, stop taking new ticks, and let the running job finish."
            }
        })
    }

    fn against_repeats(&self) -> Option<&'static str> {
        self.repeats()?;
        let repeated = || self.0.iter().filter(|(_, verdict)| verdict.has(Word::Twice));
        let is_forgotten = |trial: &Trial| matches!(trial, Trial::StoreEmptied | Trial::Failover);
        let is_caused = |cause| repeated().any(|(trial, one)| !is_forgotten(trial) && one.causes.contains(&cause));
        Some(if self.pays_by_rows() {
            "record the tick in the same transaction as the job's rows, under a unique key, so that a repeat is rolled back."
        } else if self.sends_key() {
            "make the idempotency key from the planned time of the tick, so that a repeat has the same one."
        } else if is_caused(Cause::CatchUp) || repeated().next().is_none() {
            "a replica that has just started runs a tick that is already paid. Record each finished tick in the store, \
             and keep that record for longer than a period."
        } else if is_caused(Cause::FinishedTick) {
            KEEP_LONGER
        } else if self.has(Trial::BankErrorAfterPaying, Word::Twice) {
            "the job tries again after an error, although the bank may have paid. Send an idempotency key that is made \
             from the planned time of the tick, so that the bank can ignore the repeat."
        } else if repeated().all(|(trial, _)| is_forgotten(trial)) {
            "the store can forget that a tick was taken. Keep locks out of a cache that gets cleared, and send an \
             idempotency key that is made from the planned time of the tick."
        } else {
            "send an idempotency key that is made from the planned time of the tick. No lock can rule out every \
             repeat, but the receiver can ignore it. The recipes in examples/ show how."
        })
    }

    fn against_missing_ticks(&self) -> Option<&'static str> {
        self.under(&MISSING)?;
        Some(if self.shows(Cause::KeyReused) {
            "the bank ignored a payment because another had the same idempotency key. Make the key from the planned time \
             of the tick and from its item."
        } else if self.shows(Cause::UnknownItem) {
            "`items` lists a name that the job never paid. Write each name exactly as the job sends it, as in \
             items = [\"invoice-1\", \"invoice-2\"]."
        } else if self.has(Trial::Healthy, Word::Skipped) || self.has(Trial::Healthy, Word::Lost) {
            "a payment goes missing even without a fault. Check that no lock lasts into the next tick, that replicas \
             claim a tick in one step, and that `items` lists only what the job pays at every tick."
        } else if self.shows(Cause::PartlyPaid) {
            "a tick can end with only some of its items paid. Run an unfinished tick again, and send an idempotency key \
             for each item, or the retry repeats the payments that were already made."
        } else if self.under(&[Word::Lost, Word::Gap]).is_none() {
            "decide whether you can do without a tick. One that no replica could take at its time is never made up for. \
             If it must run, record the last finished tick, and run all ticks since then. The recipes in examples/ show how."
        } else {
            "decide whether you can do without a tick. If so, raise an alarm when one is missing. If not, record each \
             finished tick, run the missing ones again, and send an idempotency key. The recipes in examples/ show how."
        })
    }

    fn idempotency(&self) -> String {
        let refused = self.0.iter().filter(|(_, verdict)| verdict.refused > 0).map(|(trial, _)| trial.name());
        let refused = listed(refused);
        match (self.repeats(), self.sends_key()) {
            (Some(twice), false) => {
                format!("An idempotency key would have let the bank ignore the repeats {twice}.")
            }
            (Some(twice), true) => {
                format!("The idempotency key did not help {twice}, as the repeat had another key.")
            }
            (None, true) if !refused.is_empty() => {
                format!("The idempotency key let the bank ignore repeats under {refused}.")
            }
            (None, true) => "The job sends an idempotency key, but these runs did not need it.".to_owned(),
            (None, false) => {
                "An idempotency key would not have changed these results, because it only stops repeats.".to_owned()
            }
        }
    }
}
