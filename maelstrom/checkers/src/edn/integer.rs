//! Integers of any size.

use std::cmp::Ordering;
use std::fmt;

/// A 128-bit integer, stored as two 64-bit halves. A plain `i128` needs 16-byte alignment, which
/// would increase the size of [`Value`](super::Value) from 24 to 32 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Int {
    // The derived `Ord` compares fields in declaration order, so `high` must come first.
    high: i64,
    low: u64,
}

impl Int {
    /// Returns the integer.
    pub fn get(self) -> i128 {
        i128::from(self.high) << 64 | i128::from(self.low)
    }
}

impl From<i128> for Int {
    fn from(n: i128) -> Int {
        Int {
            high: (n >> 64) as i64,
            low: n as u64,
        }
    }
}

impl fmt::Display for Int {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(f)
    }
}

/// An integer that does not fit into 128 bits, stored as decimal digits. Nodes may send identifiers
/// of any size, and every digit must be preserved.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BigInt {
    /// The optional minus sign and the digits, without leading zeros. A `Box<str>` fits into the
    /// 16-byte payload of a [`Value`](super::Value), but a 24-byte `String` would not.
    text: Box<str>,
}

impl BigInt {
    /// Returns whether the integer is negative.
    pub(super) fn is_negative(&self) -> bool {
        self.text.starts_with('-')
    }

    /// Returns the nearest float.
    pub fn to_f64(&self) -> f64 {
        self.text
            .parse()
            .expect("decimal digits always parse as a float")
    }

    /// Parses an integer, or returns `None` if the text is not an integer.
    pub(super) fn parse(text: &str) -> Option<BigInt> {
        let (sign, digits) = match text.strip_prefix('-') {
            Some(digits) => ("-", digits),
            None => ("", text),
        };
        let is_integer = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        is_integer.then(|| BigInt {
            text: format!("{sign}{}", digits.trim_start_matches('0')).into(),
        })
    }
}

impl Ord for BigInt {
    fn cmp(&self, other: &Self) -> Ordering {
        // If two integers have the same sign, the integer with more digits is farther from zero.
        let a = &self.text;
        let b = &other.text;
        let by_magnitude = (a.len(), a).cmp(&(b.len(), b));
        match (self.is_negative(), other.is_negative()) {
            (false, false) => by_magnitude,
            (true, true) => by_magnitude.reverse(),
            (true, false) => Ordering::Less,
            (false, true) => Ordering::Greater,
        }
    }
}

impl PartialOrd for BigInt {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for BigInt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
