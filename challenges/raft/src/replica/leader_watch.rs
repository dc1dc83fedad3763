//! Tells the operator when a server finds no leader for a long time.

use std::time::Duration;

use crate::message::Command;
use crate::server::Raft;

/// How long a server may be without a leader before it warns. A shorter time would report an ordinary election with a few
/// split votes, and a longer one would leave more failed requests unexplained.
const PATIENCE: Duration = Duration::from_secs(5);

/// Tracks the current period without a leader.
#[derive(Default)]
pub(super) struct LeaderWatch {
    leaderless_since: Option<Duration>,
    has_warned: bool,
}

impl LeaderWatch {
    /// Returns a warning for the log, at most once per period without a leader.
    pub(super) fn check<C: Command>(&mut self, raft: &Raft<C>, now: Duration) -> Option<String> {
        if raft.leader_id().is_some() {
            *self = Self::default();
            return None;
        }
        let since = *self.leaderless_since.get_or_insert(now);
        if self.has_warned || now < since + PATIENCE {
            return None;
        }
        let peers = raft.missing_pre_votes();
        if peers.is_empty() {
            return None;
        }
        self.has_warned = true;
        Some(format!(
            "this node has found no leader for {} s, and has no pre-vote from {}. Check that those nodes are running and \
             reachable. If one of them has lost its disk, its log says what it waits for",
            (now - since).as_secs(),
            peers.join(", ")
        ))
    }
}
