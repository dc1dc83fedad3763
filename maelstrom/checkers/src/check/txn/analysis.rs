//! Collects the anomalies in a history of transactions. The verdict depends on whether the
//! requested consistency models forbid these anomalies.

use std::collections::{BTreeMap, BTreeSet};

use super::anomaly::{Anomaly, Class, Order, Shape};
use super::explain::{DataType, Dependency, Example, Explainer};
use super::graph::{Dependencies, Graph, Relation};
use super::model::{self, Boundary, Model};
use super::order::RealTime;
use super::search;
use super::transaction::Transactions;
use crate::check::{self, Analysis, CheckerError, Contradiction, Verdict};
use crate::edn::Value;

/// The maximum number of examples kept per anomaly. The limit matters because each example contains
/// whole transactions.
const EXAMPLES_MAX: usize = 1_000;

/// The maximum number of anomalies that an explanation describes.
const EXPLAINED_ANOMALIES_MAX: usize = 3;

/// The maximum number of examples per anomaly that `contradictions` returns.
const CONTRADICTIONS_MAX: usize = 5;

/// The number of occurrences of one anomaly, with examples.
#[derive(Clone, Debug, Default)]
struct Occurrences {
    count: usize,
    examples: Vec<Example>,
}

/// The anomalies of a history.
#[derive(Clone, Debug, Default)]
pub(super) struct Anomalies(BTreeMap<Anomaly, Occurrences>);

impl Anomalies {
    /// Records an occurrence of an anomaly. `make_example` is called only if the example is kept.
    pub(super) fn add(&mut self, anomaly: Anomaly, make_example: impl FnOnce() -> Example) {
        let occurrences = self.0.entry(anomaly).or_default();
        occurrences.count += 1;
        if occurrences.examples.len() < EXAMPLES_MAX {
            occurrences.examples.push(make_example());
        }
    }

    /// Returns the *disputed* keys. A key is disputed if an anomaly makes the key's version order
    /// (the order of its writes) uncertain.
    fn disputed_keys(&self) -> BTreeSet<Value> {
        self.0
            .iter()
            .filter(|(anomaly, _)| anomaly.makes_order_uncertain())
            .flat_map(|(_, occurrences)| &occurrences.examples)
            .filter_map(|example| example.subject.as_ref())
            .map(|(key, _)| key.clone())
            .collect()
    }
}

/// The consistency models that a history is checked against.
pub(super) struct RequestedModels {
    forbidden: BTreeSet<Anomaly>,
    /// The first requested model name that was not recognized.
    unknown_name: Option<String>,
}

impl RequestedModels {
    /// Looks up models by name. If a name is not recognized, the verdict will be `Unknown`.
    pub(super) fn from_names(names: &[String]) -> RequestedModels {
        let models = names.iter().filter_map(|name| model::find_by_name(name));
        let unknown = names
            .iter()
            .find(|name| model::find_by_name(name).is_none());
        RequestedModels {
            forbidden: models.flat_map(Model::forbidden).collect(),
            unknown_name: unknown.cloned(),
        }
    }

    /// Returns a note for the user if the models forbid no anomaly. Every history is valid under
    /// such models.
    fn remark(&self) -> Option<String> {
        let forbids_nothing = self.forbidden.is_empty() && self.unknown_name.is_none();
        forbids_nothing.then(|| {
            "the requested consistency models forbid no transactional anomaly, so every history is valid"
                .to_owned()
        })
    }

    /// Returns whether a transaction must see the writes that completed before it began.
    pub(super) fn forbids_stale_reads(&self) -> bool {
        let stale = Class {
            shape: Shape::GSingle,
            order: Order::Realtime,
        };
        self.forbidden.contains(&Anomaly::Cycle(stale))
    }

    /// Returns the strongest kind of edge that the cycle search needs in order to find all
    /// forbidden cycles. From weakest to strongest, the kinds are data dependencies, process order
    /// and real-time order.
    fn strongest_order(&self) -> Order {
        let order = |anomaly: &Anomaly| match anomaly {
            Anomaly::Cycle(class) => class.order,
            _ => Order::Data,
        };
        self.forbidden
            .iter()
            .map(order)
            .max()
            .unwrap_or(Order::Data)
    }
}

