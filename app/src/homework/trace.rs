//! Draws the counterexample for a failed submission to the lease renewal exercise (`keep`), as a diagram and a table.
//! The counterexample is recomputed rather than stored, because the model checker's search is deterministic.

use std::fmt::Write;

use course::homework::keep::explain::{TraceLine, trace_lines};
use course::homework::keep::search::{self, ModelTrace, search};
use course::homework::keep::state::{HolderPhase, LockRow, ModelState};
use course::homework::keep::table::TransitionTable;
use leptos::prelude::*;

use crate::stage::badges::badge;
use crate::ui::html::escaped;
use crate::ui::{static_html, with_code};

/// The width of one move's column, in pixels.
const COLUMN_WIDTH: usize = 58;
const AXIS_HEIGHT: usize = 18;
const LANE_HEIGHT: usize = 32;

/// Renders the counterexample for a submitted transition table as HTML. Returns `None` if there is none.
pub(super) fn html(submission: &str) -> Option<String> {
    let table = TransitionTable::read(submission).ok()?;
    let search::SearchOutcome::Violation(_, trace) = search(&table) else { return None };
    let lines = trace_lines(&trace, &table);

    Some(static_html(|| {
        view! {
            <div class="tr-p">
                <div class="tr-lanes" aria-hidden="true">
                    <div class="ln-axis"></div>
                    {["A", "B"].map(|name| view! { <div class="ln-rep">{badge(name)}</div> })}
                    <div class="ln-rep">"store"</div>
                </div>
                <div inner_html=diagram_svg(&trace, &lines)></div>
            </div>
            {moves_table(&lines)}
        }
        .into_any()
    }))
}

fn moves_table(lines: &[TraceLine]) -> AnyView {
    let rows = (1..).zip(lines).map(|(number, line): (usize, _)| {
        view! {
            <tr class:fail=number == lines.len()>
                <td class="num">{number}</td>
                <td class="num">{line.second}</td>
                <td class="w">{with_code(&line.what)}</td>
                <td>{line.a.clone()}</td>
                <td>{line.row.clone()}</td>
                <td>{line.is_b_inside.then_some("inside")}</td>
            </tr>
        }
        .into_any()
    });
    let heads = ["move", "second", "what happens", "A", "store's row", "B"].map(|head| view! { <th>{head}</th> });
    view! {
        <table class="rows tr-t" id="h-moves"><thead><tr>{heads}</tr></thead><tbody>{rows.collect_view()}</tbody></table>
    }
    .into_any()
}

/// Groups consecutive equal values. Returns start index, end index and value of each group.
fn equal_ranges<T: PartialEq>(values: impl Iterator<Item = T>) -> Vec<(usize, usize, T)> {
    let mut ranges: Vec<(usize, usize, T)> = Vec::new();
    for (index, value) in values.enumerate() {
        match ranges.last_mut() {
            Some((_, end, last_value)) if *last_value == value => *end = index + 1,
            _ => ranges.push((index, index + 1, value)),
        }
    }
    ranges
}

