//! Builds the files of each recipe in `examples/` into the program.

use super::{FileRole, JobStore, Recipe, RecipeLanguage, RecipeVariant, RowSource};

/// A file's role, path and text.
pub(super) type ShippedFile = (FileRole, &'static str, &'static str);

macro_rules! folder {
    ($folder:expr, $($role:ident $path:expr),*) => {
        &[$((FileRole::$role, $path, include_str!(concat!("../../../../../../examples/", $folder, "/", $path)))),*]
    };
}

macro_rules! class {
    ($name:literal) => {
        concat!("src/main/java/com/example/demo/", $name, ".java")
    };
}

/// The files of a recipe with one payment for each tick.
macro_rules! tick_files {
    ($recipe:literal, $java_helper:literal, $language:expr $(, $tables:literal)?) => {
        match $language {
            RecipeLanguage::Java => folder!(
                concat!($recipe, "/java"),
                Job class!("SettleInvoices"),
                Helper class!($java_helper),
                Helper class!("Cron"),
                $(Tables $tables,)?
                Libraries "pom.xml",
                Scaffolding "src/main/resources/application.properties",
                Scaffolding class!("DemoApplication"),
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

/// The first file is the job.
pub(super) fn of(RecipeVariant { recipe, language }: RecipeVariant) -> &'static [ShippedFile] {
    match recipe {
        Recipe::Lease(JobStore::Postgres, _) => tick_files!("database-lease", "Ticks", language, "schema.sql"),
        Recipe::Claim(JobStore::Postgres) => tick_files!("claim-per-tick", "ClaimedTicks", language, "schema.sql"),
        Recipe::Lease(JobStore::Redis, _) => tick_files!("redis-lease", "RedisTicks", language),
        Recipe::Claim(JobStore::Redis) => tick_files!("redis-claim", "RedisClaimedTicks", language),
        Recipe::Finale => FINALE_FILES,
        Recipe::Rows(RowSource::Outbox, _) => outbox_files(language),
        Recipe::Rows(RowSource::Batch, _) => batch_files(language),
    }
}

const FINALE_FILES: &[ShippedFile] = folder!(
    "shedlock",
    Job class!("SettleInvoices"),
    Properties "src/main/resources/application.properties",
    Helper class!("DoneMark"),
    JobClass class!("Bank"),
    Helper class!("Locks"),
    Helper class!("Cron"),
    Helper class!("Timeouts"),
    Tables "schema.sql",
    Libraries "pom.xml",
    Scaffolding class!("DemoApplication"),
    Scaffolding "aegis.toml"
);

fn outbox_files(language: RecipeLanguage) -> &'static [ShippedFile] {
    match language {
        RecipeLanguage::Java => folder!(
            "claim-per-row/java",
            Job class!("SendMails"),
            Helper class!("Rows"),
            Helper class!("Timeouts"),
            Tables "rows.sql",
            Libraries "pom.xml",
            Scaffolding "src/main/resources/application.properties",
            Scaffolding class!("DemoApplication"),
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Python => folder!(
            "claim-per-row/python",
            Job "job.py",
            Helper "rows.py",
            Tables "rows.sql",
            Libraries "requirements.txt",
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Node => folder!(
            "claim-per-row/node",
            Job "job.mjs",
            Helper "rows.mjs",
            Tables "rows.sql",
            Libraries "package.json",
            Scaffolding "main.mjs",
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Go => folder!(
            "claim-per-row/go",
            Job "job.go",
            Helper "rows/rows.go",
            Tables "rows.sql",
            Libraries "go.mod",
            Scaffolding "aegis.toml"
        ),
    }
}

/// The tick that adds the rows is that of the ShedLock job in Java, and that of `database-lease` elsewhere.
fn batch_files(language: RecipeLanguage) -> &'static [ShippedFile] {
    match language {
        RecipeLanguage::Java => folder!(
            "claim-per-row-batch/java",
            Job class!("PayMerchants"),
            Properties "src/main/resources/application.properties",
            Helper class!("Rows"),
            Helper class!("DoneMark"),
            Helper class!("Locks"),
            Helper class!("Cron"),
            Helper class!("Timeouts"),
            Tables "rows.sql",
            Tables "schema.sql",
            Libraries "pom.xml",
            Scaffolding "merchants.sql",
            Scaffolding class!("DemoApplication"),
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Python => folder!(
            "claim-per-row-batch/python",
            Job "job.py",
            Helper "rows.py",
            Helper "ticks.py",
            Tables "rows.sql",
            Tables "schema.sql",
            Libraries "requirements.txt",
            Scaffolding "merchants.sql",
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Node => folder!(
            "claim-per-row-batch/node",
            Job "job.mjs",
            Helper "rows.mjs",
            Helper "ticks.mjs",
            Tables "rows.sql",
            Tables "schema.sql",
            Libraries "package.json",
            Scaffolding "merchants.sql",
            Scaffolding "aegis.toml"
        ),
        RecipeLanguage::Go => folder!(
            "claim-per-row-batch/go",
            Job "job.go",
            Helper "rows/rows.go",
            Helper "ticks/ticks.go",
            Tables "rows.sql",
            Tables "schema.sql",
            Libraries "go.mod",
            Scaffolding "merchants.sql",
            Scaffolding "aegis.toml"
        ),
    }
}
