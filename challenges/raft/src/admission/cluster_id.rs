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
//! A *replacement* is a server that joined after a roll call, because it had lost its disk or missed the founding. It
//! adopts the list, and adds a *mark* to it. A founder that finds its own mark in a list has had an earlier disk.
//! Without the mark, a server that missed the founding could lose its disk and then pass for a late founder.
//!
//! A replacement cannot add its own disk instead. Some list that it has not seen may name its earlier disk, and the
//! cluster would split. A mark is an entry with a key of its own and a constant value, so it contradicts no list.

use glomers::NodeId;

use super::state::{DiskId, Founders};

/// The key of a mark is the server's ID with this suffix.
const MARK_SUFFIX: &str = " joined";

/// Returns whether two lists of founders belong to different clusters.
pub(super) fn differ(ours: &Founders, theirs: &Founders) -> bool {
    ours.iter()
        .any(|(server, disk)| theirs.get(server).is_some_and(|other| other != disk))
}

/// Records that `server` has joined as a replacement.
pub(super) fn mark_replacement(founders: &mut Founders, server: &NodeId) {
    founders.insert(
        format!("{server}{MARK_SUFFIX}").into(),
        DiskId::from_seed(0),
    );
}

/// Returns whether `server` has joined as a replacement.
pub(super) fn has_replacement(founders: &Founders, server: &NodeId) -> bool {
    founders
        .keys()
        .any(|key| key.strip_suffix(MARK_SUFFIX) == Some(server))
}

/// Returns the founders and the replacements.
pub(super) fn members(founders: &Founders) -> impl Iterator<Item = &str> {
    founders
        .keys()
        .map(|key| key.strip_suffix(MARK_SUFFIX).unwrap_or(key))
}

/// Returns the number of founders, which excludes the marks.
pub(super) fn founder_count(founders: &Founders) -> usize {
    without_marks(founders).count()
}

/// Formats a cluster's ID, for example as `n0:5c1e09a2b7d4,n1:e03b77c1f258`.
pub(super) fn display(founders: &Founders) -> String {
    let entries: Vec<String> = without_marks(founders)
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

fn without_marks(founders: &Founders) -> impl Iterator<Item = (&NodeId, &DiskId)> {
    founders
        .iter()
        .filter(|(key, _)| !key.ends_with(MARK_SUFFIX))
}
