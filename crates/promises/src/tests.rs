//! Tests of the rules on small logs, and of the plan that follows from a rehearsal. The server's tests play the whole
//! plan against planted bugs on real stores.

use locks::action::{Action, Direction, Links, Request, Wait};
use locks::event::{Event, Fault, Kind, ProcessName, Reply, Source, StoreCommand};
use locks::ids::{At, CommandId, Endpoint};
use locks::promise::Promise;
use locks::strategy::own::Profile;
use locks::strategy::own::protocol::LOST;
use scenario::Scenario;

use crate::judge::{Part, Symptom, first_breach};
use crate::plan::{self, LongLease, places};
use crate::transcript::Transcript;

const NODE: Endpoint = Endpoint::Redis(1);
const SHORT: Request = Request::Acquire { lease_ms: 2000, wait_ms: 0, renew: false };
const WAITS: Request = Request::Acquire { lease_ms: 2000, wait_ms: 8000, renew: false };
const LONG: Request = Request::Acquire { lease_ms: 120_000, wait_ms: 0, renew: false };
const RENEW: Request = Request::Renew { lease_ms: 2000 };
const GRANTED: &str = r#"{"granted":true}"#;
const RENEWS: &str = r#"{"granted":true,"renews":true}"#;
const REFUSED: &str = r#"{"granted":false}"#;
const HELD: &str = r#"{"held":true}"#;
const RELEASED: &str = r#"{"released":true}"#;
const NOT_RELEASED: &str = r#"{"released":false}"#;
const ERROR: &str = r#"{"error":"closed"}"#;

/// A log whose clock advances by a millisecond with each event.
#[derive(Clone, Default)]
struct Log {
    events: Vec<Event>,
    now_ms: u64,
}

impl Log {
    fn add(mut self, source: Source, kind: Kind) -> Log {
        self.now_ms += 1;
        let seq = self.events.len() as u64 + 1;
        self.events.push(Event { seq, at_us: self.now_ms * 1000, until_us: None, source, kind });
        self
    }

    fn by(self, name: &str, kind: Kind) -> Log {
        self.add(Source::Replica { name: name.to_owned(), incarnation: 1 }, kind)
    }

    fn step(self, action: Action) -> Log {
        self.add(Source::Runner, Kind::StepBegan { step: 1, action })
    }

    fn send(self, name: &str, request: Request) -> Log {
        let command = StoreCommand {
            command: CommandId(1),
            name: request.name().into(),
            to: NODE,
            session: "job/adapter".to_owned(),
            text: request.line("job"),
            params: Vec::new(),
            timeout_ms: 0,
            binding: None,
        };
        let step = Action::Wait(Wait::Answer { replica: name.to_owned() });
        self.step(step).by(name, Kind::Sent { attempt: None, lock: "job".to_owned(), command })
    }

    fn answer_until(self, name: &str, request: Request, line: &str, valid_until: Option<At>) -> Log {
        let reply = Reply::Adapter { line: line.to_owned(), valid_until };
        let op = request.name().to_owned();
        self.by(
            name,
            Kind::Answered {
                attempt: None,
                lock: "job".into(),
                command: CommandId(1),
                name: op.into(),
                reply,
                took_us: 0,
            },
        )
    }

    fn answer(self, name: &str, request: Request, line: &str) -> Log {
        self.answer_until(name, request, line, None)
    }

    /// A store request and its reply.
    fn says(self, name: &str, text: &str) -> Log {
        let nth = self.now_ms;
        let source = Source::Link { replica: name.to_owned(), endpoint: NODE };
        let kind = |direction, text: &str| Kind::AdapterTraffic {
            connection: 1,
            nth,
            direction,
            text: text.into(),
            is_held: false,
        };
        self.add(source.clone(), kind(Direction::Request, text)).add(source, kind(Direction::Reply, "1"))
    }

    fn call(self, name: &str, request: Request, line: &str) -> Log {
        self.send(name, request).says(name, "EVAL job").answer(name, request, line)
    }

    fn sleep(mut self, ms: u64) -> Log {
        self.now_ms += ms;
        self
    }

    fn cut(self) -> Log {
        self.add(
            Source::Runner,
            Kind::FaultBegan { fault: 1, what: Fault::Cut { replica: "A".into(), endpoint: NODE } },
        )
    }

