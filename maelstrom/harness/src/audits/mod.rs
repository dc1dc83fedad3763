//! *Audits* look for bugs that Maelstrom's checkers miss, and report them as warnings.
//!
//! An audit observes a run while it is in progress. It needs no stored files, and works for both real and simulated
//! nodes. The audits in this module suit any workload, and a workload can [add its own](Workload::audits).
//! `docs/explanations.md` lists the warnings.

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

use exchanges::requests::Requests;

pub(crate) use consensus::{Report, find_conflict};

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
    for audit in workload.audits(settings) {
        warnings.extend(audit.violations(&run), &settings.nodes);
    }
    warnings.extend(writes::UnreadableWrites.omissions(&run), &settings.nodes);
    warnings.into_list(&settings.nodes)
}

/// How much of a run the audits can observe.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// A value can reach a node only through messages that the audits observe.
    Everything,
    /// The audits observe every message, but a user can copy a value from one node to another.
    AllMessages,
    /// The run resumes an earlier run, whose messages the audits have not observed.
    LaterMessages,
}

/// All audits of one run.
pub(crate) struct Audits(Vec<Box<dyn Audit>>);

impl Audits {
    pub fn new(workload: &AnyWorkload, settings: &Settings, visibility: Visibility) -> Audits {
        let mut audits: Vec<Box<dyn Audit>> = vec![
            Box::<consensus::Consensus>::default(),
            Box::<exchanges::Exchanges>::default(),
            Box::<faults::UntestedFaults>::default(),
            Box::new(reads::ImpossibleReads),
            Box::new(silence::SilentNodes),
            Box::new(writes::UnreadableWrites),
        ];
        // A command can hold back or drop any message, which is not recorded as a fault.
        if visibility == Visibility::Everything {
            let timeout = workload.rules(settings).timeout;
            audits.push(Box::new(Requests::new(&settings.nodes, timeout)));
        }
        if visibility == Visibility::Everything && settings.nodes.len() > 1 {
            audits.push(Box::new(side_channel::SideChannels::new(workload.clone())));
        }
        if visibility != Visibility::LaterMessages {
            audits.extend(workload.audits(settings));
        }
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
