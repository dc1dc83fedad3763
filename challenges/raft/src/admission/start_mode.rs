//! The choice between founding a cluster and rejoining one.

use clap::ValueEnum;

/// What a node does if its disk is empty. An empty disk alone does not tell a first start from a lost disk, but the
/// operator knows the difference, and so does a test. The mode has no effect on a node that is already a member of a
/// cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum StartMode {
    /// Found a cluster if all other nodes report that they have no data, and otherwise rejoin theirs.
    #[default]
    Infer,
    /// Found a cluster, for which a quorum of nodes is enough. Only for a node that has never run in this cluster.
    Found,
    /// Recover the data from the other nodes, and never found a cluster. For a node that replaces a lost one.
    Rejoin,
}
