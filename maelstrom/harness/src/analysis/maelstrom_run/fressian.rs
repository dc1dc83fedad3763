//! Reads Fressian, the binary format of Maelstrom's message journal. This reader supports only the parts of Fressian
//! that JSON data needs.
//!
//! Each value starts with a one-byte *code*, which gives the value's type. Some codes also hold a small integer, a
//! length or an index. The file may be damaged, so the reader never reserves memory for a length that it has read.

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value as Json;

use crate::edn::{json_text, parse_json};

/// The maximum nesting depth. `serde_json` has the same limit.
const MAX_DEPTH: usize = 128;

/// How many bytes may be copied from the cache for each byte of the input. Maelstrom caches only names, and its journals
/// need less than 4. Without a limit, cached values that refer to each other could grow exponentially.
const MAX_COPIED_BYTES_PER_BYTE: usize = 64;

/// The maximum size of an integer, which has about 1,200 digits. Converting one takes quadratic time.
const MAX_INTEGER_BYTES: usize = 512;

/// The code that ends a list of unknown length.
const END_OF_LIST: u8 = 0xfd;

/// The code of a part of a string that another part follows.
const STRING_CHUNK: u8 = 0xe2;

/// The error for input that ends before a value is complete.
#[derive(Debug)]
pub(super) struct Truncated;

impl std::fmt::Display for Truncated {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the file ends in the middle of a value")
    }
}

impl std::error::Error for Truncated {}

