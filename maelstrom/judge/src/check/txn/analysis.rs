//! What was found in a history, and what the models asked for make of it.

use std::collections::{BTreeMap, BTreeSet};

use super::anomaly::{Anomaly, Class, Order, Shape};
use super::explain::{DataType, Dependency, Explainer, Finding};
use super::graph::{Dependencies, Graph, Relation};
use super::model::{self, Boundary, Model};
use super::order::RealTime;
use super::search;
use super::transaction::Transactions;
use crate::check::{self, Analysis, CheckerError, Contradiction, Verdict};
use crate::edn::Value;

/// How many examples of one anomaly are kept, each with whole transactions.
const EXAMPLES_MAX: usize = 1_000;

/// How many anomalies are explained in words.
const EXPLAINED_MAX: usize = 3;

/// How many examples of one anomaly are returned as contradictions.
const CONTRADICTIONS_MAX: usize = 5;

/// Everything that was found of one anomaly.
#[derive(Clone, Debug, Default)]
struct Findings {
    count: usize,
    examples: Vec<Finding>,
}

/// The anomalies of a history.
#[derive(Clone, Debug, Default)]
pub struct Found(BTreeMap<Anomaly, Findings>);

impl Found {
    /// Adds one.
    pub fn add(&mut self, anomaly: Anomaly, finding: impl FnOnce() -> Finding) {
        let findings = self.0.entry(anomaly).or_default();
        findings.count += 1;
        if findings.examples.len() < EXAMPLES_MAX {
            findings.examples.push(finding());
        }
    }

    fn disputed(&self) -> BTreeSet<Value> {
        let examples = self
            .0
            .iter()
            .filter(|(anomaly, _)| anomaly.disputes_order());
        let examples = examples.flat_map(|(_, findings)| &findings.examples);
        let keys = examples.filter_map(|example| Some(example.subject.as_ref()?.0.clone()));
        keys.collect()
    }
}

/// The models that a run was asked to satisfy.
pub struct Requested {
    forbidden: BTreeSet<Anomaly>,
    unknown: Option<String>,
}

impl Requested {
    /// The models of these names. One that is not known makes the verdict unknown.
    pub fn of(names: &[String]) -> Requested {
        let models = names.iter().filter_map(|name| model::named(name));
        let unknown = names.iter().find(|name| model::named(name).is_none());
        Requested {
            forbidden: models.flat_map(Model::forbidden).collect(),
            unknown: unknown.cloned(),
        }
    }

    /// A remark if the models forbid nothing: then every history is valid.
    fn remark(&self) -> Option<String> {
        let forbids_nothing = self.forbidden.is_empty() && self.unknown.is_none();
        forbids_nothing.then(|| {
            "the consistency models that were asked for forbid no anomaly of transactions, so every history is valid"
                .to_owned()
        })
    }

    /// Whether a transaction has to see what was written before it began.
    pub fn forbids_stale_reads(&self) -> bool {
        let stale = Class {
            shape: Shape::GSingle,
            order: Order::Realtime,
        };
        self.forbidden.contains(&Anomaly::Cycle(stale))
    }

    /// The strongest order in time that a forbidden cycle may need. Stronger ones would only add
    /// links.
    fn order(&self) -> Order {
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

/// Looks for cycles of dependencies in the data, and in the order that the models ask for.
pub fn find_cycles<'h>(
    txns: &Transactions<'h>,
    dependencies: &dyn Dependencies<'h>,
    data: DataType,
    requested: &Requested,
    found: &mut Found,
) {
    let order = match requested.order() {
        // Completions alone say nothing about the time between processes.
        Order::Realtime if !txns.have_invocations() => Order::Process,
        order => order,
    };
    let time = match order {
        Order::Realtime => txns.real_time(),
        _ => RealTime::default(),
    };
    let sessions = match order {
        Order::Process => txns.sessions(),
        _ => Vec::new(),
    };
    let graph = Graph::of(txns.all.len(), |second, add| {
        dependencies.links_to(second, &mut |link| add(link.first.node(), link.relation));
        if let Some(Some(first)) = sessions.get(second) {
            add(*first, Relation::Process);
        }
    });
    if graph.is_empty() && time.is_empty() {
        let words = "no transaction depends on another: there is nothing to check".to_owned();
        found.add(Anomaly::EmptyTransactionGraph, || {
            Finding::new(true.into(), words, Vec::new())
        });
    }
    let explainer = Explainer {
        txns,
        dependencies,
        data,
    };
    for cycle in search::cycles(&graph, &time) {
        found.add(Anomaly::Cycle(cycle.class), || explainer.cycle(&cycle));
    }
}

/// The analysis of a history of transactions.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TxnAnalysis {
    data: DataType,
    failure: Option<CheckerError>,
    found: Found,
    /// Which of the anomalies found count.
    reported: BTreeSet<Anomaly>,
    /// The keys whose versions have no certain order, since reads contradict each other about it, or an update was
    /// lost. What follows from their order proves nothing more.
    disputed: BTreeSet<Value>,
    boundary: Boundary,
    /// What to make of a history in which no transaction depends on another.
    if_empty: Verdict,
    remarks: Vec<String>,
}

