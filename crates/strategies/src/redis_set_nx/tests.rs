//! Tests the parts of `redis-set-nx` that other lease strategies lack: generating epochs, waiting for replication, and
//! its broken variants. The tests in `lease` cover the shared state machine.

use domain::event::CommandName;

use super::RedisSetNx;
use crate::redis_keys::{KeyLockCommand, KeyLockModel};
use crate::testing::*;

fn new_driver(variant: Option<&'static str>) -> FakeDriver<RedisSetNx> {
    FakeDriver::new(&Setup { strategy: "redis-set-nx".into(), ..Setup::default() }, variant)
}

fn guarded() -> FakeDriver<RedisSetNx> {
    let guard = vec![Guard::CurrentEpoch];
    FakeDriver::new(&Setup { strategy: "redis-set-nx".into(), guard, ..Setup::default() }, None)
}

/// Runs one attempt per token, and returns the first command called `name` from each attempt.
fn commands(variant: Option<&'static str>, tokens: &[&str], name: &str) -> Vec<KeyLockCommand> {
    let one = |token: &&str| {
        let mut driver = new_driver(variant);
        driver.due_with(Token((*token).to_owned()), 0);
        // The first command of `look-then-take` is a GET: nil means that the lock is free.
        driver.reply(if variant == Some("look-then-take") { nil() } else { ok() });
        if driver.strategy.state() == "acquiring" {
            driver.reply(count(1));
        }
        driver.entered();
        driver.work_ended(WorkEnd::Failed);
        driver.left();
        driver.sent.iter().find(|(_, _, op)| op.wire().name.as_str() == name).expect("it is sent").2.clone()
    };
    tokens.iter().map(one).collect()
}

fn apply(store: &mut KeyLockModel, at: u64, command: &KeyLockCommand) -> Reply {
    command.apply(store, At(at))
}

#[test]
fn undisturbed_attempt_needs_no_epochs_without_a_guard() {
    let mut driver = new_driver(None);
    assert_eq!(driver.strategy.sessions().len(), 1);
    assert_eq!(short(&driver.due()), ["send acquire"]);
    assert_eq!(driver.last_command().text, "SET $1 $2 NX PX $3");
    assert_eq!(short(&driver.at(1010).reply(ok())), ["enter until 3950"]);
    driver.entered();
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until 3950"]);
    driver.effect_sent();
    driver.answered(EffectAnswer::Accepted);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(short(&driver.reply(count(1))), ["executed: effect accepted"]);
}

#[test]
fn epoch_is_minted_before_the_grant_and_published_after_it() {
    let mut driver = guarded();
    assert_eq!(driver.strategy.sessions().len(), 2);
    assert_eq!(short(&driver.due()), ["send mint"]);
    assert_eq!(short(&driver.at(1100).reply(granted(7))), ["send acquire"]);
    assert_eq!(short(&driver.at(1200).reply(ok())), ["send publish"]);
    match &driver.at(1300).reply(rows(1))[..] {
        [Output::Enter { epoch, not_after, nodes, .. }] => {
            assert_eq!(*epoch, Some(7));
            assert_eq!(*not_after, Some(At(4050)), "counted from when the lock was asked for");
            assert_eq!(nodes[..], [Endpoint::Redis(1)]);
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn overtaken_attempt_retries_with_a_new_epoch_and_a_new_token() {
    let mut driver = guarded();
    driver.due();
    driver.reply(granted(7));
    let first = driver.last_command().params[1].clone();
    driver.reply(ok());
    assert_eq!(short(&driver.reply(rows(0))), ["send release"]);
    assert!(driver.reply(count(1)).is_empty());
    assert_eq!(driver.strategy.state(), "waiting");
    assert_eq!(short(&driver.fire_next_timer()), ["send mint again"]);
    assert_eq!(short(&driver.reply(granted(9))), ["send acquire again"]);
    assert_ne!(driver.last_command().params[1], first);
    driver.reply(ok());
    assert_eq!(short(&driver.reply(rows(1)))[0][..11], *"enter until");
}

/// Makes the acquisition fail as if another replica had published a newer epoch, then starts the retry.
fn overtake(driver: &mut FakeDriver<RedisSetNx>) {
    driver.reply(granted(7));
    driver.reply(ok());
    driver.reply(rows(0));
    driver.reply(count(1));
    driver.fire_next_timer();
}

/// An attempt retries after another replica published a newer epoch. The retry finds the lock busy, and the attempt
/// ends because the set-up allows no waiting.
#[test]
fn overtaken_attempt_does_not_wait_for_a_busy_lock() {
    let mut driver = guarded();
    driver.due();
    overtake(&mut driver);
    driver.reply(granted(8));
    assert_eq!(short(&driver.reply(nil())), ["skipped: busy"]);
}

/// `publish` stores the new epoch only if the stored epoch is unchanged since the new one was generated. A delayed
/// `publish` therefore cannot overwrite a later holder's epoch.
#[test]
fn publish_names_the_epoch_that_it_may_replace() {
    let mut driver = guarded();
    driver.due();
    driver.reply(Reply::Rows { affected: 1, row: vec![Param::Int(7), Param::Int(4)] });
    driver.reply(ok());
    assert_eq!(driver.last_command().params[1..], [Param::Int(7), Param::Int(4)]);
}

#[test]
fn attempt_gives_up_after_being_overtaken_four_times() {
    let mut driver = guarded();
    driver.due();
    for _ in 0..3 {
        overtake(&mut driver);
    }
    driver.reply(granted(7));
    driver.reply(ok());
    driver.reply(rows(0));
    assert_eq!(short(&driver.reply(count(1))), ["skipped: overtaken by a newer epoch"]);
}

#[test]
fn grant_that_expires_while_its_epoch_is_published_is_released() {
    let mut driver = guarded();
    driver.due();
    driver.reply(granted(7));
    driver.reply(ok());
    assert_eq!(short(&driver.at(3950).reply(rows(1))), ["send release"]);
    assert_eq!(short(&driver.reply(count(0))), ["skipped: granted too late"]);
}

#[test]
fn unanswered_mint_ends_the_attempt_and_unanswered_publish_releases_the_lock() {
    let mut driver = guarded();
    driver.due();
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "skipped: no epoch"]);
    let mut driver = guarded();
    driver.due();
    driver.reply(granted(7));
    driver.reply(ok());
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "send release"]);
    assert_eq!(short(&driver.reply(count(1))), ["skipped: the epoch was not published"]);
}

