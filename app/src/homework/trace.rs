//! Draws the counterexample for a failed `keep` submission, as a diagram and a table. The trace is recomputed rather
//! than stored, because the search is deterministic.

use std::fmt::Write;

use locks::homework::keep::explain::{TraceLine, trace_lines};
use locks::homework::keep::search::{self, Trace, search};
use locks::homework::keep::state::{Phase, Row, State};
use locks::homework::keep::table::Table;

use super::page::ExercisePage;
use super::state::SubmissionView;
use crate::html::{Html, Size, escaped};

/// The width of one move's column, in pixels.
const WIDE: usize = 58;
const AXIS: usize = 18;
const LANE: usize = 32;

/// Draws the submission's counterexample. Returns `false` if there is none to draw.
pub(super) fn draw(html: &mut Html, page: &ExercisePage, attempt: &SubmissionView) -> bool {
    if page.exercise.slug != "keep" {
        return false;
    }
    let Ok(table) = Table::read(&attempt.text) else { return false };
    let search::Outcome::Violation(_, trace) = search(&table) else { return false };
    let lines = trace_lines(&trace, &table);
    html.class("div", "tl tr-p").class("div", "tl-lanes").attr("aria-hidden", "true");
    html.class("div", "ln-axis").close();
    for name in ["A", "B"] {
        html.class("div", "ln-rep").badge(Some(name), Size::Normal).close();
    }
    html.class("div", "ln-rep").element("span", "nm", "store").close().close();
    html.class("div", "tl-scroll").attr("tabindex", "0").attr("role", "group");
    html.attr("aria-label", "The moves that lead to the violation; scrolls sideways")
        .raw(&picture(&trace, &lines))
        .close()
        .close();
    moves(html, &lines);
    true
}

fn moves(html: &mut Html, lines: &[TraceLine]) {
    html.class("div", "scroll-x").attr("tabindex", "0").attr("role", "group").attr("aria-label", "The moves");
    html.class("table", "rows tr-t").attr("id", "h-moves").open("thead").open("tr");
    for head in ["move", "tick", "what happens", "A", "store's row", "B"] {
        html.element("th", "", head);
    }
    html.close().close().open("tbody");
    let last = lines.len();
    for (n, line) in (1..).zip(lines) {
        html.class("tr", if n == last { "fail" } else { "" });
        html.element("td", "num", &n.to_string()).element("td", "num", &line.tick.to_string());
        html.class("td", "w");
        super::worded(html, &line.what);
        html.close().element("td", "", &line.a).element("td", "", &line.row);
        html.element("td", "", if line.is_b_inside { "inside" } else { "" }).close();
    }
    html.close().close().close();
}

/// Groups consecutive equal values. Returns start index, end index and value of each group.
fn runs<T: PartialEq>(values: impl Iterator<Item = T>) -> Vec<(usize, usize, T)> {
    let mut runs: Vec<(usize, usize, T)> = Vec::new();
    for (at, value) in values.enumerate() {
        match runs.last_mut() {
            Some(last) if last.2 == value => last.1 = at + 1,
            _ => runs.push((at, at + 1, value)),
        }
    }
    runs
}

