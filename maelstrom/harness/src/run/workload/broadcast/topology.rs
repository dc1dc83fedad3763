//! The topologies that the broadcast workload suggests to its nodes.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// A network topology, which determines each node's neighbors in the `topology` message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Topology {
    /// A chain.
    Line,
    /// A two-dimensional grid that is as close to square as possible.
    #[default]
    Grid,
    /// A tree in which each node has up to this many children. The nodes fill the tree level by level.
    Tree(usize),
    /// A complete graph: every node is a neighbor of every other node.
    Total,
}

impl Topology {
    /// The topology names that the command line accepts.
    pub const NAMES: [&str; 7] = ["line", "grid", "tree", "tree2", "tree3", "tree4", "total"];

    /// Returns the neighbors of each node. The order of each node's neighbors is the same as in Maelstrom.
    pub(super) fn neighbors(self, nodes: &[String]) -> BTreeMap<String, Vec<String>> {
        let node_count = nodes.len();
        if self == Topology::Line && node_count < 2 {
            return BTreeMap::new();
        }
        // The side length of the smallest square grid that holds all nodes.
        let side = (1..)
            .find(|side| side * side >= node_count)
            .expect("some square is large enough");
        let neighbor_names = |index: usize| -> Vec<String> {
            self.neighbor_indices(index, node_count, side)
                .into_iter()
                .filter_map(|other| nodes.get(other).cloned())
                .collect()
        };
        nodes
            .iter()
            .enumerate()
            .map(|(index, node)| (node.clone(), neighbor_names(index)))
            .collect()
    }

    /// Returns the neighbors of the node at `index`. The list may include indices past the last
    /// node. `side` is the side length of the grid.
    fn neighbor_indices(self, index: usize, node_count: usize, side: usize) -> Vec<usize> {
        let mut neighbors = Vec::new();
        match self {
            Topology::Line => {
                if index > 0 {
                    neighbors.push(index - 1);
                }
                neighbors.push(index + 1);
            }
            Topology::Grid => {
                let column = index % side;
                neighbors.push(index + side);
                if index >= side {
                    neighbors.push(index - side);
                }
                if column + 1 < side {
                    neighbors.push(index + 1);
                }
                if column > 0 {
                    neighbors.push(index - 1);
                }
            }
            Topology::Tree(fanout) => {
                if index > 0 {
                    let parent = (index - 1) / fanout;
                    neighbors.push(parent);
                }
                let children = fanout * index + 1..=fanout * index + fanout;
                neighbors.extend(children);
            }
            Topology::Total => neighbors.extend((0..node_count).filter(|&other| other != index)),
        }
        neighbors
    }
}

impl FromStr for Topology {
    type Err = String;

    fn from_str(name: &str) -> Result<Topology, String> {
        Ok(match name {
            "line" => Topology::Line,
            "grid" => Topology::Grid,
            "tree" | "tree2" => Topology::Tree(2),
            "tree3" => Topology::Tree(3),
            "tree4" => Topology::Tree(4),
            "total" => Topology::Total,
            _ => return Err(format!("must be one of {}", Topology::NAMES.join(", "))),
        })
    }
}

impl fmt::Display for Topology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Topology::Line => f.write_str("line"),
            Topology::Grid => f.write_str("grid"),
            Topology::Tree(2) => f.write_str("tree"),
            Topology::Tree(fanout) => write!(f, "tree{fanout}"),
            Topology::Total => f.write_str("total"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn neighbors_of(topology: Topology, node_count: usize, node: usize) -> Vec<String> {
        let nodes: Vec<String> = (0..node_count).map(|index| format!("n{index}")).collect();
        topology
            .neighbors(&nodes)
            .remove(&nodes[node])
            .unwrap_or_default()
    }

    #[test]
    fn neighbor_order_matches_maelstrom() {
        assert_eq!(neighbors_of(Topology::Grid, 9, 4), ["n7", "n1", "n5", "n3"]);
        assert_eq!(neighbors_of(Topology::Grid, 5, 1), ["n4", "n2", "n0"]);
        assert_eq!(neighbors_of(Topology::Line, 3, 1), ["n0", "n2"]);
        assert_eq!(
            neighbors_of(Topology::Tree(3), 7, 1),
            ["n0", "n4", "n5", "n6"]
        );
        assert_eq!(neighbors_of(Topology::Total, 3, 1), ["n0", "n2"]);
        assert!(neighbors_of(Topology::Line, 1, 0).is_empty());
    }
}
