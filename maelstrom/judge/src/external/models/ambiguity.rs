//! Withholds a verdict that depends on the meaning of an unknown field.
//!
//! Each such field raises a [question](super::questions): does the field have a certain meaning or
//! not? If a file has one open question, the history is checked under both answers, and the verdict
//! stands if the two results agree. A file with several open questions gets no verdict, so at most
//! one additional check is needed.

use super::check_result::{CheckResult, WithRemarks};
use super::questions::{Impact, Question};
use super::{NamedModel, Options};
use crate::check::{Analysis, Verdict};
use crate::external::reader::{Transcript, option};

/// Returns `analysis`, or an unknown verdict that lists the open questions on which the result depends.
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
    let name = |question: &Question| transcript.cells.interned(question.name);
    let condition = |it: &Question| format!("if the field {:?} {}", name(it), it.meaning.effect);
    let ignore_option = |question: &Question| option("field", "ignore", name(question));
    let unresolved = match open_questions[..] {
        [] => None,
        [only_question] => Some(verdict_if(only_question, model, transcript, options))
            .filter(|other| ![verdict, Verdict::Unknown].contains(other))
            .map(|other| {
                format!(
                    "{}, the history is {}: use {}. If not, it is {}: use {}",
                    condition(only_question),
                    other.name(),
                    only_question.options,
                    verdict.name(),
                    ignore_option(only_question)
                )
            }),
        _ => {
            let line = |it: &&Question| {
                format!(
                    "\n{}, use {}. If not, use {}",
                    condition(it),
                    it.options,
                    ignore_option(it)
                )
            };
            let lines: String = open_questions.iter().map(line).collect();
            Some(format!(
                "the result may depend on fields that are not known:{lines}"
            ))
        }
    };
    if let Some(unresolved) = unresolved {
        return Box::new(CheckResult::unknown(unresolved));
    }
    let remark = |it: &Question| format!("{}, use {}", condition(it), it.options);
    Box::new(WithRemarks(
        remarks.into_iter().map(remark).collect(),
        analysis,
    ))
}

/// Returns the verdict under the assumption that the field has the meaning that `question` suggests.
fn verdict_if(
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
    let other = transcript.with_field(question.name, question.meaning.field);
    model.run_checker(&other, &options).verdict()
}
