//! Changes one comparison or condition of a model answer at a time. Each change must fail, unless it is still right.

use course::homework::{EXERCISES, Exercise, Graded, Language};

use crate::common::{data_dir, grade, lab};

/// These differ from their model only if two times are exactly equal, which the tasks leave open.
const STILL_RIGHT: [&str; 4] = [
    "lease.expires_at < clock_timestamp()",
    "fire_at < clock_timestamp()",
    "heartbeat_at <= clock_timestamp()",
    "redis.call('PTTL', KEYS[1]) <= lease",
];

/// No state comes before `claimed` in the alphabet, or after `due`.
const SAME_STATES: [&str; 2] = ["state <= 'claimed'", "state >= 'due'"];

fn mutations(exercise: &Exercise) -> Vec<String> {
    let is_lua = exercise.language == Language::Lua;
    let equality = if is_lua { [" == ", " ~= "] } else { [" = ", " <> "] };
    let operators = [&equality[..], &[" < ", " <= ", " > ", " >= "]].concat();
    let mut all = Vec::new();
    for line in exercise.model.lines() {
        let Some((_, clause)) = line.split_once(if is_lua { "if " } else { "where " }) else { continue };
        let mut lines: Vec<String> =
            line.match_indices(" and ").map(|(at, _)| format!("{} or {}", &line[..at], &line[at + 5..])).collect();
        for condition in clause.trim_end_matches(" then").split(" and ") {
            let mut others = vec!["true".to_owned(), format!("not ({condition})")];
            if let Some(own) = operators.iter().find(|operator| condition.contains(**operator)) {
                others
                    .extend(operators.iter().filter(|other| *other != own).map(|other| condition.replace(own, other)));
            }
            lines.extend(others.iter().map(|other| line.replace(condition, other)));
        }
        all.extend(lines.iter().map(|changed| exercise.model.replace(line, changed)));
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn each_changed_condition_fails_unless_it_is_still_right() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let mut wrong = Vec::new();
    for exercise in EXERCISES.into_iter().filter(|exercise| exercise.language.needs_sandbox()) {
        let texts = mutations(exercise);
        assert!(texts.len() >= 2, "{}", exercise.slug);
        for text in texts {
            let graded = grade(&lab, exercise, text.as_bytes()).await;
            let is_right = STILL_RIGHT.iter().chain(&SAME_STATES).any(|condition| text.contains(condition));
            if graded.is_passed() != is_right || matches!(graded, Graded::LabFailed { .. }) {
                wrong.push(format!("{}: {}\n{text}", exercise.slug, graded.name()));
            }
        }
    }
    lab.close().await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
