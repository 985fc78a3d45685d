//! The server side of the finale: each learner's goal and switches, and the proof that they have fixed the job. The
//! runs belong to the server (`nights`).

mod nights;

use std::sync::Arc;

use app::lesson::finale::compose::{self, FinaleProgress, NightRuns};
use app::lesson::finale::data::{FinaleMainPage, NightPage, NightStatus};
use app::lesson::pages::short_route;
use chrono::Utc;
use course::lesson::finale::{self, FinaleAnswer, FinaleQuestion, Goal, InvalidSwitches, Switch, Switches};
use course::lesson::scripts::TICK_MS;
use domain::incident::Incident;
use film::Film;

use self::nights::{Nights, RunOrigin};
use super::{Tutor, TutorError};
use crate::control::Control;
use crate::control::lesson::ProofRow;

const BENCH_KEY: &str = "lesson/fix/bench";

#[derive(Clone)]
pub struct Finale {
    tutor: Tutor,
    nights: Arc<Nights>,
}

/// What a learner can do on the finale's page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FinaleRequest {
    TurnOn(Switch),
    TurnOff(Switch),
    /// Opens the question that comes before a switch.
    Consider(Switch),
    Answer(FinaleAnswer),
    /// Also frees all switches.
    Set(Switches),
    /// Does nothing unless the present goal is reached.
    NextGoal,
    Hint,
    ShowMe,
    /// Repeats the nights that were inconclusive.
    RunAgain,
}

impl From<InvalidSwitches> for TutorError {
    fn from(error: InvalidSwitches) -> TutorError {
        TutorError::Bad(error.to_string())
    }
}

impl Finale {
    pub fn new(tutor: Tutor) -> Finale {
        Finale { nights: Arc::new(Nights::new(tutor.clone())), tutor }
    }

    /// The learner's page. The finale counts as soon as that page has six good nights with the lock on.
    pub async fn page(&self, learner: &str) -> Result<FinaleMainPage, TutorError> {
        let mut bench = self.bench(learner).await?;
        self.nights.request_runs(learner, bench.switches).await?;
        let runs = self.nights.runs(bench.switches);
        if Goal::ExactlyOnce.is_reached(&runs.review()) {
            self.store_proofs(learner, &runs).await?;
        }
        let progress = self.tutor.lesson_progress(learner).await?;
        if progress.has_fixed_the_job() {
            bench.goal = Goal::Free;
        }
        let route = self.tutor.route_stop(learner).await?.filter(|stop| *stop == short_route::FINALE);
        Ok(FinaleMainPage {
            route,
            ..compose::main_page(bench, &runs, &self.nights.runs(bench.before).review(), progress.steps())
        })
    }

    pub async fn night(&self, learner: &str, switches: Switches, night: Incident) -> Result<NightPage, TutorError> {
        self.nights.request_runs(learner, switches).await?;
        let runs = self.nights.runs(switches);
        let film = match runs.nights.get(&night) {
            Some(NightStatus::Measured { run, .. }) => {
                Film::of(self.tutor.0.archive.log(run).await?.after(0).iter().map(|event| &**event))
            }
            _ => finale::script(switches, night).map(|script| Film::before(&script.setup, TICK_MS)),
        };
        let steps = self.tutor.lesson_progress(learner).await?.steps();
        let bench = self.tutor.stored(learner, BENCH_KEY).await?;
        Ok(compose::night(bench, night, &runs, film.ok_or(TutorError::NoRun)?, steps))
    }

    pub async fn handle(&self, learner: &str, request: FinaleRequest) -> Result<(), TutorError> {
        let mut bench = self.bench(learner).await?;
        let before = bench.switches;
        let switches = match request {
            FinaleRequest::TurnOn(switch) => before.with(switch)?,
            FinaleRequest::TurnOff(switch) => before.without(switch),
            FinaleRequest::Consider(switch) => {
                bench.asked = FinaleQuestion::before(switch);
                bench.answer = None;
                before
            }
            FinaleRequest::Answer(answer) if answer.turns_on() => {
                bench.asked = None;
                bench.passed = bench.passed.max(Some(answer.question()));
                before.with(answer.question().switch())?
            }
            FinaleRequest::Answer(_) => before,
            FinaleRequest::Set(switches) => {
                bench.goal = Goal::Free;
                switches
            }
            FinaleRequest::NextGoal => {
                // A server that was restarted since the page was shown has to load the nights first.
                self.nights.request_runs(learner, before).await?;
                if let Some(goal) = bench.goal.next()
                    && bench.goal.is_reached(&self.nights.runs(before).review())
                {
                    bench = FinaleProgress { goal, before, hints: 0, is_shown: false, answer: None, ..bench };
                }
                before
            }
            FinaleRequest::ShowMe => before.first_off().map_or(Ok(before), |switch| before.with(switch))?,
            FinaleRequest::Hint => {
                bench.hints += usize::from(self.nights.runs(before).review().is_complete());
                before
            }
            FinaleRequest::RunAgain => {
                self.nights.forget_inconclusive(before);
                before
            }
        };
        if switches != before {
            bench = FinaleProgress {
                goal: bench.goal,
                passed: bench.passed,
                asked: bench.asked.filter(|open| switches.allows(open.switch()) && !switches.has(open.switch())),
                before,
                is_shown: request == FinaleRequest::ShowMe,
                ..self.new_bench(learner, switches).await?
            };
        }
        if let FinaleRequest::Answer(answer) = request {
            bench.answer = Some(answer);
        }
        Ok(self.tutor.store(learner, BENCH_KEY, &bench).await?)
    }

    async fn bench(&self, learner: &str) -> Result<FinaleProgress, TutorError> {
        if let Some(bench) = self.tutor.stored::<Option<FinaleProgress>>(learner, BENCH_KEY).await? {
            return Ok(FinaleProgress { goal: bench.goal.first_that_permits(bench.switches), ..bench });
        }
        let bench = self.new_bench(learner, Switches::default()).await?;
        self.tutor.store(learner, BENCH_KEY, &bench).await?;
        Ok(bench)
    }

    async fn new_bench(&self, learner: &str, switches: Switches) -> Result<FinaleProgress, TutorError> {
        Ok(FinaleProgress {
            switches,
            is_reused: self.nights.request_runs(learner, switches).await? == RunOrigin::Reused,
            ..FinaleProgress::default()
        })
    }

    async fn store_proofs(&self, learner: &str, runs: &NightRuns) -> Result<(), TutorError> {
        if self.tutor.lesson_progress(learner).await?.has_fixed_the_job() {
            return Ok(());
        }
        let proofs = runs.nights.iter().filter_map(|(night, status)| {
            let NightStatus::Measured { run, last_event, .. } = status else { return None };
            let event = last_event.cast_signed();
            Some(ProofRow { mark: finale::mark(*night), run: run.clone(), event, proved_at: Utc::now() })
        });
        let proofs: Vec<ProofRow> = proofs.collect();
        Ok(Control::of(&self.tutor.0.lab).await?.save_proofs(learner, &proofs).await?)
    }
}
