//! Whether a verdict depends on a field whose name is not known.
//!
//! If such a field has the form of a key, a flag or a value, the history is judged once more with that meaning. A verdict
//! that changes then is none, and the explanation names the options that decide.

use std::collections::{BTreeMap, BTreeSet};

use super::judged::{Judged, Noted};
use super::objects::Objects;
use super::operations::{Role, find};
use super::{Judge, Keys, NamedModel, Options};
use crate::check::{Analysis, Verdict};
use crate::edn::Cell;
use crate::history::{Entry, Field, Kind, Said, Transcript, option};

/// The most fields that are tried. Each takes as long as the verdict did, so with more of them the verdict is unknown.
const FIELDS_MAX: usize = 6;

/// The most operations of a history in which each may have an object of its own.
const SINGLE_MAX: usize = 8;

/// A meaning of a field: as the reader knows it, as `--field` names it, and in words.
type Meaning = (Field, &'static str, &'static str);

const FLAG: Meaning = (
    Field::Success,
    "success",
    "says whether an operation was done",
);
const STATUS: Meaning = (Field::Status, "status", "holds the outcomes");
const VALUES: Meaning = (Field::Value, "value", "holds the values");
const ANSWERS: Meaning = (Field::Answer, "answer", "holds the answers");
const KEYS: Meaning = (Field::Key, "key", "tells objects apart");

