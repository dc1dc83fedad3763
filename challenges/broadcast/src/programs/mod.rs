//! The steps of the lesson (`README.md`), one program per file.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that the lesson
//! shows everything that a numbered step changes.

pub mod batches;
pub mod flood;
pub mod gossip;
pub mod retry;
pub mod star;
pub mod timed;
pub mod tree;
