//! Shows the requests and answers that led to a breach, in a few short lines.

use domain::action::Direction;

use crate::judge::{Breach, LockSymptom};
use crate::transcript::{FaultKind, InjectedFault, LockCall, NEVER, StoreMessage, Transcript};

/// A longer excerpt loses its middle, except for the faults and the request that is to blame.
const MAX_LINES: usize = 16;
/// How many decisive lines are kept from the middle.
const MAX_DECISIVE_LINES: usize = 8;
const MAX_WORD_CHARS: usize = 28;
const MAX_WORDS_PER_REQUEST: usize = 8;
/// A silence of this length is shown, because a lease may have ended in it.
const LONG_SILENCE_US: u64 = 1_000_000;
/// The commands with which a client opens or tests a connection.
const HANDSHAKE_COMMANDS: &[&str] = &["AUTH", "CLIENT", "HELLO", "INFO", "PING", "(ping)"];

struct ExcerptLine {
    at_us: u64,
    /// For a request, the line without the parts that vary between repetitions.
    repeat_key: Option<String>,
    text: String,
    repeat_count: usize,
    /// Whether the line shows a fault or the request that is to blame.
    is_decisive: bool,
}

impl Breach {
    /// The requests and answers that led to the breach, one per line, in the order in which the store saw them.
    pub fn excerpt(&self, transcript: &Transcript) -> Vec<String> {
        let struck_us = |injected: &InjectedFault| {
            injected.message.map_or(injected.at_us, |index| transcript.messages[index].at_us)
        };
        let from_us = self.faults(transcript).map(struck_us).fold(self.from_us, u64::min);
        let mut lines = self.request_lines(transcript, from_us);
        lines.extend(answer_lines(self, transcript).map(ExcerptLine::event));
        lines.extend(
            fault_lines(transcript).map(|fault| ExcerptLine { is_decisive: true, ..ExcerptLine::event(fault) }),
        );
        lines.retain(|line| (from_us..=self.at_us).contains(&line.at_us));
        lines.sort_by_key(|line| line.at_us);
        note_silences(&mut lines);
        let mut texts = Vec::from_iter(self.earlier_fault(transcript));
        texts.extend(omit_middle_lines(fold_repeated_requests(lines)));
        if transcript.omits_messages {
            texts.push("(The run had too many requests for its log, so some may be missing.)".to_owned());
        }
        texts
    }

    fn request_lines(&self, transcript: &Transcript, from_us: u64) -> Vec<ExcerptLine> {
        // If the breach is a wait, a reply that came after it would hide what it waited for.
        let is_wait = matches!(
            self.symptom,
            LockSymptom::WaitsInStore
                | LockSymptom::ExceedsWaitLimit
                | LockSymptom::Hangs
                | LockSymptom::SilentDuringFault
        );
        let struck_seqs: Vec<u64> =
            self.faults(transcript).filter_map(|injected| Some(transcript.messages[injected.message?].seq)).collect();
        let mut lines = Vec::new();
        for message in transcript.messages_between(from_us, self.at_us) {
            let is_decisive = struck_seqs.contains(&message.seq) || message.seq == self.blamed_seq;
            let is_related = message.held.is_some()
                || transcript.call_of(message).is_some_and(|call| self.is_relevant_call(call))
                || !transcript.is_for_other_lock(message, &self.lock);
            if is_decisive || (is_related && !message.is_command(HANDSHAKE_COMMANDS)) {
                let until_us = if is_wait || message.held == Some(Direction::Request) { self.at_us } else { NEVER };
                lines.push(ExcerptLine { is_decisive, ..request_line(message, until_us) });
            }
        }
        lines
    }

    /// If no fault is near the breach, an older one may have left something behind.
    fn earlier_fault(&self, transcript: &Transcript) -> Option<String> {
        if self.faults(transcript).next().is_some() {
            return None;
        }
        let injected = transcript.injected_faults.iter().rfind(|injected| injected.at_us < self.from_us)?;
        Some(format!(
            "({:.1} s earlier, {})",
            (self.from_us - injected.at_us) as f64 / 1e6,
            injected.describe(transcript)
        ))
    }

    /// Whether the excerpt shows `call`. Every call of the blamed process counts, because it may have mixed its lock
    /// names up.
    fn is_relevant_call(&self, call: &LockCall) -> bool {
        call.lock == self.lock || call.replica == self.replica
    }
}

impl ExcerptLine {
    fn event((at_us, text): (u64, String)) -> ExcerptLine {
        ExcerptLine { at_us, repeat_key: None, text, repeat_count: 1, is_decisive: false }
    }

    fn into_text(self) -> String {
        if self.repeat_count > 1 { format!("{}  ({} times)", self.text, self.repeat_count) } else { self.text }
    }
}

fn omit_middle_lines(lines: Vec<ExcerptLine>) -> Vec<String> {
    if lines.len() <= MAX_LINES {
        return lines.into_iter().map(ExcerptLine::into_text).collect();
    }
    let middle = MAX_LINES / 2 - 1..lines.len() - MAX_LINES / 2;
    let decisive: Vec<usize> =
        middle.clone().rev().filter(|index| lines[*index].is_decisive).take(MAX_DECISIVE_LINES).collect();
    let is_kept = |index: usize| !middle.contains(&index) || decisive.contains(&index);
    let mut texts = Vec::new();
    for (index, line) in lines.into_iter().enumerate() {
        if is_kept(index) {
            texts.push(line.into_text());
        } else if is_kept(index - 1) {
            texts.push("…".to_owned());
        }
    }
    texts
}

