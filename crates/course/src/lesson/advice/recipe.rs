//! The recipes in `examples/`. The page and `aegis app` both take their text from here, so the code that a learner
//! copies is the code that was measured.

use serde::{Deserialize, Serialize};

/// A recipe without its key lacks the line that contains this.
pub const KEY_HEADER: &str = "Idempotency-Key";
/// The lease in the files, in seconds. It is short, so that a test takes minutes.
pub const TESTED_LEASE: &str = "12";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipe {
    DatabaseLease(Key),
    ClaimPerTick,
    RedisLease(Key),
}

/// Whether the receiver takes an idempotency key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Key {
    #[default]
    Yes,
    No,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Language {
    #[default]
    Java,
    Python,
    Node,
    Go,
}

impl Language {
    pub const ALL: [Language; 4] = [Language::Java, Language::Python, Language::Node, Language::Go];

    pub fn title(self) -> &'static str {
        match self {
            Language::Java => "Java",
            Language::Python => "Python",
            Language::Node => "Node",
            Language::Go => "Go",
        }
    }

    pub fn name(self) -> String {
        self.title().to_ascii_lowercase()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Job,
    Tables,
    Libraries,
    Settings,
    /// Needed only to start the recipe on its own.
    Frame,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub role: Role,
    /// The path within the application's folder.
    pub path: &'static str,
    pub text: String,
}

macro_rules! folder {
    ($recipe:literal, $language:literal, $($role:ident $path:literal),*) => {
        &[$((Role::$role, $path, include_str!(concat!("../../../../../examples/", $recipe, "/", $language, "/", $path)))),*]
    };
}

/// The files of a recipe in a language. The first is the job.
macro_rules! files {
    ($recipe:literal, $language:expr $(, $tables:literal)?) => {
        match $language {
            Language::Java => folder!(
                $recipe,
                "java",
                Job "src/main/java/com/example/demo/SettleInvoices.java",
                $(Tables $tables,)?
                Libraries "pom.xml",
                Settings "src/main/resources/application.properties",
                Frame "src/main/java/com/example/demo/DemoApplication.java",
                Frame "aegis.toml"
            ),
            Language::Python => {
                folder!($recipe, "python", Job "job.py", $(Tables $tables,)? Libraries "requirements.txt", Frame "aegis.toml")
            }
            Language::Node => {
                folder!($recipe, "node", Job "job.mjs", $(Tables $tables,)? Libraries "package.json", Frame "aegis.toml")
            }
            Language::Go => folder!($recipe, "go", Job "job.go", $(Tables $tables,)? Libraries "go.mod", Frame "aegis.toml"),
        }
    };
}

impl Recipe {
    pub const ALL: [Recipe; 5] = [
        Recipe::DatabaseLease(Key::Yes),
        Recipe::DatabaseLease(Key::No),
        Recipe::ClaimPerTick,
        Recipe::RedisLease(Key::Yes),
        Recipe::RedisLease(Key::No),
    ];

    /// The name for `aegis app example`, such as `redis-lease-go-no-key`.
    pub fn name(self, language: Language) -> String {
        let folder = match self {
            Recipe::DatabaseLease(_) => "database-lease",
            Recipe::ClaimPerTick => "claim-per-tick",
            Recipe::RedisLease(_) => "redis-lease",
        };
        format!("{folder}-{}{}", language.name(), if self.drops_key() { "-no-key" } else { "" })
    }

    fn drops_key(self) -> bool {
        matches!(self, Recipe::DatabaseLease(Key::No) | Recipe::RedisLease(Key::No))
    }

    /// The whole application, as it is measured.
    pub fn files(self, language: Language) -> Vec<File> {
        let files: &[(Role, &str, &str)] = match self {
            Recipe::DatabaseLease(_) => files!("database-lease", language, "schema.sql"),
            Recipe::ClaimPerTick => files!("claim-per-tick", language, "schema.sql"),
            Recipe::RedisLease(_) => files!("redis-lease", language),
        };
        let is_kept = |line: &&str| !(self.drops_key() && line.contains(KEY_HEADER));
        let file = |&(role, path, text): &(Role, &'static str, &str)| File {
            role,
            path,
            text: text.split_inclusive('\n').filter(is_kept).collect(),
        };
        files.iter().map(file).collect()
    }

    /// What a learner copies into a project of their own, with a lease of `lease_s`.
    pub fn to_copy(self, language: Language, lease_s: u32) -> Vec<File> {
        let cut = |file: File| {
            let text = match (file.role, language) {
                (Role::Frame, _) => return None,
                (Role::Job, _) => file.text.replace(TESTED_LEASE, &lease_s.to_string()),
                (Role::Libraries, Language::Java) => dependencies(&file.text),
                _ => return Some(file),
            };
            Some(File { text, ..file })
        };
        self.files(language).into_iter().filter_map(cut).collect()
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

    #[test]
    fn the_code_to_copy_differs_from_the_measured_file_only_in_its_lease() {
        for (recipe, language) in Recipe::ALL.into_iter().flat_map(|one| Language::ALL.map(|other| (one, other))) {
            let measured = &recipe.files(language)[0].text;
            let shown = &recipe.to_copy(language, 1800)[0].text;
            assert_eq!(measured.lines().count(), shown.lines().count());
            let changed = shown.lines().zip(measured.lines()).filter(|(one, other)| one != other);
            let changed: Vec<String> = changed.map(|(line, _)| line.to_ascii_lowercase()).collect();
            assert_eq!(changed.len(), usize::from(recipe != Recipe::ClaimPerTick), "{}", recipe.name(language));
            assert!(changed.iter().all(|line| line.contains("lease") && line.contains("1800")), "{changed:?}");
        }
    }

    #[test]
    fn the_form_without_a_key_lacks_one_line_and_never_speaks_of_it() {
        for (lease, language) in [Recipe::DatabaseLease, Recipe::RedisLease]
            .into_iter()
            .flat_map(|lease| Language::ALL.map(|language| (lease, language)))
        {
            let [with, without] = [Key::Yes, Key::No].map(|key| lease(key).files(language).remove(0).text);
            assert_eq!(with.lines().count(), without.lines().count() + 1);
            assert!(!without.to_ascii_lowercase().contains("idempoten"));
        }
    }

    #[test]
    fn only_the_dependencies_are_cut_from_a_pom() {
        let files = Recipe::ClaimPerTick.to_copy(Language::Java, 60);
        let pom = &files.iter().find(|file| file.role == Role::Libraries).unwrap().text;
        assert!(pom.starts_with("<dependency>\n  <groupId>") && pom.ends_with("\n</dependency>\n"), "{pom}");
    }
}
