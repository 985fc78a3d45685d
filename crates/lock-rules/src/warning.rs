//! Finds what deserves a look, although it breaks no promise. A library may log an error that it has handled, and a
//! request timeout that suits a real lease may be too long for the short one of the test.

use std::collections::BTreeSet;

use domain::ids::Endpoint;

use crate::acquisition::{self, LockAcquisition};
use crate::transcript::{FaultKind, OutputLine, Transcript};

/// How many lines of a traceback are shown.
const MAX_SHOWN_LINES: usize = 8;
const PYTHON_TRACEBACK_HEADER: &str = "Traceback (most recent call last)";
/// What Python prints between an error and the one that it has led to.
const PYTHON_CHAIN_MARKERS: [&str; 2] =
    ["During handling of the above exception", "The above exception was the direct cause"];
const JAVA_CAUSE_PREFIX: &str = "Caused by: ";

/// Warnings with the same topic are reported once.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WarningTopic {
    /// A free lock was not granted while most nodes were healthy.
    SilentMinority,
    Traceback {
        error: String,
    },
}

#[derive(Clone, Debug)]
pub struct LockWarning {
    pub topic: WarningTopic,
    pub sentence: String,
    pub lines: Vec<String>,
    /// The event that shows it.
    pub seq: u64,
}

impl WarningTopic {
    /// The name in reports.
    pub fn name(&self) -> &'static str {
        match self {
            WarningTopic::SilentMinority => "silent-minority",
            WarningTopic::Traceback { .. } => "traceback",
        }
    }
}

pub fn all(transcript: &Transcript) -> Vec<LockWarning> {
    let mut warnings = Vec::from_iter(silent_minority_warning(transcript));
    let replicas: BTreeSet<&String> = transcript.output.iter().map(|line| &line.replica).collect();
    for replica in replicas {
        // After the last step, the stores may stop before the adapters do.
        let is_replicas_output =
            |line: &&OutputLine| line.replica == *replica && line.at_us <= transcript.end_us && !line.text.is_empty();
        let lines: Vec<&OutputLine> = transcript.output.iter().filter(is_replicas_output).collect();
        // Every language indents the frames of a traceback.
        let blocks: Vec<&[&OutputLine]> =
            lines.chunk_by(|_, next| next.text.starts_with(char::is_whitespace)).collect();
        for (index, block) in blocks.iter().enumerate() {
            if !is_cause_of_another(&blocks[index..]) {
                warnings.extend(traceback_warning(block, blocks.get(index + 1).map(|next| next[0])));
            }
        }
    }
    warnings
}

/// Whether the first block belongs to a chain of errors, of which only the outermost gets a warning.
fn is_cause_of_another(blocks: &[&[&OutputLine]]) -> bool {
    let block_starts_with =
        |index: usize, text: &str| blocks.get(index).is_some_and(|block| block[0].text.starts_with(text));
    block_starts_with(0, JAVA_CAUSE_PREFIX) || PYTHON_CHAIN_MARKERS.iter().any(|marker| block_starts_with(2, marker))
}

/// `block` is a line with the indented ones below it. Python names the error only in the `next` line.
fn traceback_warning(block: &[&OutputLine], next: Option<&OutputLine>) -> Option<LockWarning> {
    let first = block[0];
    let mut lines: Vec<String> = block.iter().map(|line| line.text.clone()).collect();
    let error = if lines.iter().any(|line| line.contains(PYTHON_TRACEBACK_HEADER)) {
        lines.extend(next.map(|line| line.text.clone()));
        lines.drain(..lines.len().saturating_sub(MAX_SHOWN_LINES));
        next.unwrap_or(first)
    } else if lines.iter().any(|line| is_part_of_stack(line)) {
        lines.truncate(MAX_SHOWN_LINES);
        first
    } else {
        return None;
    };
    // Details, times and addresses differ from run to run.
    let text = error.text.replace(|letter: char| letter.is_ascii_digit(), "");
    Some(LockWarning {
        topic: WarningTopic::Traceback { error: text.split(": ").next().unwrap_or_default().to_owned() },
        sentence: format!(
            "{}'s adapter wrote a traceback. Check whether a thread or task has ended with it.",
            first.replica
        ),
        lines,
        seq: first.seq,
    })
}

