//! The recipes in `examples/`. The page and `aegis app` both take their text from here, so the code that a learner
//! copies is the code that was measured, apart from its settings.
//!
//! A recipe is a small, tested application that runs a scheduled job safely on several replicas.

mod files;

use serde::{Deserialize, Serialize};

use super::JobStore;

/// A recipe without its key lacks the line that contains this.
pub const KEY_HEADER: &str = "Idempotency-Key";
/// The lease in `aegis.toml`. It is short, so that a test takes minutes.
pub const TESTED_LEASE_S: u32 = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipe {
    /// Runs each tick at least once.
    Lease(JobStore, KeySupport),
    /// Runs each tick at most once.
    Claim(JobStore),
    /// The finale's job: ShedLock with a done mark, a retry and a key. It has no helper, and exists only in Java.
    Finale,
    /// Claims each row instead of the job. Sends it exactly once with a key, and at most once without.
    Rows(RowSource, KeySupport),
}

impl Recipe {
    /// Its folder in `examples/`.
    pub fn folder(self) -> &'static str {
        match self {
            Recipe::Lease(JobStore::Postgres, _) => "database-lease",
            Recipe::Claim(JobStore::Postgres) => "claim-per-tick",
            Recipe::Lease(JobStore::Redis, _) => "redis-lease",
            Recipe::Claim(JobStore::Redis) => "redis-claim",
            Recipe::Rows(RowSource::Outbox, _) => "claim-per-row",
            Recipe::Rows(RowSource::Batch, _) => "claim-per-row-batch",
            Recipe::Finale => "shedlock",
        }
    }
}

/// Who adds the rows of [`Recipe::Rows`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowSource {
    /// The application, in the transaction of its own change.
    Outbox,
    /// A tick.
    Batch,
}

/// A recipe in one language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecipeVariant {
    pub recipe: Recipe,
    pub language: RecipeLanguage,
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

    /// The file in which a project lists its libraries, and the command that fetches them and compiles it.
    pub fn project_file_and_command(self) -> (&'static str, &'static str) {
        match self {
            RecipeLanguage::Java => ("pom.xml", "mvn --batch-mode --quiet package"),
            RecipeLanguage::Python => {
                ("requirements.txt", "python3 -m pip install --quiet --target lib -r requirements.txt")
            }
            RecipeLanguage::Node => {
                ("package.json", "npm install --no-audit --no-fund --ignore-scripts --engine-strict")
            }
            RecipeLanguage::Go => ("go.mod", "go build -mod=mod -buildvcs=false -o app"),
        }
    }

    /// How a job's file says whether its receiver takes keys.
    fn takes_keys(self, value: bool) -> String {
        match self {
            RecipeLanguage::Java => format!("takesKeys = {value}"),
            RecipeLanguage::Python => format!("takes_keys={}", if value { "True" } else { "False" }),
            RecipeLanguage::Node => format!("takesKeys: {value}"),
            RecipeLanguage::Go => format!("TakesKeys: {value}"),
        }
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
    pub path: String,
    pub text: String,
}

impl RecipeFile {
    /// The path without the folders that Maven prescribes.
    pub fn name(&self) -> &str {
        self.path.trim_start_matches("src/main/java/com/example/demo/").trim_start_matches("src/main/resources/")
    }
}

impl RecipeVariant {
    pub const FINALE: RecipeVariant = RecipeVariant { recipe: Recipe::Finale, language: RecipeLanguage::Java };

    pub fn all() -> impl Iterator<Item = RecipeVariant> {
        let recipes_for_store =
            |store| [Recipe::Lease(store, KeySupport::Yes), Recipe::Lease(store, KeySupport::No), Recipe::Claim(store)];
        let recipes = [JobStore::Postgres, JobStore::Redis].into_iter().flat_map(recipes_for_store);
        let recipes_for_source = |source| [Recipe::Rows(source, KeySupport::Yes), Recipe::Rows(source, KeySupport::No)];
        recipes
            .chain([RowSource::Outbox, RowSource::Batch].into_iter().flat_map(recipes_for_source))
            .flat_map(|recipe| RecipeLanguage::ALL.map(|language| RecipeVariant { recipe, language }))
            .chain([RecipeVariant::FINALE])
    }

    /// The name for `aegis app example`, such as `redis-lease-go-no-key`.
    pub fn name(self) -> String {
        let folder = self.recipe.folder();
        if self.recipe == Recipe::Finale {
            return folder.to_owned();
        }
        format!("{folder}-{}{}", self.language.name(), if self.drops_key() { "-no-key" } else { "" })
    }

    fn drops_key(self) -> bool {
        matches!(self.recipe, Recipe::Lease(_, KeySupport::No) | Recipe::Rows(_, KeySupport::No))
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
        let file = |&(role, path, text): &files::ShippedFile| {
            let text = if self.drops_key() { self.without_key(text) } else { text.to_owned() };
            RecipeFile { role, path: path.to_owned(), text }
        };
        files::of(self).iter().map(file).collect()
    }