fn note_silences(lines: &mut [ExcerptLine]) {
    for index in 1..lines.len() {
        let silence_us = lines[index].at_us - lines[index - 1].at_us;
        if silence_us >= LONG_SILENCE_US {
            lines[index].text += &format!("  ({:.1} s later)", silence_us as f64 / 1e6);
        }
    }
}

/// Shows a request once between two events, also if loops of several requests or replicas interleave.
fn fold_repeated_requests(lines: Vec<ExcerptLine>) -> Vec<ExcerptLine> {
    let mut shown: Vec<ExcerptLine> = Vec::new();
    for line in lines {
        let mut recent = shown.iter_mut().rev().take(MAX_LINES).take_while(|earlier| earlier.repeat_key.is_some());
        match recent.find(|earlier| earlier.repeat_key == line.repeat_key) {
            Some(earlier) => {
                earlier.repeat_count += 1;
                earlier.is_decisive |= line.is_decisive;
            }
            None => shown.push(line),
        }
    }
    shown
}

/// The answers and the reports of a loss.
fn answer_lines(breach: &Breach, transcript: &Transcript) -> impl Iterator<Item = (u64, String)> {
    let lock_name_suffix =
        move |call: &LockCall| if transcript.has_several_locks() { format!(" {}", call.lock) } else { String::new() };
    let answers = transcript.calls.iter().filter(|call| breach.is_relevant_call(call)).filter_map(move |call| {
        let answer = call.answer.as_ref()?;
        let took_ms = (answer.at_us - call.sent_us) / 1000;
        let waited = match call.request.wait_ms() {
            0 => String::new(),
            wait_ms => format!("  (after {took_ms} of {wait_ms} ms)"),
        };
        Some((
            answer.at_us,
            format!("{} {}{}: {}{waited}", call.replica, call.request.name(), lock_name_suffix(call), answer.line),
        ))
    });
    let losses = transcript.losses.iter().map(move |loss| {
        let call = &transcript.calls[loss.acquire];
        (loss.at_us, format!("{} reports: lost{}", call.replica, lock_name_suffix(call)))
    });
    answers.chain(losses)
}

/// The faults that no request shows.
fn fault_lines(transcript: &Transcript) -> impl Iterator<Item = (u64, String)> {
    let deaths = transcript.processes.iter().filter_map(|process| {
        Some((process.death?.at_us, format!("{} dies", transcript.calls[*process.calls.first()?].replica)))
    });
    let faults = transcript.injected_faults.iter().filter_map(|injected| {
        let text = match injected.kind {
            FaultKind::Cut => format!("{} is cut off", injected.replica),
            FaultKind::SlowLink => format!("{}'s link becomes slow", injected.replica),
            FaultKind::Reset => format!("{} loses its connection", injected.replica),
            FaultKind::Cancel => format!("{} cancels its call", injected.replica),
            FaultKind::ScriptsForgotten => "Redis forgets its scripts".to_owned(),
            FaultKind::Kill | FaultKind::LateRequest | FaultKind::SlowReply | FaultKind::ErrorReply => return None,
        };
        Some((injected.at_us, text))
    });
    deaths.chain(faults)
}

/// Shows the reply only if it had come by `until_us`.
fn request_line(message: &StoreMessage, until_us: u64) -> ExcerptLine {
    let reply = message.reply.as_ref().filter(|(at_us, _)| *at_us <= until_us);
    let (replied_us, reply) = reply.map_or((message.at_us, "no reply"), |(at_us, text)| (*at_us, text));
    let (at_us, note) = match message.held {
        Some(Direction::Request) => (replied_us, "  (held back)"),
        Some(Direction::Reply) => (message.at_us, "  (reply held back)"),
        None => (message.at_us, ""),
    };
    // 0 and 1 are outcomes. Other numbers are times or versions, which change with each poll.
    let outcome: Vec<&str> = reply
        .split(' ')
        .filter(|word| matches!(*word, "0" | "1") || !word.bytes().any(|byte| byte.is_ascii_digit()))
        .collect();
    ExcerptLine {
        at_us,
        repeat_key: Some(format!("{} {:?} {outcome:?}{note}", message.replica, message.request_pattern())),
        text: format!("{}   {} → {}{note}", message.replica, shorten_request(&message.text), shorten_request(reply)),
        repeat_count: 1,
        is_decisive: false,
    }
}

/// Shortens long words, and leaves out the middle of a statement. A script is shown as the commands that it calls.
fn shorten_request(text: &str) -> String {
    let mut words: Vec<String> = text.split(' ').map(shorten_word).collect();
    if words.len() > MAX_WORDS_PER_REQUEST {
        let calls: Vec<&str> = text.split("call(").skip(1).filter_map(|call| call.split(['\'', '"']).nth(1)).collect();
        let (kept, gap) = if calls.is_empty() {
            (MAX_WORDS_PER_REQUEST / 2, "…".to_owned())
        } else {
            (1, format!("[{}] …", calls.join(", ")))
        };
        words.splice(kept..words.len() - MAX_WORDS_PER_REQUEST / 2, [gap]);
    }
    words.join(" ")
}

/// Tokens differ at their start, and paths and keys at their end. The functions of Postgres differ in the middle.
fn shorten_word(word: &str) -> String {
    let length = word.chars().count();
    let is_function = word.starts_with("pg_") && length <= 3 * MAX_WORD_CHARS;
    if length <= MAX_WORD_CHARS || is_function {
        return word.to_owned();
    }
    let tail_chars = if word.contains(['/', ':']) { MAX_WORD_CHARS - 9 } else { 0 };
    word.chars().take(8).chain(['…']).chain(word.chars().skip(length - tail_chars)).collect()
}
