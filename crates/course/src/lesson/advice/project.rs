//! Turns a recipe into the learner's own project. Only the files of the job itself change, so those that all jobs share
//! are the same whatever the answers, and the code of several jobs fits into one service.

use super::JobStore;
use super::name::JobName;
use super::recipe::{FileRole, Recipe, RecipeFile, RecipeLanguage, RecipeVariant};
use crate::lesson::times::duration::for_shedlock;
use crate::lesson::times::{SHORTEST_RENEWED_MS, Times};

/// The schedule and the times in a recipe's job.
const SHIPPED_CRON: &str = "0 0 2 * * *";
const SHIPPED_LONGEST_RUN_S: u64 = 300;
const SHIPPED_LEASE_S: u64 = 60;
/// The job of each recipe: its name, its class, and the prefix of its settings.
const SHIPPED_JOBS: [(&str, &str, &str); 3] = [
    ("settle-invoices", "SettleInvoices", "settle"),
    ("pay-merchants", "PayMerchants", "payouts"),
    ("send-mails", "SendMails", "mails"),
];

/// What the page fills into a job's files.
pub struct JobSettings {
    pub name: JobName,
    pub cron: String,
    pub zone: String,
    pub longest_run_s: u64,
    pub times: Times,
}

/// Pairs of a text in the recipe and what takes its place.
type Replacements = Vec<(String, String)>;

impl JobSettings {
    /// A helper always renews its lease, and needs room for that.
    pub fn helper_lease_s(&self) -> u64 {
        self.times.at_most_ms.max(SHORTEST_RENEWED_MS).div_ceil(1000)
    }

    /// `variant` is `None` for the job that has only `@SchedulerLock`.
    pub(super) fn fill_in(&self, files: Vec<RecipeFile>, variant: Option<RecipeVariant>) -> Vec<RecipeFile> {
        let language = variant.map_or(RecipeLanguage::Java, |variant| variant.language);
        let names = [self.names(language), variant.map(helper_module).unwrap_or_default()].concat();
        let names_and_times = [names.clone(), self.schedule_and_times(language)].concat();

        let fill_file = |RecipeFile { role, path, text }| {
            let text = match role {
                FileRole::Job => replace_all(&text, &names_and_times),
                FileRole::Properties => replace_all(&self.fill_properties(&text), &names),
                FileRole::JobClass => replace_all(&text, &names),
                FileRole::Scaffolding if path == "aegis.toml" => replace_all(&text, &names),
                FileRole::Helper | FileRole::Tables | FileRole::Libraries | FileRole::Scaffolding => text,
            };
            RecipeFile { role, path: replace_all(&path, &names), text }
        };
        files.into_iter().map(fill_file).collect()
    }

    fn names(&self, language: RecipeLanguage) -> Replacements {
        let slug = self.name.slug();
        let mut names = Replacements::new();
        for (name, class, prefix) in SHIPPED_JOBS {
            names.push((name.to_owned(), slug.clone()));
            names.push((class.to_owned(), self.name.class("Job")));
            names.push((format!("{}_", prefix.to_ascii_uppercase()), format!("{}_", self.name.variable())));
            for before in ["${", "\n", "--"] {
                names.push((format!("{before}{prefix}."), format!("{before}{slug}.")));
            }
        }

        let function = if language == RecipeLanguage::Java { "run" } else { "job" };
        names.push(("settleInvoices".to_owned(), function.to_owned()));
        if language == RecipeLanguage::Java {
            names.push(("Bank".to_owned(), self.name.class("Bank")));
        }
        names
    }

    fn schedule_and_times(&self, language: RecipeLanguage) -> Replacements {
        vec![
            (SHIPPED_CRON.to_owned(), self.cron.escape_debug().to_string()),
            ("\"UTC\"".to_owned(), format!("{:?}", self.zone)),
            (seconds(language, SHIPPED_LONGEST_RUN_S), seconds(language, self.longest_run_s)),
            (default_lease(language, SHIPPED_LEASE_S), default_lease(language, self.helper_lease_s())),
        ]
    }

