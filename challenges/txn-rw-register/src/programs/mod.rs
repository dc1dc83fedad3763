//! The steps of the lesson (`README.md`), one program per file.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each step.

pub mod step1_local;
pub mod step2_writes;
pub mod step3_write_sets;
pub mod step4_counters;
pub mod step5_clocks;
pub mod step_durable;
