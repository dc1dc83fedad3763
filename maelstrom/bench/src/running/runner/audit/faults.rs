//! Faults that were requested and never dropped a message, so that the run did not test them.

use super::{Ended, Finding, WarningKind};

pub(super) fn findings(run: &Ended<'_>) -> Vec<Finding> {
    let counts = run.fault_counts;
    let kinds = [("partition", counts.dropped), ("loss", counts.lost)];
    let harmless = kinds.into_iter().filter(|(_, dropped)| *dropped == 0);
    let findings = harmless.filter_map(|(name, _)| {
        let count = run.faults.iter().filter(|fault| fault.name == name).count() as u64;
        (count > 0).then(|| Finding {
            kind: WarningKind::UntestedFault,
            node: None,
            count,
            text: format!(
                "no message was dropped by {name}, so this run does not show that the nodes tolerate it. Try another \
                 seed, or a shorter --nemesis-interval"
            ),
        })
    });
    findings.collect()
}
