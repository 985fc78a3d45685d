//! Records the store commands of one lock attempt from a replica's events. They are the benchmark's baseline, because
//! any implementation of the lock strategy has to send them.

use domain::event::{CommandName, Kind, Line, Param, StoreCommand};

use super::SCHEDULE;

/// Commands that were sent at the same time.
pub(crate) type Step = Vec<StoreCommand>;

/// The commands of an attempt that got the lock.
#[derive(Clone, Default)]
pub(crate) struct RecordedAttempt {
    /// The commands sent before the lock was granted.
    pub acquiring: Vec<Step>,
    /// The commands sent after the lock was granted.
    pub after_grant: Vec<Step>,
    token: String,
    fire_ms: i64,
    owner: String,
}

impl RecordedAttempt {
    /// Extracts the store commands from the events of one attempt. `None` if the attempt did not get the lock.
    pub fn of(lines: &[Line], fire_ms: i64) -> Option<RecordedAttempt> {
        let mut recorded = RecordedAttempt { fire_ms, ..RecordedAttempt::default() };
        let (mut granted, mut answered) = (false, true);
        for Line { kind, .. } in lines {
            match kind {
                Kind::SlotDue { attempt, .. } => recorded.owner = attempt.to_string(),
                Kind::Granted { token, .. } => {
                    granted = true;
                    recorded.token.clone_from(&token.0);
                }
                Kind::Sent { attempt: Some(_), command, .. } if command.name != CommandName::Audit => {
                    let steps = if granted { &mut recorded.after_grant } else { &mut recorded.acquiring };
                    match steps.last_mut() {
                        Some(step) if !answered => step.push(command.clone()),
                        _ => steps.push(vec![command.clone()]),
                    }
                    answered = false;
                }
                Kind::Answered { attempt: Some(_), .. } => answered = true,
                _ => {}
            }
        }
        granted.then_some(recorded)
    }

    pub fn commands(&self) -> impl Iterator<Item = &StoreCommand> {
        self.acquiring.iter().chain(&self.after_grant).flatten()
    }

    /// Whether the strategy acquires the lock on several nodes at once.
    pub fn has_quorum(&self) -> bool {
        self.acquiring.iter().any(|step| step.len() > 1)
    }

    /// Adapts a recorded command parameter to another client and another fire time. Also renames the lock, so that
    /// baseline clients do not compete with replicas.
    pub fn param(&self, param: &Param, contender: &str, fire_ms: i64) -> Param {
        let Param::Text(text) = param else {
            return if *param == Param::Int(self.fire_ms) { Param::Int(fire_ms) } else { param.clone() };
        };
        Param::Text(
            text.replace(&self.token, &format!("{contender:0>40}"))
                .replace(&self.owner, contender)
                .replace(&self.fire_ms.to_string(), &fire_ms.to_string())
                .replace(SCHEDULE, "bare"),
        )
    }
}
