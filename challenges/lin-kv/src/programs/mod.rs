//! The steps of the lesson, one program per file. Those of `README.md` are here, and those of `RAFT.md` are in `raft/`.
//!
//! Each file is a complete `src/lib.rs` for the Rust starter, so the files share no code. A test checks that following
//! the lesson produces each numbered step.

pub mod step1_copies;
pub mod step2_primary;
pub mod step3_successor;
pub mod step4_majority;

#[allow(
    dead_code,
    reason = "these serve other workloads, so `--strategy` does not offer them"
)]
mod raft {
    mod step1_elections;
    mod step2_replication;
    mod step3_commitment;
}
