//! Tests of the homework's pages: grading, stored results, drafts, and refused submissions.

use app::homework::data::{DraftState, ExerciseResults, FailureDetails, Grading, ResultKind, SubmissionReport};
use app::homework::form_answer::FormAnswer;
use app::homework::forms;
use app::run::puzzle::{PuzzleCommand, PuzzleMove, PuzzleState};
use course::homework::{EXERCISES, Exercise, acquire, break_it, choose, fence, keep, pay, release, your_lock};
use nix::sys::signal::Signal;
use scenario::Scenario;
use serde_json::json;
use server::control::drafts::MAX_REPLACED;

use crate::common::learner::{self, FORM, Learner};
use crate::common::served::{Answer, Served};
use crate::common::until_some;

impl Learner<'_> {
    /// Posts a submission as a browser without JavaScript does. Follows the redirect and returns the result page.
    pub(super) fn grade(&self, exercise: &str, text: &str) -> String {
        let answer = self.ask("POST", &format!("/homework/{exercise}"), FORM, &form(text, "grade"));
        let to = format!("/homework/{exercise}#h-result");
        assert_eq!((answer.status, answer.header("location")), (303, Some(&*to)), "{}", answer.body);
        self.page(&format!("/homework/{exercise}"))
    }

    fn report_on(&self, exercise: &str, text: &str) -> SubmissionReport {
        self.grade(exercise, text);
        self.json::<ExerciseResults>(&format!("/api/homework/{exercise}/results")).shown.unwrap()
    }

    /// Saves a draft that is based on no revision.
    pub(super) fn draft(&self, exercise: &str, text: &str) -> Answer {
        self.ask("PUT", &format!("/api/homework/{exercise}/draft"), FORM, &form(text, "keep"))
    }
}

fn form(text: &str, button: &str) -> String {
    learner::form(&[("text", text), ("do", button)])
}

#[test]
fn every_exercise_has_a_page() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let list = learner.page("/homework");
    for exercise in EXERCISES {
        assert!(list.contains(&format!("href=\"/homework/{}\"", exercise.slug)));
        let page = learner.page(&format!("/homework/{}", exercise.slug));
        assert_eq!((page.matches("<main").count(), page.matches("<h1").count()), (1, 1));
        assert_eq!(page.contains("<textarea"), !exercise.language.has_form(), "{}", exercise.slug);
        assert!(page.contains(&format!("{} min", exercise.minutes)), "{}", exercise.slug);
        assert!(page.contains(&format!("href=\"/lesson/{}\"", exercise.step)), "{}", exercise.slug);
        assert!(!page.contains("Model answer"), "the model answer is shown before the exercise was passed");
    }
    for missing in ["/homework/x", "/homework/keep?attempt=1"] {
        assert_eq!(lab.get(missing).status, 404, "{missing}");
    }
    assert_eq!(learner.ask("POST", "/homework/x", FORM, "text=a&do=grade").status, 404);
}

#[test]
fn wrong_invalid_and_right_answers_are_graded_and_stored() {
    let lab = Served::start();
    let (learner, other) = (Learner::new(&lab), Learner::new(&lab));
    let wrong = learner.grade("keep", keep::EXERCISE.starter);
    assert!(wrong.contains("went on") && wrong.contains("8 moves") && wrong.contains("class=\"viol-chip\""), "{wrong}");
    let broken = learner.grade("keep", "margin = one");
    assert!(broken.contains("Line 1, column 10.") && broken.contains("not TOML"), "{broken}");
    let right = learner.grade("keep", keep::EXERCISE.model);
    assert!(right.contains("broke no rule in any") && right.contains("Model answer"), "{right}");
    assert!(right.contains("?attempt=1#h-result") && right.contains("?attempt=3#h-result"), "{right}");
    let first = learner.page("/homework/keep?attempt=1");
    assert!(first.contains("zero = &quot;Holding&quot;") && first.contains("class=\"viol-chip\""), "{first}");
    assert!(learner.page("/homework").contains("passed, 3 attempts"));
    let certificate = learner.page("/lesson/certificate").replace("<!>", "");
    assert!(
        certificate.contains("0 of 10 homework exercises") && certificate.contains("Keep it, or let go"),
        "{certificate}"
    );
    let answer = "?attempt=3#h-result\">Keep it, or let go</a>";
    assert!(certificate.contains(answer), "{certificate}");
    assert!(!other.page("/homework").contains("attempts"), "another learner sees no attempts");
}

