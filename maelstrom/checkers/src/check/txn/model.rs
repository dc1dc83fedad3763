//! The table of consistency models. Each row lists the anomalies that a model forbids, and the
//! weaker models that it implies.
//!
//! A model forbids the anomalies in its own row, plus everything that those weaker models forbid.
//! The checker uses the table to decide whether an anomaly is forbidden under the user's chosen
//! models, and to list the models that a run violates.
//!
//! The models come from Adya's thesis ("Weak Consistency", 1999) and from Cerone, Bernardi and
//! Gotsman ("A Framework for Transactional Consistency Models with Atomic Visibility", 2015). The
//! table also has `strong-session-*` variants, which add process order, and `strong-*` variants,
//! which add real-time order.

use std::collections::BTreeSet;

use super::anomaly::Anomaly::{self, *};
use super::anomaly::Order::{Data, Process, Realtime};
use super::anomaly::Shape::{self, *};
use super::anomaly::{Class, Order};

/// A consistency model.
pub(super) struct Model {
    /// The canonical name.
    pub name: &'static str,
    /// Alternative names.
    aliases: &'static [&'static str],
    /// The weaker models that this model directly implies. A history that violates one of them also
    /// violates this model.
    implies: &'static [&'static str],
    /// The anomalies that this model forbids. The list need not repeat anomalies that the weaker
    /// models forbid.
    forbids: &'static [Anomaly],
}

const fn model(
    name: &'static str,
    aliases: &'static [&'static str],
    implies: &'static [&'static str],
    forbids: &'static [Anomaly],
) -> Model {
    Model {
        name,
        aliases,
        implies,
        forbids,
    }
}

const fn cycle(shape: Shape, order: Order) -> Anomaly {
    Cycle(Class { shape, order })
}

/// All models. Each model comes after the weaker models that it implies. A row has the name, the
/// aliases, the implied models and the forbidden anomalies.
///
/// The rows from `view-serializable` onward list no anomalies. Users may select these models, but
/// this checker cannot detect violations of them. Some of these models apply to single operations
/// rather than to transactions. The rest are defined by orderings that the checker cannot infer
/// from the dependencies between transactions.
#[rustfmt::skip]
static MODELS: &[Model] = &[
    model("read-uncommitted", &["PL-1"], &[],
        &[cycle(G0, Data), DuplicateElements, CyclicVersions]),
    model("strong-session-read-uncommitted", &["strong-session-PL-1"], &["read-uncommitted"],
        &[cycle(G0, Process)]),
    model("strong-read-uncommitted", &["strong-PL-1"], &["strong-session-read-uncommitted"],
        &[cycle(G0, Realtime)]),

    model("read-committed", &["PL-2"], &["read-uncommitted"],
        &[cycle(G1c, Data), G1a, G1b, DirtyUpdate, IncompatibleOrder, FutureRead]),
    model("strong-session-read-committed", &["strong-session-PL-2"],
        &["read-committed", "strong-session-read-uncommitted"], &[cycle(G1c, Process)]),
    model("strong-read-committed", &["strong-PL-2"],
        &["strong-session-read-committed", "strong-read-uncommitted"], &[cycle(G1c, Realtime)]),

    model("monotonic-atomic-view", &[], &["read-committed"], &[]),
    model("monotonic-view", &["PL-2L"], &["read-committed"], &[]),
    model("monotonic-snapshot-read", &["PL-MSR"], &["read-committed"], &[]),
    model("cursor-stability", &["PL-CS"], &["read-committed"], &[LostUpdate]),
    model("consistent-view", &["PL-2+"], &["monotonic-view", "cursor-stability"],
        &[cycle(GSingle, Data)]),
    model("forward-consistent-view", &["PL-FCV"], &["consistent-view"], &[]),
    model("repeatable-read", &["PL-2.99"], &["cursor-stability", "monotonic-atomic-view"],
        &[cycle(GSingle, Data), cycle(GNonadjacent, Data), cycle(G2, Data)]),
    model("update-serializable", &["PL-3U"], &["forward-consistent-view"], &[]),

    model("read-atomic", &[], &["monotonic-atomic-view"], &[Internal]),
    model("causal-cerone", &[], &["read-atomic"], &[]),
    model("update-atomic", &["ROLA"], &["read-atomic"], &[LostUpdate]),
    model("prefix", &[], &["causal-cerone"], &[]),
    model("parallel-snapshot-isolation", &[], &["causal-cerone", "update-atomic"], &[]),

    model("snapshot-isolation", &["PL-SI"],
        &["forward-consistent-view", "monotonic-snapshot-read", "parallel-snapshot-isolation",
          "prefix"],
        &[cycle(GNonadjacent, Data)]),
    model("strong-session-snapshot-isolation", &["strong-session-PL-SI"],
        &["snapshot-isolation", "strong-session-read-committed"],
        &[cycle(GSingle, Process), cycle(GNonadjacent, Process)]),
    model("strong-snapshot-isolation", &["strong-PL-SI"],
        &["strong-session-snapshot-isolation", "strong-read-committed"],
        &[cycle(GSingle, Realtime), cycle(GNonadjacent, Realtime)]),

    model("serializable", &["PL-3", "conflict-serializable"],
        &["repeatable-read", "snapshot-isolation", "update-serializable"], &[]),
    model("strong-session-serializable", &["strong-session-PL-3"],
        &["serializable", "strong-session-snapshot-isolation"], &[cycle(G2, Process)]),
    model("strong-serializable", &["strict-serializable", "PL-SS", "strong-PL-3", "strong-1SR"],
        &["strong-session-serializable", "strong-snapshot-isolation"], &[cycle(G2, Realtime)]),

    model("view-serializable", &[], &[], &[]),
    model("session-serializable", &[], &[], &[]),
    model("1SR", &[], &[], &[]),
    model("linearizable", &[], &[], &[]),
    model("sequential", &[], &[], &[]),
    model("causal", &[], &[], &[]),
    model("PRAM", &["pram"], &[], &[]),
    model("monotonic-reads", &[], &[], &[]),
    model("monotonic-writes", &[], &[], &[]),
    model("read-your-writes", &[], &[], &[]),
    model("writes-follow-reads", &[], &[], &[]),
];

