//! Finds and describes the anomalies of leader election.
//!
//! Clients *query* the nodes, and each reply names a leader and a term. A *claim* is a reply in which a node names
//! itself as the leader. A *tenure* is one node's leadership in one term.

use std::collections::BTreeMap;

use super::{CATALOG, Reply, Tenure, as_millis_f64, tenures};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::findings::{Example, Findings, cite_without_process};
use crate::run::workload::findings::single_operation_example;

/// Reports every term for which the replies name more than one leader.
pub(super) fn report_two_leaders_in_one_term(findings: &mut Findings, replies: &[Reply<'_>]) {
    let mut leaders_by_term: BTreeMap<&Value, BTreeMap<&str, &Reply<'_>>> = BTreeMap::new();
    for reply in replies {
        let leaders = leaders_by_term.entry(reply.term).or_default();
        leaders.entry(reply.leader).or_insert(reply);
    }
    let examples = leaders_by_term
        .iter()
        .filter(|(_, leaders)| leaders.len() > 1)
        .map(|(term, leaders)| {
            let descriptions: Vec<String> = leaders
                .iter()
                .map(|(leader, reply)| {
                    let location = cite_without_process(reply.completion);
                    format!("{leader} according to {} ({location})", reply.node)
                })
                .collect();
            let operations = leaders.values().map(|reply| reply.completion.index);
            Example::new(
                format!("in term {term}: {}", descriptions.join(", and ")),
                operations.collect::<Vec<_>>(),
            )
        });
    CATALOG.report(findings, "two-leaders-in-a-term", examples.collect());
}

/// Reports every case in which the claims prove that two nodes were leaders at the same time.
pub(super) fn report_split_brain(findings: &mut Findings, tenures: &[Tenure], history: &History) {
    let mut examples = Vec::new();
    for (i, a) in tenures.iter().enumerate() {
        for b in &tenures[i + 1..] {
            let Some((start, end)) = tenures::overlap(a, b) else {
                continue;
            };
            let duration_ms = as_millis_f64(end - start);
            let start = start.as_secs_f64();
            let end = end.as_secs_f64();
            let text = format!(
                "both led for at least {duration_ms:.0} ms, from {start:.3} s to {end:.3} s: {}; {}",
                describe_tenure(a, history),
                describe_tenure(b, history)
            );
            let operations = [a, b].map(|tenure| [tenure.first_claim, tenure.last_claim]);
            examples.push(Example::new(text, operations.concat()));
        }
    }
    CATALOG.report(findings, "split-brain", examples);
}

fn describe_tenure(tenure: &Tenure, history: &History) -> String {
    let cite_claim = |index: usize| history.get(index).map_or_default(cite_without_process);
    let first = cite_claim(tenure.first_claim);
    let last = cite_claim(tenure.last_claim);
    let Tenure { leader, term, .. } = tenure;
    format!("{leader} (term {term}) claimed to lead first by {first} and last by {last}")
}

/// Reports every reply whose term is lower than the term in an earlier reply from the same node.
pub(super) fn report_decreasing_terms(findings: &mut Findings, replies: &[Reply<'_>]) {
    let mut by_node: BTreeMap<&str, Vec<&Reply<'_>>> = BTreeMap::new();
    for reply in replies {
        by_node.entry(reply.node).or_default().push(reply);
    }
    let mut examples = Vec::new();
    for (node, mut by_completion) in by_node {
        let by_invocation = by_completion.clone();
        by_completion.sort_by_key(|reply| reply.completion.index);
        let mut by_completion = by_completion.into_iter().peekable();
        let mut highest_term_reply: Option<&Reply<'_>> = None;
        // Visit the queries in invocation order. Compare each query's reply with the replies that arrived before the
        // query began. Among those earlier replies, `highest_term_reply` has the highest term.
        for reply in by_invocation {
            while let Some(earlier) = by_completion
                .next_if(|candidate| candidate.completion.index < reply.invocation.index)
            {
                if highest_term_reply.is_none_or(|current| current.term < earlier.term) {
                    highest_term_reply = Some(earlier);
                }
            }
            if let Some(earlier) = highest_term_reply.filter(|earlier| earlier.term > reply.term) {
                let text = format!(
                    "{node} answered with term {} ({}), and later with term {} ({})",
                    earlier.term,
                    cite_without_process(earlier.completion),
                    reply.term,
                    cite_without_process(reply.completion)
                );
                let operations = vec![earlier.completion.index, reply.completion.index];
                examples.push(Example::new(text, operations));
            }
        }
    }
    CATALOG.report(findings, "term-went-back", examples);
}

/// Checks the queries at the end of the run. All nodes, including the leader itself, must name the same leader.
pub(super) fn report_final_disagreement(
    findings: &mut Findings,
    history: &History,
    replies: &[Reply<'_>],
) {
    let final_queries: Vec<&Operation> = history
        .clients()
        .filter(|op| op.kind == Kind::Invoke && op.is_final())
        .collect();
    if final_queries.is_empty() {
        return;
    }
    let mut final_replies: BTreeMap<&str, &Reply<'_>> = BTreeMap::new();
    for reply in replies.iter().filter(|reply| reply.invocation.is_final()) {
        final_replies.insert(reply.node, reply);
    }
    let mut examples = Vec::new();
    for op in &final_queries {
        let node = op.value.as_str().unwrap_or_default();
        if !final_replies.contains_key(node) {
            let completion = history.completion(op);
            let error = completion
                .and_then(|completion| completion.error.as_deref())
                .map_or("no answer".to_owned(), Value::to_prose);
            examples.push(single_operation_example(
                op,
                &format!("{node} reported no leader: {error}"),
            ));
        }
    }
    if let Some(example) = find_disagreement(&final_replies) {
        examples.push(example);
    }
    CATALOG.report(findings, "no-agreement", examples);
}

/// Returns an example if the nodes' final replies name more than one leader.
fn find_disagreement(final_replies: &BTreeMap<&str, &Reply<'_>>) -> Option<Example> {
    let mut by_leader: BTreeMap<&str, Vec<&Reply<'_>>> = BTreeMap::new();
    for reply in final_replies.values() {
        by_leader.entry(reply.leader).or_default().push(reply);
    }
    if by_leader.len() <= 1 {
        return None;
    }
    let descriptions = by_leader.iter().map(|(leader, replies)| {
        let nodes: Vec<&str> = replies.iter().map(|reply| reply.node).collect();
        format!("{} named {leader}", nodes.join(", "))
    });
    let operations = final_replies.values().map(|reply| reply.completion.index);
    let text = descriptions.collect::<Vec<_>>().join("; ");
    Some(Example::new(text, operations.collect::<Vec<_>>()))
}
