//! Without etcd and ZooKeeper, and on shared stores, whatever the pages offer either works or says what it needs.
//! `scenes` plays the lesson without those two stores.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use app::lesson::pages::Lesson;
use app::matrix::MatrixPage;
use app::run::data::RunPage;
use app::run::state::menu::{MenuItem, MenuItemKind, MenuTarget, Start};
use domain::capability::MissingCapability;
use domain::matrix::Coverage;
use engine::stores::programs::{PostgresPrograms, find_redis};
use serde_json::{Value, json};

use crate::common::learner::{Learner, form};
use crate::common::served::{Answer, Served, serve};
use crate::common::{OwnArena, data_dir, until_some};
use crate::stores::shared_stores::addresses;

/// Variables that make the `PATH` the folder `bin` in `data`, with only Postgres and Redis.
pub(crate) fn hide_coordinators(data: &Path) -> [(&'static str, PathBuf); 2] {
    let bin = data.join("bin");
    fs::create_dir(&bin).unwrap();
    for program in [PostgresPrograms::find().unwrap().postgres.path, find_redis().unwrap().path] {
        symlink(&program, bin.join(program.file_name().unwrap())).unwrap();
    }
    [("PATH", bin.clone()), ("AEGIS_PROGRAMS", bin)]
}

pub(super) fn without_coordinators() -> Served {
    let data = data_dir();
    Served::spawn(serve(data.path(), 0).envs(hide_coordinators(data.path())), data)
}

fn on_shared(stores: &OwnArena) -> Served {
    let (postgres, redis) = addresses(stores);
    let data = data_dir();
    Served::spawn(serve(data.path(), 0).args(["--postgres-url", &postgres, "--redis-urls", &redis.join(",")]), data)
}

fn lab_page(learner: &Learner) -> RunPage {
    let html = learner.page("/lab");
    let (_, props) = html.split_once(" data-props=\"").unwrap();
    let props = props.split_once('"').unwrap().0.replace("&quot;", "\"");
    let props: serde_json::Value = serde_json::from_str(&props).unwrap();
    serde_json::from_value(props["page"].clone()).unwrap()
}

fn start(learner: &Learner, choice: &Start) -> Answer {
    until_some("the rate limit", || Some(learner.post("/api/lab/start", &json!(choice))).filter(|it| it.status != 429))
}

fn choices(entries: Vec<MenuItem>) -> Vec<Start> {
    let of_entry = |entry: MenuItem| match entry.kind {
        MenuItemKind::Start(start) => vec![*start],
        MenuItemKind::Submenu(entries) => choices(entries),
        _ => Vec::new(),
    };
    entries.into_iter().flat_map(of_entry).collect()
}

/// Makes a choice, and checks that the server refuses it exactly if the page has marked it. Returns that mark.
fn choose(learner: &Learner, choice: &Start) -> Option<MissingCapability> {
    let before = lab_page(learner);
    let lack = choice.missing_capability(&before.state.setup, &before.lacks);
    let answer = start(learner, choice);
    assert_eq!(answer.status, if lack.is_some() { 409 } else { 201 }, "{choice:?}: {}", answer.body);
    if let Some(lack) = lack {
        assert!(answer.body.contains(lack.text()), "{}", answer.body);
        assert_eq!(lab_page(learner).id, before.id, "{choice:?}");
    }
    lack
}

/// Chooses each lock and variant that the menus lead to, and each incident. Returns the names of the marked ones.
fn try_the_menus(learner: &Learner) -> String {
    let offered = |target: MenuTarget| choices(target.entries(&lab_page(learner).state, ""));
    let mut all = vec![Start::lock("pg-lease")];
    assert_eq!(start(learner, &all[0]).status, 201);
    let mut marked = BTreeSet::new();
    let mut next = 0;
    while let Some(choice @ Start::Set(change)) = all.get(next) {
        if choose(learner, choice).is_some() {
            marked.insert(change.strategy.clone().unwrap().to_string());
        }
        let new: Vec<Start> = offered(MenuTarget::AllLocks).into_iter().filter(|one| !all.contains(one)).collect();
        all.extend(new);
        next += 1;
    }
    assert!(all.len() > 2 * domain::strategy::ALL.len(), "the variants were not found");
    choose(learner, &all[0]);
    for choice in offered(MenuTarget::Incidents) {
        if let (Some(_), Start::Incident(incident)) = (choose(learner, &choice), choice) {
            marked.insert(incident.name().to_owned());
        }
    }
    Vec::from_iter(marked).join(" ")
}

/// Opens each link of the pages that tell of runs.
fn follow_the_links(learner: &Learner) {
    let steps = course::lesson::STEPS.iter().flat_map(|step| {
        let scenes = &Lesson::step(step.number).unwrap().page.scenes;
        scenes.iter().map(|scene| format!("/lesson/{}?scene={}", step.number, scene.id))
    });
    let pages = "/ /lesson /lesson/guide /systems /homework /runs /diagnose/twice /diagnose/never /diagnose/late";
    let mut links = BTreeSet::new();
    for page in steps.chain(pages.split(' ').map(str::to_owned)) {
        let html = learner.page(&page);
        let paths = html.split("href=\"/").skip(1).filter_map(|rest| rest.split(['"', '#']).next());
        links.extend(paths.filter(|path| !path.starts_with("pkg/")).map(|path| path.replace("&amp;", "&")));
    }
    assert!(links.iter().any(|link| link.contains("columns=all&race=")), "{links:?}");
    for link in links {
        let answer = learner.ask("GET", &format!("/{link}"), "text/plain", "");
        assert!(answer.status < 400, "/{link}: {}", answer.status);
    }
}

/// Runs the cells of these rows by name, and checks that exactly the marked ones are impossible.
fn try_the_matrix(learner: &Learner, faults: &[&str]) {
    let page = || learner.json::<MatrixPage>("/api/matrix/page?columns=all&rows=all");
    let chosen = |page: MatrixPage| {
        let cells = page.rows.into_iter().flat_map(|row| row.cells);
        cells.filter(|cell| cell.obstacle.is_none() && faults.contains(&&*cell.name.fault))
    };
    assert!(chosen(page()).any(|cell| cell.lack.is_some() && !cell.needs_run()));
    for cell in chosen(page()) {
        assert_eq!(learner.post("/api/matrix/runs", &json!({ "cell": cell.name.to_string() })).status, 202);
    }
    for cell in chosen(until_some("the results", || Some(page()).filter(|page| page.unfinished == 0))) {
        let is_impossible = cell.measured.as_ref().unwrap().coverage == Coverage::NotApplicable;
        assert_eq!(cell.lack.is_some(), is_impossible, "{cell:?}");
    }
}

#[test]
fn all_that_the_pages_offer_works_or_names_the_missing_store() {
    let lab = without_coordinators();
    let learner = Learner::new(&lab);
    assert_eq!(try_the_menus(&learner), "etcd-lease k8s-lease zookeeper");
    follow_the_links(&learner);
    let matrix = learner.page("/matrix?columns=all&cell=zookeeper/long-pause");
    assert!(matrix.contains("needs etcd") && matrix.contains(MissingCapability::ZooKeeper.text()));
    try_the_matrix(&learner, &["store-restarts"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn all_that_the_pages_offer_works_on_shared_stores_or_says_why_not() {
    let stores = OwnArena::open().await;
    let lab = on_shared(&stores);
    let learner = Learner::new(&lab);
    assert_eq!(
        try_the_menus(&learner),
        "etcd-lease k8s-lease pg-claim/sync-standby pg-lease/sync-standby redis-set-nx/wait-1 store-fails-over zookeeper"
    );
    follow_the_links(&learner);
    try_the_matrix(&learner, &["store-restarts", "store-fails-over"]);
    drop(lab);
    stores.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn all_scenes_play_on_shared_stores() {
    let stores = OwnArena::open().await;
    let lab = on_shared(&stores);
    for step in course::lesson::STEPS.iter() {
        super::scenes::play_step(&lab, step.number, false);
        super::scenes::play_step(&lab, step.number, true);
    }
    drop(lab);
    stores.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learners_scripts_never_reach_the_shared_redis() {
    let stores = OwnArena::open().await;
    let lab = on_shared(&stores);
    let learner = Learner::new(&lab);
    let form = crate::common::learner::form(&[("text", course::homework::your_lock::EXERCISE.model), ("do", "grade")]);
    learner.ask("POST", "/homework/your-lock", crate::common::learner::FORM, &form);
    assert!(learner.page("/homework").contains("1 of 10 passed"));
    let mut redis = stores.connect_redis(1).await.unwrap();
    let commands: String = redis::cmd("INFO").arg("commandstats").query_async(&mut redis).await.unwrap();
    assert!(!commands.contains("cmdstat_eval"), "{commands}");
    drop(lab);
    stores.close().await;
}

#[test]
fn start_that_is_refused_or_fails_leaves_the_open_lab_as_it_was() {
    let lab = without_coordinators();
    let learner = Learner::new(&lab);
    start(&learner, &Start::lock("pg-lease"));
    let run = learner.live_run();
    let step = || learner.post(&format!("/api/runs/{run}/actions"), &json!({ "step": { "replica": "A" } })).status;
    assert_eq!(step(), 202);
    let link = form(&[("setup", "strategy = 'etcd-lease'"), ("do", "pause = 'A'")]);
    let starts = || {
        [
            start(&learner, &Start::lock("etcd-lease")),
            learner.press("/lab", "strategy=etcd-lease"),
            learner.press("/lab/tick", "strategy=k8s-lease&fault=long-pause"),
            learner.press("/lab/moves", &link),
        ]
    };
    for refused in starts().into_iter().chain([lab.get(&format!("/lab/moves?{link}"))]) {
        assert!(refused.status == 409 && refused.body.contains("--all-stores"), "{}", refused.body);
    }

    // This etcd is found, but exits at its start.
    let etcd = lab.data.path().join("bin/etcd");
    fs::write(&etcd, "#!/bin/sh\necho 'etcd Version: 3.5.0'\n").unwrap();
    fs::set_permissions(&etcd, fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!(lab_page(&learner).lacks.0, [MissingCapability::ZooKeeper]);
    assert_eq!(starts().map(|failed| failed.status), [500; 4]);

    assert_eq!(step(), 202);
    assert_eq!(learner.json::<Value>(&format!("/api/runs/{run}/moves"))["moves"], 2);
    assert_eq!(learner.live_run(), run);
    assert!(lab.get("/healthz").body.contains("live sessions: 1"));
}
