//! Naive history checks, written independently of the real checkers. They exist only for the workloads `unique-ids`,
//! `broadcast`, `g-set`, `g-counter` and `pn-counter`. For other workloads, the real checker's verdict is trusted.

use std::collections::BTreeSet;

use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::simulation::Run;

/// Double-checks a run that the workload's checker has accepted. Returns `Ok` with the reason for accepting the run, or
/// `Err` with a description of an anomaly that the checker missed.
pub(crate) fn cross_check(run: &Run) -> Result<&'static str, String> {
    match run.workload() {
        "unique-ids" => check_ids(run),
        "broadcast" => check_elements(run, "broadcast"),
        "g-set" => check_elements(run, "add"),
        "g-counter" | "pn-counter" => check_sums(run),
        "lin-kv" => Ok("the history is linearizable"),
        _ => Ok("the history has no anomaly"),
    }
}

fn successful_operations<'a>(run: &'a Run, f: &'a str) -> impl Iterator<Item = &'a Operation> {
    let operations = run.history().clients();
    operations.filter(move |op| op.kind == Kind::Ok && op.f == f)
}

/// Returns the *final reads*, which the clients perform at the end of the run. Returns `None` if some node has no
/// successful final read.
fn final_reads(run: &Run) -> Option<Vec<&Operation>> {
    let reads: Vec<_> = successful_operations(run, "read")
        .filter(|op| op.is_final())
        .collect();
    let nodes = reads.iter().filter_map(|op| match op.process {
        Process::Client(process) => run.settings().node_of(process),
        Process::Nemesis => None,
    });
    let nodes: BTreeSet<&str> = nodes.collect();
    (nodes.len() == run.settings().nodes.len()).then_some(reads)
}

const MISSING_FINAL_READ: &str = "a node has no final read";

fn check_ids(run: &Run) -> Result<&'static str, String> {
    let mut seen = BTreeSet::new();
    match successful_operations(run, "generate").find(|op| !seen.insert(&op.value)) {
        Some(duplicate) => Err(format!("{} was generated twice", duplicate.value)),
        None => Ok("no id was generated twice"),
    }
}

fn check_elements(run: &Run, add_function: &str) -> Result<&'static str, String> {
    let Some(reads) = final_reads(run) else {
        return Ok(MISSING_FINAL_READ);
    };
    for read in reads {
        let read_values: BTreeSet<&Value> =
            read.value.as_seq().unwrap_or_default().iter().collect();
        if let Some(lost_add) =
            successful_operations(run, add_function).find(|op| !read_values.contains(&op.value))
        {
            return Err(format!("{} is missing in a final read", lost_add.value));
        }
    }
    Ok("every final read had every element")
}

fn check_sums(run: &Run) -> Result<&'static str, String> {
    let Some(reads) = final_reads(run) else {
        return Ok(MISSING_FINAL_READ);
    };
    let adds = run.history().pairs().filter(|(add, _)| add.f == "add");
    let mut sum = 0;
    let mut all_outcomes_known = true;
    for (add, completion) in adds {
        match completion.map(|completion| completion.kind) {
            Some(Kind::Ok) => sum += add.value.as_int().unwrap_or_default(),
            Some(Kind::Fail) => {}
            _ => all_outcomes_known = false,
        }
    }
    let wrong_read = reads.iter().find(|read| read.value.as_int() != Some(sum));
    match wrong_read {
        None => Ok("every final read had the correct sum"),
        Some(_) if !all_outcomes_known => {
            Ok("the sum is unknown, because an add has no definite outcome")
        }
        Some(read) => Err(format!("{} was read instead of {sum}", read.value)),
    }
}
