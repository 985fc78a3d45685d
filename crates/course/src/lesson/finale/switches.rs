//! The five changes that the learner can make to the job.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Switch {
    Lock,
    AtLeast,
    Retry,
    Renew,
    Key,
}

/// The switches that are on. Three of them need the lock, so there are 18 settings. Written as `lock,retry`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Switches([bool; Switch::ALL.len()]);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InvalidSwitches {
    Unknown(String),
    NeedsLock(Switch),
}

impl Switch {
    /// In the order in which each one mends what the one before has left open.
    pub const ALL: [Switch; 5] = [Switch::Lock, Switch::AtLeast, Switch::Retry, Switch::Renew, Switch::Key];

    /// The identifier in forms and addresses.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The number that ties the switch to its lines in the listing.
    pub fn number(self) -> u8 {
        self as u8 + 1
    }

    /// The title, and a shorter one for phones.
    pub fn titles(self) -> (&'static str, &'static str) {
        match self {
            Switch::Lock => ("Lock", "Lock"),
            Switch::AtLeast => ("Keep the lock longer", "Keep lock"),
            Switch::Retry => ("Retry an unfinished tick", "Retry"),
            Switch::Renew => ("Renew the lease", "Renew"),
            Switch::Key => ("Idempotency key", "Key"),
        }
    }

    /// Code stands between backticks.
    pub fn detail(self) -> &'static str {
        match self {
            Switch::Lock => "ShedLock takes a database lease, which it calls `lockAtMostFor`.",
            Switch::AtLeast => "`lockAtLeastFor` keeps the lock after a quick job.",
            Switch::Retry => "This is your own code, because ShedLock never retries.",
            Switch::Renew => "ShedLock extends it while the job runs.",
            Switch::Key => "The bank pays each key only once.",
        }
    }
}

impl Switches {
    pub fn all() -> Vec<Switches> {
        Switch::ALL.into_iter().fold(vec![Switches::default()], |settings, switch| {
            settings.into_iter().flat_map(|off| [Ok(off), off.with(switch)]).flatten().collect()
        })
    }

    pub fn has(self, switch: Switch) -> bool {
        self.0[switch as usize]
    }

    pub fn allows(self, switch: Switch) -> bool {
        matches!(switch, Switch::Lock | Switch::Key) || self.has(Switch::Lock)
    }

    pub fn with(mut self, switch: Switch) -> Result<Switches, InvalidSwitches> {
        self.0[switch as usize] = true;
        self.allows(switch).then_some(self).ok_or(InvalidSwitches::NeedsLock(switch))
    }

    /// Also turns off what needs that switch.
    pub fn without(mut self, switch: Switch) -> Switches {
        self.0[switch as usize] = false;
        Switches(Switch::ALL.map(|other| self.has(other) && self.allows(other)))
    }

    /// The switch that was flipped, if one flip leads here from `before`.
    pub fn flipped_since(self, before: Switches) -> Option<Switch> {
        let leads_here = |switch: &Switch| before.with(*switch) == Ok(self) || before.without(*switch) == self;
        Switch::ALL.into_iter().find(leads_here).filter(|_| self != before)
    }

    /// The next step of "Show me".
    pub fn first_off(self) -> Option<Switch> {
        Switch::ALL.into_iter().find(|switch| !self.has(*switch))
    }
}

impl FromStr for Switch {
    type Err = InvalidSwitches;

    fn from_str(name: &str) -> Result<Switch, InvalidSwitches> {
        let found = Switch::ALL.into_iter().find(|switch| switch.name().eq_ignore_ascii_case(name.trim()));
        found.ok_or_else(|| InvalidSwitches::Unknown(name.to_owned()))
    }
}

impl FromStr for Switches {
    type Err = InvalidSwitches;

    fn from_str(names: &str) -> Result<Switches, InvalidSwitches> {
        let named: Vec<Switch> = names.split_terminator(',').map(str::parse).collect::<Result<_, _>>()?;
        Switch::ALL.into_iter().filter(|switch| named.contains(switch)).try_fold(Switches::default(), Switches::with)
    }
}

impl fmt::Display for Switches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = Switch::ALL.into_iter().filter(|switch| self.has(*switch)).map(Switch::name).collect();
        f.write_str(&names.join(","))
    }
}

impl TryFrom<String> for Switches {
    type Error = InvalidSwitches;

    fn try_from(names: String) -> Result<Switches, InvalidSwitches> {
        names.parse()
    }
}

impl From<Switches> for String {
    fn from(switches: Switches) -> String {
        switches.to_string()
    }
}

impl fmt::Display for InvalidSwitches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InvalidSwitches::Unknown(name) => {
                write!(f, "There is no switch {name:?}. Choose from {}.", Switch::ALL.map(Switch::name).join(", "))
            }
            InvalidSwitches::NeedsLock(switch) => {
                write!(f, "“{}” needs the lock, so turn that on first.", switch.titles().0)
            }
        }
    }
}

impl std::error::Error for InvalidSwitches {}
