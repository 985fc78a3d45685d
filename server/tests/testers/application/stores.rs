//! Applications with several stores, with a store of their own, or with something that the lab does not control.

use super::{TestFolder, assert_says};
use crate::common::learner::Learner;
use crate::common::served::Served;

const CLAIM: &str = "claim=$(redis-cli";

/// The example with a Redis as its other store. The job runs only if the store has what `setup` wrote.
fn with_other_store() -> TestFolder {
    let folder = TestFolder::example();
    folder.edit("app.sh", r#"-u "$REDIS_URL""#, r#"-p "$AEGIS_STORE_PORT""#);
    folder.edit("app.sh", CLAIM, &format!(r#"redis-cli -p "$AEGIS_STORE_PORT" GET schema | grep -q v1 && {CLAIM}"#));
    folder.write("store.conf", "bind 127.0.0.1\nsave 3600 1\n");
    folder.write(
        "aegis.toml",
        "store = 'other'
         setup = 'redis-cli -p ${AEGIS_STORE_PORT} SET schema v1'
         run = 'sh app.sh'
         period_s = 4
         recover_s = 2
         [other_store]
         prepare = 'cp store.conf ${AEGIS_STORE_FOLDER}'
         run = 'redis-server ${AEGIS_STORE_FOLDER}/store.conf --dir ${AEGIS_STORE_FOLDER} --port ${AEGIS_STORE_PORT}'",
    );
    folder
}

/// The example with a folder in place of its store.
fn with_file_lock() -> TestFolder {
    let folder = TestFolder::example();
    folder.edit("app.sh", CLAIM, r#"claim=$(mkdir "claimed-$1" && echo OK) #"#);
    folder.edit("aegis.toml", r#"store = "redis""#, r#"store = "none""#);
    folder
}

fn with_postgres_too() -> TestFolder {
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", "PERIOD=4; psql -c 'select 1'");
    folder
}

#[track_caller]
fn assert_no_warning(text: &str) {
    assert!(["bypasses", "seem to share", "`store`"].iter().all(|words| !text.contains(words)), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_store_that_is_used_but_not_named_gets_a_warning() {
    assert_says(&with_postgres_too().run(0, "app check"), &["uses postgres", r#"store = ["postgres", "redis"]"#]);
}

#[test]
#[ignore = "scripts/test --all"]
fn two_stores_may_be_named() {
    let text = with_postgres_too().edit("aegis.toml", r#""redis""#, r#"["redis", "postgres"]"#).run(0, "app check");
    assert_says(&text, &["It reaches postgres and redis"]);
    assert_no_warning(&text);
}

#[test]
#[ignore = "scripts/test --all"]
fn another_store_is_prepared_filled_and_started() {
    let text = with_other_store().run(0, "app check");
    assert_says(&text, &["It reaches the other store", "Without a fault: once"]);
    assert_no_warning(&text);
}

#[test]
fn another_store_that_fails_gets_its_command_and_its_output() {
    let folder = with_other_store();
    folder.write("store.conf", "no-such-setting 1\n");
    assert_says(&folder.run(1, "app check"), &["`other_store.run` ended with status 1", "no-such-setting"]);
    folder.edit("aegis.toml", "cp store.conf", "cp missing.conf");
    assert_says(&folder.run(1, "app check"), &["`other_store.prepare` failed", "missing.conf"]);
}

/// Runs that shared the store would take each other's claims, and skip ticks.
#[test]
#[ignore = "scripts/test --all"]
fn each_run_has_its_own_copy_of_another_store_and_faults_hit_it() {
    let folder = with_other_store();
    let text = folder.run(0, "app test --require healthy,kill-after-effect --faults failover,store-restart");
    assert_says(&text, &["failover: This fault needs", "never paid (1 of 2 strikes"]);
    // Now the store forgets everything when it restarts.
    folder.edit("app.sh", "PERIOD=4", r#"PERIOD=4; redis-cli -p "$AEGIS_STORE_PORT" SET schema v1"#);
    folder.edit("store.conf", "3600 1", "''");
    assert_says(&folder.run(1, "app test --require store-restart"), &["stopped"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_connection_that_bypasses_the_links_gets_a_warning() {
    let outside = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = outside.local_addr().unwrap();
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", &format!("PERIOD=4; redis-cli -u redis://{address} PING &"));
    assert_says(&folder.run(0, "app check"), &[&format!("a connection to {address} that bypasses the lab's links")]);
}

#[test]
#[ignore = "scripts/test --all"]
fn replicas_that_agree_without_a_store_get_a_warning() {
    assert_says(&with_file_lock().run(0, "app check"), &["although they have no store", "seem to share"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn replicas_that_share_nothing_get_no_warning() {
    let text = with_file_lock().edit("app.sh", "claimed-$1", "claimed-$1-$AEGIS_REPLICA").run(0, "app check");
    assert_says(&text, &["Without a fault: twice"]);
    assert_no_warning(&text);
}

#[test]
#[ignore = "scripts/test --all"]
fn runs_that_would_take_each_others_locks_go_one_after_the_other() {
    let text = with_file_lock().run(3, "app test --require healthy,kill-after-effect");
    assert_says(&text, &["paid once: healthy", "paid once: kill-after-effect"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_lock_that_only_one_machine_may_have_does_not_pass() {
    let folder = with_file_lock();
    let report = folder.run(3, "app test --faults kill-in-job --junit report.xml");
    assert_says(&folder.read("report.xml"), &[r#"failures="0" errors="1""#]);

    let lab = Served::spawn(&mut folder.command("serve --port 0 --app aegis.toml"), folder.0);
    for text in [report, Learner::new(&lab).page("/app")] {
        assert_says(&text, &["INCONCLUSIVE: The replicas share something", "Keep the lock in a store"]);
        assert!(!text.contains("PASSED"), "{text}");
    }
}
