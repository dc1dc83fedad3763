//! Injects outages. An *outage* is a fault that strikes after the main part of a run, when the cluster has recovered
//! from all earlier faults and is idle.
//!
//! Outages are a harder test than the earlier faults. Those faults are short and always heal, and the ongoing client
//! requests prompt the nodes to repair any damage. In contrast, an outage lasts until the unaffected nodes have failed
//! over and serve requests again. The affected nodes must then catch up without the help of new client writes.

use std::time::Duration;

use anyhow::Result;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::wait::WaitOutcome;
use super::{Failover, RecoveryCheck, RecoveryPeriod, STALL_TIMEOUT};
use crate::nemesis::Action;
use crate::net::{Blocked, Cut, EndpointId};
use crate::seed::{ChaCha8Rng, Seed};
use crate::text::list;
use crate::warning::WarningKind;
use crate::workload::CompletedRun;

/// How long the majority may take to resume serving requests. Election timeouts of 2 to 4 s are common, and a split
/// vote costs another timeout.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// The latency between nodes during [`Outage::Lag`].
const LAG: Duration = Duration::from_millis(600);

/// The number of writes during [`Outage::Lag`], and the time between them. The lag provokes retries, and a check then
/// looks for retries that never stop. That check can tell retries from heartbeats if a link carries at least 16
/// different messages, so the writes must produce at least that many.
const LAG_WRITE_COUNT: usize = 20;
const LAG_WRITE_INTERVAL: Duration = Duration::from_millis(250);

/// How long nodes may keep retrying after the last write of [`Outage::Lag`].
const LAG_RETRY_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// A *swarm test* consists of many short runs, each configured by its seed. Outages make a run up to twice as long, so
/// only every *n*th seed gets them. This constant is *n*.
const OUTAGE_SEED_INTERVAL: u64 = 4;

/// The partition durations to sample from. The 2 s duration is listed twice to make it more likely. A 30 s partition
/// outlasts most retry limits.
const PARTITION_SECONDS: [u64; 3] = [2, 2, 30];

/// A fault that is injected into an idle cluster after the main part of a run.
///
/// Every outage except `Lag` affects a minority of the nodes. The minority is chosen at random, but often includes the
/// node that sends the most messages. In a two-node cluster, the outage affects one node. The other node alone is not a
/// majority, so it does not have to serve requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outage {
    /// A minority is partitioned from the majority. The partition lasts at least the given duration, and does not end
    /// before the majority serves requests again.
    Partition(Duration),
    /// Like `Partition`, but one-way: the minority receives nothing from the majority.
    Deaf(Duration),
    /// Like `Partition`, but one-way: the majority receives nothing from the minority.
    Mute(Duration),
    /// Every round trip between nodes takes more than a second. Clients write during this outage, and the lag ends 10 s
    /// after the last write.
    Lag,
    /// The largest possible minority is killed and immediately restarted. The restarted nodes must recover every value
    /// on their own, because no new write prompts a repair.
    Restart,
    /// A minority is killed permanently. No other outage can follow.
    Crash,
}

impl Outage {
    /// Samples the outages for one seed of a swarm test. Most seeds have no outages.
    ///
    /// `survives_partitions` and `survives_kills` say which faults the nodes are expected to survive. Either flag
    /// enables [`Outage::Crash`], because a permanent crash looks like a partition to the remaining nodes.
    pub fn sample(seed: Seed, survives_partitions: bool, survives_kills: bool) -> Vec<Outage> {
        if seed.0 % OUTAGE_SEED_INTERVAL != OUTAGE_SEED_INTERVAL - 1 {
            return Vec::new();
        }
        let mut rng = seed.stream("outages");
        let seconds = PARTITION_SECONDS
            .choose(&mut rng)
            .expect("there are partition durations");
        let partition_duration = Duration::from_secs(*seconds);
        let mut choices = vec![Outage::Lag];
        if survives_partitions {
            choices.extend([Outage::Partition(partition_duration); 3]);
            choices.extend([
                Outage::Deaf(partition_duration),
                Outage::Mute(partition_duration),
            ]);
        }
        if survives_kills {
            choices.extend([Outage::Restart; 3]);
        }
        let first_outage = *choices.choose(&mut rng).expect("a lag is always possible");
        let crash = (survives_partitions || survives_kills).then_some(Outage::Crash);
        [first_outage].into_iter().chain(crash).collect()
    }

