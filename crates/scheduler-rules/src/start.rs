//! Decides when a replica is up, and how long to wait for that. A replica that calls `ready` says so itself. For any
//! other, a request to a store proves little, as it may be a migration's. So the healthy run measures the time until the
//! first job, and traffic counts only once that time has passed.
//!
//! Times are milliseconds of the log's monotonic clock.

use std::collections::BTreeMap;

use domain::application::{Note, Profile};
use domain::event::{Event, Kind, ProcessName, ProcessState, Source};

use crate::wording::seconds;

/// How long a start may take without `start_s`, and how long if the replica keeps the CPU busy.
const DEFAULT_START_TIMEOUT_MS: i64 = 60_000;
const BUSY_START_TIMEOUT_MS: i64 = 300_000;
/// How long after its first request to a store a replica is up at the earliest.
pub(crate) const UP_AFTER_MS: i64 = 3000;
/// A replica is idle once it has not been seen busy for this long.
const IDLE_AFTER_MS: i64 = 2000;
/// A job also makes its replica count as ready. The two events then lie this close together.
const SAME_CALL_MS: i64 = 250;

/// The start of a replica, as the healthy run has measured it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MeasuredStart {
    pub took_ms: i64,
    pub signal: UpSignal,
}

/// What shows that a replica is up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpSignal {
    Ready,
    /// Its job or its traffic. The measured time may then be up to a period too long.
    Activity,
}

/// How long after the one before it each replica is first started. Pods never start at the same moment, and if a
/// job counts its interval from the start, a lock would hide in that moment that each replica runs it.
pub fn stagger_ms(profile: &Profile, replicas: usize) -> i64 {
    if profile.is_aligned { 0 } else { profile.period_ms() / replicas.max(1) as i64 }
}

/// The newest process of each replica in one run.
#[derive(Clone, Debug)]
pub struct StartTracker {
    profile: Profile,
    start_s: Option<u16>,
    /// The start that the healthy run has measured. `None` in that run itself.
    healthy_start: Option<MeasuredStart>,
    processes: BTreeMap<String, StartingProcess>,
    first_job_ms: Option<i64>,
    /// When the newest message passed a link to a store.
    pub traffic_ms: Option<i64>,
    pub judging_began_ms: Option<i64>,
}

#[derive(Clone, Debug, Default)]
struct StartingProcess {
    began_ms: i64,
    last_busy_ms: i64,
    first_request_ms: Option<i64>,
    /// When the process came up, and what showed that.
    up: Option<(i64, UpSignal)>,
    is_gone: bool,
}

impl StartTracker {
    pub fn new(profile: Profile, start_s: Option<u16>, healthy_start: Option<MeasuredStart>) -> StartTracker {
        StartTracker {
            profile,
            start_s,
            healthy_start,
            processes: BTreeMap::new(),
            first_job_ms: None,
            traffic_ms: None,
            judging_began_ms: None,
        }
    }

    pub fn push(&mut self, event: &Event) {
        let at_ms = (event.at_us / 1000) as i64;
        match (&event.kind, &event.source) {
            (Kind::Process { process: ProcessName::Replica(name), state, .. }, _) => match state {
                ProcessState::Started => {
                    // A quick process may have called before its start was logged.
                    let old = self.process_mut(name);
                    let up = old.up.filter(|(up_ms, _)| *up_ms >= at_ms);
                    let first_request_ms = old.first_request_ms.filter(|ms| *ms >= at_ms);
                    *old =
                        StartingProcess { began_ms: at_ms, last_busy_ms: at_ms, first_request_ms, up, is_gone: false };
                }
                ProcessState::Gone => {
                    *self.process_mut(name) = StartingProcess { is_gone: true, ..StartingProcess::default() }
                }
                _ => {}
            },
            (Kind::Ready, Source::Replica { name, .. }) => {
                _ = self.process_mut(name).up.get_or_insert((at_ms, UpSignal::Ready))
            }
            (Kind::Entered { attempt, .. }, _) => {
                self.first_job_ms.get_or_insert(at_ms);
                if let Some((up_ms, signal)) = &mut self.process_mut(&attempt.replica).up
                    && at_ms - *up_ms < SAME_CALL_MS
                {
                    *signal = UpSignal::Activity;
                }
            }
            (Kind::AdapterTraffic { .. }, Source::Link { replica, .. }) => {
                self.traffic_ms = Some(at_ms);
                self.process_mut(replica).first_request_ms.get_or_insert(at_ms);
            }
            (Kind::Application { note: Note::Watching }, _) => self.judging_began_ms = Some(at_ms),
            _ => {}
        }
    }

