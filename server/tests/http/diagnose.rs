//! The questions of `/diagnose`, the commands that it offers, and the links to and from it.

use std::collections::BTreeSet;
use std::process::Command;

use app::diagnose::Symptom;
use domain::event::Kind;
use domain::ids::Endpoint;
use domain::machine::Outcome;
use engine::link::Upstream;
use engine::stores::fetched;
use sqlx::{AssertSqlSafe, PgConnection, Row};

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{OwnArena, until_some};

fn main_part(learner: &Learner, path: &str) -> String {
    let page = learner.page(path);
    page.split_once("<main").unwrap().1.split_once("</main>").unwrap().0.to_owned()
}

fn unescaped(html: &str) -> String {
    html.replace("&lt;", "<").replace("&gt;", ">").replace("&quot;", "\"").replace("&amp;", "&")
}

fn links(html: &str) -> impl Iterator<Item = String> {
    html.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(unescaped)
}

/// Follows the link of an answer, and returns the next page.
fn answer(learner: &Learner, page: &str, label: &str) -> String {
    let (before, _) = page.split_once(&format!("<b>{label}")).unwrap_or_else(|| panic!("no {label} in {page}"));
    main_part(learner, &links(before).last().unwrap())
}

#[test]
fn every_link_leads_to_its_run_or_cause() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let pages = Symptom::ALL.map(|symptom| main_part(&learner, symptom.path())).concat();
    let pages = pages + &main_part(&learner, "/diagnose");
    assert!(learner.page("/lesson/fix/in-effect").contains("@EnableSchedulerLock"));
    let mut links: BTreeSet<String> = links(&pages).collect();
    links.extend([app::diagnose::NOT_IN_EFFECT, "/diagnose#the-lock-is-not-in-effect"].map(str::to_owned));
    for link in links.into_iter().filter(|link| link.starts_with('/')) {
        match link.split_once('#') {
            Some((path, id)) => assert!(learner.page(path).contains(&format!("id=\"{id}\"")), "{link}"),
            None => assert!(learner.ask("GET", &link, "text/plain", "").status < 400, "{link}"),
        }
    }
}

#[test]
fn the_links_of_the_answers_lead_to_causes_with_reasons_and_a_timeline() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let mut page = main_part(&learner, "/diagnose");
    for label in [
        "My job ran twice",
        "Spring",
        "Different processes",
        "Minutes or more",
        "I don’t know",
        "At times on the clock",
        "Running for a long time",
        "Nothing special",
        "In Redis",
        "Held, and then free",
    ] {
        page = answer(&learner, &page, label);
    }
    let causes: Vec<&str> = page.split("<h2>").skip(1).collect();
    assert!(causes.len() <= 3 && causes[0].starts_with("The job outlasts its lease"), "{page}");
    for part in ["Held, and then free", "The fix.", "<details open", "tl-lanes", "/systems/quartz/pause"] {
        assert!(causes[0].contains(part), "no {part} in {}", causes[0]);
    }

    let change = links(&page).find(|link| link.ends_with("ask=runner")).unwrap();
    let changed = answer(&learner, &main_part(&learner, &change), "Our own code");
    assert!(changed.contains("In Spring") && !changed.contains("<details open"), "{changed}");
}

#[test]
fn a_question_says_what_it_means_for_the_scheduler_that_was_named() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (question, runner, words) in [
        ("symptom=twice&ask=process", "queue", "the schedulers that sent it"),
        ("symptom=twice&lock=redis&ask=during", "queue", "while the scheduler is sending jobs"),
        ("symptom=never&ask=lock", "cronjob", "concurrencyPolicy: Forbid"),
    ] {
        assert!(main_part(&learner, &format!("/diagnose?{question}&runner={runner}")).contains(words), "{question}");
        assert!(!main_part(&learner, &format!("/diagnose?{question}&runner=spring")).contains(words), "{question}");
    }
}

#[test]
fn bad_parameters_are_left_out_and_never_shown() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for query in ["symptom=%3Cb%3Eodd", "symptom=twice&runner=%22%3Eodd", "symptom=never&odd=%ff&ask=odd", "odd&&="] {
        let page = main_part(&learner, &format!("/diagnose?{query}"));
        assert!(page.contains("we have left it out") && !page.contains("odd"), "{query}: {page}");
    }
    assert!(!main_part(&learner, "/diagnose?symptom=never&missing=all").contains("we have left it out"));
}

