//! Explains Lua's errors in one sentence to somebody who usually writes Java.
//!
//! Lua has no error codes, so its messages select the explanation. They never decide a verdict.

use super::Mistake;
use super::lua::split;
use super::typography::is_typographic;

/// What is never valid in Lua, and what Lua has instead. The first match counts.
const SYNTAX_OF_OTHER_LANGUAGES: [(&str, &str); 11] = [
    ("//", "A comment begins with -- in Lua, not with //"),
    ("/*", "A comment begins with -- in Lua, not with /*"),
    ("!=", "Lua writes ~= instead of !="),
    ("<>", "Lua writes ~= instead of <>"),
    ("elsif ", "Lua writes “elseif”, with a second e"),
    ("===", "Lua compares with ==, not with ==="),
    ("&&", "Lua writes “and” instead of &&"),
    ("||", "Lua writes “or” instead of ||"),
    ("!", "Lua writes “not” instead of !"),
    ("?", "Lua has no ? and :, so write “if … then … else … end”"),
    ("+=", "Lua has no +=, so write “a = a + b”"),
];

const NEEDS_LOCAL_ADVICE: &str =
    "Redis does not allow global variables, so write “local” before a new variable or function";
const NEEDS_TONUMBER_ADVICE: &str =
    "ARGV and GET give you strings, so use tonumber(…) before you compare one with a number";
const MISSING_KEY_ADVICE: &str =
    "This value is false, which is what Redis gives you for a missing key, so check for that first";
const MISSING_VALUE_ADVICE: &str = "A value is nil here: KEYS and ARGV count from 1, and hold only what the task lists";
const NO_SUCH_COMMAND_ADVICE: &str = "The first argument must be just the name of a command, such as GET, SET or DEL";

/// How Redis and Valkey refuse a command or an option that they do not know, or that the sandbox does not allow.
const REFUSAL_MESSAGES: [&str; 5] =
    ["Unknown Redis command", "Unknown command", "can't run this command", "no permissions to run", "syntax error"];

/// What newer servers offer in place of a script. The first match counts.
const NEWER_COMMANDS: [(&str, &str); 3] = [
    (
        "delex",
        "DELEX with IFEQ compares and deletes in one command, and is a correct way to release a lock from Redis 8.4 \
         on",
    ),
    ("delifeq", "DELIFEQ compares and deletes in one command, and is a correct way to release a lock from Valkey 9 on"),
    ("ifeq", "SET with IFEQ compares and writes in one command, but only from Redis 8.4 and Valkey 8.1 on"),
];

/// Parts of the messages of a running script, and their causes. The first match counts.
const RUNTIME_ERROR_ADVICE: [(&str, &str); 23] = [
    ("readonly table", NEEDS_LOCAL_ADVICE),
    ("create global variable", NEEDS_LOCAL_ADVICE),
    ("global variable 'null'", "Lua has no null, and GET returns false for a missing key"),
    ("global variable 'keys'", "KEYS is written in capitals"),
    ("global variable 'ARGS'", "The arguments are in ARGV"),
    ("global variable 'Math'", "Lua writes “math” in lower case"),
    ("global variable 'argv'", "ARGV is written in capitals"),
    (
        "global variable",
        "Lua does not know this name: put a string in quotes, and declare a variable with “local” first",
    ),
    ("compare number with string", NEEDS_TONUMBER_ADVICE),
    ("compare string with number", NEEDS_TONUMBER_ADVICE),
    ("'equals'", "Lua compares strings with =="),
    ("attempt to call field", "There is no such function, and every command goes through redis.call('NAME', …)"),
    ("a boolean value", MISSING_KEY_ADVICE),
    ("got boolean", MISSING_KEY_ADVICE),
    ("a nil value", MISSING_VALUE_ADVICE),
    ("with nil", MISSING_VALUE_ADVICE),
    ("must be strings or integers", MISSING_VALUE_ADVICE),
    ("perform arithmetic", "+ only adds numbers, and Lua joins strings with two dots"),
    ("syntax error", "Redis does not understand these options. Pass each one as a separate argument"),
    ("Unknown Redis command", NO_SUCH_COMMAND_ADVICE),
    ("Unknown command", NO_SUCH_COMMAND_ADVICE),
    ("keys mentioned", "The lock's key is KEYS[1], without quotes"),
    ("access a key", "The lock's key is KEYS[1], without quotes"),
];

