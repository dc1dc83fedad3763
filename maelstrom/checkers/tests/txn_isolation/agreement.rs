//! Checks small random histories with both Eddy and the `adya` crate, and compares the verdicts. `adya` is an
//! independent checker that works like Jepsen's Elle.

use adya::{Opts, Valid, Workload};
use eddy_checkers::check::{Analysis, Verdict};
use eddy_checkers::history::History;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use test_support::seeds::{has_default_seeds, seeds};

use crate::check;
use crate::database::{DataType, Isolation, MicroOp, run};

/// The consistency models that both checkers support.
const MODELS: [&str; 20] = [
    "read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "cursor-stability",
    "consistent-view",
    "repeatable-read",
    "read-atomic",
    "update-atomic",
    "parallel-snapshot-isolation",
    "prefix",
    "snapshot-isolation",
    "serializable",
    "strong-session-read-uncommitted",
    "strong-session-read-committed",
    "strong-session-snapshot-isolation",
    "strong-session-serializable",
    "strong-read-uncommitted",
    "strong-read-committed",
    "strong-snapshot-isolation",
    "strict-serializable",
];

/// Converts a history to adya's input format.
fn to_json_lines(history: &History) -> String {
    let lines = history.iter().map(|operation| {
        let line = json!({
            "index": operation.index,
            "type": operation.kind.name(),
            "process": operation.process.to_string().parse::<u64>().ok(),
            "f": "txn",
            "value": operation.value.to_plain_json(),
        });
        format!("{line}\n")
    });
    lines.collect()
}

/// Returns adya's verdict.
///
/// If a transaction reads a register and then writes it, Maelstrom and Eddy assume that the new version directly
/// follows the version that was read. The option `wfr_keys` (writes follow reads) makes adya assume the same.
fn adya_verdict(history: &adya::History, data_type: DataType, model: &str) -> Verdict {
    let options = Opts {
        models: vec![model.to_owned()],
        wfr_keys: true,
        ..Opts::default()
    };
    let workload = match data_type {
        DataType::Lists => Workload::ListAppend,
        DataType::Registers => Workload::RwRegister,
    };
    match adya::check(history, workload, &options).valid {
        Valid::True => Verdict::Valid,
        Valid::False => Verdict::Invalid,
        Valid::Unknown => Verdict::Unknown,
    }
}

#[test]
fn verdicts_on_small_histories_match_adya() {
    const ISOLATIONS: [Isolation; 5] = [
        Isolation::Serial,
        Isolation::Stale,
        Isolation::Snapshot,
        Isolation::ReadCommitted,
        Isolation::Unisolated,
    ];
    let mut verdict_counts = [0; 3];
    let mut differences = Vec::new();
    for seed in seeds(2_000) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // A micro-operation is a pair `(is_read, key)`.
        let mut random_micro_op = || (rng.random_bool(0.5), rng.random_range(0..3));
        let txns: Vec<Vec<MicroOp>> = (0..4 + seed % 7)
            .map(|i| (0..1 + (seed + i) % 4).map(|_| random_micro_op()).collect())
            .collect();
        // The schedule interleaves the transactions. Each byte selects the client that takes the next step.
        let schedule: Vec<u8> = (0..120).map(|_| rng.random()).collect();
        let isolation = ISOLATIONS[seed as usize % ISOLATIONS.len()];
        let data_type =
            [DataType::Lists, DataType::Registers][seed as usize / ISOLATIONS.len() % 2];
        let history = run(isolation, data_type, &txns, &schedule);
        let text = to_json_lines(&history);
        let adya_history = adya::History::from_json(&text).expect("adya can parse the history");
        // Check only every fourth model. The starting point varies with the seed.
        for model in MODELS.iter().skip(seed as usize / 10 % 4).step_by(4) {
            let analysis = check(data_type, &history, model);
            let eddy_verdict = analysis.verdict();
            let expected_verdict = adya_verdict(&adya_history, data_type, model);
            verdict_counts[eddy_verdict as usize] += 1;
            if eddy_verdict != expected_verdict {
                let anomalies = analysis.anomalies();
                differences.push(format!(
                    "seed {seed}, {isolation:?}, {data_type:?}, {model}: {eddy_verdict:?} here with {anomalies:?}, {expected_verdict:?} there\n{text}"
                ));
            }
        }
    }
    assert!(
        differences.is_empty(),
        "{} differences, such as\n{}",
        differences.len(),
        differences[..differences.len().min(3)].join("\n")
    );
    if has_default_seeds() {
        let [valid, _, invalid] = verdict_counts;
        assert!(
            valid > 2_000 && invalid > 2_000,
            "too few valid or invalid histories: {verdict_counts:?}"
        );
    }
}
