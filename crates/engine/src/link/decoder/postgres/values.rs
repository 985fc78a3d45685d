//! Shows parameters and columns. A binary value is read by its type, and shown in hexadecimal if that is not known.

use chrono::{DateTime, NaiveDateTime, TimeDelta};

use crate::link::decoder::one_line;
use crate::wire::{Cursor, ParseError};

const BINARY: i64 = 1;
/// Postgres counts time from the start of the year 2000.
const POSTGRES_EPOCH_S: i64 = 946_684_800;
const MAX_HEX_BYTES: usize = 16;

// The ids of the built-in types.
const BOOL: i64 = 16;
const NAME: i64 = 19;
const INT8: i64 = 20;
const INT2: i64 = 21;
const INT4: i64 = 23;
const TEXT: i64 = 25;
const OID: i64 = 26;
const JSON: i64 = 114;
const FLOAT4: i64 = 700;
const FLOAT8: i64 = 701;
const BPCHAR: i64 = 1042;
const VARCHAR: i64 = 1043;
const DATE: i64 = 1082;
const TIMESTAMP: i64 = 1114;
const TIMESTAMPTZ: i64 = 1184;
const INTERVAL: i64 = 1186;
const NUMERIC: i64 = 1700;
const VOID: i64 = 2278;
const UUID: i64 = 2950;
const JSONB: i64 = 3802;

/// Reads the values of a `Bind` or a `DataRow`, as far as `body` has them. A single format holds for all values.
pub(super) fn read(body: &mut Cursor, formats: &[i64], types: &[i64]) -> String {
    let mut texts = Vec::new();
    for index in 0..usize::from(super::read_count(body)) {
        let Ok(length) = body.int(4) else { break };
        let Ok(length) = usize::try_from(length) else {
            texts.push("null".to_owned());
            continue;
        };
        let Ok(bytes) = body.bytes(length) else {
            texts.push(format!("({length} bytes)"));
            body.0 = &[];
            break;
        };
        let value = match formats.get(index).or(formats.first()) {
            Some(&BINARY) => types.get(index).and_then(|id| format_binary(*id, bytes)),
            _ => printable(bytes),
        };
        texts.push(value.unwrap_or_else(|| match length {
            ..=MAX_HEX_BYTES => format!("\\x{}", hex::encode(bytes)),
            _ => format!("({length} bytes)"),
        }));
    }
    texts.join(", ")
}

fn format_binary(type_id: i64, bytes: &[u8]) -> Option<String> {
    let int = || Cursor(bytes).int(bytes.len()).ok();
    Some(match (type_id, bytes.len()) {
        (BOOL, 1) => if bytes == [0] { "f" } else { "t" }.to_owned(),
        (INT2, 2) | (INT4, 4) | (INT8, 8) => int()?.to_string(),
        (OID, _) => u32::from_be_bytes(bytes.try_into().ok()?).to_string(),
        (FLOAT4, _) => f32::from_be_bytes(bytes.try_into().ok()?).to_string(),
        (FLOAT8, _) => f64::from_be_bytes(bytes.try_into().ok()?).to_string(),
        (DATE, 4) => after_epoch(TimeDelta::try_days(int()?)?)?.date().to_string(),
        (TIMESTAMP, 8) => after_epoch(TimeDelta::microseconds(int()?))?.to_string(),
        (TIMESTAMPTZ, 8) => format!("{}+00", after_epoch(TimeDelta::microseconds(int()?))?),
        (INTERVAL, 16) => format_interval(&mut Cursor(bytes)).ok()?,
        (NUMERIC, 8..=14) => format_numeric(&mut Cursor(bytes))?,
        (UUID, 16) => [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex::encode(&bytes[part])).join("-"),
        (NAME | TEXT | JSON | BPCHAR | VARCHAR | VOID, _) => printable(bytes)?,
        // The first byte is the version of the format.
        (JSONB, 1..) => printable(&bytes[1..])?,
        _ => return None,
    })
}

fn after_epoch(time: TimeDelta) -> Option<NaiveDateTime> {
    DateTime::from_timestamp(POSTGRES_EPOCH_S, 0)?.naive_utc().checked_add_signed(time)
}

fn format_interval(value: &mut Cursor) -> Result<String, ParseError> {
    let seconds = value.int(8)? as f64 / 1e6;
    let days = value.int(4)?;
    Ok(match value.int(4)? {
        0 if days == 0 => format!("{seconds} s"),
        0 => format!("{days} days {seconds} s"),
        months => format!("{months} months {days} days {seconds} s"),
    })
}

/// Reads a short, finite number. Its digits are to the base 10,000, and its weight is the power of the first.
fn format_numeric(value: &mut Cursor) -> Option<String> {
    let mut next = || value.int(2).ok();
    let count = next()?;
    let weight = next()?;
    let sign = match next()? {
        0 => "",
        0x4000 => "-",
        _ => return None,
    };
    let _scale = next()?;
    let digits: String = (0..count).map(|_| Some(format!("{:04}", next()?))).collect::<Option<_>>()?;
    let number: f64 = format!("{sign}0.{digits}0e{}", 4 * (weight + 1)).parse().ok()?;
    Some(number.to_string())
}

fn printable(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    (!text.contains(|c: char| c.is_control() && !c.is_whitespace())).then(|| one_line(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_numeric_is_shown_as_its_number() {
        for (bytes, texts) in
            [("0001000000000003012c", "300"), ("0001ffff400000011388", "-0.5"), ("0000000000000000", "0")]
        {
            assert_eq!(format_binary(NUMERIC, &hex::decode(bytes).unwrap()).as_deref(), Some(texts));
        }
    }
}
