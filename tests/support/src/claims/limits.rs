//! The limits that the solutions state, in their `DESIGN.md` or at the top of their `simple.rs`.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::check::Finding;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::net::{Distribution, Latency};
use eddy_harness::simulation::{Run, ms, secs};

/// How long a solution may take to serve after its start or a change of the partition. This is stricter than the bounds
/// in `docs/guarantees.md`.
const RECOVERY_TIME: Duration = secs(5);

/// The anomaly that a checker reports if too few operations succeeded to check anything.
const NOTHING_TO_CHECK: &str = "empty-transaction-graph";

/// The conditions under which a solution has to serve requests.
pub struct Limits {
    /// The highest supported latency, which few messages may exceed.
    pub max_latency: Duration,
    /// The one anomaly that a higher latency may cause.
    pub anomaly_if_slow: Option<&'static str>,
    /// The number of nodes that may be cut off from the others.
    pub max_cut_off: usize,
}

impl Limits {
    /// Returns the limits of a solution that needs a quorum of its `nodes`, and a latency of at most 100 ms.
    pub fn of_quorum(nodes: usize) -> Self {
        Self {
            max_latency: ms(100),
            anomaly_if_slow: None,
            max_cut_off: (nodes - 1) / 2,
        }
    }

    /// Returns whether the limits explain why a run is not valid.
    ///
    /// A run without an anomaly is still invalid if some kind of operation never succeeds. That is not the solution's
    /// fault if it served most of the requests that it had to serve, of which there may be none.
    pub(super) fn explain(&self, latency: Latency, run: &Run) -> bool {
        let is_slow = high_latency(latency) > self.max_latency;
        let is_allowed = |finding: &Finding| {
            finding.anomaly == NOTHING_TO_CHECK
                || is_slow && Some(&*finding.anomaly) == self.anomaly_if_slow
        };
        let findings = run.results().workload().findings();
        let has_only_allowed_findings = !findings.is_empty() && findings.iter().all(is_allowed);
        if run.failure().is_some()
            || run.results().has_workload_anomaly() && !has_only_allowed_findings
        {
            return false;
        }
        let due = self.due_completions(run);
        let unserved = due.iter().filter(|completion| is_unserved(completion));
        is_slow || 2 * unserved.count() <= due.len()
    }

    /// Returns the completions of the requests that the solution had to serve. Their node was connected to enough
    /// others from [`RECOVERY_TIME`] before the invocation until the completion.
    fn due_completions<'a>(&self, run: &'a Run) -> Vec<&'a Operation> {
        let nodes = &run.settings().nodes;
        let mut serving_nodes = nodes.clone();
        let mut due_at = RECOVERY_TIME;
        let mut completions = Vec::new();
        for operation in run.history().iter() {
            match operation.process {
                Process::Nemesis => {
                    let mut side = largest_side(nodes, operation);
                    if nodes.len() - side.len() > self.max_cut_off {
                        side.clear();
                    }
                    serving_nodes = side;
                    due_at = operation.time + RECOVERY_TIME;
                }
                Process::Client(process) if operation.kind != Kind::Invoke => {
                    let node = &nodes[process as usize % nodes.len()];
                    let invocation = run.history().invocation(operation);
                    let is_due = invocation.is_some_and(|invocation| invocation.time >= due_at);
                    if is_due && serving_nodes.contains(node) {
                        completions.push(operation);
                    }
                }
                Process::Client(_) => {}
            }
        }
        completions
    }
}

/// Returns a latency that few messages exceed. A node receives its messages in sequence, so a slow message delays the
/// ones behind it, and the mean says too little.
fn high_latency(latency: Latency) -> Duration {
    match latency.distribution() {
        Distribution::Constant => latency.mean(),
        Distribution::Uniform => 2 * latency.mean(),
        _ => 3 * latency.mean(),
    }
}

/// Returns the largest group of nodes that all hear the same nodes after an operation of the nemesis. Such nodes also
/// hear each other. A partition's value is `[:isolated {node #{blocked senders}}]`.
fn largest_side(nodes: &[String], nemesis: &Operation) -> Vec<String> {
    let value = nemesis.value.to_plain_json();
    let mut sides: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for node in nodes {
        let blocked_senders = value[1][node].to_string();
        sides.entry(blocked_senders).or_default().push(node.clone());
    }
    sides.into_values().max_by_key(Vec::len).unwrap_or_default()
}

/// Returns whether a request timed out or was refused. Other errors, such as a failed compare-and-set, are answers.
pub(super) fn is_unserved(completion: &Operation) -> bool {
    let error = format!("{:?}", completion.error);
    completion.kind == Kind::Info || error.contains("unavailable") || error.contains("timeout")
}
