//! Plays the puzzles on real stores: their solutions, other ways, dead ends, and what is remembered.

use std::sync::Barrier;
use std::time::{Duration, Instant};

use app::lesson::scenes::data::LearnerState;
use app::run::puzzle::{GoalStatus, PuzzleCommand, PuzzleMove, PuzzleState, WayStatus};
use app::stage::run_status::RunStatus;
use course::lesson::minutes::{WORDS_PER_CONCLUSION, WORDS_PER_MOVE, words};
use course::lesson::puzzle;
use domain::action::{Action, Direction, NodeAction};
use domain::ids::Endpoint;
use serde_json::{Value, json};

use crate::common::learner::Learner;
use crate::common::served::{Answer, Served, serve};
use crate::common::{data_dir, until_some};

pub struct PuzzleClient<'a>(pub &'a Learner<'a>, pub &'a str);

impl PuzzleClient<'_> {
    fn post(&self, command: &PuzzleCommand) -> Answer {
        self.0.post(&format!("/api/puzzles/{}", self.1), &json!(command))
    }

    fn ask(&self, command: &PuzzleCommand) -> PuzzleState {
        let answer = self.post(command);
        assert_eq!(answer.status, 200, "{} {command:?}: {}", self.1, answer.body);
        PuzzleState { events: String::new(), ..serde_json::from_str(&answer.body).unwrap() }
    }

    /// Asks until the session is ready, as the page does.
    pub fn send(&self, mut command: PuzzleCommand) -> PuzzleState {
        until_some("the session", || {
            let state = self.ask(&command);
            if !matches!(command, PuzzleCommand::Move(_) | PuzzleCommand::Undo) {
                command = PuzzleCommand::Open;
            }
            state.wait.is_none().then_some(state)
        })
    }

    pub fn play(&self, moves: &str) -> PuzzleState {
        let mut states: Vec<_> = moves.split(' ').map(|word| self.send(command(word))).collect();
        states.pop().unwrap()
    }

    #[track_caller]
    fn ends(&self, moves: &str, goal_status: GoalStatus, says: &str) -> PuzzleState {
        let state = self.play(moves);
        assert!(
            state.goal_status == goal_status && state.text.as_deref().unwrap_or("").contains(says),
            "{moves}: {state:#?}"
        );
        state
    }

    fn counts(&self) -> bool {
        let (step, task) = puzzle::find(self.1).unwrap().task().unwrap();
        self.0.json::<LearnerState>(&format!("/api/lesson/steps/{}", step.number)).done.contains(task.id)
    }
}

fn act(action: Value) -> PuzzleCommand {
    PuzzleCommand::Move(PuzzleMove::Act(action))
}

/// Reads a word such as `A`, `pause:A` or `undo`.
fn command(word: &str) -> PuzzleCommand {
    let lose = |replica: &str, what| PuzzleCommand::Move(PuzzleMove::Lose { replica: replica.to_owned(), what });
    match word.split_once(':').unwrap_or((word, "")) {
        ("again", _) => PuzzleCommand::StartAgain,
        ("undo", _) => PuzzleCommand::Undo,
        ("sequel", _) => PuzzleCommand::FollowUp,
        ("lease", _) => act(json!({ "pass_lease": true })),
        ("request", replica) => lose(replica, Direction::Request),
        ("reply", replica) => lose(replica, Direction::Reply),
        ("restart", node) => PuzzleCommand::Move(PuzzleMove::RestartNode(node.parse().unwrap())),
        ("jump", node) => act(json!({ "node": { "clock_shift": format!("redis-{node}"), "ms": 600_000 } })),
        (replica, "") => act(json!({ "step": replica })),
        (verb, replica) => act(json!({ verb: replica })),
    }
}