    /// Describes the effect of this outage on the nodes in `minority`.
    fn describe(self, minority: &[String]) -> String {
        let names = list(minority.iter().cloned());
        let verb = if minority.len() == 1 { "was" } else { "were" };
        match self {
            Outage::Partition(_) => format!("{names} {verb} cut off"),
            Outage::Deaf(_) => format!("{names} could send but not receive"),
            Outage::Mute(_) => format!("{names} could receive but not send"),
            Outage::Lag => format!("round trips took {} ms", 2 * LAG.as_millis()),
            Outage::Restart => format!("{names} {verb} restarted"),
            Outage::Crash => format!("{names} {verb} down"),
        }
    }

    /// Returns the links that this outage cuts.
    fn blocked_links(self, minority: &[usize], majority: &[usize]) -> Blocked {
        let directions = match self {
            Outage::Partition(_) => vec![(minority, majority), (majority, minority)],
            Outage::Deaf(_) => vec![(minority, majority)],
            Outage::Mute(_) => vec![(majority, minority)],
            Outage::Lag | Outage::Restart | Outage::Crash => Vec::new(),
        };
        let endpoints = |nodes: &[usize]| nodes.iter().copied().map(EndpointId::of_node).collect();
        let mut blocked = Blocked::new();
        for (receivers, senders) in directions {
            for receiver in receivers {
                blocked.insert(EndpointId::of_node(*receiver), endpoints(senders));
            }
        }
        blocked
    }
}

impl RecoveryCheck<'_, '_> {
    /// Injects the outages that are planned for this run, in order. Stops early if the cluster fails to recover from an
    /// outage.
    pub(super) async fn inject_outages(&mut self) -> Result<()> {
        let mut rng = self.plan.seed.stream("victims");
        for outage in self.plan.outages.iter().copied() {
            if self.nodes.len() < 2 || !self.is_healthy() {
                break;
            }
            let minority = self.choose_minority(outage, &mut rng);
            match outage {
                Outage::Partition(partition_duration)
                | Outage::Deaf(partition_duration)
                | Outage::Mute(partition_duration) => {
                    self.inject_partition(outage, &minority, partition_duration)
                        .await?;
                }
                Outage::Lag => self.inject_lag().await?,
                Outage::Restart => self.inject_restart(&minority).await?,
                Outage::Crash => {
                    for node in &minority {
                        self.runner.apply(Action::Kill(*node))?;
                    }
                    return self.await_failover(outage, &minority).await;
                }
            }
        }
        Ok(())
    }

    /// Chooses the nodes that an outage affects. Most programs use nodes *i* + 1, *i* + 2, and so on as the backups of
    /// node *i*. This method chooses consecutive nodes, so that the outage is likely to hit a node together with its
    /// backups.
    fn choose_minority(&mut self, outage: Outage, rng: &mut ChaCha8Rng) -> Vec<usize> {
        let node_count = self.nodes.len();
        let max_size = ((node_count - 1) / 2).max(1);
        let size = match outage {
            Outage::Restart => max_size,
            _ => rng.random_range(1..=max_size),
        };
        let busiest_node = self.earlier.traffic.borrow_mut().take_busiest_node();
        let first_node = if rng.random() {
            busiest_node
        } else {
            rng.random_range(0..node_count)
        };
        let mut minority: Vec<usize> = (first_node..first_node + size)
            .map(|node| node % node_count)
            .collect();
        minority.sort_unstable();
        minority
    }

    fn other_nodes(&self, minority: &[usize]) -> Vec<usize> {
        let nodes = self.nodes.iter().copied();
        nodes.filter(|node| !minority.contains(node)).collect()
    }

    fn names_of(&self, nodes: &[usize]) -> Vec<String> {
        nodes
            .iter()
            .map(|node| self.node_names()[*node].clone())
            .collect()
    }

