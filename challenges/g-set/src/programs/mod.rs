//! The steps of the lesson (`README.md`), one program per file.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code.

pub mod step1_once;
pub mod step2_retry;