    fn fill_properties(&self, properties: &str) -> String {
        let fill_line = |line: &str| {
            let (name, shipped_value) = line.split_once('=').filter(|_| !line.starts_with('#'))?;
            let value = match name.rsplit('.').next()? {
                "cron" => self.cron.clone(),
                "zone" => self.zone.clone(),
                "lock-at-most" => for_shedlock(self.times.at_most_ms),
                "lock-at-least" => for_shedlock(self.times.at_least_ms),
                "await-termination-period" | "timeout-per-shutdown-phase" if !shipped_value.starts_with('$') => {
                    for_shedlock(self.longest_run_s * 1000)
                }
                _ => return None,
            };
            Some(format!("{name}={value}"))
        };
        properties.lines().map(|line| fill_line(line).unwrap_or_else(|| line.to_owned()) + "\n").collect()
    }
}

/// Outside Java, the helpers of all recipes for ticks are called `ticks`, so two of them could not share a folder.
fn helper_module(RecipeVariant { recipe, language }: RecipeVariant) -> Replacements {
    let module = match recipe {
        Recipe::Claim(JobStore::Postgres) => "claimed_ticks",
        Recipe::Claim(JobStore::Redis) => "redis_claimed_ticks",
        Recipe::Lease(JobStore::Redis, _) => "redis_ticks",
        Recipe::Lease(JobStore::Postgres, _) | Recipe::Finale | Recipe::Rows(..) => return Vec::new(),
    };
    let places: &[&str] = match language {
        RecipeLanguage::Java => &[],
        RecipeLanguage::Python => &["ticks.py", "from ticks "],
        RecipeLanguage::Node => &["ticks.mjs"],
        RecipeLanguage::Go => &["ticks/", "job/ticks"],
    };
    places.iter().map(|place| ((*place).to_owned(), place.replace("ticks", module))).collect()
}

/// How a job's file writes a number of seconds.
fn seconds(language: RecipeLanguage, count: u64) -> String {
    match language {
        RecipeLanguage::Java => format!("ofSeconds({count})"),
        RecipeLanguage::Python => format!("seconds={count}"),
        RecipeLanguage::Node => format!("Seconds: {count}"),
        RecipeLanguage::Go => format!("{count} * time.Second"),
    }
}

/// How a job's file writes the lease that holds unless a setting replaces it.
fn default_lease(language: RecipeLanguage, count: u64) -> String {
    match language {
        RecipeLanguage::Java => format!("lease-s:{count}}}"),
        RecipeLanguage::Python => format!("LEASE_S\", \"{count}\""),
        RecipeLanguage::Node => format!("LEASE_S ?? \"{count}\""),
        RecipeLanguage::Go => format!("LEASE_S\"), \"{count}\""),
    }
}

/// Reads the text once, so that nothing is replaced within what the learner has typed.
fn replace_all(mut text: &str, replacements: &Replacements) -> String {
    let mut replaced = String::new();
    while let Some(first) = text.chars().next() {
        match replacements.iter().find(|(old, _)| text.starts_with(old)) {
            Some((old, new)) => {
                replaced += new;
                text = &text[old.len()..];
            }
            None => {
                replaced.push(first);
                text = &text[first.len_utf8()..];
            }
        }
    }
    replaced
}

/// What a learner copies from the project into a service of their own, which has its own set-up and connections.
pub(super) fn files_to_copy(project: Vec<RecipeFile>) -> Vec<RecipeFile> {
    let part_to_copy = |file: RecipeFile| {
        let text = match file.role {
            FileRole::Scaffolding => return None,
            // The address of the store comes first.
            FileRole::Properties => file.text.split_once("\n\n")?.1.to_owned(),
            FileRole::Libraries if file.path == "pom.xml" => dependencies(&file.text),
            _ => return Some(file),
        };
        Some(RecipeFile { text, ..file })
    };
    project.into_iter().filter_map(part_to_copy).collect()
}

