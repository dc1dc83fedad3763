//! Reports `unknown` if the verdict depends on what an unrecognized field in the history file
//! means.
//!
//! An unrecognized field may raise a yes-or-no [question](super::questions), such as "does this
//! field hold each operation's key?" A question is *open* if its answer could change the verdict.
//!
//! The original verdict assumes that every answer is "no". If there is one open question, this
//! module checks the history again with the answer "yes", and withholds the verdict if the two
//! results contradict each other. If there are several open questions, it withholds the verdict
//! without checking again.

use super::check_result::{CheckResult, WithRemarks};
use super::questions::{Impact, Question};
use super::{NamedModel, Options};
use eddy_checkers::check::{Analysis, Verdict};
use eddy_checkers::reader::{Transcript, format_option};

/// Returns `analysis` if its verdict does not depend on the answers to `questions`. Otherwise
/// returns an unknown verdict, with a message that lists the open questions. `transcript` is the
/// parsed history file.
pub(super) fn withhold_if_ambiguous(
    analysis: Box<dyn Analysis>,
    mut questions: Vec<Question>,
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Box<dyn Analysis> {
    let verdict = analysis.verdict();
    // Keep the questions that matter for this verdict. If the verdict is invalid, drop those where
    // a "yes" would only confirm it (`implies_invalid`). Otherwise, keep only those where a "yes"
    // could change even a valid verdict (`Impact::Any`).
    questions.retain(|question| match verdict {
        Verdict::Invalid => !question.implies_invalid,
        Verdict::Valid | Verdict::Unknown => question.impact == Impact::Any,
    });
    // Some questions only add a remark to the result. The rest are open.
    let (remark_questions, open_questions): (Vec<_>, Vec<_>) = questions
        .iter()
        .partition(|question| question.impact == Impact::Remark || verdict == Verdict::Unknown);
    let field_name = |question: &Question| transcript.cells.interned_text(question.name);
    let if_clause = |question: &Question| {
        format!(
            "if the field {:?} {}",
            field_name(question),
            question.meaning.description
        )
    };
    let option_to_ignore_field =
        |question: &Question| format_option("field", "ignore", field_name(question));
    let ambiguity_message = match open_questions[..] {
        [] => None,
        [only_question] => Some(alternative_verdict_for(
            only_question,
            model,
            transcript,
            options,
        ))
        .filter(|alternative_verdict| ![verdict, Verdict::Unknown].contains(alternative_verdict))
        .map(|alternative_verdict| {
            format!(
                "{}, the history is {}: use {}. If not, it is {}: use {}",
                if_clause(only_question),
                alternative_verdict.name(),
                only_question.suggested_options,
                verdict.name(),
                option_to_ignore_field(only_question)
            )
        }),
        _ => {
            let line = |question: &&Question| {
                format!(
                    "\n{}, use {}. If not, use {}",
                    if_clause(question),
                    question.suggested_options,
                    option_to_ignore_field(question)
                )
            };
            let lines: String = open_questions.iter().map(line).collect();
            Some(format!(
                "the result may depend on fields that are not known:{lines}"
            ))
        }
    };
    if let Some(ambiguity_message) = ambiguity_message {
        return Box::new(CheckResult::unknown(ambiguity_message));
    }
    let remark = |question: &Question| {
        format!(
            "{}, use {}",
            if_clause(question),
            question.suggested_options
        )
    };
    Box::new(WithRemarks(
        remark_questions.into_iter().map(remark).collect(),
        analysis,
    ))
}

/// Returns the verdict that the history would get if the answer to `question` were "yes".
fn alternative_verdict_for(
    question: &Question,
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Verdict {
    if question.implies_invalid {
        return Verdict::Invalid;
    }
    let options = Options {
        keys: question.keys,
        verdicts_only: true,
        on_key: None,
        on_search: None,
        ..options.clone()
    };
    let alternative_transcript =
        transcript.with_field_meaning(question.name, question.meaning.field);
    model
        .run_checker(&alternative_transcript, &options)
        .verdict()
}