#[test]
fn wait_1_releases_a_lock_that_was_not_replicated() {
    let mut driver = new_driver(Some("wait-1"));
    driver.due();
    assert_eq!(short(&driver.reply(ok())), ["send confirm"]);
    assert_eq!(driver.last_command().text, "WAIT 1 $1");
    assert_eq!(short(&driver.reply(count(0))), ["send release"]);
    assert_eq!(short(&driver.reply(count(1))), ["skipped: the lock was not replicated"]);
    let mut driver = new_driver(Some("wait-1"));
    driver.due();
    driver.reply(ok());
    assert_eq!(short(&driver.at(1100).reply(count(1))), ["enter until 3950"]);
}

#[test]
fn next_token_is_different_and_has_the_same_length() {
    let token = Token("0123456789abcdef0123456789abcdef01234567".to_owned());
    assert_eq!(token.next().0.len(), 40);
    assert_ne!(token.next(), token);
}

#[test]
fn redis_set_nx_excludes_expires_and_releases_only_its_own_lock() {
    let (mut store, names) = (KeyLockModel::default(), ["a", "b"]);
    let (take, free) = (commands(None, &names, "acquire"), commands(None, &names, "release"));
    assert_eq!(apply(&mut store, 0, &take[0]), ok());
    assert_eq!(apply(&mut store, 2999, &take[1]), nil());
    assert_eq!(apply(&mut store, 3000, &take[1]), ok());
    assert_eq!(apply(&mut store, 3001, &free[0]), count(0));
    assert_eq!(apply(&mut store, 3002, &free[1]), count(1));
    assert_eq!(apply(&mut store, 3003, &take[0]), ok());
}

#[test]
fn plain_del_releases_the_lock_of_another() {
    let (mut store, names) = (KeyLockModel::default(), ["a", "b"]);
    let (take, free) = (commands(Some("plain-del"), &names, "acquire"), commands(Some("plain-del"), &names, "release"));
    apply(&mut store, 0, &take[0]);
    apply(&mut store, 3000, &take[1]);
    assert_eq!(apply(&mut store, 3001, &free[0]), count(1));
    assert_eq!(apply(&mut store, 3002, &take[0]), ok());
}

#[test]
fn look_then_take_lets_in_two_replicas_that_looked_before_either_took() {
    let variant = Some("look-then-take");
    let (looks, takes) = (commands(variant, &["a", "b"], "look"), commands(variant, &["a", "b"], "acquire"));
    let mut store = KeyLockModel::default();
    assert_eq!((apply(&mut store, 0, &looks[0]), apply(&mut store, 1, &looks[1])), (nil(), nil()));
    assert_eq!((apply(&mut store, 2, &takes[0]), apply(&mut store, 3, &takes[1])), (ok(), ok()));
    let mut driver = new_driver(variant);
    assert_eq!(short(&driver.due()), ["send look"]);
    let taken = apply(&mut store, 4, &looks[0]);
    assert_eq!(short(&driver.reply(taken)), ["skipped: busy"], "a late look finds the lock busy");
}

