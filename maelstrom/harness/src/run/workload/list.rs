//! The registry of workloads.

use std::sync::Arc;

use super::{
    AnyWorkload, Broadcast, Decoder, Echo, GCounter, GSet, Jobs, Kafka, LeaderElection, LinKv,
    Orders, PnCounter, TxnListAppend, TxnRwRegister, UniqueIds, Workload,
};
use crate::tools::names::unknown;

/// Returns the built-in workloads, sorted by name.
pub fn built_in() -> Vec<AnyWorkload> {
    vec![
        Arc::new(Broadcast),
        Arc::new(Echo),
        Arc::new(GCounter),
        Arc::new(GSet),
        Arc::new(Jobs),
        Arc::new(Kafka),
        Arc::new(LeaderElection),
        Arc::new(LinKv),
        Arc::new(Orders),
        Arc::new(PnCounter),
        Arc::new(TxnListAppend),
        Arc::new(TxnRwRegister),
        Arc::new(UniqueIds),
    ]
}

/// A list of workloads with unique names.
#[derive(Clone, Debug)]
pub struct Workloads(Vec<AnyWorkload>);

impl Default for Workloads {
    /// Returns the built-in workloads.
    fn default() -> Workloads {
        Workloads(built_in())
    }
}

impl Workloads {
    /// Adds a workload.
    ///
    /// # Panics
    ///
    /// Panics if a workload with the same name exists.
    pub fn add(&mut self, workload: impl Workload + 'static) {
        let name = workload.name();
        assert!(
            self.iter().all(|existing| existing.name() != name),
            "two workloads are called {name}"
        );
        self.0.push(Arc::new(workload));
    }

    /// Returns all workloads in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = &AnyWorkload> {
        self.0.iter()
    }

    /// Returns the decoder for a stored run of the workload `name`. If no workload has this name, the decoder finds no
    /// effects.
    #[doc(hidden)]
    pub fn decoder<'a>(&'a self, name: &'a str) -> Decoder<'a> {
        let workload = self.iter().find(|workload| workload.name() == name);
        workload.map_or(Decoder::unknown(name), |workload| Decoder::of(&**workload))
    }

    /// Returns the workload with this name.
    ///
    /// # Errors
    ///
    /// Returns an error if no workload has this name. The error lists the available workloads.
    pub fn find(&self, name: &str) -> Result<AnyWorkload, String> {
        let workload = self.iter().find(|workload| workload.name() == name);
        workload.cloned().ok_or_else(|| {
            let names: Vec<&str> = self.iter().map(|workload| workload.name()).collect();
            unknown("workload", name, &names)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_workload_by_name() {
        let workloads = Workloads::default();
        for workload in workloads.iter() {
            let found = workloads.find(workload.name()).unwrap();
            assert_eq!(found.name(), workload.name());
        }
        let error = workloads.find("lin-mutex").unwrap_err();
        assert!(error.contains("broadcast, echo"), "{error}");
    }

    #[test]
    #[should_panic(expected = "two workloads are called echo")]
    fn duplicate_workload_name_panics() {
        Workloads::default().add(Echo);
    }
}
