//! What a broker reports about itself: the lines of its log, and the state that Eddy displays during a run and in
//! replays (see [`Context::show`]).

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::leadership::Leadership;
use crate::hardened::shard::journal::Payload;

/// The maximum number of keys to display. The state is built after every message, so its size must be bounded.
const MAX_DISPLAYED_KEYS: usize = 12;

/// An event that the node logs.
#[derive(Debug)]
pub(crate) enum Event {
    Restarted(Registration),
    NewRecord { shard: usize, record: Leadership },
    BackInSync,
}

impl Event {
    /// Returns the log line. `nodes` lists the IDs of all nodes.
    pub(crate) fn describe(&self, nodes: &[NodeId]) -> String {
        match self {
            Self::Restarted(Registration {
                incarnation,
                member_since,
            }) => {
                if member_since < incarnation {
                    format!("incarnation {incarnation} starts with its data")
                } else {
                    format!("incarnation {incarnation} starts without data")
                }
            }
            Self::NewRecord { shard, record } => {
                let in_sync: Vec<&str> = record
                    .in_sync
                    .iter()
                    .map(|member| &*nodes[member.node])
                    .collect();
                format!(
                    "shard {shard}, version {}: led by {} in epoch {}, in sync [{}]",
                    record.version,
                    nodes[record.leader.node],
                    record.epoch,
                    in_sync.join(", "),
                )
            }
            // `DESIGN.md` tells operators to wait for this line.
            Self::BackInSync => "this node is back in sync".to_owned(),
        }
    }
}

/// The keys that most recently got an entry, each with the index of its shard. The latest comes first.
#[derive(Debug, Default)]
pub(crate) struct RecentKeys(VecDeque<(Rc<str>, usize)>);

impl RecentKeys {
    /// Makes `key` the latest key, and forgets the oldest one if there are too many to display.
    pub(crate) fn touch(&mut self, key: &Rc<str>, shard_index: usize) {
        self.0.retain(|(other, _)| other != key);
        self.0.push_front((key.clone(), shard_index));
        self.0.truncate(MAX_DISPLAYED_KEYS);
    }
}

/// A broker's view of the logs. There is one log per key.
#[derive(Debug, Serialize)]
pub(crate) struct DisplayState {
    /// The keys for which this node is the leader.
    leads: Vec<Rc<str>>,
    logs: BTreeMap<Rc<str>, DisplayLog>,
}

/// A summary of one key's log.
#[derive(Debug, Default, Serialize)]
struct DisplayLog {
    /// The leader, or `None` if this node does not know the leader yet, for example right after it has lost its disk.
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
    /// Returns the state to display, for the keys that most recently got an entry. `nodes` lists the IDs of all nodes.
    pub(crate) fn display_state(&self, nodes: &[NodeId]) -> DisplayState {
        let logs: BTreeMap<_, _> = self
            .recent_keys
            .0
            .iter()
            .map(|(key, shard_index)| (key.clone(), self.display_log(key, *shard_index, nodes)))
            .filter(|(_, log)| log.committed + log.pending > 0)
            .collect();
        let leads = logs
            .iter()
            .filter(|(_, log)| log.leader.as_ref() == Some(&nodes[self.me.node]))
            .map(|(key, _)| key.clone())
            .collect();
        DisplayState { leads, logs }
    }

    fn display_log(&self, key: &str, shard_index: usize, nodes: &[NodeId]) -> DisplayLog {
        let shard = &self.shards[shard_index];
        DisplayLog {
            committed: shard.logs.get(key).map_or(0, Vec::len),
            pending: shard
                .journal
                .tail()
                .iter()
                .filter(|entry| {
                    *entry.key == *key
                        && matches!(entry.payload, Payload::Msg(_) | Payload::Joined { .. })
                })
                .count(),
            consumed: shard.consumed.get(key).copied(),
            ..self.empty_log(shard.leadership.as_ref(), nodes)
        }
    }

    /// Returns a `DisplayLog` that has no messages. Its leader, in-sync replicas and version come from `leadership`.
    fn empty_log(&self, leadership: Option<&Leadership>, nodes: &[NodeId]) -> DisplayLog {
        let Some(leadership) = leadership else {
            return DisplayLog::default();
        };
        // If this node has lost its disk, `in_sync` may still list the member that had it.
        let in_sync = leadership
            .in_sync
            .iter()
            .filter(|member| member.node != self.me.node || **member == self.my_member);
        DisplayLog {
            leader: Some(nodes[leadership.leader.node].clone()),
            in_sync: in_sync.map(|member| nodes[member.node].clone()).collect(),
            version: leadership.version,
            ..DisplayLog::default()
        }
    }
}
