//! Tests of features that all lesson steps share: term definitions, explanations and forms without JavaScript. Also
//! tests the guide at the end of the lesson.

use app::lesson::pages::Lesson;
use serde_json::json;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

/// The bytes that the page has loaded, apart from the wasm. `scripts/bench` measures that in a release build.
const TRANSFERRED: &str = "const all = [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')];
    return all.filter(entry => !/[/]events|[.]wasm/.test(entry.name)).map(entry => entry.transferSize).reduce((a, b) => a + b, 0)";
/// The maximum number of bytes that a lesson page may download.
const MAX_BYTES: u64 = 250_000;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn terms_and_explanation_open_in_place() {
    const ESCAPE: char = '\u{e00c}';
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 1440, 900).await;
    one.to_step(&lab, 1).await;
    let bytes = one.script(TRANSFERRED).await.as_u64().unwrap();

    one.press_selector("[popovertarget=term-tick]").await;
    one.wait_for_text("#term-tick:popover-open", "One planned firing").await;
    one.inspect("term", true).await;
    one.key(ESCAPE).await;
    one.wait_for("body:not(:has(:popover-open)) [popovertarget=term-tick]:focus").await;

    one.press_selector("[popovertarget=term-tick]").await;
    one.tab_to(&crate::device::by(".dock .opt")).await;
    one.wait_for("body:not(:has(:popover-open))").await;
    one.press_selector(".scene-tab.more").await;
    one.press("Read the explanation").await;
    one.wait_for_text("#explanation:popover-open details:not([open]) summary", "gives away").await;
    one.key(ESCAPE).await;
    one.key(ESCAPE).await;

    // The animation plays to its end without further input, and the run's result is saved.
    one.press("Just run it").await;
    one.wait_for("[data-moment=keep] .dock:focus").await;
    assert!((1000..MAX_BYTES).contains(&bytes), "{bytes} bytes transferred");
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_question_is_in_view_on_a_phone_and_all_fits_a_low_window() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 390, 844).await;
    one.to_step(&lab, 6).await;
    one.to_scene("node").await;
    let has_text = async || one.script("return document.querySelector('.scene-tabs').checkVisibility()").await;
    assert_eq!(has_text().await, true, "the tabs come before the prediction");
    one.press("Just run it").await;
    one.wait_for_phase("watch").await;
    one.skip_to("stop").await;
    assert_eq!(has_text().await, false);
    let is_in_view = "return document.querySelector('.dock').getBoundingClientRect().bottom <= innerHeight";
    one.until("the question is in view", is_in_view).await;
    one.press_selector(".text-switch").await;
    assert_eq!(has_text().await, true);

    one.resize(1280, 720).await;
    assert_eq!(one.page_height().await, 720);
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn click_while_a_result_is_saved_is_not_lost() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 1440, 900).await;
    one.to_step(&lab, 1).await;
    let hold_saving = "const send = window.fetch;
        window.fetch = async request => {
            const form = await request.clone().text();
            if (form.includes('seen')) await new Promise(go => window.letGo = go);
            return send(request);
        }";
    one.script(hold_saving).await;
    one.press("Just run it").await;
    one.until("the result is being saved", "return window.letGo").await;
    let next = &Lesson::step(1).unwrap().page.scenes[1].id;
    one.press_selector(&format!("button[name=scene][value={next}]")).await;
    one.script("window.letGo()").await;
    one.wait_for_phase("activity").await;
    one.wait_for_text(".scene-tab[value=two]", "Paid twice").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn scene_with_a_question_works_without_scripts() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.forbid_scripts().await;
    one.client.goto(&format!("{}/lesson/6?scene=node", lab.url)).await.unwrap();
    one.navigate_by(".btn-quiet[name=open]").await;
    for button in [".dock [value=three]", "[name=go_on]", "[name=seen]"] {
        while one.script(&format!("return document.querySelector('{button}') === null")).await == true {
            one.navigate_by(".dock .without-scripts [name=scene]").await;
        }
        one.navigate_by(button).await;
    }
    let cell = one.script("return document.querySelector('.scene-tab[value=node]').textContent").await;
    assert!(cell.as_str().unwrap().contains("Paid twice"), "{cell}");
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn messages_travel_and_states_change_smoothly_unless_motion_is_reduced() {
    const WATCH: &str = "window.moved = new Set();
        addEventListener('animationstart', event => moved.add(event.animationName));
        addEventListener('transitionrun', event => event.target.closest('.st-state') && moved.add('state'))";
    let lab = Served::start();
    for (device, moves) in [(InputDevice::Mouse, true), (InputDevice::Keyboard, false)] {
        let one = Learner::open(device, 1440, 900).await;
        one.to_step(&lab, 5).await;
        one.to_scene("owner").await;
        one.script(WATCH).await;
        one.press("Just run it").await;
        one.wait_for_phase("keep").await;
        let moved = one.script("return ['st-arrive', 'st-leave', 'state'].map(name => moved.has(name))").await;
        assert_eq!(moved, json!([moves, moves, moves]));
        one.close().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn answers_give_a_recommendation_that_opens_runs_and_prints_whole() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 1440, 900).await;
    one.to_step(&lab, 8).await;
    let text = "word ".repeat(40);
    let decision = json!({ "job": "</dd><b>mail", "cost": text, "lock": text, "check": text, "open": text });
    let progress = json!({ "version": 1, "answers": [], "proofs": [], "decision": decision });
    assert_eq!(one.fetched("/api/lesson/progress", "POST", &progress.to_string()).await["pages"], 1);
    one.follow_step("/lesson/guide").await;
    one.wait_for_text(".decision", "</dd><b>mail").await;
    one.pick("store", "redis").await;
    one.pick("key", "no").await;
    one.wait_for_text(".advice h2", "Claim each tick in Redis").await;
    one.write("[name=cron]", "30 25 * * *").await;
    one.wait_for_text("#own-ticks", "not a valid hour").await;
    one.write("[name=cron]", "30 6 * * *").await;
    one.wait_for_text("#own-ticks", "06:30:00").await;
    one.wait_for("[name=cron]:focus").await;
    one.pick("language", "go").await;
    one.wait_for_text(".recipe", "redis_claimed_ticks/ticks.go").await;
    one.reload().await;
    one.wait_for_text(".recipe-step:has(.btn-main) pre", "0 30 6 * * *").await;
    let is_whole = "const job = document.querySelector('.recipe-step:has(.btn-main) pre');
        return job.scrollHeight <= job.clientHeight && job.scrollWidth <= job.clientWidth";
    one.until("the job has no inner scroll", is_whole).await;
    one.press("Make Redis keep its data").await;
    one.wait_for_text(".recipe-notes details[open]", "appendonly yes").await;
    assert_eq!(one.accessibility_problems(None).await, Vec::<String>::new());
    one.navigate_by(".own-nights a[href*='kill-in-job']").await;
    one.wait_for_text("main", "Never paid").await;
    one.client.back().await.unwrap();
    one.wait_for("[name=key][value=no]:checked").await;

    let sheets = async || {
        let pdf = one.client.print(fantoccini::wd::PrintConfiguration::default()).await.unwrap();
        let pdf = String::from_utf8_lossy(&pdf);
        pdf.matches("/Type /Page").count() - pdf.matches("/Type /Pages").count()
    };
    one.script("document.querySelectorAll('main details').forEach((fold) => fold.open = false)").await;
    let folded = sheets().await;
    one.script("document.querySelectorAll('main details').forEach((fold) => fold.open = true)").await;
    assert!(folded > 2, "the helper alone fills several sheets, but there are {folded}");
    assert_eq!(sheets().await, folded);
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_run_by_itself_has_its_name_and_a_way_back_while_it_plays() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_step(&lab, 3).await;
    one.to_scene("orders").await;
    one.submit("choice", "4").await;
    one.wait_for_phase("watch").await;
    one.skip_to("keep").await;
    one.submit("watch", "order-abba").await;
    one.wait_for_text("[data-moment=watch] .dock h2", "A B B A").await;
    one.press("Back to all runs").await;
    one.wait_for("[data-moment=keep] .orders > :nth-child(6) .enlarge").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn back_and_forward_go_from_scene_to_scene() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_step(&lab, 3).await;
    let first = one.script("return document.querySelector('.scene-tab[aria-current=true]').value").await;
    one.to_scene("orders").await;
    one.client.back().await.unwrap();
    one.wait_for(&format!(".scene-tab[aria-current=true][value={}]", first.as_str().unwrap())).await;
    one.client.forward().await.unwrap();
    one.wait_for_phase("predict").await;
    assert_eq!(one.script("return location.search").await, "?scene=orders");
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn each_story_of_the_short_route_fits_a_low_window() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    for (step, scene) in course::lesson::SHORT_ROUTE {
        one.client.goto(&format!("{}/lesson/{step}?scene={scene}&route=short", lab.url)).await.unwrap();
        one.until(scene, "return document.querySelector('#lede')?.getBoundingClientRect().bottom <= innerHeight").await;
    }
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_short_route_goes_on_after_a_look_at_another_tab() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/lesson/5?scene=crash&route=short", lab.url)).await.unwrap();
    one.wait_for("[data-hydrated]").await;
    one.press_selector(".scene-tab[value=lease]").await;
    one.until("the other tab's address", "return location.search === '?scene=lease&route=short'").await;
    one.reload().await;
    one.press_selector(".scene-tab[value=p]").await;
    one.wait_for_text(".story", "4 of 5").await;
    one.press_selector(".scene-tab[value=lease]").await;
    one.press_selector(".story-route").await;
    one.wait_for_text(".story", "4 of 5").await;
    one.close().await;
}
