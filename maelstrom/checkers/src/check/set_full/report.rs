//! Builds the set checker's results and explanation from the outcome of each element.
//!
//! An element becomes *known* when its `add` operation is acknowledged or when a read first returns
//! it. A known element is *lost* if the last read missed it, or if any read in the run's final
//! phase missed it. An element is *stable* if it is not lost and the last read returned it. All
//! remaining elements count as *never read*.
//!
//! The *stable latency* of an element measures how long reads kept missing it after it became
//! known. A stable element is *stale* if this latency is greater than zero.

use std::cmp::Reverse;
use std::time::Duration;

use super::elements::Element;
use super::{LostElement, NodeOf, Outcome, SetAnalysis, StaleElement, WORST_STALE_MAX, missing};
use crate::chart::{Chart, Group};
use crate::check::connectivity::Cluster;
use crate::check::findings::indented;
use crate::check::{Analysis, Contradiction, Figure, Finding, Flaw, Verdict, cite};
use crate::edn::Value;
use crate::history::{History, Kind, Operation, quantile};

/// The maximum number of lost elements that an explanation describes.
const MAX_EXPLAINED: usize = 3;

/// The maximum number of lost elements that get a `Contradiction`, which is a counterexample in
/// structured form.
const MAX_CONTRADICTIONS: usize = 20;

/// Summarizes the outcomes of `elements`, which must be sorted by value. `add_function` is the
/// workload's name for the add operation.
pub(super) fn analyze(
    history: &History,
    add_function: &str,
    elements: Vec<Element>,
    node_of: &NodeOf<'_>,
    cluster: Option<&Cluster<'_>>,
) -> SetAnalysis {
    let with_outcome = |outcome| elements.iter().filter(move |e| e.outcome() == outcome);
    let values = |outcome| with_outcome(outcome).map(|e| e.value.clone()).collect();

    let latency = |element: &Element| element.latency(history, element.last_absent);
    let stable: Vec<_> = with_outcome(Outcome::Stable)
        .map(|e| (latency(e), e))
        .collect();
    let stale: Vec<_> = stable
        .iter()
        .copied()
        .filter(|(latency, _)| !latency.is_zero())
        .collect();

    let lost: Vec<_> = with_outcome(Outcome::Lost).collect();
    let lost_latency = |element: &&Element| element.latency(history, element.last_present);

    let contradictions: Vec<Contradiction> = lost
        .iter()
        .take(MAX_CONTRADICTIONS)
        .map(|element| contradiction(history, element))
        .collect();
    let explanation = if !lost.is_empty() {
        Some(explain_losses(history, &elements, &lost, node_of))
    } else if stable.is_empty() {
        Some(explain_unknown_verdict(
            history,
            add_function,
            elements.len(),
        ))
    } else {
        None
    };
    SetAnalysis {
        attempt_count: elements.len(),
        stable_count: stable.len(),
        lost: values(Outcome::Lost),
        lost_elements: lost_elements(history, &lost),
        never_read: values(Outcome::NeverRead),
        stale: stale.iter().map(|(_, e)| e.value.clone()).collect(),
        worst_stale: worst_stale(history, add_function, stale),
        repeated: elements
            .iter()
            .filter(|element| element.max_copies > 1)
            .map(|element| (element.value.clone(), element.max_copies))
            .collect(),
        stable_latencies: sorted(stable.iter().map(|(latency, _)| *latency)),
        stable_latency_upper_bounds: stable_latency_bounds(history, &stable),
        connected_latencies: cluster.map_or_default(|cluster| cluster.measure(history, &stable)),
        lost_latencies: sorted(lost.iter().map(lost_latency)),
        contradictions,
        explanation,
    }
}

/// Explains the verdict `invalid`: lists the missing values, and gives a few examples.
fn explain_losses(
    history: &History,
    elements: &[Element],
    lost: &[&Element],
    node_of: &NodeOf<'_>,
) -> String {
    let mut lines = missing::describe(history, elements, lost, node_of);
    let texts = lost
        .iter()
        .map(|element| contradiction(history, element).text);
    let examples = indented(texts, MAX_EXPLAINED);
    lines.push(format!("lost elements: {}{examples}", lost.len()));
    lines.join("\n")
}

/// Returns the elements with the highest latencies, highest first. `stale` pairs each element with
/// its stable latency.
fn worst_stale(
    history: &History,
    add_function: &str,
    mut stale: Vec<(Duration, &Element)>,
) -> Vec<StaleElement> {
    stale.sort_by_key(|(latency, element)| Reverse((*latency, element.value)));
    stale
        .into_iter()
        .take(WORST_STALE_MAX)
        .filter_map(|(latency, element)| stale_element(history, add_function, element, latency))
        .collect()
}

