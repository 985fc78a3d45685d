//! Gives a poller its work: runs the command `enqueue` with new ids, from the start of a run to its end.
//!
//! A few items are added together once in each period. That time stands for a tick, so the faults strike a poller as they
//! do any other job. An item is due only if its command has succeeded.

use std::time::Duration;

use domain::application::{AppProblem, Profile, Trial};
use domain::event::Kind;
use domain::ids::Slot;
use domain::item;
use engine::protocol::adapter::AdapterProgram;
use engine::run::log::Recorder;
use futures_util::future::join_all;
use scheduler_rules::manifest::ITEM;
use scheduler_rules::ticks;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::bank::AppBank;
use super::command::SideCommand;
use super::launch::LaunchError;
use super::watch::LogWatcher;
use super::{millis, now_ms};

pub(super) struct Enqueuer<'a> {
    pub command: SideCommand<'a>,
    pub program: &'a AdapterProgram,
    pub profile: Profile,
    pub trial: Trial,
    pub bank: &'a AppBank,
    pub recorder: &'a Recorder,
    pub watch: &'a LogWatcher,
}

impl Enqueuer<'_> {
    /// Adds items until `stop` is cancelled. A command that has begun may still end.
    pub(super) async fn run(&self, stop: &CancellationToken) {
        let mut ids = 1_u32..;
        let mut tick = ticks::latest(&self.profile, now_ms());
        let mut failure = None;
        let mut has_worked = false;

        loop {
            tick = tick.max(ticks::latest(&self.profile, now_ms())) + self.profile.period_ms();
            if stop.run_until_cancelled(sleep(millis(tick - now_ms()))).await.is_none() {
                break;
            }

            // The application may create its table while it starts.
            let is_up = self.watch.inspect(|history| history.replicas() > 0 && history.down().is_empty());
            let additions = ids.by_ref().take(item::ENQUEUED_AT_ONCE).map(|id| self.add(id.to_string(), tick));
            failure = join_all(additions).await.into_iter().find_map(Result::err);

            match &failure {
                None => has_worked = true,
                Some(_) if has_worked && self.strikes_store() => {}
                Some(error) if has_worked || is_up || matches!(error, LaunchError::Program(_)) => self.log(error),
                Some(_) => {}
            }
        }

        if let Some(error) = failure.filter(|_| !has_worked) {
            self.log(&error);
        }
    }

    async fn add(&self, id: String, tick: i64) -> Result<(), LaunchError> {
        let mut program = self.program.clone();
        if !self.has_placeholder() {
            program.args.push(id.clone());
        }

        self.bank.state.lock().expect_item(&id, tick);
        self.command.run(&program, &[(ITEM.to_owned(), id.clone())], self.time_limit()).await?;

        let slot = Slot { schedule: item::schedule(Some(&id)), fire_ms: tick };
        self.recorder.note(Kind::SlotFired { lock: slot.schedule.clone(), slot, to: Vec::new() });
        Ok(())
    }

    /// A command that hangs must not delay the next items.
    fn time_limit(&self) -> Duration {
        millis(self.profile.period_ms() - 1000)
    }

    fn strikes_store(&self) -> bool {
        self.trial == Trial::StoreRestart || self.trial.loses_data()
    }

    fn has_placeholder(&self) -> bool {
        self.program.args.iter().any(|argument| argument.contains(ITEM))
    }

    fn log(&self, error: &LaunchError) {
        let how = if self.has_placeholder() { "" } else { ", which has no ${AEGIS_ITEM} and so got the id last," };
        self.bank
            .state
            .lock()
            .log_app_problem(AppProblem::EnqueueFailed, format!("The command `enqueue`{how} {error}"));
    }
}
