use super::EXERCISE;
use super::moves::BreakAnswer;
use super::played::in_words;
use crate::homework::Mistake;

#[test]
fn the_model_has_the_fewest_known_moves() {
    let answer = BreakAnswer::read(EXERCISE.model).unwrap();
    for (part, scenario, moves) in &answer.parts {
        assert_eq!(*moves, part.fewest_moves);
        assert_eq!(scenario.steps.len(), moves + 1, "one step per move, and one that fires the slot");
        assert_eq!(scenario.setup.strategy.to_string(), part.strategy);
    }
    assert_eq!(answer.parts.len(), 1);
    assert!(answer.because.is_right);
    assert!(!BreakAnswer::read(EXERCISE.starter).unwrap().because.is_right);
}

#[test]
fn the_solution_appears_in_the_hints_but_not_in_the_task() {
    let board = crate::lesson::puzzle::find("break-redlock").unwrap();
    let (task, _) = EXERCISE.text.split_once(":::discussion").unwrap();
    for text in [task, board.goal, board.situation, EXERCISE.starter] {
        assert!(!text.contains("jump") && !text.contains("forget"), "{text}");
    }
    assert!(!task.contains("row in") && !task.contains("**current**"), "{task}");
    assert!(super::REDLOCK_HINTS.concat().contains("jump") && EXERCISE.hints.concat().contains(" row"));
}

#[test]
fn an_invalid_move_is_refused_with_its_line() {
    for (from, to, line, says) in [
        ("\"B done\"", "\"C done\"", 6, "`C done` is not a move"),
        ("\"B done\"", "\"resume B\"", 6, "cannot be done here"),
        ("\"jump 3\"", "\"elapse\"", 5, "`hold A 1 2`, `jump 3`"),
        ("\"jump 3\"", "\"jump 6\"", 5, "not a move"),
        ("\"hold A 1 2\"", "\"hold A\"", 3, "not a move"),
        ("\"lock-row\"", "\"luck\"", 11, "`\"lock-row\"`"),
        ("[part3]", "[part4]", 1, "needs `part3`"),
        ("\"jump 3\"", "3", 5, "a move must be a string"),
    ] {
        let mistake = BreakAnswer::read(&EXERCISE.model.replacen(from, to, 1)).unwrap_err();
        assert!(mistake.message.contains(says), "{from} -> {to}: {}", mistake.message);
        assert!(mistake.line == Some(line) || line == 1, "{from} -> {to}: {mistake:?}");
    }
}

#[test]
fn longer_solutions_are_accepted() {
    let longer = EXERCISE.model.replacen("\"B done\"", "\"pause A\", \"B done\", \"resume A\"", 1);
    assert_eq!(BreakAnswer::read(&longer).unwrap().parts[0].2, 7);
    let jumps = "[part1]\nmoves = [\"A done\"]\n[part2]\nmoves = [\"A until effect\", \"jump 1\", \"jump 2\", \"jump 3\", \
                 \"B done\", \"A done\"]\n[part3]\nbecause = \"once\"\n";
    assert_eq!(BreakAnswer::read(jumps).unwrap().parts[1].2, 6);
}

fn played_in_part_2(actions: &[&str]) -> Result<BreakAnswer, Mistake> {
    BreakAnswer::read(&format!("part1.moves = ['A done']\npart2.played = {actions:?}\npart3.because = 'once'"))
}

#[test]
fn clicks_on_the_stage_are_counted_like_written_moves() {
    let hold = |node| format!("hold = {{ replica = 'A', endpoint = 'redis-{node}', what = 'request' }}");
    let actions = [&hold(1), &hold(2), "step = 'A'", "wait = { ms = 3500 }", "step = 'A'", "pause = 'A'", "step = 'B'"];
    let (_, scenario, moves) = played_in_part_2(&actions).unwrap().parts.remove(1);
    assert_eq!((scenario.steps.len(), moves), (8, 4));
    let stuck = "Let requests get stuck on the wire from A to node 1 and node 2.";
    assert_eq!(in_words(&scenario), [stuck, "Step A twice.", "Pause A.", "Step B."]);
}

#[test]
fn only_what_the_stage_offers_can_be_played() {
    for action in ["pass_lease = true", "sql = 'select 1'", "wait = { ms = 9000 }", "step = 'A'\n[[step]]\nstep = 'B'"]
    {
        let mistake = played_in_part_2(&[action]).unwrap_err();
        assert!(mistake.message.contains("not a move that the stage offers"), "{action}: {}", mistake.message);
        assert_eq!(mistake.line, Some(2));
    }
    for actions in [&[][..], &[""], &["step = 'C'"], &["step = 'A'"; 121]] {
        assert!(played_in_part_2(actions).is_err(), "{actions:?}");
    }
}
