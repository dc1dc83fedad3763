//! Parses EDN's numbers and constants.

use super::{Float, Value};

/// Parses `nil`, `true` and `false`, ignoring case. `null` and `none` are accepted as synonyms for `nil`. Any other
/// token is parsed as a symbol.
pub(super) fn parse_lenient_constant(token: &str) -> Value {
    match token.to_lowercase().as_str() {
        "nil" | "null" | "none" => Value::Nil,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        _ => Value::Symbol(token.into()),
    }
}

/// Returns whether a token starts with a digit, ignoring any leading `+` or `-`.
pub(super) fn looks_numeric(token: &str) -> bool {
    token
        .trim_start_matches(['+', '-'])
        .starts_with(|c: char| c.is_ascii_digit())
}

/// Parses an integer, a ratio, an exact decimal or a float. Returns `None` if the token is not a valid number.
pub(super) fn parse_number(token: &str) -> Option<Value> {
    // Fast path: most numbers fit into an `i64`, and parsing an `i64` is three times as fast as parsing an `i128`.
    if let Ok(integer) = token.parse::<i64>() {
        return Some(Value::from(integer));
    }
    let digits = token.trim_start_matches('+');
    if let Some(integer) = Value::integer(digits.trim_end_matches('N')) {
        return Some(integer);
    }
    if let Some((numerator, denominator)) = digits.split_once('/') {
        let (n, d): (f64, f64) = (numerator.parse().ok()?, denominator.parse().ok()?);
        return (d != 0.0).then_some(Value::Float(Float(n / d)));
    }
    if let Some(decimal) = digits.strip_suffix('M') {
        return parse_exact_decimal(decimal);
    }
    if let Some(hex_digits) = digits.strip_prefix("0x") {
        let integer = i128::from_str_radix(hex_digits, 16).ok()?;
        return Some(Value::from(integer));
    }
    digits.parse().ok().map(|x| Value::Float(Float(x)))
}

/// Parses an exact decimal such as `0.1M`. The caller has already removed the suffix `M`.
///
/// The decimal is represented as a symbol, so that it never equals a float. Trailing zeros are removed, so that `0.10M`
/// equals `0.1M`.
fn parse_exact_decimal(decimal: &str) -> Option<Value> {
    decimal.parse::<f64>().ok()?;
    let normalized = if decimal.contains('.') && !decimal.contains(['e', 'E']) {
        decimal.trim_end_matches('0').trim_end_matches('.')
    } else {
        decimal
    };
    Some(Value::Symbol(format!("{normalized}M").into()))
}
