//! A run that has shown a breach, and the finding that is made of it.

use std::sync::Arc;

use domain::action::Action;
use domain::event::{Event, Kind};
use domain::promise::Promise;
use engine::run::runner::script_hash;
use engine::text::shortened;
use lock_rules::judge::{self, Breach, LockOperation};
use lock_rules::plan::ScriptedRun;
use lock_rules::transcript::Transcript;
use scenario::Scenario;

use super::{LockFinding, Replays, RunSource};

/// A run with a longer title than this, plus an ellipsis, could not be imported.
const MAX_TITLE_CHARS: usize = 199;

/// Breaches with the same cause are reported once.
pub(super) type BreachCause = (Promise, Option<LockOperation>);

/// What a run plays.
#[derive(Clone)]
pub(super) enum RunScript {
    Strike(ScriptedRun),
    /// The steps of each history.
    Histories(Vec<Vec<Action>>),
}

#[derive(Clone)]
pub(super) struct FailingRun {
    pub run_script: RunScript,
    pub breach: Breach,
    pub events: Vec<Arc<Event>>,
}

impl RunScript {
    pub fn sentence(&self, breach: &Breach, transcript: &Transcript) -> String {
        match self {
            RunScript::Strike(scripted_run) => scripted_run.sentence(breach, transcript),
            RunScript::Histories(_) => breach.sentence(transcript),
        }
    }
}

impl FailingRun {
    pub fn source(&self) -> RunSource {
        match self.run_script {
            RunScript::Strike(_) => RunSource::Strike,
            RunScript::Histories(_) => RunSource::History,
        }
    }

    /// Orders the failing runs of one cause from one source. The first is likely to explain it best.
    pub fn rank(&self) -> impl Ord + use<> {
        let is_inconclusive = !self.breach.is_conclusive();
        match &self.run_script {
            RunScript::Strike(scripted_run) => (is_inconclusive, Some(scripted_run.rank(&self.breach)), 0),
            RunScript::Histories(histories) => (is_inconclusive, None, histories.iter().map(Vec::len).sum::<usize>()),
        }
    }

    /// The finding for a single failing run. `scenario` has the steps of its run.
    pub fn into_finding(self, mut scenario: Scenario, replays: Replays) -> LockFinding {
        let source = self.source();
        let FailingRun { run_script, breach, events } = self;
        let transcript = Transcript::of(events.iter().map(Arc::as_ref));
        let promise = breach.symptom.promise();
        let sentence = run_script.sentence(&breach, &transcript);
        scenario.name = format!("{}-{}", promise.name(), breach.operation.name());
        scenario.title = shortened(sentence.replace('`', "").trim_end_matches('.'), MAX_TITLE_CHARS);
        scenario.expect.promises = vec![promise];
        let events = with_scenario_heading(events, &scenario);
        let breaches = judge::breaches(&transcript);
        let is_broken =
            |other| breaches.iter().any(|breach| breach.is_conclusive() && breach.symptom.promise() == other);
        LockFinding {
            promise,
            also_broken: Promise::ALL.into_iter().filter(|other| *other != promise && is_broken(*other)).collect(),
            harm: breach.symptom.harm(),
            sentence,
            remedy: breach.remedy(&transcript),
            excerpt: breach.excerpt(&transcript),
            scenario,
            events,
            at: breach.seq,
            source,
            replays,
        }
    }
}

/// The page takes its heading from the log, which began before anybody knew what it would show.
pub(super) fn with_scenario_heading(mut events: Vec<Arc<Event>>, scenario: &Scenario) -> Vec<Arc<Event>> {
    if let Some(Kind::Began { name, title, script, .. }) =
        events.first_mut().map(|first| &mut Arc::make_mut(first).kind)
    {
        name.clone_from(&scenario.name);
        title.clone_from(&scenario.title);
        *script = script_hash(scenario);
    }
    events
}
