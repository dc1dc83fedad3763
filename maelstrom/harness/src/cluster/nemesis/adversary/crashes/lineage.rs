//! Follows each write of the attack from node to node, in the messages of any protocol.
//!
//! A node *holds* a write once it has received the write's value, which is a number that is unlikely to appear by chance.
//! Some protocols never show that number: a counter sends sums, and others compress or encrypt their messages. A node then
//! counts as a holder once it has received any message that a holder sent after it became one.
//!
//! Both rules are guesses, because a node may drop what it receives, or store it on a disk.

use std::collections::BTreeMap;

use crate::cluster::nemesis::adversary::Delivery;

/// The writes of the current round, by value.
#[derive(Default)]
pub(super) struct Lineage {
    writes: BTreeMap<u64, Write>,
    /// Whether a message between servers has ever shown the value of a write.
    has_seen_value: bool,
    /// A bound on the IDs of the messages that nodes have sent to each other so far.
    next_message_id: u64,
}

pub(super) struct Write {
    pub key: u64,
    /// The history index of the invocation.
    pub invocation: usize,
    /// Whether a client has seen the write, in its acknowledgement or in a read.
    pub is_exposed: bool,
    by_value: Reach,
    by_contact: Reach,
    /// For each node in `by_contact`, the lowest ID of a message that can carry the write.
    first_message_ids: BTreeMap<usize, u64>,
}

/// The nodes that a write has reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reach {
    /// The nodes in the order of arrival, starting with the one that got the client's request.
    pub nodes: Vec<usize>,
    /// For each later node, the node from which it first got the write, if that was not a service.
    sources: BTreeMap<usize, usize>,
}

impl Reach {
    fn add(&mut self, delivery: Delivery<'_>) {
        if let Some(node) = delivery.to
            && !self.nodes.contains(&node)
        {
            self.nodes.push(node);
            if let Some(source) = delivery.from {
                self.sources.insert(node, source);
            }
        }
    }

    /// Returns the nodes, starting with the one that passed the write to the most others. That is the leader, if there is
    /// one. The nodes before it may only have forwarded the request, so they come last.
    pub(super) fn nodes_from_hub(&self) -> Vec<usize> {
        let receiver_count = |node: &usize| {
            self.sources
                .values()
                .filter(|source| *source == node)
                .count()
        };
        // Of equal counts, `max_by_key` returns the last.
        let hub_position =
            (0..self.nodes.len()).max_by_key(|position| receiver_count(&self.nodes[*position]));
        let mut nodes = self.nodes.clone();
        nodes.rotate_left(hub_position.unwrap_or_default());
        nodes
    }
}

impl Lineage {
    /// Starts to follow a write that a client sends to `node`.
    pub(super) fn add(&mut self, value: u64, key: u64, node: usize, invocation: usize) {
        let reach = Reach {
            nodes: vec![node],
            sources: BTreeMap::new(),
        };
        let write = Write {
            key,
            invocation,
            is_exposed: false,
            by_value: reach.clone(),
            by_contact: reach,
            first_message_ids: BTreeMap::from([(node, self.next_message_id)]),
        };
        self.writes.entry(value).or_insert(write);
    }

    pub(super) fn forget_writes(&mut self) {
        self.writes.clear();
    }

    pub(super) fn on_message_sent(&mut self, id: u64) {
        self.next_message_id = id + 1;
    }

    pub(super) fn on_message_delivered(&mut self, delivery: Delivery<'_>) {
        if self.writes.is_empty() {
            return;
        }
        self.follow_by_value(delivery);
        self.follow_by_contact(delivery);
    }

    /// Makes the receiver a holder of each write whose value appears in the message.
    fn follow_by_value(&mut self, delivery: Delivery<'_>) {
        for value in numbers_in(delivery.body) {
            if let Some(write) = self.writes.get_mut(&value) {
                write.by_value.add(delivery);
                self.has_seen_value = true;
            }
        }
    }

