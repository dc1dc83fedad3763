//! Decides whether two runs fail in the same way. Every shrinker (a search for a smaller version of a failing run) uses
//! this definition.

use std::collections::BTreeSet;

/// Returns whether a smaller run fails in the same way as the original run. Both arguments have the form
/// `[smaller run, original run]`. The first argument holds the names of each run's anomalies. The second argument holds
/// the kinds of faults, such as partitions, that were blamed for each run's failure.
///
/// Every anomaly of the smaller run must also occur in the original. If the original has anomalies, the smaller run
/// must have at least one. If any faults were blamed for the original failure, only those kinds of faults may be blamed
/// for the smaller run's failure.
#[doc(hidden)]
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
