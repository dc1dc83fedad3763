//! *Audits* look for bugs that Maelstrom's checkers miss, and report them as warnings.
//!
//! An audit observes a run while it is in progress. It needs no stored files, and works for both real and simulated
//! nodes. The audits in this module suit any workload, and a workload can [add its own](Workload::audits).
//! `docs/explanations.md` describes what triggers each warning.

mod consensus;
mod exchanges;
mod faults;
mod reads;
mod side_channel;
mod silence;
mod writes;

#[cfg(test)]
mod tests;

use crate::history::History;
use crate::net::FaultCounts;
use crate::observer::{Event, Observer};
use crate::warning::{Warning, Warnings};
use crate::workload::{AnyWorkload, Audit, CompletedRun, Settings, Workload};

/// Returns the warnings that can be derived from the history alone. Use this function for a run whose messages are not
/// available.
pub fn audit_history(
    workload: &dyn Workload,
    history: &History,
    settings: &Settings,
) -> Vec<Warning> {
    let run = CompletedRun::new(
        workload,
        settings,
        history,
        FaultCounts::default(),
        history.end(),
    );
    let mut warnings = Warnings::default();
    warnings.extend(reads::ImpossibleReads.violations(&run), &settings.nodes);
    warnings.extend(writes::UnreadableWrites.omissions(&run), &settings.nodes);
    warnings.into_list(&settings.nodes)
}

/// All audits of one run.
pub(crate) struct Audits(Vec<Box<dyn Audit>>);

impl Audits {
    /// `sees_all_communication` says whether a value can reach a node only through messages of this run.
    pub fn new(
        workload: &AnyWorkload,
        settings: &Settings,
        sees_all_communication: bool,
    ) -> Audits {
        let mut audits: Vec<Box<dyn Audit>> = vec![
            Box::<consensus::Consensus>::default(),
            Box::<exchanges::Exchanges>::default(),
            Box::<faults::UntestedFaults>::default(),
            Box::new(reads::ImpossibleReads),
            Box::new(silence::SilentNodes),
            Box::new(writes::UnreadableWrites),
        ];
        if sees_all_communication && settings.nodes.len() > 1 {
            audits.push(Box::new(side_channel::SideChannels::new(workload.clone())));
        }
        audits.extend(workload.audits(settings));
        Audits(audits)
    }

    pub fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        self.0
            .iter()
            .flat_map(|audit| audit.violations(run))
            .collect()
    }

    pub fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        self.0
            .iter()
            .flat_map(|audit| audit.omissions(run))
            .collect()
    }
}

impl Observer for Audits {
    fn observe(&mut self, event: Event<'_>) {
        for audit in &mut self.0 {
            audit.observe(event);
        }
    }
}