/// The lines within a Maven project's `<dependencies>`.
fn dependencies(pom: &str) -> String {
    let lines = pom.split_inclusive('\n').skip_while(|line| !line.contains("<dependencies>")).skip(1);
    lines.take_while(|line| !line.contains("</dependencies>")).map(|line| line.replacen("    ", "", 1)).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::shedlock;
    use super::*;

    fn settings(name: &str) -> JobSettings {
        JobSettings {
            name: JobName::read(name).unwrap(),
            cron: "0 30 6 * * *".to_owned(),
            zone: "Asia/Tokyo".to_owned(),
            longest_run_s: 1800,
            times: Times { at_least_ms: 77_000, at_most_ms: 777_000, ..Times::default() },
        }
    }

    fn projects(name: &str) -> Vec<(Option<RecipeVariant>, Vec<RecipeFile>)> {
        let recipes = RecipeVariant::all().map(|variant| (Some(variant), variant.files()));
        let plain = [JobStore::Postgres, JobStore::Redis].map(|store| (None, shedlock::files(store)));
        recipes.chain(plain).map(|(variant, files)| (variant, settings(name).fill_in(files, variant))).collect()
    }

    #[test]
    fn each_project_has_the_learners_name_schedule_and_times_in_one_place() {
        for (variant, files) in projects("export ledger") {
            let is_own = |file: &&RecipeFile| !matches!(file.role, FileRole::Helper | FileRole::Tables);
            let text: String =
                files.iter().filter(is_own).map(|file| format!("{}\n{}", file.path, file.text)).collect();
            let recipe = variant.map(|variant| variant.recipe);
            let has_ticks = !matches!(recipe, Some(Recipe::Rows(super::super::recipe::RowSource::Outbox, _)));
            let has_lease = has_ticks && !matches!(recipe, Some(Recipe::Claim(_)));

            let counts =
                ["\"export-ledger\"", "0 30 6 * * *", "Asia/Tokyo", "777"].map(|part| text.matches(part).count());
            assert_eq!(counts, [true, has_ticks, has_ticks, has_lease].map(usize::from), "{variant:?}");
            for (name, class, prefix) in SHIPPED_JOBS {
                for old in [name, class, &format!("{prefix}.cron"), &prefix.to_ascii_uppercase()] {
                    assert!(!text.contains(old), "{old} in {variant:?}");
                }
            }
        }
    }

    #[test]
    fn a_name_is_not_replaced_within_itself() {
        let files = settings("resend-mails bank").fill_in(RecipeVariant::FINALE.files(), Some(RecipeVariant::FINALE));
        assert!(files[0].text.contains("\"resend-mails-bank\"") && files[0].path.ends_with("/ResendMailsBankJob.java"));
    }

    #[test]
    fn files_that_jobs_share_are_the_same_whatever_the_answers() {
        let mut texts = BTreeMap::new();
        for (variant, files) in [projects("one"), projects("other")].concat() {
            for file in files {
                if file.role == FileRole::Helper {
                    let first = texts.entry(file.path.clone()).or_insert_with(|| file.text.clone());
                    assert!(*first == file.text, "{} differs in {variant:?}", file.path);
                } else if file.path.ends_with(".java") && file.role != FileRole::Scaffolding {
                    assert!(file.path.contains("/One") || file.path.contains("/Other"), "{}", file.path);
                }
            }
        }
    }

    #[test]
    fn a_copy_leaves_out_what_a_service_has_already() {
        let files = files_to_copy(settings("a").fill_in(RecipeVariant::FINALE.files(), Some(RecipeVariant::FINALE)));
        assert!(files[1].text.starts_with("a.cron=0 30 6 * * *\n"), "{}", files[1].text);
        let pom = &files.last().unwrap().text;
        assert!(pom.starts_with("<dependency>\n  <groupId>") && pom.ends_with("\n</dependency>\n"), "{pom}");
    }
}
