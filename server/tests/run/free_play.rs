//! Plays the lab at random, with the moves that its buttons and menus offer, on real stores and without a browser.
//! `AEGIS_SEEDS=17` or `AEGIS_SEEDS=200-299` makes the long test play other seeds.

mod times;

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use app::run::state::menu::{MenuItem, MenuItemKind, MenuTarget};
use app::run::state::{RunProjection, controls};
use domain::action::{Action, NextMove};
use domain::event::{Event, Kind};
use domain::guard::Guard;
use domain::judge::Verdict;
use domain::setup::Setup;
use domain::setup::SetupChange;
use domain::strategy::{self, LockAt, StrategyInfo};
use engine::lab::Lab;
use engine::run::move_list::{ListedMove, parse_address};
use engine::run::runner::{RunOutcome, run};
use film::{Film, Focus, LogIndex};
use futures_util::{FutureExt, StreamExt, stream};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use scenario::Scenario;
use scenario::action::{read_json, to_toml_inline};
use server::control::archive::RunArchive;
use server::live::{Limits, LiveSession, Sessions, StartRequest};
use tokio::time::{sleep, timeout};

use super::LIMIT;
use super::common::{data_dir, lab};

const JOB: &str = "settle-invoices";
const MOVES: usize = 25;
/// One game in so many has a short lease, which runs out in real time. This is prime to the number of locks.
const SHORT_LEASE_EVERY: u64 = 5;
const SHORT_LEASE_MS: u64 = 45_000;
/// Leases, renewals and jobs end after whole thirds of the lease, so the learner thinks a little longer than one or two
/// of those. Such a game has only a few moves, and none of them waits for a timeout. So nothing runs out by chance in
/// the middle of a move, even on a busy machine.
const THOUGHT_MS: u64 = SHORT_LEASE_MS / 3 + 700;
const THOUGHTS: [u64; 3] = [1, 2, 1];
const SHORT_MOVES: usize = 12;

/// One game in so many has a fleet, unless its lease is short. This is prime to the number of locks, too.
const FLEET_EVERY: u64 = 7;
const FLEETS: [usize; 2] = [12, 5];

/// For each lock, one game in so many has replicas that wait for it while it is busy.
const WAITERS_EVERY: u64 = 4;
const WAITING_REPLICAS: usize = 4;
/// The wait outlasts a long job or a short lease, but not a long lease, and never runs out in real time.
const WAIT_MS: u64 = 590_000;

/// The games mostly wait for timeouts.
const AT_A_TIME: usize = 6;

#[tokio::test(flavor = "multi_thread")]
async fn a_few_seeds_on_postgres_and_redis() {
    let is_common = |seed: &u64| !lock_of(*seed).uses.iter().any(|store| store.is_coordinator());
    let with_waiters = (1..).filter(|seed| has_waiters(*seed) && lock_of(*seed).name != "none").take(2);
    play_all((1..).filter(is_common).take(8).chain(with_waiters)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn two_hundred_seeds() {
    let seeds = std::env::var("AEGIS_SEEDS").unwrap_or_else(|_| "0-199".to_owned());
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        first.parse::<u64>().unwrap()..=last.parse().unwrap()
    };
    play_all(seeds.split(',').flat_map(range)).await;
}

fn lock_of(seed: u64) -> &'static StrategyInfo {
    strategy::ALL[seed as usize % strategy::ALL.len()]
}

fn has_waiters(seed: u64) -> bool {
    seed / strategy::ALL.len() as u64 % WAITERS_EVERY == 1
}

async fn play_all(seeds: impl Iterator<Item = u64>) {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let archive = RunArchive::new(lab.clone());
    let sessions =
        Sessions::new(lab.clone(), archive.clone(), Limits { sessions: AT_A_TIME, ..Limits::default() }, Setup::live());
    let play = async |seed: u64| {
        let mut game = Box::pin(RandomSession::begin(&sessions, seed)).await;
        let played = AssertUnwindSafe(Box::pin(game.play(&lab, &archive, &sessions))).catch_unwind().await;
        game.live.close().await;
        let panic = played.err()?;
        let why = panic.downcast_ref::<String>().map_or("see above", String::as_str);
        Some(format!("seed {seed}:\n  {}\n{why}", game.transcript.join("\n  ")))
    };
    let failures: Vec<Option<String>> = stream::iter(seeds).map(play).buffer_unordered(AT_A_TIME).collect().await;
    lab.close().await;
    let failures: Vec<String> = failures.into_iter().flatten().collect();
    assert!(failures.is_empty(), "{} seeds failed\n\n{}", failures.len(), failures.join("\n\n"));
}

