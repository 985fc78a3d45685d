use super::EXERCISE;
use super::choices::read;
use super::stories::STORIES;

#[test]
fn starter_and_model_are_valid() {
    for text in [EXERCISE.starter, EXERCISE.model] {
        assert_eq!(read(text).unwrap().len(), STORIES.len());
    }
    assert_eq!(read(EXERCISE.model).unwrap()[3].summary(), "pg-lease, check none, a lease of 1500 ms, renewed");
}

#[test]
fn an_invalid_choice_is_refused_with_its_line() {
    for (from, to, line, says) in [
        ("\"redis-set-nx\"", "\"redis\"", 2, "`\"redlock\"`"),
        ("\"redis-set-nx\"", "\"none\"", 2, "name of a strategy"),
        ("\"none\"", "\"luck\"", 3, "`\"current-epoch\"`"),
        ("1500", "1501", 4, "500, 1500, 5000, 30000"),
        ("false", "0", 5, "`true`, `false`"),
        ("renew = false\n", "", 1, "needs `renew`"),
        ("[story6]", "[story7]", 1, "needs `story6`"),
    ] {
        let mistake = read(&EXERCISE.model.replacen(from, to, 1)).unwrap_err();
        assert!(mistake.message.contains(says), "{from} -> {to}: {}", mistake.message);
        assert_eq!(mistake.line, Some(line), "{from} -> {to}: {mistake:?}");
    }
}

#[test]
fn the_texts_state_the_assumptions_that_the_answers_need() {
    assert!(STORIES[5].text.contains("Within one lease, at most one node"));
    assert!(EXERCISE.text.contains("(/lesson/6)") && EXERCISE.text.contains("is set to end an idle transaction"));
}
