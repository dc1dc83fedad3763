//! The steps of the lesson. Each step is a version of the online shop, and the steps lead up to the final solution.
//!
//! - Step 1 (module `step1_one_node`) keeps all data on one node.
//! - Step 2 (module `step2_bully`) adds primary-backup replication. Module `variant_ring` is a variant of this step.
//! - Step 3 replicates a single shard with Raft.
//! - Step 4 (module `step4_parts`) splits each order across several shards.
//! - Step 5 (module `hardened::orders`) commits an order atomically across its shards.
//!
//! All steps share the node implementation in `hardened::node`. Steps 3 to 5 also share the Raft groups in
//! `hardened::consensus`.

pub(crate) mod primary;
pub(crate) mod step1_one_node;
pub(crate) mod step2_bully;
mod step4_parts;
pub(crate) mod variant_ring;