/// Makes the moves of a puzzle's first solution. Each must leave one new sentence, and only the last may win.
pub fn solve_move_by_move(learner: &Learner, id: &str) {
    let board = PuzzleClient(learner, id);
    let moves = puzzle::find(id).unwrap().approaches[0].solution.unwrap()();
    let mut state = board.send(PuzzleCommand::Open);
    let mut sentences = Vec::new();
    for one in &moves {
        assert_eq!(state.goal_status, GoalStatus::Open, "{id}: {sentences:#?}");
        let replica = one.replica.clone().unwrap_or_default();
        state = board.play(&match &one.actions[0] {
            Action::Step { .. } => replica,
            Action::PassLease => "lease".to_owned(),
            Action::LoseReply(_) => format!("reply:{replica}"),
            Action::Node(NodeAction::Kill(Endpoint::Redis(node))) => format!("restart:{node}"),
            action => format!("{}:{replica}", action.name()),
        });
        assert_eq!(state.moves.last().unwrap().1, one.label, "{id}");
        let sentence = state.last_move.clone().unwrap();
        assert!(!sentences.contains(&sentence) && !sentence.contains(". "), "{id}: {sentence}");
        assert!(!sentence.contains("changes nothing on the stage"), "{id}: {sentences:#?}");
        sentences.push(sentence);
    }
    assert_eq!(state.goal_status, GoalStatus::Solved, "{state:#?}");
    assert!(words(&sentences.join(" ")) <= moves.len() * WORDS_PER_MOVE + WORDS_PER_MOVE, "{sentences:#?}");
    assert!(words(&state.text.unwrap()) <= WORDS_PER_CONCLUSION, "{id}");
}

#[test]
fn a_useless_move_says_what_came_of_it() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (id, moves, says) in [
        ("pay-twice", "lease", "no lease runs out"),
        ("pay-twice", "A lease A", "A sees that its lease is over, and doesn’t pay."),
        ("pay-twice", "A", "its release changes nothing"),
        ("pay-twice", "undo", "A sees that its lease is over"),
        ("pay-twice", "again A B B", "B will retry later"),
        ("pay-twice", "A A A lease", "B drops its retry"),
        ("lost-message", "request:A", "A’s request never reaches Redis"),
        ("lost-message", "A", "it never got the lock"),
        ("lost-message", "B B B request:B", "sends it again"),
    ] {
        let sentence = PuzzleClient(&learner, id).play(moves).last_move.unwrap();
        assert!(sentence.contains(says), "{id}, {moves}: {sentence}");
    }
}

#[test]
fn a_wrong_order_is_a_dead_end_that_undo_leaves() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (id, wrong, says, right) in [
        ("ignored-payment", "A A", "came first", "undo B B A"),
        ("taking-turns", "B A", "A asked while the lock was held", "undo B B B A A A"),
        ("both-inside", "B B A", "A looked when", "undo undo A A A A B B"),
        ("one-command", "B B B B", "B has released", "undo A B"),
        ("same-version", "B B A", "won’t even try", "undo undo A A B A A A A"),
    ] {
        let board = PuzzleClient(&learner, id);
        board.ends(wrong, GoalStatus::DeadEnd, says);
        assert!(!board.counts(), "{id}");
        board.ends(right, GoalStatus::Solved, "");
        assert!(board.counts(), "{id}");
    }
}

#[test]
fn a_step_stops_on_the_check_and_the_check_looks_at_that_moment() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "pay-twice");
    assert!(board.play("A B A").last_move.unwrap().contains("about to check its lease"));
    let checked = board.play("lease A");
    assert_eq!(checked.moves.last().unwrap().1, "check the lease");
    assert!(checked.last_move.unwrap().contains("doesn’t pay"));
}

#[test]
fn a_won_race_leads_on_only_at_the_end_of_its_tick() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (id, race, says, rest) in
        [("one-command", "B A", "let B run", "B B B"), ("same-version", "A B B A", "Only B’s update", "B B B B")]
    {
        let board = PuzzleClient(&learner, id);
        assert!(!board.ends(race, GoalStatus::Open, says).is_done && !board.counts(), "{id}");
        assert!(board.ends(rest, GoalStatus::Solved, "").is_done, "{id}");
    }
}

