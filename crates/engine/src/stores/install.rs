//! Instructions for installing a store program that is missing or too old, for the current operating system.

use std::fs;

const NEWER_POSTGRES: &str = include_str!("install/newer-postgres.txt");
const NEWER_REDIS: &str = include_str!("install/newer-redis.txt");

/// Debian and Ubuntu releases that ship a Postgres older than 14.
const RELEASES_WITH_OLD_POSTGRES: [&str; 4] = ["buster", "bullseye", "bionic", "focal"];
/// Debian and Ubuntu releases that ship a Redis older than 6.2.
const RELEASES_WITH_OLD_REDIS: [&str; 5] = ["buster", "bullseye", "bionic", "focal", "jammy"];

/// Instructions for a machine without Postgres.
pub(super) fn postgres() -> String {
    match has_codename(&os_release(), &RELEASES_WITH_OLD_POSTGRES) {
        true => newer_postgres(),
        false => install_instructions("postgresql", "postgresql-server", "postgresql@17"),
    }
}

/// Instructions for a machine whose Postgres is too old.
pub(super) fn newer_postgres() -> String {
    if cfg!(target_os = "macos") {
        return postgres();
    }
    upgrade_instructions(&os_release(), NEWER_POSTGRES, "https://www.postgresql.org/download/")
}

/// Instructions for a machine without Postgres of this major version.
pub(super) fn postgres_major(major: u32) -> String {
    if cfg!(target_os = "macos") {
        return format!("Install it: brew install postgresql@{major}.");
    }
    match is_debian(&os_release()) {
        true => format!(
            "Install it: sudo apt-get install postgresql-{major} (if apt-get does not find it, first run: sudo apt-get \
             install postgresql-common && sudo /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh)."
        ),
        false => "Install this version too. Arch has its previous version in the package postgresql-old-upgrade, and \
                  Fedora in postgresql-upgrade; for others, see https://www.postgresql.org/download/."
            .to_owned(),
    }
}

/// Instructions for a machine without Redis.
pub(super) fn redis() -> String {
    match has_codename(&os_release(), &RELEASES_WITH_OLD_REDIS) {
        true => newer_redis(),
        false => install_instructions("redis-server", "redis (or valkey)", "redis"),
    }
}

/// Instructions for a machine whose Redis is too old.
pub(super) fn newer_redis() -> String {
    upgrade_instructions(&os_release(), NEWER_REDIS, "https://redis.io/docs/latest/operate/oss_and_stack/install/")
}

fn os_release() -> String {
    fs::read_to_string("/etc/os-release").unwrap_or_default()
}

fn is_debian(release: &str) -> bool {
    ["debian", "ubuntu"].iter().any(|name| release.contains(name))
}

fn has_codename(release: &str, codenames: &[&str]) -> bool {
    let codename_in = |line: &str| line.split_once("CODENAME=").map(|(_, name)| name.trim_matches('"').to_owned());
    release.lines().filter_map(codename_in).any(|name| codenames.contains(&name.as_str()))
}

fn upgrade_instructions(release: &str, for_debian: &str, page: &str) -> String {
    match is_debian(release) {
        true => for_debian.trim_end().to_owned(),
        false => format!("Install a newer one: {page}"),
    }
}

fn install_instructions(debian_package: &str, other_package: &str, brew_package: &str) -> String {
    if cfg!(target_os = "macos") {
        format!("Install it: brew install {brew_package}")
    } else if is_debian(&os_release()) {
        format!("Install it: sudo apt-get install {debian_package}")
    } else {
        format!("Install the package {other_package} (Debian and Ubuntu call it {debian_package})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_with_old_packages_are_told_to_use_another_source() {
        let jammy = "ID=ubuntu\nVERSION_ID=\"22.04\"\nVERSION_CODENAME=jammy\nID_LIKE=debian\n";
        assert!(has_codename(jammy, &RELEASES_WITH_OLD_REDIS) && !has_codename(jammy, &RELEASES_WITH_OLD_POSTGRES));
        assert!(upgrade_instructions(jammy, NEWER_REDIS, "page").contains("packages.redis.io"));
        let fedora = "ID=fedora\nVERSION_CODENAME=\"\"\n";
        assert!(!has_codename(fedora, &RELEASES_WITH_OLD_REDIS));
        assert_eq!(upgrade_instructions(fedora, NEWER_REDIS, "page"), "Install a newer one: page");
    }
}