    fn heal(self, drop: bool) -> Log {
        let links = Links { replica: vec!["A".into()], endpoint: vec![NODE] };
        let what = Fault::Cut { replica: "A".into(), endpoint: NODE };
        self.step(Action::Heal { links, drop }).add(Source::Runner, Kind::FaultEnded { fault: 1, what })
    }

    /// A's renewal reaches the store, and the link holds back the reply.
    fn renew_without_reply(self) -> Log {
        let what = Fault::Hold { replica: "A".into(), endpoint: NODE, direction: Direction::Reply };
        let source = Source::Link { replica: "A".to_owned(), endpoint: NODE };
        let text = "EVAL extend".to_owned();
        let extend = Kind::AdapterTraffic { connection: 2, nth: 1, direction: Direction::Request, text, is_held: true };
        self.add(Source::Runner, Kind::FaultBegan { fault: 1, what }).send("A", RENEW).add(source, extend)
    }

    fn kill(self) -> Log {
        let what = Fault::Kill { process: ProcessName::Replica("A".into()) };
        self.add(Source::Runner, Kind::FaultBegan { fault: 2, what })
    }

    fn lost(self) -> Log {
        self.by("A", Kind::AdapterOutput { text: LOST.to_owned() })
    }

    fn transcript(self) -> Transcript {
        Transcript::of(&self.add(Source::Runner, Kind::StepEnded { step: 1, problem: None }).events)
    }

    fn verdict(self) -> Option<(Symptom, Part)> {
        first_breach(&self.transcript()).map(|breach| (breach.symptom, breach.part))
    }
}

fn holding(grant: &str) -> Log {
    Log::default().call("A", SHORT, grant)
}

#[test]
fn a_second_grant_is_a_bug_only_within_the_lease() {
    assert_eq!(
        holding(GRANTED).sleep(1000).call("B", LONG, GRANTED).verdict(),
        Some((Symptom::TwoHolders, Part::Acquire))
    );
    assert_eq!(holding(GRANTED).sleep(1950).call("B", LONG, GRANTED).verdict(), None);
    let renewed = holding(GRANTED).sleep(1000).call("A", RENEW, HELD).sleep(1500);
    assert_eq!(renewed.call("B", LONG, GRANTED).verdict(), Some((Symptom::RenewalDoesNotLast, Part::Renew)));
}

