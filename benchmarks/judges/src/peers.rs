//! Runs other checkers: porcupine-rs and todc-utils for registers, and adya for transactions.

use std::time::Duration;

use adya::history::{Interner, Mop, Op as Txn, OpType, ReadValue, Scalar};
use porcupine_rs::{CheckResult, Model, Operation};
use todc_utils::linearizability::WGLChecker;
use todc_utils::linearizability::history::{Action, History};
use todc_utils::specifications::Specification;

use crate::registers::{Call, Op};
use crate::transactions::{Step, each_entry};

/// The register model for both linearizability checkers. An indeterminate call can be linearized
/// last, where no other call observes it.
#[derive(Clone, Debug)]
struct Register;

type ModelOp = (Op, bool);

fn step(&(op, is_answered): &ModelOp, state: Option<u32>) -> (bool, Option<u32>) {
    match op {
        Op::Read(value) => (value == state, state),
        Op::Write(value) => (true, Some(value)),
        Op::Cas(from, to) if state == Some(from) => (true, Some(to)),
        Op::Cas(..) => (!is_answered, state),
    }
}

impl Model for Register {
    type State = Option<u32>;
    type Op = ModelOp;
    type Metadata = u32;

    fn partition_operations(history: &[Operation<Self>]) -> Vec<Vec<Operation<Self>>> {
        let mut keys: Vec<Vec<Operation<Self>>> = Vec::new();
        for operation in history {
            let key = operation.metadata.unwrap_or_default() as usize;
            keys.resize_with(keys.len().max(key + 1), Vec::new);
            keys[key].push(operation.clone());
        }
        keys.retain(|key| !key.is_empty());
        keys
    }

    fn init() -> Option<u32> {
        None
    }

    fn step(state: &Option<u32>, op: &ModelOp) -> (bool, Option<u32>) {
        step(op, *state)
    }
}

impl Specification for Register {
    type State = Option<u32>;
    type Operation = ModelOp;

    fn init() -> Option<u32> {
        None
    }

    fn apply(op: &ModelOp, state: &Option<u32>) -> (bool, Option<u32>) {
        step(op, *state)
    }
}

/// Returns a function that checks registers with porcupine-rs.
pub fn porcupine(calls: &[Call]) -> impl FnOnce() -> Option<bool> + use<> {
    let operation = |call: &Call| Operation::<Register> {
        client_id: Some(call.process),
        call_time: call.invoked as i64,
        return_time: call.returned.map_or(i64::MAX, |at| at as i64),
        op: (call.op, call.returned.is_some()),
        metadata: Some(call.key),
    };
    let operations: Vec<_> = calls.iter().map(operation).collect();
    move || match porcupine_rs::check_operations_timeout(&operations, Duration::from_secs(3600)) {
        CheckResult::Ok => Some(true),
        CheckResult::Illegal => Some(false),
        CheckResult::Unknown => None,
    }
}

/// Returns a function that checks registers with todc-utils. That library has no keys, so each key
/// is checked in turn.
pub fn todc(calls: &[Call]) -> impl FnOnce() -> Option<bool> + use<> {
    let keys = calls.iter().map(|call| call.key + 1).max().unwrap_or(0);
    let mut actions: Vec<Vec<(usize, usize, Action<ModelOp>)>> = vec![Vec::new(); keys as usize];
    for call in calls {
        let (op, process) = ((call.op, call.returned.is_some()), call.process as usize);
        let returned = call.returned.unwrap_or(usize::MAX);
        let key = &mut actions[call.key as usize];
        key.push((call.invoked, process, Action::Call(op)));
        key.push((returned, process, Action::Response(op)));
    }
    let histories = actions
        .into_iter()
        .filter(|key| !key.is_empty())
        .map(|mut key| {
            key.sort_by_key(|action| action.0);
            let actions = key
                .into_iter()
                .map(|(_, process, action)| (process, action));
            History::from_actions(actions.collect())
        });
    let histories: Vec<_> = histories.collect();
    move || {
        let mut histories = histories.into_iter();
        Some(histories.all(WGLChecker::<Register>::is_linearizable))
    }
}

/// Returns a function that checks list-append transactions with adya.
pub fn adya(transactions: usize, seed: u64) -> impl FnOnce() -> Option<bool> {
    let (mut operations, mut names) = (Vec::new(), Interner::default());
    each_entry(transactions, seed, |entry| {
        let mut intern = |number: u32| names.intern(Scalar::Int(number.into()));
        let steps = entry.steps.iter().map(|step| match step {
            Step::Append(key, element) => Mop::Append {
                key: intern(*key),
                value: intern(*element),
            },
            Step::Read(key, list) => Mop::Read {
                key: intern(*key),
                value: match entry.completes {
                    true => ReadValue::List(list.iter().map(|element| intern(*element)).collect()),
                    false => ReadValue::Nil,
                },
            },
        });
        operations.push(Txn {
            index: operations.len() as u64,
            kind: if entry.completes {
                OpType::Ok
            } else {
                OpType::Invoke
            },
            process: Some(entry.process as i64),
            value: steps.collect(),
            time: Some(operations.len() as i64),
        });
    });
    let history = adya::History::from_ops(operations, names);
    move || verdict(&history)
}

/// Returns a function that reads list-append transactions from a file and checks them with adya.
pub fn adya_file(path: &str) -> Box<dyn FnOnce() -> Option<bool>> {
    let path = path.to_owned();
    Box::new(move || {
        let text = std::fs::read_to_string(path).ok()?;
        verdict(&adya::History::parse(&text).ok()?)
    })
}

fn verdict(history: &adya::History) -> Option<bool> {
    let report = adya::check(history, adya::Workload::ListAppend, &adya::Opts::default());
    match report.valid {
        adya::Valid::True => Some(true),
        adya::Valid::False => Some(false),
        adya::Valid::Unknown => None,
    }
}
