//! Tests of log storage and of the wire format of runs.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde::{Deserialize, Serialize};

use super::*;

const ORIGIN: Origin = Origin {
    node: 1,
    incarnation: 9,
};

/// An item with keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Keyed(Vec<u8>);

impl Item for Keyed {
    type Key = u8;

    fn keys(&self) -> Vec<u8> {
        self.0.clone()
    }
}

fn logs<T: Item>(items: impl IntoIterator<Item = T>) -> Logs<T> {
    let mut logs = Logs::new(3);
    for item in items {
        logs.push(ORIGIN, item);
    }
    logs
}

#[test]
fn item_is_dropped_once_all_its_keys_are_replaced() {
    let mut store = logs([Keyed(vec![1, 2]), Keyed(vec![1])]);
    assert_eq!(store.count(), 2, "key 2 still belongs to the first item");
    store.push(ORIGIN, Keyed(vec![2, 3]));
    assert_eq!(store.count(), 2, "the first item has lost both keys");
    store.push(ORIGIN, Keyed(vec![]));
    store.push(ORIGIN, Keyed(vec![]));
    assert_eq!(store.count(), 4, "items without keys are kept");
}

#[test]
fn item_that_lists_a_key_twice_is_dropped_when_the_key_is_replaced() {
    let mut store = logs([Keyed(vec![1, 1])]);
    assert_eq!(store.count(), 1);
    store.push(ORIGIN, Keyed(vec![1]));
    assert_eq!(store.count(), 1);
}

/// `Item::keys` must be called once per item. Calling it for each replaced key would take quadratic time.
#[test]
fn keys_of_an_item_are_listed_once() {
    thread_local!(static KEYS_CALLS: Cell<usize> = const { Cell::new(0) });

    #[derive(Clone, Serialize, Deserialize)]
    struct ManyKeys;

    impl Item for ManyKeys {
        type Key = u32;

        fn keys(&self) -> Vec<u32> {
            KEYS_CALLS.set(KEYS_CALLS.get() + 1);
            (0..1000).collect()
        }
    }

    assert_eq!(logs([ManyKeys, ManyKeys]).count(), 1);
    assert_eq!(KEYS_CALLS.get(), 2);
}

#[test]
fn version_identifies_an_earlier_state() {
    const OTHER: Origin = Origin { node: 2, ..ORIGIN };
    let mut store = logs([5_i64, 6]);
    store.push(OTHER, 7);
    store.push(ORIGIN, 8);
    assert_eq!(store.version(), 4);
    let at_version = [0, 1, 2, 2, 3];
    for (version, upto) in at_version.into_iter().enumerate() {
        assert_eq!(store.upto_at(ORIGIN, version as u64), upto);
    }
    assert_eq!(Vec::from_iter(store.changed_since(0)), [OTHER, ORIGIN]);
    assert_eq!(Vec::from_iter(store.changed_since(3)), [ORIGIN]);
    assert_eq!(store.changed_since(4).count(), 0);
}

#[test]
fn run_survives_serialization_and_omits_numbers_if_whole() {
    let whole = logs([5_i64, 6, 7]).run(ORIGIN, 0, 2).unwrap();
    let json = serde_json::to_string(&whole).unwrap();
    assert_eq!(json, r#"{"origin":[1,9],"after":0,"items":[5,6]}"#);
    assert_eq!(serde_json::from_str::<Run<i64>>(&json).unwrap(), whole);
    let sparse = logs([Keyed(vec![1]), Keyed(vec![1])])
        .run(ORIGIN, 0, 9)
        .unwrap();
    let json = serde_json::to_string(&sparse).unwrap();
    assert_eq!(
        json,
        r#"{"origin":[1,9],"after":0,"items":[[1]],"numbers":[[2],2]}"#
    );
    assert_eq!(serde_json::from_str::<Run<Keyed>>(&json).unwrap(), sparse);
}

#[test]
fn run_whose_numbers_do_not_fit_is_rejected() {
    for numbers in ["[[1,2],2]", "[[0],2]", "[[3],2]", "[[2],1]"] {
        let json = format!(r#"{{"origin":[1,9],"after":0,"items":[7],"numbers":{numbers}}}"#);
        assert!(serde_json::from_str::<Run<i64>>(&json).is_err(), "{json}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7319), failure_persistence: None, ..ProptestConfig::with_cases(128) })]

    /// Despite loss, duplication and reordering, the receiver gets a prefix of the log, with each item once.
    #[test]
    fn runs_in_any_order_yield_a_prefix(slices in prop::collection::vec((0..30_u64, 1..9_usize), 0..40)) {
        let full = logs(0..30_i64);
        let mut other = Logs::new(3);
        let mut new_items = Vec::new();
        for (after, limit) in slices {
            if let Some(run) = full.run(ORIGIN, after, limit) {
                other.learn(run, &mut new_items);
            }
        }
        let items: Vec<i64> = new_items.iter().map(|(_, item)| *item).collect();
        prop_assert_eq!(&items, &Vec::from_iter(0..items.len() as i64));
        prop_assert_eq!(other.upto(ORIGIN), items.len() as u64);
        if let Some(run) = full.run(ORIGIN, other.upto(ORIGIN), 100) {
            other.learn(run, &mut new_items);
        }
        prop_assert_eq!(new_items.len(), 30);
    }
}
