//! Tells clusters apart.
//!
//! A cluster's ID is the list of its [`Founders`], each with the random ID of the disk on which it first started. Every
//! message of a member carries the list. Two servers belong to different clusters if their lists give different disks
//! for the same founder.
//!
//! A single random number would not do as the ID, because the founders would need consensus to choose it before their
//! consensus protocol has started. The list needs none. A founder begins with its own entry, and adds the entries of
//! those that vote for it, lead it or follow it. A leader therefore lists the quorum that elected it, and so does every
//! server that has one of its entries. Any two quorums share a server, so two clusters always contradict each other.
//!
//! A server that replaces a lost one adopts the list and adds nothing to it.

use glomers::NodeId;

use super::state::Founders;

/// Returns whether two lists of founders belong to different clusters.
pub(super) fn differ(ours: &Founders, theirs: &Founders) -> bool {
    ours.iter()
        .any(|(server, disk)| theirs.get(server).is_some_and(|other| other != disk))
}

/// Formats a cluster's ID, for example as `n0:5c1e09a2b7d4,n1:e03b77c1f258`.
pub(super) fn display(founders: &Founders) -> String {
    let entries: Vec<String> = founders
        .iter()
        .map(|(server, disk)| format!("{server}:{disk}"))
        .collect();
    entries.join(",")
}

/// Describes the contradiction between this server's cluster and that of `peer`.
pub(super) fn describe_conflict(ours: &Founders, peer: &NodeId, theirs: &Founders) -> String {
    format!(
        "{peer} belongs to a different cluster: its cluster ID is {}, and this node's is {}",
        display(theirs),
        display(ours)
    )
}