    /// Makes the receiver a holder of each write that the sender held when it sent the message.
    fn follow_by_contact(&mut self, delivery: Delivery<'_>) {
        // A service answers everyone, so contact through it would make every node a holder.
        let Some(sender) = delivery.from else {
            return;
        };
        for write in self.writes.values_mut() {
            let first_id = write.first_message_ids.get(&sender);
            let may_carry_write = first_id.is_some_and(|first_id| *first_id <= delivery.id);
            if !may_carry_write {
                continue;
            }
            write.by_contact.add(delivery);
            if let Some(receiver) = delivery.to {
                write
                    .first_message_ids
                    .entry(receiver)
                    .or_insert(self.next_message_id);
            }
        }
    }

    /// Marks the writes that `result` shows for the first time as exposed, and returns their values.
    pub(super) fn expose_values_in(&mut self, result: &str) -> Vec<u64> {
        numbers_in(result)
            .filter(|value| self.expose(*value))
            .collect()
    }

    /// Marks a write as exposed. Returns false if it already was, or if it belongs to an earlier round.
    pub(super) fn expose(&mut self, value: u64) -> bool {
        let write = self.writes.get_mut(&value);
        write.is_some_and(|write| !std::mem::replace(&mut write.is_exposed, true))
    }

    pub(super) fn get(&self, value: u64) -> Option<&Write> {
        self.writes.get(&value)
    }

    /// Returns whether holders are found by their values rather than by contact.
    pub(super) fn is_traced(&self) -> bool {
        self.has_seen_value
    }

    pub(super) fn reach<'a>(&self, write: &'a Write) -> &'a Reach {
        if self.is_traced() {
            &write.by_value
        } else {
            &write.by_contact
        }
    }
}

/// Returns each run of digits as a number. That also finds a value in a string, in a key or with a fraction of `.0`.
pub(crate) fn numbers_in(text: &str) -> impl Iterator<Item = u64> {
    text.as_bytes()
        .split(|byte| !byte.is_ascii_digit())
        .filter(|digits| !digits.is_empty())
        .filter_map(|digits| str::from_utf8(digits).ok()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUE: u64 = 700_013;

    fn deliver(lineage: &mut Lineage, id: u64, [from, to]: [usize; 2], body: &str) {
        lineage.on_message_delivered(Delivery {
            id,
            from: Some(from),
            to: Some(to),
            body,
        });
    }

    fn holders(lineage: &Lineage) -> &[usize] {
        &lineage.reach(lineage.get(VALUE).unwrap()).nodes
    }

    #[test]
    fn visible_value_is_held_only_by_its_receivers() {
        let mut lineage = Lineage::default();
        lineage.add(VALUE, 0, 3, 0);
        deliver(&mut lineage, 1, [3, 0], r#"{"type":"ping","at":1700013}"#);
        deliver(&mut lineage, 2, [3, 2], r#"{"log":{"o700013":true}}"#);
        deliver(&mut lineage, 3, [2, 1], r#"{"values":[700013.0]}"#);
        assert_eq!(holders(&lineage), [3, 2, 1]);
        let reach = lineage.reach(lineage.get(VALUE).unwrap());
        assert_eq!(reach.nodes_from_hub(), [2, 1, 3]);
    }

    #[test]
    fn opaque_write_travels_only_in_messages_sent_after_it_arrived() {
        let mut lineage = Lineage::default();
        lineage.on_message_sent(1);
        lineage.add(VALUE, 0, 0, 0);
        lineage.on_message_sent(2);
        lineage.on_message_sent(3);
        deliver(&mut lineage, 1, [0, 4], "{}");
        deliver(&mut lineage, 2, [0, 1], "{}");
        deliver(&mut lineage, 3, [1, 2], "{}");
        lineage.on_message_sent(4);
        deliver(&mut lineage, 4, [1, 3], "{}");
        assert_eq!(holders(&lineage), [0, 1, 3]);
    }
}
