use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::redis::RespItem;
use super::{Cursor, ParseError, postgres, redis};

fn items(bytes: &[u8]) -> Result<Vec<RespItem<'_>>, ParseError> {
    let mut items = Vec::new();
    redis::value(&mut Cursor(bytes), |item| items.push(item)).map(|()| items)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn redis_value_is_incomplete_until_its_last_byte(text in "[\r\n$*1é]{0,9}", number: i64) {
        let bytes = format!("*2\r\n${}\r\n{text}\r\n%1\r\n:{number}\r\n_\r\n", text.len()).into_bytes();
        let expected = vec![
            RespItem::List(2),
            RespItem::Text(text.as_bytes()),
            RespItem::Map(1),
            RespItem::Int(number),
            RespItem::Nil,
        ];
        prop_assert_eq!(items(&bytes), Ok(expected));
        prop_assert!((0..bytes.len()).all(|end| items(&bytes[..end]) == Err(ParseError::Incomplete)));
    }

    #[test]
    fn postgres_row_is_incomplete_until_its_last_byte(value: Vec<u8>) {
        let body = [&[0, 2, 255, 255, 255, 255], &(value.len() as u32).to_be_bytes()[..], &value].concat();
        let bytes = postgres::encode(b'D', &body);
        let read = |end, max_bytes| postgres::values(&mut postgres::message(&mut Cursor(&bytes[..end]), max_bytes)?.1);
        prop_assert_eq!(read(bytes.len(), body.len() + 4), Ok(vec![None, Some(&value[..])]));
        prop_assert!((0..bytes.len()).all(|end| read(end, usize::MAX) == Err(ParseError::Incomplete)));
        prop_assert_eq!(read(5, body.len() + 3), Err(ParseError::Invalid));
    }

    #[test]
    fn announced_lengths_are_not_trusted(heads in "([*%$](9223372036854775807|[1-9][0-9]{3,20}|-[2-9])\r\n){1,9}") {
        prop_assert!(items(heads.as_bytes()).is_err());
    }
}
