//! The values of `--strategy`, in the order of the lesson (`README.md`, then `FAILOVER.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::Kafka;
use crate::programs::failover::{
    step1_synchronous, step2_isr, step3_takeover, step4_incarnations, step5_failover,
};
use crate::programs::{
    step_durable, step1_memory, step2_read_write, step3_compare_and_set, step4_leader,
    variant_copies,
};
use crate::watched::watched;
use crate::{Settings, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Keep the logs in memory. Wrong: if there are several nodes, each has different logs.
    Memory,
    /// Keep the logs in lin-kv, using plain reads and writes. Wrong: concurrent appends overwrite each other.
    ReadWrite,
    /// Keep the logs and the committed offsets in lin-kv, and change them with compare-and-set.
    CompareAndSet,
    /// Keep each log in memory on a single leader node. Wrong: a killed leader loses its logs.
    Leader,
    /// The simple solution: one leader per key, and asynchronous replication in batches. Its logs are only in memory.
    Simple,
    /// Add a disk to the simple solution, and store each change before replying. All nodes may crash.
    Durable,
    /// Replicate each message to all nodes. If any node is down, `send` requests have to wait.
    Copies,
    /// Keep one journal, which all followers fetch. Wrong: the leader must not restart.
    Synchronous,
    /// Wait only for the in-sync replicas, so that a follower may die. Wrong: the leader must not restart.
    Isr,
    /// Replace a dead leader through lin-kv. Wrong: a restarted leader leads with an empty journal.
    Takeover,
    /// Treat a restarted node as a new member. Wrong: a deposed leader keeps uncommitted entries.
    Incarnations,
    /// Add epochs. This step survives partitions, and the crash of any minority of the nodes.
    Failover,
    /// The hardened solution: in-sync replicas store each message on disk, and a follower replaces a failed leader.
    #[value(alias = "in-sync")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `settings`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged. The hardened solution also fails unless
    /// [`Settings::min_in_sync`] is between 1 and the number of replicas.
    pub fn node(self, cx: &Context, settings: Settings) -> Result<AnyNode> {
        Ok(match self {
            Self::Memory => watched(step1_memory::MyNode::new(cx), |node| &node.logs),
            Self::ReadWrite => AnyNode::new(step2_read_write::MyNode::new(cx)),
            Self::CompareAndSet => AnyNode::new(step3_compare_and_set::MyNode::new(cx)),
            Self::Leader => watched(step4_leader::MyNode::new(cx), |node| &node.logs),
            Self::Copies => watched(variant_copies::MyNode::new(cx), |node| &node.logs),
            Self::Simple => AnyNode::new(simple::Kafka::default()),
            Self::Durable => AnyNode::new(step_durable::MyNode::new(cx)?),
            Self::Synchronous => AnyNode::new(step1_synchronous::MyNode::new(cx)),
            Self::Isr => AnyNode::new(step2_isr::MyNode::new(cx)),
            Self::Takeover => AnyNode::new(step3_takeover::MyNode::new(cx)),
            Self::Incarnations => AnyNode::new(step4_incarnations::MyNode::new(cx)),
            Self::Failover => AnyNode::new(step5_failover::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(Kafka::open(cx, settings)?),
        })
    }
}
