//! *Audits* look for bugs that Maelstrom's checkers miss, and report them as warnings.
//!
//! An audit observes a run while it is in progress. It needs no stored files, and works for both real and simulated
//! nodes. The audits in this module suit any workload, and a workload can [add its own](Workload::audits).
//! `maelstrom/docs/explanations.md` lists the warnings.

mod consensus;
mod exchanges;
mod faults;
mod reads;
mod side_channel;
mod silence;
mod writes;

#[cfg(test)]
mod tests;

use crate::cluster::net::FaultCounts;
use crate::history::History;
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Warning, Warnings};
use crate::run::workload::{AnyWorkload, Audit, CompletedRun, Settings, Workload};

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

/// All audits of one run. Each event goes to every audit, and most of them ignore it. The built-in audits are therefore
/// fields instead of trait objects, which lets the compiler remove those calls.
pub(crate) struct Audits {
    consensus: consensus::Consensus,
    exchanges: exchanges::Exchanges,
    faults: faults::UntestedFaults,
    requests: Option<Requests>,
    side_channels: Option<side_channel::SideChannels>,
    of_workload: Vec<Box<dyn Audit>>,
}

impl Audits {
    pub(crate) fn new(
        workload: &AnyWorkload,
        settings: &Settings,
        visibility: Visibility,
    ) -> Audits {
        let sees_everything = visibility == Visibility::Everything;
        Audits {
            consensus: consensus::Consensus::default(),
            exchanges: exchanges::Exchanges::default(),
            faults: faults::UntestedFaults::default(),
            // A command can hold back or drop any message, which is not recorded as a fault.
            requests: sees_everything
                .then(|| Requests::new(&settings.nodes, workload.rules(settings).timeout)),
            side_channels: (sees_everything && settings.nodes.len() > 1)
                .then(|| side_channel::SideChannels::new(workload.clone())),
            of_workload: if visibility == Visibility::LaterMessages {
                Vec::new()
            } else {
                workload.audits(settings)
            },
        }
    }

    /// Returns the audits, including those that need only the completed run.
    fn all(&self) -> impl Iterator<Item = &dyn Audit> {
        let unconditional: [&dyn Audit; 6] = [
            &self.consensus,
            &self.exchanges,
            &self.faults,
            &reads::ImpossibleReads,
            &silence::SilentNodes,
            &writes::UnreadableWrites,
        ];
        unconditional
            .into_iter()
            .chain(self.requests.iter().map(|audit| audit as &dyn Audit))
            .chain(self.side_channels.iter().map(|audit| audit as &dyn Audit))
            .chain(self.of_workload.iter().map(|audit| &**audit as &dyn Audit))
    }

    pub(super) fn nodes_owing_replies(&self) -> Vec<usize> {
        self.requests
            .as_ref()
            .map_or_default(Requests::nodes_owing_replies)
    }

    pub(crate) fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        self.all().flat_map(|audit| audit.violations(run)).collect()
    }

    pub(crate) fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        self.all().flat_map(|audit| audit.omissions(run)).collect()
    }
}

impl Observer for Audits {
    fn observe(&mut self, event: Event<'_>) {
        self.consensus.observe(event);
        self.exchanges.observe(event);
        self.faults.observe(event);
        if let Some(requests) = &mut self.requests {
            requests.observe(event);
        }
        if let Some(side_channels) = &mut self.side_channels {
            side_channels.observe(event);
        }
        for audit in &mut self.of_workload {
            audit.observe(event);
        }
    }
}
