//! Plays one night of `your-lock` on real replicas, and ends it early if a script fails, hangs or gives a strange reply.
//!
//! A night is one scripted run in which the replicas use the learner's Redis scripts and meet one kind of trouble, such
//! as a crash.

use std::sync::Arc;
use std::time::Duration;

use course::homework::lua_error;
use course::homework::your_lock::answer::LockAnswer;
use course::homework::your_lock::judge::judge;
use course::homework::your_lock::nights::{self, NightScript};
use domain::event::{Blame, EndReason, Event, Kind, Param, Problem, Reply};
use domain::grading::{Night, NightResult};
use domain::ids::Endpoint;
use domain::strategy::your_lock::Script;
use engine::error::LabError;
use engine::lab::Lab;
use engine::run::environment::Environment;
use engine::run::error::ActionError;
use engine::run::export::judged;
use engine::run::sandboxed;
use engine::warden::Exit;
use scenario::Scenario;
use tokio::time::{Instant, sleep, timeout};

use super::cpu_time::{CpuTime, starvation};
use super::{GradingProgress, play_lua};

/// Redis does not report that a script keeps it busy, so it is asked this often whether it still answers.
const PING_INTERVAL: Duration = Duration::from_millis(200);

/// A connection that fails sooner than this was refused, and has not timed out.
const MAX_REFUSAL_DELAY: Duration = Duration::from_secs(1);

/// How long to wait for the report that Redis has exited, after its connections have closed.
const EXIT_REPORT_TIMEOUT: Duration = Duration::from_millis(100);
/// The ways in which Redis can only be ended from outside: SIGKILL, and the orderly exit that follows SIGTERM. A script
/// can make Redis abort, but can cause neither of these.
const EXTERNAL_EXITS: [Exit; 2] = [Exit::Signal(9), Exit::Status(0)];

/// Why a night has ended before its last step.
enum EarlyEnd {
    /// What the script did, for the learner.
    ScriptFailed(String),
    LabFailed(String),
}

pub(super) async fn play(
    lab: &Lab,
    night: Night,
    lock: &LockAnswer,
    progress: &GradingProgress,
) -> Result<NightResult, LabError> {
    let night_script = NightScript::of(night, lock);
    let scenario = night_script.scenario();
    let env = sandboxed::open(lab, &scenario, lock.scripts.clone(), nights::tag(night))
        .await
        .map_err(|error| LabError::Lab(error.to_string()))?;
    let redis = match env.arena.store(Endpoint::Redis(1)) {
        Some(store) => store.process().await,
        None => None,
    };
    let mut early_end = tokio::select! {
        biased;
        text = wait_for_bad_reply(&env, lock) => Some(EarlyEnd::ScriptFailed(text)),
        early_end = watch_redis(&env) => Some(early_end),
        early_end = play_steps(&env, &night_script, &scenario) => early_end,
    };
    if let (Some(EarlyEnd::ScriptFailed(_)), Some(redis)) = (&early_end, redis)
        && let Ok(exit) = timeout(EXIT_REPORT_TIMEOUT, redis.exited()).await
        && EXTERNAL_EXITS.contains(&exit)
    {
        early_end = Some(EarlyEnd::LabFailed(format!("its Redis was ended from outside ({exit})")));
    }
    if let Some(EarlyEnd::ScriptFailed(text)) = &early_end {
        env.recorder.note(Kind::Trouble { problem: Problem { whose: Blame::Answer, text: text.clone() } });
        env.recorder.note(Kind::BrokenOff { cause: None });
    }
    // This kills Redis, even in the middle of a script.
    env.end(if early_end.is_some() { EndReason::Inconclusive } else { EndReason::Done }).await;

    let events = env.recorder.log().after(0);
    let verdict = judged(&events);
    if let Some(EarlyEnd::LabFailed(why)) = early_end.or(verdict.lab_failure.clone().map(EarlyEnd::LabFailed)) {
        return Err(LabError::Lab(format!("night {}: {why}", night.number())));
    }
    let log: Vec<Event> = events.iter().map(|event| (**event).clone()).collect();
    let finding = judge(night, &scenario.setup, &log, &verdict);
    let result = NightResult {
        night,
        is_passed: finding.is_passed,
        finding: finding.text(),
        blamed: finding.blamed(),
        payments: verdict.most_effects() as usize,
        outcome: verdict.summary().map(|summary| summary.outcome),
        run: progress.save_run(events).await?,
        log: Vec::new(),
    };
    progress.add_night(result.clone());
    Ok(NightResult { log, ..result })
}

