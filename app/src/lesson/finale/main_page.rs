//! The finale's main page. It is one form, whose controls are built once, so that they keep the focus while results
//! arrive.

use film::Tally;
use leptos::prelude::*;

use super::data::{CodeLine, FinaleMainPage, FixStatus, GoalLine, NightLine, QuestionLine, SwitchLine};
use super::{IN_EFFECT_PATH, NEW_JOB_PATH, NUMBER, PATH, chip, poll};
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::stage::controls::press_by_digit;
use crate::stage::remote::Remote;
use crate::ui::icons::Icon;
use crate::ui::{client, highlight, memo, outcome, reactive, with_code};

/// The failure matrix, with a bank that checks idempotency keys.
const MATRIX_WITH_KEY: &str = "/matrix?guard=unique-slot";

type PageSignal = RwSignal<FinaleMainPage>;

#[island]
pub(crate) fn FinaleView(page: FinaleMainPage) -> impl IntoView {
    let page = RwSignal::new(page);
    let remote = Remote::new(PATH, &format!("/api{PATH}"));
    remote.connect(move |new, _| page.set(new), move || poll(&page.read().nights));
    press_by_digit(".fix-asks .opt, .fix:not(:has(.fix-asks)) [role=switch]");
    let steps = memo(move || page.read().steps.clone());
    let is_ready = move || !remote.is_busy() && page.read().fix_status != FixStatus::Running;
    let bar = move || {
        let page = page.read_untracked();
        step_bar(&steps.read(), Some(NUMBER), page.route.zip(Some(&page.route_stops[..])))
    };
    view! {
        {reactive(bar)}
        <form class="fix" method="post" action=PATH data-ready=is_ready on:submit=move |event| remote.submit(&event)>
            <header class="fix-intro">
                <h1 class="sr">"Fix the job"</h1>
                <p>"This is the job from step 1. Each switch changes its code, and reruns six nights."</p>
            </header>
            {goal(page)}
            {remote.alert()}
            <div class="fix-parts">{switches(page)}{source_panel(page)}{nights(page)}</div>
            {feedback_panel(page)}
        </form>
    }
    .into_any()
}

fn is_fixed(page: PageSignal) -> bool {
    page.read().goal.is_reached && page.read().goal.is_last
}

fn goal(page: PageSignal) -> AnyView {
    let count = page.read_untracked().nights.len();
    let goal = memo(move || page.read().goal.clone());
    let description = move || {
        let GoalLine { label, title, detail, is_reached, .. } = goal.get();
        let icon = if is_reached { "check" } else { "flag" };
        view! { <p class="fix-kicker"><Icon name=icon />{label}</p><h2>{title}</h2><p>{detail}</p> }
    };
    let extra_goal = move || {
        let FixStatus::Fixed { repeats, allowed } = page.read().fix_status else { return None };
        let text = format!("Extra goal: a repeat on at most {allowed} nights (now {repeats})");
        (is_fixed(page) && repeats > allowed).then(|| view! { <p class="fix-extra">{text}</p> })
    };
    let meter = (0..count).map(|index| view! { <i class:on=move || { index < page.read().score }></i> });
    view! {
        <section class="panel fix-goal" class:won=move || goal.read().is_reached>
            <div id="fix-goal" tabindex="-1" role="status">{reactive(description)}</div>
            {reactive(extra_goal)}
            <span class="fix-meter" aria-hidden="true">{meter.collect_view()}</span>
            <p class="fix-score"><b>{reactive(move || format!("{} of {count}", page.read().score))}</b><small>" exactly once"</small></p>
        </section>
    }
    .into_any()
}

fn switches(page: PageSignal) -> AnyView {
    let count = page.read_untracked().switches.len();
    let open_question = memo(move || page.read().question.clone());
    // "Next goal" and the answers disappear when they are pressed, so what follows them takes the focus.
    let focus_soon = |selector: &'static str| request_animation_frame(move || client::focus(selector));
    Effect::watch(
        move || open_question.get(),
        move |open, _, _| focus_soon(if open.is_some() { "#fix-asks" } else { "#fix-said" }),
        false,
    );
    let all = (0..count).map(|index| {
        let line = memo(move || page.read().switches[index].clone());
        let question_for_switch =
            move || open_question.get().filter(|open_question| open_question.switch == line.read().name);
        (switch(line), reactive(move || question_for_switch().map(|open_question| question(page, open_question))))
    });
    view! { <section class="panel fix-switches"><header><h2>"Change the job"</h2></header>{all.collect_view()}</section> }
        .into_any()
}

