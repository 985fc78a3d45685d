//! The version of the rules that play and judge a fault. A result is outdated only if the rules of its own fault have
//! changed since, so only such results have to be measured again.

use domain::application::{Profile, Trial};

/// The version that new runs are logged with. For a change that can change a result, raise it, and return it from
/// [`of_fault`] for the faults concerned. If only the causes or the sentences change, raise it alone: recorded results
/// are then judged again from their logs.
pub const RULES: u32 = 6;

/// The version in which the rules of this fault last changed for an application with this profile.
pub fn of_fault(trial: Trial, profile: &Profile) -> u32 {
    match trial {
        Trial::Healthy if !profile.is_aligned => 5,
        _ if !profile.is_aligned => 3,
        Trial::Race | Trial::KillInJob | Trial::RollingRestart | Trial::RequestFails | Trial::RequestStalls => 3,
        _ => 2,
    }
}