/// Explains why a script does not compile. Lua often notices that some lines too late, so this may move the line.
pub fn explain_compile_error(mistake: Mistake, answer: &str) -> Mistake {
    let lua_error = lua_message(&mistake.message);
    let code = without_strings_and_comments(answer);
    let lines = || (1..=mistake.line.unwrap_or(u32::MAX)).zip(code.lines());
    // Lua may report such a character as a missing “end” or “then”, or quote only its first byte.
    let first_non_ascii = lines().find_map(|(number, line)| Some((number, line.chars().find(|c| !c.is_ascii())?)));
    if let Some((line, character)) = first_non_ascii {
        return Mistake { message: non_ascii_advice(character), line: Some(line), ..mistake };
    }
    let found = lines()
        .zip(answer.lines())
        .find_map(|((number, line), original_line)| Some((number, foreign_syntax_advice(line, original_line)?)));
    if let Some((line, advice)) = found {
        return Mistake { message: advice.to_owned(), line: Some(line), ..mistake };
    }
    let last_line_matching =
        |predicate: fn(&str) -> bool| lines().filter(|(_, line)| predicate(line)).last().map(|(at, _)| at);
    let else_if_line = last_line_matching(|line| line.contains("else if"));
    let (advice, line) = if lua_error.contains("expected near '='") {
        ("Lua compares with ==, because a single = assigns", None)
    } else if lua_error.contains("'then' expected") {
        (
            "The condition of an “if” ends with “then”",
            last_line_matching(|line| matches!(first_word(line), "if" | "elseif")),
        )
    } else if lua_error.contains("'end' expected") && else_if_line.is_some() {
        ("Lua writes “elseif” as one word, because “else if” needs a second “end”", else_if_line)
    } else if lua_error.contains("'end' expected") {
        let block_start_line =
            lua_error.split_once("at line ").and_then(|(_, rest)| rest.split(')').next()?.parse().ok());
        let is_one_script = split(answer).len() == 1;
        (
            "This block needs an “end”, and only that or “else” may follow a “return”",
            block_start_line.filter(|_| is_one_script),
        )
    } else {
        return Mistake { message: lua_error.to_owned(), ..mistake };
    };
    Mistake { message: advice.to_owned(), line: line.or(mistake.line), ..mistake }
}

/// Explains why a script has failed while it ran. `earlier_scripts` are those that come before it in the answer.
pub fn explain_runtime_error(mistake: Mistake, script: &str, earlier_scripts: &str) -> Mistake {
    let lua_error = lua_message(&mistake.message);
    if REFUSAL_MESSAGES.iter().any(|refusal| lua_error.contains(refusal))
        && let Some((_, shortcut)) = NEWER_COMMANDS.iter().find(|(word, _)| uses_command(script, &[word]))
    {
        let message = format!(
            "{shortcut}. This exercise wants the steps written out, so that your script runs on older servers too"
        );
        return Mistake { message, ..mistake };
    }
    let unknown_global = lua_error.split_once("global variable '").and_then(|(_, rest)| rest.split('\'').next());
    let advice = if unknown_global.is_some_and(|name| earlier_scripts.contains(&format!("local {name}"))) {
        Some("The line of three dashes splits your answer into separate scripts, which share no variables")
    } else if matches!(unknown_global, Some("max" | "min" | "floor" | "ceil" | "abs" | "greatest" | "least")) {
        Some("Lua keeps these functions in “math”, so write math.max, math.min, math.floor and so on")
    } else if lua_error.contains("not an integer") {
        Some(non_integer_advice(script))
    } else {
        RUNTIME_ERROR_ADVICE.iter().find(|(part, _)| lua_error.contains(part)).map(|(_, advice)| *advice)
    };
    let message = advice.map_or_else(|| lua_error.to_owned(), |advice| format!("{advice} (Redis says: {lua_error})"));
    Mistake { message, ..mistake }
}

fn non_integer_advice(script: &str) -> &'static str {
    let code = without_strings_and_comments(script);
    let has_fraction = code.as_bytes().windows(2).any(|pair| pair[0] == b'.' && pair[1].is_ascii_digit());
    if compact_lines(script).any(|line| line.contains("setex',keys[1],argv[1]") || line.contains("setex',key,token")) {
        "PSETEX and SETEX take the time before the value, so your token must come last"
    } else if code.contains('/') || has_fraction {
        "Redis needs a whole number here, and 1500 / 1000 is 1.5 in Lua, so stay in milliseconds"
    } else {
        "The time must be a whole number, so check which argument you pass: ARGV[1] is the token, and ARGV[2], \
         without quotes, is the lease"
    }
}

/// The lines without comments and blanks, in lower case and with single quotes.
fn compact_lines(script: &str) -> impl Iterator<Item = String> {
    let mut blocks = script.split("--[[");
    let outside = blocks.next().into_iter().chain(blocks.filter_map(|block| Some(block.split_once("]]")?.1)));
    let code = outside.flat_map(str::lines).filter_map(|line| line.split("--").next());
    code.map(|line| line.to_lowercase().replace('"', "'").split_whitespace().collect())
}

