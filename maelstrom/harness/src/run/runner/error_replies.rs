//! Names the errors with which nodes reply, and tells which of them deserve a warning.

use glomers::ErrorCode;
use serde_json::Value as Json;

use super::diagnosis::excerpt;
use crate::run::workload::Rules;

/// The placeholder for an error code that is not a 64-bit integer.
pub(super) const UNKNOWN_CODE: i64 = -1;

/// Returns a warning about an error reply, or `None` if a correct node could also send this error. For example,
/// `temporarily-unavailable` causes no warning.
pub(super) fn error_warning(
    code: &Json,
    text: &str,
    request_type: &str,
    rules: &Rules,
) -> Option<String> {
    let code = code.as_i64()?;
    let error_code = ErrorCode::from(code);
    let is_expected = match error_code {
        ErrorCode::Timeout | ErrorCode::TemporarilyUnavailable | ErrorCode::Abort => true,
        ErrorCode::KeyDoesNotExist
        | ErrorCode::KeyAlreadyExists
        | ErrorCode::PreconditionFailed
        | ErrorCode::TxnConflict => rules.handles_errors,
        _ => false,
    };
    let name = error_name(error_code);
    let text = excerpt(text);
    (!is_expected).then(|| format!("error {code} ({name}) in answer to {request_type}: {text}"))
}

/// Returns the name under which an error code appears in a history, such as `key-does-not-exist`.
pub(super) fn error_name(code: ErrorCode) -> String {
    if let ErrorCode::Other(_) = code {
        return "unknown".to_owned();
    }
    let mut name = String::new();
    for c in format!("{code:?}").chars() {
        if c.is_ascii_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.push(c.to_ascii_lowercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_match_maelstrom() {
        let names = [
            (0, "timeout"),
            (1, "node-not-found"),
            (10, "not-supported"),
            (11, "temporarily-unavailable"),
            (12, "malformed-request"),
            (13, "crash"),
            (14, "abort"),
            (20, "key-does-not-exist"),
            (21, "key-already-exists"),
            (22, "precondition-failed"),
            (30, "txn-conflict"),
            (UNKNOWN_CODE, "unknown"),
            (31, "unknown"),
        ];
        for (code, name) in names {
            assert_eq!(error_name(code.into()), name);
        }
    }
}
