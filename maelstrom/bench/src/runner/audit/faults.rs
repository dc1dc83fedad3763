//! Warns if a run injected partitions or message loss, but the fault did not drop any messages. Such a fault is called
//! *untested*, because the run does not show whether the nodes tolerate it.

use super::{CompletedRun, Finding, WarningKind, format_seconds};

/// Returns one finding for each untested kind of fault.
pub(super) fn findings(run: &CompletedRun<'_>) -> Vec<Finding> {
    let counts = run.fault_counts;
    // `dropped` counts the messages that partitions dropped, and `lost` counts the messages that were lost at random.
    let drop_counts = [("partition", counts.dropped), ("loss", counts.lost)];
    let untested_kinds = drop_counts
        .into_iter()
        .filter(|(_, drop_count)| *drop_count == 0);
    let findings = untested_kinds.filter_map(|(name, _)| {
        let faults_of_kind = || run.faults.iter().filter(|fault| fault.name == name);
        Some(Finding {
            kind: WarningKind::UntestedFault,
            node: None,
            count: faults_of_kind().count() as u64,
            // This text describes the first fault of its kind. In the printed warning, the text follows a label such as
            // "1 fault that dropped nothing".
            text: format!(
                "the {name} at {}. This run does not show that the nodes tolerate this kind of fault. Try another \
                 seed, or a shorter --nemesis-interval",
                format_seconds(faults_of_kind().next()?.from)
            ),
        })
    });
    findings.collect()
}
