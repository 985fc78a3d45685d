//! Reads `AEGIS_LOG`. There, `server` stands for the whole program, whichever crate the code is in.

/// Targets that users may write, each with the further module that it covers.
const ALIASES: [(&str, &str); 6] = [
    ("server", "engine"),
    ("server::homework", "server::grader"),
    ("server::lesson", "server::tutor"),
    ("server::run", "server::live"),
    ("server::run::live", "server::live"),
    ("server::run::store", "server::control::archive"),
];

/// Pairs of a target and a crate whose messages count as part of that target.
const CRATES_BY_TARGET: [(&str, &str); 2] = [("engine", "testers"), ("server::grader", "grader")];

/// Repeats each directive for the further modules that its target covers. The user's own directives come last, so they
/// take precedence.
pub(super) fn for_all_crates(levels: &str) -> String {
    with_crates(&with_aliases(levels))
}

fn with_aliases(levels: &str) -> String {
    let added_directives = levels.split(',').flat_map(|directive| {
        ALIASES.iter().filter_map(move |(target, module)| {
            let rest = directive.trim().strip_prefix(target)?;
            (!rest.starts_with(char::is_alphanumeric)).then(|| format!("{module}{rest}"))
        })
    });
    added_directives.chain([levels.to_owned()]).collect::<Vec<_>>().join(",")
}

fn with_crates(levels: &str) -> String {
    let mut directives: Vec<_> = levels.split(',').filter_map(split_target).collect();
    // Several targets can cover a whole crate. The last directive for it wins, so that must be the most specific one.
    directives.sort_by_key(|(target, _)| target.len());
    let added_directives = directives.into_iter().flat_map(|(target, rest)| {
        CRATES_BY_TARGET.iter().filter_map(move |(parent_target, crate_name)| {
            let module = if parent_target.starts_with(target) { "" } else { target.strip_prefix(parent_target)? };
            Some(format!("{crate_name}{module}{rest}"))
        })
    });
    added_directives.chain([levels.to_owned()]).collect::<Vec<_>>().join(",")
}

/// Splits a directive, `target[span]=level`, after its target. Each of the three parts may be missing.
fn split_target(directive: &str) -> Option<(&str, &str)> {
    let directive = directive.trim();
    let end = directive.find(['[', '=']).unwrap_or(directive.len());
    (end > 0).then(|| directive.split_at(end))
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::{EnvFilter, prelude::*};

    /// For each of the targets, whether it logs at level `debug`.
    macro_rules! debugs {
        ($levels:expr, $($target:literal),+) => {{
            let filter = EnvFilter::try_new(super::for_all_crates($levels)).unwrap();
            let subscriber = tracing_subscriber::registry().with(filter);
            tracing::subscriber::with_default(subscriber, || ($(enabled!(target: $target, Level::DEBUG)),+))
        }};
    }

    #[test]
    fn server_covers_the_engine_and_renamed_modules() {
        let debugs = |levels: &str| debugs!(levels, "engine::link", "grader");
        assert_eq!(debugs("warn,server=debug"), (true, true));
        assert_eq!(debugs("warn,server=info"), (false, false));
        assert_eq!(debugs("server::link=debug"), (true, false));
        assert_eq!(debugs("server::homework=debug"), (false, true));
        assert_eq!(debugs("engine=warn,server=debug"), (false, true));
    }

    #[test]
    fn server_and_engine_cover_the_testers() {
        let debugs =
            |levels: &str| debugs!(levels, "testers::matrix::trial", "testers::lock_test", "testers::application");
        assert_eq!(debugs("warn,server=debug"), (true, true, true));
        assert_eq!(debugs("debug,server=info"), (false, false, false));
        assert_eq!(debugs("engine=debug,server=info"), (true, true, true));
        assert_eq!(debugs("testers=debug,engine=info"), (true, true, true));
        assert_eq!(debugs("server::matrix=debug,engine=info"), (true, false, false));
        assert_eq!(debugs("engine::matrix::trial=debug,engine::matrix=info"), (true, false, false));
        assert_eq!(debugs("engine::matrix=info,server::matrix=debug"), (false, false, false));
        assert_eq!(debugs("engine::lock_test=debug"), (false, true, false));
        assert_eq!(debugs("engine::application=info,server=debug"), (true, true, false));
        assert_eq!(debugs("engine::link=debug"), (false, false, false));
    }

    #[test]
    fn the_most_specific_target_of_the_grader_wins() {
        let debugs = |levels: &str| debugs!(levels, "grader::redlock", "grader::sandbox::redis");
        assert_eq!(debugs("server"), (true, true));
        assert_eq!(debugs("server::grader=debug,server=info"), (true, true));
        assert_eq!(debugs("server::homework=info,server=debug"), (false, false));
        assert_eq!(debugs("server::grader=info,server::homework=debug"), (false, false));
        assert_eq!(debugs("server::homework::sandbox=debug,server::grader=info"), (false, true));
        assert_eq!(debugs("grader=debug,server=info"), (true, true));
        assert_eq!(debugs("engine=debug,server::redlock=debug"), (false, false));
    }
}
