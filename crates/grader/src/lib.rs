//! Grades the homework.
//!
//! SQL and Lua submissions run on a store in a sandbox, which is created for one submission and removed afterwards. A
//! test case is a sequence of steps by several replicas. The grader runs fixed test cases, then random ones, and a
//! model checks the store's replies and changes. The same submission always gets the same result. Other exercises are
//! graded by state-space search, by property checks, or by running scenarios.
//!
//! The exercises themselves are in `course::homework`. This crate contains only the code that needs a store or a run.
//!
//! | module | what it holds |
//! |---|---|
//! | `keep`, `redlock`, `break_it`, `choose`, `own_lock` | grading of the exercise of the same name |
//! | `your_lock`, `night` | grading of the learner's whole lock, and one of its runs |
//! | `passed_scripts`, `last_choices` | remember which scripts and which stories of `choose` need not run again |
//! | `queue` | lets submissions take turns |
//! | `sql`, `lua` | grading of SQL statements and Redis scripts |
//! | `play_cases`, `progress` | plays all test cases, reduces a random one that failed, and reports progress |
//! | `play_sql`, `play_lua` | plays one test case in a store |
//! | `sql_values` | converts parameters and replies for Postgres |
//! | `sandbox` | the store of one submission |
//! | `case_log` | writes a test case down as an event log |
//! | `graded`, `case_error`, `cpu_time` | turns the end of a test case into a result |
//! | `from_file`, `replay` | plays a test case from a scenario file |

mod break_it;
mod case_error;
mod case_log;
mod choose;
mod cpu_time;
mod from_file;
mod graded;
mod keep;
mod last_choices;
mod lua;
mod night;
pub mod own_lock;
mod passed_scripts;
mod play_cases;
mod play_lua;
mod play_sql;
mod progress;
mod queue;
mod redlock;
mod replay;
mod sandbox;
mod sql;
mod sql_values;
mod your_lock;

use std::borrow::Cow;
use std::sync::Arc;

pub use choose::StoryLogs;
use course::homework::choose::choices::LockChoice;
use course::homework::choose::stories::STORIES;
use course::homework::lua::LuaExercise;
use course::homework::sql::SqlExercise;
use course::homework::{Exercise, Graded, LUA_EXERCISES, Language, Mistake, SQL_EXERCISES};
use engine::disk;
use engine::error::LabError;
use engine::lab::Lab;
use engine::sleep::{SLEPT_MESSAGE, repeat_until_awake};
use engine::stores::programs::{InstalledProgram, find_redis};
pub use graded::commented;
pub use progress::{GradingProgress, SaveRun};
pub use replay::{play_case, run_scenario};
use sandbox::postgres;
use tokio::sync::OnceCell;

/// The grader's shared state: the submission queues, the Postgres and Redis binaries, and the Postgres template cluster.
#[derive(Default)]
pub struct GraderState {
    queues: queue::GradingQueues,
    passed_scripts: passed_scripts::PassedScripts,
    last_choices: last_choices::LastChoices,
    postgres: OnceCell<postgres::SandboxFactory>,
    redis: OnceCell<InstalledProgram>,
}

pub async fn grade(lab: &Arc<Lab>, exercise: &'static Exercise, submission: &[u8]) -> Graded {
    grade_with_progress(lab, exercise, submission, &GradingProgress::default()).await
}

pub async fn grade_with_progress(
    lab: &Arc<Lab>,
    exercise: &'static Exercise,
    submission: &[u8],
    progress: &GradingProgress,
) -> Graded {
    let text = &*match decode(exercise, submission) {
        Ok(text) => text,
        Err(mistake) => return Graded::YourError(mistake),
    };
    // Grade in a separate task, so that a sandbox is removed even if this future is dropped.
    let graded = match tokio::spawn(grade_in_turn(lab.clone(), exercise, text.to_owned(), progress.clone())).await {
        Ok(Ok(Graded::YourError(mistake))) if mistake.script.is_none() => {
            Graded::YourError(mistake.explain_typography(text))
        }
        Ok(Ok(graded)) => graded,
        Ok(Err(error)) => Graded::LabFailed { why: error.to_string() },
        Err(error) => Graded::LabFailed { why: format!("grading failed: {error}") },
    };
    let folder = lab.data_dir().root();
    match (graded, disk::full_disk_message(folder)) {
        (Graded::LabFailed { why }, _) => Graded::LabFailed { why: disk::with_low_space_hint(why, folder) },
        (Graded::Failed(_) | Graded::YourError(_), Some(why)) => Graded::LabFailed { why },
        (graded, _) => graded,
    }
}

