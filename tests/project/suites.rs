//! Reads `suites.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The challenges that Maelstrom can test.
pub(crate) const MAELSTROM_WORKLOADS: [&str; 10] = [
    "echo",
    "unique-ids",
    "broadcast",
    "g-counter",
    "kafka",
    "txn-rw-register",
    "g-set",
    "pn-counter",
    "lin-kv",
    "txn-list-append",
];

#[derive(Clone, Deserialize)]
pub(crate) struct Suite {
    pub name: String,
    pub challenge: Option<String>,
    pub bin: String,
    pub args: Option<String>,
    pub options: String,
    #[serde(default)]
    pub fly: BTreeMap<String, f64>,
}

pub(crate) fn suites() -> Vec<Suite> {
    let text = include_str!("../../maelstrom/suites.toml");
    let mut file: BTreeMap<String, Vec<Suite>> = toml::from_str(text).unwrap();
    file.remove("suite").unwrap()
}

/// Returns Fly.io's parts of a challenge. If there are none, returns the suites that Maelstrom can run.
pub(crate) fn lesson_suites(challenge: &str) -> Vec<Suite> {
    let mut suites = suites();
    suites.retain(|suite| suite.bin == challenge && runs_on_maelstrom(&suite.options));
    if suites.iter().any(|suite| suite.challenge.is_some()) {
        suites.retain(|suite| suite.challenge.is_some());
    }
    suites
}

/// Returns whether Maelstrom has the workload and the faults that `options` name.
pub(crate) fn runs_on_maelstrom(options: &str) -> bool {
    let words: Vec<&str> = options.split_whitespace().collect();
    words.windows(2).all(|pair| match pair {
        ["-w", workload] => MAELSTROM_WORKLOADS.contains(workload),
        ["--nemesis", faults] => *faults == "partition",
        ["--schedule" | "--crashes", _] => false,
        _ => true,
    })
}