/// Knows the forms of Java, Node.js, .NET, Ruby, Go and Rust.
fn is_part_of_stack(line: &str) -> bool {
    let is_indented = line.starts_with(char::is_whitespace);
    match line.trim_start().split_once(' ') {
        Some(("at", place)) => is_indented && place.contains(['(', '/']),
        Some(("from", place)) => is_indented && place.contains(":in "),
        Some(("goroutine", state)) => state.ends_with("]:"),
        Some(("thread", rest)) => rest.contains(" panicked at "),
        _ => false,
    }
}

/// Warns if a free lock was not granted while a minority of the Redis nodes was cut off. One refusal may be bad luck.
/// An acquire that is stuck for two leases leaves no room for a second one, and counts alone.
fn silent_minority_warning(transcript: &Transcript) -> Option<LockWarning> {
    if !transcript.stores.contains(&Endpoint::Redis(2)) {
        return None;
    }
    let acquisitions = acquisition::all(transcript);
    let took_us = |acquisition: &LockAcquisition| {
        transcript.finished_us(acquisition.acquire).min(transcript.end_us).saturating_sub(acquisition.acquire.sent_us)
    };
    let is_stuck = |acquisition: &LockAcquisition| took_us(acquisition) >= 2 * acquisition.lease_us;
    let mut failed = Vec::new();
    for acquisition in &acquisitions {
        let is_refused = acquisition.acquire.answer.is_some() && acquisition.grant().is_none();
        if (is_refused || is_stuck(acquisition))
            && has_healthy_majority(acquisition)
            && is_free_for(acquisition, &acquisitions)
        {
            failed.push(acquisition);
        }
    }
    let first = failed.first()?;
    if failed.len() == 1 && !is_stuck(first) {
        return None;
    }
    let line = |acquisition: &&LockAcquisition| {
        let answer = acquisition.acquire.answer.as_ref().map_or("no answer", |answer| &answer.line);
        format!("{} acquire: {answer}  (after {} ms)", acquisition.replica(), took_us(acquisition) / 1000)
    };
    Some(LockWarning {
        topic: WarningTopic::SilentMinority,
        sentence: format!(
            "{} did not get the free lock while a minority of the nodes was silent, although the others were healthy. \
             A request timeout that is too long for the lease of {} ms also causes this.",
            first.replica(),
            first.lease_us / 1000
        ),
        lines: failed.iter().take(MAX_SHOWN_LINES).map(line).collect(),
        seq: first.acquire.seq,
    })
}

/// Whether the acquire met a cut of fewer than half of the nodes, and nothing else.
fn has_healthy_majority(acquisition: &LockAcquisition) -> bool {
    let transcript = acquisition.transcript;
    let finished_us = transcript.finished_us(acquisition.acquire);
    let faults = transcript.link_faults_of(acquisition.replica(), acquisition.acquire.sent_us, finished_us);
    let silent: BTreeSet<Endpoint> = faults.iter().map(|fault| fault.endpoint).collect();
    (1..=usize::from(Endpoint::REDIS_NODES) / 2).contains(&silent.len())
        && transcript.had_only_fault(acquisition.replica(), FaultKind::Cut, finished_us)
}

fn is_free_for(acquisition: &LockAcquisition, acquisitions: &[LockAcquisition]) -> bool {
    let call = acquisition.acquire;
    let mut rivals = acquisitions.iter().filter(|other| other.acquire.process != call.process);
    rivals.all(|rival| rival.end.must_be_free_us() <= call.sent_us || rival.acquire.sent_us > call.end_us())
}
