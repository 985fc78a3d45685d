use super::EXERCISE;
use super::moves::{BreakAnswer, PARTS};

#[test]
fn the_model_has_the_fewest_known_moves() {
    let answer = BreakAnswer::read(EXERCISE.model).unwrap();
    for ((scenario, moves), part) in answer.parts.iter().zip(&PARTS) {
        assert_eq!(*moves, part.fewest_moves);
        assert_eq!(scenario.steps.len(), moves + 1, "one step per move, and one that fires the slot");
        assert_eq!(scenario.setup.strategy.to_string(), part.strategy);
    }
    assert!(answer.because.is_right);
    assert!(!BreakAnswer::read(EXERCISE.starter).unwrap().because.is_right);
}

#[test]
fn an_invalid_move_is_refused_with_its_line() {
    for (from, to, line, says) in [
        ("\"B done\"", "\"C done\"", 5, "`C done` is not a move"),
        ("\"B done\"", "\"resume B\"", 5, "cannot be done here"),
        ("\"jump 3\"", "\"elapse\"", 13, "`hold A 1 2`, `jump 3`"),
        ("\"jump 3\"", "\"jump 6\"", 13, "not a move"),
        ("\"hold A 1 2\"", "\"hold A\"", 11, "not a move"),
        ("\"lock-row\"", "\"luck\"", 19, "`\"lock-row\"`"),
        ("[part3]", "[part4]", 1, "needs `part3`"),
        ("\"elapse\"", "3", 4, "a move must be a string"),
    ] {
        let mistake = BreakAnswer::read(&EXERCISE.model.replacen(from, to, 1)).unwrap_err();
        assert!(mistake.message.contains(says), "{from} -> {to}: {}", mistake.message);
        assert!(mistake.line == Some(line) || line == 1, "{from} -> {to}: {mistake:?}");
    }
}

#[test]
fn longer_solutions_are_accepted() {
    let longer = EXERCISE.model.replacen("\"B done\"", "\"pause A\", \"B done\", \"resume A\"", 1);
    assert_eq!(BreakAnswer::read(&longer).unwrap().parts[0].1, 6);
    let jumps = "[part1]\nmoves = [\"A done\"]\n[part2]\nmoves = [\"A until effect\", \"jump 1\", \"jump 2\", \"jump 3\", \
                 \"B done\", \"A done\"]\n[part3]\nbecause = \"once\"\n";
    assert_eq!(BreakAnswer::read(jumps).unwrap().parts[1].1, 6);
}