/// Finds cycles in the dependency graph, and adds them to `detected`. The graph includes edges for
/// process order or real-time order if the requested models need them.
pub(super) fn find_cycles<'h>(
    txns: &Transactions<'h>,
    dependencies: &dyn Dependencies<'h>,
    data_type: DataType,
    requested: &RequestedModels,
    detected: &mut Anomalies,
) {
    let order = match requested.strongest_order() {
        // If the history records no invocations, the real-time order between processes is unknown.
        Order::Realtime if !txns.has_invocations() => Order::Process,
        order => order,
    };
    let real_time = match order {
        Order::Realtime => txns.real_time(),
        _ => RealTime::default(),
    };
    let session_predecessors = match order {
        Order::Process => txns.session_predecessors(),
        _ => Vec::new(),
    };
    // For each transaction `second`, add an edge from each transaction `first` that must precede
    // it.
    let graph = Graph::build(txns.all.len(), |second, add_edge| {
        dependencies.links_to(second, &mut |link| {
            add_edge(link.first.node(), link.relation)
        });
        if let Some(Some(first)) = session_predecessors.get(second) {
            add_edge(*first, Relation::Process);
        }
    });
    if graph.is_empty() && real_time.is_empty() {
        let text = "no transaction depends on another: there is nothing to check".to_owned();
        detected.add(Anomaly::EmptyTransactionGraph, || {
            Example::new(true.into(), text, Vec::new())
        });
    }
    let explainer = Explainer {
        txns,
        dependencies,
        data_type,
    };
    for cycle in search::cycles(&graph, &real_time) {
        detected.add(Anomaly::Cycle(cycle.class), || {
            explainer.explain_cycle(&cycle)
        });
    }
}

/// The analysis of a history of transactions.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TxnAnalysis {
    data_type: DataType,
    /// The reason why the checker could not reach a verdict, if any.
    checker_error: Option<CheckerError>,
    detected: Anomalies,
    /// The detected anomalies that affect the verdict. These are the anomalies that the requested
    /// models forbid, plus `EmptyTransactionGraph` if it was detected.
    reported: BTreeSet<Anomaly>,
    /// The keys whose version order is uncertain, because reads disagree about the order or an
    /// update was lost. A cycle through such a key might be a mere symptom of the disagreement or
    /// the lost update, so explanations prefer other cycles.
    disputed_keys: BTreeSet<Value>,
    /// The consistency models that the history violates, split into the weakest ones and the rest.
    boundary: Boundary,
    /// The verdict for a history in which no transaction depends on another.
    verdict_if_empty: Verdict,
    remarks: Vec<String>,
}

impl TxnAnalysis {
    pub(super) fn new(
        data_type: DataType,
        requested: &RequestedModels,
        detected: Anomalies,
        checker_error: Option<CheckerError>,
    ) -> TxnAnalysis {
        let all: BTreeSet<Anomaly> = detected.0.keys().copied().collect();
        let is_reported = |anomaly: &Anomaly| {
            requested.forbidden.contains(anomaly) || *anomaly == Anomaly::EmptyTransactionGraph
        };
        let unknown_model = requested
            .unknown_name
            .as_ref()
            .map(|name| CheckerError::new(format!("there is no consistency model called {name}")));
        TxnAnalysis {
            data_type,
            checker_error: unknown_model.or(checker_error),
            reported: all.iter().copied().filter(is_reported).collect(),
            disputed_keys: detected.disputed_keys(),
            boundary: model::boundary(&all),
            detected,
            verdict_if_empty: Verdict::Unknown,
            remarks: requested.remark().into_iter().collect(),
        }
    }

    /// Adds a note for the user. The note is shown regardless of the verdict.
    pub(super) fn with_remark(mut self, remark: Option<String>) -> TxnAnalysis {
        self.remarks.extend(remark);
        self
    }

    /// Requires at least one dependency between transactions. A history without dependencies then
    /// gets the verdict `Invalid` instead of `Unknown`. Maelstrom does this for the
    /// `txn-rw-register` workload, where such a history means that the nodes returned nothing
    /// useful.
    #[doc(hidden)]
    pub fn with_dependencies_demanded(mut self) -> TxnAnalysis {
        self.verdict_if_empty = Verdict::Invalid;
        self
    }

