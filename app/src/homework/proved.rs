//! What a lock that has passed `your-lock` covers, for that page and for the certificate.

use course::homework::your_lock::answer::Lock;
use course::homework::your_lock::take_home::{ADD_MARK, COVERED, COVERED_BY_MARK, DUTIES, GAPS, Gap, WARNING};
use leptos::prelude::*;

use super::PassedAnswers;
use super::view::code_block;
use crate::ui::icons::Icon;
use crate::ui::with_code;

/// `number` and `lock` are those of the passing submission. A gap is shown as closed if `answers` has its exercise.
pub(crate) fn view(number: u32, lock: &str, answers: &PassedAnswers) -> AnyView {
    let item = |icon, text| view! { <li><Icon name=icon /><span>{text}</span></li> };
    let warning = warning(lock);
    let covered = warning.is_none().then_some(COVERED_BY_MARK).into_iter().chain(COVERED);
    let warning =
        warning.map(|text| view! { <p class="proved-warning" role="note"><b>"Warning. "</b>{with_code(&text)}</p> });
    view! {
        <div class="proved">
            <h3>"Your lock covers"</h3><ul>{covered.map(|text| item("check", text)).collect_view()}</ul>
            <h3>"It leaves this to you"</h3><ul>{DUTIES.map(|text| item("right", text))}</ul>
            <h3>"The lock alone does not cover"</h3><ul>{GAPS.map(|one| gap(one, answers))}</ul>
            {warning}
            <p>
                <a class="btn" href=format!("/api/homework/your-lock/attempts/{number}") download>"Download your lock"</a>
                " It runs again with "<code>"aegis grade your-lock your-lock.toml"</code>"."
            </p>
        </div>
    }
    .into_any()
}

/// For a lock that has passed in an earlier release, and would fail now.
pub(super) fn warning(lock: &str) -> Option<String> {
    let lock = Lock::read(lock.trim_start_matches('\u{feff}')).ok()?;
    lock.waits_without_mark().then(|| format!("Your pass stays, but it is from earlier rules. {WARNING} {ADD_MARK}"))
}

fn gap(Gap { failure, exercise, remedy }: Gap, answers: &PassedAnswers) -> AnyView {
    let link = view! { <a href=format!("/homework/{}", exercise.slug)>{exercise.title}</a> };
    let Some((_, answer)) = answers.get(exercise.slug) else {
        return view! { <li><Icon name="x" /><span>{failure}" "{remedy}" See "{link}"."</span></li> }.into_any();
    };
    view! {
        <li>
            <Icon name="check" />
            <div class="proved-closed">
                <p>{failure}" "<b>"Your answer to "{link}" closes this gap."</b>" "{remedy}</p>
                {code_block(exercise.title, exercise.language.extension(), answer.trim())}
            </div>
        </li>
    }
    .into_any()
}