/// Reads a sequence of Fressian values as JSON. A Clojure keyword becomes a string, and a struct becomes the list of
/// its fields.
pub(super) struct Reader<'a> {
    input: &'a [u8],
    /// The cached values, as JSON text. The input can repeat a cached value by giving its index.
    cache: Vec<String>,
    /// How many more bytes may be copied from the cache.
    copy_budget: usize,
    /// The number of fields of each struct type. The types are indexed in the order in which the input defines them.
    struct_field_counts: Vec<usize>,
    depth: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader for `input`.
    pub(super) fn new(input: &'a [u8]) -> Reader<'a> {
        Reader {
            input,
            cache: Vec::new(),
            copy_budget: input.len().saturating_mul(MAX_COPIED_BYTES_PER_BYTE),
            struct_field_counts: Vec::new(),
            depth: 0,
        }
    }

    /// Returns whether all of the input has been read.
    pub(super) fn is_at_end(&self) -> bool {
        self.input.is_empty()
    }

    /// Reads the next value.
    ///
    /// # Errors
    ///
    /// Returns [`Truncated`] if the input ends before the value does. Returns another error if the input is not
    /// Fressian or holds data that JSON cannot represent.
    pub(super) fn read_value(&mut self) -> Result<Json> {
        if self.depth == MAX_DEPTH {
            bail!("values are nested more than {MAX_DEPTH} deep");
        }
        let code = self.read_code()?;
        self.depth += 1;
        let value = self.read_value_with_code(code);
        self.depth -= 1;
        value
    }

    fn read_value_with_code(&mut self, code: u8) -> Result<Json> {
        Ok(match code {
            0x00..=0x3f => code.into(),
            0x40..=0x5f => self.read_packed_integer(code, 0x50, 1)?,
            0x60..=0x6f => self.read_packed_integer(code, 0x68, 2)?,
            0x70..=0x73 => self.read_packed_integer(code, 0x72, 3)?,
            0x74..=0x77 => self.read_packed_integer(code, 0x76, 4)?,
            0x78..=0x7b => self.read_packed_integer(code, 0x7a, 5)?,
            0x7c..=0x7f => self.read_packed_integer(code, 0x7e, 6)?,
            0xf8 => self.read_packed_integer(0, 0, 8)?,
            0xff => (-1).into(),
            0xfa => f64::from_be_bytes(self.read_bytes(8)?.try_into()?).into(),
            0xfb => 0.0.into(),
            0xfc => 1.0.into(),
            0xf5 => true.into(),
            0xf6 => false.into(),
            0xf7 => Json::Null,
            0xc6 => self.read_big_integer()?,
            0xda..=0xe3 => self.read_string(code)?.into(),
            // A keyword is encoded as its namespace followed by its name.
            0xca => match [self.read_value()?, self.read_value()?] {
                [Json::String(namespace), Json::String(name)] => {
                    format!("{namespace}/{name}").into()
                }
                [_, name] => name,
            },
            0xe4..=0xeb => self.read_list(usize::from(code - 0xe4))?,
            0xec => {
                let length = self.read_size()?;
                self.read_list(length)?
            }
            0xed => self.read_terminated_list()?,
            0xc0 => self.read_map()?,
            // A set is encoded as a list.
            0xc1 => self.read_value()?,
            0x80..=0x9f => self.cached_value(usize::from(code - 0x80))?,
            0xcc => {
                let index = self.read_size()?;
                self.cached_value(index)?
            }
            // This code precedes a value that must be added to the cache.
            0xcd => {
                // Reserve the slot before reading the value, because the value must get a lower cache index than any
                // values that are nested in it.
                let index = self.cache.len();
                self.cache.push(String::new());
                self.cache[index] = json_text(&self.read_value()?);
                self.cached_value(index)?
            }
            // This code defines a new struct type. The first struct of that type follows the definition.
            0xef => {
                let _tag = self.read_value()?;
                let field_count = self.read_size()?;
                self.struct_field_counts.push(field_count);
                self.read_struct(self.struct_field_counts.len() - 1)?
            }
            0xa0..=0xaf => self.read_struct(usize::from(code - 0xa0))?,
            0xf0 => {
                let index = self.read_size()?;
                self.read_struct(index)?
            }
            _ => bail!("unexpected Fressian code {code:#04x}"),
        })
    }

    fn read_bytes(&mut self, count: usize) -> Result<&'a [u8]> {
        let (bytes, rest) = self.input.split_at_checked(count).ok_or(Truncated)?;
        self.input = rest;
        Ok(bytes)
    }

    fn read_code(&mut self) -> Result<u8> {
        Ok(self.read_bytes(1)?[0])
    }

    fn read_size(&mut self) -> Result<usize> {
        let size = self
            .read_value()?
            .as_u64()
            .context("expected a length or an index")?;
        Ok(size.try_into()?)
    }

    /// Reads a packed integer. Its high bits are `code - zero_code`, and its low bits are the next `length` bytes.
    fn read_packed_integer(&mut self, code: u8, zero_code: u8, length: usize) -> Result<Json> {
        let high_bits = i64::from(code) - i64::from(zero_code);
        let low_bytes = self.read_bytes(length)?.iter();
        Ok(low_bytes
            .fold(high_bits, |value, &byte| value << 8 | i64::from(byte))
            .into())
    }

    fn read_big_integer(&mut self) -> Result<Json> {
        let length = match self.read_code()? {
            code @ 0xd0..=0xd7 => usize::from(code - 0xd0),
            _ => self.read_size()?,
        };
        ensure!(
            length <= MAX_INTEGER_BYTES,
            "an integer has more than {MAX_INTEGER_BYTES} bytes"
        );
        Ok(parse_json(&to_decimal(self.read_bytes(length)?))?)
    }

    /// Reads a string, which may consist of several chunks.
    fn read_string(&mut self, mut code: u8) -> Result<String> {
        let mut bytes = Vec::new();
        loop {
            let length = match code {
                0xda..=0xe1 => usize::from(code - 0xda),
                STRING_CHUNK | 0xe3 => self.read_size()?,
                _ => bail!("expected the rest of a string"),
            };
            bytes.extend_from_slice(self.read_bytes(length)?);
            if code != STRING_CHUNK {
                return String::from_utf8(bytes).or_else(|error| from_cesu8(error.as_bytes()));
            }
            code = self.read_code()?;
        }
    }

    fn read_list(&mut self, length: usize) -> Result<Json> {
        let mut items = Vec::new();
        for _ in 0..length {
            items.push(self.read_value()?);
        }
        Ok(items.into())
    }

    /// Reads a list of unknown length, which is terminated by `END_OF_LIST`.
    fn read_terminated_list(&mut self) -> Result<Json> {
        let mut items = Vec::new();
        while self.input.first() != Some(&END_OF_LIST) {
            items.push(self.read_value()?);
        }
        self.read_code()?;
        Ok(items.into())
    }

    fn read_map(&mut self) -> Result<Json> {
        let Json::Array(items) = self.read_value()? else {
            bail!("expected the entries of a map");
        };
        let mut map = serde_json::Map::new();
        let mut items = items.into_iter();
        while let Some(key) = items.next() {
            let key = match key {
                Json::String(key) => key,
                Json::Number(key) => key.to_string(),
                _ => bail!("expected a string or a number as the key of a map"),
            };
            map.insert(key, items.next().context("a key of a map has no value")?);
        }
        Ok(map.into())
    }

    fn cached_value(&mut self, index: usize) -> Result<Json> {
        let text = self
            .cache
            .get(index)
            .context("a value refers to an unknown cache entry")?;
        self.copy_budget = self
            .copy_budget
            .checked_sub(text.len())
            .context("the cached values expand to far more than the size of the file")?;
        parse_json(text).context("a cached value contains itself, or is nested too deeply")
    }

    /// Reads the fields of a struct, and returns them as a list. If the struct has only one field, returns just that
    /// field. For example, a vector is encoded as such a struct.
    fn read_struct(&mut self, struct_type: usize) -> Result<Json> {
        match *self
            .struct_field_counts
            .get(struct_type)
            .context("a struct has an unknown type")?
        {
            1 => self.read_value(),
            field_count => self.read_list(field_count),
        }
    }
}

