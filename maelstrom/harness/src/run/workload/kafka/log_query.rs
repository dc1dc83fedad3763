//! Reads one key back for the recovery check. Each node must eventually return all of the key's acknowledged messages. A
//! node may need several polls to return them all.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use crate::cluster::trace::MissingWrite;
use crate::edn::Value;
use crate::history::Operation;
use crate::run::warning::{Subject, Warning};
use crate::run::workload::DataModel;
use crate::run::workload::read_back::{
    Discrepancy, KeyWrites, Query, describe_holder, describe_missing, parse_integer,
};

/// An entry of the key's log, as an `(offset, message)` pair.
type LogEntry = (i64, i64);

pub(super) struct LogQuery {
    key: i64,
    /// The acknowledged messages, each with the index of the node that received it.
    acked_messages: BTreeMap<LogEntry, usize>,
    progress_by_node: BTreeMap<usize, PollProgress>,
}

/// Tracks how much of the log one node has returned.
struct PollProgress {
    /// The acknowledged messages that the node has not returned yet.
    missing: BTreeSet<LogEntry>,
    /// The offset at which the next poll starts. A poll starts either at offset 0 or just after a message that the node
    /// has returned. The workload's own clients follow the same rule.
    next_offset: i64,
}

impl LogQuery {
    pub(super) fn new(KeyWrites { key, writes }: &KeyWrites) -> LogQuery {
        LogQuery {
            key: *key,
            acked_messages: writes
                .iter()
                .filter_map(|write| Some(((write.offset?, write.value), write.node)))
                .collect(),
            progress_by_node: BTreeMap::new(),
        }
    }

    fn progress_mut(&mut self, node: usize) -> &mut PollProgress {
        self.progress_by_node
            .entry(node)
            .or_insert_with(|| PollProgress {
                missing: self.acked_messages.keys().copied().collect(),
                next_offset: 0,
            })
    }
}

/// Extracts a key's entries from a poll's reply. Returns `None` if the reply is an error or is malformed.
pub(super) fn entries_in(reply: &Json, key: &str) -> Option<Vec<LogEntry>> {
    let pairs = match &reply.get("msgs")?[key] {
        // Go encodes an empty slice as `null`.
        Json::Null => &[][..],
        pairs => pairs.as_array()?,
    };
    pairs
        .iter()
        .map(|pair| parse_integer(&pair[0]).zip(parse_integer(&pair[1])))
        .collect()
}

impl Query for LogQuery {
    fn request(&self, node: usize) -> Json {
        let next_offset = self
            .progress_by_node
            .get(&node)
            .map_or(0, |progress| progress.next_offset);
        json!({ "type": "poll", "offsets": { self.key.to_string(): next_offset } })
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let Some(entries) = entries_in(reply, &self.key.to_string()) else {
            return false;
        };
        let progress = self.progress_mut(node);
        for (offset, message) in entries {
            progress.missing.remove(&(offset, message));
            progress.next_offset = progress.next_offset.max(offset.saturating_add(1));
        }
        let first_missing = progress.missing.first();
        // If the node skipped a message, poll again from the start of the log.
        if first_missing.is_some_and(|(offset, _)| *offset < progress.next_offset) {
            progress.next_offset = 0;
        }
        true
    }

    fn observe_history(&mut self, node: usize, poll: &Operation) {
        if poll.f != "poll" {
            return;
        }
        // A final poll returns every key, and every key has a query, so look only at this key's records.
        let key = Value::from(self.key.to_string().as_str());
        let micro_ops = poll.value.as_seq().unwrap_or_default().iter();
        let logs = micro_ops
            .filter_map(|micro_op| micro_op.as_seq()?.get(1)?.as_map()?.get(&key)?.as_seq());
        let progress = self.progress_mut(node);
        for record in logs.flatten() {
            if let Some([offset, message]) = record.as_seq()
                && let Some(entry) = offset.as_int().zip(message.as_int())
            {
                progress.missing.remove(&entry);
            }
        }
    }

    fn deficit(&self, node: usize) -> Option<u64> {
        let progress = self.progress_by_node.get(&node)?;
        Some(progress.missing.len() as u64)
    }

    fn discrepancy(&self, node: usize, node_names: &[String]) -> Option<Discrepancy> {
        let missing = &self.progress_by_node.get(&node)?.missing;
        let first @ (offset, message) = missing.first()?;
        // Look for another node that did return the message.
        let holder_of = |entry: &LogEntry| {
            self.progress_by_node
                .iter()
                .find(|(_, progress)| !progress.missing.contains(entry))
                .map(|(holder, _)| &node_names[*holder])
        };
        let holder = holder_of(first);
        let is_alike = |entry: &&LogEntry| holder_of(entry).is_some() == holder.is_some();
        let count = missing.iter().filter(is_alike).count() as u64;
        let (kind, _) = describe_holder(holder);
        // An earlier poll may have returned the message, and any poll may have returned it at another offset.
        let others = match holder {
            Some(holder) => format!(", but one on {holder} did"),
            None if self.progress_by_node.len() > 1 => {
                ", and neither did those on any other node".to_owned()
            }
            None => String::new(),
        };
        let write = MissingWrite {
            key: self.key,
            value: *message,
            writer: node_names[self.acked_messages[first]].clone(),
        };
        let problem = describe_missing(DataModel::Logs, &node_names[node], &write);
        let text = format!("{problem} at its acknowledged offset {offset}{others}");
        Some(Discrepancy {
            node,
            warning: Warning::of_cluster(kind, count, text).about(Subject::of_nodes(holder)),
            write: Some(write),
        })
    }
}
