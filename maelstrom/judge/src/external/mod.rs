//! Implements `eddy check`, which checks histories that were recorded by other tools. The checkers
//! for Maelstrom's workloads do not use this module.
//!
//! - Module [`reader`] parses a history file in any tool's format. It infers the meaning of each
//!   field in the file, and which words stand for outcomes such as `ok` and `fail`.
//! - Module [`read`] is a thin wrapper around `reader`. Its functions return a history. Eddy also
//!   uses these functions to load stored runs.
//! - Module [`models`] checks a history against a data model, such as `register` or `queue`.
//! - Module [`exact`] searches for a valid commit order of transactions. It is used when cycle
//!   detection cannot decide whether a history satisfies an isolation level.
//!
//! The public items are re-exported through the modules [`check::models`](crate::check::models) and
//! [`history`](crate::history).

mod exact;
pub mod models;
pub(crate) mod read;
pub(crate) mod reader;