/// Whether the script has one of these commands or options, which are given in lower case.
pub(super) fn uses_command(script: &str, words: &[&str]) -> bool {
    compact_lines(script).any(|line| words.iter().any(|word| line.contains(&format!("'{word}'"))))
}

/// Whether this line takes the reply of `SETNX` or `EXISTS` for a boolean, or keeps it for a line that does.
fn uses_count_as_boolean(line: &str, script: &str) -> bool {
    let Some((before, after)) = line.split_once("('setnx'").or_else(|| line.split_once("('exists'")) else {
        return false;
    };
    let after = after.split_once(')').map_or("", |(_, rest)| rest);
    if after.starts_with("then") || after.starts_with("and") {
        return !before.contains("==") && !before.contains("~=");
    }
    let Some((name, _)) = before.strip_prefix("local").and_then(|rest| rest.split_once('=')) else { return false };
    let tests = [format!("if{name}then"), format!("ifnot{name}then"), format!("return{name}and")];
    !after.starts_with(['=', '~', '<', '>'])
        && compact_lines(script).any(|line| tests.iter().any(|test| line.contains(test)))
}

/// Points out a command of Redis that is used for something that it does not do.
fn misused_command(line: &str, script: &str) -> Option<&'static str> {
    let compares_with_nil = line.contains("==nil") || line.contains("~=nil");
    if uses_count_as_boolean(line, script) {
        Some("SETNX and EXISTS reply with 1 or 0, and 0 counts as true in Lua. So compare the reply, as in `== 1`.")
    } else if compares_with_nil && !line.contains("tonumber") && !without_strings_and_comments(script).contains("false")
    {
        Some(
            "GET gives you `false` for a missing key, and so does a SET that changes nothing. In Lua, that is not `nil`.",
        )
    } else if line.contains("('expire'") && !script.contains("1000") {
        Some("EXPIRE counts seconds, and the lease is in milliseconds, so use PEXPIRE.")
    } else if uses_command(line, &["ex", "setex"]) && !script.contains("1000") {
        Some("EX and SETEX count seconds, and the lease is in milliseconds, so use PX or PSETEX.")
    } else if line.contains("expireat'") && !script.to_lowercase().contains("pexpiretime") {
        Some("PEXPIREAT takes a time on Redis's clock, which is not the replica's clock. Use PEXPIRE with the lease.")
    } else {
        None
    }
}

/// Points out valid Lua that does not mean what it seems to. Only for a script that has failed a test case.
/// The text follows the explanation of the broken rule, which therefore does not guess at these causes.
pub fn pitfall(answer: &str) -> Option<&'static str> {
    let code = without_strings_and_comments(answer);
    let negates_operand = |line: &str| line.contains("if not redis.") && line.contains("==") && !line.contains(" or ");
    let function = code.split_once("function ").map(|(_, rest)| first_word(rest));
    if code.contains("ARGV[0]") {
        Some("Lua counts from 1, so `ARGV[0]` is nil.")
    } else if code.lines().any(negates_operand) {
        Some("Lua reads `not a == b` as `(not a) == b`, so write `a ~= b`.")
    } else if function.is_some_and(|name| code.matches(name).count() == 1) {
        Some(
            "Nothing calls your function. Redis runs the script from its first line, so it needs no function around it.",
        )
    } else {
        compact_lines(answer).find_map(|line| misused_command(&line, answer))
    }
}

/// Leaves out how Redis wraps Lua's message.
fn lua_message(message: &str) -> &str {
    let location_and_text = message.rsplit_once("user_script:").and_then(|(_, rest)| rest.split_once(": "));
    location_and_text.map_or(message, |(_, text)| text).trim_end()
}

/// Returns advice if the line uses the syntax of another language. `line` has no strings or comments, and
/// `original_line` still has them.
fn foreign_syntax_advice(line: &str, original_line: &str) -> Option<&'static str> {
    let is_beside_string = compact_lines(original_line)
        .any(|original_line| original_line.contains("'||") || original_line.contains("||'"));
    if line.contains("||") && is_beside_string && !["==", "~=", "!="].iter().any(|sign| line.contains(sign)) {
        return Some("Lua joins strings with two dots instead of ||, as in 'a' .. b. For a default value, write “or”");
    }
    if line.trim_end().ends_with("end if") || line.contains("end if;") {
        return Some("An “if” ends with just “end” in Lua, not with “end if”");
    }
    if let Some((_, advice)) =
        SYNTAX_OF_OTHER_LANGUAGES.iter().find(|(foreign_syntax, _)| line.contains(foreign_syntax))
    {
        return Some(advice);
    }
    let opens_block = line.contains('{') && !line.contains("then") && !line.contains("return {");
    let is_declaration = line.split('=').next().is_some_and(|left| left.split_whitespace().count() > 1);
    match first_word(line) {
        "if" | "elseif" | "else" if opens_block => Some("Lua writes “if … then … end”, without braces"),
        "var" | "let" | "const" | "final" | "String" | "int" | "long" | "boolean" if is_declaration => {
            Some("Lua declares every variable with “local”, and without a type")
        }
        "SET" | "SETNX" | "GET" | "DEL" | "PEXPIRE" => Some("A script sends each command with redis.call('NAME', …)"),
        _ => None,
    }
}

