//! Tracks each node's latest answer to "Who is the leader?", for the live view of a running cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::workload::tracker::{NodeSummary, Row, Table, Tracker, format_age};

/// Only replies up to this age are used to determine the current leader.
const REPLY_AGE_MAX: Duration = Duration::from_secs(3);

pub(super) struct LeaderTracker {
    nodes: Vec<String>,
    last_replies: BTreeMap<String, Reply>,
}

struct Reply {
    at: Duration,
    /// The reported leader and its term, or `None` if the node reported no leader or the request did not succeed.
    reported_leader: Option<(String, i64)>,
}

impl LeaderTracker {
    pub(super) fn new(nodes: Vec<String>) -> LeaderTracker {
        let last_replies = BTreeMap::new();
        LeaderTracker {
            nodes,
            last_replies,
        }
    }

    /// Returns the nodes that recently named themselves as the leader, with their terms. The list
    /// is sorted by term.
    fn recent_claims(&self, now: Duration) -> Vec<(&String, i64)> {
        let mut claims = Vec::new();
        for (node, reply) in &self.last_replies {
            let is_recent = reply.at + REPLY_AGE_MAX >= now;
            if is_recent
                && let Some((leader, term)) = &reply.reported_leader
                && leader == node
            {
                claims.push((node, *term));
            }
        }
        claims.sort_by_key(|(_, term)| *term);
        claims
    }
}

impl Tracker for LeaderTracker {
    fn record_completion(&mut self, node: &str, _: &Operation, completion: &Operation) {
        let field = |name| completion.value.get(name);
        let leader = field("leader").and_then(Value::as_str);
        let term = field("term").and_then(Value::as_int);
        let reported_leader = if completion.kind == Kind::Ok {
            leader.zip(term)
        } else {
            None
        };
        let reply = Reply {
            at: completion.time,
            reported_leader: reported_leader.map(|(leader, term)| (leader.to_owned(), term)),
        };
        self.last_replies.insert(node.to_owned(), reply);
    }

    fn node_summary(&self, node: &str) -> Option<NodeSummary> {
        let reply = self.last_replies.get(node)?;
        // The live view draws each node as a gauge. The leader's gauge is full, and all others are empty.
        let (fill_fraction, text) = match &reply.reported_leader {
            Some((leader, term)) if leader == node => (1.0, format!("leads, {term}")),
            Some((leader, term)) => (0.0, format!("→ {leader}, {term}")),
            None => (0.0, "no leader".to_owned()),
        };
        Some(NodeSummary::new(fill_fraction, text))
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        let claims = self.recent_claims(now);
        let title = match &claims[..] {
            [] => "No node leads".to_owned(),
            [(leader, term)] => format!("{leader} leads in term {term}"),
            claims => {
                let names: Vec<String> = claims
                    .iter()
                    .map(|(leader, term)| format!("{leader} (term {term})"))
                    .collect();
                format!("{} claim to be the leader", names.join(" and "))
            }
        };
        let rows = self.nodes.iter().map(|node| {
            let reply = self.last_replies.get(node);
            let leader_text = match reply.map(|reply| &reply.reported_leader) {
                None => "nothing yet".to_owned(),
                Some(None) => "no leader, or no answer".to_owned(),
                Some(Some((leader, term))) => format!("{leader}, term {term}"),
            };
            let age = reply.map_or_default(|reply| format_age(now, reply.at));
            Row {
                is_wrong: claims.len() > 1 && claims.iter().any(|(leader, _)| *leader == node),
                ..Row::new([node.clone(), leader_text, age])
            }
        });
        Some(Table {
            title,
            columns: &["node", "reported leader", ""],
            rows: rows.collect(),
        })
    }
}
