//! The steps of the lesson (`README.md`), one program per file. Those of `FAILOVER.md` are in `failover/`.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each step.

pub mod failover;
pub mod step1_memory;
pub mod step2_read_write;
pub mod step3_compare_and_set;
pub mod step4_leader;
pub mod step_durable;
pub mod variant_copies;
