//! The binary form in which the server sends the log to the page. It is used because the browser needs almost three
//! times as long to decode JSON (0.29 s instead of 0.10 s for 50,000 events).
//!
//! The packed form may change with every build, so never store it.

use std::collections::BTreeMap;
use std::io::{Error, ErrorKind, Read, Result, Write};

use base64::prelude::{BASE64_STANDARD, Engine};
use borsh::{BorshDeserialize, BorshSerialize};
use serde_json::{Map, Number, Value};

/// Packs a part of a log as bytes, which the browser copies into its program without decoding them as text.
pub fn pack_events<E: BorshSerialize>(events: &[&E]) -> Vec<u8> {
    borsh::to_vec(events).unwrap_or_default()
}

pub fn unpack_events<E: BorshDeserialize>(bytes: &[u8]) -> Result<Vec<E>> {
    borsh::from_slice(bytes)
}

/// Packs a value as base64, for event streams and for data that is embedded in a page.
pub fn pack_text<T: BorshSerialize + ?Sized>(value: &T) -> String {
    // Ignoring the error is safe: serialising to memory fails only for collections with more than 2^32 members.
    BASE64_STANDARD.encode(borsh::to_vec(value).unwrap_or_default())
}

/// Decodes a value that [`pack_text`] encoded. `T` must be the type that was encoded. Trailing bytes are an error.
pub fn unpack_text<T: BorshDeserialize>(text: &str) -> Result<T> {
    let bytes = BASE64_STANDARD.decode(text).map_err(|error| Error::new(ErrorKind::InvalidData, error))?;
    borsh::from_slice(&bytes)
}

/// Borsh encoding for fields that contain a JSON value.
pub mod value {
    use super::*;

    pub fn write<W: Write>(value: &Value, to: &mut W) -> Result<()> {
        match value {
            Value::Null => 0_u8.serialize(to),
            Value::Bool(flag) => (1_u8, flag).serialize(to),
            Value::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(n), _) => (2_u8, n).serialize(to),
                (None, Some(n)) => (3_u8, n).serialize(to),
                (None, None) => (4_u8, number.as_f64().unwrap_or_default().to_bits()).serialize(to),
            },
            Value::String(text) => (5_u8, text).serialize(to),
            Value::Array(values) => {
                (6_u8, values.len() as u32).serialize(to)?;
                values.iter().try_for_each(|value| write(value, to))
            }
            Value::Object(fields) => {
                (7_u8, fields.len() as u32).serialize(to)?;
                fields.iter().try_for_each(|(name, value)| {
                    name.serialize(to)?;
                    write(value, to)
                })
            }
        }
    }

    pub fn read<R: Read>(from: &mut R) -> Result<Value> {
        Ok(match u8::deserialize_reader(from)? {
            0 => Value::Null,
            1 => Value::Bool(bool::deserialize_reader(from)?),
            2 => Value::from(i64::deserialize_reader(from)?),
            3 => Value::from(u64::deserialize_reader(from)?),
            4 => Number::from_f64(f64::from_bits(u64::deserialize_reader(from)?)).map_or(Value::Null, Value::Number),
            5 => Value::String(String::deserialize_reader(from)?),
            6 => {
                let mut values = Vec::new();
                for _ in 0..u32::deserialize_reader(from)? {
                    values.push(read(from)?);
                }
                Value::Array(values)
            }
            7 => {
                let mut fields = Map::new();
                for _ in 0..u32::deserialize_reader(from)? {
                    fields.insert(String::deserialize_reader(from)?, read(from)?);
                }
                Value::Object(fields)
            }
            _ => return Err(Error::from(ErrorKind::InvalidData)),
        })
    }
}

/// Borsh encoding for fields that contain a JSON object.
pub mod fields {
    use super::*;

    pub fn write<W: Write>(fields: &BTreeMap<String, Value>, to: &mut W) -> Result<()> {
        (fields.len() as u32).serialize(to)?;
        fields.iter().try_for_each(|(name, field)| {
            name.serialize(to)?;
            value::write(field, to)
        })
    }

    pub fn read<R: Read>(from: &mut R) -> Result<BTreeMap<String, Value>> {
        let mut fields = BTreeMap::new();
        for _ in 0..u32::deserialize_reader(from)? {
            fields.insert(String::deserialize_reader(from)?, value::read(from)?);
        }
        Ok(fields)
    }
}

/// Borsh encoding for fields that contain an optional JSON object.
pub mod maybe_fields {
    use super::*;

    pub fn write<W: Write>(row: &Option<BTreeMap<String, Value>>, to: &mut W) -> Result<()> {
        row.is_some().serialize(to)?;
        row.as_ref().map_or(Ok(()), |row| fields::write(row, to))
    }

    pub fn read<R: Read>(from: &mut R) -> Result<Option<BTreeMap<String, Value>>> {
        bool::deserialize_reader(from)?.then(|| fields::read(from)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::event::{Event, Kind, Source};
    use crate::ids::Endpoint;

    #[test]
    fn events_keep_every_kind_of_json_value() {
        let row = json!({
            "none": null, "yes": true, "less": -7, "most": u64::MAX, "half": 0.5, "text": "ü", "list": [1, [], {}],
            "deep": { "a": { "b": [null] } }
        });
        let row = row.as_object().map(|fields| fields.clone().into_iter().collect());
        let kind = Kind::Row { table: "locks".to_owned(), key: "k".to_owned(), row };
        let event = Event { seq: 1, at_us: 2, until_us: Some(3), source: Source::Store(Endpoint::Postgres), kind };
        assert_eq!(unpack_events::<Event>(&pack_events(&[&event])).unwrap()[0], event);
        let packed = pack_text(&vec![&event]);
        assert_eq!(unpack_text::<Vec<Event>>(&packed).unwrap(), [event]);
        assert!(unpack_text::<Vec<Event>>(&packed[..packed.len() - 4]).is_err(), "cut short");
        assert!(unpack_text::<Vec<Event>>("AAAA*AA=").is_err(), "not base64");
    }
}
