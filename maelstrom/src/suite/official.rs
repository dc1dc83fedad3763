//! Recognises stored runs of the official tests.

use std::collections::BTreeMap;

use eddy_bench::store::RunRecord;

use super::Suite;
use crate::workload::Workloads;

/// The test of one of Fly.io's challenges.
#[derive(Clone, Debug)]
pub struct OfficialTest {
    /// The suite.
    pub suite: Suite,
    /// Its options.
    pub conditions: Conditions,
}

/// The options that make two runs the same test. The program, the seed and the names of the nodes do not matter.
#[derive(Clone, Debug, PartialEq)]
pub struct Conditions {
    node_count: usize,
    /// The rest of the options, with everything that does not matter reset.
    record: RunRecord,
}

impl Conditions {
    /// Returns the conditions of a run of Eddy or of Maelstrom, or `None` if the record does not describe
    /// the run fully, because it was steered, sampled or shrunk.
    pub fn of(record: &RunRecord) -> Option<Conditions> {
        let words = shlex::split(record.command.as_deref().unwrap_or_default())?;
        let mut options = words.iter().take_while(|word| *word != "--");
        if options.any(|word| {
            ["--schedule", "--from", "--swarm", "--shrunk"]
                .contains(&word.split('=').next().unwrap_or_default())
        }) {
            return None;
        }
        let mut faults = record.faults.clone();
        faults.sort();
        Some(Conditions {
            node_count: record.nodes.len(),
            record: RunRecord {
                workload: record.workload.clone(),
                concurrency: record.concurrency,
                rate: record.rate,
                time_limit_s: record.time_limit_s,
                latency_ms: record.latency_ms,
                latency_dist: record
                    .latency_dist
                    .clone()
                    .filter(|name| name != "constant"),
                fault_interval_s: record.fault_interval_s,
                faults,
                availability: record.availability.clone(),
                options: applicable_options(record),
                ..RunRecord::default()
            },
        })
    }
}

/// Returns the options of a run's workload. Maelstrom records those of all workloads, and omits some defaults.
pub fn applicable_options(record: &RunRecord) -> BTreeMap<String, String> {
    let Ok(workload) = Workloads::default().find(&record.workload) else {
        return record.options.clone();
    };
    record
        .settings(&*workload)
        .options
        .iter()
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}
