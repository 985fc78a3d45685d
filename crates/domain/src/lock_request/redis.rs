//! Reads the commands and scripts of a lock in one Redis key.

use super::{LockKind, LockRequest, Operation};

pub(super) fn read(text: &str) -> Option<LockRequest> {
    let words: Vec<&str> = text.split(' ').collect();
    let [command, key, rest @ ..] = &words[..] else { return None };
    let option = |name: &str| rest.iter().skip(1).position(|word| word.eq_ignore_ascii_case(name));
    let value = |name: &str| rest.get(option(name)? + 2);
    let expiry_ms = millis(value("PX"), 1).or(millis(value("EX"), 1000));
    let (operation, lease_ms) = match command.to_ascii_uppercase().as_str() {
        // With GET, the reply is the old value.
        "SET" if option("GET").is_some() => return None,
        "SET" if option("NX").is_some() => (Operation::Take, expiry_ms),
        "SET" if expiry_ms.is_some() => (Operation::SetExpiry, expiry_ms),
        "SETNX" => (Operation::Take, None),
        "PEXPIRE" | "PSETEX" => (Operation::SetExpiry, millis(rest.first(), 1)),
        "EXPIRE" | "SETEX" => (Operation::SetExpiry, millis(rest.first(), 1000)),
        "PEXPIREAT" | "EXPIREAT" => (Operation::SetExpiry, None),
        "DEL" | "UNLINK" | "GETDEL" | "DELEX" => (Operation::Release, None),
        "EVAL" => return read_script(&words[1..]),
        "EVALSHA" => {
            let (["1", key] | ["1", key, _]) = rest else { return None };
            return Some(on(key, Operation::PossibleRelease, None));
        }
        _ => return None,
    };
    Some(on(key, operation, lease_ms))
}

/// The log does not say where a script's text ends, so this looks from the end for the count of its one key.
fn read_script(words: &[&str]) -> Option<LockRequest> {
    let count = words.windows(2).rposition(|pair| pair[0] == "1" && pair[1].parse::<i64>().is_err())?;
    let source = words[..count].join(" ").to_ascii_lowercase();
    let calls = |commands: &[&str]| source.split(['\'', '"']).any(|word| commands.contains(&word));
    if source.contains("keys[2]") || calls(&["set", "setnx", "setex", "psetex", "hset", "hincrby"]) {
        return None;
    }
    let key = words[count + 1];
    match (calls(&["del", "unlink"]), calls(&["pexpire", "expire", "pexpireat", "expireat"])) {
        (true, false) => Some(on(key, Operation::Release, None)),
        (true, true) => Some(on(key, Operation::ReleaseAfterMinimum, None)),
        (false, true) if source.replace(' ', "").replace('"', "'").contains("('pexpire',keys[1],argv[2])") => {
            Some(on(key, Operation::SetExpiry, millis(words.get(count + 3), 1)))
        }
        (false, true) => Some(on(key, Operation::SetExpiry, None)),
        (false, false) => None,
    }
}

fn on(key: &str, operation: Operation, lease_ms: Option<i64>) -> LockRequest {
    LockRequest { kind: LockKind::Key, name: key.to_owned(), operation, lease_ms }
}

fn millis(number: Option<&&str>, unit_ms: i64) -> Option<i64> {
    Some(i64::from(number?.parse::<u32>().ok()?) * unit_ms)
}
