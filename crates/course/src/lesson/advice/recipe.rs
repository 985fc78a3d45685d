//! The recipes in `examples/`. The page and `aegis app` both take their text from here, so the code that a learner
//! copies is the code that was measured, apart from its settings and the place of the lines for the lab's bank.
//!
//! A recipe is a small, tested application that runs a scheduled job safely on several replicas.

use serde::{Deserialize, Serialize};

use super::{JobStore, shedlock};

/// A recipe without its key lacks the line that contains this.
pub const KEY_HEADER: &str = "Idempotency-Key";
/// The schedule and the zone in a job's file, with their quotes.
const TESTED_CRON: &str = "\"*/10 * * * * *\"";
const TESTED_ZONE: &str = "\"UTC\"";
/// The lease in a job's file. It is short, so that a test takes minutes.
pub const TESTED_LEASE_S: u32 = 12;
const TESTED_LONGEST_RUN_S: u32 = 300;
/// The lease in the code to copy. The helper renews it, so it does not depend on the job's length.
pub const LEASE_S: u32 = 60;
/// The comment above the code that only the lab's bank needs, without its comment sign.
const LAB_ONLY_COMMENT: &str = "Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipe {
    /// Runs each tick at least once.
    Lease(JobStore, KeySupport),
    /// Runs each tick at most once.
    Claim(JobStore),
    /// The finale's job: ShedLock with a done mark, a retry and a key. It has no helper, and exists only in Java.
    Finale,
}

/// A recipe in one language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecipeVariant {
    pub recipe: Recipe,
    pub language: RecipeLanguage,
}

/// What the page fills into a job's file.
pub struct JobSettings {
    pub cron: String,
    pub zone: String,
    pub longest_run_s: u32,
    /// The shortest time between two ticks.
    pub gap_ms: Option<i64>,
}

/// Whether the receiver takes an idempotency key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeySupport {
    #[default]
    Yes,
    No,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
pub enum RecipeLanguage {
    #[default]
    Java,
    Python,
    Node,
    Go,
}

impl RecipeLanguage {
    pub const ALL: [RecipeLanguage; 4] =
        [RecipeLanguage::Java, RecipeLanguage::Python, RecipeLanguage::Node, RecipeLanguage::Go];