/// Returns an analysis, or the reason to doubt it.
pub(super) fn doubted(
    analysis: Box<dyn Analysis>,
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Box<dyn Analysis> {
    if !transcript.has(&[Field::Other, Field::Label]) || transcript.obstacle.is_some() {
        return analysis;
    }
    let quietly = Options {
        verdicts_only: true,
        on_key: None,
        on_search: None,
        ..options.clone()
    };
    let (verdict, (counterparts, _)) = (analysis.verdict(), transcript.pairs());
    let mut tried = 0;
    for name in transcript.unknown_fields() {
        let column = Column {
            model,
            transcript,
            counterparts: &counterparts,
            name,
        };
        let Some((field, meaning, what)) = column.meaning(verdict, options) else {
            continue;
        };
        let text = transcript.cells.named(name);
        let [mut taken, ignored] =
            [meaning, "ignore"].map(|meaning| option("field", meaning, text));
        let mut quietly = quietly.clone();
        if field == Field::Key {
            // The field adds to the keys that the history has.
            let Ok(Objects { keys, .. }) = Objects::of(transcript, model, options) else {
                continue;
            };
            match (keys, column.key_field()) {
                (Keys::Field, Some(key)) if key == &**text => continue,
                (Keys::Field, Some(key)) if !transcript.dialect.is_given_key(key) => {
                    taken += &format!(" {}", option("field", "key", key));
                }
                (Keys::Value, _) if options.keys.is_none() => taken += " --keys value",
                _ => {}
            }
            quietly.keys = (keys == Keys::Value).then_some(keys);
        }
        tried += 1;
        if tried > FIELDS_MAX && verdict != Verdict::Unknown {
            return Box::new(Judged::unknown(format!(
                "too many fields are not known; if the field {text:?} {what}, say {taken}. If not, say {ignored}"
            )));
        }
        let other = model
            .judge_transcript(&transcript.with_field(name, field), &quietly)
            .verdict();
        if other == verdict || other == Verdict::Unknown {
            continue;
        }
        let doubt = format!(
            "if the field {text:?} {what}, the history is {}: say {taken}",
            other.name()
        );
        // Values that never repeat are identifiers of requests, and Jepsen's histories give the outcome in `:type`.
        let is_unlikely = match field {
            Field::Key => !column.repeats(),
            Field::Success | Field::Status => transcript.is_of_jepsen(),
            _ => false,
        };
        if verdict == Verdict::Unknown || is_unlikely {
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
    model: &'t NamedModel,
    transcript: &'t Transcript,
    counterparts: &'t [u32],
    name: u32,
}

impl Column<'_> {
    /// The meaning that the field may have, if that may change the verdict.
    fn meaning(&self, verdict: Verdict, options: &Options<'_>) -> Option<Meaning> {
        let is_invalid = verdict == Verdict::Invalid;
        let is_flag = |ended| matches!(self.of(ended), Cell::TRUE | Cell::FALSE | Cell::ABSENT);
        let is_key = self.operations().all(|(begun, _)| self.has(begun))
            && options.keys != Some(Keys::None)
            && self.may_be_key(is_invalid);
        let name = self.transcript.cells.named(self.name);
        if self.transcript.dialect.field(name) == Some(Field::Label) {
            is_key.then_some(KEYS)
        } else if self.returned().all(|(_, ended)| is_flag(ended))
            && self.returned().any(|(_, ended)| self.has(ended))
        {
            let varies = self
                .returned()
                .any(|(_, ended)| self.of(ended) == Cell::TRUE);
            ((is_invalid || varies) && self.may_refuse()).then_some(FLAG)
        } else if self.holds_outcomes() {
            Some(STATUS)
        } else if self.lacks_all_values() {
            Some(VALUES)
        } else if self.may_answer() {
            Some(ANSWERS)
        } else if self.operations().all(|(begun, _)| self.has(begun)) {
            is_key.then_some(KEYS)
        } else {
            let mut asked = self.operations().filter(|(begun, _)| self.has(begun));
            (is_invalid && asked.all(|(begun, _)| begun.value.is_nothing())).then_some(VALUES)
        }
    }

    /// Whether it is false for some change, and for no read: nearly any history is valid without its reads.
    fn may_refuse(&self) -> bool {
        let refused = || {
            self.returned()
                .filter(|(_, ended)| self.of(ended) == Cell::FALSE)
        };
        refused().next().is_some()
            && refused().all(|(_, ended)| self.role(ended) != Some(Role::Ask))
    }

    /// Whether no operation has a value, although those of the model need one.
    fn lacks_all_values(&self) -> bool {
        let mut functions = self.model.functions.iter();
        let mut entries = self.operations().flat_map(|(begun, ended)| [begun, ended]);
        functions.all(|function| function.role != Role::Hold)
            && entries.all(|entry| entry.value.is_nothing())
    }

    /// Whether only completions have it that say nothing else, and a read among them.
    fn may_answer(&self) -> bool {
        let cells = &self.transcript.cells;
        let length = |cell| cells.as_seq(cell).map(<[Cell]>::len);
        let says_nothing = |(begun, ended): (&Entry, &Entry)| match ended.is_whole {
            // The steps of a transaction, beside their results.
            true if length(ended.value).is_some() => length(ended.value) == length(self.of(ended)),
            true => ended.value.is_nothing(),
            false => {
                !self.has(begun)
                    && (ended.value.is_nothing() || cells.are_equal(ended.value, begun.value))
            }
        };
        let answered = || self.returned().filter(|(_, ended)| self.has(ended));
        answered().all(says_nothing)
            && answered().any(|(_, ended)| self.role(ended).is_none_or(|role| role == Role::Ask))
    }

    /// Whether its values are a few words, one of which is a known refusal or timeout.
    fn holds_outcomes(&self) -> bool {
        let (cells, mut words) = (&self.transcript.cells, BTreeSet::new());
        let is_word = |cell: Cell| {
            cell.is_nothing()
                || cells.as_name(cell).is_some_and(|it| {
                    words.insert(it);
                    it.len() > 1 && words.len() <= SINGLE_MAX
                })
        };
        self.returned()
            .map(|(_, ended)| self.of(ended))
            .all(is_word)
            && words
                .iter()
                .any(|word| self.transcript.said(&(*word).into()) >= Some(Said::No))
    }

    /// The name of the field that holds the keys, if one does.
    fn key_field(&self) -> Option<&str> {
        let (first, _) = self.operations().next()?;
        [Field::Key, Field::Label]
            .into_iter()
            .find_map(|it| self.transcript.name_of(first, it))
    }

    /// Whether each client's values ascend, as sequence numbers and clocks do. A few operations can do so by chance.
    fn counts_operations(&self) -> bool {
        let (mut latest, mut steps) = (BTreeMap::new(), 0);
        let ascends = self.operations().all(|(begun, _)| {
            let number = self.of(begun).as_int();
            let earlier = latest.insert(begun.client(), number).flatten();
            steps += usize::from(earlier.is_some());
            earlier < number
        });
        ascends && steps > 1
    }

    /// Whether it may name objects: its values differ and repeat, or are a few names in an invalid history.
    fn may_be_key(&self, is_invalid: bool) -> bool {
        let values = || self.operations().map(|(begun, _)| self.of(begun));
        let is_same_at_end = |(begun, ended): (&Entry, &Entry)| {
            !self.has(ended)
                || self
                    .transcript
                    .cells
                    .are_equal(self.of(begun), self.of(ended))
        };
        let is_name = |(begun, _)| self.transcript.cells.as_name(self.of(begun)).is_some();
        let are_few_names = || {
            is_invalid && self.operations().count() <= SINGLE_MAX && self.operations().all(is_name)
        };
        matches!(self.model.judge, Judge::Objects(..))
            && !values().is_sorted_by(|a, b| a == b)
            && self.operations().all(is_same_at_end)
            && !self.counts_operations()
            && (self.repeats() || are_few_names())
    }

    /// What the function of an entry does; nothing for transactions and logs.
    fn role(&self, entry: &Entry) -> Option<Role> {
        let functions = self.model.functions;
        Some(functions[find(functions, self.transcript.cells.named(entry.function))?].role)
    }

    fn has(&self, entry: &Entry) -> bool {
        !self.of(entry).is_nothing()
    }

    fn returned(&self) -> impl Iterator<Item = (&Entry, &Entry)> {
        self.operations()
            .filter(|(_, ended)| ended.kind == Some(Kind::Ok))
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
        let mut seen = foldhash::HashSet::default();
        self.operations()
            .any(|(begun, _)| !seen.insert(self.of(begun).bits()))
    }
}
