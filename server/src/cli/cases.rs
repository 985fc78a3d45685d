//! `aegis cases`: shows which of the lab's own scenario files detects which broken variant of a strategy.
//!
//! A case is a pair of files. `NAME.toml` runs the correct strategy. `NAME-wrong.toml` runs a broken variant of it and
//! expects the failure.

use std::process::ExitCode;

use clap::Args as ClapArgs;
use domain::setup::BROKEN_PARTS;
use domain::strategy::{self, StrategyInfo};
use engine::output;
use include_dir::{Dir, include_dir};
use scenario::{FileProblem, Scenario};
use serde_json::json;

static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/../scenarios");

/// The file name suffix of a scenario that runs a deliberately broken variant of a strategy.
const WRONG_SUFFIX: &str = "-wrong";

#[derive(Clone, Debug, ClapArgs)]
pub struct Args {
    /// Print Markdown (the default).
    #[arg(long)]
    markdown: bool,
    /// Print one JSON object.
    #[arg(long, conflicts_with = "markdown")]
    json: bool,
}

pub fn main(args: &Args) -> ExitCode {
    let scenarios = match scenarios() {
        Ok(scenarios) => scenarios,
        Err(problems) => {
            output::error(problems);
            return ExitCode::from(3);
        }
    };
    let detected = detected_variants(&scenarios);
    output::line(if args.json { json(&detected).to_string() } else { markdown(&detected) }.trim_end());
    ExitCode::SUCCESS
}

/// The lab's own scenarios, sorted by name. The error lists the problems of all files that cannot be read.
pub fn scenarios() -> Result<Vec<Scenario>, String> {
    let mut scenarios = Vec::new();
    let mut problems = String::new();
    for file in FILES.files().filter(|file| file.path().extension().is_some_and(|extension| extension == "toml")) {
        let name = file.path().display().to_string();
        match Scenario::parse(file.contents_utf8().unwrap_or_default()) {
            Ok(scenario) => scenarios.push(scenario),
            Err(found) => problems.push_str(&FileProblem::render_all(&found, &name)),
        }
    }
    scenarios.sort_by(|a, b| a.name.cmp(&b.name));
    if problems.is_empty() { Ok(scenarios) } else { Err(problems) }
}

/// A deliberately broken variant of a strategy, and the test scenarios that detect it.
pub struct DetectedVariant<'a> {
    /// The variant's name, in the form `<strategy>/<variant>`. For a defect outside the lock strategies, a name from
    /// `BROKEN_PARTS`.
    pub variant: String,
    /// How the variant differs from the correct strategy.
    pub difference: &'static str,
    /// The scenarios that detect this variant. Each is a `NAME.toml` whose counterpart `NAME-wrong.toml` runs the
    /// variant.
    pub detected_by: Vec<&'a Scenario>,
}

pub fn detected_variants(scenarios: &[Scenario]) -> Vec<DetectedVariant<'_>> {
    let variants = |info: &'static StrategyInfo| {
        let broken = info.variants.iter().filter(|variant| variant.broken);
        broken.map(move |variant| (format!("{}/{}", info.name, variant.name), variant.text))
    };
    let parts = BROKEN_PARTS.iter().map(|part| (part.name.to_owned(), part.text));
    let all = strategy::ALL.iter().copied().flat_map(variants).chain(parts);
    all.map(|(variant, text)| {
        let detects_variant = |correct: &&Scenario| {
            let wrong_name = format!("{}{WRONG_SUFFIX}", correct.name);
            scenarios
                .iter()
                .any(|scenario| scenario.name == wrong_name && selected_variants(scenario).contains(&variant))
        };
        DetectedVariant { detected_by: scenarios.iter().filter(detects_variant).collect(), variant, difference: text }
    })
    .collect()
}

/// Returns the scenario's `mutant` and `strategy` settings, since either can select a broken variant.
fn selected_variants(scenario: &Scenario) -> Vec<String> {
    let strategy = scenario.setup.strategy.to_string();
    scenario.setup.broken_parts.iter().cloned().chain([strategy]).collect()
}

fn markdown(detected: &[DetectedVariant]) -> String {
    let mut out = "| variant | what differs | caught by |\n|---|---|---|\n".to_owned();
    for DetectedVariant { variant, difference, detected_by } in detected {
        let detected_by: Vec<_> =
            detected_by.iter().map(|scenario| format!("{} ({})", scenario.name, scenario.title)).collect();
        out.push_str(&format!("| `{variant}` | {difference} | {} |\n", detected_by.join("; ")));
    }
    out
}

fn json(detected: &[DetectedVariant]) -> serde_json::Value {
    detected
        .iter()
        .map(|DetectedVariant { variant, difference, detected_by }| {
            json!({
                "variant": variant,
                "text": difference,
                "caught_by": detected_by.iter().map(|scenario| &scenario.name).collect::<Vec<_>>(),
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_broken_variant_is_detected_by_a_case() {
        let scenarios = scenarios().unwrap();
        for DetectedVariant { variant, detected_by, .. } in detected_variants(&scenarios) {
            assert!(!detected_by.is_empty(), "no case detects {variant}");
        }
    }

    #[test]
    fn variant_without_its_case_is_reported_as_undetected() {
        let all = scenarios().unwrap();
        let some: Vec<_> = all.iter().filter(|scenario| !scenario.name.starts_with("c30-")).cloned().collect();
        let missed = |scenarios: &[Scenario]| -> Vec<String> {
            detected_variants(scenarios)
                .into_iter()
                .filter(|of| of.detected_by.is_empty())
                .map(|of| of.variant)
                .collect()
        };
        assert_eq!((missed(&all), missed(&some)), (vec![], vec!["redis-set-nx/two-keys".to_owned()]));
    }
}
