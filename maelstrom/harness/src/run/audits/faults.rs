//! Warns if a run injected partitions or message loss, but the fault did not drop any messages. Such a fault is called
//! *untested*, because the run does not show whether the nodes tolerate it.

use crate::run::observer::{Event, Observer};
use crate::run::warning::{Warning, WarningKind, format_seconds};
use crate::run::workload::{Audit, CompletedRun};

#[derive(Default)]
pub(super) struct UntestedFaults {
    /// If the nodes never talk to each other under their own names, no other seed would drop a message either.
    has_peer_traffic: bool,
}

impl Observer for UntestedFaults {
    fn observe(&mut self, event: Event<'_>) {
        self.has_peer_traffic |=
            matches!(event, Event::Sent(sent) if sent.peers().is_some() && !sent.is_relayed());
    }
}

impl Audit for UntestedFaults {
    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        if self.has_peer_traffic {
            untested_faults(run)
        } else {
            Vec::new()
        }
    }
}

/// Returns one warning for each untested kind of fault.
fn untested_faults(run: &CompletedRun<'_>) -> Vec<Warning> {
    let counts = run.fault_counts;
    // `dropped` counts the messages that partitions dropped, and `lost` counts the messages that were lost at random.
    let drop_counts = [("partition", counts.dropped), ("loss", counts.lost)];
    drop_counts
        .into_iter()
        .filter(|(_, drop_count)| *drop_count == 0)
        .filter_map(|(name, _)| describe_untested(run, name))
        .collect()
}

/// Returns a warning about the faults called `name`, or `None` if the run injected none.
fn describe_untested(run: &CompletedRun<'_>, name: &str) -> Option<Warning> {
    let faults = || run.faults.iter().filter(|fault| fault.name == name);
    let first = faults().next()?;
    Some(Warning {
        kind: WarningKind::UntestedFault,
        node: None,
        count: faults().count() as u64,
        // In the printed warning, this text follows a label such as "1 fault that dropped nothing".
        first: format!(
            "the {name} at {}. This run does not show that the nodes tolerate this kind of fault. Try another \
             seed, or a shorter --nemesis-interval",
            format_seconds(first.from)
        ),
        subject: Box::default(),
    })
}
