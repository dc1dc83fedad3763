//! Maelstrom registers n0 and its services late, and ignores a node for good if it writes to them before then.

use eddy_harness::simulation::ms;

use super::Challenge;
use glomers::TestNode;

/// Asserts that a node sends no message for five seconds, unless it receives one.
pub fn no_step_sends_a_message_before_maelstrom_is_ready(challenge: &Challenge) {
    let nodes = ["n0", "n1", "n2"];
    for step in &challenge.steps {
        for id in nodes {
            let mut node =
                TestNode::in_cluster(id, &nodes, step.node_factory()).expect("the node starts");
            node.run_for(ms(4990));
            assert_eq!(node.next_line(), None, "{} {}", challenge.name, step.name);
        }
    }
}