#[test]
fn each_link_to_the_lab_plays_the_harm_of_its_cause() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for symptom in [Symptom::Twice, Symptom::Never] {
        let page = main_part(&learner, symptom.path());
        for link in links(&page) {
            let Some(moves) = link.strip_prefix("/lab/moves?") else { continue };
            assert_eq!(learner.press("/lab/moves", moves).status, 303, "{link}");
            let run = Run { learner: &learner, id: learner.live_run() };
            until_some(&link, || {
                let log = run.log();
                let failed = log.iter().find(|event| matches!(event.kind, Kind::StepEnded { problem: Some(_), .. }));
                assert!(failed.is_none(), "{link}: {failed:?}");
                let verdict = run.verdict();
                let is_harmed = match symptom {
                    Symptom::Twice => verdict.effects_per_slot.values().any(|payments| *payments > 1),
                    _ => verdict.outcomes.get("B").is_some_and(|outcomes| outcomes == &[Outcome::Skipped]),
                };
                is_harmed.then_some(())
            });
        }
    }
}

/// The blocks of commands that the page shows for a store.
fn commands(store: &str) -> Vec<String> {
    let lab = Served::start();
    let page = main_part(&Learner::new(&lab), &format!("/diagnose?symptom=never&lock={store}&ask=look"));
    let blocks = page.split("<pre").skip(1).map(|rest| rest.split_once('>').unwrap().1.split_once("</pre>").unwrap().0);
    blocks.map(unescaped).collect()
}

#[tokio::test]
async fn the_commands_for_redis_show_holder_and_end() {
    let [connect, search, look] = commands("redis").try_into().unwrap();
    let arena = OwnArena::open().await;
    let Some(Upstream::Unix(socket)) = arena.upstream(Endpoint::Redis(1)) else { panic!("Redis has no socket") };
    let path = std::env::join_paths(fetched::search_path()).unwrap();
    let shell = |database: u8, script: &str| {
        let connect = connect.replace("-h HOST -p 6379 -n 0", &format!("-s '{}' -n {database}", socket.display()));
        let output = Command::new("sh").arg("-c").arg(connect + script).env("PATH", &path).output().unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let look_at = |database: u8, key: &str| {
        let output = shell(database, &look.replace("KEY", key));
        let mut lines: Vec<&str> = output.lines().collect();
        let left: i64 = lines.pop().unwrap().parse().unwrap();
        (lines.join(" "), left)
    };
    shell(3, "store set job-lock:pay pod-a px 600000; store set old-lock pod-b");
    shell(3, "store hset hash-lock client:7 1; store pexpire hash-lock 600000");

    let (holder, left) = look_at(3, "job-lock:pay");
    assert!(holder == "pod-a" && (1..=600_000).contains(&left), "{holder} {left}");
    let (holder, left) = look_at(3, "hash-lock");
    assert!(holder.contains("client:7") && left > 0, "{holder} {left}");
    assert_eq!(look_at(3, "old-lock"), ("pod-b".to_owned(), -1));
    assert_eq!(look_at(3, "released-lock"), (String::new(), -2));

    assert_eq!(look_at(0, "job-lock:pay"), (String::new(), -2));
    assert!(shell(0, &search).contains("db3:keys=3"));
    assert!(shell(3, &search).contains("job-lock:pay"));
    assert!(!shell(3, "store info commandstats").contains("cmdstat_keys:"));
    arena.close().await;
}

async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(connection).await.unwrap();
}

/// The text of these columns in each row, sorted.
async fn rows(connection: &mut PgConnection, sql: &str, columns: &[&str]) -> Vec<String> {
    let rows = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).fetch_all(connection).await.unwrap();
    let mut lines = Vec::new();
    for row in rows {
        lines.push(columns.iter().map(|name| row.get_unchecked::<String, _>(*name)).collect::<Vec<_>>().join(" "));
    }
    lines.sort();
    lines
}

