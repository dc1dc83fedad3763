//! Expresses each decision about how to read a file as the equivalent command-line option of
//! `eddy check`.

use std::borrow::Cow;

use super::answer::AnswerKind;
use super::dialect::{ANSWER_MEANINGS, ARGUMENT_MEANING, FIELD_MEANINGS, without_colon};
use super::field::{Field, Rank};
use crate::edn::Value;

/// A command-line option that reproduces one decision about how to read a file.
#[derive(Clone, Debug)]
pub(crate) struct CliOption {
    pub option: String,
    /// Whether the option was inferred, in which case `--strict` requires the user to pass it. This
    /// is false if the user already passed the option, or if Jepsen's format implies it.
    pub is_inferred: bool,
    /// The option's priority. Options with a higher rank come first on the command line, because
    /// the earlier option wins if two `--field` options assign the same meaning.
    pub(super) rank: Rank,
}

impl CliOption {
    pub fn inferred(option: String) -> CliOption {
        CliOption {
            option,
            is_inferred: true,
            rank: Rank::Fallback,
        }
    }

    /// Returns the `--field` option that assigns a meaning (`field`) to the field called `name`.
    /// Returns `None` if `--field` cannot express that meaning.
    pub(super) fn for_field(name: &str, field: Field, rank: Rank) -> Option<CliOption> {
        let (meaning, _) = FIELD_MEANINGS
            .iter()
            .find(|(_, candidate)| *candidate == field)?;
        let is_argument = field == Field::Value && rank == Rank::Argument;
        let is_jepsen_name = *meaning == name || name == "exception";
        Some(CliOption {
            option: option(
                "field",
                if is_argument {
                    ARGUMENT_MEANING
                } else {
                    meaning
                },
                name,
            ),
            is_inferred: !is_jepsen_name && field != Field::Ignored,
            rank,
        })
    }

    pub fn not_inferred(option: String) -> CliOption {
        CliOption {
            is_inferred: false,
            ..CliOption::inferred(option)
        }
    }
}

/// Formats a value as it is written in an option.
pub(crate) fn format_option_value(value: &Value) -> String {
    match value {
        Value::Nil => "null".to_owned(),
        value => without_colon(&value.words()).to_owned(),
    }
}

/// Returns the option that defines the meaning of a server's response (an answer) within a scope,
/// such as `--answer cas:fail=null`. The scope is an operation or a field name. If the scope is
/// empty, the option applies everywhere.
pub(crate) fn format_answer_option(scope: &str, answer_kind: AnswerKind, answer: &Value) -> String {
    let (meaning, _) = ANSWER_MEANINGS
        .iter()
        .find(|(_, candidate)| *candidate == answer_kind)
        .expect("every kind of answer has a name");
    let separator = if scope.is_empty() { "" } else { ":" };
    option(
        "answer",
        &format!("{scope}{separator}{meaning}"),
        &format_option_value(answer),
    )
}

/// Formats an option, quoted for a shell: `--answer fail=nope`, `--answer 'fail=not now'`.
pub(crate) fn option(name: &str, meaning: &str, word: &str) -> String {
    let mut argument = Cow::from(format!("{meaning}={word}"));
    if !argument
        .chars()
        .all(|c| c.is_alphanumeric() || "_-+.@/:=".contains(c))
    {
        argument = format!("'{}'", argument.replace('\'', r"'\''")).into();
    }
    format!("--{name} {argument}")
}
