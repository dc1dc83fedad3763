//! The transaction checkers, which find isolation anomalies in a history.
//!
//! Clients cannot observe the order in which a database executes transactions. But the values that
//! transactions read and write imply dependencies between them, and if those dependencies form a
//! cycle, no serial order exists. The class of the cycle determines which isolation levels it
//! violates. The method is from Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
//! Experimental Observations" (VLDB 2020), and the cycle classes are from Adya, "Weak Consistency"
//! (1999).
//!
//! - [`list_append`] and [`rw_register`] infer the *version order* (the order in which each key's
//!   values were written), find the anomalies that are not cycles, and yield the dependencies.
//!   Module `graph` stores the dependencies.
//! - Module `order` provides the real-time order, for the consistency models that require it.
//! - Module `components` finds the strongly connected components, and module `search` finds the
//!   cycles of each class in them.
//! - Module `explain` gives the reason for each edge of a cycle.
//! - Module `model` defines the anomalies that each consistency model forbids, and module
//!   `analysis` derives the verdict.
//!
//! Verdicts, anomalies and models match Maelstrom, which uses Elle, except in how cycles are
//! classified. Elle limits its cycle search to one second per component, and explains each edge by
//! a single relation even if several apply. The search here has no time limit and considers all
//! relations, so it may report a more severe class. It also classifies every cycle, whereas Elle
//! sometimes reports only that a cycle exists.

mod analysis;
pub(crate) mod anomaly;
pub(crate) mod components;
mod explain;
pub(crate) mod graph;
pub mod list_append;
mod lost_update;
pub(crate) mod model;
pub(crate) mod order;
pub mod rw_register;
pub(crate) mod search;
#[cfg(test)]
mod testing;
pub(crate) mod transaction;
pub(crate) mod words;

pub use analysis::TxnAnalysis;
pub(crate) use explain::DataType;
pub use explain::Dependency;
pub use model::{Boundary, is_model, model_names};
pub use words::step_in_words;
