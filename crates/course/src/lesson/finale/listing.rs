//! The job's code under a setting of the switches. It is cut from `Settlement.java`, which `scripts/lint` compiles
//! against ShedLock.

use domain::strategy::Anchor;

use super::{Switch, Switches};

const SOURCE: &str = include_str!("Settlement.java");
const RULE: &str = "  // ----";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub text: String,
    /// The switch that has added or changed the line.
    pub switch: Option<Switch>,
}

/// The whole listing. An empty line stands between two methods.
pub fn of(switches: Switches) -> Vec<Line> {
    let shown = SOURCE.lines().skip_while(|line| *line != RULE).skip(1).take_while(|line| *line != RULE);
    let mut lines: Vec<Line> = shown.filter_map(|text| line(text.get(2..).unwrap_or_default(), switches)).collect();
    lines.dedup_by(|next, line| next.text.is_empty() && line.text.is_empty());
    lines
}

fn line(source: &str, switches: Switches) -> Option<Line> {
    let Some((code, condition)) = source.rsplit_once(" // if ") else {
        return Some(Line { text: source.to_owned(), switch: None });
    };
    let mut parts = condition.split(" else ");
    let switch = parts.next()?.parse().ok().filter(|switch| switches.allows(*switch))?;
    if switches.has(switch) {
        return Some(Line { switch: Some(switch), ..line(code, switches)? });
    }
    let needs_lock = !Switches::default().allows(switch);
    Some(Line { text: code.replace(code.trim_start(), parts.next()?), switch: needs_lock.then_some(Switch::Lock) })
}

/// The job's method, shortened to fit a replica's card.
pub fn on_stage(switches: Switches) -> Vec<film::Line> {
    let payment = if switches.has(Switch::Key) { "  bank.pay(total, key);" } else { "  bank.pay(total);" };
    let lines = [
        (None, Some(Anchor::Tick), "@Scheduled(cron = NIGHTLY, …)"),
        (Some(Switch::Lock), Some(Anchor::Acquire), "@SchedulerLock(…)"),
        (None, None, "public void settleInvoices() {"),
        (None, None, "  var tick = plannedTick();"),
        (None, Some(Anchor::Work), "  var total = sumInvoices(tick);"),
        (None, Some(Anchor::Pay), payment),
        (Some(Switch::Retry), None, "  ticks.markDone(tick);"),
        (Some(Switch::Lock), Some(Anchor::Release), "  // ShedLock unlocks"),
    ];
    let shown = lines.into_iter().filter(|(needed, ..)| needed.is_none_or(|switch| switches.has(switch)));
    shown.map(|(_, anchor, text)| film::Line { anchor, text: text.to_owned() }).collect()
}
