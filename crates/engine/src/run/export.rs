//! Exports and imports a run as one JSON file with its scenario, event log and verdict. Imported files are untrusted,
//! so the log must be complete and within size limits, and the verdict is recomputed.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::catalog::MAX_SCHEDULES;
use domain::event::{Event, Kind};
use domain::format::{self, NewerFormat};
use domain::judge::{Judge, Verdict};
use domain::setup::Setup;
use scenario::Scenario;
use serde::{Deserialize, Serialize};

use super::export_sizes::PartSizes;
use super::log::RunId;
use crate::text::{JsonError, from_json};

/// The field `format` is this text, followed by the format version.
const FORMAT_PREFIX: &str = "aegis-run/";

/// The highest event timestamp that an import accepts, in microseconds (more than a century).
const MAX_TIMESTAMP_US: u64 = 1 << 52;
/// The latest start time of an imported run, in Unix milliseconds: the end of the year 9999.
const MAX_START_TIME_MS: i64 = 253_402_300_799_000;

/// The maximum number of events in an imported run. The lab's longest run, fifty waiters under Redlock, has about
/// 70,000, and more if the waiters poll for longer.
const MAX_EVENTS: usize = 250_000;
/// The maximum number of attempts in an imported run. Real runs stay below this limit.
const MAX_ATTEMPTS: usize = 20_000;
/// An application's run may be this many times as large, because each item of each tick is an attempt.
const APPLICATION_SCALE: usize = 5;
/// Longest allowed name or title, in characters.
const MAX_TEXT_CHARS: usize = 200;

/// The contents of an exported run file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Export {
    /// Such as `aegis-run/9`.
    pub format: String,
    /// The scenario that was run. For a live session, it is reconstructed from the log.
    pub scenario: Scenario,
    /// The complete log.
    pub events: Vec<Arc<Event>>,
    pub verdict: Verdict,
}

