//! Predicts which faults a seed will produce, without running any nodes.

use std::time::Duration;

use super::{FaultContext, Nemesis, RNG_STREAM};
use crate::tools::seed::Seed;

impl Nemesis {
    /// Predicts how long the network will be partitioned in a run with this seed and time limit. The result is the
    /// total time during which at least one link is cut.
    ///
    /// The result can be zero even if the run has partition faults, because such a fault does not always cut a link.
    /// For example, one kind of partition isolates a third of the nodes. In a cluster of two, a third rounds down to
    /// zero nodes.
    pub fn time_partitioned(
        mut self,
        nodes: &[String],
        seed: Seed,
        time_limit: Duration,
    ) -> Duration {
        let mut rng = seed.stream(RNG_STREAM);
        let mut cx = FaultContext::detached(nodes, &mut rng);
        let mut total = Duration::ZERO;
        while let Some(at) = self.next_at().filter(|at| *at < time_limit) {
            self.act(at, &mut cx);
            if cx.faults.borrow().has_cut_links() {
                total += self.next_at().unwrap_or(time_limit).min(time_limit) - at;
            }
        }
        total
    }

    /// Predicts for how long the network will have been split when a run with this seed reaches its time limit. The
    /// network is *split* if some node cannot reach another, not even through other nodes.
    #[doc(hidden)]
    pub fn time_split_at_end(
        mut self,
        nodes: &[String],
        seed: Seed,
        time_limit: Duration,
    ) -> Duration {
        let mut rng = seed.stream(RNG_STREAM);
        let mut cx = FaultContext::detached(nodes, &mut rng);
        let mut split_at = None;
        while let Some(at) = self.next_at().filter(|at| *at < time_limit) {
            self.act(at, &mut cx);
            if !cx.faults.borrow().is_split(nodes.len()) {
                split_at = None;
            } else if split_at.is_none() {
                split_at = Some(at);
            }
        }
        time_limit - split_at.unwrap_or(time_limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::nemesis::{Fault, FaultRecord, Partition, PartitionKind};
    use crate::tools::decisions::Kept;

    fn nodes(count: usize) -> Vec<String> {
        (0..count).map(|node| format!("n{node}")).collect()
    }

    #[test]
    fn forecast_ignores_empty_partitions_and_respects_the_time_limit() {
        let seconds = Duration::from_secs;
        let time_partitioned = |count: usize| {
            let fault = Partition::of([PartitionKind::MinorityThird]);
            let nemesis = Nemesis::new(vec![fault.between(seconds(3), seconds(30))]);
            nemesis.time_partitioned(&nodes(count), Seed(1), seconds(10))
        };
        assert_eq!(
            [time_partitioned(2), time_partitioned(4)],
            [Duration::ZERO, seconds(7)]
        );
    }

    #[test]
    fn only_a_partition_that_disconnects_nodes_until_the_end_is_a_split() {
        let seconds = Duration::from_secs;
        for (kind, healed_at, expected) in [
            (PartitionKind::One, 30, 7),
            (PartitionKind::One, 9, 0),
            (PartitionKind::MinorityThird, 30, 0),
            (PartitionKind::MajoritiesRing, 30, 0),
        ] {
            let schedule = Partition::of([kind]).between(seconds(3), seconds(healed_at));
            let time =
                Nemesis::new(vec![schedule]).time_split_at_end(&nodes(3), Seed(1), seconds(10));
            assert_eq!(time, seconds(expected), "{kind:?} until {healed_at} s");
        }
    }

    #[test]
    fn skipping_a_fault_does_not_change_later_faults() {
        let records_when_keeping = |kept: Kept| {
            let schedule = Partition::any().every(Duration::from_secs(1));
            let mut nemesis = Nemesis::new(vec![schedule]).keep(kept);
            let nodes = nodes(5);
            let mut rng = Seed(1).stream(RNG_STREAM);
            let mut cx = FaultContext::detached(&nodes, &mut rng);
            let next_record = |_| {
                let at = nemesis.next_at()?;
                Some((at, nemesis.act(at, &mut cx)?))
            };
            (0..6)
                .filter_map(next_record)
                .collect::<Vec<(Duration, FaultRecord)>>()
        };
        // Each partition produces two records, one for its start and one for its end. A run that keeps only the third
        // partition (index 2) must therefore produce the last two of the full run's six records.
        assert_eq!(
            records_when_keeping(Kept::Only([2].into())),
            records_when_keeping(Kept::All)[4..]
        );
    }
}
