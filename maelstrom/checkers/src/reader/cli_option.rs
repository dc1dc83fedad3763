//! `eddy check` must decide how to read a history file: for example, which field holds the time.
//! This module formats each decision as the command-line option that would have the same effect.
//!
//! Some uses of the options are less obvious:
//!
//! - `success`, `failure`, `indeterminate`, `found` and `condition` are Boolean fields. `condition` says only whether a
//!   lock or a `cas` succeeded.
//! - `--operation` names the steps of transactions as `r`, `w` and `append`.
//! - Several fields can form the key together: `--field key=table --field key=id`. For transactions, such a field
//!   becomes part of the key of every step.
//! - `--field read:status=result` says that `result` is only a status for `read`, because `value` holds its answer.
//!   `--field read:answer=result` says the opposite.
//! - A `cas` that returns a value and fails counts as a read of that value. With `--cas-returns left`, one that returns
//!   its new value is indeterminate, because it may have found that value.
//! - An answer that ends in `*` matches any ending: `--answer 'info=timeout*'`.
//! - A prefix limits an answer to one operation, or to one status or error field: `--answer cas:fail=null`.
//! - `--operation` also reads enum variants as serde writes them. With `--operation add=Insert`, both `"op": {"Insert":
//!   5}` and `"input": {"Insert": {"key": "x", "value": 5}}` are additions. A name may be a number, as in `--operation
//!   get=0`.

use std::borrow::Cow;

use super::answer::AnswerKind;
use super::dialect::{ANSWER_MEANINGS, ARGUMENT_MEANING, FIELD_MEANINGS, without_colon};
use super::field::{Field, Rank};
use crate::edn::Value;

/// A command-line option that reproduces one decision about how to read a file.
#[derive(Clone, Debug)]
pub struct CliOption {
    /// The option as the user would type it.
    pub option: String,
    /// Whether the option was inferred from the file's contents. An option does not count as
    /// inferred if the user passed it, or if Jepsen's format implies it. With `--strict`, the user
    /// must pass every inferred option explicitly.
    pub is_inferred: bool,
    /// The option's priority. If two `--field` options assign the same meaning to different fields,
    /// the earlier option wins. Options with a higher rank are therefore printed first.
    pub(super) rank: Rank,
}

impl CliOption {
    /// Creates an option that was inferred from the file's contents.
    pub fn inferred(option: String) -> CliOption {
        CliOption {
            option,
            is_inferred: true,
            rank: Rank::Fallback,
        }
    }

    /// Returns a `--field` option, which declares what one of the file's fields means. For example,
    /// `--field time=ts` says that the field named `ts` holds the time. Returns `None` if `--field`
    /// cannot express `meaning`.
    pub(super) fn for_field(name: &str, meaning: Field, rank: Rank) -> Option<CliOption> {
        let (meaning_name, _) = FIELD_MEANINGS
            .iter()
            .find(|(_, candidate)| *candidate == meaning)?;
        let is_argument = meaning == Field::Value && rank == Rank::Argument;
        let is_jepsen_name = *meaning_name == name || name == "exception";
        Some(CliOption {
            option: format_option(
                "field",
                if is_argument {
                    ARGUMENT_MEANING
                } else {
                    meaning_name
                },
                name,
            ),
            is_inferred: !is_jepsen_name && meaning != Field::Ignored,
            rank,
        })
    }

    /// Creates an option that the user passed, or that Jepsen's format implies.
    pub fn not_inferred(option: String) -> CliOption {
        CliOption {
            is_inferred: false,
            ..CliOption::inferred(option)
        }
    }
}

/// Formats a value for use in a command-line option.
pub fn format_option_value(value: &Value) -> String {
    match value {
        Value::Nil => "null".to_owned(),
        value => without_colon(&value.to_prose()).to_owned(),
    }
}

/// Formats an `--answer` option, which declares what a server's response (its *answer*) means. For
/// example, `--answer cas:fail=null` says that the answer `null` to a `cas` means failure.
///
/// `scope` limits the option to one operation, such as `cas`, or to one field. If `scope` is empty,
/// the option applies everywhere.
pub fn format_answer_option(scope: &str, answer_kind: AnswerKind, answer: &Value) -> String {
    let (meaning, _) = ANSWER_MEANINGS
        .iter()
        .find(|(_, candidate)| *candidate == answer_kind)
        .expect("every kind of answer has a name");
    let separator = if scope.is_empty() { "" } else { ":" };
    format_option(
        "answer",
        &format!("{scope}{separator}{meaning}"),
        &format_option_value(answer),
    )
}

/// Formats the option `--name meaning=word`, with shell quotes where needed. Examples are
/// `--answer fail=nope` and `--answer 'fail=not now'`.
pub fn format_option(name: &str, meaning: &str, word: &str) -> String {
    let mut argument = Cow::from(format!("{meaning}={word}"));
    if !argument
        .chars()
        .all(|c| c.is_alphanumeric() || "_-+.@/:=".contains(c))
    {
        argument = format!("'{}'", argument.replace('\'', r"'\''")).into();
    }
    format!("--{name} {argument}")
}