fn switch(line: Memo<SwitchLine>) -> AnyView {
    let SwitchLine { name, number, title, short_title, .. } = line.get_untracked();
    let field = move || match *line.read() {
        SwitchLine { is_on: true, .. } => "turn_off",
        SwitchLine { asks_first: true, .. } => "consider",
        _ => "turn_on",
    };
    view! {
        <button
            role="switch"
            name=field
            value=name
            aria-checked=move || line.read().is_on.to_string()
            disabled=move || !line.read().is_allowed
            class:fix-new=move || line.read().is_latest
        >
            <i class="fix-number" aria-hidden="true">{number}</i>
            <span>
                <b class="fix-long">{title}</b><b class="fix-short">{short_title}</b>
                <small>{reactive(move || with_code(&line.read().detail))}</small>
            </span>
            <i class="lab-toggle"></i>
        </button>
    }
    .into_any()
}

fn source_panel(page: PageSignal) -> AnyView {
    let code = memo(move || page.read().code.clone());
    Effect::watch(move || code.track(), |_, _, _| request_animation_frame(scroll_to_change), false);
    let line = |CodeLine { text, number, is_new }| {
        let number = number.map(|number| view! { <i class="fix-number"><span class="sr">"Switch "</span>{number}</i> });
        view! { <div class:fix-new=is_new><span>{number}</span><code inner_html=highlight::html("java", &text)></code></div> }
    };
    view! {
        <section class="panel fix-source">
            <header><h2>"The job, on both replicas"</h2><small>"In the runs, the lab’s lease stands in for ShedLock."</small></header>
            <div class="fix-code" tabindex="0" role="group" aria-label="The job’s code">
                {reactive(move || code.get().into_iter().map(line).collect_view())}
            </div>
        </section>
    }
    .into_any()
}

/// In a low window the listing scrolls. This leaves the page where it is.
fn scroll_to_change() {
    let Some((listing, line)) = client::element(".fix-code").zip(client::element(".fix-code .fix-new")) else { return };
    let listing_rect = listing.get_bounding_client_rect();
    listing.scroll_by_with_x_and_y(
        0.0,
        line.get_bounding_client_rect().top() - listing_rect.top() - listing_rect.height() / 2.0,
    );
}

fn nights(page: PageSignal) -> AnyView {
    let count = page.read_untracked().nights.len();
    let all = (0..count).map(|index| night(memo(move || page.read().nights[index].clone())));
    let origin = move || match page.read().is_reused {
        true => "Real runs, reused. Click to watch.",
        false => "Real runs. Click to watch.",
    };
    let total = move || {
        let tallies: Vec<Tally> = page.read().nights.iter().map(|line| line.status.tally()).collect::<Option<_>>()?;
        let sum = |count: fn(&Tally) -> u32| tallies.iter().map(count).sum();
        Some(format!("In all: {}", cost(sum(|tally| tally.jobs), sum(|tally| tally.bank_calls))))
    };
    view! {
        <section class="panel fix-nights">
            <header><h2>"Six bad nights"</h2><small>{reactive(origin)}</small><span class="fix-cost">{reactive(total)}</span></header>
            {all.collect_view()}
        </section>
    }
    .into_any()
}

fn night(line: Memo<NightLine>) -> AnyView {
    let night = line.read_untracked().night;
    let previous_outcome = move || {
        let text = format!("was {}", line.read().previous_outcome?.name());
        Some(view! { <span class="fix-was">{text}<Icon name="arrow" small=true /></span> })
    };
    let cost = move || line.read().status.tally().map(|tally| cost(tally.jobs, tally.bank_calls));
    let notes = move || line.read().status.summary().map(|summary| outcome::notes(&summary.details()));
    view! {
        <a href=move || line.read().path.clone() data-night=night.name()>
            <b>{night.title()}</b>
            <small>{reactive(move || line.read().detail.clone())}</small>
            <span class="fix-result">{reactive(previous_outcome)}{reactive(move || chip(&line.read().status))}</span>
            <span class="oc-notes">{reactive(notes)}</span>
            <span class="fix-cause">{reactive(move || line.read().cause.clone())}</span>
            <span class="fix-cost">{reactive(cost)}</span>
            <Icon name="right" />
        </a>
    }
    .into_any()
}

