//! Finds a lock whose owner has a name that works only in the test, or only in pods. The replicas of a test share a host
//! name and differ in their process ids, and with pods it is the other way round.
//!
//! ```text
//! A (pid 4711): SET lock 4711 NX       B (pid 4712): SET lock 4712 NX       only the process id tells them apart
//! A (pid 4711): SET lock 4711-f3 NX    B (pid 4712): SET lock 4712-9c NX    no finding
//! ```

use std::collections::{BTreeMap, BTreeSet};

use domain::application::AppProblem;

use crate::history::{ClaimReply, History, StoreRequest};
use crate::requests::{RequestPattern, begins_with_any};
use crate::ticks;

const PID_MARK: &str = "\0";

const HOST_NAME_NOTE: &str = "The replicas own their lock under the host name, which they share in this test. That can \
    explain this result, and would not happen in pods. A random value for each process works in both.";

/// The process ids that each replica has had.
pub type ProcessIds = BTreeMap<String, BTreeSet<u32>>;

/// What to log about the owner of the application's lock, if anything.
pub fn problem(history: &History, pids: &ProcessIds, host_name: &str) -> Option<(AppProblem, String)> {
    let no_pids = BTreeSet::new();
    let mut first_senders: BTreeMap<String, &StoreRequest> = BTreeMap::new();
    let mut host_problem = None;

    for request in claims(history) {
        let own_pids = pids.get(&request.replica).unwrap_or(&no_pids);
        let shape = without_pids(&without_times(&request.text), own_pids);
        let (has_pid, has_host_name) = (shape.contains(PID_MARK), has_word(&request.text, host_name));
        let first = *first_senders.entry(shape).or_insert(request);
        if first.replica == request.replica {
            continue;
        }

        match (has_pid, has_host_name) {
            (true, false) => return Some(process_id_problem(history, request, pids)),
            (false, true) => host_problem = Some((AppProblem::OwnerIsHostName, HOST_NAME_NOTE.to_owned())),
            _ => {}
        }
    }
    host_problem
}

/// The requests that may take a lock: scripts, claims of rows, and those of a kind that the store has refused.
fn claims(history: &History) -> impl Iterator<Item = &StoreRequest> {
    let refusals = history.requests.iter().filter(|request| request.claim_reply() == Some(ClaimReply::Refused));
    let contested: BTreeSet<RequestPattern> = refusals.map(StoreRequest::pattern).collect();

    history.requests.iter().filter(move |request| {
        begins_with_any(&request.text, "eval evalsha")
            || request.text.to_ascii_lowercase().contains("skip locked")
            || contested.contains(&request.pattern())
    })
}

fn process_id_problem(history: &History, claim: &StoreRequest, pids: &ProcessIds) -> (AppProblem, String) {
    let all_pids: BTreeSet<u32> = pids.values().flatten().copied().collect();
    let has_pid = |text: &str| without_pids(text, &all_pids).contains(PID_MARK);
    let pattern = claim.pattern();
    let reads_owner = |request: &StoreRequest| {
        request.reply.as_deref().is_some_and(has_pid) || (has_pid(&request.text) && request.pattern() != pattern)
    };

    let sql = claim.text.to_ascii_lowercase();
    let is_plain_insert = sql.contains("insert ") && !sql.contains("where");
    let only_writes_owner = claim.claims_key() || is_plain_insert || sql.contains("skip locked");
    if only_writes_owner && !history.requests.iter().any(reads_owner) {
        let text = "The lock's owner is the process id, which all pods share. That does no harm as long as nothing \
                    compares it.";
        return (AppProblem::UnreadOwnerIsProcessId, text.to_owned());
    }

    let text = format!(
        "The lock's owner is just the process id: {}. It differs in this test, but in pods every process has the same \
         id, so each would take the other's lock for its own. Let each process generate a random owner when it starts.",
        claim.in_words()
    );
    (AppProblem::OwnerIsProcessId, text)
}

/// Splits a text into its words and the single characters between them.
fn pieces(text: &str, is_in_word: fn(char) -> bool) -> impl Iterator<Item = &str> {
    text.split_inclusive(move |c| !is_in_word(c)).flat_map(move |piece| {
        let word = piece.trim_end_matches(|c| !is_in_word(c));
        [word, &piece[word.len()..]]
    })
}

fn without_pids(text: &str, pids: &BTreeSet<u32>) -> String {
    let is_pid = |word: &str| word.parse().is_ok_and(|number| pids.contains(&number));
    pieces(text, char::is_alphanumeric).map(|word| if is_pid(word) { PID_MARK } else { word }).collect()
}

/// Two replicas send slightly different times for the same claim.
fn without_times(text: &str) -> String {
    let is_time = |word: &str| {
        let is_time_of_day = word.starts_with(|c: char| c.is_ascii_digit()) && word.matches(':').count() >= 2;
        is_time_of_day || ticks::parse_slot(word).is_ok()
    };
    let words = pieces(text, |c| c.is_ascii_digit() || ".:-+T".contains(c));
    words.filter(|word| !is_time(word.trim_start_matches([':', '-']))).collect()
}

fn has_word(text: &str, name: &str) -> bool {
    let is_at_edge = |neighbour: Option<char>| neighbour.is_none_or(|c| !c.is_alphanumeric() && c != '_');
    let is_whole = |(start, _)| {
        is_at_edge(text[..start].chars().next_back()) && is_at_edge(text[start + name.len()..].chars().next())
    };
    !name.is_empty() && text.match_indices(name).any(is_whole)
}
