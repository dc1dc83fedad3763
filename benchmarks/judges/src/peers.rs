//! Runs the third-party checkers that the benchmark compares with Eddy's checker: porcupine-rs and todc-utils for
//! registers, and adya for transactions. Each check returns `Some(true)` for a valid history, `Some(false)` for an
//! invalid history, and `None` if the verdict is unknown.

use std::time::Duration;

use adya::history::{Interner, Mop, Op as Txn, OpType, ReadValue, Scalar};
use porcupine_rs::{CheckResult, Model, Operation};
use todc_utils::linearizability::WGLChecker;
use todc_utils::linearizability::history::{Action, History};
use todc_utils::specifications::Specification;

use crate::registers::{Call, Op};
use crate::transactions::{MicroOp, for_each_entry};

/// The register model for both linearizability checkers.
///
/// A call without a response might not have taken effect. The model needs no special rule for this case. A checker can
/// linearize such a call last, where no other call observes its effect.
#[derive(Clone, Debug)]
struct Register;

/// An operation, paired with a flag that is true if the operation got a response.
type ModelOp = (Op, bool);

/// Applies an operation to a register. Returns whether the operation is legal, and the new state.
fn apply_op(&(op, is_answered): &ModelOp, state: Option<u32>) -> (bool, Option<u32>) {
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
        let mut partitions: Vec<Vec<Operation<Self>>> = Vec::new();
        for operation in history {
            let key = operation.metadata.unwrap_or_default() as usize;
            partitions.resize_with(partitions.len().max(key + 1), Vec::new);
            partitions[key].push(operation.clone());
        }
        partitions.retain(|partition| !partition.is_empty());
        partitions
    }

    fn init() -> Option<u32> {
        None
    }

    fn step(state: &Option<u32>, op: &ModelOp) -> (bool, Option<u32>) {
        apply_op(op, *state)
    }
}

impl Specification for Register {
    type State = Option<u32>;
    type Operation = ModelOp;

    fn init() -> Option<u32> {
        None
    }

    fn apply(op: &ModelOp, state: &Option<u32>) -> (bool, Option<u32>) {
        apply_op(op, *state)
    }
}

/// Returns a function that checks registers with porcupine-rs.
pub fn porcupine_checker(calls: &[Call]) -> impl FnOnce() -> Option<bool> + use<> {
    let to_operation = |call: &Call| Operation::<Register> {
        client_id: Some(call.process),
        call_time: call.invoked_at as i64,
        return_time: call.returned_at.map_or(i64::MAX, |time| time as i64),
        op: (call.op, call.returned_at.is_some()),
        metadata: Some(call.key),
    };
    let operations: Vec<_> = calls.iter().map(to_operation).collect();
    move || match porcupine_rs::check_operations_timeout(&operations, Duration::from_hours(1)) {
        CheckResult::Ok => Some(true),
        CheckResult::Illegal => Some(false),
        CheckResult::Unknown => None,
    }
}

/// Returns a function that checks registers with todc-utils. That library does not partition a history by key, so the
/// function passes it a separate history for each key.
pub fn todc_checker(calls: &[Call]) -> impl FnOnce() -> Option<bool> + use<> {
    let key_count = calls.iter().map(|call| call.key + 1).max().unwrap_or(0);
    let mut actions: Vec<Vec<(usize, usize, Action<ModelOp>)>> =
        vec![Vec::new(); key_count as usize];
    for call in calls {
        let op = (call.op, call.returned_at.is_some());
        let process = call.process as usize;
        let returned_at = call.returned_at.unwrap_or(usize::MAX);
        let key_actions = &mut actions[call.key as usize];
        key_actions.push((call.invoked_at, process, Action::Call(op)));
        key_actions.push((returned_at, process, Action::Response(op)));
    }
    let histories = actions
        .into_iter()
        .filter(|key_actions| !key_actions.is_empty())
        .map(|mut key_actions| {
            key_actions.sort_by_key(|action| action.0);
            let actions = key_actions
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

/// Generates `txn_count` list-append transactions from `seed`, and returns a function that checks them with adya.
pub fn adya_checker(txn_count: usize, seed: u64) -> impl FnOnce() -> Option<bool> {
    let mut operations = Vec::new();
    let mut interner = Interner::default();
    for_each_entry(txn_count, seed, |entry| {
        let mut intern = |number: u32| interner.intern(Scalar::Int(number.into()));
        let micro_ops = entry.micro_ops.iter().map(|micro_op| match micro_op {
            MicroOp::Append(key, element) => Mop::Append {
                key: intern(*key),
                value: intern(*element),
            },
            MicroOp::Read(key, list) => Mop::Read {
                key: intern(*key),
                value: if entry.is_completion {
                    ReadValue::List(list.iter().map(|element| intern(*element)).collect())
                } else {
                    ReadValue::Nil
                },
            },
        });
        operations.push(Txn {
            index: operations.len() as u64,
            kind: if entry.is_completion {
                OpType::Ok
            } else {
                OpType::Invoke
            },
            process: Some(entry.process as i64),
            value: micro_ops.collect(),
            time: Some(operations.len() as i64),
        });
    });
    let history = adya::History::from_ops(operations, interner);
    move || is_valid(&history)
}

/// Returns a function that reads list-append transactions from a file and checks them with adya.
pub fn adya_file_checker(path: &str) -> Box<dyn FnOnce() -> Option<bool>> {
    let path = path.to_owned();
    Box::new(move || {
        let text = std::fs::read_to_string(path).ok()?;
        is_valid(&adya::History::parse(&text).ok()?)
    })
}

fn is_valid(history: &adya::History) -> Option<bool> {
    let report = adya::check(history, adya::Workload::ListAppend, &adya::Opts::default());
    match report.valid {
        adya::Valid::True => Some(true),
        adya::Valid::False => Some(false),
        adya::Valid::Unknown => None,
    }
}