/// Finishes a puzzle with "Show me".
fn solve(learner: &Learner, id: &str) {
    let state = PuzzleClient(learner, id).send(PuzzleCommand::ShowMe);
    assert_eq!(state.goal_status, GoalStatus::Solved, "{state:#?}");
}

#[test]
#[ignore = "scripts/test --all"]
fn show_me_plays_each_way_in_turn_and_counts() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for puzzle in puzzle::ALL.iter().filter(|puzzle| puzzle.task().is_some()) {
        let board = PuzzleClient(&learner, puzzle.id);
        assert!(!board.counts());
        for (index, way) in puzzle.approaches.iter().enumerate() {
            solve(&learner, puzzle.id);
            assert_eq!(board.ask(&PuzzleCommand::Look).ways[index], WayStatus::Shown(way.title.to_owned()));
        }
        assert!(board.counts(), "{}", puzzle.id);
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn a_lost_reply_blocks_the_tick_and_a_lost_request_does_not() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "lost-message");
    board.ends("request:A B A B B", GoalStatus::DeadEnd, "A’s request never arrived");
    board.ends("again request:A request:B A B", GoalStatus::OtherHarm, "2 lost messages");
    assert!(!board.counts());
    board.ends("undo undo undo undo reply:B A B", GoalStatus::Solved, "B never heard it");
    board.ends("again A B A reply:A A", GoalStatus::DeadEnd, "The bank has the money");
    board.ends("undo undo request:A A", GoalStatus::Solved, "the payment never arrived");
    board.ends("again A B A A request:A", GoalStatus::DeadEnd, "A paid");
}

#[test]
fn the_lease_pays_twice_in_three_ways() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "pay-twice");
    board.ends("kill:A start:A kill:B", GoalStatus::OtherHarm, "Nobody has paid");
    board.ends("again A B A A A A", GoalStatus::DeadEnd, "A paid");
    assert!(!board.counts());
    let crashed = board.ends("undo kill:A lease B B B B", GoalStatus::Solved, "hadn’t finished");
    assert!(board.counts() && crashed.follow_up.is_some());
    let second = board.ends("sequel", GoalStatus::Open, "You decide");
    assert!(second.moves.is_empty() && second.goal.contains("before A has paid"), "{second:?}");
    board.ends("again A A A A A B B B B", GoalStatus::OtherHarm, "timer fires late");
    board.ends("again B B B lease A B A A A", GoalStatus::Solved, "B’s check was true");
    let all = board.ends("again A A A A A B B B B", GoalStatus::Solved, "Only a retry reads the done mark");
    assert_eq!(
        all.ways,
        ["Long pause", "Stopped after paying", "Late timer"].map(|title| WayStatus::Found(title.to_owned()))
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn only_a_node_that_has_voted_can_forget() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "forgetful-node");
    board.ends("restart:5 B", GoalStatus::DeadEnd, "only two votes");
    board.ends("undo undo restart:1 B A B B B", GoalStatus::Solved, "Node 1 forgot");
    board.ends("again A A restart:2 B B B B", GoalStatus::OtherHarm, "timer fires late");
}

#[test]
fn the_late_payment_must_come_first_and_the_key_stops_the_same_moves() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "late-payment");
    board.ends("resume:A B B B", GoalStatus::DeadEnd, "will refuse");
    board.ends("A", GoalStatus::DeadEnd, "refused A’s 1");
    let won = board.ends("undo undo A B", GoalStatus::Solved, "fencing token 1 and then 2");
    let with_key = board.ends("sequel", GoalStatus::Prevented, "ignored the second");
    assert_eq!((with_key.actions, with_key.follow_up), (won.actions, None));
    board.ends("again resume:A A B B B", GoalStatus::Solved, "");
}