/// A session, and what its page has received of it.
struct RandomSession {
    live: Arc<LiveSession>,
    random: StdRng,
    transcript: Vec<String>,
    events: Vec<Event>,
    index: LogIndex,
    state: RunProjection,
}

impl RandomSession {
    async fn begin(sessions: &Sessions, seed: u64) -> RandomSession {
        let mut random = StdRng::seed_from_u64(seed);
        let guard = [Guard::UniqueSlot, Guard::MaxSeen, Guard::CurrentEpoch].get(random.random_range(0..6));
        let is_short = seed.is_multiple_of(SHORT_LEASE_EVERY) && lock_of(seed).has_lease;
        let (chance, long_job_ms) = if is_short { (0.6, SHORT_LEASE_MS * 4 / 3) } else { (0.15, 300_000) };
        let set = SetupChange {
            acquire_timeout_ms: has_waiters(seed).then_some(WAIT_MS),
            strategy: Some(lock_of(seed).name.into()),
            guard: Some(guard.copied().into_iter().collect()),
            retry: Some(random.random_bool(0.6)),
            work_ms: Some(if random.random_bool(chance) { long_job_ms } else { 20 }),
            lease_ms: is_short.then_some(SHORT_LEASE_MS),
            renew: is_short.then_some(seed.is_multiple_of(2 * SHORT_LEASE_EVERY)),
            ..SetupChange::default()
        };
        let has_fleet = seed.is_multiple_of(FLEET_EVERY) && !is_short;
        let replicas = has_fleet.then_some(FLEETS[seed as usize % FLEETS.len()]);
        let replicas = replicas.or(has_waiters(seed).then_some(WAITING_REPLICAS));
        let transcript = vec![to_toml_inline(&Action::Set(set.clone())), format!("{} replicas", replicas.unwrap_or(2))];
        let live = sessions
            .start(&format!("learner-{seed}"), StartRequest { set, replicas, ..StartRequest::default() })
            .await
            .unwrap();
        RandomSession { transcript, ..RandomSession::on(live, random) }
    }

    fn on(live: Arc<LiveSession>, random: StdRng) -> RandomSession {
        RandomSession {
            live,
            random,
            transcript: Vec::new(),
            events: Vec::new(),
            index: LogIndex::default(),
            state: RunProjection::default(),
        }
    }

    async fn play(&mut self, lab: &Lab, archive: &RunArchive, sessions: &Sessions) {
        let _watching = self.live.watch();
        self.receive();
        let moves = if self.has_short_lease() { SHORT_MOVES } else { MOVES };
        let undone = [self.random.random_range(0..moves), moves - 1];
        let mut thoughts = BTreeMap::new();
        if self.has_short_lease() {
            let before_moves = rand::seq::index::sample(&mut self.random, moves, THOUGHTS.len());
            thoughts.extend(before_moves.into_iter().zip(THOUGHTS));
        }
        for number in 0..moves {
            if let Some(count) = thoughts.get(&number) {
                self.think(count * THOUGHT_MS).await;
            }
            let action = self.choose();
            if undone.contains(&number) { self.make_twice(&action).await } else { self.make(&action).await }
        }
        let shown = self.picture_at_rest().await;
        crate::common::timeline::check(&self.events).unwrap_or_else(|problem| panic!("{problem}"));
        let film = self.film();
        let file = self.live.scenario().to_toml();
        let link = self.live.move_summary().await.address;

        Box::pin(self.follow(sessions, &link)).await.assert_is("the link", &shown);

        let stored = archive.log(&self.live.id()).await.unwrap().after(0);
        let stored: Vec<Event> = stored.iter().map(|event| Event::clone(event)).collect();
        let film_of = |log: &[Event]| Film::focused(log, &focus(), &RunProjection::of(log).verdict().ticks).unwrap();
        assert!(
            film == film_of(&stored[..self.events.len()]),
            "the stored log of {} makes another film",
            self.live.id()
        );
        assert_same("the stored run", &shown.frame, &last_frame(&film_of(&stored)));
        assert_same("the stored verdict", &shown.outcomes, &outcomes(RunProjection::of(&stored).verdict()));

        let scenario = Scenario::parse(&file).unwrap_or_else(|problems| panic!("{file}\n{problems:#?}"));
        let replayed = Box::pin(run(lab, &scenario, None)).await;
        assert_eq!(replayed.outcome, RunOutcome::Held, "{file}");
        assert_same("the saved file", &shown.outcomes, &outcomes(&replayed.verdict));
    }

    fn has_short_lease(&self) -> bool {
        self.state.setup.lease_ms == SHORT_LEASE_MS
    }

