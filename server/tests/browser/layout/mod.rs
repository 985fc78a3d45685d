//! Checks the layout in four window sizes: of every scene, of the lab after each step, of the homework's nights and of
//! the timelines of results. `problems.js` finds the layout problems, and each test reports all of them.

use std::time::Duration;

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::{Activity, Question, SceneData};
use course::homework::your_lock;
use film::PictureKind;
use serde_json::json;

use crate::common::served::Served;
use crate::device::{InputDevice, by};
use crate::learner::Learner;

/// The walk itself goes on in the last size.
const SIZES: [(u32, u32); 4] = [(390, 844), (720, 900), (1920, 1080), (1366, 657)];
/// After a resize, components measure themselves in one frame, and draw in the next.
const LOOK: &str = "const [width, done] = arguments;
    requestAnimationFrame(() => requestAnimationFrame(() => done(layoutProblems(width))))";

const INCIDENT_LIMIT: Duration = Duration::from_secs(120);

struct LayoutCheck {
    lab: Served,
    learner: Learner,
    problems: Vec<String>,
}

macro_rules! steps {
    ($($name:ident: $steps:expr,)*) => {$(
        #[tokio::test(flavor = "multi_thread")]
        #[ignore = "needs the page and a browser: scripts/test --all runs it"]
        async fn $name() {
            let mut walk = LayoutCheck::begin().await;
            for step in $steps {
                walk.step(step).await;
            }
            walk.end().await;
        }
    )*};
}

steps! { steps_1_to_3: 1..=3, steps_4_and_5: 4..=5, step_6: [6], steps_7_and_8: 7..=8, }

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_short_route() {
    let mut walk = LayoutCheck::begin().await;
    for (step, id) in course::lesson::SHORT_ROUTE {
        let name = format!("short-{step}-{id}");
        walk.learner.client.goto(&format!("{}/lesson/{step}?scene={id}&route=short", walk.lab.url)).await.unwrap();
        walk.learner.reload().await;
        let scene = Lesson::step(step).unwrap().page.scenes.iter().find(|scene| scene.id == id).unwrap();
        match scene.puzzle() {
            Some(puzzle) => walk.puzzle(&name, puzzle).await,
            None if scene.picture.has_switches() => {
                walk.look(&name).await;
                walk.each_run(step, &name, scene).await;
            }
            None => walk.scene(&name, scene).await,
        }
    }
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn main_locks_of_the_lab() {
    let mut walk = LayoutCheck::begin().await;
    walk.learner.to_lab(&walk.lab).await;
    for strategy in domain::strategy::SHOWN_BY_DEFAULT {
        let start = json!({ "set": { "strategy": strategy } }).to_string();
        walk.learner.fetched("/api/lab/start", "POST", &start).await;
        walk.learner.to_lab(&walk.lab).await;
        walk.tick_by_hand(strategy).await;
    }
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn each_bar_of_the_lab_is_one_row_on_a_small_laptop() {
    let walk = LayoutCheck::begin().await;
    walk.learner.resize(1280, 650).await;
    walk.learner.to_lab(&walk.lab).await;
    let rows = "return ['.lab-setup', '.lab-below'].map(bar => {
        const boxes = [...document.querySelector(bar).children].map(part => part.getBoundingClientRect());
        const shown = boxes.filter(box => box.height > 1);
        return shown.length > 1 && shown.every(box => box.top < shown[0].bottom);
    })";
    assert_eq!(walk.learner.script(rows).await, json!([true, true]));
    walk.end().await;
}