fn cost(jobs: u32, bank_calls: u32) -> String {
    let plural = |count| if count == 1 { "" } else { "s" };
    format!("{jobs} job{}, {bank_calls} bank call{}", plural(jobs), plural(bank_calls))
}

fn feedback_panel(page: PageSignal) -> AnyView {
    let hints = memo(move || page.read().hints.join(" "));
    let hint =
        move || (!hints.read().is_empty()).then(|| view! { <p class="fix-hint"><b>"Hint "</b>{hints.get()}</p> });
    let reply = move || reply(page).filter(|_| page.read().question.is_none());
    view! {
        <section class="panel fix-review">
            <div id="fix-said" tabindex="-1" role="status">
                <h2>{reactive(move || page.read().headline.clone())}</h2>
                <div><p>{reactive(reply)}{reactive(move || page.read().comment.clone())}</p>{reactive(hint)}</div>
            </div>
            {action_buttons(page)}
        </section>
    }
    .into_any()
}

fn reply(page: PageSignal) -> Option<AnyView> {
    page.read().reply.clone().map(|reply| view! { <b>{reply}" "</b> }.into_any())
}

/// Stands right below the switch that waits for its answer.
fn question(page: PageSignal, QuestionLine { text, answers, .. }: QuestionLine) -> AnyView {
    let buttons = (1..).zip(answers).map(|(number, (name, label)): (usize, _)| {
        let value = name.clone();
        let is_chosen = move || (page.read().wrong_answer.as_ref() == Some(&name)).then_some("true");
        view! { <button class="opt judged" name="answer" value=value aria-pressed=is_chosen><kbd aria-hidden="true">{number}</kbd><b>{label}</b></button> }
    });
    view! {
        <div id="fix-asks" class="fix-asks" tabindex="-1" role="group" aria-labelledby="fix-question">
            <h3 id="fix-question">{text}</h3>
            <div class="opts">{buttons.collect_view()}</div>
            <p role="status">{reactive(move || reply(page))}</p>
        </div>
    }
    .into_any()
}

fn action_buttons(page: PageSignal) -> AnyView {
    let has_next_goal = move || page.read().goal.is_reached && !page.read().goal.is_last;
    let needs_no_help =
        move || has_next_goal() || page.read().switches.iter().all(|switch| switch.is_on || !switch.is_allowed);
    let is_finished = move || page.read().steps.last().is_some_and(|finale| finale.is_done);
    let is_not = move |fix_status| page.read().fix_status != fix_status;
    let again_class = move || if is_not(FixStatus::Inconclusive) { "btn btn-quiet" } else { "btn btn-main" };
    let show_me_label = move || if page.read().is_change_by_show_me { "Show the next step" } else { "Show me" };
    let has_left_the_fix = move || is_finished() && !is_fixed(page) && is_not(FixStatus::Running);
    let has_no_hint = move || (!page.read().has_more_hints).to_string();
    view! {
        <p class="fix-tools">
            <a class="btn without-scripts" href=PATH hidden=move || is_not(FixStatus::Running)>"Update the results"</a>
            <button class=again_class name="ask" value="again" hidden=move || !is_not(FixStatus::Running)>"Run again"</button>
            <button class="btn" name="ask" value="hint" hidden=needs_no_help aria-disabled=has_no_hint>"Hint"</button>
            <button class="btn btn-quiet" name="ask" value="show" hidden=needs_no_help>{reactive(show_me_label)}</button>
            <button class="btn btn-main" name="ask" value="next" hidden=move || !has_next_goal() on:click=|_| client::focus("#fix-goal")>
                "Next goal"<Icon name="arrow" />
            </button>
            <a class="btn" href=format!("{PATH}?on=key") hidden=move || !is_fixed(page)>"Try the key alone"</a>
            <a class="btn" href=move || page.read().fix_path.clone() hidden=move || !has_left_the_fix()>"Back to the fix"</a>
            <a class="btn" href=MATRIX_WITH_KEY hidden=move || !is_finished()>"Compare all locks"</a>
            <a class="btn" href=IN_EFFECT_PATH hidden=move || !is_finished()>"Before you ship it"</a>
            <a class="btn" href="/lesson/guide" hidden=move || !is_finished() || page.read().route.is_none()>"Your own job"</a>
            <a class="btn btn-main" href=NEW_JOB_PATH hidden=move || !is_finished()>"One more job"<Icon name="arrow" /></a>
        </p>
    }
    .into_any()
}
