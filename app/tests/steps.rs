//! Tests of what the HTTP API says about a run that is stepped by hand.

use app::run::state::RunState;
use app::run::steps::{MoveHistory, html};
use domain::event::{CommandName, Kind, Param};
use domain::ids::Gate;
use domain::setup::{Gated, Setup};
use sample::{Log, SETTLE};

use crate::sample;

#[test]
fn panel_shows_the_next_step_of_each_replica() {
    let mut log = Log::new(Setup { gated: Gated::Yes(Vec::new()), cron: false, ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    let gate = Gate::Send(Some(CommandName::Acquire));
    let reached = Kind::GateReached {
        attempt: a.id.clone(),
        gate: gate.clone(),
        text: "SET $1 $2 NX".to_owned(),
        params: vec![Param::Text("lock".to_owned()), Param::Int(7)],
    };
    log.replica(1001.0, "A", reached);
    log.pause(1002.0, "B");
    let drawn = html(&RunState::of(&log.events), SETTLE, None);
    assert!(drawn.contains("at gate send:acquire") && drawn.contains("SET $1 $2 NX -- $1 = lock, $2 = 7"), "{drawn}");
    assert!(drawn.contains("stopped") && drawn.contains("Fire the next tick"));
    assert_eq!(drawn.matches("aria-disabled=\"true\"").count(), 2, "only A can take a step");

    log.replica(1003.0, "A", Kind::GatePassed { attempt: a.id, gate });
    let drawn = html(&RunState::of(&log.events), SETTLE, None);
    assert_eq!(drawn.matches("aria-disabled=\"true\"").count(), 3, "no replica waits at a gate");

    let address = "/lab/moves?setup=&do=A".to_owned();
    let moves = MoveHistory { moves: 2, address, can_replay: true, taken_back: "B".to_owned() };
    let drawn = html(&RunState::of(&log.events), SETTLE, Some(moves));
    assert!(drawn.contains("Taken back: <code>B</code>. 2 moves.") && drawn.contains("&amp;do=A"), "{drawn}");
    let drawn = html(&RunState::of(&log.events), SETTLE, Some(MoveHistory::default()));
    assert!(drawn.contains("No moves yet") && !drawn.contains("href"), "{drawn}");
}
