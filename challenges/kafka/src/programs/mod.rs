//! The steps of the lesson (`README.md`), one program per file.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that the lesson
//! shows everything that a numbered step changes.

pub mod compare_and_set;
pub mod copies;
pub mod leader;
pub mod memory;
pub mod read_write;
