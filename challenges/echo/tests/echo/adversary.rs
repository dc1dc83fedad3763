//! Tests the solution against the adversary,
//! a nemesis that watches the traffic and attacks the node in charge.

use eddy_bench::simulation::secs;

use crate::attack::{Traffic, assert_survives};

#[test]
fn echoed_values_are_correct_despite_kills() {
    // The swarm generates random test configurations, in which the adversary may kill nodes.
    let swarm = crate::swarm().time_limit(secs(3), secs(1));
    assert_survives(swarm, Traffic::NoneBetweenNodes, crate::run);
}
