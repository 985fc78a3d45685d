//! Marks what is done to a run from outside: faults, processes that come and go, and other steps.

use std::collections::BTreeMap;
use std::mem::discriminant;

use domain::action::{Action, Direction, NodeAction};
use domain::application::{BankErrorTiming, Note, Strike, Trial};
use domain::event::{Event, Fault, Kind, ProcessName, ProcessState};
use domain::ids::Endpoint;

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader, words};
use crate::caption::join_names;
use crate::timeline::{Lane, MarkKind};
use crate::{StoreKind, WorkloadKind, endpoint_title, link_of, rounded_span, span};

/// Faults of one kind that strike a replica's links within this time share a bar.
const SHARED_BAR_WINDOW_MS: u64 = 100;

#[derive(Default)]
pub(super) struct FaultTracker {
    /// The bar of each paused replica, and where in its job the pause began.
    pauses: BTreeMap<String, (ItemHandle, Option<&'static str>)>,
    down_bars: BTreeMap<String, ItemHandle>,
    bars: Vec<FaultBar>,
    /// The faults in `bars` that have not ended.
    pub active_faults: Vec<Fault>,
    trial: Option<Trial>,
}

/// The faults that share a bar.
struct FaultBar {
    bar: ItemHandle,
    faults: Vec<Fault>,
    /// How many of `faults` have not ended.
    active_count: usize,
    words: Vec<String>,
}

impl FaultTracker {
    pub fn is_paused(&self, replica: &str) -> bool {
        self.pauses.contains_key(replica)
    }

    /// When a replica's process ended, unless a fault on its links may have hidden that from its store.
    pub fn visible_exit_ms(&self, replica: &str) -> Option<i64> {
        let is_hidden = self.bars.iter().any(|fault_bar| fault_bar.faults[0].replica() == Some(replica));
        if is_hidden {
            return None;
        }
        Some(self.down_bars.get(replica)?.since_ms)
    }

