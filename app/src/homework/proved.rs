//! What a lock that has passed `your-lock` covers, for that page and for the certificate.

use course::homework::your_lock::{COVERED, NOT_COVERED};
use leptos::prelude::*;

use crate::ui::icons::Icon;

/// `attempt` is the number of the passing submission, if the server still lists it.
pub(crate) fn view(attempt: Option<u32>) -> AnyView {
    let covered = COVERED.map(|text| view! { <li><Icon name="check" /><span>{text}</span></li> });
    let open = NOT_COVERED.map(|(text, exercise)| {
        let path = format!("/homework/{}", exercise.slug);
        view! { <li><Icon name="x" /><span>{text}" See "<a href=path>{exercise.title}</a>"."</span></li> }
    });
    let file = attempt.map(|number| {
        view! {
            <p>
                <a class="btn" href=format!("/api/homework/your-lock/attempts/{number}") download>"Download your lock"</a>
                " It runs again with "<code>"aegis grade your-lock your-lock.toml"</code>"."
            </p>
        }
    });
    view! {
        <div class="proved">
            <h3>"Your lock covers"</h3><ul>{covered}</ul>
            <h3>"It does not cover"</h3><ul>{open}</ul>
            {file}
        </div>
    }
    .into_any()
}
