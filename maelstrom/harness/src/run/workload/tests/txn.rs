//! Tests of the workloads `txn-list-append` and `txn-rw-register`.

use std::collections::BTreeSet;

use super::*;

/// Runs `workload` for 10 seconds and returns the transactions that it generated. Each transaction is a list of
/// micro-operations of the form `(function, key, value)`.
fn transactions(workload: &dyn Workload) -> Vec<Vec<(String, i64, Value)>> {
    // Use 1 node, 4 client threads and 1,000 operations per second.
    let history = run(workload, settings(1, 4, 1000.0), 10, reply_ok);
    let parse_micro_op = |micro_op: &Value| match micro_op.as_seq() {
        Some([f, key, value]) => (
            f.as_keyword().expect("a keyword").to_owned(),
            key.as_int().expect("an integer"),
            value.clone(),
        ),
        _ => panic!("not a micro-operation: {micro_op}"),
    };
    invocations(&history)
        .map(|op| {
            assert_eq!(op.f, "txn");
            op.value
                .as_seq()
                .expect("a list")
                .iter()
                .map(parse_micro_op)
                .collect()
        })
        .collect()
}

#[test]
fn transaction_length_is_uniform_from_1_to_4() {
    let transactions = transactions(&TxnListAppend);
    for length in 1..=4 {
        let count = transactions
            .iter()
            .filter(|txn| txn.len() == length)
            .count();
        assert_fraction(count, transactions.len(), 0.25);
    }
    assert!(transactions.iter().all(|txn| (1..=4).contains(&txn.len())));
}

#[test]
fn values_written_to_a_key_count_up_from_1_to_at_most_16() {
    let workloads: [(&dyn Workload, &str); 2] = [(&TxnListAppend, "append"), (&TxnRwRegister, "w")];
    for (workload, write_function) in workloads {
        let mut last_values = BTreeMap::<i64, i64>::new();
        let mut seen_keys = BTreeSet::new();
        for (f, key, value) in transactions(workload).into_iter().flatten() {
            seen_keys.insert(key);
            if f == "r" {
                assert!(value.is_nil());
                continue;
            }
            assert_eq!(f, write_function);
            let last_value = last_values
                .insert(key, value.as_int().expect("an integer"))
                .unwrap_or(0);
            assert_eq!(last_values[&key], last_value + 1);
        }
        assert_eq!(last_values.values().max(), Some(&16));
        // A key is retired after its 16th write. A key with fewer writes must therefore still be in use, and at most 10
        // keys are in use at a time.
        let keys_below_limit = last_values
            .values()
            .filter(|&&last_value| last_value < 16)
            .count();
        assert!(
            keys_below_limit <= 10,
            "{keys_below_limit} keys were retired early"
        );
        assert!(
            seen_keys.len() > 100,
            "only {} keys were used",
            seen_keys.len()
        );
    }
}

#[test]
fn client_converts_between_edn_and_json() {
    let mut client = TxnListAppend.client(&settings(1, 1, 1.0));
    let micro_op = |f: &str, value| Value::Vector([Value::keyword(f), 9.into(), value].into());
    let txn = Value::Vector([micro_op("r", Value::Nil), micro_op("append", 3.into())].into());
    let invocation = Invocation::new("txn", txn);
    assert_eq!(invocation.value.to_string(), "[[:r 9 nil] [:append 9 3]]");
    match client.invoke(&invocation) {
        Step::Call(body) => {
            let txn = json!([["r", 9, null], ["append", 9, 3]]);
            assert_eq!(body, json!({ "type": "txn", "txn": txn }));
        }
        other => panic!("expected a call, not {other:?}"),
    }
    let txn = json!([["r", 9, [1, 2]], ["append", 9, 3]]);
    let reply = json!({ "type": "txn_ok", "txn": txn, "in_reply_to": 1 });
    match client.reply(&invocation, &reply) {
        Ok(Step::Ok(value)) => assert_eq!(value.to_string(), "[[:r 9 [1 2]] [:append 9 3]]"),
        other => panic!("expected a completion, not {other:?}"),
    }
}
