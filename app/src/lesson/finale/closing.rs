//! The finale's last page: how a configured lock can be without effect, and how to find out.

use course::lesson::finale::pitfalls::{self, Pitfall};
use leptos::prelude::*;

use super::{NUMBER, PATH};
use crate::lesson::scenes::data::StepProgress;
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::ui::icons::Icon;
use crate::ui::with_code;

const INTRO: &str = "In our six nights, the lock was taken whenever the code said so. In a real application the \
    annotation can be there and do nothing, and with one replica you’d never notice. To find out, call \
    `LockAssert.assertLocked()` at the top of your job, set the logger `net.javacrumbs.shedlock` to `DEBUG`, and start \
    two replicas.";

pub(super) fn page(steps: &[StepProgress]) -> AnyView {
    view! {
        {step_bar(steps, Some(NUMBER))}
        <div class="plain fix-closing">
            <h1>"Is your lock really in effect?"</h1>
            <p class="ink2">{with_code(INTRO)}</p>
            <ul>{pitfalls::ALL.iter().map(pitfall).collect_view()}</ul>
            <p>
                "The surest test is to count the payments. The lab can "
                <a href="/app">"run copies of your own application"</a>" and do that for you."
            </p>
            <p class="fix-tools">
                <a class="btn btn-main" href="/lesson/guide">"Your own job"<Icon name="arrow" /></a>
                <a class="btn" href=PATH>"Back to the switches"</a>
            </p>
        </div>
    }
    .into_any()
}

fn pitfall(pitfall: &Pitfall) -> AnyView {
    let (source, href) = pitfall.source;
    view! {
        <li class="panel">
            <h2>{pitfall.title}</h2>
            <p class="ink2">{with_code(pitfall.cause)}</p>
            <p><b class="lab-kicker">"How you can tell"</b><br />{with_code(pitfall.sign)}</p>
            <a href=href rel="noreferrer">{source}</a>
        </li>
    }
    .into_any()
}