    async fn think(&mut self, ms: u64) {
        self.transcript.push(format!("Think for {ms} ms"));
        sleep(Duration::from_millis(ms)).await;
        self.picture_at_rest().await;
    }

    /// Opens a link to moves, which ends this game's session.
    async fn follow(&self, sessions: &Sessions, link: &str) -> PageSnapshot {
        let query: BTreeMap<_, _> = url::form_urlencoded::parse(link.split_once('?').unwrap().1.as_bytes()).collect();
        let (setup, moves) = parse_address(&query["setup"], &query["do"]).expect("the link is refused");
        let mut other =
            RandomSession::on(sessions.replace(self.live.owner(), setup).await.unwrap(), StdRng::seed_from_u64(0));
        let _watching = other.live.watch();
        let is_played = other.live.play(moves.into_iter().map(ListedMove::listed).collect()).await;
        let picture = other.picture_at_rest().await;
        other.live.close().await;
        assert!(is_played, "a move of the link fails: {:?}", other.state.trouble);
        picture
    }

    /// Picks a kind of control by its weight, and then one of those that are enabled.
    fn choose(&mut self) -> Action {
        let run = &self.state;
        let on_cards = |control: fn(&RunProjection, &str) -> controls::ActionOrReason| -> Vec<Action> {
            run.replicas.keys().filter_map(|name| control(run, name).ok()).collect()
        };
        let steps = on_cards(controls::step);
        let next_tick = Vec::from_iter(controls::next_tick(run, JOB));
        assert_ne!(steps.len() + next_tick.len(), 0, "nobody can step, and there is no next tick");
        let mut menus = vec![MenuTarget::Store, MenuTarget::Store, MenuTarget::Replica("A".to_owned())];
        for name in run.replicas.keys() {
            menus.extend(
                [MenuTarget::Replica, MenuTarget::StoreWire, MenuTarget::BankWire].map(|menu| menu(name.clone())),
            );
        }
        let entries = pick(&mut self.random, menus).entries(run, JOB);
        let kinds = [
            (20, steps),
            (if run.replicas.len() > 2 { 15 } else { 0 }, controls::step_all(run).into_iter().collect()),
            (3, on_cards(controls::pause_or_resume)),
            (2, on_cards(controls::crash_or_start)),
            (3, controls::pass_lease(run).into_iter().collect()),
            (5, next_tick),
            (if self.has_short_lease() { 0 } else { 9 }, vec![from_menu(&mut self.random, entries)]),
        ];
        let enabled = kinds.iter().filter(|(_, actions)| !actions.is_empty());
        let lots = enabled.flat_map(|(weight, actions)| std::iter::repeat_n(actions, *weight)).collect();
        let actions = pick(&mut self.random, lots).clone();
        pick(&mut self.random, actions)
    }

    async fn make(&mut self, action: &Action) {
        self.transcript.push(to_toml_inline(action));
        let received = read_json(&controls::request(action)).unwrap();
        assert_eq!(received, *action);
        let before = self.events.len();
        let is_queued = |name: &String| {
            let has_row_lock = self.state.strategy().is_some_and(|info| info.lock_at == LockAt::RowLock);
            has_row_lock && self.state.replicas[name].next_move() == Some(NextMove::Wait)
        };
        // Nothing moves a replica whose statement waits in Postgres.
        let step = action.as_step().filter(|(replicas, _)| !replicas.iter().all(is_queued));
        timeout(LIMIT, self.live.act(received)).await.expect("the move hangs").expect("the move fails");
        self.receive();
        assert_eq!(self.state.trouble, None);
        if let Some((replicas, _)) = step {
            let has_moved = |event: &Event| match event.kind {
                Kind::GatePassed { .. } | Kind::WorkEnded { .. } => true,
                // A replica that waits for the lock asks again.
                Kind::Strategy { .. } | Kind::Sent { .. } => self.state.setup.acquire_timeout_ms > 0,
                _ => false,
            };
            assert!(self.events[before..].iter().any(has_moved), "Step is enabled, but does not move {replicas:?}");
        }
    }

    /// Makes a move, undoes it, and makes it again. With a short lease it undoes twice, to show that no time gets lost.
    async fn make_twice(&mut self, action: &Action) {
        let before = self.picture_at_rest().await;
        self.make(action).await;
        let after = self.picture_at_rest().await;
        for _ in 0..if self.has_short_lease() { 2 } else { 1 } {
            self.transcript.push("Undo".to_owned());
            timeout(LIMIT, Box::pin(self.live.undo_actions(1))).await.expect("Undo hangs").expect("Undo fails");
            self.picture_at_rest().await.assert_is("Undo", &before);
            self.make(action).await;
            self.picture_at_rest().await.assert_is("the same move", &after);
        }
    }

