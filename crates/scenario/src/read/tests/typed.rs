//! Tests of scenario files with typical typing mistakes. Each file must either parse as intended, or give an error with
//! the line and a suggested fix.

use insta::assert_snapshot;

use super::{FIRE, file, script};
use crate::Scenario;

/// A valid scenario file, which the tests compare with mistyped versions.
const PLAIN: &str = r#"name = "typed"
title = "Two replicas, one job"

[setup]
strategy = "pg-lease"
replicas = ["A", "B"]
gated = true

[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "done" }

[expect]
overlaps = 0
outcomes = { A = ["executed"] }
"#;

fn read(text: &str) -> Scenario {
    let mut scenario = Scenario::parse(text).unwrap_or_else(|problems| panic!("{problems:#?}\n{text}"));
    scenario.steps.iter_mut().for_each(|step| step.span = 0..0);
    scenario
}

#[test]
fn unambiguous_typing_mistakes_are_corrected() {
    let meant = read(PLAIN);
    let with = |from: &str, to: &str| {
        assert!(PLAIN.contains(from));
        PLAIN.replace(from, to)
    };
    for typed in [
        with("\n", "\r\n"),
        format!("\u{feff}{PLAIN}"),
        with(" = ", "\u{a0}=\u{a0}"),
        with("\"pg-lease\"", "“pg-lease”"),
        with("[\"A\", \"B\"]", "[‘A’, ‘B’]"),
        with("gated = true", "gated = True"),
        with("strategy = \"pg-lease\"", "Strategy = \"PG-Lease\""),
        with("[setup]", "[Setup]"),
        // Capitalize only the first header. `[[Step]]` and `[[step]]` must still end up in the same list.
        PLAIN.replacen("[[step]]", "[[Step]]", 1),
        with("advance = { replica", "Advance = { Replica"),
        with("\"done\"", "\"Done\""),
        with("settle-invoices", "Settle-Invoices"),
        with("\"executed\"", "\"Executed\""),
    ] {
        assert_eq!(read(&typed), meant, "{typed}");
    }
    let one = "name = \"x\"\ntitle = \"X\"\n[step]\nfire = { schedule = \"settle-invoices\" }\n";
    assert_eq!(read(one), read(&one.replace("[step]", "[[step]]")));
}

#[test]
fn a_cron_expression_is_refused_with_its_interval() {
    assert_snapshot!(script("cron = \"*/5 * * * *\"", &[FIRE]), @"
    bad.toml:4:8: `cron` in `[setup]` must be `true` or `false`; a cron expression belongs in `[[schedule]]`
        allowed: `cron = true`, `every_s = 300` and `gated = false` to start ticks by timer; or remove `cron` and start ticks with `fire` steps
    ");
    for (cron, every_s) in
        [("0 * * * *", 3600), ("*/10 * * * * *", 10), ("@hourly", 3600), ("0 9 * * 1-5", 5), ("* * * * *", 60)]
    {
        let problem = script(&format!("cron = \"{cron}\""), &[FIRE]);
        assert!(problem.contains(&format!("`every_s = {every_s}`")), "{cron}: {problem}");
    }
}

#[test]
fn lists_in_single_brackets_are_refused() {
    let typed = format!("name = \"x\"\ntitle = \"X\"\n[step]\n{FIRE}\n\n[step] # again\npause = \"A\"\n");
    assert_snapshot!(file(&typed), @"bad.toml:6:2: not TOML: duplicate key");
    assert_snapshot!(file(&PLAIN.replace("[setup]", "[[setup]]")), @"
    bad.toml:4:1: `setup` must be a table, not a list
        allowed: one table: `[...]` in single brackets, or `{ ... }`
    ");
}

#[test]
fn misplaced_keys_name_their_table() {
    let typed = format!(
        "name = \"x\"\nstrategy = \"none\"\noverlaps = 0\n{FIRE}\n[setup]\ntitle = \"X\"\n[[step]]\n{FIRE}\noverlaps = 0"
    );
    assert_snapshot!(file(&typed), @"
    bad.toml:1:1: a scenario needs `title`
    bad.toml:2:1: `strategy` does not belong in a scenario
        allowed: `strategy` below `[setup]`
    bad.toml:3:1: `overlaps` does not belong in a scenario
        allowed: `overlaps` below `[expect]`
    bad.toml:4:1: `fire` does not belong in a scenario
        allowed: `fire` in a step, below a `[[step]]` line
    bad.toml:6:1: `title` does not belong in `setup`
        allowed: `title` at the top of the file, before the first table header
    bad.toml:9:1: `overlaps` is not an action, so it is not allowed in a step
        allowed: `overlaps` below `[expect]`
    ");
}

#[test]
fn mistakes_from_other_formats_are_explained() {
    assert_snapshot!(script("strategy = pg-lease", &[FIRE]), @"bad.toml:4:12: not TOML: string values must be quoted, expected literal string");
    assert!(script("strategy: \"pg-lease\"", &[FIRE]).starts_with("bad.toml:4:9: not TOML"));
    assert_snapshot!(script("lease_ms = \"3000\"\nrenew = \"true\"", &[FIRE]), @"
    bad.toml:4:12: `lease_ms` must be a whole number, not text
        allowed: 1 to 86400000, without quotes
    bad.toml:5:9: `renew` must be `true` or `false`, not text
        allowed: `true`, `false`, without quotes
    ");
}

/// The parser corrects curly quotes and Unicode spaces. An error later in the same line must still report its column in
/// the original file.
#[test]
fn corrections_do_not_change_columns() {
    let typed = "\u{feff}name = “x”\ntitle = “X”\n[setup]\nhandler\u{a0}=\u{a0}“stuborn”\n[[step]]\npause = \"A\"";
    assert_snapshot!(file(typed), @r#"
    bad.toml:4:11: `handler` is "stuborn", did you mean `stubborn`?
        allowed: `cooperative`, `stubborn`, `blocking`, `blocking-stubborn`
    "#);
}
