//! Sends items (published values) between the groups of a large cluster, directly from hub to hub.
//!
//! The nodes of each group form a star around one node, the group's *hub*. The hubs in turn form a star around the
//! *root* hub. The node that published an item is the item's *origin*. Each origin numbers its items consecutively.
//!
//! Whenever a hub sends its group's new items to the root, it also sends them directly to the hubs of all other groups.
//! These direct messages carry only items and are not acknowledged. The root periodically tells the hubs the numbers of
//! these items, without sending the items again. A hub can therefore detect that it missed an item, and request the
//! item from the root.
//!
//! By default, the first node of a group is its hub. After a failover, the root announces the group's new hub.

use std::collections::BTreeSet;

use crate::gossip::Gossip;
use crate::log::Item;
use crate::send::MAX_ITEMS;
use crate::star::{Level, StarNode};
use crate::vector::Origin;

impl<T: Item> StarNode<T> {
    /// Sends this group's new items directly to the hubs of the other groups. Skips `self.hub`, which is this node's
    /// parent in the star (normally the root). The parent gets the items in a separate, acknowledged message.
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
            // A `run` is a range of consecutive items from one origin. `upto` means the highest item number in a range.
            let mut sent_upto = self.logs.highest_item_number_at(origin, previous_version);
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
        let failover_hubs = std::mem::take(&mut self.exchange.failover_hubs);
        let failed_over_groups: BTreeSet<usize> = failover_hubs
            .iter()
            .map(|hub| self.groups.group_of(*hub))
            .collect();
        let first_nodes = self.groups.first_nodes();
        let default_hubs =
            first_nodes.filter(|&first| !failed_over_groups.contains(&self.groups.group_of(first)));
        let needs_direct_message = |hub: &usize| {
            let in_same_group = |node| self.groups.in_same_group(*hub, node);
            !in_same_group(self.me) && !in_same_group(self.hub)
        };
        for hub in default_hubs
            .chain(failover_hubs.iter().copied())
            .filter(needs_direct_message)
        {
            self.outgoing.push((hub, gossip.clone()));
        }
        self.exchange.failover_hubs = failover_hubs;
    }

    /// Returns the current hubs of the groups that have failed over. A group has failed over if it has a hub that is
    /// not its first node. This method considers only the hubs whose root is this node. The list is empty until a node
    /// fails.
    pub(crate) fn failover_hubs(&self) -> Vec<usize> {
        let child_hubs = || self.served_peers(Level::Hubs);
        let replacement_hubs = child_hubs().filter(|&hub| !self.groups.is_first_in_group(hub));
        let groups: BTreeSet<usize> = replacement_hubs
            .map(|hub| self.groups.group_of(hub))
            .collect();
        if groups.is_empty() {
            return Vec::new();
        }
        let is_in_failed_over_group = |hub: &usize| groups.contains(&self.groups.group_of(*hub));
        child_hubs().filter(is_in_failed_over_group).collect()
    }

    /// Called when items arrive from node `from`. Records which of those items `from` also sends directly to other
    /// nodes. `highest_numbers` holds the highest received item number for each origin.
    ///
    /// If the setting `Windows::direct` is enabled, every node sends its own items directly. Otherwise, only hubs send
    /// directly: each hub sends its group's items to the other groups.
    pub(crate) fn record_direct_items(&mut self, from: usize, highest_numbers: &[(Origin, u64)]) {
        let is_sent_directly = |origin: Origin| match self.windows.direct {
            Some(_) => origin.node == from,
            None => self.groups.in_same_group(origin.node, from),
        };
        if self.windows.direct.is_none() && self.groups.in_same_group(from, self.me) {
            return;
        }
        for &(origin, upto) in highest_numbers
            .iter()
            .filter(|(origin, _)| is_sent_directly(*origin))
        {
            self.logs.record_direct_send(origin, upto);
        }
    }
}