#[test]
fn failed_schedule_can_be_opened_as_a_run() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let wrong = learner.grade("release", course::homework::release::EXERCISE.starter);
    assert!(wrong.contains("class=\"viol-chip\"") && !wrong.contains("?at="), "{wrong}");
    let id = wrong.split("href=\"/api/runs/").nth(1).unwrap().split('/').next().unwrap();
    let run = learner.page(&format!("/runs/{id}"));
    assert!(run.contains("class=\"seq ") && run.contains("DEL lock:settle → 1"), "{run}");
    let file =
        wrong.split("href=\"").find(|rest| rest.starts_with("/api/runs/") && rest.contains("/scenario")).unwrap();
    let file = learner.page(file.split('"').next().unwrap());
    let scenario = Scenario::parse(&file).unwrap();
    assert_eq!(scenario.homework.unwrap().schedule, "3");
    let right = learner.grade("release", course::homework::release::EXERCISE.model);
    assert!(right.contains("Your answer passed all 2"), "{right}");
}

#[test]
fn draft_survives_a_crash() {
    let mut lab = Served::start();
    let cookie = {
        let learner = Learner::new(&lab);
        assert_eq!(learner.draft("release", "return 7 -- ü").status, 200);
        assert!(learner.page("/homework/release").contains("return 7 -- ü"));
        learner.cookie
    };
    lab.signal(Signal::SIGKILL);
    lab.process.wait().unwrap();
    lab.start_again();
    let learner = Learner { lab: &lab, cookie };
    let page = learner.page("/homework/release");
    assert!(page.contains("return 7 -- ü") && page.contains("Draft saved"), "{page}");
    // Viewing the starter code does not delete the draft.
    assert!(learner.page("/homework/release?text=starter").contains("This is the starter code."));
    assert!(learner.page("/homework/release").contains("return 7 -- ü"));
}

#[test]
fn a_save_that_has_missed_another_keeps_its_text_within_a_limit() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let replaced_after = |text: &str, revision: usize| {
        let body = format!("{}&revision={revision}", form(text, "keep"));
        assert_eq!(learner.ask("POST", "/homework/release", FORM, &body).status, 303);
        let draft: DraftState = learner.json("/api/homework/release/draft");
        assert_eq!(draft.answer.text, text);
        draft.replaced.into_iter().map(|line| line.excerpt).collect::<Vec<_>>()
    };
    assert!(replaced_after("one", 0).is_empty() && replaced_after("two", 1).is_empty());
    assert_eq!(replaced_after("three", 1), ["two"]);
    assert_eq!(replaced_after("three", 1), ["two"], "a request may be sent again");

    let save = |number| learner.draft("release", &format!("text {number}."));
    assert!((0..MAX_REPLACED).all(|number| save(number).status == 200));
    let replaced = learner.json::<DraftState>("/api/homework/release/draft").replaced;
    assert_eq!((replaced.len(), &*replaced[MAX_REPLACED - 1].excerpt), (MAX_REPLACED, "three"));
}

#[test]
fn invalid_text_is_refused_and_does_not_count_as_an_attempt() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let long = form(&"x".repeat(4097), "grade");
    let longer = form(&"x".repeat(16 * 1024 + 1), "grade");
    for (exercise, body, says) in [
        ("release", long.as_str(), "at most 4096"),
        ("keep", longer.as_str(), "at most 16384"),
        ("keep", "text=a%00b&do=grade", "Byte 2 is 0"),
        ("keep", "text=%FF&do=grade", "not valid UTF-8"),
        ("keep", "text=%0D%0A&do=grade", "empty"),
        ("keep", "text=a", "does not know this button"),
    ] {
        let answer = learner.ask("POST", &format!("/homework/{exercise}"), FORM, body);
        assert_eq!(answer.status, 422, "{says}: {}", answer.body);
        assert!(answer.body.contains(says), "{says}: {}", answer.body);
    }
    // Text of the maximum length is accepted.
    assert!(learner.grade("keep", &"#".repeat(16 * 1024)).contains("Error in your code"));
    assert_eq!(learner.draft("release", "a\0b").status, 200);
    assert_eq!(learner.draft("release", &"x".repeat(4097)).status, 200, "a draft may be too long to be graded");
    assert_eq!(learner.draft("release", &"x".repeat(20_001)).status, 422);
    assert_eq!(learner.draft("x", "a").status, 404);
    assert!(learner.page("/homework").contains("not passed yet, 1 attempt<"), "refused submissions are no attempts");
}

