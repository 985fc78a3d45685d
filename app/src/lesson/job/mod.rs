//! The lesson's last page. Four answers about the learner's own job give a recommendation with its code. What it covers
//! or leaves open can be watched in a real run.

pub mod code;

use leptos::html;
use leptos::prelude::*;
use locks::outcome::TickOutcome;
use serde::{Deserialize, Serialize};

use self::code::Code;
use super::scenes::data::Picks;
use super::scenes::view::controls::{radios, submit_on_change};
use crate::theatre::remote::{Poll, Remote};
use crate::theatre::screening::{Screening, screening};
use crate::ui::icons::Icon;
use crate::ui::outcome::Chip;
use crate::ui::rebuilt;
use crate::ui::root::Root;

pub(crate) const ROOT: Root<JobPage> = Root { id: "job", view: page };

const PATH: &str = "/lesson/guide";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobPage {
    /// Each question with its choices.
    pub questions: Vec<(String, Picks)>,
    pub advice: Recommendation,
    pub code: Code,
    /// The case that the learner is watching.
    pub watched: Option<(CaseLine, Screening)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Recommendation {
    pub title: String,
    pub why: String,
    pub timing: String,
    pub covers: Cases,
    pub open: Cases,
    /// Says how the two lists were measured.
    pub method: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cases {
    pub lines: Vec<CaseLine>,
    /// A sentence about the measured faults that the stage does not play.
    pub others: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CaseLine {
    pub what: String,
    pub outcome: TickOutcome,
    pub then: String,
    /// The name of the scenario that shows it.
    #[serde(rename = "stage")]
    pub script: String,
}

fn page(page: JobPage) -> AnyView {
    let page = RwSignal::new(page);
    let poll = move || Some(Poll { after_ms: page.read().watched.as_ref()?.1.status.poll_ms()?, form: None });
    let remote = Remote::new(PATH, "/api/lesson/guide");
    remote.connect(move |new, _| page.set(new), poll);
    let case = move || page.read().watched.as_ref().map(|(case, _)| case.clone());
    view! {
        <div on:submit=move |event| remote.submit(&event)>
            {rebuilt(case, move |case| case.map_or_else(|| questions(page), |case| watching(page, case)))}
            {remote.alert()}
        </div>
    }
    .into_any()
}

fn questions(page: RwSignal<JobPage>) -> AnyView {
    let questions = page.read().questions.clone();
    let questions = (1..).zip(questions).map(|(n, (text, picks)): (u8, _)| radios(&format!("{n}. {text}"), &picks));
    let advice = Memo::new(move |_| page.read().advice.clone());
    view! {
        <form class="own-job" method="post" action=PATH on:change=submit_on_change>
            <div>
                <h1>"Now for your own job"</h1>
                <p class="lede">"Think of a scheduled job that you look after. We’ve filled in a typical one, so change these four answers until they fit yours. The recommendation follows as you do."</p>
                {questions.collect_view()}
                <p class="acts without-scripts no-print"><button class="btn btn-main">"Show the recommendation"</button></p>
            </div>
            <div class="own-answer">
                <section class="panel advice" aria-live="polite">{move || recommendation(advice.get())}</section>
                {code::panel(Memo::new(move |_| page.read().code.clone()))}
            </div>
            {what_next()}
        </form>
    }
    .into_any()
}

fn what_next() -> AnyView {
    view! {
        <section class="panel what-next no-print">
            <h2>"That’s the end of the lesson."</h2>
            <p class="lede">
                "Before you go, press “See the run” beside something that you have to plan for, and decide whether your job can live \
                 with it. Then you can write a lock yourself."
            </p>
            <p class="acts">
                <a class="btn btn-main" href="/homework">"Go on to the homework"</a>
                <a class="btn" href="/lab"><Icon name="flask" />"Break things in the lab"</a>
                <button type="button" class="btn with-scripts" on:click=|_| _ = window().print()>"Print this page"</button>
            </p>
        </section>
    }
    .into_any()
}

fn recommendation(Recommendation { title, why, timing, covers, open, method }: Recommendation) -> AnyView {
    view! {
        <p class="dock-k">"Our recommendation for these answers"</p>
        <h2>{title}</h2>
        <p class="lede">{format!("{why} {timing}")}</p>
        <div class="advice-lists">{cases("What goes smoothly", covers)}{cases("What to plan for", open)}</div>
        <p class="advice-source no-print">{method}</p>
    }
    .into_any()
}

fn cases(title: &'static str, Cases { lines, others }: Cases) -> AnyView {
    let lines = lines.into_iter().map(|CaseLine { what, outcome, then, script }| {
        view! {
            <li>
                <span>{what.clone()}" "{Chip::Tick(outcome).view()}<small>{then}</small></span>
                <button class="no-print" name="see" value=script>
                    <Icon name="play" small=true />"See the run"<span class="sr">{format!(": {what}")}</span>
                </button>
            </li>
        }
        .into_any()
    });
    let others = others.map(|text| view! { <p class="advice-others">{text}</p> });
    view! { <div><h3>{title}</h3><ul>{lines.collect_view()}</ul>{others}</div> }.into_any()
}

fn watching(page: RwSignal<JobPage>, CaseLine { what, then, .. }: CaseLine) -> AnyView {
    let Some((_, first)) = page.read().watched.clone() else { return ().into_any() };
    let current = Memo::new(move |_| page.get().watched.map_or_else(|| first.clone(), |(_, screening)| screening));
    let heading = NodeRef::<html::H1>::new();
    Effect::new(move |_| heading.get().map(|heading| heading.focus()));
    view! {
        <div class="playhouse">
            <div class="story">
                <div class="story-text">
                    <hgroup><h1 tabindex="-1" node_ref=heading>{what}</h1><p>{page.read().advice.title.clone()}</p></hgroup>
                    <p class="lede">{then}</p>
                </div>
                <form class="lab-picks" method="post" action=PATH>
                    <a class="btn without-scripts" href=PATH>"Update the picture"</a>
                    <button class="btn btn-main" name="see" value="">"Back to the recommendation"</button>
                </form>
            </div>
            {screening(current)}
        </div>
    }
    .into_any()
}