#[test]
fn a_board_takes_only_its_own_moves() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "break-redlock");
    let run = board.send(PuzzleCommand::Open).run.unwrap();
    for refused in ["lease", "restart:1", "reply:A", "Z", "sql:vacuum", "sequel"]
        .map(command)
        .iter()
        .chain([&PuzzleCommand::ShowMe])
    {
        assert_eq!(board.post(refused).status, 422, "{refused:?}");
    }
    assert_eq!(board.post(&PuzzleCommand::Undo).status, 409);
    assert_eq!(learner.post(&format!("/api/runs/{run}/actions"), &json!({ "pass_lease": true })).status, 409);
    assert_eq!(PuzzleClient(&learner, "other").post(&PuzzleCommand::Open).status, 404);
    board.ends("A A jump:1 jump:2 jump:3 B B B A", GoalStatus::Solved, "A paid after B");
    PuzzleClient(&learner, "break-set-nx").ends(
        "A A A lease B B B",
        GoalStatus::OtherHarm,
        "neither was a former holder",
    );
}

#[test]
fn moves_outlast_their_session_and_others_wait_for_its_place() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "1"]), data);
    let _others = super::class::leave_one_puzzle_place(&lab);
    let learners = [(); 2].map(|()| Learner::new(&lab));
    let [first, second] = learners.each_ref().map(|learner| PuzzleClient(learner, "pay-twice"));
    let before = first.play("A A A lease B");
    assert_eq!(second.ask(&command("A")).wait, Some(RunStatus::InLine(1)));
    first.0.press("/lesson/1", "open=both");
    assert_eq!(second.play("A").moves.len(), 1);
    assert_eq!(first.ask(&PuzzleCommand::Look).run, None);
    second.0.press("/lesson/1", "open=both");
    assert_ne!(first.ends("B B B A", GoalStatus::Solved, "A’s check was true").run, before.run);
}

#[test]
fn a_scene_starts_after_the_last_request_of_the_puzzle_that_was_left() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "1"]), data);
    let _others = super::class::leave_one_puzzle_place(&lab);
    let [learner, next] = [(); 2].map(|()| Learner::new(&lab));
    PuzzleClient(&learner, "both-inside").send(PuzzleCommand::Open);
    let next = PuzzleClient(&next, "both-inside");
    assert_eq!(next.ask(&PuzzleCommand::Open).wait, Some(RunStatus::InLine(1)));
    std::thread::scope(|scope| {
        // This request gives the learner's place to the next one, and then waits for a place in vain.
        let opening = scope.spawn(|| PuzzleClient(&learner, "same-version").ask(&PuzzleCommand::Open));
        until_some("the free place", || {
            (next.ask(&PuzzleCommand::Look).wait != Some(RunStatus::InLine(1))).then_some(())
        });
        assert_eq!(learner.press("/lesson/1", "open=both").status, 303);
        assert_eq!(opening.join().unwrap().wait, Some(RunStatus::InLine(1)));
    });
    until_some("the end of the scene", || {
        (learner.json::<LearnerState>("/api/lesson/steps/1").run?.status == RunStatus::Ended).then_some(())
    });
}

#[test]
fn a_solution_counts_without_scripts() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert!(learner.page("/lesson/5?scene=p").contains("/puzzles/pay-twice/solution"));
    let answer = learner.press("/puzzles/pay-twice/solution", "");
    assert!(learner.page(answer.header("location").unwrap()).contains("Paid twice"));
    assert!(PuzzleClient(&learner, "pay-twice").counts());
}

#[test]
#[ignore = "needs the whole machine: scripts/test --all runs it"]
fn thirty_learners_start_a_puzzle_at_once() {
    let lab = Served::start();
    let class = [(); 30].map(|()| Learner::new(&lab));
    let bell = Barrier::new(class.len());
    let take_part = |learner| {
        let board = PuzzleClient(learner, "pay-twice");
        bell.wait();
        let began = Instant::now();
        board.send(PuzzleCommand::Open);
        let waited = began.elapsed();
        board.ends("A A A lease B B B B A", GoalStatus::Solved, "A’s check was true");
        assert!(waited <= Duration::from_secs(30), "{waited:?}");
    };
    std::thread::scope(|scope| {
        for learner in &class {
            scope.spawn(move || take_part(learner));
        }
    });
}