fn diagram_svg(trace: &ModelTrace, lines: &[TraceLine]) -> String {
    let (width, height) = (trace.len() * COLUMN_WIDTH + 8, AXIS_HEIGHT + 3 * LANE_HEIGHT);
    let states = || trace.iter().map(|(_, state)| state);
    let mut svg = String::new();
    let summary = lines.last().map_or("", |line| line.what.as_str());
    _ = write!(
        svg,
        r#"<svg width="{width}" height="{height}" viewBox="0 0 {width} {height}" preserveAspectRatio="none" role="img" aria-label="{} moves; the last: {}">"#,
        trace.len(),
        escaped(summary)
    );
    // Highlight the last move, which is the one that breaks the rule.
    let last_move_x = (trace.len() - 1) * COLUMN_WIDTH;
    _ = write!(
        svg,
        r#"<rect x="{last_move_x}" y="{AXIS_HEIGHT}" width="{COLUMN_WIDTH}" height="{0}" class="viol-f"/><rect x="{last_move_x}" y="{AXIS_HEIGHT}" width="{COLUMN_WIDTH}" height="{0}" fill="url(#vi)" opacity=".5"/>"#,
        2 * LANE_HEIGHT
    );
    for (from, to, second) in equal_ranges(states().map(|state| state.now)) {
        let x = from * COLUMN_WIDTH;
        let available_width = (to - from) * COLUMN_WIDTH;
        let text = if available_width > 40 { format!("{second} s") } else { second.to_string() };
        _ = write!(
            svg,
            r#"<path d="M{x}.5 0V{height}" class="axl"/><text x="{}" y="12" class="ax">{text}</text>"#,
            x + 4
        );
    }
    for lane in 0..=2 {
        let y = AXIS_HEIGHT + lane * LANE_HEIGHT;
        _ = write!(svg, r#"<path d="M0 {y}.5H{width}" class="lane-l"/>"#);
    }
    draw_replica_a(&mut svg, states());
    for (from, to, is_b_inside) in equal_ranges(states().map(|state| state.row == LockRow::HeldByB)) {
        if is_b_inside {
            draw_bar(&mut svg, "b", (from, to), AXIS_HEIGHT + LANE_HEIGHT, "B inside");
        }
    }
    draw_store(&mut svg, states());
    svg.push_str("</svg>");
    svg
}

fn draw_replica_a<'a>(svg: &mut String, states: impl Iterator<Item = &'a ModelState>) {
    // Map each state to replica A's phase and a flag: whether A believes that it holds the lock although the store
    // disagrees.
    let state = |state: &ModelState| (state.a, state.is_a_inside() && state.row != LockRow::HeldByA);
    for (from, to, (phase, is_wrongly_inside)) in equal_ranges(states.map(state)) {
        let (x, width) = (from * COLUMN_WIDTH, (to - from) * COLUMN_WIDTH);
        match phase {
            HolderPhase::Asking => {
                _ = write!(svg, r#"<path d="M{x} {}H{}" class="wait rep-line c-a"/>"#, AXIS_HEIGHT + 12, x + width);
            }
            HolderPhase::Stopped => {}
            phase if is_wrongly_inside => {
                _ = write!(
                    svg,
                    r#"<rect x="{0}.75" y="{1}.75" width="{2}" height="13.5" rx="2" class="hollow rep-line c-a"/><rect x="{0}.75" y="{1}.75" width="{2}" height="13.5" rx="2" fill="url(#oa)"/><text x="{3}" y="{4}" class="t t-b t-halo">{phase:?}</text>"#,
                    x,
                    AXIS_HEIGHT + 7,
                    width - 2,
                    x + 5,
                    AXIS_HEIGHT + 18,
                );
            }
            phase => draw_bar(svg, "a", (from, to), AXIS_HEIGHT, &format!("{phase:?}")),
        }
    }
}

/// Draws a solid, labelled bar in one row of the diagram, from column `from` to column `to`.
fn draw_bar(svg: &mut String, hue: &str, (from, to): (usize, usize), lane_top: usize, text: &str) {
    let (x, width) = (from * COLUMN_WIDTH, (to - from) * COLUMN_WIDTH);
    _ = write!(
        svg,
        r#"<rect x="{x}" y="{0}" width="{1}" height="15" rx="3" class="rep-fill c-{hue}"/><rect x="{x}" y="{0}" width="{1}" height="15" rx="3" fill="url(#h{hue})"/><text x="{2}" y="{3}" class="t t-6 rep-ink c-{hue}">{text}</text>"#,
        lane_top + 7,
        width - 1,
        x + 5,
        lane_top + 18,
    );
}

fn draw_store<'a>(svg: &mut String, states: impl Iterator<Item = &'a ModelState>) {
    let y = AXIS_HEIGHT + 2 * LANE_HEIGHT + 6;
    let state = |state: &ModelState| match state.row {
        LockRow::Empty => ("free", "n"),
        LockRow::HeldByA if state.now < state.expires => ("A", "a"),
        LockRow::HeldByA => ("expired", "n"),
        LockRow::Deleted => ("deleted", "n"),
        LockRow::HeldByB => ("B", "b"),
    };
    for (from, to, (text, hue)) in equal_ranges(states.map(state)) {
        let (x, width) = (from * COLUMN_WIDTH, (to - from) * COLUMN_WIDTH - 1);
        match text {
            "free" => _ = write!(svg, r#"<path d="M{x} {}h{width}" class="lk-free"/>"#, y + 8),
            "expired" | "deleted" => {
                _ = write!(
                    svg,
                    r#"<path d="M{x} {0}h{width}" class="lk-exp"/><text x="{1}" y="{2}" class="t t-halo">{text}</text>"#,
                    y + 8,
                    x + 4,
                    y + 12
                );
            }
            _ => {
                _ = write!(
                    svg,
                    r#"<rect x="{x}" y="{y}" width="{width}" height="16" class="lk rep-line c-{hue}"/><path d="M{x} {0}.5h{width}" class="lk-base rep-line c-{hue}"/><text x="{1}" y="{2}" class="t t-b">{text}</text>"#,
                    y + 15,
                    x + 6,
                    y + 11
                );
            }
        }
    }
}
