//! The steps of the lesson, one program per file. Those of `README.md` are here, and those of `FAILOVER.md` are in `failover/`.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each step.

pub mod failover;
pub mod step1_flood;
pub mod step2_retry;
pub mod step3_gossip;
pub mod step4_star;
pub mod step5_batches;
pub mod step_durable;
pub mod variant_clusters;
pub mod variant_timed;
pub mod variant_tree;
