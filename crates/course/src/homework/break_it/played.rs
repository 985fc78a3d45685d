//! Moves that were played on the stage: takes them from a run's log, reads them from an answer, and puts them into
//! words. An answer stores each as a step of a scenario file, such as `step = "A"`.

use domain::action::{Action, Advance, Direction, Links, NodeAction, Wait};
use domain::event::{Event, Kind};
use domain::ids::{Endpoint, Gate};
use scenario::Scenario;
use scenario::read::problems::Problems;

use super::moves::{BreakPart, PARTS, SubmittedMove};
use crate::lesson::puzzle;

/// Longer than any timeout on the stage, so waiting longer would change nothing.
const MAX_WAIT_MS: u64 = 6000;
/// Added to a wait in which a reply or a timeout came, so that it also comes on a slower machine.
const SLACK_MS: u64 = 500;

/// The moves of a run that were not undone. While a replica waits for a reply, it matters how long the learner waits,
/// because the request may time out. Only those waits are kept.
pub fn of_log<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<Action> {
    let mut moves = Vec::new();
    let mut unanswered = 0_usize;
    let mut waiting_since_us = None;
    let mut slack_ms = 0;
    let mut current = None;
    let mut repeated_us = 0;
    for event in events {
        let at_us = event.at_us + repeated_us;
        match &event.kind {
            Kind::Sent { .. } | Kind::EffectSent { .. } => unanswered += 1,
            Kind::Answered { .. } | Kind::EffectAnswered { .. } => {
                unanswered = unanswered.saturating_sub(1);
                slack_ms = SLACK_MS;
            }
            // After an undo, the tick fires again, and the remaining moves are repeated.
            Kind::StepBegan { action: Action::Fire(_), .. } => {
                moves.clear();
                unanswered = 0;
                waiting_since_us = None;
            }
            // An undo skips the time that the learner had waited.
            Kind::StepBegan { step: 1.., action: Action::Elapse { ms } } if unanswered > 0 => {
                moves.push(Action::Wait(Wait::Ms((*ms).clamp(1, MAX_WAIT_MS))));
            }
            Kind::TimeRepeated { ms } => repeated_us += ms * 1000,
            Kind::StepBegan { step, action } if *step > 0 && PARTS.iter().any(|part| allows(part, action)) => {
                let waited_ms = waiting_since_us.take().map(|since| at_us.saturating_sub(since) / 1000);
                moves.extend(waited_ms.map(|ms| Action::Wait(Wait::Ms((ms + slack_ms).clamp(1, MAX_WAIT_MS)))));
                current = Some((*step, action));
            }
            Kind::StepEnded { step, problem } => {
                let Some((_, action)) = current.take_if(|(began, _)| began == step) else { continue };
                moves.extend(problem.is_none().then(|| action.clone()));
                waiting_since_us = (unanswered > 0).then_some(at_us);
                slack_ms = 0;
            }
            _ => {}
        }
    }
    moves
}

fn allows(part: &BreakPart, action: &Action) -> bool {
    matches!(action, Action::Wait(Wait::Ms(..=MAX_WAIT_MS)))
        || puzzle::find(part.puzzle).is_some_and(|puzzle| puzzle.allows(action))
}

/// Builds the scenario that repeats the actions on the stage's set-up. It refuses what the stage does not offer.
pub(super) fn scenario(part: &BreakPart, actions: &[SubmittedMove], problems: &mut Problems) -> Option<Scenario> {
    let setup = (puzzle::find(part.puzzle)?.setup)();
    let mut scenario = Scenario { setup, ..Scenario::parse(&part.opening()).ok()? };
    for SubmittedMove { text, span } in actions {
        let step = match Scenario::parse(&format!("{}\n[[step]]\n{text}\n", scenario.to_toml())) {
            Ok(mut longer) => longer.steps.pop().filter(|step| allows(part, &step.action) && !text.contains('\n')),
            Err(found) => {
                let what = found.into_iter().next().map_or_else(String::new, |problem| problem.what);
                problems.add(span, format!("`{text}` cannot be done here: {what}"), "");
                return None;
            }
        };
        let Some(step) = step else {
            problems.add(span, format!("`{text}` is not a move that the stage offers in this part"), "");
            return None;
        };
        scenario.steps.push(step);
    }
    Some(scenario)
}

/// One sentence for each move, written or played. Clicks that one written move would do count as one.
pub fn in_words(scenario: &Scenario) -> Vec<String> {
    let actions = scenario.steps.iter().map(|step| &step.action);
    let actions: Vec<_> = actions.filter(|action| !matches!(action, Action::Fire(_) | Action::Wait(_))).collect();
    actions.chunk_by(|first, next| is_one_move(first, next)).map(sentence).collect()
}

fn is_one_move(first: &Action, next: &Action) -> bool {
    match (first, next) {
        (Action::Step { replica, .. }, Action::Step { replica: other, .. }) => replica == other,
        (Action::Hold { links, what, .. }, Action::Hold { links: other, what: way, .. }) => {
            links.replica == other.replica && what == way
        }
        _ => false,
    }
}

/// `clicks` is never empty.
fn sentence(clicks: &[&Action]) -> String {
    let ends = clicks.iter().filter_map(|click| click.links()).flat_map(|links| &links.endpoint);
    let ends = ends.map(|end| place(*end)).collect::<Vec<_>>().join(" and ");
    let wire = |links: &Links| format!("the wire from {} to {ends}", links.replica.join(" and "));
    match clicks[0] {
        Action::Step { replica, .. } => match clicks {
            [.., Action::Step { until: Some(_), .. }] => format!("Let {replica} run on."),
            [_] => format!("Step {replica}."),
            [_, _] => format!("Step {replica} twice."),
            _ => format!("Step {replica} {} times.", clicks.len()),
        },
        Action::Advance(Advance { replica, until, .. }) => {
            let goal = match until {
                Some(Gate::Enter) => "is about to run the job",
                Some(Gate::Effect) => "is about to pay",
                Some(Gate::Leave) => "has paid",
                _ => "has finished",
            };
            format!("Step {} until it {goal}.", replica.join(" and "))
        }
        Action::PassLease | Action::Elapse { .. } => "Let the lease run out.".to_owned(),
        Action::Hold { links, what: Direction::Request, .. } => format!("Let requests get stuck on {}.", wire(links)),
        Action::Hold { links, .. } => format!("Let replies get stuck on {}.", wire(links)),
        Action::LetGo { links, .. } => format!("Let the messages on {} go.", wire(links)),
        Action::LoseReply(links) => format!("Lose the next reply on {}.", wire(links)),
        Action::Cut(links) => format!("Cut {}.", wire(links)),
        Action::Heal { links, .. } => format!("Heal {}.", wire(links)),
        Action::Node(NodeAction::ClockShift { clock_shift, .. }) => {
            format!("Let the clock of {} jump.", place(*clock_shift))
        }
        Action::Node(NodeAction::Kill(node)) => format!("Crash {}.", place(*node)),
        Action::Node(NodeAction::Start(node)) => format!("Start {}.", place(*node)),
        other => {
            let mut text = other.describe().mark.unwrap_or_else(|| other.name().to_owned());
            text.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
            text + "."
        }
    }
}

fn place(endpoint: Endpoint) -> String {
    match endpoint {
        Endpoint::Redis(node) => format!("node {node}"),
        other => film::endpoint_title(other).to_owned(),
    }
}
