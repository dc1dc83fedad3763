//! Checks histories that other systems recorded, for `eddy check`. The checkers of Maelstrom's
//! workloads do not use this module.
//!
//! - Module [`reader`] reads a history file in any tool's format, and infers the meaning of the
//!   file's field names and status words. Module [`read`] wraps the reader in functions that return
//!   a history. Eddy also uses these functions to load stored runs.
//! - Module [`models`] checks a history against a named model.
//! - Module [`exact`] searches for a commit order when cycle detection cannot decide an isolation
//!   level.
//!
//! The public items are re-exported as [`check::models`](crate::check::models) and in [`history`](crate::history).

mod exact;
pub mod models;
pub(crate) mod read;
pub(crate) mod reader;
