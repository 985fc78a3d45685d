//! The page of a step that consists of scenes. The scenes are interactive; what stands below them is text.

use locks::lesson::Step;

use super::content::{Lesson, Part, Question, Text};
use super::state::Known;
use super::{page, parts};
use crate::html::Html;
use crate::scenes::data::{ChoiceData, QuestionData, RunData, SceneData, ScenePage};

/// The data of the page.
#[derive(Clone, Debug)]
pub struct StepScenes {
    pub known: Known,
    pub page: ScenePage,
}

/// The texts of a step's scenes. `script_steps` returns the number of steps in a stage's script.
pub fn texts(step: &Step, script_steps: impl Fn(&str) -> u32) -> ScenePage {
    let Some(text) = Lesson::step(step.number) else { return ScenePage::default() };
    let scenes = text.scenes().map(|scene| SceneData {
        id: scene.id.clone(),
        title: scene.title.clone(),
        html: scene.html.clone(),
        prediction: text.prediction(&scene.id).map(question),
        key: text.key(&scene.id).map(question),
        runs: scene
            .runs
            .iter()
            .map(|run| RunData { stage: run.name.clone(), label: run.label.clone(), steps: script_steps(&run.name) })
            .collect(),
        after: scene.after.clone(),
    });
    ScenePage {
        step: step.number,
        intro: intro(text),
        scenes: scenes.collect(),
        tasks: text.tasks().map(|task| (task.id.clone(), task.title.clone())).collect(),
        ..ScenePage::default()
    }
}

fn question(question: &Question) -> QuestionData {
    let choices = question.choices.iter().map(|choice| ChoiceData {
        value: choice.value.clone(),
        html: choice.html.clone(),
        note: choice.note.clone(),
        right: choice.right,
    });
    QuestionData {
        id: question.id.clone(),
        html: super::markup::inline(&question.html),
        several: question.several,
        choices: choices.collect(),
        after: super::markup::inline(&question.after),
        hint: question.hint.clone(),
    }
}

/// Heading, question and the text above the first scene.
fn intro(text: &Text) -> String {
    let mut html = Html::new();
    html.element("h1", "", &text.title).class("p", "question").raw(&text.question).close();
    for part in text.parts.iter().take_while(|part| !matches!(part, Part::Scene(_))) {
        if let Part::Prose(prose) = part {
            html.class("div", "prose").raw(prose).close();
        }
    }
    html.finish()
}

/// The main part of the page.
pub(crate) fn main(of: StepScenes) -> String {
    let mut html = Html::new();
    let number = of.page.step;
    parts::steps(&mut html, &of.known.progress(), Some(number));
    html.class("main", "lesson-scenes")
        .attr("id", "main")
        .attr("data-step", &number.to_string())
        .raw(&leptos::prelude::RenderHtml::to_html(crate::scenes::ROOT.render(of.page)));
    if let Some(text) = Lesson::step(number) {
        html.class("div", "read more");
        let below = text.parts.iter().skip_while(|part| !matches!(part, Part::Scene(_)));
        below.for_each(|part| page::reading(&mut html, part));
        page::pager(&mut html, number);
        html.close();
    }
    html.finish()
}
