//! Chooses the store requests that `--thorough` fails and stalls. A request is recognised by its pattern, because
//! polls and heartbeats give it another position on its link each time.

use std::collections::BTreeSet;

use domain::ids::Endpoint;

/// The most distinct requests that are struck in each of a start, a tick and a takeover.
pub const MAX_REQUESTS_PER_PHASE: usize = 8;

/// A request without its times, ids and values.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestPattern {
    pub store: Endpoint,
    pub text: String,
    /// Equal writes before and after the job are two requests, such as one that claims a tick and one that finishes it.
    pub is_after_job: bool,
}

impl RequestPattern {
    /// `text` is the request as the link of `replica` has decoded it.
    pub fn of(store: Endpoint, replica: &str, text: &str) -> RequestPattern {
        let text =
            if store == Endpoint::Postgres { sql_pattern(text, replica) } else { redis_command_pattern(text, replica) };
        RequestPattern { store, text, is_after_job: false }
    }

    /// A script is the same request whether it is sent as its text or as its hash. `hash` tells long scripts apart that
    /// begin alike, and is left out for a short one, which may have its values built in.
    pub fn of_script(store: Endpoint, replica: &str, hash: &str, source: &str) -> RequestPattern {
        let hash = if source.ends_with('…') { hash } else { "" };
        RequestPattern { store, text: format!("EVAL {}{hash}", without_ids(source, replica)), is_after_job: false }
    }

    /// Whether this runs a script that the links have never seen, so that Redis only answers NOSCRIPT.
    pub fn is_unknown_script(&self) -> bool {
        self.text.to_ascii_uppercase().starts_with("EVALSHA ")
    }
}

/// Whether a request only sets up or tests a connection, or frames a transaction.
pub fn is_housekeeping(store: Endpoint, text: &str) -> bool {
    match store {
        Endpoint::Postgres => text.split(';').all(|statement| {
            let is_ping = ["-- ping", "select 1"].iter().any(|ping| ping.eq_ignore_ascii_case(statement.trim()));
            let housekeeping_words = "(connect) (prepare) (ping) begin commit deallocate rollback set show start";
            is_ping || statement.trim().is_empty() || begins_with_any(statement, housekeeping_words)
        }),
        Endpoint::Redis(_) => {
            begins_with_any(text, "auth client command exec hello info multi ping quit script select")
        }
        _ => false,
    }
}

/// Whether this is a Redis write that succeeds for every sender, such as a heartbeat, and so takes no lock. In
/// Postgres, any write may lock its row.
pub fn is_unconditional_write(store: Endpoint, text: &str) -> bool {
    let is_simple_write = begins_with_any(text, "set setex psetex mset hset hmset zadd expire pexpire publish");
    let has_condition = text.split(' ').skip(2).any(|word| begins_with_any(word, "nx get ifeq"));
    matches!(store, Endpoint::Redis(_)) && is_simple_write && !has_condition
}

/// Whether a text begins with one of the words in `space_separated_words`.
pub(crate) fn begins_with_any(text: &str, space_separated_words: &str) -> bool {
    text.split_whitespace()
        .next()
        .is_some_and(|first| space_separated_words.split(' ').any(|name| name.eq_ignore_ascii_case(first)))
}

/// The statements without their parameters, string literals and ids. Parameters follow a statement as a comment.
fn sql_pattern(text: &str, replica: &str) -> String {
    // A statement may end with a semicolon of its own.
    let text = text.replace("; -- ", " -- ");
    let statements = text.split("; ").map(|statement| {
        let code = statement.rsplit_once(" -- ").map_or(statement, |(code, _)| code);
        let parts_outside_quotes: Vec<&str> = code.split('\'').step_by(2).collect();
        without_ids(&parts_outside_quotes.join("?"), replica)
    });
    statements.collect::<Vec<_>>().join("; ")
}

/// A command is known by its key, and a script by its hash or its text.
fn redis_command_pattern(text: &str, replica: &str) -> String {
    let head = text.split(' ').take(2).collect::<Vec<_>>().join(" ");
    match text.split(' ').next().unwrap_or_default().to_ascii_uppercase().as_str() {
        "EVALSHA" | "EVALSHA_RO" => head,
        "EVAL" | "EVAL_RO" => without_ids(text, replica),
        _ => without_ids(&head, replica),
    }
}

