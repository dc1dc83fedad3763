//! Runs Eddy's checkers on the generated histories.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::time::Duration;

use anyhow::Result;
use eddy_judge::check::models::{self, Options};
use eddy_judge::check::txn::list_append;
use eddy_judge::check::{Analysis, Verdict, linearizable};
use eddy_judge::edn::Value;
use eddy_judge::history::{History, Kind, Operation, Process, Transcript};

use crate::registers::{Call, Op};
use crate::transactions::{Step, each_entry};

fn push(history: &mut History, process: u64, kind: Kind, f: &'static str, value: Value) {
    history.push(Operation {
        index: 0,
        time: Duration::from_micros(100 * history.len() as u64),
        kind,
        process: Process::Client(process),
        f: f.into(),
        value,
        error: None,
        exception: None,
        extra: Vec::new(),
    });
}

/// Converts calls to a history in Jepsen's format.
pub fn history(calls: &[Call]) -> History {
    let mut entries: Vec<(usize, Kind, &Call)> = Vec::with_capacity(2 * calls.len());
    for call in calls {
        entries.push((call.invoked, Kind::Invoke, call));
        entries.extend(call.returned.map(|returned| (returned, Kind::Ok, call)));
    }
    entries.sort_unstable_by_key(|entry| entry.0);
    let mut history = History::default();
    for (_, kind, call) in entries {
        let (f, argument) = match call.op {
            Op::Read(value) => (
                "read",
                value
                    .filter(|_| kind == Kind::Ok)
                    .map_or(Value::Nil, Value::from),
            ),
            Op::Write(value) => ("write", value.into()),
            Op::Cas(from, to) => ("cas", Value::vector([from, to])),
        };
        let value = Value::vector([Value::from(call.key), argument]);
        push(&mut history, call.process.into(), kind, f, value);
    }
    history
}

/// Returns whether the registers are linearizable, or `None` if the verdict is unknown.
pub fn registers(history: &History) -> Option<bool> {
    verdict(&linearizable::check(history))
}

/// Generates a history of list-append transactions.
pub fn transactions(transactions: usize, seed: u64) -> History {
    let mut history = History::default();
    each_entry(transactions, seed, |entry| {
        let steps = entry.steps.iter().map(|step| {
            let (f, key, value) = match step {
                Step::Read(key, list) if entry.completes => {
                    ("r", key, Value::vector(list.iter().copied()))
                }
                Step::Read(key, _) => ("r", key, Value::Nil),
                Step::Append(key, element) => ("append", key, (*element).into()),
            };
            Value::vector([Value::keyword(f), (*key).into(), value])
        });
        let kind = if entry.completes {
            Kind::Ok
        } else {
            Kind::Invoke
        };
        push(
            &mut history,
            entry.process as u64,
            kind,
            "txn",
            Value::vector(steps),
        );
    });
    history
}

/// Returns whether list-append transactions are strictly serializable, or `None` if the verdict is
/// unknown.
pub fn lists(history: &History) -> Option<bool> {
    verdict(&list_append::check(
        history,
        &["strict-serializable".to_owned()],
    ))
}

/// Writes a history to a file as EDN.
pub fn write(history: &History, path: &str) -> Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    for operation in history.iter() {
        writeln!(file, "{}", operation.edn_line())?;
    }
    Ok(file.flush()?)
}

/// Returns a function that checks a file against a model, as `eddy check` does.
pub fn check_file(path: &str, model: &str) -> Box<dyn FnOnce() -> Option<bool>> {
    let (path, model) = (path.to_owned(), models::find(model));
    Box::new(move || {
        let transcript = Transcript::read_file(path.as_ref()).ok()?;
        let mut options = Options::default();
        options.verdicts_only = true;
        verdict(&*model?.check_transcript(&transcript, &options))
    })
}

/// Returns a function that reads list-append transactions from a file and checks them.
pub fn file(path: &str) -> Box<dyn FnOnce() -> Option<bool>> {
    let path = path.to_owned();
    Box::new(move || lists(&eddy_judge::history::read_file(path.as_ref()).ok()?))
}

fn verdict(analysis: &dyn Analysis) -> Option<bool> {
    match analysis.verdict() {
        Verdict::Unknown => None,
        verdict => Some(verdict == Verdict::Valid),
    }
}
