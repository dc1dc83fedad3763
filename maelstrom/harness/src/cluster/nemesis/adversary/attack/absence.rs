//! Plays an *absence*: a series of rounds in which a follower stays isolated and misses several elections.
//!
//! The first round isolates the follower. Each further round mutes the leader until another node starts an election.
//! The ordinary round that follows isolates the leader, so that the quorum may need the follower.

use rand::seq::IteratorRandom;

use super::{Attack, format_node_names};
use crate::cluster::nemesis::FaultContext;
use crate::cluster::nemesis::adversary::Move;

/// The number of elections that the follower misses. Missing one is common even in ordinary rounds.
const MISSED_ELECTIONS: u32 = 2;

impl Attack {
    /// Starts the current round as part of an absence, if one is due. Returns whether it did.
    pub(super) fn start_absence_round(&mut self, cx: &mut FaultContext<'_>) -> bool {
        let elections_left = std::mem::take(&mut self.elections_left);
        let is_due = elections_left > 0 || (self.round.starts_absence && self.has_failed_over);
        let Some(leader) = self.last_broadcaster else {
            return false;
        };
        if !is_due || !self.try_move(Move::Absence) {
            return false;
        }
        self.round = self.round.undisturbed();
        self.set_loss(false, cx);
        self.schedule_timeout();
        if elections_left == 0 {
            self.elections_left = MISSED_ELECTIONS;
            self.isolate_follower(leader, cx);
            self.start_probing();
        } else {
            self.elections_left = elections_left - 1;
            self.mute_leader(leader, cx);
            self.schedule_fallback_probe();
        }
        true
    }

    fn isolate_follower(&mut self, leader: usize, cx: &mut FaultContext<'_>) {
        let followers = (0..cx.nodes.len()).filter(|node| *node != leader);
        self.isolated_nodes = Vec::from_iter(followers.choose(&mut self.rng));
        let follower = format_node_names(&self.isolated_nodes, cx);
        self.record_description(
            "isolate",
            format!("Isolated only {follower}, which was not in charge."),
        );
        self.apply_cut(cx);
    }

    fn mute_leader(&mut self, leader: usize, cx: &mut FaultContext<'_>) {
        let mut blocked = self.blocked_links.clone();
        for node in (0..cx.nodes.len()).filter(|node| *node != leader) {
            blocked.entry(node).or_default().insert(leader);
        }
        let text = format!(
            "Kept {} isolated, and dropped the messages from {} until the next election.",
            format_node_names(&self.isolated_nodes, cx),
            cx.nodes[leader]
        );
        self.record_description("mute", text);
        self.set_partition(&blocked, cx);
        self.is_leader_muted = true;
    }

    pub(super) fn unmute_leader(&mut self, cx: &mut FaultContext<'_>) {
        if std::mem::take(&mut self.is_leader_muted) {
            self.apply_cut(cx);
        }
    }
}