/// Replaces the replica's name, and each word with a digit that is not the name of a function.
fn without_ids(text: &str, replica: &str) -> String {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '-' && c != '_';
    let pieces = text.split_inclusive(is_separator).flat_map(|piece| {
        let word = piece.trim_end_matches(is_separator);
        let is_function = piece.ends_with('(') && word.starts_with(char::is_alphabetic);
        let is_id = word == replica || (word.contains(|c: char| c.is_ascii_digit()) && !is_function);
        [if is_id { "?" } else { word }, &piece[word.len()..]]
    });
    pieces.collect()
}

/// A distinct request that a phase sends when no request is disturbed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedRequest {
    pub pattern: RequestPattern,
    pub may_write: bool,
    senders: BTreeSet<String>,
}

impl ObservedRequest {
    /// Whose request to strike, in turn. `None` means whoever sends it, because the next tick may have another winner.
    pub fn targets(&self) -> Vec<Option<&str>> {
        match self.senders.len() {
            1 => vec![None],
            _ => self.senders.iter().map(|name| Some(name.as_str())).collect(),
        }
    }
}

/// The distinct requests of one phase, in the order of their first appearance.
#[derive(Debug, Default)]
pub struct BaselineRequests(Vec<ObservedRequest>);

impl BaselineRequests {
    pub fn add(&mut self, pattern: RequestPattern, replica: &str, may_write: bool) {
        match self.0.iter_mut().find(|observed| observed.pattern == pattern) {
            Some(observed) => _ = observed.senders.insert(replica.to_owned()),
            None => self.0.push(ObservedRequest { pattern, may_write, senders: [replica.to_owned()].into() }),
        }
    }

    pub fn into_patterns(self) -> impl Iterator<Item = RequestPattern> {
        self.0.into_iter().map(|observed| observed.pattern)
    }

    /// Returns the requests to strike, and how many are over the cap. Writes go first.
    pub fn choose(&self, excluded: &BTreeSet<RequestPattern>) -> (Vec<ObservedRequest>, usize) {
        let mut chosen = self.0.clone();
        chosen.retain(|observed| !excluded.contains(&observed.pattern));
        chosen.sort_by_key(|observed| !observed.may_write);
        let over_cap = chosen.len().saturating_sub(MAX_REQUESTS_PER_PHASE);
        chosen.truncate(MAX_REQUESTS_PER_PHASE);
        (chosen, over_cap)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REDIS: Endpoint = Endpoint::Redis(1);

    #[test]
    fn a_pattern_keeps_only_what_stays_the_same() {
        for (store, text, pattern) in [
            (REDIS, "SET claimed:1700000000 A NX EX 60", "SET claimed:?"),
            (REDIS, "GET größe:A:abcd-12ef", "GET größe:?:?"),
            (REDIS, "evalsha 9f2c 1 lock A", "evalsha 9f2c"),
            (REDIS, "EVAL return redis.call('del', KEYS[1]) 1 A", "EVAL return redis.call('del', KEYS[?]) ? ?"),
            (Endpoint::Postgres, "BEGIN; update l set by = $1 -- pod; COMMIT", "BEGIN; update l set by = $?; COMMIT"),
            (Endpoint::Postgres, "SELECT defer_job_v2($1); -- pod", "SELECT defer_job_v2($?)"),
            (Endpoint::Postgres, "insert into t values (17, 'pod')", "insert into t values (?, ?)"),
        ] {
            assert_eq!(RequestPattern::of(store, "A", text).text, pattern);
        }
    }

    #[test]
    fn writes_are_chosen_before_reads_and_each_sender_gets_a_strike() {
        let pattern = |text: &str| RequestPattern::of(REDIS, "A", text);
        let mut baseline = BaselineRequests::default();
        for key in ('a'..='z').take(MAX_REQUESTS_PER_PHASE + 1) {
            baseline.add(pattern(&format!("GET {key}")), "A", false);
        }
        baseline.add(pattern("SET lock:1"), "A", true);
        baseline.add(pattern("SET lock:2"), "B", true);
        let (chosen, over_cap) = baseline.choose(&[pattern("GET a")].into());
        assert_eq!((chosen.len(), over_cap), (MAX_REQUESTS_PER_PHASE, 1));
        assert_eq!(chosen[0].targets(), [Some("A"), Some("B")]);
        assert_eq!((chosen[1].pattern.text.as_str(), chosen[1].targets()), ("GET b", vec![None]));
    }
}