async fn play_steps(env: &Environment, night_script: &NightScript, scenario: &Scenario) -> Option<EarlyEnd> {
    let played = async {
        let mut player = sandboxed::SandboxPlayer::new(env, scenario).await?;
        for (when, action) in &night_script.steps {
            if when.holds(env.recorder.log().after(0).iter().map(Arc::as_ref)) {
                player.play(action).await?;
            }
        }
        Ok::<(), ActionError>(())
    };
    let error = played.await.err()?;
    // A step also fails if a script has taken Redis away from it.
    Some(check_redis(env).await.unwrap_or_else(|| EarlyEnd::LabFailed(error.to_string())))
}

async fn watch_redis(env: &Environment) -> EarlyEnd {
    loop {
        sleep(PING_INTERVAL).await;
        if let Some(early_end) = check_redis(env).await {
            return early_end;
        }
    }
}

/// Returns `None` if Redis still accepts a connection. Otherwise decides whether a script or the lab is to blame.
async fn check_redis(env: &Environment) -> Option<EarlyEnd> {
    let pid = env.arena.store(Endpoint::Redis(1))?.pid();
    let cpu_time = CpuTime::of_process(pid);
    let began = Instant::now();
    let error = env.arena.connect_redis(1).await.err()?;
    if let Some(why) = starvation(pid, cpu_time) {
        return Some(EarlyEnd::LabFailed(why));
    }
    Some(match last_unanswered_script(&env.recorder.log().after(0)).map(Script::name) {
        None => EarlyEnd::LabFailed(error.to_string()),
        Some(name) if began.elapsed() < MAX_REFUSAL_DELAY => {
            EarlyEnd::ScriptFailed(format!("Your `{name}` brought Redis down."))
        }
        Some(name) => EarlyEnd::ScriptFailed(format!(
            "Your `{name}` did not end, so its Redis was killed. Look for an endless loop."
        )),
    })
}

/// Returns the most recently sent script to which Redis has not replied.
fn last_unanswered_script(log: &[Arc<Event>]) -> Option<Script> {
    let mut answered = Vec::new();
    log.iter().rev().find_map(|event| match &event.kind {
        Kind::Answered { command, reply: Reply::Redis(_), .. } => {
            answered.push((&event.source, *command));
            None
        }
        Kind::Sent { command, .. } if !answered.contains(&(&event.source, command.command)) => {
            Script::of(command.name.known()?)
        }
        _ => None,
    })
}

/// Waits until a script gives a reply that its contract does not have.
async fn wait_for_bad_reply(env: &Environment, lock: &LockAnswer) -> String {
    let log = env.recorder.log();
    let mut log_changes = log.changed();
    let mut last_seq = 0;
    loop {
        for event in log.after(last_seq) {
            last_seq = event.seq;
            if let Some(text) = describe_bad_reply(&event, lock) {
                return text;
            }
        }
        // `log` keeps the sender alive.
        _ = log_changes.changed().await;
    }
}

fn describe_bad_reply(event: &Event, lock: &LockAnswer) -> Option<String> {
    let Kind::Answered { name, reply, .. } = &event.kind else { return None };
    let script = Script::of(name.known()?)?;
    let returned = match reply {
        Reply::Redis(Param::Int(0 | 1)) => return None,
        Reply::Redis(Param::Int(2..)) if script == Script::Renew => return None,
        Reply::Redis(Param::Int(number)) => number.to_string(),
        Reply::Redis(Param::Text(text)) => format!("the text “{}”", engine::text::shortened(text, 40)),
        Reply::Redis(_) => "nothing".to_owned(),
        Reply::Refused { code, message } => {
            let mistake = lua_error::explain_runtime_error(
                play_lua::mistake_from_redis_error(&format!("{code} {message}"), 1),
                lock.scripts.text(script),
                "",
            );
            let place = mistake.line.map(|line| format!(" in line {line}")).unwrap_or_default();
            return Some(format!("Your `{name}` failed{place}: {}.", mistake.message));
        }
        _ => {
            return Some(format!(
                "The reply of your `{name}` never arrived. It may be too large, or need too much memory."
            ));
        }
    };
    let allowed = if script == Script::Renew { "its deadline or 0" } else { "the integer 1 or 0" };
    Some(format!("Your `{name}` returned {returned}, but the replica needs {allowed}."))
}