fn picture(trace: &Trace, lines: &[TraceLine]) -> String {
    let (wide, high) = (trace.len() * WIDE + 8, AXIS + 3 * LANE);
    let states = || trace.iter().map(|(_, state)| state);
    let mut svg = String::new();
    let summary = lines.last().map_or("", |line| line.what.as_str());
    _ = write!(
        svg,
        r#"<svg width="{wide}" height="{high}" viewBox="0 0 {wide} {high}" role="img" aria-label="{} moves; the last: {}">"#,
        trace.len(),
        escaped(summary)
    );
    // Highlight the last move, which is the one that breaks the rule.
    let last = (trace.len() - 1) * WIDE;
    _ = write!(
        svg,
        r#"<rect x="{last}" y="{AXIS}" width="{WIDE}" height="{0}" class="viol-f"/><rect x="{last}" y="{AXIS}" width="{WIDE}" height="{0}" fill="url(#vi)" opacity=".5"/>"#,
        2 * LANE
    );
    for (from, to, tick) in runs(states().map(|state| state.now)) {
        let x = from * WIDE;
        let room = (to - from) * WIDE;
        let text = if room > 40 { format!("tick {tick}") } else { tick.to_string() };
        _ = write!(
            svg,
            r#"<path d="M{x}.5 0V{high}" class="axl"/><text x="{}" y="12" class="ax">{text}</text>"#,
            x + 4
        );
    }
    for lane in 0..=2 {
        let y = AXIS + lane * LANE;
        _ = write!(svg, r#"<path d="M0 {y}.5H{wide}" class="lane-l"/>"#);
    }
    draw_a(&mut svg, states());
    for (from, to, inside) in runs(states().map(|state| state.row == Row::HeldByB)) {
        if inside {
            bar(&mut svg, "b", (from, to), AXIS + LANE, "B inside");
        }
    }
    draw_store(&mut svg, states());
    svg.push_str("</svg>");
    svg
}

fn draw_a<'a>(svg: &mut String, states: impl Iterator<Item = &'a State>) {
    // The flag is true if A believes that it holds the lock, but the store does not confirm it.
    let state = |state: &State| (state.a, state.is_a_inside() && state.row != Row::HeldByA);
    for (from, to, (phase, denied)) in runs(states.map(state)) {
        let (x, wide) = (from * WIDE, (to - from) * WIDE);
        match phase {
            Phase::Asking => {
                _ = write!(svg, r#"<path d="M{x} {}H{}" class="wait s-a"/>"#, AXIS + 12, x + wide);
            }
            Phase::Stopped => {}
            phase if denied => {
                _ = write!(
                    svg,
                    r#"<rect x="{0}.75" y="{1}.75" width="{2}" height="13.5" rx="2" class="hollow s-a"/><rect x="{0}.75" y="{1}.75" width="{2}" height="13.5" rx="2" fill="url(#oa)"/><text x="{3}" y="{4}" class="t t-b t-halo">{phase:?}</text>"#,
                    x,
                    AXIS + 7,
                    wide - 2,
                    x + 5,
                    AXIS + 18,
                );
            }
            phase => bar(svg, "a", (from, to), AXIS, &format!("{phase:?}")),
        }
    }
}

/// A solid bar, with its label.
fn bar(svg: &mut String, hue: &str, (from, to): (usize, usize), lane: usize, text: &str) {
    let (x, wide) = (from * WIDE, (to - from) * WIDE);
    _ = write!(
        svg,
        r#"<rect x="{x}" y="{0}" width="{1}" height="15" rx="3" class="f-{hue}"/><rect x="{x}" y="{0}" width="{1}" height="15" rx="3" fill="url(#h{hue})"/><text x="{2}" y="{3}" class="t t-6 i-{hue} h-{hue}">{text}</text>"#,
        lane + 7,
        wide - 1,
        x + 5,
        lane + 18,
    );
}

fn draw_store<'a>(svg: &mut String, states: impl Iterator<Item = &'a State>) {
    let y = AXIS + 2 * LANE + 6;
    let state = |state: &State| match state.row {
        Row::Empty => ("free", "n"),
        Row::HeldByA if state.now < state.expires => ("A", "a"),
        Row::HeldByA => ("expired", "n"),
        Row::Deleted => ("deleted", "n"),
        Row::HeldByB => ("B", "b"),
    };
    for (from, to, (text, hue)) in runs(states.map(state)) {
        let (x, wide) = (from * WIDE, (to - from) * WIDE - 1);
        match text {
            "free" => _ = write!(svg, r#"<path d="M{x} {}h{wide}" class="lk-free"/>"#, y + 8),
            "expired" | "deleted" => {
                _ = write!(
                    svg,
                    r#"<path d="M{x} {0}h{wide}" class="lk-exp"/><text x="{1}" y="{2}" class="t t-halo">{text}</text>"#,
                    y + 8,
                    x + 4,
                    y + 12
                );
            }
            _ => {
                _ = write!(
                    svg,
                    r#"<rect x="{x}" y="{y}" width="{wide}" height="16" class="lk s-{hue}"/><path d="M{x} {0}.5h{wide}" class="lk-base s-{hue}"/><text x="{1}" y="{2}" class="t t-b">{text}</text>"#,
                    y + 15,
                    x + 6,
                    y + 11
                );
            }
        }
    }
}
