//! Tests of the `jobs` challenge, in which a cluster distributes jobs among workers. The tests run in virtual time.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod cluster;
#[path = "../../../raft/tests/support/controlled_node.rs"]
mod controlled_node;
mod cost;
mod every_order;
mod options;
mod policies;
mod recovery;
mod requests;
mod steps;
mod swarm;
