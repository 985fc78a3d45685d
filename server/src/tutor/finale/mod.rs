//! The server side of the finale: each learner's goal and switches, and the proof that they have fixed the job. The
//! runs belong to the server (`nights`).

mod new_job;
mod nights;

use app::lesson::finale::compose::{self, FinaleProgress, NightRuns};
use app::lesson::finale::data::{FinaleMainPage, NightPage, NightStatus};
use app::lesson::pages::short_route;
use chrono::Utc;
use course::lesson::finale::{self, FinaleAnswer, FinaleQuestion, Goal, InvalidSwitches, Switch, Switches};
use course::lesson::scripts::TICK_MS;
use domain::incident::Incident;
use film::Film;

use self::nights::{Nights, NightsPage, RunOrigin};
use super::{Tutor, TutorError};
use crate::control::Control;
use crate::control::lesson::ProofRow;

pub(crate) const PROGRESS_KEY: &str = "lesson/fix/bench";

/// Whether the learner has only looked at the finale.
pub(super) fn is_untouched(stored: &serde_json::Value) -> bool {
    let progress: FinaleProgress = serde_json::from_value(stored.clone()).unwrap_or_default();
    let has_no_switch = [progress.switches, progress.previous_switches] == [Switches::default(); 2];
    has_no_switch && progress.goal == Goal::default()
}

#[derive(Clone)]
pub struct Finale {
    tutor: Tutor,
    nights: Nights,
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
    /// Repeats the nights that were inconclusive, or else all.
    RunAgain,
}

impl From<InvalidSwitches> for TutorError {
    fn from(error: InvalidSwitches) -> TutorError {
        TutorError::Bad(error.to_string())
    }
}

impl Finale {
    pub fn new(tutor: Tutor) -> Finale {
        Finale { nights: Nights::new(tutor.clone()), tutor }
    }

    /// The learner's page. The finale counts as soon as that page has six good nights with the lock on.
    pub async fn page(&self, learner: &str) -> Result<FinaleMainPage, TutorError> {
        let mut progress = self.load_or_create_progress(learner).await?;
        self.nights.request_runs(learner, NightsPage::Main, progress.switches).await?;
        let runs = self.nights.runs(learner, progress.switches);
        if Goal::ExactlyOnce.is_reached(&runs.review()) {
            self.store_proofs(learner, &runs).await?;
        }
        let lesson_progress = self.tutor.lesson_progress(learner).await?;
        if lesson_progress.has_fixed_the_job() {
            progress.goal = Goal::Free;
        }
        let route = self.tutor.route_stop(learner).await?.filter(|stop| *stop == short_route::FINALE);
        Ok(FinaleMainPage {
            route,
            ..compose::main_page(
                progress,
                &runs,
                &self.nights.runs(learner, progress.previous_switches).review(),
                lesson_progress.steps(),
            )
        })
    }

    pub async fn night(&self, learner: &str, switches: Switches, night: Incident) -> Result<NightPage, TutorError> {
        self.nights.request_runs(learner, NightsPage::Night, switches).await?;
        let runs = self.nights.runs(learner, switches);
        let film = match runs.nights.get(&night) {
            Some(NightStatus::Measured { run, .. }) => {
                Film::of(self.tutor.0.archive.log(run).await?.after(0).iter().map(|event| &**event))
            }
            _ => finale::script(switches, night).map(|script| Film::before(&script.setup, TICK_MS)),
        };
        let steps = self.tutor.lesson_progress(learner).await?.steps();
        let progress = self.tutor.stored(learner, PROGRESS_KEY).await?;
        Ok(compose::night(progress, night, &runs, film.ok_or(TutorError::NoRun)?, steps))
    }

    pub async fn handle(&self, learner: &str, request: FinaleRequest) -> Result<(), TutorError> {
        let mut progress = self.load_or_create_progress(learner).await?;
        let old_switches = progress.switches;
        let switches = match request {
            FinaleRequest::TurnOn(switch) => old_switches.with(switch)?,
            FinaleRequest::TurnOff(switch) => old_switches.without(switch),
            FinaleRequest::Consider(switch) => {
                progress.open_question = FinaleQuestion::before(switch);
                progress.answer = None;
                old_switches
            }
            FinaleRequest::Answer(answer) if answer.turns_on() => {
                progress.open_question = None;
                progress.last_passed_question = progress.last_passed_question.max(Some(answer.question()));
                old_switches.with(answer.question().switch())?
            }
            FinaleRequest::Answer(_) => old_switches,
            FinaleRequest::Set(switches) => {
                progress.goal = Goal::Free;
                switches
            }
            FinaleRequest::NextGoal => {
                // A server that was restarted since the page was shown has to load the nights first.
                self.nights.request_runs(learner, NightsPage::Main, old_switches).await?;
                if let Some(goal) = progress.goal.next()
                    && progress.goal.is_reached(&self.nights.runs(learner, old_switches).review())
                {
                    progress = FinaleProgress {
                        goal,
                        previous_switches: old_switches,
                        hint_count: 0,
                        is_change_by_show_me: false,
                        answer: None,
                        ..progress
                    };
                }
                old_switches
            }
            FinaleRequest::ShowMe => {
                old_switches.first_off().map_or(Ok(old_switches), |switch| old_switches.with(switch))?
            }
            FinaleRequest::Hint => {
                progress.hint_count += usize::from(self.nights.runs(learner, old_switches).review().is_complete());
                old_switches
            }
            FinaleRequest::RunAgain => {
                progress.is_reused &= self.nights.run_again(learner, old_switches).await? == RunOrigin::Reused;
                old_switches
            }
        };
        if switches != old_switches {
            progress = FinaleProgress {
                goal: progress.goal,
                last_passed_question: progress.last_passed_question,
                open_question: progress
                    .open_question
                    .filter(|question| switches.allows(question.switch()) && !switches.has(question.switch())),
                previous_switches: old_switches,
                is_change_by_show_me: request == FinaleRequest::ShowMe,
                ..self.new_progress(learner, switches).await?
            };
        }
        if let FinaleRequest::Answer(answer) = request {
            progress.answer = Some(answer);
        }
        Ok(self.tutor.store(learner, PROGRESS_KEY, &progress).await?)
    }

    async fn load_or_create_progress(&self, learner: &str) -> Result<FinaleProgress, TutorError> {
        if let Some(progress) = self.tutor.stored::<Option<FinaleProgress>>(learner, PROGRESS_KEY).await? {
            return Ok(FinaleProgress { goal: progress.goal.first_that_permits(progress.switches), ..progress });
        }
        let progress = self.new_progress(learner, Switches::default()).await?;
        self.tutor.store(learner, PROGRESS_KEY, &progress).await?;
        Ok(progress)
    }

    async fn new_progress(&self, learner: &str, switches: Switches) -> Result<FinaleProgress, TutorError> {
        Ok(FinaleProgress {
            switches,
            is_reused: self.nights.request_runs(learner, NightsPage::Main, switches).await? == RunOrigin::Reused,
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
