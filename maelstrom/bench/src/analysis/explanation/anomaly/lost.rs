//! Finds values that were acknowledged but are missing from a later read.

use std::collections::BTreeSet;

use super::{Anomaly, Missing, Symptom};
use crate::check::set_full::{LostElement, SetAnalysis};
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::records::Records;
use crate::history::Operation;

/// The maximum number of lost values that are searched for the clearest cause.
const CANDIDATES: usize = 8;

pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let Some(analysis) = records.results.workload_as::<SetAnalysis>() else {
        return Vec::new();
    };
    let mut examples = Vec::new();
    for lost in analysis.lost_elements.iter().take(CANDIDATES) {
        let sightings = records.sightings(&lost.element);
        // Make an example for each node whose last read lacks the value. All of these nodes are tried, because the
        // intended receiver of a dropped message gives a better explanation than the nodes downstream of it.
        let mut nodes = BTreeSet::new();
        let last = sightings
            .iter()
            .filter(|sighting| nodes.insert(&sighting.node));
        let misses =
            last.filter(|last| !last.has_element && records.pair(last.read).0.index > lost.known);
        let mut reads: Vec<&Operation> = misses.map(|last| last.read).collect();
        if reads.is_empty() {
            reads.extend(records.history.get(lost.last_absent));
        }
        examples.extend(reads.into_iter().filter_map(|read| {
            let node = records.node(read);
            let hits = sightings.iter().filter(|sighting| sighting.has_element);
            let best_hit = hits.max_by_key(|hit| (hit.node == node, hit.read.index));
            example(records, lost, read, best_hit.map(|hit| hit.read))
        }));
    }
    examples
}

fn example<'a>(
    records: &'a Records<'a>,
    lost: &'a LostElement,
    read: &'a Operation,
    read_with_value: Option<&'a Operation>,
) -> Option<Anomaly<'a>> {
    let element = &lost.element;
    let mut adds = records.history.pairs().map(|(add, _)| add);
    let add = adds.find(|add| add.f != "read" && add.value == *element)?;
    let mut draft = Draft::new(records);
    draft.subject.member = Some(element);
    let add_event = draft.add_operation(add, Tone::Plain);
    let read_with_value = read_with_value.or_else(|| records.history.get(lost.last_present?));
    let correct_event = read_with_value.map_or(add_event, |read_with_value| {
        draft.add_operation(read_with_value, Tone::Established)
    });
    let wrong_event = draft.add_operation(read, Tone::Wrong);
    draft.clash(correct_event, wrong_event);
    let detail = match (records.answer(add), records.known_node(add)) {
        (None, _) => "another read had returned it".to_owned(),
        (_, Some(node)) => format!("{node} had acknowledged it"),
        (_, None) => "it had been acknowledged".to_owned(),
    };
    let reader_phrase = records.who(&[read], ["did not return", "did not read"]);
    Some(Anomaly {
        detail: Some(detail),
        symptoms: vec![Symptom::Missing(Missing { element, add, read })],
        ..Anomaly::new(
            "lost",
            format!("{reader_phrase} the value {element}"),
            draft,
        )
    })
}
