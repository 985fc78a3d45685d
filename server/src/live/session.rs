//! One live session. Each click in the browser becomes an action, which is executed at once and written to the event
//! log, so that the session can later be saved as a scenario. Actions are executed one at a time.
//!
//! The module `watchdog` pauses and closes sessions that nobody uses. `undo` takes moves back, and `ending` stores a
//! closed session as a run.

mod ending;
mod undo;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use domain::action::{Action, Wait};
use domain::event::{Kind, Problem};
use domain::incident::Incident;
use domain::judge::Judge;
use domain::setup::{Setup, SetupChange};
use engine::arena::budget::Reservation;
use engine::clock;
use engine::run::environment::{Environment, RunSpec};
use engine::run::error::ActionError;
use engine::run::journal::Journal;
use engine::run::log::{Log, RunId, new_run_id};
use engine::run::move_list::{InexactReason, ListedMove, MoveList, StartCondition};
use engine::run::player::Player;
use engine::run::runner::script_hash;
use engine::run::{actions, lab_failure, script};
use futures_util::future::join_all;
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::watchdog::LastActivity;
use super::{SessionLabel, Shared};

/// How long `move_summary` waits for a running action to finish.
const SUMMARY_TIMEOUT: Duration = Duration::from_millis(100);

/// How long `wait_until_quiet` waits for the stores.
const SETTLE_TIMEOUT: Duration = Duration::from_millis(500);

/// How long an event from a replica, a store or the simulated bank may take to reach the event log.
pub const REPORT_DELAY: Duration = Duration::from_millis(150);

/// What a session is opened for.
pub(super) enum Purpose {
    /// The lab page. The run's set-up may differ from the `chosen` one, as far as the lock or the incident needs it.
    Lab {
        chosen: Box<Setup>,
        incident: Option<Incident>,
    },
    Page(SessionLabel),
}

/// A run that a learner controls in the browser.
pub struct LiveSession {
    owner: String,
    tag: Option<String>,
    /// An undo replaces it.
    env: Mutex<Environment>,
    /// Holds the log while the stores are closed to make room for others.
    detached_log: Mutex<Option<Arc<Log>>>,
    /// An undo does not wait for its old stores to close.
    closing_stores: TaskTracker,
    /// The set-up that the learner chose, and the one with which the run began.
    chosen: Setup,
    first_setup: Setup,
    /// The learner's past actions. This mutex is held during each action, so actions run one at a time.
    history: tokio::sync::Mutex<MoveLog>,
    /// A summary of `history` that can be read while a running action holds the `history` mutex.
    summary: Mutex<MoveSummary>,
    pub(super) activity: Mutex<LastActivity>,
    /// The ids of the earlier log segments.
    full_segments: Mutex<Vec<RunId>>,
    /// Cancelled when the session is closed. The running action is aborted, and new ones are refused.
    pub(super) close_token: CancellationToken,
    /// Writes the current log segment to disk.
    journal: Mutex<Option<Journal>>,
    pub(super) shared: Weak<Shared>,
}

/// The learner's actions in this session, kept for undo and replay.
struct MoveLog {
    player: Player,
    /// The number of undos so far. A script stops when this number changes.
    undo_count: u32,
    should_store: bool,
    has_ended: bool,
}

/// What the page shows about the learner's actions so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveSummary {
    /// A URL that replays the learner's actions.
    pub address: String,
    /// The number of actions that the learner has performed.
    pub count: usize,
    /// The action that was just undone. The next action resets this to `None`.
    pub taken_back: Option<String>,
    pub inexact: Option<InexactReason>,
}

impl MoveSummary {
    fn of(move_list: &MoveList, taken_back: Option<String>) -> MoveSummary {
        MoveSummary {
            address: move_list.address(),
            count: move_list.undoable(),
            taken_back,
            inexact: move_list.inexact(),
        }
    }
}

impl LiveSession {
    pub(super) async fn open(
        shared: &Arc<Shared>,
        owner: &str,
        purpose: Purpose,
        setup: Setup,
        connections: Reservation,
    ) -> Result<Arc<LiveSession>, ActionError> {
        let empty_scenario = Scenario { setup: Setup { cron: false, ..setup.clone() }, ..script::of_log(&[]) };
        let script = script_hash(&empty_scenario);
        let first_setup = setup.clone();

        let mut spec = RunSpec {
            id: new_run_id(),
            name: empty_scenario.name,
            title: empty_scenario.title,
            tag: None,
            script,
            setup,
            replicated_nodes: BTreeSet::new(),
            live: true,
        };
        let chosen = match purpose {
            Purpose::Lab { chosen, incident: None } => *chosen,
            Purpose::Lab { chosen, incident: Some(incident) } => {
                let title = incident.title_among(&first_setup.replicas).to_owned();
                spec = RunSpec { name: incident.name().to_owned(), title, ..spec };
                *chosen
            }
            Purpose::Page(SessionLabel { id, tag, title }) => {
                spec = RunSpec { id, tag: Some(tag), title, ..spec };
                first_setup.clone()
            }
        };

        let tag = spec.tag.clone();
        let env = Environment::open(&shared.lab, spec, connections).await?;

        let player = Player::new(&env, first_setup.clone(), 0);
        let summary = Mutex::new(MoveSummary::of(&player.move_list, None));
        let history = MoveLog { player, undo_count: 0, should_store: true, has_ended: false };
        let live = LiveSession {
            owner: owner.to_owned(),
            tag,
            env: Mutex::new(env),
            detached_log: Mutex::default(),
            closing_stores: TaskTracker::new(),
            chosen,
            first_setup,
            history: tokio::sync::Mutex::new(history),
            summary,
            activity: Mutex::new(LastActivity::now()),
            full_segments: Mutex::default(),
            close_token: CancellationToken::new(),
            journal: Mutex::default(),
            shared: Arc::downgrade(shared),
        };

        live.start_journal(shared);
        Ok(Arc::new(live))
    }