fn non_ascii_advice(character: char) -> String {
    const RULE: &str = "Outside strings and comments, Lua allows only ASCII";
    match character {
        '≠' => "Lua writes ~= instead of ≠".to_owned(),
        '–' | '—' | '−' => {
            format!("Lua writes a minus as - and begins a comment with --, so replace the dash {character}")
        }
        // The grader adds a hint that names it.
        _ if is_typographic(character) => RULE.to_owned(),
        _ => format!("{RULE}, so replace the character {character} (U+{:04X})", u32::from(character)),
    }
}

fn first_word(line: &str) -> &str {
    line.trim_start().split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default()
}

/// The script without its strings and comments, but with all its line breaks.
pub(super) fn without_strings_and_comments(script: &str) -> String {
    const DELIMITERS: [(&str, &str); 5] = [("--[[", "]]"), ("--", "\n"), ("[[", "]]"), ("'", "'"), ("\"", "\"")];
    let mut code = String::new();
    let mut rest = script;
    while let Some(first) = rest.chars().next() {
        let Some((inner, end)) = DELIMITERS.iter().find_map(|(begin, end)| Some((rest.strip_prefix(begin)?, end)))
        else {
            code.push(first);
            rest = &rest[first.len_utf8()..];
            continue;
        };
        let (text, after) = inner.split_at(inner.find(end).map_or(inner.len(), |at| at + end.len()));
        code.extend(text.matches('\n'));
        rest = after;
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pitfall_is_named_only_if_the_code_has_it() {
        for wrong in [
            "return ARGV[0]",
            "if not redis.call('GET', k) == t then",
            "local function take() return 1 end",
            "if not redis.call('EXISTS', k) then",
            "return redis.call('SETNX', k, v) and 1 or 0",
            "local busy = redis.call('EXISTS', k)\nif busy then return 0 end",
            "if redis.call('GET', k) == nil then",
            "redis.call('SET', k, v, 'NX', 'EX', t)",
        ] {
            assert!(pitfall(wrong).is_some(), "{wrong}");
        }
        for right in [
            "-- ARGV[0]",
            "--[[\nredis.call('EXPIRE', k, t)\n]]",
            "redis.call('EXPIRE', k, t / 1000)",
            "if redis.call('SETNX', k, v)\n== 1 then",
            "if not (redis.call('GET', k) == t) then",
            "local function take() end take()",
            "if 0 == redis.call('EXISTS', k) then",
            "local busy = redis.call('EXISTS', k) == 1\nif busy then return 0 end",
            "if held == nil or held == false then",
        ] {
            assert_eq!(pitfall(right), None, "{right}");
        }
    }

    #[test]
    fn a_newer_command_is_explained_whether_the_server_knows_it_or_not() {
        let explained = |words: &str, script| {
            explain_runtime_error(Mistake { message: words.to_owned(), ..Mistake::default() }, script, "").message
        };
        for words in [
            "ERR Unknown Redis command called from script",
            "ERR Unknown command called from script",
            "ERR ACL failure in script: User learner has no permissions to run the 'delex' command",
        ] {
            assert!(explained(words, "redis.call('DELEX', k, 'IFEQ', t)").starts_with("DELEX with IFEQ"), "{words}");
            assert!(explained(words, "redis.call(\"delifeq\", k, t)").starts_with("DELIFEQ"), "{words}");
            assert!(explained(words, "redis.call('HGET', k) -- or 'DELEX'").contains(words), "{words}");
        }
        assert!(explained("ERR syntax error", "redis.call('SET', k, t, 'IFEQ', t)").starts_with("SET with IFEQ"));
    }

    #[test]
    fn syntax_of_other_languages_is_reported_only_outside_strings_and_comments() {
        let message = "ERR Error compiling script (new function): user_script:3: unexpected symbol".to_owned();
        let explained = |answer| {
            let found = explain_compile_error(
                Mistake { message: message.clone(), line: Some(3), ..Mistake::default() },
                answer,
            );
            (found.line.unwrap(), found.message)
        };
        assert_eq!(explained("\nif a != 'b' then\n"), (2, "Lua writes ~= instead of !=".to_owned()));
        assert_eq!(explained("--[[ it's\n!= ]]\nif a == '!=' -- null!\na != b"), (3, "unexpected symbol".to_owned()));
    }
}
