//! Reaches a node through other nodes.
//!
//! An idle node sends nothing, so it cannot notice that it has lost its hub. If the root cannot reach that node either,
//! no item would travel to or from it, even though other nodes can reach it. The root therefore asks those nodes in turn
//! to probe it. The probe and its answer exchange the missing items in both directions.

use tokio::time::Instant;

use crate::link::Suspicion;
use crate::log::Item;
use crate::star::{Level, StarNode, is_due};

impl<T: Item> StarNode<T> {
    /// Returns the suspected peers that this node keeps probing, if it is a hub.
    fn probed_suspects(&self) -> impl Iterator<Item = usize> {
        let peers = self.is_hub().then(|| self.links.peers_with_link_state());
        peers
            .into_iter()
            .flatten()
            .filter(|&peer| self.next_suspect_probe_at(peer).is_some())
    }

    /// Returns when to ask for the next indirect probe. The requests back off like the probes of the newest suspect.
    pub(crate) fn next_indirect_probe_at(&self) -> Option<Instant> {
        let suspicions = self
            .probed_suspects()
            .filter_map(|peer| self.links[peer].suspicion());
        let since = suspicions.map(|suspicion| suspicion.since).max()?;
        let backoff = Suspicion::new(since).with_next_probe(since.max(self.indirect_probe_at));
        Some(backoff.next_probe_at)
    }

    /// Asks one helper to probe one suspect. Successive requests try every combination.
    pub(crate) fn ask_for_indirect_probe_if_due(&mut self, now: Instant) {
        if !is_due(self.next_indirect_probe_at(), now) {
            return;
        }
        let turn = self.indirect_probe_count;
        (self.indirect_probe_at, self.indirect_probe_count) = (now, turn + 1);
        let suspects: Vec<usize> = self.probed_suspects().collect();
        let target = suspects[turn % suspects.len()];
        let helpers: Vec<usize> = self
            .groups
            .nodes_in_group_of(target)
            .filter(|&peer| peer != self.me && !self.links[peer].is_suspected())
            .collect();
        if !helpers.is_empty() {
            let helper = helpers[turn / suspects.len() % helpers.len()];
            self.ask_to_probe(helper, target, now);
        }
    }

    fn ask_to_probe(&mut self, helper: usize, target: usize, now: Instant) {
        self.send_probe(helper, now);
        if let Some((_, gossip)) = self.outgoing.last_mut()
            && let Some(header) = &mut gossip.head
        {
            header.check = Some(target);
        }
    }

    /// Probes `target` because `asker` cannot reach it. A request from the hub is also passed on to the followers.
    pub(crate) fn probe_for(&mut self, asker: usize, target: usize, now: Instant) {
        if target == self.me {
            return;
        }
        self.send_probe(target, now);
        if asker == self.hub() && !self.is_hub() {
            for follower in Vec::from_iter(self.served_peers(Level::Group)) {
                self.ask_to_probe(follower, target, now);
            }
        }
    }
}
