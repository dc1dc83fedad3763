//! The state that a broker reports for display. Eddy, the test harness, shows this state during a run and in replays.
//! See [`Context::show`].

use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;

use super::Broker;
use crate::hardened::leadership::Leadership;

/// The maximum number of keys to display. If there are more, only the last keys in sort order are shown.
const MAX_DISPLAYED_KEYS: usize = 12;

/// A broker's view of the logs. There is one log per key.
#[derive(Debug, Serialize)]
pub struct DisplayState {
    /// The keys for which this node is the leader.
    leads: Vec<Rc<str>>,
    logs: BTreeMap<Rc<str>, DisplayLog>,
}

/// A summary of one key's log.
#[derive(Clone, Debug, Default, Serialize)]
struct DisplayLog {
    /// The leader, or `None` if this node does not know the leader yet, for example right after a restart.
    leader: Option<NodeId>,
    /// The in-sync replicas, which are the only nodes that may take over as leader.
    in_sync: Vec<NodeId>,
    /// The version number of the leadership record (the record that names the leader and the in-sync replicas). A
    /// higher version is more recent.
    version: u64,
    /// The number of committed messages.
    committed: usize,
    /// The number of messages that are not yet committed, as far as this node knows.
    pending: usize,
    /// The offset up to which consumers have processed the log, or `None` if they have not reported an offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    consumed: Option<u64>,
}

impl Broker {
    /// Returns the state to display, for at most `MAX_DISPLAYED_KEYS` keys. `nodes` lists the IDs of all nodes.
    pub fn display_state(&self, nodes: &[NodeId]) -> DisplayState {
        let mut logs: BTreeMap<Rc<str>, DisplayLog> = BTreeMap::new();
        for shard in &self.shards {
            let empty_log = self.empty_log(shard.leadership.as_ref(), nodes);
            let journal = &shard.journal;
            for (key, committed) in journal.log_lengths() {
                logs.insert(
                    key.clone(),
                    DisplayLog {
                        committed,
                        ..empty_log.clone()
                    },
                );
            }
            for entry in journal.entries(journal.committed_len()..journal.len()) {
                let log = logs
                    .entry(entry.key.clone())
                    .or_insert_with(|| empty_log.clone());
                log.pending += 1;
            }
        }
        while logs.len() > MAX_DISPLAYED_KEYS {
            logs.pop_first();
        }
        for (key, log) in &mut logs {
            log.consumed = self.offsets.get(key).copied();
        }
        let my_id = &nodes[self.me.node];
        let led_logs = logs
            .iter()
            .filter(|(_, log)| log.leader.as_ref() == Some(my_id));
        DisplayState {
            leads: led_logs.map(|(key, _)| key.clone()).collect(),
            logs,
        }
    }

    /// Returns a `DisplayLog` that has no messages. Its leader, in-sync replicas and version come from `leadership`.
    fn empty_log(&self, leadership: Option<&Leadership>, nodes: &[NodeId]) -> DisplayLog {
        let Some(leadership) = leadership else {
            return DisplayLog::default();
        };
        // If this node has restarted, `in_sync` may still list its earlier incarnation. Omit that incarnation,
        // because its data was lost in the restart.
        let in_sync = leadership
            .in_sync
            .iter()
            .filter(|member| member.node != self.me.node || **member == self.me);
        DisplayLog {
            leader: Some(nodes[leadership.leader.node].clone()),
            in_sync: in_sync.map(|member| nodes[member.node].clone()).collect(),
            version: leadership.version,
            ..DisplayLog::default()
        }
    }
}
