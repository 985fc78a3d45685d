//! What a strategy costs in one run: the time to get the lock, the number of store commands, and the time until another
//! replica takes over from a dead holder. All values are measured in the event log.

use film::StrategyCost;

use domain::event::CommandName;

use super::record::{AttemptRecord, RunRecord};

/// Commands that only serve the lab's own bookkeeping. They do not count towards a strategy's cost.
const BOOKKEEPING_COMMANDS: [CommandName; 1] = [CommandName::Audit];

pub fn cost_of(record: &RunRecord) -> StrategyCost {
    let sent = record.attempts.values().flat_map(|attempt| attempt.commands.values());
    let sent = sent
        .filter(|one| one.sent.is_some() && !one.name.is_some_and(|name| BOOKKEEPING_COMMANDS.contains(&name)))
        .count();
    let slots = record.slots().len();
    StrategyCost {
        grant_us: record.attempts.values().filter_map(grant_us).min(),
        commands: (sent as u64).checked_div(slots as u64).filter(|_| sent > 0),
        takeover_ms: record.verdict().takeover_with_skips_ms.iter().flatten().max().copied(),
    }
}

/// Measures the time from the acquire command to the grant. A quorum lock sends the command to several nodes, so the
/// measurement starts at the first request of the successful round.
fn grant_us(attempt: &AttemptRecord) -> Option<u64> {
    let granted = attempt.granted.as_ref()?.at;
    let before = attempt.commands.values().filter_map(|one| Some((one.sent?.at_us, one)));
    let mut before: Vec<_> = before.filter(|(at_us, _)| *at_us <= granted.at_us).collect();
    before.sort_by_key(|(at_us, _)| *at_us);
    let (_, last) = before.last()?;
    let same_name = before.iter().rev().take_while(|(_, one)| one.name == last.name);
    // Walk backwards through the requests. Stop when a node appears for the second time, because that request belongs
    // to an earlier round.
    let mut nodes = Vec::new();
    let first = same_name.take_while(|(_, one)| {
        let is_first = !nodes.contains(&one.to);
        nodes.push(one.to);
        is_first
    });
    let (first_us, _) = first.last()?;
    Some(granted.at_us.saturating_sub(*first_us))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lesson::test_log::*;

    fn cost(log: &TestLog) -> StrategyCost {
        cost_of(&RunRecord::of(&log.events))
    }

    #[test]
    fn grant_time_starts_at_the_command_that_got_the_lock() {
        let mut log = TestLog::new("", Setup { strategy: "redis-set-nx".into(), ..Setup::default() });
        assert_eq!(cost(&log), StrategyCost::default());
        log.due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Redis(Param::Null));
        assert_eq!(cost(&log).grant_us, None, "the lock was refused");
        log.command(30, "A.1.1", "acquire", Reply::Redis(Param::Text("OK".to_owned())));
        log.granted(33, "A.1.1", &[Endpoint::Redis(1)]).command(50, "A.1.1", "release", Reply::Redis(Param::Int(1)));
        log.command(51, "A.1.1", "audit", Reply::Rows { affected: 1, row: Vec::new() });
        assert_eq!(cost(&log), StrategyCost { grant_us: Some(3000), commands: Some(3), takeover_ms: None });
    }

    #[test]
    fn combining_two_runs_keeps_the_quicker_grant() {
        let one = StrategyCost { grant_us: Some(5), commands: Some(2), takeover_ms: None };
        let other = StrategyCost { grant_us: Some(4), commands: Some(9), takeover_ms: Some(7) };
        assert_eq!(one.or(other), StrategyCost { grant_us: Some(4), commands: Some(2), takeover_ms: Some(7) });
    }
}
