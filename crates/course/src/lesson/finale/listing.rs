//! The job's code under a setting of the switches. It is cut from `examples/shedlock`, which has all of them on.
//!
//! A switch is a change that the learner can turn on in the lesson's finale, such as a lock or a retry.

use domain::strategy::Anchor;

use super::{AT_LEAST_MS, AT_MOST_MS, RETRY_DELAY_MS, Switch, Switches};
use crate::lesson::scripts::CRON;

const JOB_SOURCE: &str =
    include_str!("../../../../../examples/shedlock/src/main/java/com/example/demo/SettleInvoices.java");
const LOCKS_SOURCE: &str = include_str!("../../../../../examples/shedlock/src/main/java/com/example/demo/Locks.java");

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobCodeLine {
    pub text: String,
    /// The switch that has added or changed the line.
    pub switch: Option<Switch>,
}

/// The whole listing. An empty line stands between two methods.
pub fn of(switches: Switches) -> Vec<JobCodeLine> {
    let mut methods = vec![job_method_lines(switches)];
    if switches.has(Switch::Retry) {
        methods.push(retry_method_lines());
    }
    if switches.has(Switch::Lock) {
        methods.push(lock_provider_lines(switches));
    }
    methods.join(&JobCodeLine { text: String::new(), switch: None })
}

/// In the nights' runs only a retry reads the done mark. So the shipped job's loop gives way to a check in `retry()`.
fn job_method_lines(switches: Switches) -> Vec<JobCodeLine> {
    let mut lines = Vec::new();
    for mut text in extract_method(JOB_SOURCE, "@Scheduled(cron").filter(|text| !text.contains("LockAssert")) {
        let mut switch = switch_for_line(&text);
        if text.contains("bank.pay") && !switches.has(Switch::Key) {
            text = text.replace(", key);", "); // no key");
            switch = None;
        }
        if text == "  }" {
            continue;
        } else if text.starts_with("  for (") {
            text = "  var tick = plannedTick(); // 02:00 on every pod".to_owned();
            switch = None;
        } else if text.contains(';') {
            text = format!("  {}", text.trim_start());
        }
        if switch.is_none_or(|switch| switches.has(switch)) {
            lines.push(JobCodeLine { text, switch });
        }
    }
    lines
}

/// The switch to which a line of the job's method belongs.
fn switch_for_line(code: &str) -> Option<Switch> {
    let markers = [
        ("@SchedulerLock", Switch::Lock),
        ("lockAtMostFor", Switch::Lock),
        ("lockAtLeastFor", Switch::AtLeast),
        ("ticks.", Switch::Retry),
        (" key", Switch::Key),
    ];
    markers.into_iter().find(|(marker, _)| code.contains(marker)).map(|(_, switch)| switch)
}

fn retry_method_lines() -> Vec<JobCodeLine> {
    let line = |text: String| JobCodeLine {
        text: text.replace("settleInvoices()", "if (!ticks.isDone(plannedTick())) settleInvoices()"),
        switch: Some(Switch::Retry),
    };
    extract_method(JOB_SOURCE, "@Scheduled(fixedDelay").map(line).collect()
}

fn lock_provider_lines(switches: Switches) -> Vec<JobCodeLine> {
    let line = |text: String| match (text.contains("KeepAlive"), switches.has(Switch::Renew)) {
        (true, true) => JobCodeLine { text, switch: Some(Switch::Renew) },
        (true, false) => JobCodeLine { text: "  return table;".to_owned(), switch: Some(Switch::Lock) },
        (false, _) => JobCodeLine { text, switch: Some(Switch::Lock) },
    };
    let class = extract_method(LOCKS_SOURCE, "@Configuration")
        .take(1)
        .chain(extract_method(LOCKS_SOURCE, "@EnableSchedulerLock").take(2));
    let bean = extract_method(LOCKS_SOURCE, "@Bean")
        .map(line)
        .map(|line| JobCodeLine { text: format!("  {}", line.text), ..line });
    class.map(line).chain(bean).chain([line("}".to_owned())]).collect()
}

/// The method with this first annotation, with half its indentation, and the finale's values for its properties.
fn extract_method(source: &'static str, annotation: &'static str) -> impl Iterator<Item = String> {
    let minutes = |ms: u64| format!("{}m", ms / 60_000);
    let lines = source.lines().skip_while(move |line| !line.contains(annotation)).take_while(|line| !line.is_empty());
    lines.map(move |line| {
        line.replacen("    ", "", 1)
            .replace("    ", "  ")
            .replace("NAME", "\"settle-invoices\"")
            .replace("tick.time()", "tick")
            .replace("tick.key()", "\"settle-invoices-\" + dateOf(tick)")
            .replace("${settle.cron}", CRON)
            .replace("${settle.zone}", "UTC")
            .replace("${settle.lock-at-most}", &minutes(AT_MOST_MS))
            .replace("${settle.lock-at-least}", &minutes(AT_LEAST_MS))
            .replace("${settle.retry-delay}", &minutes(RETRY_DELAY_MS))
    })
}

/// The job's method for one tick, shortened to fit a replica's card.
pub fn on_stage(switches: Switches) -> Vec<film::ListingLine> {
    let timer =
        if switches.has(Switch::Retry) { "@Scheduled(…) // or from retry()" } else { "@Scheduled(cron = …)" };
    let payment =
        if switches.has(Switch::Key) { "  bank.pay(tick, total, key);" } else { "  bank.pay(tick, total); // no key" };
    let lines = [
        (None, Some(Anchor::Tick), timer),
        (Some(Switch::Lock), Some(Anchor::Acquire), "@SchedulerLock(…)"),
        (None, None, "public void settleInvoices() {"),
        (None, None, "  var tick = plannedTick();"),
        (None, Some(Anchor::Work), "  var total = sumInvoices(tick);"),
        (Some(Switch::Key), None, "  var key = \"settle-…\" + tick;"),
        (None, Some(Anchor::Pay), payment),
        (Some(Switch::Retry), Some(Anchor::Mark), "  ticks.markDone(tick);"),
        (Some(Switch::Lock), Some(Anchor::Release), "  // ShedLock unlocks"),
    ];
    let shown =
        lines.into_iter().filter(|(required_switch, ..)| required_switch.is_none_or(|switch| switches.has(switch)));
    shown.map(|(_, anchor, text)| film::ListingLine { anchor, text: text.to_owned() }).collect()
}
