//! The values of `--strategy`, in the order of the lesson (`README.md`, and then `SHARDING.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::archive::NodeFiles;
use crate::hardened::primary::server::PrimaryBackupServer;
use crate::hardened::server::{Commit, Server};
use crate::programs::{step1_one_node, step2_primary, step3_shared_log};
use crate::watched::Watched;
use crate::{Options, simple};

/// A value of `--strategy`: a step of the lesson, one of the two solutions, or a variant of the hardened one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// One node holds all the stock. Wrong: a crash loses everything.
    OneNode,
    /// The oldest live node is the primary, and the others are backups. Wrong: a partition causes split brain.
    Primary,
    /// All nodes share one log in lin-kv. Wrong: a crash can leave a hole that blocks the shop.
    SharedLog,
    /// The simple solution: a shared log whose readers fill its holes.
    Simple,
    /// The hardened node with a primary that Bully elects, instead of Raft. Wrong: a partition causes split brain.
    Bully,
    /// The hardened node with each shard's first live replica as its primary. Wrong: a partition causes split brain.
    Ring,
    /// The hardened solution with one shard: three nodes use Raft to replicate one log of all orders.
    OneLog,
    /// The hardened solution without two-phase commit. Wrong: an order can be partly filled.
    Parts,
    /// The hardened solution: each shard reserves its products, and an order needs all of its reservations.
    /// Raft replicates each shard, and keeps it on disk.
    #[value(alias = "sharded")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. The steps and the simple solution ignore `options`.
    ///
    /// The strategies with Raft archive old orders in the node's directory. If its disk is simulated, they use `files`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn node(self, cx: &Context, files: NodeFiles, options: &Options) -> Result<AnyNode> {
        let server =
            |options: &Options, commit| Server::new(cx, files, options, commit).map(AnyNode::new);
        Ok(match self {
            Self::OneNode => AnyNode::new(step1_one_node::MyNode::new(cx)),
            Self::Primary => AnyNode::new(Watched(step2_primary::MyNode::new(cx))),
            Self::SharedLog => AnyNode::new(step3_shared_log::MyNode::new(cx)),
            Self::Simple => AnyNode::new(simple::MyNode::new(cx)),
            Self::Bully => AnyNode::new(PrimaryBackupServer::bully(cx, options)),
            Self::Ring => AnyNode::new(PrimaryBackupServer::ring(cx, options)),
            Self::OneLog => {
                let options = Options {
                    shards: 1,
                    ..options.clone()
                };
                server(&options, Commit::Atomic)?
            }
            Self::Parts => server(options, Commit::InParts)?,
            Self::Hardened => server(options, Commit::Atomic)?,
        })
    }
}
