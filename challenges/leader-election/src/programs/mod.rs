//! The steps of the lesson (`README.md`), one program per file. Step 4 is `simple.rs`.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each numbered step.

pub mod step1_first_live;
pub mod step2_bully;
pub mod step3_majority;
