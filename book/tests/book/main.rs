//! Tests of the book's simulator and lessons, and of all solutions in its catalog.
//!
//! `maelstrom_options` and `large_clusters` are separate programs, because `make sim` and the manual run them by name.

mod answers;
mod broken_replies;
mod lessons;
mod module;
mod odd_requests;
#[path = "../solutions/mod.rs"]
mod solutions;
