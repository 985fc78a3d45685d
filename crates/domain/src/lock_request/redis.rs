//! Reads the commands and scripts of a lock in one Redis key.

use super::{LockKind, LockRequest, Operation};

pub(super) fn read(text: &str) -> Option<LockRequest> {
    let words: Vec<&str> = text.split(' ').collect();
    let upper_case = text.to_ascii_uppercase();
    let mut key = words.get(1)?;
    // `expiry` is a unit (`EX` or `PX`) and a number. In `EVAL`, the key follows the script and the key count `1`.
    let (operation, expiry) = match upper_case.split(' ').collect::<Vec<_>>()[..] {
        ["SETNX", _, _] | ["SET", _, _, "NX"] => (Operation::Take, None),
        ["SET", _, _, "NX", unit, number] | ["SET", _, _, unit, number, "NX"] => {
            (Operation::Take, Some((unit, number)))
        }
        ["SET", _, _, unit, number]
        | ["SET", _, _, "XX", unit, number]
        | ["SET", _, _, unit, number, "XX"]
        | ["SET", _, _, "IFEQ", _, unit, number]
        | ["SET", _, _, unit, number, "IFEQ", _] => (Operation::SetExpiry, Some((unit, number))),
        ["EXPIRE", _, number] | ["SETEX", _, number, _] => (Operation::SetExpiry, Some(("EX", number))),
        ["PEXPIRE", _, number] | ["PSETEX", _, number, _] => (Operation::SetExpiry, Some(("PX", number))),
        ["DEL" | "UNLINK", _] | ["DELIFEQ", _, _] | ["DELEX", _] | ["DELEX", _, "IFEQ", _] => {
            (Operation::Release, None)
        }
        ["EVAL", ref script @ .., "1", _, _] if is_token_checked_script(script, "'DEL',KEYS[1]") => {
            key = &words[words.len() - 2];
            (Operation::Release, None)
        }
        ["EVAL", ref script @ .., "1", _, _, number]
            if is_token_checked_script(script, "'PEXPIRE',KEYS[1],ARGV[2]") =>
        {
            key = &words[words.len() - 3];
            (Operation::SetExpiry, Some(("PX", number)))
        }
        _ => return None,
    };
    let lease_ms = match expiry {
        Some(("PX", number)) => Some(number.parse::<u32>().ok()?.into()),
        Some(("EX", number)) => Some(i64::from(number.parse::<u32>().ok()?) * 1000),
        Some(_) => return None,
        None => None,
    };
    Some(LockRequest { kind: LockKind::Key, name: (*key).to_owned(), operation, has_lease: expiry.is_some(), lease_ms })
}

/// Whether a script makes this one call if the key holds its first argument, and otherwise returns 0.
fn is_token_checked_script(script: &[&str], call: &str) -> bool {
    let script = script.concat().replace('"', "'").replace("PCALL", "CALL");
    let expected_start = format!("IFREDIS.CALL('GET',KEYS[1])==ARGV[1]THENRETURNREDIS.CALL({call})");
    matches!(script.strip_prefix(&expected_start), Some("ELSERETURN0END" | "ENDRETURN0"))
}