#[tokio::test]
async fn the_queries_for_shedlock_tell_held_from_released_in_any_time_zone() {
    let [look, uncommitted] = commands("shedlock").try_into().unwrap();
    let arena = OwnArena::open().await;
    let mut holder = arena.connect_postgres().await.unwrap();
    let mut reader = arena.connect_postgres().await.unwrap();
    execute(&mut holder, include_str!("../../../examples/shedlock/schema.sql")).await;
    let fill = "insert into shedlock (name, locked_by, locked_at, lock_until)
        select name, 'pod-a', timezone('utc', now()) + taken::interval, timezone('utc', now()) + ends::interval
        from (values ('a', '-1 min', '20 min'), ('b', '-2 min', '-1 min'), ('c', '0 s', '-1 min')) v(name, taken, ends)";
    execute(&mut holder, fill).await;
    execute(&mut reader, "set default_transaction_read_only = on; set lock_timeout = '1s'").await;
    let expected = ["a pod-a held", "b pod-a free", "c pod-a ended before it was taken"];
    for kind in ["timestamp", "timestamptz"] {
        let alter = format!("alter table shedlock alter lock_until type {kind}, alter locked_at type {kind}");
        execute(&mut holder, &format!("set time zone 'UTC'; {alter}")).await;
        for zone in ["UTC", "Europe/Berlin", "America/New_York"] {
            execute(&mut reader, &format!("set time zone '{zone}'")).await;
            assert_eq!(rows(&mut reader, &look, &["name", "locked_by", "state"]).await, expected, "{kind} {zone}");
        }
    }

    assert!(rows(&mut reader, &uncommitted, &["pid"]).await.is_empty());
    execute(&mut holder, "begin; update shedlock set lock_until = lock_until + '1 hour' where name = 'b'").await;
    assert_eq!(rows(&mut reader, &look, &["name", "locked_by", "state"]).await, expected);
    assert_eq!(rows(&mut reader, &uncommitted, &["state"]).await, ["idle in transaction"]);
    arena.close().await;
}

/// The states are those that Quartz 2.5.2 writes, with and without `@DisallowConcurrentExecution`.
#[tokio::test]
async fn the_query_for_quartz_finds_a_run_only_in_an_executing_row() {
    let [look] = commands("other&runner=quartz").try_into().unwrap();
    let arena = OwnArena::open().await;
    let mut connection = arena.connect_postgres().await.unwrap();
    let fill = "create temp table jobs as select 's' as sched_name, 'g' as job_group, job_name, trigger_state, state,
            'pod-a' as instance_name, 0::bigint as fired_time,
            (extract(epoch from now() + due::interval) * 1000)::bigint as next_fire_time
        from (values ('a', 'WAITING', 'EXECUTING', '1 min'), ('b', 'BLOCKED', 'EXECUTING', '1 min'),
            ('c', 'ACQUIRED', 'ACQUIRED', '10 s'), ('d', 'WAITING', null, '1 hour'), ('e', 'BLOCKED', null, '-1 hour'),
            ('f', 'ACQUIRED', 'ACQUIRED', '-1 hour')) v(job_name, trigger_state, state, due);
        create temp view qrtz_triggers as select * from jobs;
        create temp view qrtz_fired_triggers as select * from jobs where state is not null";
    execute(&mut connection, fill).await;

    let expected = ["a running", "b running", "c free", "d free", "e stuck", "f stuck"];
    assert_eq!(rows(&mut connection, &look, &["job_name", "reading"]).await, expected);
    arena.close().await;
}

#[tokio::test]
async fn the_query_for_advisory_locks_gives_each_key_as_it_was_passed() {
    let [look] = commands("advisory").try_into().unwrap();
    let arena = OwnArena::open().await;
    let mut holder = arena.connect_postgres().await.unwrap();
    let mut reader = arena.connect_postgres().await.unwrap();
    execute(&mut reader, "set default_transaction_read_only = on").await;
    execute(&mut holder, "set application_name = 'pod-a'").await;
    let keys = ["-3, 4", "-42", "7", "9007199254740993"];
    for key in keys {
        execute(&mut holder, &format!("select pg_advisory_lock({key})")).await;
    }
    let columns = ["key", "granted", "application_name"];
    assert_eq!(rows(&mut reader, &look, &columns).await, keys.map(|key| format!("{key} t pod-a")));
    execute(&mut holder, "select pg_advisory_unlock_all()").await;
    assert!(rows(&mut reader, &look, &columns).await.is_empty());
    arena.close().await;
}
