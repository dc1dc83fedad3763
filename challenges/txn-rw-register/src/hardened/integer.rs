//! The integers that clients use as register keys and values.

use glomers::prelude::*;

/// An integer that fits in an `i64` or a `u64`. Larger integers are rejected, because the JSON parser converts them to
/// floats, and two distinct integers could round to the same float.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "i128")]
pub(crate) struct Integer(i128);

impl TryFrom<Value> for Integer {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        value
            .as_i64()
            .map(i128::from)
            .or_else(|| value.as_u64().map(i128::from))
            .map(Self)
            .ok_or("not a 64-bit integer")
    }
}

impl From<i64> for Integer {
    fn from(value: i64) -> Self {
        Self(value.into())
    }
}

impl From<Integer> for i128 {
    fn from(Integer(value): Integer) -> Self {
        value
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_str, to_string};

    use super::Integer;

    #[test]
    fn extreme_values_round_trip_exactly() {
        for json in ["0", "-9223372036854775808", "18446744073709551615"] {
            let integer: Integer = from_str(json).unwrap();
            assert_eq!(to_string(&integer).unwrap(), json);
        }
    }

    #[test]
    fn out_of_range_and_non_integer_values_are_rejected() {
        for json in ["18446744073709551616", "1.5", "\"1\"", "null"] {
            assert!(from_str::<Integer>(json).is_err(), "{json}");
        }
    }
}