/// Why a file cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    #[error("the file is not an exported run, because {0}. Export the run from its page, or with `aegis run --record`")]
    Shape(#[from] JsonError),
    #[error("the file is not an exported run, because its `format` is not {FORMAT_PREFIX} and a number")]
    Format,
    #[error(transparent)]
    Newer(#[from] NewerFormat),
    #[error("the event log of this run is invalid: {0}")]
    Log(&'static str),
}

impl Export {
    pub fn new(scenario: Scenario, events: Vec<Arc<Event>>) -> Export {
        let verdict = judged(&events);
        Export { format: format!("{FORMAT_PREFIX}{}", format::VERSION), scenario, events, verdict }
    }

    pub fn to_json(&self) -> Result<String, serde_json::Error> {
        serde_json::to_string(self)
    }

    /// Parses and validates an exported run, and recomputes its verdict.
    pub fn read(json: &[u8]) -> Result<Export, ImportError> {
        let parsed =
            from_json(json).and_then(|sizes: PartSizes| (!sizes.is_too_large()).then(|| from_json(json)).transpose());
        let mut export: Export = match parsed {
            Ok(Some(export)) => export,
            Ok(None) => return Err(ImportError::Log("a part of it is larger than any that the lab writes")),
            Err(error) => {
                // A newer file may have other fields, so its version explains more than they do.
                if let Ok(Header { format }) = from_json(json) {
                    version_of(&format)?;
                }
                return Err(error.into());
            }
        };
        export.version()?;

        if export.events.iter().zip(1..).any(|(event, seq)| event.seq != seq) {
            return Err(ImportError::Log("its event numbers have gaps"));
        }
        if !export.events.first().is_some_and(|event| matches!(event.kind, Kind::Began { .. })) {
            return Err(ImportError::Log("the first event is not `began`"));
        }
        if !export.events.last().is_some_and(|event| matches!(event.kind, Kind::Ended { .. })) {
            return Err(ImportError::Log("the last event is not `ended`"));
        }
        let is_out_of_range = |event: &Arc<Event>| {
            event.at_us > MAX_TIMESTAMP_US || event.until_us.is_some_and(|us| us > MAX_TIMESTAMP_US)
        };
        if export.events.iter().any(is_out_of_range) {
            return Err(ImportError::Log("some event times are out of range"));
        }
        let replica = |event: &'_ Arc<Event>| event.replica().map(str::to_owned);
        if export.events.iter().filter_map(replica).collect::<BTreeSet<_>>().len() > Setup::MAX_REPLICAS {
            return Err(ImportError::Log("the log has more replicas than the lab supports"));
        }
        export.check_size()?;
        let mut judge = Judge::default();
        for event in &export.events {
            judge.push(event);
            if judge.attempts() > MAX_ATTEMPTS * export.scale() {
                return Err(ImportError::Log("the log has more attempts than the lab supports"));
            }
        }
        export.verdict = judge.verdict();
        Ok(export)
    }

    /// The format version with which the file was written.
    pub fn version(&self) -> Result<u32, ImportError> {
        version_of(&self.format)
    }

    fn scale(&self) -> usize {
        match self.events.first().map(|event| &event.kind) {
            Some(Kind::Began { setup, .. }) if setup.application.is_some() => APPLICATION_SCALE,
            _ => 1,
        }
    }

    /// Rejects logs that are too large to display or to check for violations.
    fn check_size(&self) -> Result<(), ImportError> {
        const TOO_LONG: ImportError = ImportError::Log("the run's name, its title or a replica's name is too long");
        let is_long = |text: &String| text.chars().count() > MAX_TEXT_CHARS;
        if self.events.len() > MAX_EVENTS * self.scale() {
            return Err(ImportError::Log("the log has more events than the lab supports"));
        }
        for event in &self.events {
            match &event.kind {
                Kind::Began { name, title, .. } if is_long(name) || is_long(title) => return Err(TOO_LONG),
                Kind::Began { setup, catalog, .. } | Kind::Undone { setup, catalog, .. } => {
                    // An application has a schedule for its job, and one for each item that is due.
                    let max_schedules =
                        if setup.application.is_some() { 1 + domain::item::MAX_PER_TICK } else { MAX_SCHEDULES };
                    if setup.replicas.len() > Setup::MAX_REPLICAS || catalog.len() > max_schedules {
                        return Err(ImportError::Log(
                            "the set-up has more replicas or schedules than the lab supports",
                        ));
                    }
                    if setup.replicas.iter().any(is_long) {
                        return Err(TOO_LONG);
                    }
                }
                Kind::CatalogChanged { catalog } if catalog.len() > MAX_SCHEDULES => {
                    return Err(ImportError::Log("the catalog has more schedules than the lab supports"));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the events, with the run id in the `began` event replaced by `id`.
    pub fn with_run_id(self, id: RunId) -> Result<Vec<Arc<Event>>, ImportError> {
        let mut events = self.events;
        let first = events.first_mut().ok_or(ImportError::Log("the log has no events"))?;
        let first = Arc::make_mut(first);
        let Kind::Began { run, wall_ms, .. } = &mut first.kind else {
            return Err(ImportError::Log("the first event is not `began`"));
        };
        if !(0..MAX_START_TIME_MS).contains(wall_ms) {
            return Err(ImportError::Log("the run's start time is out of range"));
        }
        *run = id;
        // Postgres cannot store the character NUL in text.
        let text = serde_json::to_string(&first.kind).map_err(JsonError::from)?;
        if text.contains("\\u0000") {
            return Err(ImportError::Log(
                "the run's name, title or set-up contains a NUL character, which cannot be stored",
            ));
        }
        Ok(events)
    }
}

#[derive(Deserialize)]
struct Header {
    format: String,
}

fn version_of(text: &str) -> Result<u32, ImportError> {
    let number = text.strip_prefix(FORMAT_PREFIX).ok_or(ImportError::Format)?;
    let version = number.parse().map_err(|_| ImportError::Format)?;
    format::check(version)?;
    Ok(version)
}

/// Computes the verdict on a log.
pub fn judged(events: &[Arc<Event>]) -> Verdict {
    let mut judge = Judge::default();
    events.iter().for_each(|event| judge.push(event));
    judge.verdict()
}

#[cfg(test)]
mod tests {
    use domain::event::{EndReason, Source};

    use super::*;
    use crate::run::script;

    fn event(seq: u64, kind: Kind) -> Arc<Event> {
        Arc::new(Event { seq, at_us: seq, until_us: None, source: Source::Runner, kind })
    }

    fn began() -> Kind {
        Kind::Began {
            run: "0".repeat(32),
            name: "live".to_owned(),
            title: "A live session".to_owned(),
            tag: None,
            script: String::new(),
            wall_ms: 0,
            setup: Box::new(Setup::live()),
            catalog: Vec::new(),
            is_live: None,
        }
    }

    fn export(events: Vec<Arc<Event>>) -> Vec<u8> {
        Export::new(script::of_log(&events), events).to_json().unwrap().into_bytes()
    }

    /// Imports a log in which replica A enters its critical section `entered` times. Returns the import error, if any.
    fn refusal(began: Kind, entered: u64) -> Option<String> {
        let mut events = vec![event(1, began)];
        for n in 1..=entered {
            // Test the worst case: the verdict takes longest to compute if attempt numbers descend.
            let attempt = format!("A.1.{}", entered - n + 1).parse().unwrap();
            let kind = Kind::Entered { attempt, lock: "s".to_owned(), epoch: None };
            let source = Source::Replica { name: "A".to_owned(), incarnation: 1 };
            events.push(Arc::new(Event { seq: n + 1, at_us: n, until_us: None, source, kind }));
        }
        events.push(event(entered + 2, Kind::Ended { why: EndReason::Done }));
        let scenario = script::of_log(&[event(1, self::began())]);
        let json = serde_json::to_vec(&Export { events, ..Export::new(scenario, Vec::new()) }).unwrap();
        Export::read(&json).err().map(|error| error.to_string())
    }

    #[test]
    fn a_log_that_is_larger_than_a_lab_can_write_is_refused() {
        assert_eq!(refusal(began(), 3000), None);
        assert!(refusal(began(), MAX_ATTEMPTS as u64 + 1).unwrap().contains("more attempts"));
        assert!(refusal(began(), MAX_EVENTS as u64).unwrap().contains("more events"));
        let with = |change: fn(&mut Setup, &mut String)| {
            let Kind::Began { run, name, mut title, tag, script, wall_ms, mut setup, catalog, is_live } = began()
            else {
                unreachable!()
            };
            change(&mut setup, &mut title);
            refusal(Kind::Began { run, name, title, tag, script, wall_ms, setup, catalog, is_live }, 1)
        };
        assert!(with(|_, title| *title = "x".repeat(MAX_TEXT_CHARS + 1)).unwrap().contains("too long"));
        let crowd = with(|setup, _| setup.replicas = (0..=Setup::MAX_REPLICAS).map(|n| format!("R{n}")).collect());
        assert!(crowd.unwrap().contains("more replicas"));
    }

    #[test]
    fn an_exported_run_can_be_imported() {
        let events = vec![event(1, began()), event(2, Kind::Ended { why: EndReason::Done })];
        assert_eq!(Export::read(&export(events.clone())).unwrap().events, events);
    }

    #[test]
    fn a_newer_file_is_refused_for_its_version_whatever_its_fields() {
        let events = vec![event(1, began()), event(2, Kind::Ended { why: EndReason::Done })];
        let today = String::from_utf8(export(events)).unwrap();
        let newer = today.replace(&format!("aegis-run/{}", format::VERSION), "aegis-run/99");
        for file in [&newer, r#"{"format":"aegis-run/99","chapters":[]}"#] {
            assert!(matches!(Export::read(file.as_bytes()), Err(ImportError::Newer(NewerFormat(99)))), "{file}");
        }
    }

    #[test]
    fn an_incomplete_log_is_refused() {
        let ended = || Kind::Ended { why: EndReason::Done };
        for events in [
            vec![event(1, began()), event(3, ended())],
            vec![event(1, ended())],
            vec![event(1, began()), event(2, Kind::Ready)],
        ] {
            assert!(matches!(Export::read(&export(events)), Err(ImportError::Log(_))));
        }
        assert!(matches!(Export::read(b"{}"), Err(ImportError::Shape(_))));
    }

    #[test]
    fn a_run_of_more_replicas_than_a_lab_has_is_refused() {
        let of = |replicas: u64| {
            let ready = |seq| Event {
                source: Source::Replica { name: format!("R{seq}"), incarnation: 1 },
                ..(*event(seq, Kind::Ready)).clone()
            };
            let mut events = vec![event(1, began())];
            events.extend((2..replicas + 2).map(|seq| Arc::new(ready(seq))));
            events.push(event(replicas + 2, Kind::Ended { why: EndReason::Done }));
            Export::read(&export(events))
        };
        assert!(of(Setup::MAX_REPLICAS as u64).is_ok());
        assert!(matches!(of(Setup::MAX_REPLICAS as u64 + 1), Err(ImportError::Log(_))));
    }

    #[test]
    fn the_run_on_the_start_page_can_be_read_and_has_two_effects_for_one_slot() {
        let export = Export::read(include_bytes!("../../../../app/src/home/collision.json")).unwrap();
        assert_eq!(export.scenario.name, "start-collision");
        let certain = export.verdict.overlaps.iter().filter(|found| found.certain).count();
        assert_eq!((certain, export.verdict.most_effects()), (1, 2));
    }

    #[test]
    fn a_file_that_would_take_far_more_memory_than_a_real_one_is_refused() {
        let ended = || Kind::Ended { why: EndReason::Done };
        let file = String::from_utf8(export(vec![event(1, began()), event(2, ended())])).unwrap();
        let refusal = |item: &str, count: usize| {
            let wide = file.replace("\"seq\":2,", &format!("\"seq\":2,\"x\":[{}0],", item.repeat(count)));
            Export::read(wide.as_bytes()).err().map(|error| error.to_string()).unwrap_or_default()
        };
        assert_eq!(refusal("0,", 1000), "");
        assert!(refusal("0,", 500_000).contains("far more values"));
        assert!(refusal("{\"\":1000000000000},", 100_000).contains("far more values"));
        assert!(refusal("1000000000000,", 200_000).contains("larger than any"));

        let row = format!("\"kind\":\"ended\",\"row\":{{\"x\":[{}0]}}", "{\"a\":1},".repeat(20_000));
        let nested = Export::read(file.replace("\"kind\":\"ended\"", &row).as_bytes());
        assert!(nested.unwrap_err().to_string().contains("larger than any"));
    }
}
