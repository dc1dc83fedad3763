//! The values of `--strategy`, in the order of the lesson (`README.md`, and then `SHARDING.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::Disk;

use crate::hardened::archive::Files;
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
    /// The one-file solution: a shared log whose readers fill its holes.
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
    #[value(alias = "sharded")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. The steps and the one-file solution ignore `options`.
    ///
    /// `open_storage` returns a disk for the Raft logs and an archive for old orders. Only the strategies with Raft call it.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn node<D: Disk, F: Files>(
        self,
        cx: &Context,
        open_storage: impl FnOnce() -> Result<(D, F)>,
        options: &Options,
    ) -> Result<AnyNode> {
        let server = |options: &Options, commit| {
            let (disk, files) = open_storage()?;
            Server::new(cx, disk, files, options, commit)
        };
        self.create(cx, options, Box::new(server))
    }

    /// This function is not generic, so the nodes are compiled once, and not in every crate that creates one.
    fn create(self, cx: &Context, options: &Options, server: MakeServer<'_>) -> Result<AnyNode> {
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
                AnyNode::new(server(&options, Commit::Atomic)?)
            }
            Self::Parts => AnyNode::new(server(options, Commit::InParts)?),
            Self::Hardened => AnyNode::new(server(options, Commit::Atomic)?),
        })
    }
}

type MakeServer<'a> = Box<dyn FnOnce(&Options, Commit) -> Result<Server> + 'a>;