#[test]
fn submissions_have_a_rate_limit() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let submit = || learner.ask("POST", "/homework/keep", FORM, &form(keep::EXERCISE.starter, "grade")).status;
    assert_eq!(submit(), 303);
    // Submit concurrently. Sequential submissions might be too slow to reach the rate limit.
    let answers: Vec<u16> = std::thread::scope(|scope| {
        let clicks: Vec<_> = (0..15).map(|_| scope.spawn(submit)).collect();
        clicks.into_iter().map(|click| click.join().unwrap()).collect()
    });
    assert!(answers.contains(&429), "{answers:?}");
    // The rate limit on submissions does not block page loads.
    learner.page("/homework/keep");
}

#[test]
fn the_progress_file_moves_homework_to_another_browser() {
    const PATH: &str = "/api/lesson/progress";
    let lab = Served::start();
    let (learner, other) = (Learner::new(&lab), Learner::new(&lab));
    // Submit large answers, so that the exported progress file exceeds the body limit of ordinary requests.
    for _ in 0..5 {
        learner.grade("keep", &"#".repeat(16_000));
    }
    learner.grade("keep", keep::EXERCISE.model);
    learner.draft("lease", "exported draft");
    other.draft("keep", "own draft");
    let file = learner.page(PATH);
    let import = |file: &str| other.ask("POST", PATH, "application/json", file).status;
    assert_eq!(import(&file.replace("\"lease\"", "\"unknown\"")), 422);
    assert_eq!(import(&file.replace("exported draft", "\\u0000")), 422);
    assert!(!other.page("/homework").contains("attempts"), "a refused file adds nothing");
    assert_eq!([import(&file), import(&file)], [200, 200]);
    assert!(other.page("/homework").contains(">passed, 6 attempts"));
    assert!(other.page("/homework/lease").contains("exported draft"));
    assert!(other.page("/homework/keep").contains("own draft"));
}

#[test]
fn a_trace_shows_who_took_the_lock_and_what_the_bank_paid() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let steps = |slug, text: &str| match learner.report_on(slug, text).counterexample.unwrap().evidence {
        FailureDetails::Steps(steps) => steps,
        other => panic!("{other:?}"),
    };
    let released = steps("release", release::EXERCISE.starter);
    let who: Vec<_> = released.iter().map(|step| step.replica.as_deref()).collect();
    assert_eq!(who, [Some("A"), None, Some("B"), Some("A")]);
    let changes = steps("pay", pay::EXERCISE.starter).into_iter().flat_map(|step| step.changes);
    assert_eq!(changes.filter(|change| change.starts_with("The bank pays invoice 7 of acme")).count(), 2);

    let unlocked = fence::EXERCISE.model.replace("for share", "");
    let fenced = steps("fence", &unlocked);
    assert_eq!(fenced[0].action, "gives A the lock “settle”, with fencing token 1");
    assert!(fenced[0].changes[0].contains("expires_at in "), "{fenced:?}");
    let marked = fenced.iter().find(|step| step.violation.is_some()).unwrap();
    assert!(marked.replica.as_deref() == Some("B") && marked.action.starts_with("takes the lock over"), "{marked:?}");
}

#[test]
fn a_habit_from_java_is_explained_in_both_lua_exercises() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for slug in ["release", "renew"] {
        let report = learner.report_on(slug, "if redis.call('GET', KEYS[1]) != ARGV[1] then return 0 end");
        assert_eq!(report.message.unwrap(), "Lua writes ~= instead of !=");
        assert!(report.notes.is_empty(), "{:?}", report.notes);
    }
}

#[test]
fn a_missing_server_option_is_not_the_learners_error() {
    let lab = Served::start();
    let report = Learner::new(&lab).report_on("own-lock", "mine");
    assert!(report.kind == ResultKind::LabFailed && report.message.unwrap().contains("aegis serve --lock"));
}