    /// A file of the version for a receiver that takes no key, which can promise less.
    fn without_key(self, text: &str) -> String {
        let promise = if matches!(self.recipe, Recipe::Rows(..)) { "at-most-once" } else { "at-least-once" };

        let text: String = text.split_inclusive('\n').filter(|line| !line.contains(KEY_HEADER)).collect();
        text.replace(&self.language.takes_keys(true), &self.language.takes_keys(false))
            .replace("promise = \"exactly-once\"", &format!("promise = \"{promise}\""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_manifest_follows_redirects_speeds_up_the_schedule_or_accepts_a_loss_of_data() {
        for variant in RecipeVariant::all() {
            for setting in ["FOLLOW_REDIRECTS=true", "*/10 * * * * *", " TICKS_ACCEPT_DATA_LOSS=true\n"] {
                let files = variant.files().into_iter().filter(|file| file.text.contains(setting));
                assert!(files.into_iter().all(|file| file.path == "aegis.toml"), "{setting} in {}", variant.name());
            }
        }
    }

    #[test]
    fn the_lease_that_the_page_names_is_that_of_the_test() {
        for variant in RecipeVariant::all().filter(|variant| matches!(variant.recipe, Recipe::Lease(..))) {
            let files = variant.files();
            assert!(files.last().unwrap().text.contains(&format!("SETTLE_LEASE_S={TESTED_LEASE_S}")));
        }
    }

    #[test]
    fn a_shared_file_is_the_same_in_all_recipes_and_a_job_names_itself_once() {
        let mut texts = std::collections::BTreeMap::new();
        for variant in RecipeVariant::all() {
            let files = variant.files();
            let names =
                ["settle-invoices", "send-mails", "pay-merchants"].map(|name| files[0].text.matches(name).count());
            assert_eq!(names.iter().sum::<usize>(), 1, "{}", variant.name());

            let is_shared = |file: &RecipeFile| file.role == FileRole::Helper || file.path == "rows.sql";
            for file in files.into_iter().filter(is_shared) {
                // Outside Java, each recipe for ticks has its own helper of this name.
                let is_of_other_recipe = matches!(variant.recipe, Recipe::Claim(_) | Recipe::Lease(JobStore::Redis, _));
                if is_of_other_recipe && file.path.starts_with("ticks") {
                    continue;
                }
                let first = texts.entry(file.path.clone()).or_insert_with(|| file.text.clone());
                assert!(*first == file.text, "{} differs in {}", file.path, variant.name());
            }
        }
    }

    #[test]
    fn the_code_for_the_labs_bank_is_marked_and_comes_after_the_job() {
        for variant in RecipeVariant::all() {
            let files = variant.files();
            let file = files.iter().find(|file| file.text.contains("FOLLOW_REDIRECTS")).unwrap();
            let (job, lab) = file.text.split_once("Only the lab's bank needs redirects.").unwrap();
            assert!(job.contains("2xx") || job.contains("the bank answered"), "{}", variant.name());
            assert!(!job.contains("FOLLOW_REDIRECTS") && lab.lines().count() < 20, "{}", variant.name());
        }
    }

    #[test]
    fn the_variant_without_a_key_sends_none_and_promises_less() {
        for variant in RecipeVariant::all() {
            let (recipe, promise) = match variant.recipe {
                Recipe::Lease(store, KeySupport::No) => (Recipe::Lease(store, KeySupport::Yes), "at-least-once"),
                Recipe::Rows(source, KeySupport::No) => (Recipe::Rows(source, KeySupport::Yes), "at-most-once"),
                _ => continue,
            };
            let (mut with, mut without) = (RecipeVariant { recipe, ..variant }.files(), variant.files());

            let job = without.remove(0).text;
            assert_eq!(with.remove(0).text.lines().count(), job.lines().count() + 1);
            assert!(!job.to_ascii_lowercase().contains("idempoten"), "{}", variant.name());
            assert_eq!(job.contains(&variant.language.takes_keys(false)), matches!(recipe, Recipe::Rows(..)));

            assert!(with.pop().unwrap().text.contains("exactly-once") && without.pop().unwrap().text.contains(promise));
            assert_eq!(with, without);
        }
    }

    #[test]
    fn each_recipe_has_a_readme_that_names_the_files_to_copy() {
        for variant in RecipeVariant::all().filter(|variant| variant.language == RecipeLanguage::Java) {
            let path = format!("{}/../../examples/{}/README.md", env!("CARGO_MANIFEST_DIR"), variant.recipe.folder());
            let readme = std::fs::read_to_string(&path).unwrap();

            let is_copied =
                |file: &RecipeFile| matches!(file.role, FileRole::Job | FileRole::Helper | FileRole::Tables);
            for file in variant.files().into_iter().filter(is_copied) {
                let name = file.name().trim_end_matches(".java");
                assert!(readme.contains(&format!("`{name}")), "{name} in {path}");
            }
        }
    }

    #[test]
    fn the_documented_names_exist() {
        let names: Vec<String> = RecipeVariant::all().map(RecipeVariant::name).collect();
        for name in [
            "database-lease-*",
            "database-lease-*-no-key",
            "claim-per-tick-*",
            "redis-lease-*",
            "redis-lease-*-no-key",
            "claim-per-row-*",
            "claim-per-row-batch-*-no-key",
        ] {
            for language in ["java", "python", "node", "go"] {
                assert!(names.contains(&name.replace('*', language)), "{name} in {language}");
            }
        }
    }
}
