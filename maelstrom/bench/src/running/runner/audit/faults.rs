//! Detects network faults that never dropped a message. The run did not test whether the nodes tolerate such a fault.

use super::{CompletedRun, Finding, WarningKind, format_seconds};

pub(super) fn findings(run: &CompletedRun<'_>) -> Vec<Finding> {
    let counts = run.fault_counts;
    let kinds = [("partition", counts.dropped), ("loss", counts.lost)];
    let untested_kinds = kinds.into_iter().filter(|(_, drop_count)| *drop_count == 0);
    let findings = untested_kinds.filter_map(|(name, _)| {
        let faults = || run.faults.iter().filter(|fault| fault.name == name);
        Some(Finding {
            kind: WarningKind::UntestedFault,
            node: None,
            count: faults().count() as u64,
            text: format!(
                "the {name} at {}. This run does not show that the nodes tolerate this kind of fault. Try another \
                 seed, or a shorter --nemesis-interval",
                format_seconds(faults().next()?.from)
            ),
        })
    });
    findings.collect()
}