/// Returns the lost elements, sorted by when they became known. Each element comes with the
/// operations that prove its loss.
fn lost_elements(history: &History, lost: &[&Element]) -> Vec<LostElement> {
    let completion = |invocation: usize| {
        let completion = history.completion(history.get(invocation)?)?;
        Some(completion.index)
    };
    let elements = lost.iter().filter_map(|element| {
        Some(LostElement {
            element: element.value.clone(),
            known: element.known_index?,
            last_present: element.last_present.and_then(completion),
            last_absent: completion(element.last_absent?)?,
        })
    });
    let mut elements: Vec<LostElement> = elements.collect();
    elements.sort_by_key(|element| element.known);
    elements
}

/// Returns an upper bound on the stable latency of each element, in ascending order.
///
/// Consider the reads that began after an element became known, in invocation order. From some read
/// onward, all of them contain the element. The bound is the time from when the element became
/// known until that read completed.
fn stable_latency_bounds(history: &History, stable: &[(Duration, &Element)]) -> Vec<Duration> {
    let reads: Vec<(usize, Duration)> = history
        .pairs()
        .filter(|(op, _)| op.f == "read")
        .filter_map(|(invocation, completion)| {
            let response = completion.filter(|op| op.kind == Kind::Ok)?;
            Some((invocation.index, response.time))
        })
        .collect();
    let bounds = stable.iter().filter_map(|(_, element)| {
        let known = element.known_index?;
        let search_start_index = element.last_absent.unwrap_or(0).max(known);
        let next =
            reads.partition_point(|(invocation_index, _)| *invocation_index <= search_start_index);
        let (_, completion_time) = reads.get(next)?;
        Some(completion_time.saturating_sub(history.get(known)?.time))
    });
    sorted(bounds)
}

fn sorted(latencies: impl Iterator<Item = Duration>) -> Vec<Duration> {
    let mut latencies: Vec<_> = latencies.collect();
    latencies.sort_unstable();
    latencies
}

fn stale_element(
    history: &History,
    add_function: &str,
    element: &Element,
    stable_latency: Duration,
) -> Option<StaleElement> {
    let mut known = history.get(element.known_index?)?.clone();
    if known.f == add_function {
        // In the results, this operation is always named `add`, even if the workload has another
        // name for it, such as `broadcast`.
        known.f = "add".into();
    }
    Some(StaleElement {
        element: element.value.clone(),
        stable_latency,
        known,
        last_absent: history.get(element.last_absent?)?.clone(),
    })
}

/// Describes a lost element, and cites the operations that prove the loss.
fn contradiction(history: &History, element: &Element) -> Contradiction {
    // Explanations and reports identify an operation by its completion entry, not by its
    // invocation.
    let cite_completion = |index: Option<usize>| {
        let entry = history.get(index?)?;
        Some(cite(history.completion(entry).unwrap_or(entry)))
    };
    let known = cite_completion(element.known_index).unwrap_or_default();
    let verb = match element.known_index.and_then(|i| history.get(i)) {
        Some(op) if op.f == "read" => "first read by",
        _ => "acknowledged to",
    };
    let present = match cite_completion(element.last_present) {
        Some(read) => format!("read by {read}"),
        None => "never read".to_owned(),
    };
    let absent = cite_completion(element.last_absent).unwrap_or_default();
    let value = element.value;
    let text = format!("value {value}: {verb} {known}, {present}, missing for {absent}");
    let evidence = [
        element.known_index,
        element.last_present,
        element.last_absent,
    ];
    let evidence: Vec<usize> = evidence.into_iter().flatten().collect();
    Contradiction::new("lost", text, evidence).about(Flaw::Lost, None, vec![value.clone()])
}

/// Explains the verdict `unknown`. The checker gives this verdict if there are neither stable nor
/// lost elements.
fn explain_unknown_verdict(history: &History, add_function: &str, attempt_count: usize) -> String {
    let is_ok_read = |op: &&Operation| op.kind == Kind::Ok && op.f == "read";
    let reads = history.clients().filter(is_ok_read).count();
    format!(
        "no value became stable, so nothing was tested ({add_function} operations: {attempt_count}, completed reads: {reads})"
    )
}

/// The maximum number of lost elements whose path through the cluster appears in the report.
const MAX_TRACED: usize = 2;

impl Analysis for SetAnalysis {
    fn values_to_trace(&self) -> Vec<Value> {
        self.lost.iter().take(MAX_TRACED).cloned().collect()
    }