/// Returns whether `name` is a known consistency model.
pub fn is_model(name: &str) -> bool {
    find_by_name(name).is_some()
}

/// Returns the names and aliases of all consistency models, weakest first.
pub fn model_names() -> Vec<&'static str> {
    let names = MODELS.iter().flat_map(|model| {
        let canonical = std::iter::once(&model.name);
        canonical.chain(model.aliases)
    });
    names.copied().collect()
}

/// Returns the main name of the model with this name or alias.
pub fn canonical_model_name(name: &str) -> Option<&'static str> {
    find_by_name(name).map(|model| model.name)
}

/// Looks up a model by its name or an alias.
pub(super) fn find_by_name(name: &str) -> Option<&'static Model> {
    MODELS
        .iter()
        .find(|model| model.name == name || model.aliases.contains(&name))
}

impl Model {
    /// Returns this model and every weaker model that it implies, directly or transitively.
    fn self_and_implied_models(&'static self) -> Vec<&'static Model> {
        let mut all = vec![self];
        let mut next_index = 0;
        while let Some(model) = all.get(next_index) {
            for name in model.implies {
                let weaker = find_by_name(name).expect("the table names only its own models");
                if !all.iter().any(|known| known.name == weaker.name) {
                    all.push(weaker);
                }
            }
            next_index += 1;
        }
        all
    }

    /// Returns all anomalies that this model forbids.
    pub(super) fn forbidden(&'static self) -> BTreeSet<Anomaly> {
        self.self_and_implied_models()
            .iter()
            .flat_map(|model| model.forbids)
            .copied()
            .collect()
    }
}

/// The models that a run violates. The weakest violated models form the *boundary* between the
/// satisfied models and the violated ones. The fields are named after `:not` and `:also-not` in
/// Elle's results.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Boundary {
    /// The weakest violated models.
    pub not: BTreeSet<&'static str>,
    /// The stronger models, which are violated because they imply a violated model.
    pub also_not: BTreeSet<&'static str>,
}

/// Returns the models that the given anomalies rule out.
pub(super) fn boundary(anomalies: &BTreeSet<Anomaly>) -> Boundary {
    let is_violated = |model: &'static Model| !model.forbidden().is_disjoint(anomalies);
    let mut boundary = Boundary::default();
    for model in MODELS.iter().filter(|model| is_violated(model)) {
        // Skip the first element, which is the model itself.
        if model.self_and_implied_models()[1..]
            .iter()
            .any(|weaker| is_violated(weaker))
        {
            boundary.also_not.insert(model.name);
        } else {
            boundary.not.insert(model.name);
        }
    }
    boundary
}

#[cfg(test)]
mod tests {
    use super::*;

    fn weakest_violated(anomalies: &[Anomaly]) -> Vec<&'static str> {
        let anomalies = anomalies.iter().copied().collect();
        boundary(&anomalies).not.into_iter().collect()
    }

    #[test]
    fn model_names_are_unique_and_resolvable() {
        let mut names = BTreeSet::new();
        for model in MODELS {
            assert!(!model.self_and_implied_models().is_empty());
            for name in [model.name].iter().chain(model.aliases) {
                assert!(names.insert(*name), "{name} twice");
            }
        }
        assert!(find_by_name("no-such-model").is_none());
    }

    #[test]
    fn boundary_lists_weakest_violated_models() {
        assert_eq!(weakest_violated(&[]), [""; 0]);
        assert_eq!(
            weakest_violated(&[cycle(G0, Data), Internal]),
            ["read-uncommitted"]
        );
        assert_eq!(weakest_violated(&[G1a]), ["read-committed"]);
        assert_eq!(
            weakest_violated(&[cycle(GSingle, Data)]),
            ["consistent-view", "repeatable-read"]
        );
        assert_eq!(
            weakest_violated(&[LostUpdate, Internal]),
            ["cursor-stability", "read-atomic"]
        );
        assert_eq!(
            weakest_violated(&[cycle(GNonadjacent, Data)]),
            ["repeatable-read", "snapshot-isolation"]
        );
        assert_eq!(weakest_violated(&[cycle(G2, Data)]), ["repeatable-read"]);
        assert_eq!(
            weakest_violated(&[cycle(GSingle, Realtime)]),
            ["strong-snapshot-isolation"]
        );
        assert_eq!(
            weakest_violated(&[cycle(G2, Realtime)]),
            ["strong-serializable"]
        );
        assert_eq!(weakest_violated(&[EmptyTransactionGraph]), [""; 0]);
    }
}
