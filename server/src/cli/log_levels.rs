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

/// Repeats each directive for the further modules that its target covers. The user's own directives come last, so they
/// take precedence.
pub(super) fn for_all_crates(levels: &str) -> String {
    let further = levels.split(',').flat_map(|directive| {
        ALIASES.iter().filter_map(move |(target, module)| {
            let rest = directive.trim().strip_prefix(target)?;
            (!rest.starts_with(char::is_alphanumeric)).then(|| format!("{module}{rest}"))
        })
    });
    further.chain([levels.to_owned()]).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::{EnvFilter, prelude::*};

    /// Whether the engine's links and the grader log at level `debug`.
    fn debugs(levels: &str) -> (bool, bool) {
        let subscriber = tracing_subscriber::registry().with(EnvFilter::new(super::for_all_crates(levels)));
        tracing::subscriber::with_default(subscriber, || {
            (enabled!(target: "engine::link", Level::DEBUG), enabled!(target: "server::grader", Level::DEBUG))
        })
    }

    #[test]
    fn server_covers_the_engine_and_renamed_modules() {
        assert_eq!(debugs("warn,server=debug"), (true, true));
        assert_eq!(debugs("warn,server=info"), (false, false));
        assert_eq!(debugs("server::link=debug"), (true, false));
        assert_eq!(debugs("server::homework=debug"), (false, true));
        assert_eq!(debugs("engine=warn,server=debug"), (false, true));
    }
}