#[test]
fn typed_answers_fill_the_forms_which_work_without_scripts() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let model = forms::parse_answer(&choose::EXERCISE, choose::EXERCISE.model).unwrap();
    assert_eq!(choose::choices::read(&model.text()), choose::choices::read(choose::EXERCISE.model));
    learner.draft("choose", &choose::EXERCISE.model.replace("\"redlock\"", "\"<luck>\""));
    let page = learner.page("/homework/choose");
    assert!(page.matches("Choose …").count() == 1 && !page.contains("luck"), "{page}");

    let mut sheet = model;
    sheet.fields.insert("story1.strategy".to_owned(), "\"redlock\"".to_owned());
    // Each of these needs a store that its story lacks, and so fails without a run.
    sheet.fields.insert("story2.strategy".to_owned(), "\"redlock\"".to_owned());
    sheet.fields.insert("story6.strategy".to_owned(), "\"pg-lease\"".to_owned());
    let fields = sheet.fields.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let fields: Vec<_> = fields.chain([("do", "grade")]).collect();
    assert_eq!(learner.press("/homework/choose", &learner::form(&fields)).status, 303);
    let page = learner.page("/homework/choose?attempt=1");
    assert!(page.contains("Redlock needs 5 independent nodes") && !page.contains("earlier version"), "{page}");
    assert!(page.contains("Stories 1, 2 and 6 failed.") && page.contains("system has no Postgres"), "{page}");

    assert!(learner.page("/homework/break").contains("data-puzzle=\"break-redlock\""));
    learner.draft("break", break_it::EXERCISE.model);
    assert!(learner.page("/homework/break").replace("<!>", "").contains("<li>Step A until it is about to pay.</li>"));
}

#[test]
fn each_failed_story_has_its_own_run_which_is_kept_while_the_story_is_unchanged() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let mut sheet = forms::parse_answer(&choose::EXERCISE, choose::EXERCISE.model).unwrap();
    let mut grade_with = |changes: &[(&str, &str)]| {
        sheet.fields.extend(changes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        let stories = learner.report_on("choose", &sheet.text()).stories;
        stories.into_iter().map(|story| Some(story.failure?.run?.0)).collect::<Vec<_>>()
    };
    let first = grade_with(&[("story2.guard", "\"none\""), ("story3.guard", "\"none\"")]);
    let [None, Some(second), Some(third), None, None, None] = &first[..] else { panic!("{first:?}") };
    for run in [second, third] {
        learner.page(&format!("/api/runs/{run}/timeline"));
    }
    assert!(!learner.page("/api/lesson/progress").contains(third.as_str()), "a progress file names no run");

    let changed = grade_with(&[("story3.guard", "\"max-seen\"")]);
    assert!(changed[1] == first[1] && changed[2].is_some() && changed[2] != first[2], "{changed:?}");

    assert!(learner.ask("DELETE", &format!("/api/runs/{second}"), FORM, "").status < 400);
    assert_eq!(grade_with(&[("story3.guard", "\"unique-slot\"")]), [None, None, None, None, None, None]);
    assert!(learner.page("/homework/choose").contains("Story 2 failed."));
}

#[test]
#[ignore = "scripts/test --all"]
fn moves_from_the_stage_pass_although_they_waited_for_a_timeout_and_were_undone() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let send = |command: PuzzleCommand| -> PuzzleState {
        let answer = learner.post("/api/puzzles/break-redlock", &json!(command));
        serde_json::from_str(&answer.body).unwrap_or_else(|_| panic!("{command:?}: {}", answer.body))
    };
    let act = |action| send(PuzzleCommand::Move(PuzzleMove::Act(action)));
    let run = until_some("the session", || Some(send(PuzzleCommand::Open)).filter(|state| state.wait.is_none())?.run);
    for node in ["redis-1", "redis-2"] {
        act(json!({ "hold": { "replica": "A", "endpoint": node, "what": "request" } }));
    }
    act(json!({ "step": "A" }));
    until_some("A's timeout", || super::undo::is_at_gate(&learner, &run, "A", "enter").then_some(()));
    act(json!({ "step": "A" }));
    act(json!({ "step": "B" }));
    send(PuzzleCommand::Undo);
    act(json!({ "node": { "clock_shift": "redis-3", "ms": 600_000 } }));
    let [.., last] = ["B", "B", "B", "A"].map(|replica| act(json!({ "step": replica })));
    assert!(last.is_won(), "{:?}", last.text);

    let mut sheet = forms::parse_answer(&break_it::EXERCISE, break_it::EXERCISE.model).unwrap();
    sheet.replace_parts(learner.json::<FormAnswer>(&format!("/api/homework/break/played/part2/{}", last.run.unwrap())));
    assert!(sheet.fields.contains_key("part2.played"));
    let report = learner.report_on("break", &sheet.text());
    assert!(report.kind == ResultKind::Passed && report.notes[0].starts_with("Score: 5 moves."), "{report:?}");
}

