//! Lists the failures that the learner's lock does and does not cover, once it has passed the exercise `your-lock`. Both
//! that exercise's page and the homework's summary show these lists.

use course::homework::Exercise;
use course::homework::your_lock::answer::LockAnswer;
use course::homework::your_lock::take_home::{
    COVERED, COVERED_BY_MARK, LIMITATIONS, Limitation, REQUIREMENTS, WARNING,
};
use leptos::prelude::*;

use crate::ui::icons::Icon;

/// Renders the lists for a passing submission. Only what this lock covers gets a check mark, whatever else the learner
/// has passed.
pub(super) fn lists(submission: &str) -> AnyView {
    let item = |icon, text| view! { <li><Icon name=icon /><span>{text}</span></li> };
    let warning = warning(submission);
    let covered = warning.is_none().then_some(COVERED_BY_MARK).into_iter().chain(COVERED);
    let warning = warning.map(|text| view! { <p class="proved-warning" role="note"><b>"Warning. "</b>{text}</p> });
    view! {
        <div class="proved">
            {warning}
            <h3>"Your lock covers"</h3>
            <ul class="proved-yes">{covered.map(|text| item("check", text)).collect_view()}</ul>
            <h3>"Your lock does not cover"</h3><ul class="proved-no">{LIMITATIONS.map(limitation_item)}</ul>
            <h3>"It leaves this to you"</h3><ul>{REQUIREMENTS.map(|text| item("right", text))}</ul>
        </div>
    }
    .into_any()
}

/// `number` is that of the passing submission.
pub(super) fn download(number: u32) -> AnyView {
    view! {
        <p>
            <a class="btn" href=format!("/api/homework/your-lock/attempts/{number}") download>"Download your lock"</a>
            " You can grade it again with "<code>"aegis grade your-lock your-lock.toml"</code>"."
        </p>
    }
    .into_any()
}

pub(super) fn read(submission: &str) -> Option<LockAnswer> {
    LockAnswer::read(submission).ok()
}

/// For a passed lock that waits without the done mark.
pub(super) fn warning(submission: &str) -> Option<String> {
    let text = format!("{WARNING} Your pass still counts. Turn the done mark on, and grade again.");
    read(submission)?.waits_without_mark().then_some(text)
}

fn limitation_item(Limitation { failure, consequence, remedy, exercises }: Limitation) -> AnyView {
    let link = |exercise: &&Exercise| {
        let title = format!("Exercise {}: {}", exercise.number, exercise.title);
        view! { <a href=format!("/homework/{}", exercise.slug)>{title}</a> }
    };
    let links = (!exercises.is_empty())
        .then(|| view! { <p class="proved-links">{exercises.iter().map(link).collect_view()}</p> });
    view! { <li><Icon name="x" /><div><p><b>{failure}</b>" "{consequence}</p><p>{remedy}</p>{links}</div></li> }
        .into_any()
}