    fn process_mut(&mut self, name: &str) -> &mut StartingProcess {
        self.processes.entry(name.to_owned()).or_default()
    }

    /// Notes that a starting replica keeps the CPU busy.
    pub fn saw_busy(&mut self, name: &str, now_ms: i64) {
        self.process_mut(name).last_busy_ms = now_ms;
    }

    fn processes_down(&self) -> impl Iterator<Item = (&String, &StartingProcess)> {
        self.processes.iter().filter(|(_, process)| process.up.is_none() || process.is_gone)
    }

    /// The replicas that have been started, but are not up.
    pub fn down(&self) -> Vec<String> {
        self.processes_down().map(|(name, _)| name.clone()).collect()
    }

    /// Whether the replicas that are not up only wait, and leave the CPU to others.
    pub fn are_idle(&self, now_ms: i64) -> bool {
        self.processes_down().all(|(_, process)| now_ms >= process.last_busy_ms + IDLE_AFTER_MS)
    }

    /// Marks the replicas whose traffic now counts as up, and returns them.
    pub fn mark_up_by_traffic(&mut self, now_ms: i64) -> Vec<String> {
        let due = self
            .processes_down()
            .filter(|(_, process)| self.up_by_traffic_at_ms(process).is_some_and(|ms| ms <= now_ms));
        let names: Vec<String> = due.map(|(name, _)| name.clone()).collect();
        names.iter().for_each(|name| self.process_mut(name).up = Some((now_ms, UpSignal::Activity)));
        names
    }

    fn first_began_ms(&self) -> Option<i64> {
        self.processes.values().filter(|process| !process.is_gone).map(|process| process.began_ms).min()
    }

    /// How many replicas have been started.
    pub fn count(&self) -> usize {
        self.processes.len()
    }

    /// From when the process counts as up because of its store requests. `None` if they do not count, or not yet.
    fn up_by_traffic_at_ms(&self, process: &StartingProcess) -> Option<i64> {
        let request_ms = process.first_request_ms.filter(|_| !process.is_gone)?;
        let took_ms = match self.healthy_start {
            Some(MeasuredStart { signal: UpSignal::Ready, .. }) => return None,
            Some(start) => start.took_ms,
            // The margin lets a replica that is only a little slower than the first one call `ready`.
            None => self.first_job_ms? - self.first_began_ms()? + UP_AFTER_MS.min(self.profile.period_ms() / 2),
        };
        // Beside other runs, a start can take longer than it did alone. But some applications never rest.
        let idle_from_ms = (process.last_busy_ms + IDLE_AFTER_MS).min(process.began_ms + 2 * took_ms);
        Some((request_ms + UP_AFTER_MS).max(process.began_ms + took_ms).max(idle_from_ms))
    }

    /// The start of the healthy run. In that run itself, `None` until all replicas are up.
    pub fn measured(&self) -> Option<MeasuredStart> {
        self.healthy_start.or_else(|| {
            let mut start = MeasuredStart { took_ms: 0, signal: UpSignal::Ready };
            for process in self.processes.values() {
                let (mut up_ms, signal) = process.up?;
                if signal == UpSignal::Activity {
                    start.signal = signal;
                    up_ms = self.first_job_ms?.max(process.last_busy_ms).min(up_ms);
                }
                start.took_ms = start.took_ms.max(up_ms - process.began_ms);
            }
            (!self.processes.is_empty()).then_some(start)
        })
    }

    /// How long to wait for a replica that is started again. It may have to outwait a lock of its former self.
    pub fn restart_limit_ms(&self) -> i64 {
        let took_ms = self.measured().map_or(DEFAULT_START_TIMEOUT_MS, |start| start.took_ms);
        let declared_ms = i64::from(self.start_s.unwrap_or(0)) * 1000;
        declared_ms.max(3 * took_ms + 10_000) + self.profile.recover_ms() + self.profile.period_ms()
    }