impl TxnAnalysis {
    pub(super) fn new(
        data: DataType,
        requested: &Requested,
        found: Found,
        failure: Option<CheckerError>,
    ) -> TxnAnalysis {
        let all: BTreeSet<Anomaly> = found.0.keys().copied().collect();
        let counts = |anomaly: &Anomaly| {
            requested.forbidden.contains(anomaly) || *anomaly == Anomaly::EmptyTransactionGraph
        };
        let unknown_model = requested
            .unknown
            .as_ref()
            .map(|name| CheckerError::new(format!("there is no consistency model called {name}")));
        TxnAnalysis {
            data,
            failure: unknown_model.or(failure),
            reported: all.iter().copied().filter(counts).collect(),
            disputed: found.disputed(),
            boundary: model::boundary(&all),
            found,
            if_empty: Verdict::Unknown,
            remarks: requested.remark().into_iter().collect(),
        }
    }

    /// Adds something that the user should know whatever the verdict is.
    pub(super) fn remarking(mut self, remark: Option<String>) -> TxnAnalysis {
        self.remarks.extend(remark);
        self
    }

    /// Counts it as an anomaly if no transaction depends on another, as Maelstrom does in a run of
    /// txn-rw-register: there, nodes that answer nothing useful are at fault. Else such a history is undecided.
    pub fn with_dependencies_demanded(mut self) -> TxnAnalysis {
        self.if_empty = Verdict::Invalid;
        self
    }

    /// The names of the anomalies that count under the models asked for, sorted.
    pub fn anomaly_types(&self) -> Vec<&'static str> {
        names(&self.reported)
    }

    /// The names of all anomalies found with how often, sorted; those that the models asked for
    /// permit are among them.
    pub fn anomalies(&self) -> BTreeMap<&'static str, usize> {
        let found = self.found.0.iter();
        found
            .map(|(anomaly, findings)| (anomaly.name(), findings.count))
            .collect()
    }

    /// Each anomaly found, by name: what it means, and all examples kept, in words.
    pub fn descriptions(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.found.0.iter().map(|(anomaly, findings)| {
            let mut text = format!("{}\nfound: {}", anomaly.meaning(), findings.count);
            for example in &findings.examples {
                text += &format!("\n\n{}", example.words);
            }
            (anomaly.name(), text)
        })
    }

    /// The dependencies of the cycle by which [`findings`](Analysis::findings) show an anomaly, in the order of
    /// the cycle. Empty if the anomaly was not found or is no cycle.
    pub fn cycle(&self, anomaly: &str) -> &[Dependency] {
        let mut found = self.found.0.iter();
        let found = found.find(|(found, _)| found.name() == anomaly);
        let example = found.and_then(|(_, findings)| self.smallest(findings));
        example.map_or(&[], |example| &example.cycle)
    }

    /// The shortest cycle of each anomaly that counts, with its name. Cycles that need the order of a key about which
    /// reads contradict each other are left out.
    pub fn cycles(&self) -> Vec<(&'static str, &[Dependency])> {
        let cycles = self.reported.iter().filter_map(|anomaly| {
            let examples = self.found.0[anomaly].examples.iter();
            let certain =
                examples.filter(|example| !example.cycle.is_empty() && self.is_certain(example));
            let shortest =
                certain.min_by_key(|example| (example.cycle.len(), example.words.len()))?;
            Some((anomaly.name(), &*shortest.cycle))
        });
        cycles.collect()
    }

    /// The example that takes the fewest words; one that needs no disputed order, if there is one.
    fn smallest<'f>(&self, findings: &'f Findings) -> Option<&'f Finding> {
        let examples = findings.examples.iter();
        examples.min_by_key(|example| (!self.is_certain(example), example.words.len()))
    }

    fn is_certain(&self, example: &Finding) -> bool {
        let mut keys = example.cycle.iter().filter_map(|link| link.key.as_ref());
        keys.all(|key| !self.disputed.contains(key))
    }

    /// The anomalies to explain: all that were found if there is no verdict, else those that count.
    fn shown(&self) -> Vec<Anomaly> {
        let mut shown: Vec<Anomaly> = match self.failure {
            Some(_) => self.found.0.keys().copied().collect(),
            None => self.reported.iter().copied().collect(),
        };
        // It explains something only where nothing else does.
        if self.failure.is_some() || shown.len() > 1 {
            shown.retain(|anomaly| *anomaly != Anomaly::EmptyTransactionGraph);
        }
        shown.sort_by_key(|anomaly| self.is_doubtful(anomaly));
        shown
    }

    /// Whether only a disputed order shows an anomaly.
    fn is_doubtful(&self, anomaly: &Anomaly) -> bool {
        let mut examples = self.found.0[anomaly].examples.iter();
        !examples.any(|example| self.is_certain(example))
    }

    /// The anomalies to hold against the run: none if there is no verdict.
    fn counted(&self) -> Vec<Anomaly> {
        match self.failure {
            Some(_) => Vec::new(),
            None => self.shown(),
        }
    }

    /// An anomaly in words, by its smallest example.
    fn describe(&self, anomaly: Anomaly) -> check::Finding {
        let findings = &self.found.0[&anomaly];
        let smallest = self.smallest(findings);
        let words = smallest.map_or("", |example| &example.words);
        let more = match findings.count {
            1 => String::new(),
            count => format!(" (the smallest of {count})"),
        };
        let (name, meaning) = (anomaly.name(), anomaly.meaning());
        let text = format!("{name}: {meaning}{more}\n  {}", words.replace('\n', "\n  "));
        let operations = smallest.map_or(&[][..], |example| &example.operations);
        check::Finding::new(name, text, operations)
    }

    /// The models that the run violates, whether asked for or not.
    pub fn boundary(&self) -> &Boundary {
        &self.boundary
    }
}