    pub fn has_fault(&self, replica: &str) -> bool {
        self.is_paused(replica) || self.down_bars.contains_key(replica)
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_fault_event(&mut self, event: &Event) {
        match &event.kind {
            Kind::FaultBegan { what, .. } => self.begin_fault(what),
            Kind::FaultEnded { what, .. } => self.end_fault(what),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => self.change_process(name, *state),
            Kind::StepBegan { action, .. } => self.begin_step(action),
            Kind::Application { note } => self.handle_note(note),
            Kind::AdapterFailed { name, .. } => {
                self.begin_in_replica_lane(
                    name,
                    MarkKind::InstantFault,
                    words(["its lock adapter fails", "adapter fails"]),
                );
            }
            _ => {}
        }
    }

    fn begin_fault(&mut self, fault: &Fault) {
        match fault {
            Fault::Pause { process: ProcessName::Replica(name) } => self.begin_pause(name),
            Fault::Restart { process: ProcessName::Replica(name) }
                if self.config.workload == WorkloadKind::Application =>
            {
                self.begin_in_replica_lane(
                    name,
                    MarkKind::InstantFault,
                    words(["is asked to shut down", "told to stop"]),
                );
            }
            Fault::Kill { process: ProcessName::Replica(name) }
            | Fault::Restart { process: ProcessName::Replica(name) } => {
                self.stop_replica(name, MarkKind::Crash, words(["crashes"]));
            }
            Fault::Terminate { replica } => {
                self.begin_in_replica_lane(
                    replica,
                    MarkKind::InstantFault,
                    words(["Postgres ends its sessions", "sessions end"]),
                );
            }
            Fault::ErrorReply { replica, endpoint, error } => {
                let labels =
                    vec![format!("{} answers with {error}", self.title(*endpoint)), "gets an error".to_owned()];
                self.begin_in_replica_lane(replica, MarkKind::InstantFault, labels);
            }
            Fault::NodeClock { node, shift_ms } => {
                let way = if *shift_ms < 0 { "back" } else { "ahead" };
                let long = format!("the clock of {} jumps {} {way}", self.title(*node), span(shift_ms.unsigned_abs()));
                self.holds.store_fault = Some("the clock jump");
                self.begin_item(self.store_lane(), MarkKind::InstantFault, vec![long, "clock jumps".to_owned()]);
            }
            Fault::Pause { .. }
            | Fault::Kill { .. }
            | Fault::Restart { .. }
            | Fault::Failover { .. }
            | Fault::Cut { .. }
            | Fault::Delay { .. }
            | Fault::Hold { .. }
            | Fault::LoseReply { .. }
            | Fault::Clock { .. } => self.begin_fault_bar(fault),
        }
    }

    fn begin_fault_bar(&mut self, fault: &Fault) {
        self.faults.active_faults.push(fault.clone());

        // A standby's link has its primary in the place of a replica.
        let is_of_standby = link_of(fault).is_some_and(|(_, to)| to.primary().is_some());
        let lane = match fault.replica() {
            Some(replica) if !is_of_standby => self.lane(replica),
            _ => self.store_lane(),
        };

        match fault {
            Fault::Kill { .. } => self.holds.store_fault = Some("the outage"),
            Fault::Restart { .. } => self.holds.store_fault = Some("the restart"),
            Fault::Failover { .. } => self.holds.store_fault = Some("the failover"),
            _ => {}
        }

        let can_share_bar = |other: &FaultBar| {
            let is_recent = self.now_ms.abs_diff(other.bar.since_ms) <= SHARED_BAR_WINDOW_MS
                && other.active_count == other.faults.len();
            let is_same_kind = match (&other.faults[0], fault) {
                (Fault::Hold { direction: one, .. }, Fault::Hold { direction, .. }) => one == direction,
                (one, _) => discriminant(one) == discriminant(fault),
            };
            other.bar.lane == lane && link_of(fault).is_some() && is_same_kind && is_recent
        };
        match self.faults.bars.iter().position(can_share_bar) {
            Some(index) => {
                let mut fault_bar = self.faults.bars.remove(index);
                fault_bar.faults.push(fault.clone());
                fault_bar.active_count += 1;
                fault_bar.words = self.fault_words(&fault_bar.faults);
                self.change_item(&fault_bar.bar, fault_bar.words.clone());
                self.faults.bars.push(fault_bar);
            }
            None => {
                let words = self.fault_words(std::slice::from_ref(fault));
                let bar = self.begin_item(lane, MarkKind::Fault, words.clone());
                self.faults.bars.push(FaultBar { bar, faults: vec![fault.clone()], active_count: 1, words });
            }
        }
    }

    fn end_fault(&mut self, fault: &Fault) {
        self.faults.active_faults.retain(|other| other != fault);
        let Some(index) = self.faults.bars.iter().rposition(|fault_bar| fault_bar.faults.contains(fault)) else {
            return;
        };

        self.faults.bars[index].active_count -= 1;
        if self.faults.bars[index].active_count > 0 {
            return;
        }

        let FaultBar { bar, mut words, .. } = self.faults.bars.remove(index);
        let has_length = matches!(fault, Fault::Cut { .. } | Fault::Hold { .. } | Fault::Pause { .. });
        if has_length && let Some(time) = self.duration(&bar) {
            words.insert(0, format!("{} for {time}", words[0]));
        }

        // A store that is back has restarted, as its card says.
        if let Fault::Kill { process: ProcessName::Store(store) } = fault {
            let [before, now] = ["crashes", "restarts"].map(|verb| format!("{} {verb}", self.title(*store)));
            words = words.iter().map(|text| text.replacen(&before, &now, 1)).collect();
        }

        self.end(&bar, words);
    }

    fn fault_words(&self, faults: &[Fault]) -> Vec<String> {
        let far_end = self.far_end_names(faults);
        let (long, short) = match &faults[0] {
            Fault::Cut { endpoint, .. } | Fault::Hold { endpoint, .. } | Fault::Delay { endpoint, .. }
                if endpoint.primary().is_some() =>
            {
                ("the standby gets no new writes".to_owned(), "standby lags")
            }
            Fault::Cut { .. } => (format!("cut off from {far_end}"), "cut off"),
            Fault::Delay { ms, .. } => (format!("{} delay to {far_end}", span(*ms)), "delay"),
            Fault::Hold { direction: Direction::Request, .. } => {
                (format!("requests to {far_end} are stuck"), "requests stuck")
            }
            Fault::Hold { direction: Direction::Reply, .. } => {
                (format!("replies from {far_end} are stuck"), "replies stuck")
            }
            Fault::LoseReply { .. } => (format!("its next reply from {far_end} gets lost"), "next reply lost"),
            Fault::Clock { shift_ms, .. } => {
                let side = if *shift_ms < 0 { "behind" } else { "ahead" };
                (format!("its clock is {} {side}", span(shift_ms.unsigned_abs())), "wrong clock")
            }
            Fault::Failover { node } => (format!("{} fails over", self.title(*node)), "failover"),
            Fault::Pause { process: ProcessName::Store(store) } => {
                (format!("{} is frozen", self.title(*store)), "frozen")
            }
            Fault::Restart { process: ProcessName::Store(store) } => {
                (format!("{} restarts", self.title(*store)), "restart")
            }
            Fault::Kill { process: ProcessName::Store(store) } => {
                let crash = format!("{} crashes", self.title(*store));
                if self.faults.trial == Some(Trial::StoreEmptied) {
                    return vec![format!("{crash}, and loses all its keys"), crash];
                }
                if let Endpoint::Redis(node) = store
                    && let Some(holder) = self.holds.holder_on(*node)
                {
                    return vec![format!("{crash}, and forgets {holder}’s key"), crash];
                }
                return vec![crash];
            }
            other => (other.to_string(), "fault"),
        };

        vec![long, short.to_owned()]
    }

    /// Names the stores or the bank at the far ends of some links.
    fn far_end_names(&self, faults: &[Fault]) -> String {
        let mut ends: Vec<Endpoint> = faults.iter().filter_map(link_of).map(|(_, to)| to).collect();
        // A replica is also cut off from the stores that it does not use.
        let is_used = |end: &Endpoint| *end == Endpoint::Bank || self.config.stores.contains(end);
        if ends.iter().any(is_used) {
            ends.retain(is_used);
        }
        ends.sort();

        let (nodes, others): (Vec<Endpoint>, Vec<Endpoint>) =
            ends.into_iter().partition(|end| matches!(end, Endpoint::Redis(_)) && self.config.stores.len() > 1);
        let numbers: Vec<String> = nodes.iter().map(|node| self.title(*node).replace("node ", "")).collect();
        let nodes = match nodes.as_slice() {
            [] => None,
            [only] => Some(self.title(*only)),
            all if all.len() == self.config.stores.len() => Some("all nodes".to_owned()),
            _ => Some(format!("nodes {}", join_names(&numbers))),
        };
        join_names(&nodes.into_iter().chain(others.into_iter().map(|end| self.title(end))).collect::<Vec<_>>())
    }

    fn title(&self, endpoint: Endpoint) -> String {
        match (endpoint, self.config.store) {
            (Endpoint::Redis(node), StoreKind::Nodes(_)) | (Endpoint::Redis(node @ 2..), _) => format!("node {node}"),
            _ => endpoint_title(endpoint).to_owned(),
        }
    }

    fn store_lane(&self) -> Lane {
        if self.timeline.store.is_some() { Lane::Lock } else { Lane::Top }
    }

    fn begin_pause(&mut self, replica: &str) {
        if self.faults.has_fault(replica) {
            return;
        }

        let place = self.place_in_job(replica);
        let bar = self.begin_in_replica_lane(replica, MarkKind::Pause, pause_words(None, place));
        self.faults.pauses.insert(replica.to_owned(), (bar, place));
    }

    fn end_pause(&mut self, replica: &str) {
        let Some((bar, place)) = self.faults.pauses.remove(replica) else { return };

        // The replica's card names the same time.
        let ms = self.clock.story_ms(bar.since_ms, self.now_ms);
        let duration = if ms >= MIN_LABELLED_MS { Some(rounded_span(ms)) } else { None };
        self.end(&bar, pause_words(duration, place));
    }

    fn stop_replica(&mut self, replica: &str, kind: MarkKind, labels: Vec<String>) {
        if self.faults.down_bars.contains_key(replica) {
            return;
        }

        self.end_pause(replica);
        self.stop_waiting(replica);
        // An application's process takes a moment to die, and as for the judge, its jobs last until then.
        if self.config.workload != WorkloadKind::Application {
            self.end_jobs(replica, None);
        }

        self.begin_in_replica_lane(replica, kind, labels);
        let bar = self.begin_in_replica_lane(replica, MarkKind::Down, words(["down"]));
        self.faults.down_bars.insert(replica.to_owned(), bar);
    }

    fn change_process(&mut self, replica: &str, state: ProcessState) {
        match state {
            ProcessState::Started if !self.timeline.replicas.iter().any(|name| name == replica) => {
                self.begin_in_replica_lane(replica, MarkKind::Note, words(["joins"]));
            }
            ProcessState::Started => {
                if let Some(bar) = self.faults.down_bars.remove(replica) {
                    self.end(&bar, self.duration(&bar).map(|time| format!("down for {time}")).into_iter().collect());
                    self.begin_in_replica_lane(replica, MarkKind::Note, words(["is up again", "up"]));
                }
            }
            ProcessState::Stopped => self.begin_pause(replica),
            ProcessState::Continued => {
                self.end_pause(replica);
                self.resume_jobs(replica);
            }
            ProcessState::Gone => {
                self.end_jobs(replica, None);
                self.stop_replica(replica, MarkKind::Note, words(["shuts down", "exits"]));
            }
        }
    }

    fn begin_step(&mut self, action: &Action) {
        let external_command = |to: Endpoint| {
            vec![format!("somebody else sends a command to {}", self.title(to)), "outside command".to_owned()]
        };
        match action {
            Action::Drain(drain) => {
                for name in &drain.replica {
                    self.begin_in_replica_lane(
                        name,
                        MarkKind::InstantFault,
                        words(["a deployment asks it to leave", "asked to leave"]),
                    );
                }
            }
            Action::Cancel(labels) => {
                for name in labels {
                    self.begin_in_replica_lane(
                        name,
                        MarkKind::InstantFault,
                        words(["its job is cancelled", "cancelled"]),
                    );
                }
            }
            Action::Sql(_) => {
                _ = self.begin_item(self.store_lane(), MarkKind::InstantFault, external_command(Endpoint::Postgres))
            }
            Action::Redis { node, .. } => {
                _ = self.begin_item(self.store_lane(), MarkKind::InstantFault, external_command(*node))
            }
            Action::Node(NodeAction::ScriptFlush(_)) => {
                self.begin_item(
                    self.store_lane(),
                    MarkKind::InstantFault,
                    words(["the cached Lua scripts are gone", "scripts gone"]),
                );
            }
            _ => {}
        }
    }

    /// The faults that only an application's run has.
    fn handle_note(&mut self, note: &Note) {
        let (replica, labels) = match note {
            Note::Trial { trial } => return self.faults.trial = Some(*trial),
            Note::Strike { strike: Strike::Flush, .. } => (None, words(["Redis loses all its keys", "keys lost"])),
            Note::Strike { replica, .. } => match self.faults.trial {
                Some(Trial::ConnectionReset) => (replica.as_ref(), words(["connections are reset", "reset"])),
                Some(Trial::LongJob) => (None, words(["the next job runs long", "long job"])),
                _ => return,
            },
            Note::TimerLate { replica, late_ms, .. } => {
                let time = rounded_span(late_ms.unsigned_abs());
                (Some(replica), vec![format!("its timer is {time} late"), format!("{time} late")])
            }
            Note::BankFailed { attempt, error: BankErrorTiming::BeforePaying } => {
                (Some(&attempt.replica), words(["the bank fails, and doesn’t pay", "bank fails"]))
            }
            Note::BankFailed { attempt, error: BankErrorTiming::AfterPaying } => {
                (Some(&attempt.replica), words(["gets an error, although the bank has paid", "gets an error"]))
            }
            _ => return,
        };

        let lane = replica.map_or(Lane::Top, |name| self.lane(name));
        self.begin_item(lane, MarkKind::InstantFault, labels);
    }
}

fn pause_words(duration: Option<String>, place: Option<&str>) -> Vec<String> {
    // Each wording goes in front of the shorter ones.
    let mut words = vec!["paused".to_owned()];
    if let Some(time) = duration {
        words.insert(0, format!("paused for {time}"));
    }
    if let Some(place) = place {
        words.insert(0, format!("{}, {place}", words[0]));
    }
    words
}
