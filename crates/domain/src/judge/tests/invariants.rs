//! Property tests of the judge. Replicas lock and unlock one key on a Redis node that sometimes loses its data. Every
//! release checks the owner's token.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

const NODE: Endpoint = Endpoint::Redis(1);

/// A replica's attempt that has not finished.
struct OpenAttempt {
    id: String,
    granted: bool,
    entered: bool,
}

/// Simulates three replicas that compete for one Redis key. Each number in `steps` encodes one step. The values 0 to 2
/// advance replica A, B or C, and 3 deletes the key. The values 4 to 6 also advance A, B or C, but make it abandon the
/// acquisition.
#[derive(Default)]
struct RandomRun {
    log: TestLog,
    ms: u64,
    holder: Option<String>,
    tries: BTreeMap<u8, OpenAttempt>,
    begun: u32,
}

impl RandomRun {
    fn of(steps: &[u8]) -> TestLog {
        let mut play = RandomRun { ms: 10, ..RandomRun::default() };
        for step in steps {
            play.ms += 10;
            match step {
                3 => play.holder = None,
                replica => play.step(replica % 4, *replica < 3),
            }
        }
        play.log.ended(play.ms + 10);
        play.log
    }

    /// Performs the replica's next step: begin an attempt, request the lock, enter the critical section and send the
    /// effect, or release the lock.
    fn step(&mut self, replica: u8, is_useful: bool) {
        let (ms, slot) = (self.ms, 1);
        let Some(mut one) = self.tries.remove(&replica) else {
            self.begun += 1;
            let id = format!("{}.1.{}", ["A", "B", "C"][usize::from(replica)], self.begun);
            self.log.due(ms, &id, slot);
            self.tries.insert(replica, OpenAttempt { id, granted: false, entered: false });
            return;
        };
        let id = one.id.clone();
        if !one.granted {
            let free = self.holder.is_none();
            self.command("acquire", &id, free);
            if free && !is_useful {
                self.ms += 5;
                self.command("release", &id, true);
                self.log.finished(self.ms + 3, &id, slot, Outcome::Skipped);
            } else if free {
                self.holder = Some(id.clone());
                self.log.acquired(ms + 3, &id, None, None).at(NODE);
                one.granted = true;
                self.tries.insert(replica, one);
            } else {
                self.log.finished(ms + 3, &id, slot, Outcome::Skipped);
            }
        } else if !one.entered {
            self.log.entered(ms, &id).accepted(ms + 2, &id, slot, None);
            one.entered = true;
            self.tries.insert(replica, one);
        } else {
            self.log.left(ms, &id);
            let own = self.holder.as_ref() == Some(&id);
            self.command("release", &id, own);
            self.holder = self.holder.take().filter(|_| !own);
            self.log.finished(ms + 3, &id, slot, Outcome::Executed);
        }
    }

    fn command(&mut self, name: &str, id: &str, took: bool) {
        let ms = self.ms;
        self.log.command_to(NODE, name, id, [ms + 1, ms + 2], Some(ms + 1), u64::from(took));
    }
}

/// Reorders the log as if each event source were delayed. Events from the same source stay in order.
fn arriving(log: &TestLog, delays: &[u64]) -> Vec<Event> {
    let mut sources: Vec<&Source> = Vec::new();
    let mut events: Vec<(u64, Event)> = Vec::new();
    for event in &log.events {
        let nth = sources.iter().position(|source| **source == event.source).unwrap_or_else(|| {
            sources.push(&event.source);
            sources.len() - 1
        });
        events.push((event.at_us + delays[nth % delays.len()] * 1000, event.clone()));
    }
    events.sort_by_key(|(arrives_us, _)| *arrives_us);
    events.into_iter().map(|(_, event)| event).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn release_of_the_own_key_is_never_foreign(steps in proptest::collection::vec(0..7_u8, 0..60)) {
        prop_assert_eq!(RandomRun::of(&steps).verdict().foreign_releases, []);
    }

    #[test]
    fn delayed_sources_do_not_change_the_verdict(
        steps in proptest::collection::vec(0..7_u8, 0..60),
        delays in proptest::collection::vec(0..400_u64, 1..8),
    ) {
        let log = RandomRun::of(&steps);
        let late = TestLog { events: arriving(&log, &delays), ..TestLog::default() };
        prop_assert_eq!(late.verdict(), log.verdict());
    }
}
