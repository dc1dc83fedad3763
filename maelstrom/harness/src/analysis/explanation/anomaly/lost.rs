//! Finds lost elements of a set. An element is *lost* if it was acknowledged but is missing from a later read.

use std::collections::BTreeSet;

use super::{Anomaly, MissingElement, Symptom};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::{Records, SetRead};
use crate::history::Operation;
use crate::run::check::set_full::{LostElement, SetAnalysis};

/// The maximum number of lost elements for which `find` builds examples.
const MAX_LOST_ELEMENTS: usize = 8;

/// Returns examples of lost elements. Each example pairs an element with one read that lacks it.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let Some(analysis) = records.results.workload_as::<SetAnalysis>() else {
        return Vec::new();
    };
    let has_final_reads = records.history.clients().rev().any(Operation::is_final);
    let mut examples = Vec::new();
    for lost in analysis.lost_elements.iter().take(MAX_LOST_ELEMENTS) {
        let recent_reads = records.recent_set_reads(&lost.element);
        let mut reads = last_reads_without_element(records, lost, &recent_reads, has_final_reads);
        // Fall back to the latest read that lacks the element, on any node.
        if reads.is_empty()
            && let Some(read) = records.history.get(lost.last_absent)
        {
            reads.push(read);
        }
        examples.extend(reads.into_iter().filter_map(|read| {
            let contrast = contrasting_read(&recent_reads, &records.node(read));
            build_example(records, lost, read, contrast)
        }));
    }
    examples
}

/// Returns each node's last read if it should have returned the lost element but did not.
///
/// The loss is easier to explain at some nodes than at others. For example, suppose that n1 should
/// have forwarded the element to n2, but the message to n1 was dropped. Both nodes lack the
/// element, but n1 is closer to the cause.
fn last_reads_without_element<'a>(
    records: &Records<'a>,
    lost: &LostElement,
    recent_reads: &[SetRead<'a>],
    has_final_reads: bool,
) -> Vec<&'a Operation> {
    let mut seen_nodes = BTreeSet::new();
    let mut reads = Vec::new();
    // The reads are sorted from newest to oldest.
    for SetRead {
        read,
        node,
        has_element,
    } in recent_reads
    {
        let is_last_on_node = seen_nodes.insert(node);
        if !is_last_on_node || *has_element {
            continue;
        }
        // If the run has final reads, only those had to return the element. An earlier read is the
        // last of a node that stopped answering, which may have got the element later.
        if has_final_reads && !read.is_final() {
            continue;
        }
        // `lost.known` is the history index at which the element was first acknowledged or read.
        let (invocation, _) = records.invocation_and_completion(read);
        if invocation.index > lost.known {
            reads.push(*read);
        }
    }
    reads
}

/// Returns the latest read that did contain the element, preferably on `node`.
fn contrasting_read<'a>(recent_reads: &[SetRead<'a>], node: &str) -> Option<&'a Operation> {
    recent_reads
        .iter()
        .filter(|candidate| candidate.has_element)
        .max_by_key(|candidate| (candidate.node == node, candidate.read.index))
        .map(|candidate| candidate.read)
}

/// Builds an example in which `read` lacks the lost element. Returns `None` if no operation added that element.
fn build_example<'a>(
    records: &'a Records<'a>,
    lost: &'a LostElement,
    read: &'a Operation,
    read_with_element: Option<&'a Operation>,
) -> Option<Anomaly<'a>> {
    let element = &lost.element;
    let mut adds = records.history.pairs().map(|(add, _)| add);
    let add = adds.find(|add| add.f != "read" && add.value == *element)?;
    let mut draft = Draft::new(records);
    // The explanation describes each read only by whether it returned this element.
    draft.subject.member = Some(element.clone());
    let add_event = draft.add_operation(add, Tone::Plain);
    let read_with_element = read_with_element.or_else(|| records.history.get(lost.last_present?));
    // The explanation shows two events that contradict each other. One is `read`. The other is a read that did contain
    // the element, or the add if there is no such read.
    let contradicted_event = read_with_element.map_or(add_event, |read_with_element| {
        draft.add_operation(read_with_element, Tone::Established)
    });
    let wrong_event = draft.add_operation(read, Tone::Wrong);
    draft.set_contradiction(contradicted_event, wrong_event);
    let detail = match (records.ok_completion(add), records.known_node(add)) {
        (None, _) => "another read had returned it".to_owned(),
        (_, Some(node)) => format!("{node} had acknowledged it"),
        (_, None) => "it had been acknowledged".to_owned(),
    };
    // This gives a phrase such as "n1 did not return", or "client 3 did not read" if the node is unknown.
    let reader_phrase = records.subject_and_verb(&[read], ["did not return", "did not read"]);
    Some(Anomaly {
        detail: Some(detail),
        symptoms: vec![Symptom::MissingElement(MissingElement {
            element,
            add,
            read,
        })],
        ..Anomaly::new(
            "lost",
            format!("{reader_phrase} the value {element}"),
            draft,
        )
    })
}