    async fn inject_partition(
        &mut self,
        outage: Outage,
        minority: &[usize],
        partition_duration: Duration,
    ) -> Result<()> {
        let (started_at, first_key) = (self.runner.now(), self.ledger.next_key());
        let majority = self.other_nodes(minority);
        let cut = Cut::new(
            self.runner.net.faults(),
            outage.blocked_links(minority, &majority),
        );
        self.await_failover(outage, minority).await?;
        // Write on both sides of the partition. If a side accepts the write, it then has a value that the other side
        // lacks.
        let mut wait = self.begin_wait(self.stall_timeout);
        self.write_to_new_key(&self.nodes.clone(), &mut wait)
            .await?;
        self.runner
            .idle_until(started_at + partition_duration)
            .await?;
        // Heal the partition.
        drop(cut);
        let now = self.runner.now();
        // Allow extra time for recovery. With exponential backoff, a node's next retry can be delayed for as long as
        // the partition lasted.
        self.stall_timeout = self.stall_timeout.max(STALL_TIMEOUT + (now - started_at));
        let when_phrase = format!(
            "after a partition in which {} for {} s",
            outage.describe(&self.names_of(minority)),
            (now - started_at).as_secs()
        );
        self.await_recovery(
            &RecoveryPeriod::new(now, when_phrase),
            self.queries(first_key)?,
        )
        .await
    }

    /// Waits until the majority accepts writes, and records how long that took. Adds a warning if the majority never
    /// accepts a write.
    async fn await_failover(&mut self, outage: Outage, minority: &[usize]) -> Result<()> {
        let (started_at, majority) = (self.runner.now(), self.other_nodes(minority));
        if majority.len() <= minority.len() {
            return Ok(());
        }
        let minority = self.names_of(minority);
        let failover_time = match self
            .await_accepted_writes(&majority, FAILOVER_TIMEOUT)
            .await?
        {
            WaitOutcome::Succeeded(timing) => {
                Some(timing.round_started_at + timing.duration - started_at)
            }
            WaitOutcome::Unfinished => None,
            WaitOutcome::Failed(stall_time, failure) => {
                let when_phrase = format!("while {}", outage.describe(&minority));
                let discrepancy = failure.describe(stall_time, &when_phrase, self.node_names());
                self.report(WarningKind::UnavailableMajority, 1, &discrepancy.first);
                None
            }
        };
        self.recovery.failovers.push(Failover {
            outage,
            minority,
            time: failover_time,
        });
        Ok(())
    }

    async fn inject_lag(&mut self) -> Result<()> {
        let (started_at, first_key) = (self.runner.now(), self.ledger.next_key());
        self.runner.net.set_extra_latency(LAG);
        for _ in 0..LAG_WRITE_COUNT {
            let mut wait = self
                .begin_wait(self.stall_timeout)
                .with_request_timeout(LAG_WRITE_INTERVAL);
            let next_write_at = self.runner.now() + LAG_WRITE_INTERVAL;
            self.write_to_new_key(&[0], &mut wait).await?;
            self.runner.idle_until(next_write_at).await?;
        }
        self.runner
            .idle_until(self.runner.now() + LAG_RETRY_GRACE_PERIOD)
            .await?;
        self.runner.net.set_extra_latency(Duration::ZERO);

        let (now, description) = (self.runner.now(), Outage::Lag.describe(&[]));
        let fault_counts = self.runner.net.faults().borrow().counts();
        let (workload, settings) = (&*self.plan.workload, &self.plan.settings);
        let run = CompletedRun::new(workload, settings, self.history, fault_counts, now);
        let omissions = self.earlier.audits.borrow().omissions(&run);
        let retry = omissions
            .iter()
            .find(|warning| warning.kind == WarningKind::EndlessRetry);
        if let Some(retry) = retry.filter(|_| !self.had_endless_retries) {
            let text = format!("while {description} after the run, {}", retry.first);
            self.report(WarningKind::EndlessRetry, retry.count, &text);
        }
        let when_phrase = format!(
            "after {} s in which {description}",
            (now - started_at).as_secs()
        );
        self.await_recovery(
            &RecoveryPeriod::new(now, when_phrase),
            self.queries(first_key)?,
        )
        .await
    }

    async fn inject_restart(&mut self, minority: &[usize]) -> Result<()> {
        let writes = self.prepare_dependent_writes().await?;
        for action in [Action::Kill, Action::Restart] {
            for node in minority {
                self.runner.apply(action(*node))?;
            }
        }
        self.runner.await_calls().await?;
        let when_phrase = format!(
            "after {}",
            Outage::Restart.describe(&self.names_of(minority))
        );
        let period = RecoveryPeriod::new(self.runner.now(), when_phrase);
        // Make these writes right after the restarted nodes have replied to `init`. Unlike a probe, they do not prompt
        // the nodes to repair their data.
        let mut queries = self.make_dependent_writes(writes).await?;
        queries.extend(self.queries(0)?);
        self.await_recovery(&period, queries).await
    }
}
