//! Plays generated histories until the budget is used up. Several workers run side by side, and each plays one session
//! after the other. A session ends at its first breach, because whatever follows may only be a consequence.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use domain::action::Action;
use domain::event::EndReason;
use engine::run::environment::Environment;
use engine::run::runner::{self, RunOutcome};
use engine::run::{ActionError, actions};
use futures_util::future::join_all;
use lock_rules::history::{self, HistorySession};
use lock_rules::judge;
use lock_rules::plan::LockBaseline;
use lock_rules::transcript::Transcript;
use tokio::task::spawn_blocking;

use super::LockTestPhase;
use super::failing_run::RunScript;
use super::tester::Tester;

/// Workers start only during the first half of the budget, and for no longer than this. So an adapter that starts
/// slowly, such as a JVM, gets fewer of them.
const RAMP_UP: Duration = Duration::from_secs(45);
/// A session ends once its log has this many events. A much longer log would omit store requests.
const MAX_SESSION_EVENTS: u64 = 20_000;
/// A worker gives up after the lab has failed in this many sessions in a row.
const MAX_FAILED_SESSIONS: u32 = 3;

struct HistorySearch<'a> {
    tester: &'a Tester<'a>,
    baseline: &'a LockBaseline,
    began: Instant,
    next_session_number: AtomicU64,
}

pub(super) async fn play(tester: &Tester<'_>, baseline: &LockBaseline) {
    if tester.cancel.is_cancelled() {
        return;
    }
    tester.report(LockTestPhase::Histories { played: 0 });
    let search = HistorySearch { tester, baseline, began: Instant::now(), next_session_number: AtomicU64::new(0) };
    let workers = join_all((0..tester.jobs).map(|_| search.worker())).await;
    if let Some(why) = workers.into_iter().find_map(Result::err) {
        tester.results.lock().inconclusive.push(format!("Some generated histories could not be played: {why}"));
    }
}

impl HistorySearch<'_> {
    async fn worker(&self) -> Result<(), ActionError> {
        let tester = self.tester;
        let mut latest_start = RAMP_UP.min(tester.options.budget / 2);
        let mut failures = 0;
        loop {
            let start_permit = tester.start_permits.acquire().await;
            // A failed session is made up for even after the budget, so that a broken lab cannot pass for a good lock.
            if tester.cancel.is_cancelled() || (failures == 0 && self.began.elapsed() >= latest_start) {
                return Ok(());
            }
            let number = self.next_session_number.fetch_add(1, Ordering::Relaxed);
            let mut session = HistorySession::new(self.baseline, tester.options.seed, number);
            let Some(first_history) = session.next_history() else { continue };
            let scenario = history::scenario(tester.lock.strategy(), first_history.clone());
            let start_began = Instant::now();
            let opened = Box::pin(runner::open(tester.lab, &scenario, None, tester.cancel)).await;
            drop(start_permit);
            latest_start = tester.options.budget.saturating_sub(2 * start_began.elapsed());
            let result = match opened {
                Ok(env) => Box::pin(self.play_session(env, session, first_history)).await,
                Err(RunOutcome::LabFailed(why) | RunOutcome::BadScenario(why) | RunOutcome::NotApplicable(why)) => {
                    Err(ActionError::Lab(why))
                }
                Err(_) => Ok(()),
            };
            tracing::debug!(number, ?result, "a session has ended");
            failures = if result.is_ok() { 0 } else { failures + 1 };
            if failures == MAX_FAILED_SESSIONS {
                return result;
            }
        }
    }

    async fn play_session(
        &self,
        env: Environment,
        mut session: HistorySession,
        first_history: Vec<Action>,
    ) -> Result<(), ActionError> {
        let played =
            self.tester.cancel.run_until_cancelled(self.play_histories(&env, &mut session, first_history)).await;
        let why = match played {
            Some(Ok(())) => EndReason::Done,
            Some(Err(_)) => EndReason::Inconclusive,
            None => EndReason::Interrupted,
        };
        env.end(why).await;
        let events = env.recorder.log().after(0);
        if let Some(why) = engine::run::lab_failure::find(events.iter().map(Arc::as_ref)) {
            return Err(ActionError::lab(why));
        }
        let transcript = Transcript::of(events.iter().map(Arc::as_ref));
        self.tester.add_to_totals(&transcript);
        let failing_run = self.tester.judge(RunScript::Histories(session.histories().to_vec()), &transcript, events);
        self.report_progress();
        // A step fails if the adapter has crashed, and that is a breach, not a failure of the lab.
        if failing_run.is_some() {
            return Ok(());
        }
        played.unwrap_or(Ok(()))
    }

    async fn play_histories(
        &self,
        env: &Environment,
        session: &mut HistorySession,
        first_history: Vec<Action>,
    ) -> Result<(), ActionError> {
        let mut step_count = 0;
        let mut next = Some(first_history);
        while let Some(steps) = next {
            play_steps(env, &steps, &mut step_count).await?;
            self.tester.results.lock().histories += 1;
            self.report_progress();
            if self.began.elapsed() >= self.tester.options.budget || env.recorder.log().newest() > MAX_SESSION_EVENTS {
                break;
            }
            let Some(failing) = find_processes_to_restart(env).await? else { break };
            for replica in failing {
                play_steps(env, &session.restart(replica), &mut step_count).await?;
                self.tester.results.lock().restarts += 1;
            }
            next = session.next_history();
        }
        Ok(())
    }

    fn report_progress(&self) {
        let played = self.tester.results.lock().histories as u64;
        self.tester.report(LockTestPhase::Histories { played });
    }
}

async fn play_steps(env: &Environment, steps: &[Action], step_count: &mut u32) -> Result<(), ActionError> {
    for action in steps {
        *step_count += 1;
        actions::step(env, *step_count, action).await?;
    }
    Ok(())
}

/// The processes to restart before the next history, or `None` if the session is over. All workers share one task, so
/// the log is judged on another thread, where it cannot make their steps late.
async fn find_processes_to_restart(env: &Environment) -> Result<Option<Vec<&'static str>>, ActionError> {
    let events = env.recorder.log().after(0);
    let review = move || {
        let transcript = Transcript::of(events.iter().map(Arc::as_ref));
        history::processes_to_restart(&transcript).filter(|_| judge::first_breach(&transcript).is_none())
    };
    spawn_blocking(review).await.map_err(ActionError::lab)
}
