//! Reconstructs each key's log from the `send` and `poll` operations in a Kafka history. Jepsen
//! calls such a log the *version order* of the key.
//!
//! The *index* of an offset is its position in the sorted list of the key's observed offsets. For
//! example, the offsets 10, 20 and 50 have the indices 0, 1 and 2. All comparisons use indices, so
//! gaps between offsets are irrelevant. Offsets can even be timestamps.

use super::Uncheckable;
use super::anomaly::{Anomalies, ErrorType, ViolationKind};
use super::hash_order::hash_order_key;
use super::parsed::{Message, ParsedHistory};

/// The log of one key. A `Message` is a small integer that identifies a message of this key.
#[derive(Default)]
pub(super) struct VersionOrder {
    /// The offset at each index, in ascending order.
    pub(super) offsets: Vec<i64>,
    /// The messages seen at each index. A correct log has exactly one per index.
    pub(super) messages_at: Vec<Vec<Message>>,
    /// The *representative* of each index. If several messages were seen at an index, the checker
    /// picks one as the representative, and ignores the others when it compares positions.
    pub(super) representative: Vec<Message>,
    /// The inverse of `representative`: for each message, the index that it represents, if any. If
    /// a message represents several indices, the last index is stored.
    representative_index: Vec<Option<usize>>,
    /// For each message, the first index at which it was seen.
    pub(super) first_index: Vec<Option<usize>>,
    /// For each message, the last index at which it was seen.
    pub(super) last_index: Vec<Option<usize>>,
}

impl VersionOrder {
    /// Returns the index of `to` minus the index of `from`. Returns `None` if either message is not
    /// a representative.
    pub(super) fn distance(&self, from: Message, to: Message) -> Option<i64> {
        let from = self.representative_index[from]?;
        let to = self.representative_index[to]?;
        Some(to as i64 - from as i64)
    }

    /// Returns the indices that lie after message `from` and before message `to`. The range is
    /// empty if either message is not a representative.
    pub(super) fn indices_between(&self, from: Message, to: Message) -> std::ops::Range<usize> {
        match (
            self.representative_index[from],
            self.representative_index[to],
        ) {
            (Some(from), Some(to)) if from < to => from + 1..to,
            _ => 0..0,
        }
    }

    /// Returns the offset of a message, or `None` if the message is not a representative.
    pub(super) fn offset_of(&self, message: Message) -> Option<i64> {
        self.representative_index[message].map(|index| self.offsets[index])
    }

    /// Builds a log from observed `(offset, message)` pairs. `sort_keys` has one number per
    /// message. At each offset, the message with the lowest sort key becomes the representative.
    fn new(mut observations: Vec<(i64, Message)>, sort_keys: &[u64]) -> VersionOrder {
        observations.sort();
        observations.dedup();
        let mut order = VersionOrder {
            representative_index: vec![None; sort_keys.len()],
            first_index: vec![None; sort_keys.len()],
            last_index: vec![None; sort_keys.len()],
            ..VersionOrder::default()
        };
        for same_offset in observations.chunk_by(|(a, _), (b, _)| a == b) {
            let (offset, _) = same_offset[0];
            let index = order.offsets.len();
            let messages: Vec<Message> = same_offset.iter().map(|(_, message)| *message).collect();
            for &message in &messages {
                order.first_index[message].get_or_insert(index);
                order.last_index[message] = Some(index);
            }
            // Choose the same representative as Maelstrom does. Maelstrom takes the first element
            // of a Clojure hash set, and `sort_keys` reproduces the iteration order of such a set.
            let representative = messages
                .iter()
                .copied()
                .min_by_key(|&m| sort_keys[m])
                .expect("an offset is listed because a message was seen there");
            order.representative_index[representative] = Some(index);
            order.offsets.push(offset);
            order.representative.push(representative);
            order.messages_at.push(messages);
        }
        order
    }
}

/// Returns the version order of every key.
///
/// The offset of a send is used only if the send is known to have taken effect. The offsets in a
/// poll are used regardless of the poll's outcome, because any message that a poll returns must be
/// in the log.
///
/// # Errors
///
/// Returns an error if a message was seen at a negative offset.
pub(super) fn version_orders(parsed: &ParsedHistory) -> Result<Vec<VersionOrder>, Uncheckable> {
    let mut observations: Vec<Vec<(i64, Message)>> = vec![Vec::new(); parsed.keys.len()];
    // `latest_offsets[key][message]` is the offset at which the message was last seen. A message
    // nearly always reappears at the same offset, and skipping such repeated observations keeps
    // `observations` small.
    let no_offsets = parsed.keys.iter().map(|key| vec![None; key.messages.len()]);
    let mut latest_offsets: Vec<Vec<Option<i64>>> = no_offsets.collect();
    for (id, op) in parsed.ops.iter().enumerate() {
        let sends = if parsed.is_committed(id) {
            &*op.sends
        } else {
            &[]
        };
        for (key, records) in sends.iter().chain(&op.polls) {
            for record in records {
                let Some(offset) = record.offset else {
                    continue;
                };
                if offset < 0 {
                    let key = parsed.key(*key);
                    let text = format!("key {key} has offset {offset}; offsets start at 0");
                    let details = [("key", key.clone()), ("offset", offset.into())];
                    return Err(Uncheckable::new("index-out-of-bounds", details, text));
                }
                if latest_offsets[*key][record.message].replace(offset) != Some(offset) {
                    observations[*key].push((offset, record.message));
                }
            }
        }
    }
    let orders = parsed
        .keys
        .iter()
        .zip(observations)
        .map(|(key, observations)| {
            let sort_keys: Vec<u64> = key
                .message_values
                .values
                .iter()
                .map(|value| hash_order_key(value))
                .collect();
            VersionOrder::new(observations, &sort_keys)
        });
    Ok(orders.collect())
}

/// Finds two kinds of anomaly: an offset that holds several messages, and a message that appears at
/// several offsets.
pub(super) fn find_conflicts(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    for (key, order) in orders.iter().enumerate() {
        let writer = |message: &Message| parsed.writer(key, *message);
        let mut occurrences: Vec<(Message, i64)> = Vec::new();
        for (index, (messages, offset)) in order.messages_at.iter().zip(&order.offsets).enumerate()
        {
            if messages.len() > 1 {
                let writers = messages.iter().map(writer).collect();
                let error = ErrorType::InconsistentOffsets;
                let kind = ViolationKind::Conflict { index };
                anomalies.add_violation(error, key, messages.clone(), writers, kind);
            }
            let messages = messages.iter().copied();
            let duplicated = messages.filter(|&m| order.first_index[m] != order.last_index[m]);
            occurrences.extend(duplicated.map(|message| (message, *offset)));
        }
        // The sort is stable, so the offsets of each message stay in ascending order.
        occurrences.sort_by_key(|(message, _)| *message);
        for same_message in occurrences.chunk_by(|(a, _), (b, _)| a == b) {
            let (message, _) = same_message[0];
            let mut ops = vec![writer(&message)];
            if let Some(first_reader) = parsed.keys[key].messages[message].first_read {
                ops.push(first_reader);
            }
            let offsets = same_message.iter().map(|(_, offset)| *offset).collect();
            let kind = ViolationKind::Duplicate { offsets };
            anomalies.add_violation(ErrorType::Duplicate, key, vec![message], ops, kind);
        }
    }
}
