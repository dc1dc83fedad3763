//! Tests of the book's simulator and lessons, and of all solutions in its catalog.
//!
//! `maelstrom_options` is a separate program, because `make sim` runs it with more seeds.

mod answers;
mod broken_replies;
mod large_clusters;
mod lessons;
mod module;
mod odd_requests;
#[path = "../solutions/mod.rs"]
mod solutions;
