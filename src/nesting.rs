//! A limit on how deeply a client's value may be nested.

use serde_json::Value;

use crate::{Error, Result};

/// The most levels of arrays and objects in a value. `serde_json` parses 127, which leaves 27 for the messages
/// that carry the value.
const MAX_LEVELS: usize = 100;

/// Checks that a client's value can be passed on to other nodes.
///
/// A node cannot parse a message that is nested more than 127 levels deep. A value just below that limit
/// is accepted in a request, but breaks every larger message that wraps it, such as a batch.
///
/// # Errors
///
/// Error 12 (malformed request) if the value has more than 100 levels of arrays and objects.
pub fn check_nesting(value: &Value) -> Result<()> {
    if exceeds(value, MAX_LEVELS) {
        let text = format!("a value may have at most {MAX_LEVELS} levels of arrays and objects");
        return Err(Error::malformed_request(text));
    }
    Ok(())
}

fn exceeds(value: &Value, levels: usize) -> bool {
    let is_too_deep = |inner| exceeds(inner, levels - 1);
    match value {
        Value::Array(items) => levels == 0 || items.iter().any(is_too_deep),
        Value::Object(fields) => levels == 0 || fields.values().any(is_too_deep),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn arrays_and_objects_both_count_as_levels() {
        let nested = |levels| {
            (0..levels).fold(json!(0), |inner, level| match level % 2 {
                0 => json!([1, inner]),
                _ => json!({"a": inner}),
            })
        };
        assert!(check_nesting(&nested(MAX_LEVELS)).is_ok());
        assert!(check_nesting(&nested(MAX_LEVELS + 1)).is_err());
    }
}