    pub fn title(self) -> &'static str {
        self.into()
    }

    pub fn name(self) -> String {
        self.title().to_ascii_lowercase()
    }

    /// How a job's file writes a number of seconds.
    fn seconds(self, count: u32) -> String {
        match self {
            RecipeLanguage::Java => format!("ofSeconds({count})"),
            RecipeLanguage::Python => format!("seconds={count}"),
            RecipeLanguage::Node => format!("Seconds: {count}"),
            RecipeLanguage::Go => format!("{count} * time.Second"),
        }
    }

    /// Moves the lines for the lab's bank out of the job, into a function at the end of its file. In Java and Python
    /// they are there already.
    fn with_lab_code_last(self, job: &str) -> String {
        let comment = format!("// {LAB_ONLY_COMMENT}\n");
        let Some((before, rest)) = job.split_once(&comment) else { return job.to_owned() };
        let moved = match self {
            RecipeLanguage::Java | RecipeLanguage::Python => None,
            RecipeLanguage::Node => rest.split_once(",\n").map(|(option, after)| {
                let body = option.trim_start().replacen("redirect:", "return", 1);
                ("redirect: redirects(),", after, format!("function redirects() {{\n  {body};\n}}"))
            }),
            RecipeLanguage::Go => rest.split_once("\n\t}\n").map(|(block, after)| {
                let function = format!("func limitRedirects(client *http.Client) {{\n{block}\n\t}}\n}}");
                ("limitRedirects(&client)", after, function)
            }),
        };
        let Some((call, after, function)) = moved else { return job.to_owned() };
        format!("{before}{call}\n{after}\n{comment}{function}\n")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileRole {
    Job,
    /// A class that only this job uses.
    JobClass,
    Properties,
    /// Copied once, for any number of jobs.
    Helper,
    Tables,
    Libraries,
    /// Needed only to start the recipe on its own.
    Scaffolding,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecipeFile {
    pub role: FileRole,
    /// The path within the application's folder.
    pub path: &'static str,
    pub text: String,
}

macro_rules! folder {
    ($folder:expr, $($role:ident $path:literal),*) => {
        &[$((FileRole::$role, $path, include_str!(concat!("../../../../../examples/", $folder, "/", $path)))),*]
    };
}

/// The files of a recipe in a language. The first is the job.
macro_rules! files {
    ($recipe:literal, $language:expr $(, $tables:literal)?) => {
        match $language {
            RecipeLanguage::Java => folder!(
                concat!($recipe, "/java"),
                Job "src/main/java/com/example/demo/SettleInvoices.java",
                Helper "src/main/java/com/example/demo/Ticks.java",
                $(Tables $tables,)?
                Libraries "pom.xml",
                Scaffolding "src/main/resources/application.properties",
                Scaffolding "src/main/java/com/example/demo/DemoApplication.java",
                Scaffolding "aegis.toml"
            ),
            RecipeLanguage::Python => folder!(
                concat!($recipe, "/python"),
                Job "job.py",
                Helper "ticks.py",
                $(Tables $tables,)?
                Libraries "requirements.txt",
                Scaffolding "aegis.toml"
            ),
            RecipeLanguage::Node => folder!(
                concat!($recipe, "/node"),
                Job "job.mjs",
                Helper "ticks.mjs",
                $(Tables $tables,)?
                Libraries "package.json",
                Scaffolding "aegis.toml"
            ),
            RecipeLanguage::Go => folder!(
                concat!($recipe, "/go"),
                Job "job.go",
                Helper "ticks/ticks.go",
                $(Tables $tables,)?
                Libraries "go.mod",
                Scaffolding "aegis.toml"
            ),
        }
    };
}

impl RecipeVariant {
    pub const FINALE: RecipeVariant = RecipeVariant { recipe: Recipe::Finale, language: RecipeLanguage::Java };

    pub fn all() -> impl Iterator<Item = RecipeVariant> {
        let recipes_for_store =
            |store| [Recipe::Lease(store, KeySupport::Yes), Recipe::Lease(store, KeySupport::No), Recipe::Claim(store)];
        let recipes = [JobStore::Postgres, JobStore::Redis].into_iter().flat_map(recipes_for_store);
        recipes
            .flat_map(|recipe| RecipeLanguage::ALL.map(|language| RecipeVariant { recipe, language }))
            .chain([RecipeVariant::FINALE])
    }

    /// The name for `aegis app example`, such as `redis-lease-go-no-key`.
    pub fn name(self) -> String {
        let folder = match self.recipe {
            Recipe::Lease(JobStore::Postgres, _) => "database-lease",
            Recipe::Claim(JobStore::Postgres) => "claim-per-tick",
            Recipe::Lease(JobStore::Redis, _) => "redis-lease",
            Recipe::Claim(JobStore::Redis) => "redis-claim",
            Recipe::Finale => return "shedlock".to_owned(),
        };
        format!("{folder}-{}{}", self.language.name(), if self.drops_key() { "-no-key" } else { "" })
    }

    fn drops_key(self) -> bool {
        matches!(self.recipe, Recipe::Lease(_, KeySupport::No))
    }

    /// The variant whose results stand for this one. Without its key, a recipe is measured only in Go.
    pub fn measured(self) -> RecipeVariant {
        if self.drops_key() { RecipeVariant { language: RecipeLanguage::Go, ..self } } else { self }
    }

    pub fn is_measured(self) -> bool {
        self.measured() == self
    }

    /// The whole application, as it is measured.
    pub fn files(self) -> Vec<RecipeFile> {
        let files: &[(FileRole, &str, &str)] = match self.recipe {
            Recipe::Lease(JobStore::Postgres, _) => files!("database-lease", self.language, "schema.sql"),
            Recipe::Claim(JobStore::Postgres) => files!("claim-per-tick", self.language, "schema.sql"),
            Recipe::Lease(JobStore::Redis, _) => files!("redis-lease", self.language),
            Recipe::Claim(JobStore::Redis) => files!("redis-claim", self.language),
            Recipe::Finale => folder!(
                "shedlock",
                Job "src/main/java/com/example/demo/SettleInvoices.java",
                Properties "src/main/resources/application.properties",
                Helper "src/main/java/com/example/demo/DoneMark.java",
                JobClass "src/main/java/com/example/demo/Bank.java",
                Helper "src/main/java/com/example/demo/Locks.java",
                Tables "schema.sql",
                Libraries "pom.xml",
                Scaffolding "src/main/java/com/example/demo/DemoApplication.java",
                Scaffolding "aegis.toml"
            ),
        };
        let is_kept = |line: &&str| !(self.drops_key() && line.contains(KEY_HEADER));
        let file = |&(role, path, text): &(FileRole, &'static str, &str)| RecipeFile {
            role,
            path,
            text: text.split_inclusive('\n').filter(is_kept).collect(),
        };
        files.iter().map(file).collect()
    }

    /// What a learner copies into a project of their own.
    pub(super) fn files_to_copy(self, settings: &JobSettings) -> Vec<RecipeFile> {
        let adapt_file = |file: RecipeFile| {
            let text = match (file.role, self.language) {
                (FileRole::Scaffolding, _) => return None,
                (FileRole::Job, _) => self.language.with_lab_code_last(&self.with_settings(&file.text, settings)),
                (FileRole::Properties, _) => shedlock::filled_properties(&file.text, settings),
                (FileRole::Libraries, RecipeLanguage::Java) => dependencies(&file.text),
                _ => return Some(file),
            };
            Some(RecipeFile { text, ..file })
        };
        self.files().into_iter().filter_map(adapt_file).collect()
    }

    fn with_settings(self, job: &str, settings: &JobSettings) -> String {
        let seconds = |count| self.language.seconds(count);
        job.replace(&seconds(TESTED_LEASE_S), &seconds(LEASE_S))
            .replace(&seconds(TESTED_LONGEST_RUN_S), &seconds(settings.longest_run_s))
            .replace(TESTED_ZONE, &format!("{:?}", settings.zone))
            .replace(TESTED_CRON, &format!("{:?}", settings.cron))
    }
}

/// The lines within a Maven project's `<dependencies>`.
fn dependencies(pom: &str) -> String {
    let lines = pom.split_inclusive('\n').skip_while(|line| !line.contains("<dependencies>")).skip(1);
    lines.take_while(|line| !line.contains("</dependencies>")).map(|line| line.replacen("    ", "", 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> JobSettings {
        JobSettings {
            cron: "0 0 2 * * *".to_owned(),
            zone: "Asia/Tokyo".to_owned(),
            longest_run_s: 1800,
            gap_ms: Some(60_000),
        }
    }

    #[test]
    fn each_setting_has_one_place_in_the_job_and_the_helper_is_copied_as_measured() {
        for variant in RecipeVariant::all().filter(|variant| *variant != RecipeVariant::FINALE) {
            let measured = variant.files();
            let shown = variant.files_to_copy(&settings());
            let added = |text: &str| shown[0].text.matches(text).count() - measured[0].text.matches(text).count();
            let times = usize::from(matches!(variant.recipe, Recipe::Lease(..)));
            let counts = ["\"0 0 2 * * *\"", "\"Asia/Tokyo\"", "1800", &variant.language.seconds(LEASE_S)].map(added);
            assert_eq!(counts, [1, 1, times, times], "{}", variant.name());
            assert_eq!((shown[1].role, &shown[1]), (FileRole::Helper, &measured[1]));
        }
    }

    #[test]
    fn the_finales_job_is_copied_as_measured_and_only_its_properties_are_filled_in() {
        let shown = RecipeVariant::FINALE.files_to_copy(&settings());
        for file in shown.iter().filter(|file| !matches!(file.role, FileRole::Properties | FileRole::Libraries)) {
            assert!(RecipeVariant::FINALE.files().contains(file), "{}", file.path);
        }
        let properties = &shown[1].text;
        for part in ["cron=0 0 2 * * *\n", "zone=Asia/Tokyo\n", "most=10m", "least=30s", "delay=1m", "pool.size="] {
            assert!(properties.contains(part), "{part} in {properties}");
        }
        assert!(!properties.contains("datasource"), "{properties}");
    }

    #[test]
    fn only_the_manifest_lets_a_job_follow_redirects() {
        for variant in RecipeVariant::all() {
            let files = variant.files().into_iter().filter(|file| file.text.contains("FOLLOW_REDIRECTS=true"));
            assert_eq!(files.map(|file| file.path).collect::<Vec<_>>(), ["aegis.toml"], "{}", variant.name());
        }
    }

    #[test]
    fn the_code_for_the_labs_bank_is_marked_and_comes_after_the_job() {
        for variant in RecipeVariant::all() {
            let files = variant.files_to_copy(&settings());
            let file = files.iter().find(|file| file.text.contains("FOLLOW_REDIRECTS")).unwrap();
            let (job, lab) = file.text.split_once(LAB_ONLY_COMMENT).unwrap();
            assert!(job.contains("2xx") || job.contains("the bank answered"), "{}", variant.name());
            assert!(!job.contains("FOLLOW_REDIRECTS") && lab.lines().count() < 15, "{}", variant.name());
        }
    }

    #[test]
    fn in_node_and_go_the_moved_lines_become_a_function_that_the_job_calls() {
        let job = |language| {
            RecipeVariant { recipe: Recipe::Claim(JobStore::Redis), language }.files_to_copy(&settings()).remove(0).text
        };
        let node = job(RecipeLanguage::Node);
        assert!(node.contains("\"POST\",\n      redirect: redirects(),\n      signal"), "{node}");
        let function = r#"
function redirects() {
  return process.env.FOLLOW_REDIRECTS === "true" ? "follow" : "manual";
}
"#;
        assert!(node.ends_with(function), "{node}");
        let go = job(RecipeLanguage::Go);
        assert!(go.contains("}\n\tlimitRedirects(&client)\n\tresponse, err :="), "{go}");
        assert!(go.contains("\nfunc limitRedirects(client *http.Client) {\n\tif os.Getenv("), "{go}");
        assert!(go.ends_with("ErrUseLastResponse\n\t\t}\n\t}\n}\n"), "{go}");
    }

    #[test]
    fn the_variant_without_a_key_lacks_one_line_and_never_mentions_idempotency() {
        for variant in RecipeVariant::all() {
            let Recipe::Lease(store, KeySupport::No) = variant.recipe else { continue };
            let with = RecipeVariant { recipe: Recipe::Lease(store, KeySupport::Yes), ..variant }.files();
            let without = variant.files();
            assert_eq!(with[0].text.lines().count(), without[0].text.lines().count() + 1);
            assert!(!without[0].text.to_ascii_lowercase().contains("idempoten"), "{}", variant.name());
            assert_eq!(with[1..], without[1..]);
        }
    }

    #[test]
    fn the_documented_names_exist() {
        let names: Vec<String> = RecipeVariant::all().map(RecipeVariant::name).collect();
        for name in
            ["database-lease-*", "database-lease-*-no-key", "claim-per-tick-*", "redis-lease-*", "redis-lease-*-no-key"]
        {
            for language in ["java", "python", "node", "go"] {
                assert!(names.contains(&name.replace('*', language)), "{name} in {language}");
            }
        }
    }

    #[test]
    fn only_the_dependencies_are_cut_from_a_pom() {
        let files = RecipeVariant { recipe: Recipe::Claim(JobStore::Postgres), language: RecipeLanguage::Java }
            .files_to_copy(&settings());
        let pom = &files.iter().find(|file| file.role == FileRole::Libraries).unwrap().text;
        assert!(pom.starts_with("<dependency>\n  <groupId>") && pom.ends_with("\n</dependency>\n"), "{pom}");
    }
}
