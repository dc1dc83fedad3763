//! Implements `eddy check`, which checks histories that other systems recorded. The checkers of
//! Maelstrom's workloads do not use this module.
//!
//! - Module [`reader`] parses a history file in any tool's format. It infers what the file's field
//!   names mean, and which words stand for outcomes such as `ok` and `fail`.
//! - Module [`read`] has convenience functions that call `reader` and return a history. Eddy also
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
