//! Finds and describes the anomalies of leader election.

use std::collections::BTreeMap;

use super::{MEANINGS, Reply, Tenure, ms, tenures};
use crate::check::findings::{Example, Findings, place};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::workload::findings::example_at;

pub(super) fn two_leaders_in_a_term(findings: &mut Findings, replies: &[Reply<'_>]) {
    let mut leaders: BTreeMap<&Value, BTreeMap<&str, &Reply<'_>>> = BTreeMap::new();
    for reply in replies {
        let leaders = leaders.entry(reply.term).or_default();
        leaders.entry(reply.leader).or_insert(reply);
    }
    let examples = leaders.iter().filter(|(_, leaders)| leaders.len() > 1);
    let examples = examples.map(|(term, leaders)| {
        let descriptions = leaders.iter().map(|(leader, reply)| {
            let place = place(reply.completion);
            format!("{leader} according to {} ({place})", reply.node)
        });
        let descriptions: Vec<String> = descriptions.collect();
        let operations = leaders.values().map(|reply| reply.completion.index);
        Example::new(
            format!("in term {term}: {}", descriptions.join(", and ")),
            operations.collect::<Vec<_>>(),
        )
    });
    MEANINGS.add(findings, "two-leaders-in-a-term", examples.collect());
}

pub(super) fn split_brain(findings: &mut Findings, tenures: &[Tenure], history: &History) {
    let mut examples = Vec::new();
    for (i, a) in tenures.iter().enumerate() {
        for b in &tenures[i + 1..] {
            let Some((from, to)) = tenures::overlap(a, b) else {
                continue;
            };
            let tenure = |tenure: &Tenure| {
                let claim = |index: usize| history.get(index).map(place).unwrap_or_default();
                let (first, last) = (claim(tenure.first_claim), claim(tenure.last_claim));
                let Tenure { leader, term, .. } = tenure;
                format!(
                    "{leader} (term {term}) claimed to lead first by {first} and last by {last}"
                )
            };
            let (length, from, to) = (ms(to - from), from.as_secs_f64(), to.as_secs_f64());
            let text = format!(
                "both led for at least {length:.0} ms, from {from:.3} s to {to:.3} s: {}; {}",
                tenure(a),
                tenure(b)
            );
            let operations = [a, b].map(|tenure| [tenure.first_claim, tenure.last_claim]);
            examples.push(Example::new(text, operations.concat()));
        }
    }
    MEANINGS.add(findings, "split-brain", examples);
}

pub(super) fn terms_that_went_back(findings: &mut Findings, replies: &[Reply<'_>]) {
    let mut by_node: BTreeMap<&str, Vec<&Reply<'_>>> = BTreeMap::new();
    for reply in replies {
        by_node.entry(reply.node).or_default().push(reply);
    }
    let mut examples = Vec::new();
    for (node, mut completed) in by_node {
        let by_invocation = completed.clone();
        completed.sort_by_key(|reply| reply.completion.index);
        let mut completed = completed.into_iter().peekable();
        let mut highest: Option<&Reply<'_>> = None;
        // The replies are in invocation order, so `highest` covers every reply that completed earlier.
        for reply in by_invocation {
            while let Some(earlier) =
                completed.next_if(|done| done.completion.index < reply.invocation.index)
            {
                if highest.is_none_or(|highest| highest.term < earlier.term) {
                    highest = Some(earlier);
                }
            }
            if let Some(earlier) = highest.filter(|earlier| earlier.term > reply.term) {
                let text = format!(
                    "{node} answered with term {} ({}), and later with term {} ({})",
                    earlier.term,
                    place(earlier.completion),
                    reply.term,
                    place(reply.completion)
                );
                let operations = vec![earlier.completion.index, reply.completion.index];
                examples.push(Example::new(text, operations));
            }
        }
    }
    MEANINGS.add(findings, "term-went-back", examples);
}

/// Checks the final queries: every node must name the same leader, including the leader itself.
pub(super) fn disagreement(findings: &mut Findings, history: &History, replies: &[Reply<'_>]) {
    let final_queries: Vec<&Operation> = history
        .clients()
        .filter(|op| op.kind == Kind::Invoke && op.is_final())
        .collect();
    if final_queries.is_empty() {
        return;
    }
    let mut answers: BTreeMap<&str, &Reply<'_>> = BTreeMap::new();
    for reply in replies.iter().filter(|reply| reply.invocation.is_final()) {
        answers.insert(reply.node, reply);
    }
    let mut examples = Vec::new();
    for op in &final_queries {
        let node = op.value.as_str().unwrap_or_default();
        if !answers.contains_key(node) {
            let end = history.completion(op);
            let error = end.and_then(|end| end.error.as_deref());
            let error = error.map_or("no answer".to_owned(), Value::words);
            examples.push(example_at(
                op,
                &format!("{node} reported no leader: {error}"),
            ));
        }
    }
    let mut by_leader: BTreeMap<&str, Vec<&Reply<'_>>> = BTreeMap::new();
    for reply in answers.values() {
        by_leader.entry(reply.leader).or_default().push(reply);
    }
    if by_leader.len() > 1 {
        let votes = by_leader.iter().map(|(leader, replies)| {
            let nodes: Vec<&str> = replies.iter().map(|reply| reply.node).collect();
            format!("{} named {leader}", nodes.join(", "))
        });
        let operations = answers.values().map(|reply| reply.completion.index);
        let text = votes.collect::<Vec<_>>().join("; ");
        examples.push(Example::new(text, operations.collect::<Vec<_>>()));
    }
    for (leader, replies) in &by_leader {
        let denial = answers.get(leader).filter(|reply| !reply.is_claim());
        if let Some(reply) = denial.filter(|_| by_leader.len() == 1) {
            let text = format!(
                "{} named {leader}, but {leader} named {} ({})",
                replies[0].node,
                reply.leader,
                place(reply.completion)
            );
            examples.push(Example::new(
                text,
                vec![replies[0].completion.index, reply.completion.index],
            ));
        }
    }
    MEANINGS.add(findings, "no-agreement", examples);
}
