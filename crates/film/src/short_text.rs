//! Commands, replies, amounts and times in the short form that fits on the stage.

use domain::event::{CommandName, Param, Reply};
use domain::log_model::token_in;
use domain::strategy::own::protocol::AdapterReply;
use domain::strategy::{Commands, listing};

use crate::{MessageAnswer, MessageVerb};

/// The amount of every payment, in euros. It is only for show: the replicas send no amount.
pub const AMOUNT: u64 = 48_200;
/// Stands for the reply of a store that was down.
pub(crate) const NOT_SENT: &str = "not sent";
/// The most characters in one line of a message on a wire.
const MAX_LINE_CHARS: usize = 18;
/// The most characters of a command on the store's card.
const MAX_COMMAND_CHARS: usize = 135;
/// The most characters in an entry of a journal, and in its result.
pub(crate) const ENTRY_CHARS: usize = 120;
const MAX_RESULT_CHARS: usize = 12;
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

pub fn euros(amount: u64) -> String {
    match amount {
        ..1000 => format!("€{amount}"),
        _ => format!("{},{:03}", euros(amount / 1000), amount % 1000),
    }
}

/// A length of time, exactly: `250 ms`, `1.5 s`, `100 s`, `2 h 30 min`. Two lengths never get the same words.
pub fn span(ms: u64) -> String {
    if (1..1000).contains(&ms) {
        return format!("{ms} ms");
    }
    if ms < 2 * MINUTE_MS && ms != MINUTE_MS {
        let fraction = format!(".{:03}", ms % 1000);
        return format!("{}{} s", ms / 1000, fraction.trim_end_matches('0').trim_end_matches('.'));
    }

    let days = if ms < 2 * DAY_MS { "day" } else { "days" };
    let mut parts = Vec::new();
    let mut rest_ms = ms;
    for (unit_ms, name) in [(DAY_MS, days), (60 * MINUTE_MS, "h"), (MINUTE_MS, "min")] {
        if rest_ms >= unit_ms {
            parts.push(format!("{} {name}", rest_ms / unit_ms));
        }
        rest_ms %= unit_ms;
    }
    if rest_ms > 0 {
        parts.push(span(rest_ms));
    }
    parts.join(" ")
}

/// A length of time that was measured. Its last digits would differ between runs of the same script.
pub fn rounded_span(ms: u64) -> String {
    span(rounded_ms(ms))
}

/// The reading of a timer that is running. It keeps its width by always having tenths, until it is long.
pub fn seconds(ms: i64) -> String {
    let ms = ms.max(0).unsigned_abs();
    if ms < 2 * MINUTE_MS - 50 {
        let tenths = (ms + 50) / 100;
        return format!("{}.{} s", tenths / 10, tenths % 10);
    }

    rough_span(ms)
}

/// Like [`rounded_span`], but within a hundredth of whole minutes it is those. A long lease has lost a moment by the time
/// it is read, and a late payment has gained one.
pub(crate) fn rough_span(ms: u64) -> String {
    let minutes_ms = nearest_ms(ms, MINUTE_MS);
    let is_near = minutes_ms.abs_diff(ms) <= (ms / 100).min(10_000);
    if is_near { span(minutes_ms) } else { rounded_span(ms) }
}

pub(crate) fn rounded_ms(ms: u64) -> u64 {
    match ms {
        ..1000 => ms,
        1000..10_000 => nearest_ms(ms, 100),
        _ => whole_seconds_ms(ms),
    }
}

pub(crate) fn whole_seconds_ms(ms: u64) -> u64 {
    nearest_ms(ms, 1000)
}

fn nearest_ms(ms: u64, unit_ms: u64) -> u64 {
    ms.saturating_add(unit_ms / 2) / unit_ms * unit_ms
}

