//! The everyday faults that lesson, lab and matrix share. Each has one title on every page.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// A short story of one tick on the replicas A and B. Any further replicas do what B does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Incident {
    WakeTogether,
    LateTimer,
    LongJob,
    CrashBeforePaying,
    CrashAfterPaying,
    LongPause,
    LostReply,
    StoreFailsOver,
    NetworkPartition,
    StoreRestarts,
}

impl Incident {
    /// In the order of the matrix.
    pub const ALL: [Incident; 10] = [
        Incident::WakeTogether,
        Incident::LateTimer,
        Incident::LongJob,
        Incident::CrashBeforePaying,
        Incident::CrashAfterPaying,
        Incident::LongPause,
        Incident::LostReply,
        Incident::NetworkPartition,
        Incident::StoreRestarts,
        Incident::StoreFailsOver,
    ];

    pub fn named(name: &str) -> Option<Incident> {
        Incident::ALL.into_iter().find(|incident| incident.name() == name)
    }

    /// The identifier in addresses, flags and JSON.
    pub const fn name(self) -> &'static str {
        self.texts().name
    }

    pub const fn title(self) -> &'static str {
        self.texts().title
    }

    /// The title in a lab with these replicas.
    pub fn title_among(self, replicas: &[String]) -> &'static str {
        let is_fleet = replicas.len() > 2;
        let has_custom_names = custom_names(replicas).is_some();
        match self {
            Incident::WakeTogether if is_fleet => "All wake together",
            Incident::LateTimer if is_fleet && has_custom_names => "All but one are late",
            Incident::LateTimer if is_fleet => "All but A are late",
            Incident::LateTimer if has_custom_names => "One timer is late",
            _ => self.title(),
        }
    }

    /// One line that says what happens.
    pub const fn detail(self) -> &'static str {
        self.texts().detail
    }

    /// Like [`Incident::detail`], and says which of these replicas play the parts of A and B.
    pub fn detail_among(self, replicas: &[String]) -> String {
        let mut text = self.detail().to_owned();
        if let Some((first, second)) = custom_names(replicas) {
            text += &format!(". Here A is {first}, and B is {second}");
        }
        if replicas.len() > 2 {
            text += ". The others do what B does";
        }
        text
    }

    /// Whether the incident strikes the lock's store, and so cannot happen without a lock.
    pub const fn needs_store(self) -> bool {
        matches!(
            self,
            Incident::LostReply | Incident::NetworkPartition | Incident::StoreRestarts | Incident::StoreFailsOver
        )
    }

    const fn texts(self) -> IncidentTexts {
        let (name, title, detail) = match self {
            Incident::WakeTogether => ("wake-together", "Both wake together", "A and B get the tick at once"),
            Incident::LateTimer => ("late-timer", "B’s timer is late", "B wakes just after A has finished"),
            Incident::LongJob => ("long-job", "Long job", "The job outlasts its lease"),
            Incident::CrashBeforePaying => ("crash-before-paying", "Crash before paying", "A dies just before it pays"),
            Incident::CrashAfterPaying => ("crash-after-paying", "Crash after paying", "A dies before it can finish"),
            Incident::LongPause => ("long-pause", "Long pause", "A freezes until its lease is over"),
            Incident::LostReply => ("lost-reply", "Lost reply", "A never hears that it got the lock"),
            Incident::NetworkPartition => ("network-partition", "Network partition", "A is cut off during a long job"),
            Incident::StoreRestarts => ("store-restarts", "The store restarts", "A holds the lock, and then B asks"),
            Incident::StoreFailsOver => {
                ("store-fails-over", "The store fails over", "Its standby has not seen A’s lock")
            }
        };
        IncidentTexts { name, title, detail }
    }
}

struct IncidentTexts {
    name: &'static str,
    title: &'static str,
    detail: &'static str,
}

/// The names of the first two replicas, unless they are A and B.
fn custom_names(replicas: &[String]) -> Option<(&str, &str)> {
    match replicas {
        [first, second, ..] if first != "A" || second != "B" => Some((first, second)),
        _ => None,
    }
}
