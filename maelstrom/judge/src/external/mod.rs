//! What `eddy check` needs for the histories of other systems. No checker of a Maelstrom workload uses any of it.
//!
//! - [`reader`] reads a file in any tool's format, and infers what its names and words mean. [`read`] wraps it in
//!   functions that return a history, with which stored runs are read too.
//! - [`models`] checks a history against a model that is chosen by name.
//! - [`exact`] decides isolation levels by a search, where no cycle does.
//!
//! The public items are re-exported as [`check::models`](crate::check::models) and in [`history`](crate::history).

mod exact;
pub mod models;
pub(crate) mod read;
pub(crate) mod reader;
