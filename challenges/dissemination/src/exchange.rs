//! Sends items between the groups of a large cluster, directly from hub to hub. Each group has one hub, and the hubs
//! form a second star around the *root* hub.
//!
//! Whenever a hub sends its group's new items to the root, it also sends them to the hubs of all other groups. These
//! direct messages carry only items, and their receivers do not confirm them. The root's periodic messages (rounds)
//! account for all items, but list the directly sent items by number instead of carrying them. A hub can therefore
//! detect missing items and request them from the root.
//!
//! The hub of a group is its first node, unless the root announces a different hub.

use std::collections::BTreeSet;

use crate::gossip::Gossip;
use crate::log::Item;
use crate::send::MAX_ITEMS;
use crate::star::{Level, StarNode};
use crate::vector::Origin;

impl<T: Item> StarNode<T> {
    /// Sends this group's new items to the hubs of all other groups. Skips the hub that this hub follows (normally the
    /// root), which receives the items in a regular, confirmed message.
    pub(crate) fn send_group_items_to_hubs(&mut self) {
        let version = self.logs.version();
        let previous_version = std::mem::replace(&mut self.exchange.sent_version, version);
        let is_in_own_group = |origin: &Origin| self.groups.in_same_group(origin.node, self.me);
        let changed_origins = self
            .logs
            .changed_since(previous_version)
            .filter(is_in_own_group);
        let changed_origins: Vec<Origin> = changed_origins.collect();
        let mut messages = Vec::new();
        let mut remaining_capacity = 0;
        for origin in changed_origins {
            let mut sent_upto = self.logs.upto_at(origin, previous_version);
            while let Some(run) = self.logs.read_run(origin, sent_upto, MAX_ITEMS) {
                sent_upto = run.upto;
                if run.items.len() > remaining_capacity || messages.is_empty() {
                    messages.push(Vec::new());
                    remaining_capacity = MAX_ITEMS;
                }
                remaining_capacity -= run.items.len();
                messages.last_mut().expect("a message is open").push(run);
            }
        }
        for runs in messages {
            self.send_to_other_hubs(&Gossip {
                news: runs,
                head: None,
            });
        }
    }

    fn send_to_other_hubs(&mut self, gossip: &Gossip<T>) {
        let replacements = std::mem::take(&mut self.exchange.failover_hubs);
        let replaced_groups: BTreeSet<usize> = replacements
            .iter()
            .map(|hub| self.groups.group_of(*hub))
            .collect();
        let first_nodes = self.groups.first_nodes();
        let default_hubs =
            first_nodes.filter(|&first| !replaced_groups.contains(&self.groups.group_of(first)));
        let is_in_other_group = |hub: &usize| {
            let in_same_group = |node| self.groups.in_same_group(*hub, node);
            !in_same_group(self.me) && !in_same_group(self.hub)
        };
        for hub in default_hubs
            .chain(replacements.iter().copied())
            .filter(is_in_other_group)
        {
            self.outgoing.push((hub, gossip.clone()));
        }
        self.exchange.failover_hubs = replacements;
    }

    /// Returns the hubs of every group that has failed over, meaning that a node other than its first acts as a hub.
    /// Only hubs that follow this node (use it as their root) are included. The list is empty as long as no node fails.
    pub(crate) fn failover_hubs(&self) -> Vec<usize> {
        let follower_hubs = || self.served_peers(Level::Hubs);
        let replacements = follower_hubs().filter(|&hub| !self.groups.is_first(hub));
        let groups: BTreeSet<usize> = replacements.map(|hub| self.groups.group_of(hub)).collect();
        if groups.is_empty() {
            return Vec::new();
        }
        let is_in_failed_over_group = |hub: &usize| groups.contains(&self.groups.group_of(*hub));
        follower_hubs().filter(is_in_failed_over_group).collect()
    }

    /// Records which of the items received from node `from` that node also sends directly to others. With
    /// `Windows::direct` set, these are the items that it published itself. Otherwise they are its group's items,
    /// provided that it is the hub of another group. `items` holds the highest item number for each origin (publishing
    /// node).
    pub(crate) fn record_direct_items(&mut self, from: usize, items: &[(Origin, u64)]) {
        let is_direct = |origin: Origin| match self.windows.direct {
            Some(_) => origin.node == from,
            None => self.groups.in_same_group(origin.node, from),
        };
        if self.windows.direct.is_none() && self.groups.in_same_group(from, self.me) {
            return;
        }
        for &(origin, upto) in items.iter().filter(|(origin, _)| is_direct(*origin)) {
            self.logs.record_direct_send(origin, upto);
        }
    }
}