pub(crate) fn clipped(text: &str, max_chars: usize) -> String {
    text.char_indices().nth(max_chars).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// A command of a user's program in one line, with its random tokens shortened.
pub(crate) fn traffic(text: &str) -> String {
    let is_random = |word: &str| word.len() >= 20 && word.chars().all(|c| c.is_ascii_hexdigit() || "-:".contains(c));
    // A setting in front of each statement would fill the line, and make all commands look alike.
    let has_setting = text.get(..10).is_some_and(|start| start.eq_ignore_ascii_case("set local "));
    let text = text.split_once("; ").filter(|_| has_setting).map_or(text, |(_, statement)| statement);
    let text = clipped(text, 2 * ENTRY_CHARS);
    let words = text.split_whitespace().map(|word| if is_random(word) { token(word) } else { word.to_owned() });
    clipped(&words.collect::<Vec<_>>().join(" "), ENTRY_CHARS)
}

pub(crate) fn traffic_reply(text: &str) -> String {
    clipped(&traffic(text), MAX_RESULT_CHARS)
}

/// The time of day in UTC, with tenths of a second: `02:00:03.6`.
pub fn time_of_day(time_ms: i64) -> String {
    let ms = time_ms.rem_euclid(86_400_000);
    format!("{:02}:{:02}:{:02}.{}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000 / 100)
}

pub(crate) fn token(text: &str) -> String {
    text.chars().take(4).collect()
}

/// The gist of the command `text`, with its values. Uses the strategy's short form if it fits this text: a variant may
/// send another one.
pub(crate) fn command(name: Option<CommandName>, text: &str, params: &[Param], short_commands: Commands) -> String {
    match short_commands
        .iter()
        .find(|(command_name, short_form)| Some(*command_name) == name && listing::abbreviates(short_form, text))
    {
        Some((_, short_form)) => statement(short_form, params),
        None => clipped(&statement(&listing::in_one_line(text), params), MAX_COMMAND_CHARS),
    }
}

/// The call of a learner's script, with its key and its arguments. The replica's card shows the script itself.
pub(crate) fn script_call(params: &[Param]) -> String {
    let values: Vec<String> = (1..=params.len()).map(|number| format!("${number}")).collect();
    statement(&format!("EVAL <your script> 1 {}", values.join(" ")), params)
}

/// A command with its values in the place of `$1`, or of a script's `KEYS[1]` and `ARGV[1]`.
pub(crate) fn statement(text: &str, params: &[Param]) -> String {
    let is_script = text.contains("redis.call(");
    let is_redis = params.first().and_then(redis_key).is_some();
    let quote = if is_redis && !is_script { "" } else { "'" };
    let key_count = (1..=params.len()).rfind(|number| text.contains(&format!("KEYS[{number}]"))).unwrap_or(0);
    let mut text = if is_script { format!("EVAL {text}") } else { text.to_owned() };
    // `$1` is also the beginning of `$10`.
    for (index, param) in params.iter().enumerate().rev() {
        let placeholder = match index.checked_sub(key_count) {
            _ if !is_script => format!("${}", index + 1),
            Some(argument) => format!("ARGV[{}]", argument + 1),
            None => format!("KEYS[{}]", index + 1),
        };
        let value = match param {
            Param::Key(_) | Param::Text(_) => format!("{quote}{}{quote}", text_of(param)),
            Param::Int(number) => number.to_string(),
            Param::Bool(flag) => flag.to_string(),
            Param::Null => "null".to_owned(),
            // The stage's clock is not the one that the store uses.
            Param::Time(_) | Param::WallClock => "<the replica’s time>".to_owned(),
        };
        text = text.replace(&placeholder, &value);
    }
    text
}

/// The name of a lock's key, without the prefix that keeps runs apart.
fn redis_key(param: &Param) -> Option<String> {
    match param {
        Param::Key(lock) => Some(format!("{}{lock}", Param::KEY)),
        Param::Text(text) => text.find(Param::KEY).map(|start| text[start..].to_owned()),
        _ => None,
    }
}

fn text_of(param: &Param) -> String {
    match (token_in(param), param) {
        (Some(random), _) => token(random),
        (None, Param::Text(text)) => redis_key(param).unwrap_or_else(|| text.clone()),
        (None, _) => redis_key(param).unwrap_or_default(),
    }
}

/// Wraps a command into two lines at most, and marks what is left out.
pub(crate) fn two_lines(text: &str) -> String {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let word: String = word.chars().take(MAX_LINE_CHARS).collect();
        let is_last = lines.len() == 2;
        match lines.last_mut() {
            Some(line) if line.is_empty() => *line = word,
            Some(line) if line.chars().count() + word.chars().count() < MAX_LINE_CHARS => *line += &format!(" {word}"),
            Some(line) if is_last => {
                *line += " …";
                break;
            }
            _ => lines.push(word),
        }
    }
    lines.join("\n")
}

/// Like [`reply`], but knows that a commit counts no rows.
pub(crate) fn reply_to(verb: MessageVerb, command: &str, answer: &Reply) -> Option<(String, MessageAnswer)> {
    if command.eq_ignore_ascii_case("commit") && matches!(answer, Reply::Rows { .. }) {
        return Some(("ok".to_owned(), MessageAnswer::Yes));
    }
    reply(verb, answer)
}

/// The text of a reply, and what it means. `None` for a timeout.
pub(crate) fn reply(verb: MessageVerb, reply: &Reply) -> Option<(String, MessageAnswer)> {
    let answer = |is_yes| if is_yes { MessageAnswer::Yes } else { MessageAnswer::No };
    Some(match reply {
        Reply::Redis(Param::Null) => ("nil".to_owned(), MessageAnswer::No),
        Reply::Redis(Param::Int(number)) => (number.to_string(), answer(*number != 0)),
        Reply::Redis(Param::Text(text)) if verb == MessageVerb::Look => {
            (format!("\"{}\"", token(text)), MessageAnswer::Yes)
        }
        Reply::Redis(Param::Text(text)) => (token(text), MessageAnswer::Yes),
        Reply::Redis(_) => ("…".to_owned(), MessageAnswer::Yes),
        Reply::Rows { affected, row } => match (verb, row.as_slice()) {
            (MessageVerb::Look, [Param::Text(state), Param::Int(version), ..]) if state.len() <= 8 => {
                (format!("{state}, {version}"), MessageAnswer::Yes)
            }
            (MessageVerb::Rescue, [_, Param::Text(state)]) => (state.clone(), MessageAnswer::Yes),
            (MessageVerb::Auxiliary(CommandName::Begin | CommandName::Rollback), _) => {
                ("ok".to_owned(), MessageAnswer::Yes)
            }
            (_, [Param::Bool(flag)]) => (flag.to_string(), answer(*flag)),
            _ if *affected == 1 => ("1 row".to_owned(), MessageAnswer::Yes),
            _ => (format!("{affected} rows"), answer(*affected > 0)),
        },
        Reply::Busy => ("busy".to_owned(), MessageAnswer::No),
        Reply::Refused { .. } => ("error".to_owned(), MessageAnswer::Error),
        Reply::NotSent => (NOT_SENT.to_owned(), MessageAnswer::Error),
        Reply::Adapter { line, .. } => adapter_reply(verb, line),
        Reply::Unknown => return None,
    })
}

fn adapter_reply(verb: MessageVerb, line: &str) -> (String, MessageAnswer) {
    let (call, yes, no) = match verb {
        MessageVerb::Acquire => (CommandName::Acquire, "got it", "busy"),
        MessageVerb::Release => (CommandName::Release, "released", "not mine"),
        _ => (CommandName::Renew, "held", "lost"),
    };
    let (text, answer) = match AdapterReply::parse(call.as_str(), line) {
        Ok(AdapterReply { success: Some(true), .. }) => (yes, MessageAnswer::Yes),
        Ok(AdapterReply { success: Some(false), .. }) => (no, MessageAnswer::No),
        Ok(AdapterReply { is_unsupported: true, .. }) => ("unsupported", MessageAnswer::Error),
        Ok(AdapterReply { is_error: false, .. }) => ("returned", MessageAnswer::Yes),
        Ok(_) | Err(_) => ("error", MessageAnswer::Error),
    };
    (text.to_owned(), answer)
}

#[cfg(test)]
mod tests {
    use domain::strategy::{pg_claim, pg_lease, redis_keys, redis_set_nx};

    use super::*;

    #[test]
    fn commands_keep_their_real_values() {
        let token = Param::Text("c0ffee99".repeat(5));
        let params = [Param::Text("run7:lock:settle-invoices".into()), token.clone(), Param::Int(3000)];
        let gist = |text| command(None, text, &params, redis_set_nx::INFO.short_commands);
        assert_eq!(gist(redis_keys::SET), "SET lock:settle-invoices c0ff NX PX 3000");
        assert_eq!(
            gist(redis_keys::DELETE_OWN),
            "EVAL if redis.call('GET', 'lock:settle-invoices') == 'c0ff' then \
             return redis.call('DEL', 'lock:settle-invoices') end return 0"
        );
        assert_eq!(script_call(&params), "EVAL <your script> 1 lock:settle-invoices c0ff 3000");
        assert!(gist(redis_keys::EXTEND_OWN).contains("'lock:settle-invoices', 3000)"));

        let params = [Param::Text("job".into()), token];
        let release = |text| command(Some(CommandName::Release), text, &params, pg_lease::INFO.short_commands);
        assert!(release(pg_lease::sql::RELEASE).ends_with("WHERE name = 'job' AND token = 'c0ff' …"));
        assert!(!release(pg_lease::sql::RELEASE_ANY).contains("c0ff"));
        let whole = statement(pg_lease::sql::RELEASE, &params);
        assert!(whole.contains("\n   and token = 'c0ff'::text\n") && !whole.contains('$'), "{whole}");

        let params = [Param::Null, Param::Null, Param::Null, Param::Null, Param::Int(7)];
        let claim = |text| command(Some(CommandName::Acquire), text, &params, pg_claim::INFO.short_commands);
        assert!(claim(pg_claim::sql::CLAIM).contains("WHERE … version = 7"));
        let unchecked = claim(pg_claim::sql::CLAIM_BY_ID);
        assert!(!unchecked.contains("version = 7") && unchecked.ends_with('…'), "{unchecked}");
    }

    #[test]
    fn times_and_amounts() {
        assert_eq!([-5, 2_951, 100_000, 149_900].map(seconds), ["0.0 s", "3.0 s", "100.0 s", "2 min 30 s"]);
        assert_eq!([597_000, 574_000, 174_000_000].map(seconds), ["10 min", "9 min 34 s", "2 days 20 min"]);
        assert_eq!([0, 250, 1250, 60_000, 62_000].map(span), ["0 s", "250 ms", "1.25 s", "1 min", "62 s"]);
        assert_eq!([100_000, 301_000, 9_000_000].map(span), ["100 s", "5 min 1 s", "2 h 30 min"]);
        assert_eq!([86_400_000, 180_000_000].map(span), ["1 day", "2 days 2 h"]);
        assert_eq!([519, 2_951, 599_998].map(rounded_span), ["519 ms", "3 s", "10 min"]);
        assert_eq!([7_203_650, -1000].map(time_of_day), ["02:00:03.6", "23:59:59.0"]);
        assert_eq!([0, AMOUNT, 1_002_003].map(euros), ["€0", "€48,200", "€1,002,003"]);
    }
}
