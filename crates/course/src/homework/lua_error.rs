//! Explains Lua's errors to somebody who usually writes Java.

use super::Mistake;

/// What Java has, and what Lua has instead. The first match counts.
const HABITS: [(&str, &str); 8] = [
    ("//", "A comment begins with -- in Lua, not with //"),
    ("!=", "Lua writes ~= instead of !="),
    ("&&", "Lua writes “and” instead of &&"),
    ("||", "Lua writes “or” instead of ||"),
    ("!", "Lua writes “not” instead of !"),
    (".equals(", "Lua compares strings with =="),
    ("null", "Lua has no null, and GET returns false for a missing key"),
    (") {", "Lua writes “if … then … end”, without braces"),
];

/// Leaves out how Redis wraps Lua's message, and names a habit from Java if the failing line has one.
pub fn explain(mistake: Mistake, answer: &str) -> Mistake {
    let own_words = mistake.message.split_once("user_script:").and_then(|(_, rest)| rest.split_once(": "));
    let words = own_words.map_or(&*mistake.message, |(_, words)| words).trim_end();
    let line = (1..).zip(answer.lines()).find(|(number, _)| Some(*number) == mistake.line);
    let code = line.map(|(_, line)| without_texts(line)).unwrap_or_default();
    let message = match HABITS.iter().find(|(habit, _)| code.contains(habit)) {
        Some((_, advice)) => format!("{words}. {advice}"),
        None => words.to_owned(),
    };
    Mistake { message, ..mistake }
}

/// The line without its strings and its comment.
fn without_texts(line: &str) -> String {
    line.split_once("--").map_or(line, |(code, _)| code).split(['\'', '"']).step_by(2).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_habit_is_named_only_in_the_code_of_the_failing_line() {
        let message = "ERR Error compiling script (new function): user_script:2: 'then' expected".to_owned();
        let mistake = Mistake { message, line: Some(2), ..Mistake::default() };
        let explained = |answer| explain(mistake.clone(), answer).message;
        assert_eq!(explained("\nif a != 'b' then"), "'then' expected. Lua writes ~= instead of !=");
        assert_eq!(explained("a != b\nif a == '!=' -- not null!"), "'then' expected");
    }
}
