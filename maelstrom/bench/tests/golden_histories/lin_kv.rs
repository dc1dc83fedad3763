//! Tests that Eddy's verdicts on recorded lin-kv histories match Maelstrom's for every key.

use eddy_bench::check::{Analysis, linearizable};
use eddy_bench::edn::Value;

use crate::recordings_of;

/// Returns the `:valid?` of each key, the overall `:valid?`, and the keys that failed.
fn verdicts(workload: &Value) -> (Vec<(Value, Value)>, Value, Vec<Value>) {
    let valid = |map: &Value| map.get("valid?").expect("a :valid?").clone();
    let results = workload
        .get("results")
        .and_then(Value::as_map)
        .expect("a map of :results");
    let keys = results
        .iter()
        .map(|(key, result)| {
            let linearizable = result.get("linearizable").expect("a :linearizable");
            assert_eq!(valid(linearizable), valid(result), "key {key}");
            (key.clone(), valid(result))
        })
        .collect();
    let failures = workload
        .get("failures")
        .and_then(Value::as_seq)
        .expect(":failures");
    (keys, valid(workload), failures.to_vec())
}

#[test]
fn every_key_of_every_run_gets_maelstroms_verdict() {
    let runs = recordings_of("lin-kv");
    assert!(runs.len() >= 9, "only {} runs", runs.len());
    for run in runs {
        let name = &run.name;
        let maelstrom = run.workload_results();
        let analysis = linearizable::check(&run.history);
        assert_eq!(verdicts(&analysis.to_edn()), verdicts(maelstrom), "{name}");
        let failed = maelstrom.get("valid?") == Some(&Value::Bool(false));
        assert_eq!(analysis.explanation().is_some(), failed, "{name}");
    }
}

/// Where Maelstrom names the first operation that cannot be linearized, Eddy must name the same operation.
#[test]
fn first_impossible_operation_matches_maelstroms() {
    for run in recordings_of("lin-kv") {
        let ours = linearizable::check(&run.history).to_edn();
        let first_failures = |workload: &Value| -> Vec<(Value, Option<Value>, Option<Value>)> {
            let results = workload
                .get("results")
                .and_then(Value::as_map)
                .expect(":results");
            results
                .iter()
                .map(|(key, result)| {
                    let linearizable = result.get("linearizable").expect("a :linearizable");
                    let field = |name| linearizable.get(name).cloned();
                    (key.clone(), field("op"), field("previous-ok"))
                })
                .collect()
        };
        let maelstrom = run.workload_results();
        assert_eq!(
            first_failures(&ours),
            first_failures(maelstrom),
            "{}",
            run.name
        );
    }
}
