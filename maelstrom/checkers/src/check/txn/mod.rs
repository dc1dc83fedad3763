//! The transaction checkers, which find isolation anomalies in a history.
//!
//! Clients cannot observe the order in which a database executes transactions. However, the values
//! that are read and written imply dependencies between the transactions. If those dependencies
//! form a cycle, no serial order exists. Each cycle has a *class*, such as G0 or G-single, which
//! determines the consistency models that the cycle violates. The method is from Kingsbury and
//! Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (VLDB 2020), and
//! the cycle classes are from Adya, "Weak Consistency" (1999).
//!
//! - [`list_append`] and [`rw_register`] infer the order in which each key's values were written,
//!   and derive the dependencies from that order. They also find the anomalies that do not involve
//!   a cycle.
//! - Module `graph` stores the dependencies.
//! - Module `order` provides the real-time order, for the consistency models that require it.
//! - Module `components` finds the graph's strongly connected components. Module `search` searches
//!   each component for cycles of each class.
//! - Module `explain` gives the reason for each edge of a cycle.
//! - Module `model` defines the anomalies that each consistency model forbids, and module
//!   `analysis` derives the verdict.
//!
//! Maelstrom uses Elle. These checkers support the same consistency models as Elle, and find the
//! same verdicts and anomalies. The only difference is in how cycles are classified. Elle searches
//! each component for at most one second. If two transactions have several kinds of dependency,
//! Elle labels their edge with only one kind. The search here has no time limit and considers all
//! kinds, so it may report a more severe class. It also classifies every cycle, whereas Elle
//! sometimes reports only that a cycle exists.

mod analysis;
mod anomaly;
pub(crate) mod components;
mod explain;
pub(crate) mod graph;
pub mod list_append;
mod lost_update;
mod model;
pub(crate) mod order;
pub mod rw_register;
pub(crate) mod search;
#[cfg(test)]
mod testing;
#[doc(hidden)]
pub mod transaction;
mod words;

pub use analysis::TxnAnalysis;
pub use anomaly::Order;
pub use explain::{DataType, Dependency};
pub use graph::Node;
pub use model::{Boundary, canonical_model_name, is_model, model_names};
pub use order::RealTime;
pub use words::{format_transaction, step_in_words, step_object, step_verb};