    /// A replica that has used up the time for its first start, which began at `since_ms`, and what to tell the user.
    pub fn overdue(&self, since_ms: i64, now_ms: i64) -> Option<(String, String)> {
        self.processes_down().find_map(|(name, process)| {
            let busy_for_ms = process.last_busy_ms - since_ms;
            let by_default_ms = busy_for_ms.clamp(DEFAULT_START_TIMEOUT_MS, BUSY_START_TIMEOUT_MS);
            let limit_ms = self.start_s.map_or(by_default_ms, |start_s| i64::from(start_s) * 1000);
            let limit_ms = limit_ms.max(self.healthy_start.map_or(0, |start| 3 * start.took_ms));
            // A replica may show no life before its first tick, and a scheduler may need a few to elect its leader.
            let (periods, observation) = match process.first_request_ms {
                Some(_) => (3, "It talked to a store, but never called $AEGIS_JOB_URL. The store begins empty, so the application \
                     or `setup` in aegis.toml must create what the job needs there"),
                None => (1, "It neither talked to a store of the lab nor called $AEGIS_JOB_URL"),
            };
            (now_ms > since_ms + limit_ms + periods * self.profile.period_ms() + IDLE_AFTER_MS).then(|| {
                let text = format!(
                    "{name} did not come up within the start limit of {}. {observation}. If {name} may still be starting, raise \
                     the limit with `start_s` in aegis.toml. Otherwise, either its scheduler does not run the job, or \
                     the job does not request $AEGIS_JOB_URL/run. Let it call $AEGIS_JOB_URL/ready once it has started.",
                    seconds(limit_ms)
                );
                (name.clone(), text)
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU16;

    use domain::action::Direction;
    use domain::application::{Store, StoreSet};
    use domain::ids::{AttemptId, Endpoint};

    use super::*;

    fn push(starts: &mut StartTracker, at_s: u64, source: Source, kind: Kind) {
        starts.push(&Event { seq: 0, at_us: at_s * 1_000_000, until_us: None, source, kind });
    }

    fn ready(starts: &mut StartTracker, at_s: u64, name: &str) {
        push(starts, at_s, Source::Replica { name: name.to_owned(), incarnation: 1 }, Kind::Ready);
    }

    /// A and B were started at 0 s, and have sent a query at 1 s.
    fn migrating(start_s: Option<u16>, healthy_start: Option<MeasuredStart>) -> StartTracker {
        let period_s = NonZeroU16::new(10).unwrap();
        let profile = Profile::new(StoreSet::of(Store::Postgres), period_s, 30);
        let mut starts = StartTracker::new(profile, start_s, healthy_start);
        for name in ["A", "B"] {
            let process = ProcessName::Replica(name.to_owned());
            let started = Kind::Process { process, pid: 1, incarnation: 1, state: ProcessState::Started };
            push(&mut starts, 0, Source::Runner, started);
            let direction = Direction::Request;
            let query = Kind::AdapterTraffic { connection: 1, nth: 1, direction, text: String::new(), is_held: false };
            push(&mut starts, 1, Source::Link { replica: name.to_owned(), endpoint: Endpoint::Postgres }, query);
        }
        starts
    }

    #[test]
    fn without_ready_the_start_lasts_until_the_first_job() {
        let mut starts = migrating(None, None);
        assert!(starts.mark_up_by_traffic(49_000).is_empty());
        ready(&mut starts, 50, "A");
        let attempt = AttemptId { replica: "A".to_owned(), incarnation: 1, n: 1 };
        push(&mut starts, 50, Source::Runner, Kind::Entered { attempt, lock: String::new(), epoch: None });
        assert_eq!(starts.measured(), None);
        assert_eq!(starts.mark_up_by_traffic(53_000), ["B"]);
        assert_eq!(starts.measured(), Some(MeasuredStart { took_ms: 50_000, signal: UpSignal::Activity }));
    }

    #[test]
    fn traffic_counts_after_the_measured_start_and_later_for_a_busy_replica() {
        let mut starts = migrating(None, Some(MeasuredStart { took_ms: 20_000, signal: UpSignal::Activity }));
        assert!(starts.mark_up_by_traffic(19_900).is_empty());
        starts.saw_busy("B", 20_000);
        assert_eq!(starts.mark_up_by_traffic(20_000), ["A"]);
        starts.saw_busy("B", 40_000);
        assert_eq!(starts.mark_up_by_traffic(40_000), ["B"]);
    }

    #[test]
    fn traffic_never_counts_for_an_application_that_calls_ready() {
        let mut healthy = migrating(None, None);
        ready(&mut healthy, 7, "A");
        ready(&mut healthy, 9, "B");
        assert_eq!(healthy.measured(), Some(MeasuredStart { took_ms: 9000, signal: UpSignal::Ready }));
        assert!(migrating(None, healthy.measured()).mark_up_by_traffic(900_000).is_empty());
    }

    #[test]
    fn only_the_default_limit_grows_while_the_replicas_are_busy() {
        assert!(migrating(None, None).overdue(0, 100_000).unwrap().1.contains("limit of 60 s"));
        for (start_s, is_overdue) in [(None, false), (Some(60), true), (Some(90), false)] {
            let mut starts = migrating(start_s, None);
            starts.saw_busy("A", 99_000);
            starts.saw_busy("B", 99_000);
            assert_eq!(starts.overdue(0, 100_000).is_some(), is_overdue, "{start_s:?}");
        }
    }
}
