//! Reads Fressian, the binary format of Maelstrom's message journal. This reader supports only the parts of Fressian
//! that JSON data needs.
//!
//! Each value starts with a one-byte *code*, which gives the value's type. Some codes also hold a small integer, a
//! length or an index.

use anyhow::{Context, Result, bail};
use serde_json::Value as Json;

/// The maximum nesting depth. `serde_json` has the same limit.
const MAX_DEPTH: usize = 128;

/// The code that ends a list of unknown length.
const END_OF_LIST: u8 = 0xfd;

/// The error for input that ends before a value is complete.
#[derive(Debug)]
pub struct Truncated;

impl std::fmt::Display for Truncated {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the file ends in the middle of a value")
    }
}

impl std::error::Error for Truncated {}

/// Reads a sequence of Fressian values as JSON. A Clojure keyword becomes a string, and a struct becomes the list of
/// its fields.
pub struct Reader<'a> {
    input: &'a [u8],
    /// The cached values. The input can repeat a cached value by giving its index.
    cache: Vec<Json>,
    /// The number of fields of each struct type. The types are indexed in the order in which the input defines them.
    struct_field_counts: Vec<usize>,
    depth: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader for `input`.
    pub fn new(input: &'a [u8]) -> Reader<'a> {
        Reader {
            input,
            cache: Vec::new(),
            struct_field_counts: Vec::new(),
            depth: 0,
        }
    }

    /// Reads the next value.
    ///
    /// # Errors
    ///
    /// Returns [`Truncated`] if the input ends before the value does. Returns another error if the input is not
    /// Fressian or holds data that JSON cannot represent.
    pub fn read_value(&mut self) -> Result<Json> {
        if self.depth == MAX_DEPTH {
            bail!("values are nested more than {MAX_DEPTH} deep");
        }
        let code = self.read_bytes(1)?[0];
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
            0xda..=0xe1 => self.read_string(usize::from(code - 0xda))?.into(),
            0xe2 | 0xe3 => self.read_long_string(code == 0xe2)?.into(),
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
                self.cache.push(Json::Null);
                self.cache[index] = self.read_value()?;
                self.cached_value(index)?
            }
            // This code defines a new struct type. The first struct of that type follows the definition.
            0xef => {
                let (_tag, field_count) = (self.read_value()?, self.read_size()?);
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

    /// Reads a big integer in two's complement, and returns it as a float, which may lose precision.
    fn read_big_integer(&mut self) -> Result<Json> {
        let length = match self.read_bytes(1)?[0] {
            code @ 0xd0..=0xd7 => usize::from(code - 0xd0),
            _ => self.read_size()?,
        };
        let bytes = self.read_bytes(length)?;
        let sign_extension = if bytes.first().is_some_and(|&first| first >= 0x80) {
            -1.0
        } else {
            0.0
        };
        Ok(bytes
            .iter()
            .fold(sign_extension, |value: f64, &byte| {
                value * 256.0 + f64::from(byte)
            })
            .into())
    }

    fn read_string(&mut self, length: usize) -> Result<String> {
        Ok(String::from_utf8_lossy(self.read_bytes(length)?).into_owned())
    }

    /// Reads a string that is preceded by its length. If `is_continued` is true, the length covers only the first chunk
    /// of the string, and the next value holds the rest.
    fn read_long_string(&mut self, is_continued: bool) -> Result<String> {
        let length = self.read_size()?;
        let mut text = self.read_string(length)?;
        if is_continued {
            text += self
                .read_value()?
                .as_str()
                .context("expected the rest of a string")?;
        }
        Ok(text)
    }

    fn read_list(&mut self, length: usize) -> Result<Json> {
        (0..length).map(|_| self.read_value()).collect()
    }

    /// Reads a list of unknown length, which is terminated by `END_OF_LIST`.
    fn read_terminated_list(&mut self) -> Result<Json> {
        let mut items = Vec::new();
        while self.input.first() != Some(&END_OF_LIST) {
            items.push(self.read_value()?);
        }
        self.read_bytes(1)?;
        Ok(items.into())
    }

    fn read_map(&mut self) -> Result<Json> {
        let Json::Array(items) = self.read_value()? else {
            bail!("expected the entries of a map");
        };
        let mut items = items.into_iter();
        let entries = std::iter::from_fn(|| match (items.next()?, items.next()?) {
            (Json::String(key), value) => Some((key, value)),
            (key, value) => Some((key.to_string(), value)),
        });
        Ok(entries.collect())
    }

    fn cached_value(&self, index: usize) -> Result<Json> {
        self.cache
            .get(index)
            .cloned()
            .context("a value refers to an unknown cache entry")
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