/// Tests a choice against one story of `choose`, in turn with that exercise's submissions. `number` counts from 1.
pub async fn grade_story(lab: &Lab, number: usize, choice: &LockChoice) -> StoryLogs {
    let lab_failed = |why: String| Box::new(Graded::LabFailed { why });
    let story = STORIES.get(number.wrapping_sub(1)).ok_or_else(|| lab_failed(format!("there is no story {number}")))?;

    let progress = GradingProgress::default();
    let state = lab.extension::<GraderState>();
    let queue = state.queues.for_language(Language::Choice);
    let _turn = queue.wait_for_turn(&progress).await.map_err(|error| lab_failed(error.to_string()))?;

    let logs = repeat_until_awake(|| Box::pin(choose::play_story(lab, number, story, choice))).await;
    logs.unwrap_or_else(|_| Err(lab_failed(SLEPT_MESSAGE.to_owned())))
}

async fn grade_in_turn(
    lab: Arc<Lab>,
    exercise: &'static Exercise,
    text: String,
    progress: GradingProgress,
) -> Result<Graded, LabError> {
    let state = lab.extension::<GraderState>();
    let _turn = state.queues.for_language(exercise.language).wait_for_turn(&progress).await?;

    // Leases run out while the machine sleeps, so a right answer could fail, and a wrong one pass.
    let graded = repeat_until_awake(|| grade_once(&lab, exercise, &text, &progress)).await;
    graded.unwrap_or_else(|_| Ok(Graded::LabFailed { why: SLEPT_MESSAGE.to_owned() }))
}

async fn grade_once(
    lab: &Arc<Lab>,
    exercise: &'static Exercise,
    text: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let state = lab.extension::<GraderState>();
    progress.start_over();

    match exercise.language {
        Language::Lua => {
            let _short_work_guard = lab.starts.short_work();
            lua::grade(lab, state.redis().await?, find_lua_exercise(exercise)?, text, progress).await
        }
        Language::Sql => {
            let sql_exercise = find_sql_exercise(exercise)
                .ok_or_else(|| LabError::Lab(format!("the exercise {} has no tables", exercise.slug)))?;
            sql::grade(lab, state.postgres(lab).await?, sql_exercise, text, progress).await
        }
        Language::Lock => Box::pin(your_lock::grade(lab, state.redis().await?, text, progress)).await,
        Language::Toml => Ok(grade_on_blocking_thread(keep::grade, text).await),
        Language::Expression => Ok(redlock::grade(lab, text, progress).await),
        Language::Moves => Ok(Box::pin(break_it::grade(lab, text, progress)).await),
        Language::Choice => Ok(choose::grade(lab, text, progress).await),
        Language::Program => Ok(Box::pin(own_lock::grade(lab, text, progress)).await),
    }
}

async fn grade_on_blocking_thread(grade: fn(&str) -> Graded, text: &str) -> Graded {
    let text = text.to_owned();
    let graded = tokio::task::spawn_blocking(move || grade(&text)).await;
    graded.unwrap_or_else(|error| Graded::LabFailed { why: format!("grading failed: {error}") })
}

/// Returns the tables, test cases and judge of an exercise, or `None` if the exercise does not use SQL.
fn find_sql_exercise(exercise: &Exercise) -> Option<&'static SqlExercise> {
    SQL_EXERCISES.into_iter().find(|sql| sql.exercise.slug == exercise.slug)
}

fn find_lua_exercise(exercise: &Exercise) -> Result<&'static LuaExercise, LabError> {
    let lua = LUA_EXERCISES.into_iter().find(|lua| lua.exercise.slug == exercise.slug);
    lua.ok_or_else(|| LabError::Lab(format!("the exercise {} is neither a SQL nor a Lua exercise", exercise.slug)))
}

impl GraderState {
    async fn postgres(&self, lab: &Lab) -> Result<&postgres::SandboxFactory, LabError> {
        self.postgres.get_or_try_init(|| postgres::SandboxFactory::open(lab)).await
    }

    async fn redis(&self) -> Result<&InstalledProgram, LabError> {
        self.redis.get_or_try_init(|| async { Ok(find_redis()?) }).await
    }
}