/// How wide the title and the tabs are depends on the machine's fonts, so the test makes the title too long for any.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_long_title_leaves_the_tabs_in_its_row() {
    let walk = LayoutCheck::begin().await;
    walk.learner.to_step(&walk.lab, 8).await;
    let is_one_row = "const title = document.querySelector('.step-now > b');
        title.textContent = title.textContent.repeat(4);
        const [left, right] = [title, document.querySelector('.scene-tabs')].map(part => part.getBoundingClientRect());
        return left.width > 100 && left.right <= right.left && right.top < left.bottom";

    for (width, height) in [(1366, 657), (1440, 900)] {
        walk.learner.resize(width, height).await;
        assert_eq!(walk.learner.script(is_one_row).await, true, "at {width}×{height}");
    }
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn incidents_of_the_lab() {
    let mut walk = LayoutCheck::begin().await;
    walk.learner.to_lab(&walk.lab).await;
    for (strategy, replicas) in [("pg-lease", 2), ("pg-claim", 2), ("redlock", 2), ("redlock", 3)] {
        for incident in ["long-pause", "lost-reply", "network-partition", "store-fails-over"] {
            let set = json!({ "strategy": strategy, "guard": ["max-seen"] });
            let start = json!({ "set": set, "replicas": replicas, "incident": incident });
            let name = format!("lab-{strategy}-{replicas}-{incident}");
            walk.learner.fetched("/api/lab/start", "POST", &start.to_string()).await;
            walk.learner.to_lab(&walk.lab).await;
            walk.learner
                .until_within(INCIDENT_LIMIT, incident, &format!("return {}", by("[data-at-end] .lab-said .oc")))
                .await;
            walk.look_at_views(&name).await;
            let below_fold =
                "return document.querySelector('.stage').getBoundingClientRect().bottom + scrollY > innerHeight";
            if walk.learner.script(below_fold).await == true {
                walk.problems.push(format!("{name}: the stage, its timeline and its caption are not in view together"));
            }
            walk.click("#tab-timeline").await;
            walk.learner.wait_for("#tab-panel .tl-label").await;
            walk.look(&format!("{name}-timeline")).await;
        }
    }
    let shows_note =
        "document.querySelector('.lab-step[aria-disabled] small').checkVisibility({ visibilityProperty: true })";
    walk.learner.until("a note on Step at the end", &format!("return {shows_note}")).await;
    walk.learner.press_selector(".lab-replay").await;
    walk.learner.until("no such note during the replay", &format!("return !{shows_note}")).await;
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn nights_of_your_lock() {
    let mut walk = LayoutCheck::begin().await;
    let exercise = format!("{}/homework/your-lock", walk.lab.url);
    walk.learner.client.goto(&exercise).await.unwrap();
    walk.learner.fetched("/api/homework/your-lock/grading", "POST", your_lock::EXERCISE.model).await;
    walk.learner.client.goto(&exercise).await.unwrap();
    walk.learner.until_within(INCIDENT_LIMIT, "the pass", &format!("return {}", by(".seventh"))).await;
    for night in [1, 4] {
        walk.click(&format!("[aria-label='Timeline of night {night}']")).await;
        walk.learner.wait_for(".night.selected .tl-label").await;
        walk.look(&format!("night-{night}-timeline")).await;
    }
    let runs =
        walk.learner.script("return [...document.querySelectorAll('.night a.btn')].map(link => link.pathname)").await;
    for (number, run) in (1..).zip(serde_json::from_value::<[String; 9]>(runs).unwrap()) {
        walk.learner.client.goto(&format!("{}{run}", walk.lab.url)).await.unwrap();
        walk.learner.wait_for(".lab[data-ready]").await;
        walk.look(&format!("night-{number}")).await;
    }
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn timelines_of_results() {
    let mut walk = LayoutCheck::begin().await;
    let url = walk.lab.url.clone();
    walk.learner.client.goto(&format!("{url}/matrix")).await.unwrap();
    walk.learner.fetched("/api/matrix/runs", "POST", r#"{"row":"long-pause"}"#).await;
    let pages = [
        ("cell", "/matrix?cell=pg-lease/long-pause", "#main[data-busy=false] .tl-label"),
        ("race", "/matrix?race=long-pause", "#main[data-busy=false] [role=slider]:not([aria-valuemax='0'])"),
        ("finale", "/lesson/fix/long-pause?on=lock", ".tl-label"),
        ("times", "/lesson/times", "[aria-busy=false] .tl-label"),
        ("systems", "/systems?cell=quartz/failover", ".tl-label"),
    ];
    for (name, path, part) in pages {
        walk.learner.client.goto(&format!("{url}{path}")).await.unwrap();
        walk.learner
            .until_within(INCIDENT_LIMIT, name, &format!("return {}", by(&format!("[data-hydrated] {part}"))))
            .await;
        let to_end =
            "document.querySelector('[role=slider]')?.dispatchEvent(new KeyboardEvent('keydown', { key: 'End' }))";
        walk.learner.script(to_end).await;
        walk.look(&format!("timeline-{name}")).await;
    }
    let runs: Vec<serde_json::Value> =
        serde_json::from_value(walk.learner.script("return (await fetch('/api/runs')).json()").await).unwrap();
    let [first, second] = [0, 1].map(|index| runs[index]["id"].as_str().unwrap());
    walk.learner.client.goto(&format!("{url}/runs/compare?run={first}&run={second}")).await.unwrap();
    walk.look("timeline-compare").await;
    walk.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_tab_of_the_shown_item_is_in_view() {
    let walk = LayoutCheck::begin().await;
    let is_in_view = "const row = document.querySelector('.lab-jobs'), tab = row?.querySelector('[aria-pressed=true]');
        return !!tab && row.scrollLeft > 0 && tab.getBoundingClientRect().right <= row.getBoundingClientRect().right + 1";

    let run = format!("{}/systems/claim-per-row-go-no-key/kill-after-effect", walk.lab.url);
    walk.learner.client.goto(&run).await.unwrap();
    walk.learner.until("the first item's tab", is_in_view).await;

    // A night's link chooses its item only after the page has loaded.
    let guide = format!("{}/lesson/guide?work=outbox&store=postgres&key=yes&language=java", walk.lab.url);
    walk.learner.client.goto(&guide).await.unwrap();
    walk.learner.navigate_by("a[href*='/kill-after-effect?tick=']").await;
    walk.learner.until("the chosen item's tab", is_in_view).await;
    walk.end().await;
}

impl LayoutCheck {
    async fn begin() -> LayoutCheck {
        let learner = Learner::open(InputDevice::Mouse, 1366, 657).await;
        learner.before_each_page(&format!("{{ {} }}", include_str!("problems.js"))).await;
        LayoutCheck { lab: Served::start(), learner, problems: Vec::new() }
    }

    async fn end(self) {
        assert!(self.problems.is_empty(), "{} problems:\n{}", self.problems.len(), self.problems.join("\n"));
        self.learner.close().await;
    }

    async fn look(&mut self, name: &str) {
        for (width, height) in SIZES {
            self.learner.resize(width, height).await;
            let found = self.learner.client.execute_async(LOOK, vec![json!(width)]).await.expect(name);
            let found: Vec<String> = serde_json::from_value(found).unwrap();
            self.learner.save_screenshot(&format!("layout-{name}-{width}")).await;
            self.problems.extend(found.iter().map(|problem| format!("{name} at {width}: {problem}")));
        }
    }

    /// Looks at the stage in both of its views, and ends in the one in which it began.
    async fn look_at_views(&mut self, name: &str) {
        const OTHER_VIEW: &str = ".stage:has(.st) .st-views [aria-pressed=false]";
        self.look(name).await;
        if self.has(OTHER_VIEW).await {
            self.click(OTHER_VIEW).await;
            self.look(&format!("{name}-other-view")).await;
            self.click(OTHER_VIEW).await;
        }
    }

    async fn has(&self, css: &str) -> bool {
        self.learner.script(&format!("return {} !== null", by(css))).await == true
    }

    /// Presses a button even if something covers it, so that the walk gets to report that.
    async fn click(&self, css: &str) {
        self.learner.until(css, &format!("{}.click(); return true", by(css))).await;
        self.learner.wait_for("body:not(:has(.scene-layout[data-busy]))").await;
    }

    async fn step(&mut self, step: u8) {
        self.learner.to_step(&self.lab, step).await;
        for scene in Lesson::step(step).unwrap().page.scenes.iter() {
            let name = format!("{step}-{}", scene.id);
            self.click(&format!(".scene-tab[value={}]", scene.id)).await;
            if let Some(id) = scene.puzzle() {
                self.puzzle(&name, id).await;
                continue;
            }
            self.look(&name).await;
            match &scene.activity {
                None if scene.picture.has_switches() => self.each_run(step, &name, scene).await,
                None => self.scene(&name, scene).await,
                Some(Activity::Quiz(questions)) => {
                    for question in questions {
                        self.wrong_answers(&name, question).await;
                        self.learner.press("Skip this question").await;
                    }
                }
                Some(Activity::AppTests(_)) => self.guesses(&name, scene).await,
                Some(Activity::Tradeoffs(_)) => {
                    self.guesses(&name, scene).await;
                    self.click(".to-switch input").await;
                    self.look(&format!("{name}-off")).await;
                }
                Some(_) => {
                    self.open_hints().await;
                    self.look(&format!("{name}-hints")).await;
                }
            }
        }
    }

    async fn scene(&mut self, name: &str, scene: &SceneData) {
        let wrong_guess = scene.prediction.iter().flat_map(|question| &question.choices).find(|choice| !choice.right);
        match wrong_guess {
            Some(choice) => self.click(&format!(".opt[value='{}']", choice.value)).await,
            None if scene.picture == PictureKind::Test => self.click("[name=test][value=run]").await,
            None => self.click(".dock [name=open]").await,
        }
        if scene.key_question.is_some() || scene.strike_label.is_some() {
            self.learner.skip_to("stop").await;
            self.look(&format!("{name}-stop")).await;
            if let Some(question) = scene.key_question.as_ref().filter(|_| scene.decision().is_none()) {
                self.wrong_answers(name, question).await;
            }
            self.click(".dock :is([name=skip], button[name=go_on], [name=go_on] + .opts .opt)").await;
        }
        self.ending(name).await;
        if !scene.is_extra {
            self.each_caption(name).await;
        }
    }

    async fn guesses(&mut self, name: &str, scene: &SceneData) {
        for guess in &scene.guesses {
            let wrong = guess.choices.iter().find(|choice| !choice.right).unwrap();
            self.click(&format!("form:has([value={}]) .opt[value={}]", guess.id, wrong.value)).await;
            self.look(&format!("{name}-{}", guess.id)).await;
        }
    }

    async fn each_run(&mut self, step: u8, name: &str, scene: &SceneData) {
        // Of the leases, these are too short, too long, long and renewed, and right.
        let leases = ["lease-slow-2", "lease-slow-30", "lease-slow-16-renewed", "lease-slow-2-renewed"];
        let scripts = if scene.picture == PictureKind::Lease {
            leases.into()
        } else {
            Vec::from_iter(scene.runs.iter().map(|run| &*run.script))
        };
        for (index, script) in scripts.into_iter().enumerate() {
            let form = format!("new URLSearchParams({{ open: {script:?} }})");
            let post = format!("await fetch('/lesson/{step}', {{ method: 'POST', body: {form} }})");
            self.learner.script(&post).await;
            self.learner.reload().await;
            self.ending(&format!("{name}-{index}")).await;
            if scene.switch.is_some() && self.has(".dock [role=switch][aria-checked=false]").await {
                self.click(".dock [role=switch]").await;
                self.look(&format!("{name}-{index}-switched")).await;
            }
        }
    }

    async fn ending(&mut self, name: &str) {
        self.learner.skip_to("keep").await;
        self.open_hints().await;
        self.look_at_views(&format!("{name}-end")).await;
    }

    /// Goes back through a scene that has ended.
    async fn each_caption(&mut self, name: &str) {
        for back in 1.. {
            if self.has(".st-prev[aria-disabled=true]").await {
                break;
            }
            self.click(".st-prev").await;
            self.look(&format!("{name}-back-{back}")).await;
        }
    }

    async fn wrong_answers(&mut self, name: &str, question: &Question) {
        for choice in question.choices.iter().filter(|choice| !choice.right) {
            self.click(&format!("form:has([value={}]) .opt[value='{}']", question.id, choice.value)).await;
            self.open_hints().await;
            self.look(&format!("{name}-{}-{}", question.id, choice.value)).await;
        }
    }

    async fn open_hints(&self) {
        self.learner.script("document.querySelectorAll('.dock details').forEach(hint => hint.open = true)").await;
    }

    async fn puzzle(&mut self, name: &str, id: &str) {
        self.click(&format!("[data-puzzle={id}][data-ready] .pz-next-hint")).await;
        self.look(name).await;
        self.click(".pz-show").await;
        self.learner.wait_for(".pz-goal:not(.won) + .stage .lab-replay").await;
        self.click(".pz .lab-replay").await;
        self.learner.wait_for(".pz[data-ready] .pz-goal.won .pz-moral p").await;
        self.look_at_views(&format!("{name}-end")).await;
    }

    /// A and B take turns, until neither has a move left.
    async fn tick_by_hand(&mut self, strategy: &str) {
        const MOST_MOVES: usize = 6;
        self.look(&format!("lab-{strategy}")).await;
        for (number, replica) in ["A", "B"].repeat(MOST_MOVES).into_iter().enumerate() {
            let button = format!("[data-step={replica}]:not([aria-disabled])");
            if self.has(&button).await {
                self.click(&button).await;
                self.learner.wait_for(".lab[data-ready][data-at-end]").await;
                self.look(&format!("lab-{strategy}-{number}")).await;
            }
        }
        self.learner.wait_for(".lab-said .oc").await;
    }
}
