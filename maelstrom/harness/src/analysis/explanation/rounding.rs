//! Recognizes integers that were rounded to 64-bit floats on their way out of a node.
//!
//! `Reply` and `RPC` in Maelstrom's Go library decode a body into floats to add an ID. Go then prints only the digits
//! that identify each float, and fills the remaining places with zeros.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::records::Records;
use crate::cluster::trace::{EndpointRole, role, scalars};

/// Above this magnitude, a float cannot represent every integer.
pub(super) const EXACT_INTEGER_MAX: u64 = 1 << f64::MANTISSA_DIGITS;

/// One in a few hundred timestamps in nanoseconds looks rounded by chance, so three different ones hardly ever do.
const EXAMPLES_MIN: usize = 3;

/// Describes the first field of the nodes' messages whose large integers are all rounded.
pub(super) fn describe_rounded_field(records: &Records<'_>) -> Option<String> {
    let table = records.table;
    let mut fields: BTreeMap<(usize, String), BTreeSet<i128>> = BTreeMap::new();
    for row in &table.rows {
        let [sender, _] = table.ends(row);
        if role(sender) != EndpointRole::Node || !has_long_number(table.body(row)) {
            continue;
        }
        for (name, value) in table.data(row) {
            let integers = scalars(&value).filter_map(large_integer);
            fields.entry((row.kind, name)).or_default().extend(integers);
        }
    }
    fields.into_iter().find_map(|((kind, name), integers)| {
        let example = proof_of_rounding(&integers)?;
        Some(format!(
            "The integers above 2^53 in the field {name} of the nodes' {} messages are rounded to 64-bit floats, \
             such as {example}. Reply and RPC in Maelstrom's Go library do that, so send such integers as strings.",
            table.kinds[kind]
        ))
    })
}

/// Rules out most messages without parsing them.
fn has_long_number(body: &str) -> bool {
    let digits_min = EXACT_INTEGER_MAX.ilog10() as usize + 1;
    body.split(|c: char| !c.is_ascii_digit())
        .any(|digits| digits.len() >= digits_min)
}

fn large_integer(scalar: &Json) -> Option<i128> {
    let integer = scalar.as_number()?.as_i128()?;
    (integer.unsigned_abs() > EXACT_INTEGER_MAX.into()).then_some(integer)
}

/// If all `integers` are printed floats, returns one that the node cannot have meant that way.
///
/// A clock that counts microseconds yields printed floats too, and so does a counter of even numbers. The proof therefore
/// has a digit that is finer than its float can resolve, and is not the exact value of that float.
pub(super) fn proof_of_rounding(integers: &BTreeSet<i128>) -> Option<i128> {
    let is_printed_float = |integer: &i128| (*integer as f64).to_string() == integer.to_string();
    if integers.len() < EXAMPLES_MIN || !integers.iter().all(is_printed_float) {
        return None;
    }
    integers.iter().copied().find(|&integer| {
        let float = (integer as f64).abs();
        let digits = integer.to_string();
        let zeros = digits.len() - digits.trim_end_matches('0').len();
        let is_too_fine = 10_f64.powi(zeros as i32) < float.next_up() - float;
        is_too_fine && float as i128 != integer.abs()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounding_is_proved_only_by_digits_that_no_generator_explains() {
        const NANOS: i128 = 1_799_504_789_123_456_789;
        let rounded = |integer: i128| (integer as f64).to_string().parse::<i128>().unwrap();
        let series = |start: i128, step: i128| (0..20).map(move |index| start + index * step);
        let is_proved = |integers: BTreeSet<i128>| proof_of_rounding(&integers).is_some();

        assert!(is_proved(series(NANOS, 64).map(rounded).collect()));
        assert!(is_proved(series(7 << 60, 1 << 22).map(rounded).collect()));
        assert!(!is_proved(series(NANOS, 64).collect()), "exact");
        assert!(!is_proved(series(7 << 60, 1 << 22).collect()), "Snowflake");
        assert!(!is_proved(series(1 << 53, 2).collect()), "even numbers");
        let micros = series(NANOS / 1000 * 1000, 7000);
        assert!(!is_proved(micros.collect()), "a coarse clock");
        assert!(!is_proved([rounded(NANOS)].into()), "a constant");
    }
}
