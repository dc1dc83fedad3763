//! The steps that lead to the solution.
//!
//! All steps use the node from module `hardened::node`. Modules `one_node` and `bully` are steps 1 and 2, and module
//! `ring` is a variant of step 2. Steps 3 to 5 replicate their shards with the Raft groups from module
//! `hardened::consensus`. Step 3 has a single shard, step 4 splits orders across shards (module `parts`), and step 5
//! commits them atomically (module `hardened::orders`).

pub(crate) mod bully;
pub(crate) mod one_node;
mod parts;
pub(crate) mod primary;
pub(crate) mod ring;
