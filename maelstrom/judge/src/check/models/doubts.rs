//! Whether a verdict depends on a field whose name is not known.
//!
//! If such a field has the form of a key, a flag or a value, the history is judged once more with that meaning. A verdict
//! that changes then is none, and the explanation names the options that decide.

use std::collections::BTreeSet;

use super::judged::{Judged, Noted};
use super::operations::{Role, find};
use super::{Judge, NamedModel, Options};
use crate::check::{Analysis, Verdict};
use crate::edn::Cell;
use crate::history::{Entry, Field, Kind, Transcript, option};

/// The most fields that are looked at: each may take as long as the verdict did.
const FIELDS_MAX: usize = 6;

/// The most operations of a history in which each may have an object of its own.
const SINGLE_MAX: usize = 8;

/// Returns an analysis, or the reason to doubt it.
pub(super) fn doubted(
    analysis: Box<dyn Analysis>,
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Box<dyn Analysis> {
    if let Some(doubt) = &transcript.doubt {
        return match analysis.verdict() {
            Verdict::Invalid => Box::new(Judged::unknown(format!(
                "the history is invalid only by a guess: {doubt}"
            ))),
            _ => Box::new(Noted(vec![doubt.clone()], analysis)),
        };
    }
    if !transcript.has(&[Field::Other]) || transcript.obstacle.is_some() {
        return analysis;
    }
    let quietly = Options {
        verdicts_only: true,
        on_key: None,
        ..options.clone()
    };
    let (verdict, (counterparts, _)) = (analysis.verdict(), transcript.pairs());
    for name in transcript.unknown_fields().into_iter().take(FIELDS_MAX) {
        let column = Column {
            transcript,
            counterparts: &counterparts,
            name,
        };
        let Some((field, meaning, what)) = column.meaning(model, verdict, options) else {
            continue;
        };
        let other = model
            .judge_transcript(&transcript.with_field(name, field), &quietly)
            .verdict();
        if other == verdict || other == Verdict::Unknown {
            continue;
        }
        let name = transcript.cells.named(name);
        let [taken, ignored] = [meaning, "ignore"].map(|meaning| option("field", meaning, name));
        let other = other.name();
        let doubt = format!("if the field {name:?} {what}, the history is {other}: say {taken}");
        if verdict == Verdict::Unknown || (field == Field::Key && !column.repeats()) {
            return Box::new(Noted(vec![doubt], analysis));
        }
        let verdict = verdict.name();
        return Box::new(Judged::unknown(format!(
            "{doubt}. If not, it is {verdict}: say {ignored}"
        )));
    }
    analysis
}

/// One field in all entries.
struct Column<'t> {
    transcript: &'t Transcript,
    counterparts: &'t [u32],
    name: u32,
}

impl Column<'_> {
    /// The meaning that the field may have and that may change the verdict, with its name and in words.
    fn meaning(
        &self,
        model: &NamedModel,
        verdict: Verdict,
        options: &Options<'_>,
    ) -> Option<(Field, &'static str, &'static str)> {
        let cells = &self.transcript.cells;
        let is_question = |entry: &Entry| {
            let function = find(model.functions, cells.named(entry.function));
            function.is_none_or(|function| model.functions[function].role == Role::Ask)
        };
        let has_field = |entry: &Entry| !self.of(entry).is_nothing();
        let returned = || {
            self.operations()
                .filter(|(_, ended)| ended.kind == Some(Kind::Ok))
        };
        let is_flag = |entry| matches!(self.of(entry), Cell::TRUE | Cell::FALSE | Cell::ABSENT);
        if returned().all(|(_, ended)| is_flag(ended)) {
            let has_refusals = returned().any(|(_, ended)| self.of(ended) == Cell::FALSE);
            let flag = (
                Field::Success,
                "success",
                "says whether an operation was done",
            );
            return (has_refusals && verdict == Verdict::Invalid).then_some(flag);
        }
        if self
            .operations()
            .all(|(begun, ended)| begun.value.is_nothing() && ended.value.is_nothing())
            && model
                .functions
                .iter()
                .all(|function| function.role != Role::Hold)
        {
            return Some((Field::Value, "value", "holds the values"));
        }
        let mut answered = returned().filter(|(_, ended)| has_field(ended)).peekable();
        let lacks_answer =
            |(begun, ended): (&Entry, &Entry)| match (ended.is_whole, cells.as_seq(ended.value)) {
                (true, Some(steps)) => cells
                    .as_seq(self.of(ended))
                    .is_some_and(|it| it.len() == steps.len()),
                (true, None) => ended.value.is_nothing(),
                (false, _) => ended.value.is_nothing() || cells.are_equal(ended.value, begun.value),
            };
        if answered.peek().is_some()
            && answered.all(|pair| lacks_answer(pair) && (pair.0.is_whole || !has_field(pair.0)))
            && returned().any(|(_, ended)| has_field(ended) && is_question(ended))
        {
            return Some((Field::Answer, "answer", "holds the answers"));
        }
        if verdict != Verdict::Invalid {
            return None;
        }
        if !self.operations().all(|(begun, _)| has_field(begun)) {
            let mut asked = self.operations().filter(|(begun, _)| has_field(begun));
            let lack_arguments = asked.all(|(begun, _)| begun.value.is_nothing());
            return lack_arguments.then_some((Field::Value, "value", "holds the arguments"));
        }
        let has_keys = options.keys.is_some() || self.transcript.has(&[Field::Key]);
        let may_be_key = self.repeats()
            || self.operations().count() <= SINGLE_MAX
                && self
                    .operations()
                    .all(|(begun, _)| cells.as_name(self.of(begun)).is_some());
        let is_of_objects = matches!(model.judge, Judge::Objects(_));
        (is_of_objects && !has_keys && may_be_key).then_some((
            Field::Key,
            "key",
            "tells objects apart",
        ))
    }

    fn of(&self, entry: &Entry) -> Cell {
        self.transcript.named_field(entry, self.name)
    }

    /// The first and the last entry of each operation of a client.
    fn operations(&self) -> impl Iterator<Item = (&Entry, &Entry)> {
        let entries = &self.transcript.entries;
        let pairs = entries.iter().zip(self.counterparts).enumerate();
        let pairs = pairs.filter(|(place, (begun, ended))| {
            begun.client().is_some() && **ended as usize >= *place
        });
        pairs.map(|(_, (begun, ended))| (begun, &entries[*ended as usize]))
    }

    /// Whether two operations have the same value in the field.
    fn repeats(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.operations()
            .any(|(begun, _)| !seen.insert(self.of(begun).bits()))
    }
}
