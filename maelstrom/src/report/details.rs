//! Writes the workload-specific output files: per-key histories and full anomaly descriptions.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use crate::check::txn::TxnAnalysis;
use crate::check::{Results, Verdict};
use crate::edn::Value;
use crate::history::{History, Operation};

/// The maximum number of keys for which files are written. If there are more keys, the keys that failed the check have
/// priority.
const MAX_KEYS: usize = 500;

/// Writes the files into `directory`, using Jepsen's directory names.
///
/// If the checker reports results per key, each key gets `history.edn` and `results.edn` in `independent/<key>/`. Each
/// kind of transactional anomaly gets a description in `elle/<anomaly>.txt`.
pub(super) fn write(directory: &Path, history: &History, results: &Results) -> Result<()> {
    if let Some(analysis) = results.workload_as::<TxnAnalysis>() {
        for (anomaly, text) in analysis.descriptions() {
            write_file(&directory.join("elle"), &format!("{anomaly}.txt"), &text)?;
        }
    }
    let workload_results = results.workload().to_edn();
    let Some(results_by_key) = workload_results.get("results").and_then(Value::as_map) else {
        return Ok(());
    };
    let mut results_by_key: Vec<(&Value, &Value)> = results_by_key.iter().collect();
    // Move the keys that passed the check to the end, so that `truncate` drops them first.
    results_by_key
        .sort_by_key(|(_, key_results)| Verdict::of_results(key_results) == Verdict::Valid);
    results_by_key.truncate(MAX_KEYS);
    let operations = group_by_key(history);
    for (key, key_results) in results_by_key {
        let directory = directory.join("independent").join(file_name(key));
        write_file(&directory, "results.edn", &format!("{key_results:#}\n"))?;
        let history = history_for_key(key, &operations);
        let lines = history.iter().map(|op| op.edn_line() + "\n");
        write_file(&directory, "history.edn", &lines.collect::<String>())?;
    }
    Ok(())
}

fn write_file(directory: &Path, name: &str, text: &str) -> Result<()> {
    let path = directory.join(name);
    let result = fs::create_dir_all(directory).and_then(|()| fs::write(&path, text));
    result.with_context(|| format!("{}", path.display()))
}

/// A history's operations, grouped by key. Nemesis operations (faults) have no key, so they are grouped under `None`.
type OperationsByKey<'a> = BTreeMap<Option<&'a Value>, Vec<&'a Operation>>;

fn group_by_key(history: &History) -> OperationsByKey<'_> {
    let mut groups = OperationsByKey::new();
    for op in history.iter() {
        if !op.is_client() {
            groups.entry(None).or_default().push(op);
        } else if let Some([key, _]) = op.value.as_seq() {
            groups.entry(Some(key)).or_default().push(op);
        }
    }
    groups
}

/// Returns the operations on one key, interleaved with the nemesis operations. Each client operation's `[key value]`
/// pair is replaced with just the value.
fn history_for_key(key: &Value, operations: &OperationsByKey<'_>) -> Vec<Operation> {
    let key_and_nemesis_operations = [Some(key), None]
        .into_iter()
        .filter_map(|key| operations.get(&key))
        .flatten();
    let stripped_operations = key_and_nemesis_operations.map(|&op| match op.value.as_seq() {
        Some([_, value]) if op.is_client() => Operation {
            value: value.clone(),
            ..op.clone()
        },
        _ => op.clone(),
    });
    let mut history: Vec<Operation> = stripped_operations.collect();
    history.sort_by_key(|op| op.index);
    history
}

/// Converts a key to a safe file name.
fn file_name(key: &Value) -> String {
    let is_special = |c: char| !c.is_alphanumeric() && c != '-';
    let name = key.to_string().replace(is_special, "_");
    name.chars().take(64).collect()
}
