//! Shows the events of a Maelstrom run to the runner and the audits, which then warn as they do in a run of Eddy's.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, bail};

use super::journal::{Event, Kind};
use super::links::Links;
use crate::cluster::host::{self, Host};
use crate::cluster::net::{FaultCounts, Latency, Net, Recording};
use crate::cluster::service::ServiceOptions;
use crate::history::History;
use crate::run::audits::{Audits, Visibility};
use crate::run::runner::{Config, Recorded, Runner};
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::{AnyWorkload, CompletedRun, Settings};
use crate::tools::seed::Seed;

/// A run whose journal is complete.
pub(super) struct Replay<'a> {
    pub workload: &'a AnyWorkload,
    pub settings: &'a Settings,
    pub history: &'a History,
    pub timeline: &'a [&'a Event],
    pub links: &'a Links,
    pub origin_ns: i128,
}

impl Replay<'_> {
    /// Returns the warnings. Those about something that never happened need `has_all_output`, which means that the
    /// journal has everything that the nodes wrote, and that all nodes lived to the end.
    pub(super) fn warnings(&self, has_all_output: bool) -> Vec<Warning> {
        let now = Cell::new(Duration::ZERO);
        let mut host = Clock(&now);
        let mut runner = Runner::new(self.config(), &mut host);
        let audits = Audits::new(self.workload, self.settings, Visibility::Everything);
        let audits = runner.observers.attach(audits);

        let mut recorded = Recorded::new(&mut runner, self.history);
        let mut entries = self.history.iter().peekable();
        for event in self.timeline {
            let at_ns = u64::try_from(event.at_ns - self.origin_ns);
            // The setup precedes the history.
            if let Ok(at) = at_ns.map(Duration::from_nanos) {
                now.set(at);
                while let Some(entry) = entries.next_if(|entry| entry.time <= at) {
                    recorded.add_entry(entry);
                }
            }
            let message = &event.message;
            match event.kind {
                Kind::Send => recorded.add_sending(
                    message.id,
                    [&event.actor, &message.src, &message.dest].map(|name| &**name),
                    self.links.operations.get(&message.id).copied(),
                    message.body.clone(),
                ),
                Kind::Recv => recorded.add_receipt(message.id),
            }
        }
        for entry in entries {
            recorded.add_entry(entry);
        }
        recorded.finish();

        let run = CompletedRun::new(
            &**self.workload,
            self.settings,
            self.history,
            FaultCounts::default(),
            self.history.end(),
        );
        let mut warnings = audits.borrow().violations(&run);
        if has_all_output {
            warnings.extend(runner.replies.never_usable());
            warnings.extend(audits.borrow().omissions(&run));
        }
        // The journal does not say how many messages a partition dropped.
        warnings.retain(|warning| warning.kind != WarningKind::UntestedFault);
        runner.warnings.extend(warnings, &self.settings.nodes);
        runner.warnings.into_list(&self.settings.nodes)
    }

    fn config(&self) -> Config {
        // The network only tracks which requests can have influenced each endpoint, so none of its options matters.
        let latency = Latency::constant(Duration::ZERO);
        let seed = Seed(0);
        Config {
            workload: self.workload.clone(),
            settings: self.settings.clone(),
            seed,
            net: Net::new(latency, seed, Recording::First(0)),
            services: ServiceOptions::default(),
            init_timeout: Duration::ZERO,
            keeps_states: false,
            keeps_log: false,
        }
    }
}

/// The host of nodes that have already run. It only tells the time of the current event.
struct Clock<'a>(&'a Cell<Duration>);

const NO_NODES: &str = "a recorded run has no nodes to control";

impl Host for Clock<'_> {
    fn now(&self) -> Duration {
        self.0.get()
    }

    fn start(&mut self, _: usize) -> Result<()> {
        bail!(NO_NODES)
    }

    fn deliver(&mut self, _: usize, _: Vec<u8>) {}

    fn wait(&mut self, _: Option<Duration>) -> Result<host::Event> {
        bail!(NO_NODES)
    }

    fn kill(&mut self, _: usize) -> Result<()> {
        bail!(NO_NODES)
    }

    fn pause(&mut self, _: usize) -> Result<()> {
        bail!(NO_NODES)
    }

    fn resume(&mut self, _: usize) -> Result<()> {
        bail!(NO_NODES)
    }
}
