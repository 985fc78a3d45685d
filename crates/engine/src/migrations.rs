//! The SQL files of the folder `migrations`, embedded in the program.

use include_dir::{Dir, File, include_dir};
use sqlx::SqlSafeStr;
use sqlx::migrate::{Migration, MigrationType, Migrator};

/// Cargo notices a changed file, but not a new one. After adding a file, touch this module.
static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/../../migrations");

/// The migrations in one subfolder. Panics if the folder is missing or has a misnamed SQL file, which a test rules out.
pub fn embedded(folder: &str) -> Migrator {
    let files = FILES.get_dir(folder).expect("the folder of migrations should be embedded").files();
    let sql_files = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "sql"));
    let migrations = sql_files.map(|file| migration(file).expect("a migration is named <version>_<description>.sql"));
    Migrator::with_migrations(migrations.collect())
}

fn migration(file: &'static File) -> Option<Migration> {
    let (version, description) = file.path().file_stem()?.to_str()?.split_once('_')?;
    let description = description.replace('_', " ").into();
    let sql = file.contents_utf8()?;
    let no_transaction = sql.starts_with("-- no-transaction");
    Some(Migration::new(version.parse().ok()?, description, MigrationType::Simple, sql.into_sql_str(), no_transaction))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(migrator: &Migrator) -> Vec<(i64, &str, &[u8], MigrationType, bool)> {
        migrator
            .iter()
            .map(|one| (one.version, &*one.description, &*one.checksum, one.migration_type, one.no_tx))
            .collect()
    }

    #[tokio::test]
    async fn embedded_migrations_are_those_that_sqlx_reads_from_disk() {
        for folder in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../migrations")).unwrap() {
            let folder = folder.unwrap();
            let on_disk = Migrator::new(folder.path()).await.unwrap();
            let embedded = embedded(folder.file_name().to_str().unwrap());
            assert_eq!(listed(&embedded), listed(&on_disk), "is a file new? Then touch {}", file!());
        }
    }
}