/// Decodes a submission. Rejects input that is invalid, empty or too long. Also rejects NUL bytes, because some stores
/// stop reading there.
fn decode<'a>(exercise: &Exercise, submission: &'a [u8]) -> Result<Cow<'a, str>, Mistake> {
    let refused = |message: String| Err(Mistake { message, ..Mistake::default() });
    let decoded = engine::text::decode(submission);

    // The length comes first, because a long file may have been cut in the middle of a character.
    let max_bytes = exercise.language.max_bytes();
    if decoded.as_ref().map_or(submission.len(), |text| text.len()) > max_bytes {
        return refused(format!("the answer is too long; at most {max_bytes} bytes are allowed"));
    }

    let text = match decoded {
        Ok(text) => text,
        Err(error) => return refused(error.to_string()),
    };
    if let Some(index) = text.find('\0') {
        return refused(format!("the answer contains a NUL character at byte {}", index + 1));
    }
    if text.trim().is_empty() {
        return refused("the answer is empty".to_owned());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use course::homework::lua::MAX_SCRIPTS;
    use course::homework::test_case::{ExerciseSettings, TestCase};
    use course::homework::trace::without_note;
    use course::homework::{Exercise, LUA_EXERCISES, SQL_EXERCISES, release};
    use domain::action::Action;
    use scenario::{FileProblem, Scenario};

    use super::case_log::CaseLog;
    use super::from_file::{self, ExerciseSteps};
    use super::graded::Stopwatch;

    /// A file need not have the notes.
    fn remove_note(action: &mut Action) {
        match action {
            Action::Sql(sql) => *sql = without_note(sql).to_owned(),
            Action::Session(fields) => {
                if let Some(sql) = fields.get_mut("sql") {
                    *sql = without_note(sql.as_str().unwrap()).into();
                }
            }
            _ => {}
        }
    }

    #[test]
    fn every_test_case_can_be_written_to_a_file_and_read_back() {
        let mut count = 0;
        let mut check = |exercise, test_cases: Vec<TestCase>, settings: &ExerciseSettings| {
            let known = ExerciseSteps { settings, test_cases: &test_cases };
            for test_case in &test_cases {
                let text = CaseLog::new(exercise, test_case, settings, "answer", &Stopwatch::default()).steps_as_file();
                let mut scenario = Scenario::parse(&text).unwrap_or_else(|problems| {
                    panic!("{}\n{text}", FileProblem::render_all(&problems, &test_case.name));
                });
                let steps = from_file::parse_steps(&scenario, &known).unwrap_or_else(|what| panic!("{what}\n{text}"));
                assert_eq!(steps, test_case.steps, "{text}");
                scenario.steps.iter_mut().for_each(|step| remove_note(&mut step.action));
                assert_eq!(from_file::parse_steps(&scenario, &known).unwrap(), steps, "without notes: {text}");
                count += 1;
            }
        };
        for task in SQL_EXERCISES {
            check(task.exercise, (task.test_cases)(), &task.settings);
        }
        for task in LUA_EXERCISES {
            check(task.exercise, (task.test_cases)(MAX_SCRIPTS), &task.settings);
        }
        assert!(count > 300, "{count}");
    }

    /// The rest of the line `key | …` in the text of an exercise.
    fn row(exercise: &Exercise, key: &str) -> &'static str {
        exercise.text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" | ")).unwrap()
    }

    #[test]
    fn the_text_lists_what_the_store_allows() {
        for task in SQL_EXERCISES {
            let (slug, rights) = (task.exercise.slug, task.tables.rights);
            let text = row(task.exercise, "may use");
            assert!(text.contains(rights) && text.contains(task.tables.functions), "{slug}: {text}");
        }
        for task in LUA_EXERCISES {
            let (text, commands) = (row(task.exercise, "may use"), engine::stores::redis_sandbox::commands());
            assert!(text.ends_with(&commands), "{text}: {commands}");
        }
    }

    #[test]
    fn the_text_says_how_many_test_cases_there_are() {
        let check = |exercise: &Exercise, count: usize| {
            let slug = exercise.slug;
            let last = row(exercise, "seed");
            assert!(last.contains(&format!(" {count} test cases")), "{slug} has {count}, and the text says {last:?}");
        };
        for task in SQL_EXERCISES {
            check(task.exercise, (task.test_cases)().len());
        }
        for task in LUA_EXERCISES {
            check(task.exercise, (task.test_cases)(1).len());
        }
        // Each additional script in a submission adds one test case.
        assert_eq!((release::LUA.test_cases)(3).len(), (release::LUA.test_cases)(1).len() + 2);
    }
}