    pub(super) fn env(&self) -> Environment {
        self.env.lock().clone()
    }

    /// The learner who may control the session.
    pub fn owner(&self) -> &str {
        &self.owner
    }

    /// Identifies the page that opened the session, such as `lesson/3`. `None` for the lab page.
    pub fn tag(&self) -> Option<&str> {
        self.tag.as_deref()
    }

    /// The run id of the current log segment.
    pub fn id(&self) -> RunId {
        self.env().state().id.clone()
    }

    /// Returns the current log segment. When a segment ends with `EndReason::Segment`, call this again to get the next
    /// one.
    pub fn log(&self) -> Arc<Log> {
        let detached = self.detached_log.lock();
        match &*detached {
            Some(log) => log.clone(),
            None => self.env.lock().recorder.log(),
        }
    }

    pub fn setup(&self) -> Setup {
        self.env().state().setup.clone()
    }

    /// The set-up that the learner chose, with what they have changed during the run.
    pub(super) fn chosen_setup(&self) -> Setup {
        let current = self.setup();
        let mut chosen = self.chosen.clone();
        chosen.apply(&self.first_setup.change_to(&current));

        // Like a crashed replica, one that was drained or removed is back in the next run.
        for name in current.replicas {
            let is_added = !self.first_setup.replicas.contains(&name) && !chosen.replicas.contains(&name);
            if is_added && chosen.replicas.len() < Setup::MAX_LIVE_REPLICAS {
                chosen.replicas.push(name);
            }
        }

        if current.schedules != self.first_setup.schedules {
            chosen.schedules = current.schedules;
        }
        chosen
    }

    /// Executes the actions that set the scene. They cannot be undone.
    pub(super) async fn open_with(&self, opening: Vec<Action>) -> Result<(), ActionError> {
        for action in opening {
            self.perform(ListedMove::now(action), None).await?;
        }

        let mut history = self.history.lock().await;
        history.player.move_list.opening_len = history.player.move_list.moves.len();
        self.publish_summary(MoveSummary::of(&history.player.move_list, None));

        history.player.wait_for(&self.env(), &StartCondition::Replies).await
    }

    /// Plays a new session's script as the learner would, one move at a time, so that each can be undone. Stops if a
    /// move fails, which is logged, or at the first undo.
    pub(super) async fn play_move_by_move(self: Arc<Self>, script: Vec<Action>) {
        if let Err(error) = self.make_moves(script).await
            && self.history.lock().await.undo_count == 0
            && !self.is_over()
        {
            let problem = Problem { whose: error.whose(), text: format!("the incident could not go on: {error}") };
            self.env().recorder.note(Kind::Trouble { problem });
        }
    }

