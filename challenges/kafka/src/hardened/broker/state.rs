//! The state that a broker reports to Eddy's live view and player; see [`Context::show`].

use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;

use super::Broker;
use crate::hardened::leadership::Leadership;

/// The maximum number of keys shown. The last keys in sort order are kept.
const KEYS_MAX: usize = 12;

/// A broker's view of the logs.
#[derive(Debug, Serialize)]
pub struct DisplayState {
    /// The keys that this node leads.
    leads: Vec<Rc<str>>,
    logs: BTreeMap<Rc<str>, DisplayLog>,
}

/// The log of a key.
#[derive(Clone, Debug, Default, Serialize)]
struct DisplayLog {
    leader: Option<NodeId>,
    /// The in-sync replicas, which are the only nodes that may take over.
    in_sync: Vec<NodeId>,
    /// The version of the leadership record, which identifies the most recent view.
    version: u64,
    committed: usize,
    /// Number of messages that not all replicas have, as far as this node knows.
    pending: usize,
    /// The offset that consumers committed.
    #[serde(skip_serializing_if = "Option::is_none")]
    consumed: Option<u64>,
}

impl Broker {
    /// Returns the last few keys, with their leaders and committed log lengths.
    pub fn display_state(&self, nodes: &[NodeId]) -> DisplayState {
        let mut logs: BTreeMap<Rc<str>, DisplayLog> = BTreeMap::new();
        for shard in &self.shards {
            let empty = self.empty_log(shard.leadership.as_ref(), nodes);
            let journal = &shard.journal;
            for (key, committed) in journal.lengths() {
                logs.insert(
                    key.clone(),
                    DisplayLog {
                        committed,
                        ..empty.clone()
                    },
                );
            }
            for entry in journal.entries(journal.committed()..journal.len()) {
                let log = logs
                    .entry(entry.key.clone())
                    .or_insert_with(|| empty.clone());
                log.pending += 1;
            }
        }
        while logs.len() > KEYS_MAX {
            logs.pop_first();
        }
        for (key, log) in &mut logs {
            log.consumed = self.offsets.get(key).copied();
        }
        let me = &nodes[self.me.node];
        let led_logs = logs
            .iter()
            .filter(|(_, log)| log.leader.as_ref() == Some(me));
        DisplayState {
            leads: led_logs.map(|(key, _)| key.clone()).collect(),
            logs,
        }
    }

    /// Returns a log without messages that has the leader and the in-sync replicas of a shard.
    fn empty_log(&self, leadership: Option<&Leadership>, nodes: &[NodeId]) -> DisplayLog {
        let Some(leadership) = leadership else {
            return DisplayLog::default();
        };
        // A restarted node is not in sync, even if the record still names its earlier incarnation.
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