#[test]
fn a_named_test_case_runs_with_the_learners_code() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let play = |case: &str, text: &str| {
        learner.ask("POST", &format!("/api/homework/release/cases/{case}"), "text/plain", text)
    };
    assert!(play("3", &format!("print('mine') {}", release::EXERCISE.model)).body.contains("print → mine"));
    assert_eq!([play("seed-1", "return 0").status, play("3", "retur").status], [404, 422]);
}

#[test]
fn your_lock_takes_over_only_passing_answers_and_keeps_its_own_changes() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let pass = |exercise: &Exercise, comment| {
        let text = format!("-- {comment}\n{}", exercise.model);
        assert_eq!(learner.report_on(exercise.slug, &text).kind, ResultKind::Passed);
        text
    };
    let page = || learner.page("/homework/your-lock");
    let first = pass(&acquire::EXERCISE, "first acquire");
    learner.grade("release", "return 40");
    assert!(page().contains("first acquire") && !page().contains("return 40"));
    let fields = [
        ("scripts.acquire", first.as_str()),
        ("scripts.release", "return 42"),
        ("settings.wait_ms", "30000"),
        ("do", "keep"),
    ];
    assert_eq!(learner.ask("POST", "/homework/your-lock", FORM, &learner::form(&fields)).status, 303);
    learner.grade("acquire", "return 43");
    assert!(page().contains("first acquire") && !page().contains("return 43"));

    // A page that was opened before this pass saves the script that it has shown.
    let second = pass(&acquire::EXERCISE, "second acquire");
    let later = [&fields[..], &[("settings.done_mark", "true")]].concat();
    assert_eq!(learner.ask("POST", "/homework/your-lock", FORM, &learner::form(&later)).status, 303);
    pass(&release::EXERCISE, "first release");
    learner.grade("release", "return 44");
    assert!(page().contains("second acquire") && page().contains("return 42") && !page().contains("first release"));
    let page = learner.page("/homework/your-lock?text=starter");
    assert!(page.contains("first release") && page.contains("wait_ms = 30000") && !page.contains(">10 min<"));

    let page_after_saving = |script: &str| {
        let fields = learner::form(&[("scripts.acquire", script), ("do", "keep")]);
        assert_eq!(learner.ask("POST", "/homework/your-lock", FORM, &fields).status, 303);
        learner.page("/homework/your-lock")
    };
    pass(&acquire::EXERCISE, "third acquire");
    assert!(page_after_saving(&second).contains("third acquire"), "the page had filled that script in");
    let edited = page_after_saving("return 43");
    assert!(edited.contains("return 43") && !edited.contains("third acquire"), "an edit may equal an attempt");
}

#[test]
fn the_nights_are_the_learners_runs_and_never_run_outside_the_homework() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let report = learner.report_on("your-lock", your_lock::EXERCISE.model);
    assert_eq!((report.kind, report.nights.len()), (ResultKind::Passed, 9), "{report:?}");
    let file = learner.ask("GET", "/api/homework/your-lock/attempts/1", FORM, "").body;
    assert!(file.ends_with(your_lock::EXERCISE.model) && file.contains("markDone(JOB, tick)"), "{file}");
    let ids: Vec<_> = report.nights.iter().filter_map(|night| night.run.as_ref()).collect();
    let after_first = |who: &Learner| who.ask("GET", &format!("/homework/your-lock/after/{}", ids[0]), FORM, "");
    assert_eq!(after_first(&learner).header("location").unwrap(), format!("/runs/{}?play=1", ids[1]));
    assert_eq!(after_first(&Learner::new(&lab)).header("location"), Some("/homework/your-lock#h-result"));
    for run in report.nights.iter().map(|night| night.run.as_ref().unwrap()) {
        assert!(learner.page("/runs").contains(run) && learner.page(&format!("/runs/{run}")).contains("Done mark"));
        let file = learner.ask("GET", &format!("/api/runs/{run}/export"), FORM, "").body;
        let imported = Learner::new(&lab).ask("POST", "/api/runs/import", "application/json", &file);
        assert!(imported.status < 400, "{}", imported.body);
    }
    for (night, says) in
        [(5, "Passed"), (6, "The done mark did not help"), (7, "every replica that waits is also a retry")]
    {
        assert!(learner.page(&format!("/runs/{}", report.nights[night].run.as_ref().unwrap())).contains(says));
    }
    let link = learner::form(&[("setup", "strategy = 'your-lock'"), ("do", "pause = 'A'")]);
    let refused = learner.ask("GET", &format!("/lab/moves?{link}"), FORM, "");
    assert!(refused.body.contains("only in the homework"), "{}", refused.status);
}

