//! Compares Eddy's verdicts on small random histories with those of the `adya` crate, an independent checker that uses
//! Elle's method.

use adya::{Opts, Valid, Workload};
use eddy_judge::check::{Analysis, Verdict};
use eddy_judge::history::History;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::check;
use crate::database::{Data, Isolation, Step, run};

/// The models that both checkers support.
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
fn as_json_lines(history: &History) -> String {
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

/// Returns adya's verdict. If a transaction reads a register and then writes it, Maelstrom and Eddy assume that the
/// write directly follows the version that was read. `wfr_keys` makes adya assume the same.
fn verdict_of_adya(history: &adya::History, data: Data, model: &str) -> Verdict {
    let options = Opts {
        models: vec![model.to_owned()],
        wfr_keys: true,
        ..Opts::default()
    };
    let workload = match data {
        Data::Lists => Workload::ListAppend,
        Data::Registers => Workload::RwRegister,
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
    let mut verdicts = [0; 3];
    let mut differences = Vec::new();
    for seed in 0..2_000 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut step = || (rng.random_bool(0.5), rng.random_range(0..3));
        let txns: Vec<Vec<Step>> = (0..4 + seed % 7)
            .map(|i| (0..1 + (seed + i) % 4).map(|_| step()).collect())
            .collect();
        let schedule: Vec<u8> = (0..120).map(|_| rng.random()).collect();
        let isolation = ISOLATIONS[seed as usize % ISOLATIONS.len()];
        let data = [Data::Lists, Data::Registers][seed as usize / ISOLATIONS.len() % 2];
        let history = run(isolation, data, &txns, &schedule);
        let text = as_json_lines(&history);
        let other = adya::History::from_json(&text).expect("a history that adya reads");
        // Check a quarter of the models, rotating with the seed.
        for model in MODELS.iter().skip(seed as usize / 10 % 4).step_by(4) {
            let analysis = check(data, &history, model);
            let (ours, theirs) = (analysis.verdict(), verdict_of_adya(&other, data, model));
            verdicts[ours as usize] += 1;
            if ours != theirs {
                let found = analysis.anomalies();
                differences.push(format!(
                    "seed {seed}, {isolation:?}, {data:?}, {model}: {ours:?} here with {found:?}, {theirs:?} there\n{text}"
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
    let [valid, _, invalid] = verdicts;
    assert!(
        valid > 2_000 && invalid > 2_000,
        "a one-sided sample: {verdicts:?}"
    );
}