    fn findings(&self) -> Vec<Finding> {
        if self.lost.is_empty() {
            return Vec::new();
        }
        let evidence: Vec<usize> = self
            .lost_elements
            .iter()
            .flat_map(|element| {
                let sightings = [Some(element.known), element.last_present];
                sightings.into_iter().flatten().chain([element.last_absent])
            })
            .collect();
        self.explanation
            .iter()
            .map(|text| Finding::new("lost", text, &*evidence))
            .collect()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        self.contradictions.clone()
    }

    fn remarks(&self) -> Vec<String> {
        let Some((value, copies)) = self.repeated.first() else {
            return Vec::new();
        };
        let others = match self.repeated.len() - 1 {
            0 => String::new(),
            1 => ", and 1 other value was repeated too".to_owned(),
            count => format!(", and {count} other values were repeated too"),
        };
        vec![format!(
            "a read had {copies} copies of the value {value}{others}. Maelstrom accepts duplicates, but a set should have none"
        )]
    }

    fn verdict(&self) -> Verdict {
        if !self.lost.is_empty() {
            Verdict::Invalid
        } else if self.stable_count == 0 {
            Verdict::Unknown
        } else {
            Verdict::Valid
        }
    }

    fn to_edn(&self) -> Value {
        let mut entries = vec![
            ("valid?", self.verdict().to_edn()),
            ("attempt-count", self.attempt_count.into()),
            ("stable-count", self.stable_count.into()),
            ("lost-count", self.lost.len().into()),
            ("lost", Value::list(self.lost.iter().cloned())),
            ("never-read-count", self.never_read.len().into()),
            ("never-read", Value::list(self.never_read.iter().cloned())),
            ("stale-count", self.stale.len().into()),
            ("stale", Value::list(self.stale.iter().cloned())),
            (
                "worst-stale",
                Value::list(self.worst_stale.iter().map(StaleElement::to_edn)),
            ),
            // The next two fields are always 0 and empty, as in Maelstrom.
            ("duplicated-count", 0.into()),
            ("duplicated", Value::map([])),
        ];
        let latencies = [
            ("stable-latencies", &self.stable_latencies),
            ("lost-latencies", &self.lost_latencies),
        ];
        for (name, samples) in latencies {
            if !samples.is_empty() {
                entries.push((name, quantiles_to_edn(samples)));
            }
        }
        entries.extend(self.connected_latencies.entries());
        Value::map(entries)
    }

    fn explanation(&self) -> Option<String> {
        self.explanation.clone()
    }

    fn charts(&self, _: &History) -> Vec<Chart> {
        let groups = [
            ("stable latency", &self.stable_latencies),
            ("upper bound", &self.stable_latency_upper_bounds),
        ];
        let groups = groups.map(|(name, latencies)| {
            let samples = latencies
                .iter()
                .map(|latency| latency.as_secs_f64() * 1000.0);
            Group {
                name: name.to_owned(),
                samples: samples.collect(),
            }
        });
        vec![Chart::Distribution {
            title: "Stable latency: from the acknowledgement until every read has the value"
                .to_owned(),
            unit: "ms".to_owned(),
            groups: groups.into(),
        }]
    }

    fn figures(&self) -> Vec<Figure> {
        let figures = [
            ("stable-latency-bound-median-ms", 0.5),
            ("stable-latency-bound-max-ms", 1.0),
        ];
        let figures = figures.map(|(name, q)| {
            let latency = self.stable_latency_bound(q);
            Figure {
                name: name.to_owned(),
                value: latency.map(|latency| latency.as_millis() as f64),
            }
        });
        figures.into()
    }
}

pub(in crate::check) fn quantiles_to_edn(latencies: &[Duration]) -> Value {
    // The keys are the quantiles. Maelstrom prints the quantiles 0 and 1 as integers.
    let keys = [0.into(), 0.5.into(), 0.95.into(), 0.99.into(), 1.into()];
    let entries = keys.into_iter().filter_map(|key: Value| {
        let latency = quantile(latencies, key.as_number()?)?;
        Some((key, millis(latency)))
    });
    Value::Map(entries.collect())
}

pub(in crate::check) fn millis(duration: Duration) -> Value {
    Value::from(duration.as_millis() as i128)
}

impl StaleElement {
    fn to_edn(&self) -> Value {
        Value::map([
            ("element", self.element.clone()),
            ("outcome", Value::keyword("stable")),
            ("stable-latency", millis(self.stable_latency)),
            ("lost-latency", Value::Nil),
            ("known", self.known.to_edn()),
            ("last-absent", self.last_absent.to_edn()),
        ])
    }
}
