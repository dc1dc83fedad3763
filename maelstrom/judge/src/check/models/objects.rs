//! The objects of a file: a lock, a queue or a register of many, each with its operations.

use std::borrow::Cow;
use std::collections::BTreeMap;

use foldhash::HashMap;

use super::canonical::{Call, Reader, expectation};
use super::judged::Judged;
use super::operations::{Attempt, Function, Role, find};
use super::survey::Survey;
use super::{NamedModel, Options};
use crate::check::Analysis;
use crate::edn::{Cell, Value};
use crate::history::{Entry, History, Kind, Operation, Process, Transcript};

/// The objects of a file.
pub(super) struct Objects<'t> {
    pub transcript: Cow<'t, Transcript>,
    pub functions: &'static [Function],
    /// The calls on each object, with its key, in the order in which they come. Without a key there is only one object.
    calls: Vec<(Cell, Vec<Call>)>,
    /// What was taken for granted, and how to say otherwise.
    pub notes: Vec<String>,
    /// The first operation that names no object although others do.
    pub without_key: Option<usize>,
}

/// The invocation of an operation with its completion, as the file has them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair<'t> {
    /// The number of its function among those of the model.
    pub function: usize,
    /// The places of its entries: the same one if it was not completed.
    pub places: [u32; 2],
    pub begun: &'t Entry,
    pub ended: &'t Entry,
}

/// One of the objects.
#[derive(Clone, Copy)]
pub(super) struct Object<'o> {
    pub objects: &'o Objects<'o>,
    key: Cell,
    pub calls: &'o [Call],
}

impl<'t> Objects<'t> {
    /// Finds the objects that the operations of a model concern.
    pub fn of(
        transcript: &'t Transcript,
        model: &NamedModel,
        options: &Options<'_>,
    ) -> Result<Objects<'t>, Box<dyn Analysis>> {
        let functions = model.functions;
        let known = functions_of(transcript, model)?;
        let transcript = match transcript.lacks_invocations {
            true => Cow::Owned(transcript.with_invocations()),
            false => Cow::Borrowed(transcript),
        };
        let entries = &transcript.entries;
        let function = |entry: &Entry| known[&entry.function];
        let (counterparts, is_well_formed) = transcript.pairs();
        if !is_well_formed {
            return Err(not_well_formed(&transcript));
        }
        let pairs = entries.iter().zip(0..).filter_map(|(begun, place)| {
            let ended = counterparts[place as usize];
            let is_begun = begun.kind == Some(Kind::Invoke) && begun.client().is_some();
            is_begun.then(|| Pair {
                function: function(begun),
                places: [place, ended],
                begun,
                ended: &entries[ended as usize],
            })
        });
        let survey = Survey::of(&transcript, functions, pairs.clone(), options);
        let reader = Reader {
            transcript: &transcript,
            functions,
            survey: &survey,
        };
        let (mut calls, mut without_key) = (Vec::new(), None);
        let (mut numbers, mut lists) = (HashMap::default(), BTreeMap::new());
        for pair in pairs {
            if function(pair.ended) != pair.function {
                return Err(not_well_formed(&transcript));
            }
            let Some(key) = reader.key(&pair) else {
                without_key.get_or_insert(pair.begun.index as usize);
                continue;
            };
            let next = calls.len();
            let number = match transcript.cells.as_seq(key) {
                // Equal lists may be in different cells.
                Some(_) => lists.entry(transcript.cells.value(key)).or_insert(next),
                None => numbers.entry(key).or_insert(next),
            };
            if *number == next {
                calls.push((key, Vec::new()));
            }
            calls[*number].1.push(reader.call(&pair, key));
        }
        Ok(Objects {
            transcript,
            functions,
            calls,
            notes: survey.notes,
            without_key,
        })
    }

    /// The number of objects.
    pub fn len(&self) -> usize {
        self.calls.len()
    }

    /// The object of a number.
    pub fn get(&self, number: usize) -> Object<'_> {
        let (key, calls) = &self.calls[number];
        Object {
            objects: self,
            key: *key,
            calls,
        }
    }
}

impl Object<'_> {
    /// The key, unless it is the only object and has none.
    pub fn key(&self) -> Option<Value> {
        (!self.key.is_absent()).then(|| self.objects.transcript.cells.value(self.key))
    }

    /// What the argument and the answer of a call mean.
    pub fn role(&self, call: &Call) -> Role {
        self.objects.functions[usize::from(call.function)].role
    }

    /// The operations that took effect or may have, in the order of their invocations.
    pub fn attempts(&self) -> Vec<Attempt> {
        let Objects {
            transcript,
            functions,
            ..
        } = self.objects;
        let calls = self.calls.iter().filter(|call| call.outcome != Kind::Fail);
        let attempts = calls.map(|call| {
            let [begun, ended] = call.places.map(|place| &transcript.entries[place as usize]);
            let is_answered = call.outcome == Kind::Ok;
            Attempt {
                f: functions[usize::from(call.function)].name,
                role: functions[usize::from(call.function)].role,
                process: Process::Client(begun.client().unwrap_or_default()),
                argument: transcript.cells.value(call.argument),
                result: is_answered.then(|| transcript.cells.value(call.result)),
                invoked: begun.index as usize,
                returned: if is_answered {
                    ended.index as usize
                } else {
                    usize::MAX
                },
            }
        });
        attempts.collect()
    }

    /// All operations on the object, in the form in which models read them.
    pub fn history(&self) -> History {
        self.history_with(|value| value)
    }

    /// The same, with other values.
    pub fn history_with(&self, value: impl Fn(Value) -> Value) -> History {
        let (transcript, functions) = (&self.objects.transcript, self.objects.functions);
        let mut entries = Vec::with_capacity(2 * self.calls.len());
        for call in self.calls {
            let [begun, ended] = call.places;
            entries.push((begun, Kind::Invoke, call.argument, call));
            if begun != ended {
                entries.push((ended, call.outcome, call.result, call));
            }
        }
        entries.sort_unstable_by_key(|(place, ..)| *place);
        let mut history = History::short_lived();
        for (place, kind, cell, call) in entries {
            let told = match (self.role(call), transcript.cells.value(cell)) {
                (Role::Swap, told) => expectation(told),
                (_, told) => told,
            };
            let f = functions[usize::from(call.function)].name.into();
            let entry = &transcript.entries[place as usize];
            history.push_numbered(Operation {
                kind,
                ..transcript.operation(entry, f, value(told))
            });
        }
        history
    }
}

/// The functions of a file, by the numbers of their names, as those of a model.
fn functions_of(
    transcript: &Transcript,
    model: &NamedModel,
) -> Result<HashMap<u32, usize>, Box<dyn Analysis>> {
    let mut known = HashMap::default();
    for entry in transcript.entries.iter() {
        if entry.client().is_none() || known.contains_key(&entry.function) {
            continue;
        }
        let name = transcript.cells.named(entry.function);
        let Some(function) = find(model.functions, name) else {
            let names: Vec<&str> = model.functions.iter().map(|known| known.name).collect();
            return Err(Box::new(Judged::unknown(format!(
                "operation {} is called {name:?}, and the operations of {} are {}: is the history one of another model?",
                entry.index,
                model.name,
                names.join(", ")
            ))));
        };
        known.insert(entry.function, function);
    }
    Ok(known)
}

fn not_well_formed(transcript: &Transcript) -> Box<dyn Analysis> {
    let well_formed = transcript.to_history().well_formed();
    Box::new(well_formed.expect_err("some completion does not fit its invocation"))
}
