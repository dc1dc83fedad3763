//! Checks histories of other systems for `eddy check`. The checkers of Maelstrom's workloads do not
//! use this module.
//!
//! - [`reader`] reads a history file in any tool's format, and infers the meaning of its field
//!   names and status words. [`read`] wraps it in functions that return a history. These functions
//!   also read stored runs.
//! - [`models`] checks a history against a model that is chosen by name.
//! - [`exact`] searches for a commit order when cycle detection cannot decide an isolation level.
//!
//! The public items are re-exported as [`check::models`](crate::check::models) and in [`history`](crate::history).

mod exact;
pub mod models;
pub(crate) mod read;
pub(crate) mod reader;
