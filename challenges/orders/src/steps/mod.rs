//! The steps of the lesson. Each step is a version of the online shop, and the steps lead up to the final solution.
//!
//! - Step 1 (module `one_node`) keeps all data on one node.
//! - Step 2 (module `bully`) adds primary-backup replication. Module `ring` is a variant of this step.
//! - Step 3 replicates a single shard with Raft.
//! - Step 4 (module `parts`) splits each order across several shards.
//! - Step 5 (module `hardened::orders`) commits an order atomically across its shards.
//!
//! All steps share the node implementation in `hardened::node`. Steps 3 to 5 also share the Raft groups in
//! `hardened::consensus`.

// The files are named so that they sort in the order of the lesson.
#[path = "step2_bully.rs"]
pub(crate) mod bully;
#[path = "step1_one_node.rs"]
pub(crate) mod one_node;
#[path = "step4_parts.rs"]
mod parts;
pub(crate) mod primary;
#[path = "variant_ring.rs"]
pub(crate) mod ring;
