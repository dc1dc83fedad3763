//! Property tests of the checkers.

use eddy_checkers::notation::operation;
use proptest::prelude::*;
use proptest::string::string_regex;
use test_support::seeds::property_cases;

use super::{CheckerError, Verdict, check};
use crate::edn::Value;
use crate::history::{History, Kind, Process};
use crate::run::workload::{Settings, built_in};

/// Generates arbitrary values that a node might return.
fn values() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Nil),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        (-3..4i64).prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        string_regex("[a-c]{0,2}").unwrap().prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        let pairs = prop::collection::btree_map(inner.clone(), inner.clone(), 0..3);
        prop_oneof![
            prop::collection::vec(inner, 0..4).prop_map(|items| Value::Vector(items.into())),
            pairs.prop_map(|pairs| Value::Map(pairs.into_iter().collect())),
        ]
    })
}

/// Generates histories with arbitrary values and outcomes. Each process has at most one pending operation.
fn histories() -> impl Strategy<Value = History> {
    let f = prop::sample::select(vec!["add", "broadcast", "read", "echo", "generate"]);
    let completion_kind = prop::sample::select(vec![Kind::Ok, Kind::Ok, Kind::Fail, Kind::Info]);
    let entry = (0..3u64, completion_kind, f, values(), any::<bool>());
    prop::collection::vec(entry, 0..40).prop_map(|entries| {
        let mut history = History::default();
        let mut pending = [None; 3];
        for (process, completion_kind, f, value, is_final) in entries {
            let mut op = operation("0 invoke read nil");
            let (kind, f) = match pending[process as usize].take() {
                Some(f) => (completion_kind, f),
                None => {
                    pending[process as usize] = Some(f);
                    (Kind::Invoke, f)
                }
            };
            op.process = Process::Client(process);
            op.kind = kind;
            op.f = f.into();
            op.value = value;
            op.extra = vec![("final?".into(), is_final.into())];
            history.push(op);
        }
        history
    })
}

proptest! {
    #![proptest_config(property_cases(512))]
    #[test]
    fn checkers_do_not_panic_on_arbitrary_histories(history in histories()) {
        // `histories` generates no Kafka operations and no transactions. Those workloads have their own property tests.
        let workload_names = ["broadcast", "echo", "g-counter", "g-set", "unique-ids"];
        for workload in built_in().iter().filter(|workload| workload_names.contains(&workload.name())) {
            let settings = Settings::with_unknown_nodes(&**workload);
            let results = check(&history, &**workload, &settings, None);
            // `check` catches a checker's panic, and reports it as a `CheckerError`.
            let has_panicked = results.workload_as::<CheckerError>().is_some();
            prop_assert!(!has_panicked, "{workload:?}: {results}");
            // The results have an explanation if and only if the verdict is invalid or unknown.
            let is_valid = results.verdict() == Verdict::Valid;
            prop_assert_eq!(is_valid, results.explanation().is_none());
        }
    }
}