    async fn make_moves(&self, script: Vec<Action>) -> Result<(), ActionError> {
        for action in script {
            let Some((replicas, until)) = action.as_step() else {
                self.perform(ListedMove::now(action), Some(0)).await?;
                continue;
            };

            loop {
                let mut replicas_with_move = Vec::new();
                for name in replicas {
                    if actions::has_move(&self.env(), name, until).await? {
                        replicas_with_move.push(name.clone());
                    }
                }
                if replicas_with_move.is_empty() {
                    break;
                }

                self.perform(ListedMove::now(Action::step(&replicas_with_move, None)), Some(0)).await?;
                if until.is_none() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Waits for all earlier actions to end, then executes `action`. Returns the step number under which it is logged.
    pub async fn act(&self, action: Action) -> Result<u32, ActionError> {
        self.note_activity();
        self.perform(ListedMove::now(action), None).await
    }

    /// Pauses an idle lab: replicas finish their attempts, and their timers fire no more slots.
    pub(super) async fn stop_timers(&self) {
        let change = SetupChange { cron: Some(false), ..SetupChange::default() };
        if let Err(error) = self.perform(ListedMove::now(Action::Set(change)), None).await {
            tracing::debug!(%error, "could not stop the cron timers of all replicas in an idle session");
        }
    }

    /// Makes the moves in order. Stops if one fails, or if the learner undoes one. Returns whether all were made.
    pub async fn play(&self, moves: Vec<ListedMove>) -> bool {
        let undo_count = self.history.lock().await.undo_count;
        for listed_move in moves {
            if self.perform(listed_move, Some(undo_count)).await.is_err() {
                return false;
            }
        }
        true
    }

    /// Waits until the log has what replicas and stores report about the latest action.
    pub async fn settle(&self) {
        // If the stores cannot be read, the log simply ends with their previous state.
        _ = self.close_token.run_until_cancelled(self.env().observer.read_now()).await;
        sleep(REPORT_DELAY).await;
    }

    /// Waits until each running replica waits for its next move or is held up by a fault, and the log says so.
    pub async fn wait_until_quiet(&self) {
        let env = self.env();
        let names = env.replicas.names();

        // A paused or crashed replica answers with an error, and is at rest too.
        let replicas = join_all(names.iter().map(|name| actions::has_move(&env, name, None)));
        self.close_token.run_until_cancelled(replicas).await;

        // A paused store cannot be read.
        _ = timeout(SETTLE_TIMEOUT, self.settle()).await;
        self.wait_for_judge().await;
    }

    /// Nothing reports that a payment is lost: the judge concludes it when the log shows that enough time has passed.
    /// If the judge waits for that, this waits as long, and logs that it did.
    pub(super) async fn wait_for_judge(&self) {
        let mut judge = Judge::default();
        for event in self.log().after(0) {
            judge.push(&event);
        }

        let Some(until_us) = judge.waits_until_us() else { return };
        sleep(Duration::from_micros(until_us.saturating_sub(clock::now_us()))).await;

        let _between_actions = self.history.lock().await;
        if !self.is_over() {
            // Step number 0 marks an internal step.
            _ = actions::step(&self.env(), 0, &Action::Wait(Wait::Ms(0))).await;
        }
    }

    /// Executes an action. If the action is part of a script, `script_undo_count` holds the `undo_count` from when that
    /// script began, and the action is refused if the learner has used undo since then.
    async fn perform(&self, listed_move: ListedMove, script_undo_count: Option<u32>) -> Result<u32, ActionError> {
        let mut history = self.history.lock().await;
        if self.is_over() {
            return Err(ActionError::Ended);
        }
        if let Some(undo_count) = script_undo_count
            && undo_count != history.undo_count
        {
            return Err(ActionError::Ended);
        }

        let env = self.env();
        let player = &mut history.player;
        self.close_token.run_until_cancelled(player.follow_sleep(&env)).await;
        if script_undo_count.is_none() {
            player.record_time(&env);
        }

        let step = player.step + 1;
        let playing = Box::pin(player.play(&env, listed_move));
        let Some(result) = self.close_token.run_until_cancelled(playing).await else {
            if player.step == step {
                env.recorder.note(Kind::StepEnded { step, problem: Some(ActionError::Ended.problem()) });
            }
            return Err(ActionError::Ended);
        };
        result?;

        self.publish_summary(MoveSummary::of(&player.move_list, None));
        Ok(step)
    }

    /// Returns a summary of the learner's actions. If an action is running, waits briefly in order to include it.
    pub async fn move_summary(&self) -> MoveSummary {
        self.record_change().await;
        self.summary.lock().clone()
    }

    /// Records the time since the last move if something has run out in it, so that links and files end at the present.
    pub async fn record_change(&self) {
        let Ok(mut history) = timeout(SUMMARY_TIMEOUT, self.history.lock()).await else { return };
        if !self.is_over() {
            self.close_token.run_until_cancelled(history.player.follow_sleep(&self.env())).await;
            history.player.record_change(&self.env());
            let taken_back = self.summary.lock().taken_back.clone();
            self.publish_summary(MoveSummary::of(&history.player.move_list, taken_back));
        }
    }

    /// Whether the machine has slept, and `record_change` has yet to tell the replicas. A running action does that later.
    pub(super) fn has_sleep_to_follow(&self) -> bool {
        self.history.try_lock().is_ok_and(|history| history.player.has_sleep_to_follow())
    }

    /// Logs that the session's script proves nothing, if the machine has slept during it.
    pub fn fail_if_slept(&self) {
        lab_failure::check_sleep(&self.env());
    }

    fn publish_summary(&self, summary: MoveSummary) {
        *self.summary.lock() = summary;
    }

    pub async fn move_list(&self) -> MoveList {
        self.history.lock().await.player.move_list.clone()
    }

    /// Builds a scenario that replays the session so far.
    pub fn scenario(&self) -> Scenario {
        script::of_log(&self.log().after(0))
    }

    /// Keeps the session open until the returned guard is dropped.
    pub fn watch(self: &Arc<Self>) -> WatchGuard {
        self.activity.lock().open_pages += 1;
        WatchGuard(self.clone())
    }

    /// Records user activity, which restarts the idle timeout.
    pub(super) fn note_activity(&self) {
        self.activity.lock().acted_at = Instant::now();
    }
}

/// Keeps a live session from timing out while a page is watching it.
pub struct WatchGuard(Arc<LiveSession>);

impl Drop for WatchGuard {
    fn drop(&mut self) {
        let mut activity = self.0.activity.lock();
        activity.open_pages -= 1;
        activity.watched_at = Instant::now();
    }
}
