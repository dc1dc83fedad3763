//! Tests how logs are stored and serialized.

use std::cell::Cell;

use proptest::prelude::*;
use serde::{Deserialize, Serialize};
use test_support::seeds::property_cases;

use super::*;

const ORIGIN: Origin = Origin {
    node: 1,
    incarnation: 9,
};

/// A test value that is just a list of keys. A value's key is *superseded* when a later value has the same key. A log
/// drops a value once all of the value's keys are superseded.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct KeyedValue(Vec<u8>);

impl Item for KeyedValue {
    type Key = u8;

    fn keys(&self) -> Vec<u8> {
        self.0.clone()
    }
}

fn logs_with<T: Item>(values: impl IntoIterator<Item = T>) -> Logs<T> {
    let mut logs = Logs::new();
    for value in values {
        logs.push(ORIGIN, value);
    }
    logs
}

#[test]
fn value_is_dropped_once_all_keys_are_superseded() {
    let mut logs = logs_with([KeyedValue(vec![1, 2]), KeyedValue(vec![1])]);
    assert_eq!(
        logs.value_count(),
        2,
        "key 2 still belongs to the first value"
    );
    logs.push(ORIGIN, KeyedValue(vec![2, 3]));
    assert_eq!(logs.value_count(), 2, "the first value has lost both keys");
    logs.push(ORIGIN, KeyedValue(vec![]));
    logs.push(ORIGIN, KeyedValue(vec![]));
    assert_eq!(logs.value_count(), 4, "values without keys are kept");
}

#[test]
fn value_with_duplicate_key_is_dropped_when_superseded() {
    let mut logs = logs_with([KeyedValue(vec![1, 1])]);
    assert_eq!(logs.value_count(), 1);
    logs.push(ORIGIN, KeyedValue(vec![1]));
    assert_eq!(logs.value_count(), 1);
}

/// `Item::keys` must be called only once per value. Calling it again for each superseded key would take quadratic time.
#[test]
fn value_keys_are_computed_once() {
    thread_local!(static CALL_COUNT: Cell<usize> = const { Cell::new(0) });

    #[derive(Clone, Serialize, Deserialize)]
    struct ManyKeys;

    impl Item for ManyKeys {
        type Key = u32;

        fn keys(&self) -> Vec<u32> {
            CALL_COUNT.set(CALL_COUNT.get() + 1);
            (0..1000).collect()
        }
    }

    assert_eq!(logs_with([ManyKeys, ManyKeys]).value_count(), 1);
    assert_eq!(CALL_COUNT.get(), 2);
}

/// `Logs` has a single version number, which counts the pushes to all of its logs.
#[test]
fn version_identifies_an_earlier_state() {
    const OTHER_ORIGIN: Origin = Origin { node: 2, ..ORIGIN };
    let mut logs = logs_with([5_i64, 6]);
    logs.push(OTHER_ORIGIN, 7);
    logs.push(ORIGIN, 8);
    assert_eq!(logs.version(), 4);
    // The highest value number in the log of `ORIGIN`, at versions 0 to 4.
    let upto_by_version = [0, 1, 2, 2, 3];
    for (version, upto) in upto_by_version.into_iter().enumerate() {
        assert_eq!(logs.highest_value_number_at(ORIGIN, version as u64), upto);
    }
    assert_eq!(
        Vec::from_iter(logs.starts_since(0).map(|(origin, _)| origin)),
        [OTHER_ORIGIN, ORIGIN]
    );
    assert_eq!(Vec::from_iter(logs.starts_since(3)), [(ORIGIN, 2)]);
    assert_eq!(logs.starts_since(4).count(), 0);
}

/// A run's JSON has a `numbers` field only if the run skips a value number. That field is a pair: the list of value
/// numbers, followed by `upto`.
#[test]
fn json_of_a_run_lists_value_numbers_only_if_there_are_gaps() {
    let contiguous = logs_with([5_i64, 6, 7]).read_run(ORIGIN, 0, 2).unwrap();
    let json = serde_json::to_string(&contiguous).unwrap();
    assert_eq!(json, r#"[1,9,0,[5,6],{"log_end":3}]"#);
    assert_eq!(serde_json::from_str::<Run<i64>>(&json).unwrap(), contiguous);
    // Item 2 supersedes value 1, so this run skips number 1.
    let sparse = logs_with([KeyedValue(vec![1]), KeyedValue(vec![1])])
        .read_run(ORIGIN, 0, 9)
        .unwrap();
    let json = serde_json::to_string(&sparse).unwrap();
    assert_eq!(json, r#"[1,9,0,[[1]],{"numbers":[[2],2]}]"#);
    assert_eq!(
        serde_json::from_str::<Run<KeyedValue>>(&json).unwrap(),
        sparse
    );
}

#[test]
fn run_with_invalid_value_numbers_is_rejected() {
    for numbers in ["[[1,2],2]", "[[0],2]", "[[3],2]", "[[2],1]"] {
        let json = format!(r#"[1,9,0,[7],{{"numbers":{numbers}}}]"#);
        assert!(serde_json::from_str::<Run<i64>>(&json).is_err(), "{json}");
    }
}

proptest! {
    #![proptest_config(property_cases(128))]

    /// Even if runs are lost, duplicated or reordered, the receiver gets a prefix of the log, and gets each value only
    /// once. Each element of `deliveries` holds the `after` and `limit` arguments for one delivered run.
    #[test]
    fn reordered_runs_yield_a_log_prefix(deliveries in prop::collection::vec((0..30_u64, 1..9_usize), 0..40)) {
        let sender_logs = logs_with(0..30_i64);
        let mut receiver_logs = Logs::new();
        let mut new_values = Vec::new();
        for (after, limit) in deliveries {
            if let Some(run) = sender_logs.read_run(ORIGIN, after, limit) {
                receiver_logs.merge_run(run, &mut new_values);
            }
        }
        let values: Vec<i64> = new_values.iter().map(|(_, value)| *value).collect();
        prop_assert_eq!(&values, &Vec::from_iter(0..values.len() as i64));
        prop_assert_eq!(receiver_logs.highest_value_number(ORIGIN), values.len() as u64);
        if let Some(run) = sender_logs.read_run(ORIGIN, receiver_logs.highest_value_number(ORIGIN), 100) {
            receiver_logs.merge_run(run, &mut new_values);
        }
        prop_assert_eq!(new_values.len(), 30);
    }
}
