//! Crashes nodes once more, to test the durability of a workload's dependent writes, such as
//! kafka's committed offsets.
//!
//! The adversary cannot test those writes. The history does not show their reads, and the final reads make them again.

use std::time::Duration;

use anyhow::Result;
use rand::RngExt;

use super::conditions::RecoveryPeriod;
use super::{Outage, RecoveryCheck};
use crate::cluster::host::CrashPoint;
use crate::cluster::nemesis::{Fault, Partition, kill, restart};
use crate::cluster::trace::fault_intervals;
use crate::tools::text::list;

impl RecoveryCheck<'_, '_> {
    /// Cuts off the nodes that have already crashed, makes the writes on both sides, and crashes those nodes again. Every
    /// node must then return each write that was acknowledged.
    pub(super) async fn crash_after_dependent_writes(&mut self) -> Result<()> {
        let victims = self.crashed_nodes();
        if victims.is_empty() {
            return Ok(());
        }
        let writes = self.prepare_dependent_writes().await?;
        if writes.is_none() {
            return Ok(());
        }
        let names = list(self.names_of(&victims));
        self.begin_phase("outage", &format!("in which {names} crashed"));
        let links =
            Outage::Partition(Duration::ZERO).blocked_links(&victims, &self.other_nodes(&victims));
        let mut partition = Partition::of_links(links);
        if victims.len() < self.nodes.len() {
            self.runner.update_faults(|cx| vec![partition.start(cx)])?;
        }
        // In half of the runs, a node that stores the writes does not get to finish them.
        let mut rng = self.plan.seed.stream("last crash point");
        let point = rng.random_bool(0.5).then(|| CrashPoint::sample(&mut rng));
        for victim in &victims {
            self.runner.host.set_crash_point(*victim, point);
        }
        let queries = self.make_dependent_writes(writes).await?;
        self.runner.update_faults(|cx| {
            vec![
                kill(&victims, cx),
                partition.stop(cx),
                restart(&victims, cx),
            ]
        })?;
        self.runner.await_calls().await?;

        let when = format!("after {names} had crashed");
        self.begin_phase("recovery", &when);
        self.await_recovery(&RecoveryPeriod::new(self.runner.now(), when), queries)
            .await
    }

    fn crashed_nodes(&self) -> Vec<usize> {
        let mut kills = fault_intervals(self.history);
        kills.retain(|fault| fault.name == "kill");
        let mut nodes = self.nodes.clone();
        nodes.retain(|node| {
            let name = &self.node_names()[*node];
            kills.iter().any(|kill| kill.nodes.contains(name))
        });
        nodes
    }
}
