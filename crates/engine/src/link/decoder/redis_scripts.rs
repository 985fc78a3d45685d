//! Knows which Redis commands and Lua scripts write, and which script a hash stands for. A client may load a script on
//! one connection and run it on another, and a hash means the same everywhere, so all links share what they have seen.

use std::collections::BTreeMap;

use parking_lot::{Mutex, MutexGuard};

use super::one_line;

/// Commands that a standby refuses. Any other gets no `READONLY` from the link, so a gap here invents no error.
const WRITE_COMMANDS: &str = "APPEND BITFIELD BITOP BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN COPY \
    DECR DECRBY DEL DELEX DELIFEQ EXPIRE EXPIREAT FLUSHALL FLUSHDB GETDEL GETEX GETSET HDEL HEXPIRE HEXPIREAT HGETDEL \
    HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX HSETNX INCR INCRBY INCRBYFLOAT INCREX \
    LINSERT LMOVE LMPOP LPOP LPUSH LPUSHX LREM LSET LTRIM MSET MSETEX MSETNX PERSIST PEXPIRE PEXPIREAT PFADD PFMERGE \
    PSETEX RENAME RENAMENX RPOP RPOPLPUSH RPUSH RPUSHX SADD SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE \
    SMOVE SPOP SREM SUNIONSTORE UNLINK XACK XACKDEL XADD XAUTOCLAIM XCLAIM XDEL XDELEX XGROUP XNACK XREADGROUP XSETID \
    XTRIM ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZMPOP ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK \
    ZREMRANGEBYSCORE ZUNIONSTORE";
/// Bounds memory if a client builds its values into its scripts.
const MAX_SCRIPTS: usize = 2000;
const HASH_CHARS: usize = 8;

#[derive(Clone)]
struct KnownScript {
    hash: String,
    /// The script as the log shows it.
    line: String,
    writes: bool,
}

fn known_scripts() -> MutexGuard<'static, BTreeMap<String, KnownScript>> {
    static BY_HASH: Mutex<BTreeMap<String, KnownScript>> = Mutex::new(BTreeMap::new());
    BY_HASH.lock()
}

fn is_write(command: &str) -> bool {
    WRITE_COMMANDS.split(' ').any(|name| name.eq_ignore_ascii_case(command))
}

/// Remembers `argument` if it is a script. `preceding_words` has the words of its command that precede it.
pub(super) fn remember(preceding_words: &[String], argument: &[u8]) {
    let is_script = match preceding_words {
        [command] => command.eq_ignore_ascii_case("EVAL"),
        [command, action] => command.eq_ignore_ascii_case("SCRIPT") && action.eq_ignore_ascii_case("LOAD"),
        _ => false,
    };
    if !is_script {
        return;
    }
    let source = String::from_utf8_lossy(argument);
    let hash = ::redis::Script::new(&source).get_hash().to_owned();
    let mut scripts = known_scripts();
    if scripts.len() >= MAX_SCRIPTS {
        scripts.clear();
    }
    let new_entry =
        || KnownScript { hash: hash.clone(), line: one_line(&source), writes: source.split(['\'', '"']).any(is_write) };
    scripts.entry(hash.clone()).or_insert_with(new_entry);
}

fn script_of(request: &str) -> Option<KnownScript> {
    let (command, rest) = request.split_once(' ')?;
    match command.to_ascii_uppercase().as_str() {
        "EVALSHA" => known_scripts().get(&rest.split(' ').next()?.to_ascii_lowercase()).cloned(),
        "EVAL" => {
            // The log cuts long scripts short, so several may fit. One that only reads is the safe guess.
            let scripts = known_scripts();
            let candidates = scripts.values().filter(|script| rest.starts_with(&script.line));
            candidates.max_by_key(|script| (script.line.len(), !script.writes)).cloned()
        }
        _ => None,
    }
}

/// Whether a request is a write, or runs a script that names one.
pub(super) fn writes(request: &str) -> bool {
    is_write(request.split(' ').next().unwrap_or_default()) || script_of(request).is_some_and(|script| script.writes)
}

/// The start of the hash, and of the text, of the script that a decoded request runs.
pub fn script_run_by(request: &str) -> Option<(String, String)> {
    script_of(request).map(|script| (script.hash[..HASH_CHARS].to_owned(), script.line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_writes_of_redis_8_and_valkey_9_are_known_in_scripts_too() {
        for command in ["DELEX", "delifeq", "MSETEX", "HSETEX", "HGETDEL", "HGETEX", "HEXPIRE", "HPEXPIRE", "XACKDEL"] {
            assert!(writes(&format!("{command} job")), "{command}");
            let source = format!("return redis.call('{command}', KEYS[1])");
            remember(&["EVAL".to_owned()], source.as_bytes());
            assert!(writes(&format!("EVAL {source} 1 job")), "{source}");
        }
        assert!(!writes("DIGEST job") && !writes("HPTTL job FIELDS 1 owner"));
    }

    #[test]
    fn a_script_is_known_by_its_text_and_by_its_hash() {
        for (source, is_write) in [("return redis.call('hlen', 'x')", false), ("return rcall(\"HDEL\", 'x')", true)] {
            let by_hash = format!("evalsha {} 0", ::redis::Script::new(source).get_hash());
            assert!(!writes(&by_hash), "a real store answers NOSCRIPT");
            remember(&["script".to_owned(), "load".to_owned()], source.as_bytes());
            for request in [by_hash, format!("EVAL {source} 0")] {
                assert_eq!(writes(&request), is_write, "{request}");
                assert_eq!(script_run_by(&request).unwrap().1, source);
            }
        }
    }
}
