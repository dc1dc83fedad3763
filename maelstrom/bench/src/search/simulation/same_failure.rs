//! Defines "the same failure" for all shrinkers, which search for a smaller version of a failing run.

use std::collections::BTreeSet;

/// Returns whether a smaller run fails in the same way as the original. The first argument holds the anomaly names of
/// both runs, and the second holds the fault kinds that their explanations cite as causes. In each pair, the smaller
/// run comes first.
///
/// The smaller run must show no new anomalies. If the original has any anomalies, the smaller run must show at least
/// one of them. If the original's explanation cites any faults, the smaller run's explanation must not cite a new fault
/// kind.
pub fn is_same_failure(
    [anomalies, original_anomalies]: [&BTreeSet<String>; 2],
    [faults, original_faults]: [&BTreeSet<String>; 2],
) -> bool {
    anomalies.is_subset(original_anomalies)
        && anomalies.is_empty() == original_anomalies.is_empty()
        && (original_faults.is_empty() || faults.is_subset(original_faults))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_anomaly_or_fault_kind_is_a_different_failure() {
        let set = |names: &str| names.split_whitespace().map(str::to_owned).collect();
        for (anomalies, faults, expected) in [
            ("lost", "partition", true),
            ("lost stale", "", true),
            ("", "partition", false),
            ("lost duplicate", "partition", false),
            ("lost", "kill", false),
        ] {
            let actual = is_same_failure(
                [&set(anomalies), &set("lost stale")],
                [&set(faults), &set("partition")],
            );
            assert_eq!(actual, expected, "{anomalies}, {faults}");
        }
    }
}