#[test]
fn a_failing_renewal_must_not_give_the_lock_away_before_it_answers() {
    let renewing = holding(GRANTED).renew_without_reply();
    let verdict = |log: Log| log.call("B", LONG, GRANTED).answer("A", RENEW, r#"{"held":false}"#).verdict();
    assert_eq!(verdict(renewing.clone().says("A", "EVAL unlock")), Some((Symptom::RenewalLetsGo, Part::Renew)));
    assert_eq!(verdict(renewing), Some((Symptom::TwoHolders, Part::Acquire)));
}

#[test]
fn a_late_grant_is_the_gap_of_every_lease_unless_it_claims_a_deadline() {
    let late = Log::default().cut().send("A", SHORT).sleep(2100).call("B", LONG, GRANTED).heal(false);
    assert_eq!(late.clone().answer("A", SHORT, GRANTED).verdict(), None);
    assert_eq!(late.clone().answer_until("A", SHORT, GRANTED, Some(At(1600))).verdict(), None);
    assert_eq!(
        late.answer_until("A", SHORT, GRANTED, Some(At(4000))).verdict(),
        Some((Symptom::LateDeadline, Part::Acquire))
    );
}

#[test]
fn the_last_request_before_a_stolen_lock_is_to_blame() {
    let late = holding(GRANTED).sleep(2100).call("B", LONG, GRANTED).call("A", Request::Release, RELEASED);
    assert_eq!(late.clone().call("C", LONG, REFUSED).verdict(), None);
    assert_eq!(late.call("C", LONG, GRANTED).verdict(), Some((Symptom::FreesOthersLock, Part::Release)));
}

#[test]
fn a_lost_lock_must_not_be_renewed_or_kept_quiet() {
    let ousted = |grant| {
        holding(grant).cut().sleep(2100).call("B", LONG, GRANTED).call("B", Request::Release, RELEASED).heal(false)
    };
    assert_eq!(ousted(GRANTED).call("A", RENEW, HELD).verdict(), Some((Symptom::RenewsLostLock, Part::Renew)));
    assert_eq!(ousted(GRANTED).sleep(2900).verdict(), None);
    assert_eq!(ousted(RENEWS).sleep(2900).verdict(), Some((Symptom::SilentLoss, Part::Renew)));
    assert_eq!(ousted(RENEWS).sleep(600).lost().sleep(2300).verdict(), None);
}

#[test]
fn the_lock_must_be_free_after_a_release_and_a_lease_after_a_crash() {
    let probe = |log: Log| log.call("B", LONG, REFUSED).verdict();
    let released = holding(GRANTED).call("A", Request::Release, RELEASED);
    assert_eq!(probe(released), Some((Symptom::NotReleased, Part::Release)));
    assert_eq!(probe(holding(GRANTED).call("A", Request::Release, NOT_RELEASED)), None);
    assert_eq!(probe(holding(GRANTED).kill().sleep(2500)), None);
    assert_eq!(probe(holding(GRANTED).kill().sleep(2900)), Some((Symptom::DoesNotExpire, Part::Acquire)));
    assert_eq!(
        probe(holding(GRANTED).call("A", RENEW, HELD).kill().sleep(2900)),
        Some((Symptom::DoesNotExpire, Part::Renew))
    );
    let unanswered = holding(GRANTED).renew_without_reply().heal(true).answer("A", RENEW, ERROR);
    assert_eq!(probe(unanswered.sleep(2900)), Some((Symptom::DoesNotExpire, Part::Renew)));
    assert_eq!(probe(holding(RENEWS).sleep(9000)), None);
    assert_eq!(probe(holding(r#"{"granted":true,"lease_ms":5000}"#).kill().sleep(2900)), None);
}

#[test]
fn a_cancelled_release_must_be_repeatable() {
    let cancelled =
        holding(GRANTED).send("A", Request::Release).send("A", Request::Cancel).answer("A", Request::Release, ERROR);
    let repeated = cancelled.call("A", Request::Release, NOT_RELEASED);
    assert_eq!(repeated.call("B", LONG, REFUSED).verdict(), Some((Symptom::NotReleased, Part::Release)));
}

#[test]
fn nothing_may_follow_a_release() {
    let released = || holding(RENEWS).call("A", Request::Release, RELEASED);
    assert_eq!(released().lost().verdict(), Some((Symptom::FalseLoss, Part::Release)));
    assert_eq!(released().sleep(600).says("A", "EVAL job").verdict(), Some((Symptom::StillSends, Part::Release)));
    assert_eq!(released().says("A", "UNSUBSCRIBE job").sleep(600).says("A", "PING").verdict(), None);
}

#[test]
fn a_waiter_must_wake_up_and_keep_its_limit() {
    let waiting = Log::default().call("B", LONG, GRANTED).send("A", WAITS).sleep(2300);
    let woken = |ms| waiting.clone().call("B", Request::Release, RELEASED).sleep(ms);
    assert_eq!(woken(2000).answer("A", WAITS, GRANTED).verdict(), None);
    assert_eq!(woken(5000).answer("A", WAITS, GRANTED).verdict(), Some((Symptom::Oversleeps, Part::Acquire)));
    let stale = woken(1).answer_until("A", WAITS, GRANTED, Some(At(2000)));
    assert_eq!(stale.verdict(), Some((Symptom::ExpiredOnArrival, Part::Acquire)));
    assert_eq!(waiting.sleep(16_000).verdict(), Some((Symptom::Overwaits, Part::Acquire)));
}

#[test]
fn a_wait_inside_postgres_is_blamed_on_the_replica_that_is_held_up() {
    let blame = |log: Log, request| {
        let source = Source::Link { replica: "B".to_owned(), endpoint: Endpoint::Postgres };
        let text = "UPDATE locks".to_owned();
        let update =
            Kind::AdapterTraffic { connection: 2, nth: 1, direction: Direction::Request, text, is_held: false };
        let breach = first_breach(&log.send("B", request).add(source, update).sleep(19_000).transcript());
        breach.map(|breach| (breach.symptom, breach.replica))
    };
    for request in [WAITS, LONG] {
        assert_eq!(blame(holding(RENEWS).cut(), request), Some((Symptom::WaitsInStore, "A".to_owned())));
    }
    assert_eq!(blame(holding(RENEWS), WAITS), Some((Symptom::Overwaits, "B".to_owned())));
}

#[test]
fn a_client_need_not_reconnect_but_must_not_call_a_free_lock_busy() {
    let twice = |line| {
        let reset = holding(GRANTED).cut().heal(true).send("A", Request::Release).answer("A", Request::Release, ERROR);
        let tried = (0..2).fold(reset.sleep(2900), |log, _| log.send("A", SHORT).answer("A", SHORT, line));
        tried.call("B", LONG, GRANTED).verdict()
    };
    assert_eq!(twice(ERROR), None);
    assert_eq!(twice(REFUSED), Some((Symptom::RefusedForGood, Part::Acquire)));
}

#[test]
fn a_run_that_overslept_is_too_slow() {
    let slept = |ms| Log::default().step(Action::Wait(Wait::Ms(1000))).sleep(ms).transcript().was_too_slow();
    assert_eq!([slept(1100), slept(1400)], [false, true]);
}

#[test]
fn places_are_capped_for_long_calls_and_polling_loops() {
    let numbers =
        |commands: &[&str], is_loop| places(commands, is_loop).iter().map(|place| place.nth).collect::<Vec<_>>();
    assert_eq!(numbers(&["SET"; 9], false), [4, 5, 6, 7, 8, 9]);
    assert_eq!(numbers(&["SET", "SUBSCRIBE", "SET", "SET", "SET", "SET"], true), [1, 2, 3, 4]);
}

#[test]
fn every_planned_run_is_a_valid_scenario_file() {
    for (grant, nodes) in [(GRANTED, 1), (RENEWS, 1), (GRANTED, 5)] {
        let used = |log: Log| {
            log.call("A", SHORT, grant).call("A", RENEW, HELD).says("A", "EVALSHA").call(
                "A",
                Request::Release,
                RELEASED,
            )
        };
        let mut rehearsed = used(used(Log::default())).transcript();
        rehearsed.messages.iter_mut().for_each(|message| message.to = Endpoint::Redis(nodes));
        let profile =
            Profile { uses: (1..=nodes).map(Endpoint::Redis).collect(), can_cancel: true, ..Profile::default() };
        let strikes = plan::strikes(&profile, [&rehearsed; 4]).unwrap();
        assert!(strikes.len() > 30, "{}", strikes.len());
        assert_eq!(strikes.iter().any(|trial| trial.title().contains("on 3 of the five nodes")), nodes == 5);
        for trial in plan::rehearsals().iter().chain(&strikes) {
            let scenario = trial.scenario("own/mine".into(), &[Promise::Freed]);
            let read = Scenario::parse(&scenario.to_toml())
                .unwrap_or_else(|problems| panic!("{}: {problems:?}", trial.title()));
            assert!(read.steps.iter().map(|step| &step.action).eq(&trial.steps()), "{}", trial.title());
            assert_eq!(read.expect, scenario.expect);
        }
    }
}

#[test]
fn a_library_that_renews_by_itself_must_report_a_loss_before_it_is_asked() {
    let rehearsed = holding(RENEWS).transcript();
    let strikes = plan::strikes(&Profile { uses: vec![NODE], ..Profile::default() }, [&rehearsed; 4]).unwrap();
    let steps = strikes.iter().find(|trial| trial.title().contains("B had come and gone")).unwrap().steps();
    let asked = steps.iter().position(|step| matches!(step, Action::Call(call) if call.request == RENEW)).unwrap();
    assert!(matches!(steps[asked - 1], Action::Wait(Wait::Ms(2700..))), "{steps:?}");
}

#[test]
fn a_lease_that_is_too_long_to_wait_for_is_refused() {
    let rehearsed = holding(r#"{"granted":true,"lease_ms":30000}"#).transcript();
    assert_eq!(plan::strikes(&Profile::default(), [&rehearsed; 4]), Err(LongLease { lease_ms: 30_000 }));
}
