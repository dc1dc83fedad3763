//! Maelstrom registers n0 and its services late, and ignores a node for good if it writes to them before then.

use book::catalog::all;
use eddy_harness::simulation::ms;
use test_support::controlled_node::ControlledNode;

/// Maelstrom does not have these workloads.
const ONLY_ON_EDDY: [&str; 3] = ["jobs", "leader-election", "orders"];

#[test]
fn no_step_sends_a_message_for_five_seconds_unless_it_receives_one() {
    let nodes = ["n0", "n1", "n2"];
    for challenge in all()
        .iter()
        .filter(|challenge| !ONLY_ON_EDDY.contains(&challenge.name))
    {
        for step in &challenge.steps {
            for id in nodes {
                let make_node = step.node_factory();
                let mut node = ControlledNode::start(id, &nodes, move |cx| make_node(cx))
                    .expect("the node starts");
                node.run_for(ms(4990));
                assert_eq!(node.next_line(), None, "{} {}", challenge.name, step.name);
            }
        }
    }
}
