//! The values of `--strategy`, in the order of the lesson.

use clap::ValueEnum;
use glomers::{Context, Result};
use raft::Disk;

use crate::hardened::archive::Files;
use crate::{Options, Orders};

/// How the stock is replicated and orders commit: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// One node holds the stock. The shop is unavailable if that node dies.
    OneNode,
    /// The node with the highest id is primary, and the others are backups. Wrong: a partition causes split brain.
    Bully,
    /// The first live replica of each shard is primary. Wrong: a partition causes split brain.
    Ring,
    /// Three nodes replicate one log of all orders with Raft.
    OneLog,
    /// Each shard has a Raft log and sells its part of an order. Wrong: an order can be half sold.
    Parts,
    /// Each shard reserves its part of an order, and sells it only if all reservations succeed.
    Sharded,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the Raft-based strategies call `storage`, which opens the disk
    /// and the archive files.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn node<D: Disk, F: Files>(
        self,
        cx: &Context,
        storage: impl FnOnce() -> Result<(D, F)>,
        options: &Options,
    ) -> Result<Orders> {
        match self {
            Self::OneNode => Ok(Orders::one_node(cx, options)),
            Self::Bully => Ok(Orders::bully(cx, options)),
            Self::Ring => Ok(Orders::ring(cx, options)),
            Self::OneLog => {
                let single_shard_options = Options {
                    shards: 1,
                    ..options.clone()
                };
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, &single_shard_options)
            }
            Self::Parts => {
                let (disk, files) = storage()?;
                Orders::in_parts(cx, disk, files, options)
            }
            Self::Sharded => {
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, options)
            }
        }
    }
}