#[test]
fn setnx_expire_never_expires_between_its_commands() {
    let mut store = KeyLockModel::default();
    let variant = Some("setnx-expire");
    assert_eq!(apply(&mut store, 0, &commands(variant, &["a"], "acquire")[0]), count(1));
    assert_eq!(apply(&mut store, 1 << 40, &commands(variant, &["b"], "acquire")[0]), count(0));
    assert_eq!(apply(&mut store, 1 << 40, &commands(variant, &["a"], "expire")[0]), count(1));
    assert_eq!(apply(&mut store, 1 << 41, &commands(variant, &["b"], "acquire")[0]), count(1));
}

#[test]
fn whole_seconds_rounds_half_a_second_down_to_zero() {
    let mut driver = FakeDriver::<RedisSetNx>::new(&Setup { lease_ms: 500, ..Setup::default() }, Some("whole-seconds"));
    driver.due();
    assert_eq!(driver.last_command().params[2], Param::Int(0));
    let refused = driver.sent[0].2.apply(&mut KeyLockModel::default(), At(0));
    assert_eq!(short(&driver.reply(refused)), ["skipped: the store refused"]);
}

#[test]
fn host_token_lets_in_two_processes_on_one_host() {
    let take = commands(Some("host-token"), &["a", "b"], "acquire");
    let mut store = KeyLockModel::default();
    assert_eq!(apply(&mut store, 0, &take[0]), ok());
    assert_eq!(apply(&mut store, 1, &take[1]), ok());
    assert_eq!(apply(&mut store, 2, &commands(None, &["c"], "acquire")[0]), nil());
}

#[test]
fn insists_repeats_a_release_that_was_answered_with_not_yours() {
    let mut driver = new_driver(Some("insists"));
    driver.due();
    driver.reply(ok());
    driver.entered();
    driver.work_ended(WorkEnd::Failed);
    driver.left();
    for _ in 0..20 {
        assert!(driver.reply(count(0)).is_empty());
        assert_eq!(short(&driver.fire_next_timer()), ["send release again"]);
    }
    assert!(driver.now > At(4000), "beyond the lease's end");
}

#[test]
fn late_count_enters_on_an_expired_grant() {
    let mut driver = new_driver(Some("late-count"));
    driver.due();
    assert_eq!(short(&driver.at(9000).reply(ok())), ["enter until 11950"]);
    let mut driver = new_driver(None);
    driver.due();
    assert_eq!(short(&driver.at(9000).reply(ok())), ["send release"]);
}

#[test]
fn leaks_cancelled_waits_until_the_lease_expires() {
    let mut driver = new_driver(Some("leaks-cancelled"));
    driver.due();
    driver.reply(ok());
    driver.entered();
    driver.cancel();
    driver.work_ended(WorkEnd::Stopped);
    assert!(driver.left().is_empty());
    assert_eq!(driver.strategy.next_timer(), Some(At(4000)));
    assert_eq!(short(&driver.at(4000).fire_timer()), ["failed: cancelled"]);
}

#[test]
fn no_jitter_retries_in_step() {
    for (variant, in_step) in [(Some("no-jitter"), true), (None, false)] {
        let again = |jitter| {
            let setup = Setup { acquire_timeout_ms: 1000, ..Setup::default() };
            let mut driver = FakeDriver::<RedisSetNx>::new(&setup, variant);
            driver.due_with(Token("a".to_owned()), jitter);
            driver.reply(nil());
            driver.strategy.next_timer()
        };
        assert_eq!(again(7) == again(30_000), in_step);
    }
}

#[test]
fn scripts_use_one_key_and_are_loaded_first() {
    let variants = RedisSetNx::info().variants.iter().map(|variant| Some(variant.name)).chain([None]);
    for variant in variants {
        let prepared = new_driver(variant).strategy.sessions().remove(0).prepare;
        for name in ["acquire", "release"] {
            let wire = commands(variant, &["a"], name)[0].wire();
            if matches!(wire.language, CommandLanguage::Lua | CommandLanguage::LuaByHash) {
                assert!(prepared.contains(&wire.text), "{variant:?}: {name} was not loaded");
                let keys = wire.params.iter().filter(|param| matches!(param, Param::Key(_))).count();
                let named = (1..=9).filter(|n| wire.text.contains(&format!("KEYS[{n}]"))).count();
                let two = variant == Some("two-keys") && name == "release";
                assert_eq!((keys, named), if two { (2, 2) } else { (1, 1) }, "{variant:?}: {name}");
            }
            let shown = RedisSetNx::info()
                .command(RedisSetNx::info().variant(variant.unwrap_or("")), CommandName::named(name).unwrap());
            assert_eq!(shown, Some(wire.text), "{variant:?}");
        }
    }
}