    /// Returns the names of the anomalies that affect the verdict, in sorted order. Omits anomalies
    /// that the requested models permit.
    pub fn anomaly_types(&self) -> Vec<&'static str> {
        sorted_names(&self.reported)
    }

    /// Returns the number of occurrences of each anomaly found, including anomalies that the
    /// requested models permit.
    pub fn anomalies(&self) -> BTreeMap<&'static str, usize> {
        self.detected
            .0
            .iter()
            .map(|(anomaly, occurrences)| (anomaly.name(), occurrences.count))
            .collect()
    }

    /// Returns the name and a description of each detected anomaly. A description includes all
    /// stored examples.
    pub fn descriptions(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.detected.0.iter().map(|(anomaly, occurrences)| {
            let mut text = format!("{}\nfound: {}", anomaly.meaning(), occurrences.count);
            for example in &occurrences.examples {
                text += &format!("\n\n{}", example.text);
            }
            (anomaly.name(), text)
        })
    }

    /// Returns an example cycle for the named anomaly, as a sequence of edges. This is the same
    /// cycle that [`findings`](Analysis::findings) describes. The result is empty if the anomaly
    /// was not found or is not a cycle.
    pub fn cycle(&self, anomaly: &str) -> &[Dependency] {
        let entry = self
            .detected
            .0
            .iter()
            .find(|(candidate, _)| candidate.name() == anomaly);
        let example = entry.and_then(|(_, occurrences)| self.smallest_example(occurrences));
        example.map_or(&[], |example| &example.cycle)
    }

    /// Returns the name and shortest cycle of each reported anomaly. Omits cycles through a
    /// disputed key. A key is disputed if another anomaly makes the order of the writes to that key
    /// uncertain.
    pub fn cycles(&self) -> Vec<(&'static str, &[Dependency])> {
        let cycles = self.reported.iter().filter_map(|anomaly| {
            let examples = self.detected.0[anomaly].examples.iter();
            let undisputed =
                examples.filter(|example| !example.cycle.is_empty() && self.is_undisputed(example));
            let shortest =
                undisputed.min_by_key(|example| (example.cycle.len(), example.text.len()))?;
            Some((anomaly.name(), &*shortest.cycle))
        });
        cycles.collect()
    }

    /// Returns the example with the shortest text. Prefers examples that involve no disputed key.
    fn smallest_example<'f>(&self, occurrences: &'f Occurrences) -> Option<&'f Example> {
        occurrences
            .examples
            .iter()
            .min_by_key(|example| (!self.is_undisputed(example), example.text.len()))
    }

    /// Returns whether an example's cycle avoids all disputed keys. An example without a cycle is
    /// undisputed.
    fn is_undisputed(&self, example: &Example) -> bool {
        let mut keys = example.cycle.iter().filter_map(|link| link.key.as_ref());
        keys.all(|key| !self.disputed_keys.contains(key))
    }

    /// Returns the anomalies to explain. These are normally the reported anomalies. If the checker
    /// itself failed, the list includes every detected anomaly. If all examples of an anomaly
    /// involve a disputed key, that anomaly moves to the end of the list.
    fn anomalies_to_explain(&self) -> Vec<Anomaly> {
        let mut anomalies_to_explain: Vec<Anomaly> = match self.checker_error {
            Some(_) => self.detected.0.keys().copied().collect(),
            None => self.reported.iter().copied().collect(),
        };
        // Mention an empty graph only if there is nothing else to explain.
        if self.checker_error.is_some() || anomalies_to_explain.len() > 1 {
            anomalies_to_explain.retain(|anomaly| *anomaly != Anomaly::EmptyTransactionGraph);
        }
        anomalies_to_explain.sort_by_key(|anomaly| self.has_only_disputed_examples(anomaly));
        anomalies_to_explain
    }

    /// Returns whether every example of an anomaly is a cycle through a disputed key.
    fn has_only_disputed_examples(&self, anomaly: &Anomaly) -> bool {
        !self.detected.0[anomaly]
            .examples
            .iter()
            .any(|example| self.is_undisputed(example))
    }

    /// Returns the anomalies that affect the verdict. The result is empty if the checker itself
    /// failed.
    fn conclusive_anomalies(&self) -> Vec<Anomaly> {
        match self.checker_error {
            Some(_) => Vec::new(),
            None => self.anomalies_to_explain(),
        }
    }

    /// Describes an anomaly using its smallest example.
    fn describe(&self, anomaly: Anomaly) -> check::Finding {
        let occurrences = &self.detected.0[&anomaly];
        let smallest_example = self.smallest_example(occurrences);
        let text = smallest_example.map_or("", |example| &example.text);
        let count_note = match occurrences.count {
            1 => String::new(),
            count => format!(" (the smallest of {count})"),
        };
        let name = anomaly.name();
        let meaning = anomaly.meaning();
        let text = format!(
            "{name}: {meaning}{count_note}\n  {}",
            text.replace('\n', "\n  ")
        );
        let operations = smallest_example.map_or(&[][..], |example| &example.operations);
        check::Finding::new(name, text, operations)
    }

    /// Returns the boundary between the consistency models that the history satisfies and those
    /// that it violates. The `Boundary` lists all violated models, even if they were not requested.
    pub fn boundary(&self) -> &Boundary {
        &self.boundary
    }
}

