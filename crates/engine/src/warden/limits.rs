//! Resource limits for processes that run untrusted input. A shell sets the limits in the kernel and then replaces
//! itself with the program, so the program cannot raise them.

use std::path::{Path, PathBuf};

/// Resource limits for a process. Each descendant inherits its own copy of the limits. The default is unlimited.
#[derive(Clone, Copy, Debug, Default)]
pub struct ResourceLimits {
    /// The maximum address space, in kilobytes.
    pub memory_kb: Option<u64>,
    /// The maximum file size, in blocks of 512 bytes. A process that writes past this limit is killed.
    pub file_blocks: Option<u64>,
}

impl ResourceLimits {
    /// Returns the program and arguments that start `program` under these limits. The process keeps its pid.
    pub(super) fn wrap(self, program: &Path, args: Vec<String>) -> (PathBuf, Vec<String>) {
        let limits = [("-v", self.memory_kb), ("-f", self.file_blocks)];
        let limits: Vec<String> = limits
            .into_iter()
            .filter_map(|(flag, limit)| Some(format!("ulimit {flag} {} && ", limit?)))
            // macOS has no limit for address space.
            .filter(|limit| cfg!(target_os = "linux") || !limit.contains("-v"))
            .collect();
        if limits.is_empty() {
            return (program.to_owned(), args);
        }
        let script = format!("ulimit -c 0 && {}exec \"$@\"", limits.concat());
        let shell_args = ["-c".to_owned(), script, "sh".to_owned(), program.display().to_string()];
        ("/bin/sh".into(), shell_args.into_iter().chain(args).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_program_runs_with_its_limits() {
        let limits = ResourceLimits { memory_kb: Some(300_000), file_blocks: Some(1000) };
        let (program, args) = limits.wrap(Path::new("/bin/cat"), vec!["/proc/self/limits".to_owned()]);
        let output = String::from_utf8(Command::new(program).args(args).output().unwrap().stdout).unwrap();
        assert!(output.contains("307200000") && output.contains("512000"), "{output}");
        let (program, args) = ResourceLimits::default().wrap(Path::new("/bin/cat"), vec!["x".to_owned()]);
        assert_eq!((program, args), ("/bin/cat".into(), vec!["x".to_owned()]));
    }
}