fn names<'a>(anomalies: impl IntoIterator<Item = &'a Anomaly>) -> Vec<&'static str> {
    let mut names: Vec<_> = anomalies
        .into_iter()
        .map(|anomaly| anomaly.name())
        .collect();
    names.sort();
    names
}

impl Analysis for TxnAnalysis {
    /// Upstream's search for dirty updates gives up on an element that was never appended.
    fn aborts_run(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.fatal)
    }

    fn verdict(&self) -> Verdict {
        let empty = BTreeSet::from([Anomaly::EmptyTransactionGraph]);
        match &self.reported {
            _ if self.failure.is_some() => Verdict::Unknown,
            reported if *reported == empty => self.if_empty,
            reported => Verdict::from_valid(reported.is_empty()),
        }
    }

    fn proves_anomaly(&self) -> bool {
        let mut counted = self.reported.iter();
        self.failure.is_none() && counted.any(|anomaly| *anomaly != Anomaly::EmptyTransactionGraph)
    }

    fn to_edn(&self) -> Value {
        if let Some(failure) = &self.failure {
            return failure.to_edn();
        }
        let verdict = ("valid?", self.verdict().to_edn());
        let types = Value::list(self.anomaly_types().into_iter().map(Value::keyword));
        if self.reported.is_empty() {
            return match self.data {
                DataType::List => Value::map([verdict]),
                DataType::Register => {
                    Value::map([verdict, ("anomaly-types", types), ("anomalies", Value::Nil)])
                }
            };
        }
        let anomalies = self.reported.iter().map(|anomaly| {
            let examples = &self.found.0[anomaly].examples;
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
        let counted = self.counted().into_iter();
        counted.map(|anomaly| self.describe(anomaly)).collect()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        let found = self.counted().into_iter().flat_map(|anomaly| {
            let examples = self.found.0[&anomaly].examples.iter();
            let mut examples: Vec<&Finding> = examples
                .filter(|example| self.is_certain(example))
                .collect();
            examples.sort_by_key(|example| example.words.len());
            let examples = examples.into_iter().take(CONTRADICTIONS_MAX);
            examples.map(move |example| {
                let text = example.short.as_ref().unwrap_or(&example.words);
                let found = Contradiction::new(anomaly.name(), &**text, &*example.operations);
                let (key, versions) = example.subject.clone().unzip();
                found.about(anomaly.flaw(), key, versions.unwrap_or_default())
            })
        });
        found.collect()
    }

    fn explanation(&self) -> Option<String> {
        if self.verdict() == Verdict::Valid {
            return None;
        }
        let shown = self.shown();
        let failure = self.failure.iter().map(|failure| failure.message.clone());
        let certain = shown.partition_point(|anomaly| !self.is_doubtful(anomaly));
        let explained = certain.clamp(1, EXPLAINED_MAX);
        let examples = shown.iter().take(explained);
        let examples = examples.map(|anomaly| self.describe(*anomaly).text);
        let mut lines: Vec<String> = failure.chain(examples).collect();
        if let Some(more @ [_, ..]) = shown.get(explained..) {
            lines.push(format!("also found: {}", names(more).join(", ")));
        }
        Some(lines.join("\n"))
    }

    fn remarks(&self) -> Vec<String> {
        self.remarks.clone()
    }
}