fn to_contradiction(anomaly: Anomaly, example: &Example) -> Contradiction {
    let text = example.summary.as_deref().unwrap_or(&example.text);
    let (key, versions) = example.subject.clone().unzip();
    let contradiction = Contradiction::new(anomaly.name(), text, example.operations.as_slice());
    contradiction.about(anomaly.flaw(), key, versions.unwrap_or_default())
}

fn sorted_names<'a>(anomalies: impl IntoIterator<Item = &'a Anomaly>) -> Vec<&'static str> {
    let mut names: Vec<_> = anomalies
        .into_iter()
        .map(|anomaly| anomaly.name())
        .collect();
    names.sort();
    names
}

impl Analysis for TxnAnalysis {
    /// Returns whether Maelstrom would abort the run because its checker crashes on this history.
    /// That happens if a list contains an element that no transaction appended, and all reads agree
    /// on the list's order.
    fn aborts_run(&self) -> bool {
        self.checker_error.as_ref().is_some_and(|error| error.fatal)
    }

    fn verdict(&self) -> Verdict {
        if self.checker_error.is_some() {
            Verdict::Unknown
        } else if self.reported == BTreeSet::from([Anomaly::EmptyTransactionGraph]) {
            self.verdict_if_empty
        } else {
            Verdict::from_valid(self.reported.is_empty())
        }
    }

    fn proves_anomaly(&self) -> bool {
        let mut reported = self.reported.iter();
        self.checker_error.is_none()
            && reported.any(|anomaly| *anomaly != Anomaly::EmptyTransactionGraph)
    }

    fn to_edn(&self) -> Value {
        if let Some(checker_error) = &self.checker_error {
            return checker_error.to_edn();
        }
        let verdict = ("valid?", self.verdict().to_edn());
        let types = Value::list(self.anomaly_types().into_iter().map(Value::keyword));
        if self.reported.is_empty() {
            return match self.data_type {
                DataType::List => Value::map([verdict]),
                DataType::Register => {
                    Value::map([verdict, ("anomaly-types", types), ("anomalies", Value::Nil)])
                }
            };
        }
        let anomalies = self.reported.iter().map(|anomaly| {
            let examples = &self.detected.0[anomaly].examples;
            let edn = match anomaly {
                Anomaly::EmptyTransactionGraph => true.into(),
                _ => Value::vector(examples.iter().map(|example| example.edn.clone())),
            };
            (anomaly.name(), edn)
        });
        let set = |names: &BTreeSet<&'static str>| {
            Value::set(names.iter().map(|name| Value::keyword(*name)))
        };
        Value::map([
            verdict,
            ("anomaly-types", types),
            ("anomalies", Value::map(anomalies)),
            ("not", set(&self.boundary.not)),
            ("also-not", set(&self.boundary.also_not)),
        ])
    }

    fn findings(&self) -> Vec<check::Finding> {
        self.conclusive_anomalies()
            .into_iter()
            .map(|anomaly| self.describe(anomaly))
            .collect()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        let mut contradictions = Vec::new();
        for anomaly in self.conclusive_anomalies() {
            let mut examples: Vec<&Example> = self.detected.0[&anomaly]
                .examples
                .iter()
                .filter(|example| self.is_undisputed(example))
                .collect();
            examples.sort_by_key(|example| example.text.len());
            for example in examples.into_iter().take(CONTRADICTIONS_MAX) {
                contradictions.push(to_contradiction(anomaly, example));
            }
        }
        contradictions
    }

    fn explanation(&self) -> Option<String> {
        if self.verdict() == Verdict::Valid {
            return None;
        }
        let anomalies_to_explain = self.anomalies_to_explain();
        let error_message = self.checker_error.iter().map(|error| error.message.clone());
        let undisputed_count = anomalies_to_explain
            .partition_point(|anomaly| !self.has_only_disputed_examples(anomaly));
        let explained_count = undisputed_count.clamp(1, EXPLAINED_ANOMALIES_MAX);
        let examples = anomalies_to_explain
            .iter()
            .take(explained_count)
            .map(|anomaly| self.describe(*anomaly).text);
        let mut lines: Vec<String> = error_message.chain(examples).collect();
        if let Some(remaining @ [_, ..]) = anomalies_to_explain.get(explained_count..) {
            lines.push(format!(
                "also found: {}",
                sorted_names(remaining).join(", ")
            ));
        }
        Some(lines.join("\n"))
    }

    fn remarks(&self) -> Vec<String> {
        self.remarks.clone()
    }
}
