//! The HTML document around every page: head, top bar, help, and the SVG symbols that pictures refer to. Server only.
//! The browser hydrates only the interactive parts of a page. Documents contain no inline scripts, so a strict content
//! security policy works without exceptions.

use leptos::prelude::*;

use crate::application::{self, Application, ApplicationPage};
use crate::diagnose::{self, Diagnosis, Symptom};
use crate::homework::{self, HomeworkPage};
use crate::lesson::pages::LessonPage;
use crate::matrix::{MatrixPage, view::MatrixView};
use crate::run::components::run_view;
use crate::run::data::{ComparedRun, MovesPage, QueuePage, RunLine, RunPage};
use crate::run::page::{self, queue::QueueView, runs::RunsView};
use crate::ui::frame::{self, IslandRoot};
use crate::ui::html::escaped;
use crate::ui::missing;
use crate::ui::problem::{self, PageProblem};

pub enum Page {
    /// `/`: the start page.
    Start,
    /// `/own-lock`: how to test a lock of one's own.
    OwnLock,
    /// `/diagnose`: a question about a job that went wrong, or the likeliest causes.
    Diagnose(Diagnosis),
    /// `/diagnose/{symptom}`: all causes of a symptom.
    Causes(Symptom),
    /// `/lesson/fix/in-effect`: how to check that a lock is in effect.
    BeforeShipping,
    /// `/lab` and `/runs/{id}`: the view of one run. Boxed because it is much larger than the other variants.
    Run(Box<RunPage>),
    /// `/lesson` and the pages below it.
    Lesson(LessonPage),
    /// `/matrix`: the failure matrix, which tests each strategy against each fault.
    Matrix(Box<MatrixPage>),
    /// `/app`: the table of the user's application. `None` if the command line names none.
    Application(Option<ApplicationPage>),
    /// `/homework` and the pages below it.
    Homework(HomeworkPage),
    /// `/runs`: the list of runs.
    Runs(Vec<RunLine>),
    /// `/runs/compare`: two runs side by side.
    Compare(Box<[ComparedRun; 2]>),
    /// `/runs/compare` with only one run given: the reader chooses the second run from the list.
    CompareWith(Box<ComparedRun>, Vec<RunLine>),
    /// `/lab/moves`: lists the moves of a step-by-step run and offers to replay them.
    Moves(MovesPage),
    /// `/lab` while all lab instances are in use: the waiting page.
    Queue(QueuePage),
    /// The 404 page.
    Missing,
    /// An error page.
    Problem(PageProblem),
}

impl Page {
    /// Whether the page needs the WebAssembly program.
    fn is_interactive(&self) -> bool {
        match self {
            Page::Start | Page::Run(_) | Page::Matrix(_) | Page::Runs(_) | Page::Queue(_) => true,
            Page::Lesson(lesson) => lesson.is_interactive(),
            Page::Homework(homework) => !matches!(homework, HomeworkPage::Ending(_)),
            Page::Application(application) => application.is_some(),
            _ => false,
        }
    }

