//! Withholds a verdict that depends on the meaning of an unrecognized field in the history file.
//!
//! Each such field raises a [question](super::questions): does the field have a certain meaning or
//! not? A question is *open* if its answer could change the verdict. If a file has one open
//! question, the history is checked under both answers, and the verdict is withheld if the two
//! results contradict each other. A file with several open questions always gets an unknown
//! verdict, so at most one additional check is needed.

use super::check_result::{CheckResult, WithRemarks};
use super::questions::{Impact, Question};
use super::{NamedModel, Options};
use crate::check::{Analysis, Verdict};
use crate::external::reader::{Transcript, option};

/// Returns `analysis` if its verdict does not depend on `questions`. Otherwise returns an unknown
/// verdict that lists the open questions.
pub(super) fn withhold_if_ambiguous(
    analysis: Box<dyn Analysis>,
    mut questions: Vec<Question>,
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Box<dyn Analysis> {
    let verdict = analysis.verdict();
    questions.retain(|question| match verdict {
        Verdict::Invalid => !question.implies_invalid,
        Verdict::Valid | Verdict::Unknown => question.impact == Impact::Any,
    });
    let (remarks, open_questions): (Vec<_>, Vec<_>) = (questions.iter())
        .partition(|question| question.impact == Impact::Remark || verdict == Verdict::Unknown);
    let field_name = |question: &Question| transcript.cells.interned_text(question.name);
    let condition = |question: &Question| {
        format!(
            "if the field {:?} {}",
            field_name(question),
            question.meaning.description
        )
    };
    let ignore_option = |question: &Question| option("field", "ignore", field_name(question));
    let unresolved_message = match open_questions[..] {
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
                condition(only_question),
                alternative_verdict.name(),
                only_question.suggested_options,
                verdict.name(),
                ignore_option(only_question)
            )
        }),
        _ => {
            let line = |question: &&Question| {
                format!(
                    "\n{}, use {}. If not, use {}",
                    condition(question),
                    question.suggested_options,
                    ignore_option(question)
                )
            };
            let lines: String = open_questions.iter().map(line).collect();
            Some(format!(
                "the result may depend on fields that are not known:{lines}"
            ))
        }
    };
    if let Some(unresolved_message) = unresolved_message {
        return Box::new(CheckResult::unknown(unresolved_message));
    }
    let remark = |question: &Question| {
        format!(
            "{}, use {}",
            condition(question),
            question.suggested_options
        )
    };
    Box::new(WithRemarks(
        remarks.into_iter().map(remark).collect(),
        analysis,
    ))
}

/// Returns the verdict under the assumption that the field has the meaning that `question` suggests.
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
