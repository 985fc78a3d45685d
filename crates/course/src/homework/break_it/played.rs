//! Handles the moves that a learner played on the stage: extracts them from a run's log, parses them from a submitted
//! answer, and describes them in words. An answer stores each move as a step of a scenario file, such as `step = "A"`.
//!
//! The stage is the page's live picture of the replicas and stores, on which the learner clicks to move a replica.

use domain::action::{Action, Advance, Direction, LinkSet, NodeAction, Wait};
use domain::event::{Event, Kind};
use domain::ids::{Endpoint, Gate};
use domain::log_model::RunClock;
use scenario::Scenario;
use scenario::read::problems::Problems;

use super::moves::{BreakPart, PARTS, SubmittedMove};
use crate::lesson::puzzle;

/// The longest wait that is recorded. Every timeout on the stage is shorter, so waiting longer would change nothing.
const MAX_WAIT_MS: u64 = 6000;
/// Added to a wait during which a reply or a timeout arrived, so that it also arrives in time on a slower machine.
const SLACK_MS: u64 = 500;

/// Extracts the learner's moves from a run's log, without those that were undone.
///
/// The time between two moves matters only while a request is unanswered, because the request may time out. Such a time
/// becomes a wait among the moves.
pub fn of_log<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<Action> {
    let mut collector = MoveCollector::default();
    for event in events {
        collector.read(event);
    }
    collector.moves
}

#[derive(Default)]
struct MoveCollector<'a> {
    moves: Vec<Action>,
    /// The move that has begun and not yet ended, with the number of its scenario step.
    running_move: Option<(u32, &'a Action)>,
    unanswered_requests: usize,
    /// Set between two moves, if the first one left a request unanswered.
    open_wait: Option<OpenWait>,
    clock: RunClock,
}

struct OpenWait {
    since_us: u64,
    has_reply: bool,
}

impl<'a> MoveCollector<'a> {
    fn read(&mut self, event: &'a Event) {
        self.clock.apply(event);
        let now_us = event.at_us;

        match &event.kind {
            Kind::Sent { .. } | Kind::EffectSent { .. } => self.unanswered_requests += 1,
            Kind::Answered { .. } | Kind::EffectAnswered { .. } => self.count_reply(),
            // After an undo, the tick fires again, and the log repeats the moves that remain.
            Kind::StepBegan { action: Action::Fire(_), .. } => self.start_over(),
            Kind::StepBegan { step: step @ 1.., action }
                if PARTS.iter().any(|part| is_allowed_action(part, action)) =>
            {
                self.close_wait(now_us);
                self.running_move = Some((*step, action));
            }
            Kind::StepEnded { step, problem } => self.end_step(*step, problem.is_none(), now_us),
            _ => {}
        }
    }

    fn count_reply(&mut self) {
        self.unanswered_requests = self.unanswered_requests.saturating_sub(1);
        if let Some(wait) = &mut self.open_wait {
            wait.has_reply = true;
        }
    }

    fn start_over(&mut self) {
        self.moves.clear();
        self.unanswered_requests = 0;
        self.open_wait = None;
    }

    /// Keeps the running move if this step is that move and has succeeded.
    fn end_step(&mut self, step: u32, has_succeeded: bool, now_us: u64) {
        let Some((_, action)) = self.running_move.take_if(|(running_step, _)| *running_step == step) else { return };
        if has_succeeded {
            self.moves.push(action.clone());
        }
        self.open_wait = (self.unanswered_requests > 0).then_some(OpenWait { since_us: now_us, has_reply: false });
    }

    fn close_wait(&mut self, now_us: u64) {
        let Some(wait) = self.open_wait.take() else { return };
        let waited_ms = self.clock.ms_between(wait.since_us, now_us);
        let slack_ms = if wait.has_reply { SLACK_MS } else { 0 };
        self.push_wait(waited_ms + slack_ms);
    }

    fn push_wait(&mut self, ms: u64) {
        self.moves.push(Action::Wait(Wait::Ms(ms.clamp(1, MAX_WAIT_MS))));
    }
}

/// Whether the action is a short wait, or a move that the stage offers in this part of the exercise.
fn is_allowed_action(part: &BreakPart, action: &Action) -> bool {
    matches!(action, Action::Wait(Wait::Ms(..=MAX_WAIT_MS)))
        || puzzle::find(part.puzzle).is_some_and(|puzzle| puzzle.allows(action))
}

/// Builds the scenario that repeats the actions on the stage's set-up. It refuses what the stage does not offer.
pub(super) fn scenario(part: &BreakPart, actions: &[SubmittedMove], problems: &mut Problems) -> Option<Scenario> {
    let setup = (puzzle::find(part.puzzle)?.setup)();
    let mut scenario = Scenario { setup, ..Scenario::parse(&part.scenario_header()).ok()? };
    for SubmittedMove { text, span } in actions {
        let step = match Scenario::parse(&format!("{}\n[[step]]\n{text}\n", scenario.to_toml())) {
            Ok(mut longer) => {
                longer.steps.pop().filter(|step| is_allowed_action(part, &step.action) && !text.contains('\n'))
            }
            Err(parse_problems) => {
                let what = parse_problems.into_iter().next().map_or_else(String::new, |problem| problem.what);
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

/// One sentence for each move, written or played. Consecutive clicks count as one move if a single written move would
/// do the same.
pub fn in_words(scenario: &Scenario) -> Vec<String> {
    let actions = scenario.steps.iter().map(|step| &step.action);
    let actions: Vec<_> = actions.filter(|action| !matches!(action, Action::Fire(_) | Action::Wait(_))).collect();
    actions.chunk_by(|first, next| belong_to_one_move(first, next)).map(describe_move).collect()
}

fn belong_to_one_move(first: &Action, next: &Action) -> bool {
    match (first, next) {
        (Action::Step { replica, .. }, Action::Step { replica: other, .. }) => replica == other,
        (Action::Hold { links, what, .. }, Action::Hold { links: other, what: other_what, .. }) => {
            links.replica == other.replica && what == other_what
        }
        _ => false,
    }
}

/// Describes the clicks of one move. `clicks` is never empty.
fn describe_move(clicks: &[&Action]) -> String {
    let endpoints = clicks.iter().filter_map(|click| click.links()).flat_map(|links| &links.endpoint);
    let endpoints = endpoints.map(|endpoint| endpoint_name(*endpoint)).collect::<Vec<_>>().join(" and ");
    let wire = |links: &LinkSet| format!("the wire from {} to {endpoints}", links.replica.join(" and "));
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
            format!("Let the clock of {} jump.", endpoint_name(*clock_shift))
        }
        Action::Node(NodeAction::Kill(node)) => format!("Crash {}.", endpoint_name(*node)),
        Action::Node(NodeAction::Start(node)) => format!("Start {}.", endpoint_name(*node)),
        other => {
            let mut text = other.describe().mark.unwrap_or_else(|| other.name().to_owned());
            text.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
            text + "."
        }
    }
}

fn endpoint_name(endpoint: Endpoint) -> String {
    match endpoint {
        Endpoint::Redis(node) => format!("node {node}"),
        other => film::endpoint_title(other).to_owned(),
    }
}
