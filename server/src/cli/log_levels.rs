//! Reads `AEGIS_LOG`. There, `server` stands for the whole program, whichever crate the code is in.

/// Repeats each directive for the further crates that its target covers. Of two directives for one target the later
/// wins, so the user's own come last.
pub(super) fn for_all_crates(levels: &str) -> String {
    let levels = repeated(levels, "server", "engine");
    let levels = repeated(&levels, "engine", "testers");

    // The modules of the grader do not count as those of the server.
    let of_whole_server = levels.split(',').filter(|directive| !directive.contains("::"));
    let for_grader = of_whole_server.filter_map(|directive| renamed(directive, "server", "grader"));
    for_grader.chain([levels.clone()]).collect::<Vec<_>>().join(",")
}

fn repeated(levels: &str, target: &str, covered: &str) -> String {
    let added = levels.split(',').filter_map(|directive| renamed(directive, target, covered));
    added.chain([levels.to_owned()]).collect::<Vec<_>>().join(",")
}

fn renamed(directive: &str, target: &str, covered: &str) -> Option<String> {
    Some(format!("{covered}{}", directive.trim().strip_prefix(target)?))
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
    fn server_covers_the_engine_and_the_grader() {
        let debugs = |levels: &str| debugs!(levels, "engine::link", "grader");
        assert_eq!(debugs("warn,server=debug"), (true, true));
        assert_eq!(debugs("warn,server=info"), (false, false));
        assert_eq!(debugs("server::link=debug"), (true, false));
        assert_eq!(debugs("grader=debug,server=info"), (false, true));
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
}
