//! The steps of the lesson (`README.md`) and a variant, one program per file.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each numbered step.

pub mod step1_one_key;
pub mod step2_compare_and_set;
pub mod step3_change_first;
pub mod step4_own_key;
pub mod step5_memory;
pub mod variant_push;