#[test]
fn the_page_names_a_setting_only_when_it_has_failed_before() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let without_mark = your_lock::EXERCISE.model.replace("done_mark = true", "done_mark = false");
    let first = learner.report_on("your-lock", &without_mark);
    assert!(first.nights[0].finding.ends_with("paid the same tick again."), "{first:?}");
    let replay = format!("/runs/{}", first.nights[0].run.as_ref().unwrap());
    for page in [learner.page("/homework/your-lock"), learner.page(&replay)] {
        assert!(!page.contains("done mark is off") && !page.contains("Turn the done mark on"), "{page}");
    }

    let second = learner.report_on("your-lock", &without_mark.replace("300000", "3600000"));
    assert!(second.nights[0].finding.contains("The done mark is off"), "{second:?}");
    assert!(second.nights[1].finding.ends_with("the tick was never paid."), "the lease fails for the first time");
    assert!(!learner.page("/homework/your-lock?attempt=1").contains("done mark is off"));
}

#[test]
fn a_night_can_be_watched_while_the_grading_goes_on() {
    const PATH: &str = "/api/homework/your-lock/grading";
    let lab = Served::start();
    let learner = Learner::new(&lab);
    // Night 1 renews nothing, and the later ones hang until their Redis is killed.
    let answer = your_lock::EXERCISE.model.replace("local lease", "while true do end local lease");
    assert_eq!(learner.ask("POST", PATH, "text/plain", &answer).status, 202);
    let night = until_some("the first night", || learner.json::<Option<Grading>>(PATH).unwrap().nights.pop());
    assert!(learner.page(&format!("/runs/{}", night.run.unwrap())).contains("On to night"));
}

#[test]
fn an_old_pass_stays_with_a_warning_and_the_final_page_has_the_learners_answers() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let progress = include_str!("../stored-v6/progress.json");
    assert!(learner.ask("POST", "/api/lesson/progress", "application/json", progress).status < 400);
    let warns = |path| learner.ask("GET", path, FORM, "").body.contains("This lock waits, but has no done mark");
    let places = ["/homework/proved", "/homework/your-lock", "/api/homework/answers.zip"];
    assert_eq!(places.map(warns), [true; 3]);

    learner.grade("your-lock", your_lock::EXERCISE.model);
    learner.grade("pay", &format!("-- <b>my own key\n{}", pay::EXERCISE.model));
    learner.grade("pay", "select 'a later failure'");
    learner.grade("fence", fence::EXERCISE.starter);
    assert_eq!(places.map(warns), [false; 3]);
    let page = learner.page(places[0]);
    assert!(page.contains("my own key") && !page.contains("<b>my own") && !page.contains("a later failure"));
    // The archive is not compressed.
    let archive = learner.ask("GET", places[2], FORM, "").body;
    for part in ["aegis-homework/pay.sql", "my own key", "not-passed/fence.sql", "markDone(JOB, tick)"] {
        assert!(archive.contains(part), "{part}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn thirty_locks_at_once_wait_in_a_visible_queue() {
    const PATH: &str = "/api/homework/your-lock/grading";
    let lab = Served::start();
    let class: Vec<_> = (0..30).map(|_| Learner::new(&lab)).collect();
    for learner in &class {
        assert_eq!(learner.ask("POST", PATH, "text/plain", your_lock::EXERCISE.model).status, 202);
    }
    let grading = |learner: &Learner| learner.json::<Option<Grading>>(PATH);
    assert!(until_some("a place in the queue", || grading(&class[29])?.place) > 20);
    for learner in &class {
        until_some("the grading ends", || grading(learner).is_none().then_some(()));
        let report = learner.json::<ExerciseResults>("/api/homework/your-lock/results").shown.unwrap();
        assert_eq!(report.kind, ResultKind::Passed, "{report:?}");
    }
}