/// Formats a big-endian integer in two's complement.
fn to_decimal(bytes: &[u8]) -> String {
    let is_negative = bytes.first().is_some_and(|&first| first >= 0x80);
    // The least significant digit comes first.
    let mut digits = vec![0];
    let mut multiply_and_add = |factor: u32, mut carry: u32| {
        for digit in &mut digits {
            carry += *digit * factor;
            *digit = carry % 10;
            carry /= 10;
        }
        while carry > 0 {
            digits.push(carry % 10);
            carry /= 10;
        }
    };
    for &byte in bytes {
        multiply_and_add(256, u32::from(if is_negative { !byte } else { byte }));
    }
    multiply_and_add(1, u32::from(is_negative));
    let sign = if is_negative { "-" } else { "" };
    sign.to_owned() + &String::from_iter(digits.iter().rev().map(u32::to_string))
}

/// Decodes CESU-8, in which Fressian writes strings. It differs from UTF-8 by encoding each half of a UTF-16 surrogate
/// pair separately.
fn from_cesu8(mut bytes: &[u8]) -> Result<String> {
    let low_bits = |byte: u8| u16::from(byte & 0x3f);
    let mut units = Vec::new();
    while !bytes.is_empty() {
        let (unit, length) = match *bytes {
            [a @ 0x00..=0x7f, ..] => (u16::from(a), 1),
            [a @ 0xc0..=0xdf, b @ 0x80..=0xbf, ..] => (low_bits(a) << 6 | low_bits(b), 2),
            [a @ 0xe0..=0xef, b @ 0x80..=0xbf, c @ 0x80..=0xbf, ..] => {
                (u16::from(a) << 12 | low_bits(b) << 6 | low_bits(c), 3)
            }
            _ => bail!("a string is not text"),
        };
        units.push(unit);
        bytes = &bytes[length..];
    }
    Ok(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(input: &[u8]) -> Result<String> {
        Ok(json_text(&Reader::new(input).read_value()?))
    }

    #[test]
    fn big_integers_keep_all_digits() {
        for number in [0, 255, -1, -256, i128::from(u64::MAX), i128::MAX, i128::MIN] {
            let input = [&[0xc6, 0xd9, 16][..], &number.to_be_bytes()].concat();
            assert_eq!(read(&input).unwrap(), number.to_string());
        }
    }

    #[test]
    fn surrogate_pair_may_span_two_chunks() {
        let input = [
            STRING_CHUNK,
            4,
            b'a',
            0xed,
            0xa0,
            0xbd,
            0xdd,
            0xed,
            0xb8,
            0x80,
        ];
        assert_eq!(read(&input).unwrap(), "\"a😀\"");
    }

    #[test]
    fn inputs_that_would_exhaust_the_memory_or_the_stack_are_rejected() {
        // Each cached list holds the previous one twice.
        let mut doubling = vec![0xed, 0xcd, 0x00];
        for index in 0..60 {
            doubling.extend([0xcd, 0xe6, 0xcc, index, 0xcc, index]);
        }
        let maps_as_keys = [[0xc0, 0xe6].repeat(60), vec![0; 61]].concat();
        let huge_list = [&[0xec, 0xf8][..], &i64::MAX.to_be_bytes()].concat();
        for (input, error) in [
            (&doubling[..], "far more than the size of the file"),
            (&maps_as_keys, "the key of a map"),
            (&huge_list, "ends in the middle"),
            (&[0xe5; 1000], "nested more than"),
            (&[0xcd, 0xe5, 0x80], "contains itself"),
            (&[0xc6, 0xd9, 0x5f, 0xff], "an integer has more than"),
        ] {
            let actual = read(input).unwrap_err().to_string();
            assert!(actual.contains(error), "{actual}");
        }
    }
}
