//! The rights and limits of a Redis that runs a learner's scripts, for the grader's test cases and for real replicas.

use redis::aio::MultiplexedConnection;

use crate::warden::limits::ResourceLimits;

/// From this version on, Redis has `PEXPIRETIME`, and options to disable debug and module commands.
pub const REDIS_7: (u32, u32) = (7, 0);

pub const LEARNER: &str = "learner";

/// The ACL rules of the Redis user that runs the learner's scripts.
const ACL_RULES: &str = "reset on nopass ~lock:* resetchannels -@all +eval +get +set +setnx +setex +psetex +del \
                      +unlink +exists +getdel +getex +pttl +ttl +pexpire +expire +pexpireat +strlen +type +getrange";
/// The ACL rule that allows `PEXPIRETIME`, which exists only in Redis 7 and later.
const ACL_RULE_SINCE_REDIS_7: &str = "+pexpiretime";

/// Lists the Redis commands that the learner's script may call, for error messages.
pub fn commands() -> String {
    let rights =
        ACL_RULES.split_whitespace().filter_map(|right| right.strip_prefix('+')).filter(|name| *name != "eval");
    let names: Vec<String> = rights.map(str::to_uppercase).collect();
    format!("{}; from Redis 7 on {}", names.join(", "), ACL_RULE_SINCE_REDIS_7[1..].to_uppercase())
}

/// Limits the size of a response. Redis versions before 7 accept these values only as separate arguments.
const OUTPUT_LIMIT: [&str; 5] = ["--client-output-buffer-limit", "normal", "1mb", "1mb", "0"];

/// Limits Redis to 400 MB of memory. File size needs no limit, because this Redis writes no files.
pub const LIMITS: ResourceLimits = ResourceLimits { memory_kb: Some(400 * 1024), file_blocks: None };

/// The options for the command line of this version of Redis.
pub fn options(version: (u32, u32)) -> Vec<&'static str> {
    let mut options = vec![
        // Discard the log, because scripts can write to it without limit.
        ["--logfile", "/dev/null"],
        ["--databases", "1"],
        ["--maxmemory", "32mb"],
        ["--maxmemory-policy", "noeviction"],
        ["--proto-max-bulk-len", "1mb"],
        ["--maxclients", "40"],
    ];
    if version >= REDIS_7 {
        options.extend([["--enable-debug-command", "no"], ["--enable-module-command", "no"]]);
    }
    [options.as_flattened(), &OUTPUT_LIMIT].concat()
}

/// Creates the restricted user that runs the learner's scripts.
pub async fn add_learner(
    admin: &mut MultiplexedConnection,
    version: (u32, u32),
    more_rights: &[&str],
) -> redis::RedisResult<()> {
    let rights: Vec<_> =
        ACL_RULES.split_whitespace().chain((version >= REDIS_7).then_some(ACL_RULE_SINCE_REDIS_7)).collect();
    redis::cmd("ACL").arg("SETUSER").arg(LEARNER).arg(rights).arg(more_rights).query_async(admin).await
}

/// Puts code before a learner's script, without moving its lines.
pub fn with_prelude(prelude: &str, script: &str) -> String {
    // The flags of Redis 7 may stand only at the very beginning.
    let comment = if script.starts_with("#!") { "--" } else { "" };
    format!("{prelude} {comment}{script}")
}