    /// Returns the path of the top bar link to highlight, the page's title, and its `<main>` element.
    fn nav_title_and_main(self) -> (&'static str, &'static str, AnyView) {
        match self {
            Page::Start => ("/", "", crate::home::page()),
            Page::Diagnose(diagnosis) => (diagnose::PATH, diagnosis.title(), diagnosis.main()),
            Page::Causes(symptom) => (diagnose::PATH, symptom.title(), diagnose::list::page(symptom)),
            Page::BeforeShipping => ("/lesson", "Before you ship it", diagnose::list::before_shipping()),
            Page::OwnLock => ("", "Your own lock", crate::home::own_lock::page()),
            Page::Run(run) if run.owner && run.live => ("/lab", "Lab", run_view::main(*run)),
            Page::Run(run) => ("/runs", "Run", run_view::main(*run)),
            Page::Lesson(page @ LessonPage::Systems(_)) => ("/systems", page.title(), page.main()),
            Page::Lesson(page @ LessonPage::Guide(_)) => (crate::lesson::job::PATH, page.title(), page.main()),
            Page::Lesson(lesson) => ("/lesson", lesson.title(), lesson.main()),
            Page::Matrix(page) => {
                let main = view! { <IslandRoot id="matrix-page"><MatrixView page=*page /></IslandRoot> };
                ("/matrix", "Matrix", main.into_any())
            }
            Page::Application(Some(first)) => {
                let main = view! { <IslandRoot id="app-page"><Application first /></IslandRoot> };
                ("/systems", "Your scheduler", main.into_any())
            }
            Page::Application(None) => ("/systems", "Your scheduler", application::without_application()),
            Page::Homework(HomeworkPage::List(progress)) => ("/homework", "Homework", homework::list::main(&progress)),
            Page::Homework(HomeworkPage::Exercise(page)) => {
                ("/homework", page.exercise.title, homework::page::main(&page))
            }
            Page::Homework(HomeworkPage::Ending(ending)) => {
                ("/homework", "What you built", homework::summary::main(&ending))
            }
            Page::Runs(runs) => {
                let main = view! { <IslandRoot id="runs-page"><RunsView runs /></IslandRoot> };
                ("/runs", "Runs", main.into_any())
            }
            Page::Compare(runs) => ("/runs", "Two runs", page::compare::page(*runs)),
            Page::CompareWith(run, others) => ("/runs", "Two runs", page::compare::choose::page(&run, &others)),
            Page::Moves(moves) => ("/lab", "Moves", page::moves::page(moves)),
            Page::Queue(page) => {
                let main = view! { <IslandRoot id="line-page"><QueueView page /></IslandRoot> };
                ("/lab", "Waiting for a lab", main.into_any())
            }
            Page::Missing => ("", "Not found", missing::page()),
            Page::Problem(problem) => ("", "Not shown", problem::page(problem)),
        }
    }
}

/// Renders the whole document of a page. With the `reload_port` of `cargo leptos watch`, it reloads after each edit.
pub fn document(page: Page, reload_port: Option<u16>) -> String {
    Owner::new().with(|| shell(page, reload_port).to_html())
}

fn shell(page: Page, reload_port: Option<u16>) -> AnyView {
    let is_interactive = page.is_interactive();
    let should_auto_refresh = matches!(&page, Page::Queue(queue) if queue.fields.is_empty());
    let (current_link, title, main) = page.nav_title_and_main();
    let title = if title.is_empty() { "Aegis".to_owned() } else { format!("{title} · Aegis") };
    // After a child, Leptos writes a comment, which a title would show as text.

    view! {
        <!DOCTYPE html>
        <html lang="en" data-page=if is_interactive { "loading" } else { "ready" }>
            <head>
                {common_head()}
                <title inner_html=escaped(&title)></title>
                {is_interactive.then(hydration_scripts)}
                {should_auto_refresh.then(refresh_without_scripts)}
                {reload_port.map(auto_reload)}
            </head>
            <body>{frame::status()} {frame::bar(current_link)} {main} {page::help::dialog()}</body>
        </html>
    }
    .into_any()
}

fn common_head() -> AnyView {
    view! {
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <meta name="description" content="Real replicas, real stores, real faults: which failure does your lock cover?" />
        <link rel="icon" type="image/svg+xml" href="/favicon.svg" />
        <script src="/theme.js"></script>
        <script src="/status.js"></script>
        <script src="/translation.js"></script>
        <script src="/draft.js"></script>
        <link rel="stylesheet" href="/pkg/aegis.css" />
        <script src="/frame.js" defer></script>
    }
    .into_any()
}

/// Loads the WebAssembly program. Leptos' `HydrationScripts` is an inline script, which the content security policy
/// forbids.
fn hydration_scripts() -> AnyView {
    view! {
        <link rel="modulepreload" href="/pkg/aegis.js" />
        <script type="module" src="/load.js" async data-program></script>
        <script type="module" src="/hydrate.js" data-program></script>
    }
    .into_any()
}

fn refresh_without_scripts() -> AnyView {
    view! { <noscript><meta http-equiv="refresh" content="5" /></noscript> }.into_any()
}

fn auto_reload(port: u16) -> AnyView {
    let options = LeptosOptions::builder().output_name("aegis").reload_port(port.into()).build();
    view! { <AutoReload options /> }.into_any()
}
