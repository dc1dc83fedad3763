//! Tracks the leader that each node reports.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{NodeSummary, Row, Table, Tracker, ago};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// Replies older than this are ignored when determining the current leader.
const REPLY_AGE_MAX: Duration = Duration::from_secs(3);

pub(super) struct Leader {
    nodes: Vec<String>,
    answers: BTreeMap<String, Answer>,
}

struct Answer {
    at: Duration,
    /// The reported leader and its term, or `None` if the node reported no leader.
    reported_leader: Option<(String, i64)>,
}

impl Leader {
    pub fn of(nodes: Vec<String>) -> Leader {
        let answers = BTreeMap::new();
        Leader { nodes, answers }
    }
}

impl Tracker for Leader {
    fn end(&mut self, node: &str, _: &Operation, completion: &Operation) {
        let field = |name| completion.value.get(name);
        let leader = field("leader").and_then(Value::as_str);
        let term = field("term").and_then(Value::as_int);
        let reported_leader = leader.zip(term);
        let reported_leader = reported_leader.filter(|_| completion.kind == Kind::Ok);
        let answer = Answer {
            at: completion.time,
            reported_leader: reported_leader.map(|(leader, term)| (leader.to_owned(), term)),
        };
        self.answers.insert(node.to_owned(), answer);
    }

    fn of_node(&self, node: &str) -> Option<NodeSummary> {
        let answer = self.answers.get(node)?;
        let (fill_fraction, text) = match &answer.reported_leader {
            Some((leader, term)) if leader == node => (1.0, format!("leads, {term}")),
            Some((leader, term)) => (0.0, format!("→ {leader}, {term}")),
            None => (0.0, "no leader".to_owned()),
        };
        Some(NodeSummary::of(fill_fraction, text))
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        let current = self.answers.iter();
        let current = current.filter(|(_, answer)| answer.at + REPLY_AGE_MAX >= now);
        let claims = current.filter_map(|(node, answer)| {
            let (leader, term) = answer.reported_leader.as_ref()?;
            (leader == node).then_some((node, term))
        });
        let mut claims: Vec<(&String, &i64)> = claims.collect();
        claims.sort_by_key(|(_, term)| **term);
        let title = match &claims[..] {
            [] => "No node leads".to_owned(),
            [(leader, term)] => format!("{leader} leads in term {term}"),
            claims => {
                let names = claims.iter();
                let names = names.map(|(leader, term)| format!("{leader} (term {term})"));
                let names: Vec<String> = names.collect();
                format!("{} claim to be the leader", names.join(" and "))
            }
        };
        let rows = self.nodes.iter().map(|node| {
            let answer = self.answers.get(node);
            let reported = match answer.map(|answer| &answer.reported_leader) {
                None => "nothing yet".to_owned(),
                Some(None) => "no leader, or no answer".to_owned(),
                Some(Some((leader, term))) => format!("{leader}, term {term}"),
            };
            let at = answer.map_or_else(String::new, |answer| ago(now, answer.at));
            Row {
                is_wrong: claims.len() > 1 && claims.iter().any(|(leader, _)| *leader == node),
                ..Row::new([node.clone(), reported, at])
            }
        });
        Some(Table {
            title,
            columns: &["node", "reported leader", ""],
            rows: rows.collect(),
        })
    }
}