    fn receive(&mut self) {
        for event in self.live.log().after(self.state.seq) {
            self.state.push(&event);
            self.index.push(&event);
            self.events.push(Event::clone(&event));
        }
    }

    fn film(&self) -> Film {
        Film::indexed(&self.events, &self.index, &focus(), &self.state.verdict().ticks).unwrap()
    }

    async fn picture_at_rest(&mut self) -> PageSnapshot {
        self.live.wait_until_quiet().await;
        self.receive();
        let run = &self.state;
        let step = |name: &String| format!("{}: {:?}", controls::step_label(run, name), controls::step(run, name));
        let mut buttons: Vec<String> = run.replicas.keys().map(step).collect();
        buttons.push(format!("{:?}, {:?}", controls::pass_lease(run), controls::next_tick(run, JOB)));
        PageSnapshot { frame: last_frame(&self.film()), outcomes: outcomes(run.verdict()), buttons }
    }
}

fn focus() -> Focus {
    Focus::Job(JOB.to_owned())
}

fn pick<T>(random: &mut StdRng, mut choices: Vec<T>) -> T {
    choices.swap_remove(random.random_range(0..choices.len()))
}

fn from_menu(random: &mut StdRng, mut entries: Vec<MenuItem>) -> Action {
    let silent = entries.iter().find(|entry| entry.kind == MenuItemKind::Unavailable && entry.note.is_empty());
    assert_eq!(silent, None, "a disabled entry says why");
    entries.retain(|entry| !matches!(entry.kind, MenuItemKind::Unavailable | MenuItemKind::Divider));
    match pick(random, entries).kind {
        MenuItemKind::Action(action) => *action,
        MenuItemKind::Submenu(entries) => from_menu(random, entries),
        other => panic!("a menu on the stage offers {other:?}"),
    }
}

struct PageSnapshot {
    frame: Vec<String>,
    outcomes: Vec<String>,
    buttons: Vec<String>,
}

impl PageSnapshot {
    fn assert_is(&self, what: &str, expected: &PageSnapshot) {
        assert_same(what, &expected.frame, &self.frame);
        assert_same(what, &expected.outcomes, &self.outcomes);
        assert_same(what, &expected.buttons, &self.buttons);
    }
}

fn assert_same(what: &str, expected: &[String], found: &[String]) {
    let only = |one: &[String], other: &[String]| -> String {
        one.iter().filter(|line| !other.contains(line)).map(|line| format!("\n    {line}")).collect()
    };
    assert!(expected == found, "{what} lacks:{}\nand has:{}", only(expected, found), only(found, expected));
}

/// The cards of the last frame, without times and tokens.
fn last_frame(film: &Film) -> Vec<String> {
    let frame = film.frames.last().unwrap();
    let mut lines = vec![format!("{} ticks, faults {:?}", frame.ticks.len(), frame.faults)];
    for replica in &frame.replicas {
        let film::ReplicaSnapshot { name, path, tick, marker, plans_retry, route, .. } = replica;
        let health = (replica.is_alive(), replica.is_paused());
        let notes: Vec<_> = replica.notes.iter().filter(|(_, text)| !text.starts_with("fencing token")).collect();
        lines.push(format!("{name} {health:?}: tick {tick:?}, {path:?} at {marker:?}, {notes:?}, retry {plans_retry}"));
        lines.push(format!("{name} in the outline: {route:?}"));
    }
    let store = &frame.store;
    lines.push(format!("store {:?} by {:?}", store.state(), store.holder().map(|holder| &holder.replica)));
    let keys: Vec<_> = store.nodes.iter().map(|node| node.holder.as_ref().map(|holder| &holder.replica)).collect();
    lines.push(format!("nodes {keys:?}"));
    lines.extend(
        store.claims.iter().map(|claim| format!("claim {} {:?} by {:?}", claim.tick, claim.state(), claim.owner)),
    );
    lines
        .extend(frame.bank.payments.iter().map(|one| format!("payment {} by {} {:?}", one.tick, one.replica, one.nth)));
    lines.extend(frame.audit.iter().map(|row| format!("{row:?}")));
    lines.sort();
    lines
}

fn outcomes(verdict: &Verdict) -> Vec<String> {
    let ticks = verdict.ticks.iter().enumerate();
    ticks
        .map(|(number, tick)| {
            format!("tick {number}: {:?}, {} payments, {:?}", tick.outcome, tick.payments.len(), tick.notes)
        })
        .collect()
}
