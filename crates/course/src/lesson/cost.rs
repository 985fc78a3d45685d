//! What a strategy costs in one run: the time to get the lock, the number of store commands, and the time until another
//! replica takes over from a dead holder. All values are measured in the event log.

use film::StrategyCost;

use domain::event::CommandName;

use super::record::{AttemptRecord, RunRecord};

/// Commands that only serve the lab's own bookkeeping. They do not count towards a strategy's cost.
const BOOKKEEPING_COMMANDS: [CommandName; 1] = [CommandName::Audit];

pub fn cost_of(record: &RunRecord) -> StrategyCost {
    let commands = record.attempts.values().flat_map(|attempt| attempt.commands.values());
    let sent_count = commands
        .filter(|command| {
            command.sent.is_some() && !command.name.is_some_and(|name| BOOKKEEPING_COMMANDS.contains(&name))
        })
        .count();
    let slot_count = record.slots().len();
    StrategyCost {
        grant_us: record.attempts.values().filter_map(grant_us).min(),
        commands: (sent_count as u64).checked_div(slot_count as u64).filter(|_| sent_count > 0),
        takeover_ms: record.verdict().takeover_with_skips_ms.iter().flatten().max().copied(),
    }
}

/// Measures the time from the acquire command to the grant. A quorum lock sends the command to several nodes, so the
/// measurement starts at the first request of the successful round.
fn grant_us(attempt: &AttemptRecord) -> Option<u64> {
    let granted = attempt.granted.as_ref()?.at;
    let sent_commands = attempt.commands.values().filter_map(|command| Some((command.sent?.at_us, command)));
    let mut sent_before_grant: Vec<_> = sent_commands.filter(|(at_us, _)| *at_us <= granted.at_us).collect();
    sent_before_grant.sort_by_key(|(at_us, _)| *at_us);
    let (_, last) = sent_before_grant.last()?;
    let same_command_backwards = sent_before_grant.iter().rev().take_while(|(_, command)| command.name == last.name);
    // Walk backwards through the requests. Stop when a node appears for the second time, because that request belongs
    // to an earlier round.
    let mut seen_nodes = Vec::new();
    let last_round = same_command_backwards.take_while(|(_, command)| {
        let is_new_node = !seen_nodes.contains(&command.to);
        seen_nodes.push(command.to);
        is_new_node
    });
    let (first_us, _) = last_round.last()?;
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
