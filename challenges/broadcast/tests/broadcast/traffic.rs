//! Measures the messages between the nodes of a run that has recorded all messages.

use std::collections::BTreeMap;

use eddy_harness::net::EventKind;
use eddy_harness::simulation::Run;

/// Statistics about the messages between nodes.
pub(crate) struct Traffic {
    /// The total size of all message bodies.
    pub(crate) bytes: usize,
    /// The highest number of messages that a single node handled in one second, counting both sends and receives.
    pub(crate) peak_messages_per_second: u64,
}

impl Traffic {
    pub(crate) fn measure(run: &Run) -> Self {
        let mut bytes = 0;
        let mut counts_by_second_and_node: BTreeMap<(u64, _), u64> = BTreeMap::new();
        for event in run.journal().events() {
            let message = &event.message;
            let is_node = |endpoint| run.journal().name(endpoint).starts_with('n');
            if !is_node(message.src) || !is_node(message.dest) {
                continue;
            }
            let is_send_event = event.kind == EventKind::Send;
            if is_send_event {
                bytes += message.body.len();
            }
            let node = if is_send_event {
                message.src
            } else {
                message.dest
            };
            let second = event.time.as_secs();
            *counts_by_second_and_node.entry((second, node)).or_default() += 1;
        }
        Self {
            bytes,
            peak_messages_per_second: counts_by_second_and_node.into_values().max().unwrap_or(0),
        }
    }
}
