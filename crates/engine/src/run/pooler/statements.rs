//! Gives each client's prepared statements names of their own. All clients count their statements from 1, so the names
//! would collide in a shared session.

use super::stream::PostgresMessage;

/// Puts the client's number before the name of the statement that `message` refers to, if any.
pub(super) fn rename(message: &mut PostgresMessage, client: u64) {
    let name_offset = match (message.tag, message.body.first()) {
        // `Parse` begins with the name. In `Bind`, the portal's name comes first.
        (b'P', _) => Some(0),
        (b'B', _) => message.body.iter().position(|byte| *byte == 0).map(|end| end + 1),
        // `Describe` and `Close` say whether they mean a statement or a portal.
        (b'D' | b'C', Some(b'S')) => Some(1),
        _ => None,
    };
    // The unnamed statement must stay unnamed, because only that one may be prepared again.
    if let Some(offset) = name_offset.filter(|offset| message.body.get(*offset).is_some_and(|first| *first != 0)) {
        message.body.splice(offset..offset, format!("{client}_").into_bytes());
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn renamed(tag: u8, body: &[u8]) -> Vec<u8> {
        let mut message = PostgresMessage { tag, body: body.to_vec() };
        rename(&mut message, 7);
        message.body
    }

    #[test]
    fn only_the_names_of_statements_change() {
        assert_eq!(renamed(b'P', b"s1\0select 1\0"), b"7_s1\0select 1\0");
        assert_eq!(renamed(b'B', b"portal\0s1\0"), b"portal\x007_s1\0");
        assert_eq!(renamed(b'D', b"Ss1\0"), b"S7_s1\0");
        assert_eq!(renamed(b'C', b"Ss1\0"), b"S7_s1\0");
        for (tag, body) in [(b'C', &b"Pportal\0"[..]), (b'P', b"\0select 1\0"), (b'Q', b"select 1\0"), (b'B', b"\0")] {
            assert_eq!(renamed(tag, body), body);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]
        #[test]
        fn any_message_gets_at_most_one_prefix(tag in "[PBDCQ]", body in "[\0SPa]{0,6}") {
            let after = String::from_utf8(renamed(tag.as_bytes()[0], body.as_bytes())).unwrap();
            prop_assert_eq!(after.replacen("7_", "", 1), body);
        }
    }
}
