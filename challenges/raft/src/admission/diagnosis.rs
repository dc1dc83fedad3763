//! Explains to the operator why a server does not take part in its cluster, and what to do about it.

use super::{Admission, Participant, Status};

/// An empty server counts as blocked after this many roll calls. Fewer would report the normal start of a cluster whose
/// nodes come up one after another, and more would leave the first failed requests unexplained.
const ROLL_CALLS_UNTIL_BLOCKED: u32 = 4;

/// A replacement that is catching up counts as blocked after this many roll call intervals without a leader. Fewer would
/// report an ordinary election with a split vote.
const INTERVALS_WITHOUT_LEADER: u32 = 15;

const NEEDS_ALL_SERVERS: &str = "this node has no data, and waits for all other nodes, because a silent one may have \
    some. To found a new cluster without them, start a quorum of nodes with `--start found`";

const NEEDS_CLUSTER: &str = "this node has no data and may only rejoin a cluster, but no node that responds has any. \
    If the cluster is new, start its nodes with `--start found`";

const NEEDS_REPORTS: &str = "this node has no data, but its cluster has started before. It waits for a quorum of other \
    nodes, including their leader";

const NEEDS_ENTRIES: &str = "this node waits for a leader with the entries that the other nodes reported when it \
    rejoined. If all nodes that had those entries have lost their disks, no leader can be elected. To give the entries \
    up, stop all nodes that lost their disks, and then start them with empty ones";

/// The manual tells operators to wait for the first words of this line.
pub(super) const JOINED: &str = "this node joins its cluster, and has caught up with its log";

pub(super) const START_MODE_IS_UNUSED: &str =
    "this node is already a member of a cluster, so `--start` has no effect";

pub(super) const NO_OTHER_SERVER: &str = "this node has no data and was told to rejoin, but its cluster has no other \
    node. Restore its directory from a backup, or found a new cluster with `--start found`";

pub(super) const WRONG_CLUSTER_ADVICE: &str = "This node stops, and keeps its data. Check that it has the right data \
    directory. To replace its data with that of the other nodes, move its directory away and restart it with \
    `--start rejoin`";

impl<S: Participant> Admission<S> {
    /// Returns the reason why the server is blocked from participating, or `None` if it is not blocked. A server does
    /// not count as blocked during its first few roll calls, or during the election that may follow its admission.
    pub(crate) fn blocked_reason(&self) -> Option<&'static str> {
        if self.is_admitted() {
            let blocked_at = self.waits_for_leader_since + self.interval * INTERVALS_WITHOUT_LEADER;
            return (self.is_catching_up && self.now >= blocked_at).then_some(NEEDS_ENTRIES);
        }
        if self.roll_call.elapsed(self.now) < self.interval * ROLL_CALLS_UNTIL_BLOCKED {
            return None;
        }
        Some(if self.roll_call.highest_term() > 0 {
            NEEDS_REPORTS
        } else if self.state.status == Status::New {
            NEEDS_ALL_SERVERS
        } else {
            NEEDS_CLUSTER
        })
    }

    /// Logs the reason why the server is blocked if it has changed, together with the servers that have not responded.
    pub(super) fn log_changed_reason(&mut self) {
        let reason = self.blocked_reason();
        if std::mem::replace(&mut self.logged_reason, reason) == reason {
            return;
        }
        let missing: Vec<&str> = if self.is_admitted() {
            Vec::new()
        } else {
            self.roll_call.missing_peers().map(|id| &**id).collect()
        };
        match (reason, missing.join(", ")) {
            (None, _) => {}
            (Some(reason), names) if names.is_empty() => self.log(reason),
            (Some(reason), names) => self.log(format!("{reason}. No response from {names}")),
        }
    }
}
