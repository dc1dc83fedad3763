//! Sends items between groups, directly from hub to hub.
//!
//! Whenever a hub sends its group's new items to the root, it also sends them to the hubs of all other groups. These
//! direct messages have no head and are not confirmed. The root's rounds cover all items, but only list the ones that
//! were sent directly. A hub can therefore detect missing items and request them from the root.
//!
//! The hub of a group is its first node, unless the root announces a different one.

use std::collections::BTreeSet;

use crate::gossip::Gossip;
use crate::log::Item;
use crate::send::MAX_ITEMS;
use crate::star::{Level, Star};
use crate::vector::Origin;

impl<T: Item> Star<T> {
    /// Sends this group's new items to the hubs of all other groups. This node's own hub is skipped, because it gets
    /// the items in a message with a head.
    pub(crate) fn send_group_items_to_hubs(&mut self) {
        let version = self.logs.version();
        let after = std::mem::replace(&mut self.exchange.sent, version);
        let is_in_own_group = |origin: &Origin| self.groups.in_same_group(origin.node, self.me);
        let changed_origins = self.logs.changed_since(after).filter(is_in_own_group);
        let changed_origins: Vec<Origin> = changed_origins.collect();
        let mut messages = Vec::new();
        let mut room_left = 0;
        for origin in changed_origins {
            let mut sent_upto = self.logs.upto_at(origin, after);
            while let Some(run) = self.logs.run(origin, sent_upto, MAX_ITEMS) {
                sent_upto = run.upto;
                if run.items.len() > room_left || messages.is_empty() {
                    messages.push(Vec::new());
                    room_left = MAX_ITEMS;
                }
                room_left -= run.items.len();
                messages.last_mut().expect("a message is open").push(run);
            }
        }
        for news in messages {
            self.send_to_other_hubs(&Gossip { news, head: None });
        }
    }

    fn send_to_other_hubs(&mut self, gossip: &Gossip<T>) {
        let replacements = std::mem::take(&mut self.exchange.hubs);
        let replaced_groups: BTreeSet<usize> = replacements
            .iter()
            .map(|hub| self.groups.group(*hub))
            .collect();
        let first_nodes = self.groups.firsts();
        let default_hubs =
            first_nodes.filter(|&first| !replaced_groups.contains(&self.groups.group(first)));
        let is_other = |hub: &usize| {
            let in_same_group = |node| self.groups.in_same_group(*hub, node);
            !in_same_group(self.me) && !in_same_group(self.hub)
        };
        for hub in default_hubs
            .chain(replacements.iter().copied())
            .filter(is_other)
        {
            self.outgoing.push((hub, gossip.clone()));
        }
        self.exchange.hubs = replacements;
    }

    /// Returns the hubs that follow this node, but only for groups in which a node other than the first acts as a hub.
    /// The list is empty as long as no node fails.
    pub(crate) fn failover_hubs(&self) -> Vec<usize> {
        let follower_hubs = || self.served(Level::Hubs);
        let replacements = follower_hubs().filter(|&hub| !self.groups.is_first(hub));
        let groups: BTreeSet<usize> = replacements.map(|hub| self.groups.group(hub)).collect();
        if groups.is_empty() {
            return Vec::new();
        }
        let is_listed = |hub: &usize| groups.contains(&self.groups.group(*hub));
        follower_hubs().filter(is_listed).collect()
    }

    /// Records which items are also sent directly to other nodes, by their origin or by its group's hub.
    pub(crate) fn note_direct_items(&mut self, from: usize, items: &[(Origin, u64)]) {
        let is_direct = |origin: Origin| match self.windows.direct {
            Some(_) => origin.node == from,
            None => self.groups.in_same_group(origin.node, from),
        };
        if self.windows.direct.is_none() && self.groups.in_same_group(from, self.me) {
            return;
        }
        for &(origin, upto) in items.iter().filter(|(origin, _)| is_direct(*origin)) {
            self.logs.note_direct(origin, upto);
        }
    }
}
