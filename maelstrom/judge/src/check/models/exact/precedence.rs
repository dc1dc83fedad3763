//! Searches for a commit order: a total order of nodes (transactions) that respects a growing set
//! of precedence constraints.
//!
//! Each constraint is an edge of an acyclic graph. Some edges are *fixed* from the start, and the
//! search adds the others.
//!
//! The caller checks the current order against a consistency model. For each violation, the caller
//! supplies several pairs of nodes. At least one of these pairs must be swapped to repair the
//! violation. The search swaps a pair by adding an edge. The new edge is a *choice* if the search
//! could have tried another pair instead. If no other pair can be swapped, the new edge is
//! *implied*.
//!
//! If no pair can be swapped, the search has reached a *contradiction*. It then reverses the latest
//! choice that led to the contradiction. Unrelated choices are kept. As a result, the costs of
//! searching independent parts of a history add up instead of multiplying (Ginsberg, "Dynamic
//! Backtracking", 1993).

use std::collections::BTreeSet;

use eddy_checkers::check::txn::Node;

/// An index into `Precedence::edges`. Edges that were added later have higher indices.
type EdgeId = u32;

const NO_EDGE: EdgeId = EdgeId::MAX;

/// The constraint that `first` must precede `second`.
#[derive(Clone, Copy)]
struct Edge {
    first: u32,
    second: u32,
    /// The incoming edges of `second` form a linked list. This is the next edge in that list.
    next: EdgeId,
}

/// The justification for an edge, or for a contradiction between edges.
#[derive(Clone, Default)]
struct Proof {
    /// The chosen edges that the proof depends on.
    choices: BTreeSet<EdgeId>,
    /// The edges from which the conclusion follows directly.
    edges: Vec<EdgeId>,
    /// The violations from which the conclusion follows directly. The caller keeps a list of all
    /// violations, and these are indices into that list.
    violation_indices: Vec<usize>,
}

/// An edge that the search added.
struct AddedEdge {
    proof: Proof,
    /// If this edge is a choice, the edges that depend on it, including the edge itself. If this
    /// edge is implied, the list is empty.
    dependents: Vec<EdgeId>,
    is_retracted: bool,
}

/// A proof that no valid order exists. It consists of the nodes and violations involved.
pub(super) struct Refutation {
    pub nodes: Vec<Node>,
    pub violation_indices: BTreeSet<usize>,
}

pub(super) struct Precedence {
    /// The nodes, in their current order.
    order: Vec<u32>,
    /// The position of each node in `order`.
    positions: Vec<u32>,
    edges: Vec<Edge>,
    /// For each node, the head of the linked list of its incoming edges.
    incoming: Vec<EdgeId>,
    /// The number of fixed edges, which come first in `edges`. `added_edges` describes the
    /// remaining edges.
    fixed_edge_count: usize,
    added_edges: Vec<AddedEdge>,
    /// The length of the prefix of `order` that has not changed since the last call to
    /// `take_unchanged_prefix_len`.
    unchanged_prefix_len: usize,
    /// During a traversal, the edge by which each node was reached.
    reached_by: Vec<EdgeId>,
    /// The amount of work done so far, which the caller compares with a budget. Visiting an edge or
    /// a position counts as one step.
    pub steps: usize,
}

impl Precedence {
    /// Creates the initial order by sorting the nodes topologically. The nodes stay in numerical
    /// order as far as the edges allow.
    ///
    /// # Errors
    ///
    /// Returns the nodes of a cycle if the edges contain one.
    pub(super) fn new(node_count: usize, edges: &[(Node, Node)]) -> Result<Precedence, Vec<Node>> {
        const UNSEEN: u32 = u32::MAX;
        const ON_PATH: u32 = u32::MAX - 1;
        let mut precedence = Precedence {
            order: Vec::with_capacity(node_count),
            positions: vec![UNSEEN; node_count],
            edges: Vec::with_capacity(edges.len()),
            incoming: vec![NO_EDGE; node_count],
            fixed_edge_count: edges.len(),
            added_edges: Vec::new(),
            unchanged_prefix_len: node_count,
            reached_by: vec![NO_EDGE; node_count],
            steps: 0,
        };
        for &(first, second) in edges {
            precedence.insert_edge_without_proof(first, second);
        }
        // The current path of a depth-first traversal, which follows edges backward. Each element
        // holds a node and the next incoming edge to follow.
        let mut path: Vec<(Node, EdgeId)> = Vec::new();
        for root in 0..node_count {
            if precedence.positions[root] == UNSEEN {
                precedence.positions[root] = ON_PATH;
                path.push((root, precedence.incoming[root]));
            }
            while let Some((node, edge)) = path.pop() {
                let Some(&Edge { first, next, .. }) = precedence.edges.get(edge as usize) else {
                    precedence.positions[node] = precedence.order.len() as u32;
                    precedence.order.push(node as u32);
                    continue;
                };
                path.push((node, next));
                let first = first as Node;
                if precedence.positions[first] == ON_PATH {
                    let nodes = path.iter().map(|(node, _)| *node);
                    return Err(nodes.skip_while(|node| *node != first).collect());
                } else if precedence.positions[first] == UNSEEN {
                    precedence.positions[first] = ON_PATH;
                    path.push((first, precedence.incoming[first]));
                }
            }
        }
        Ok(precedence)
    }

    /// Returns the node at a position of the order.
    pub(super) fn node_at(&self, position: usize) -> Option<Node> {
        Some(*self.order.get(position)? as Node)
    }

    /// Returns the length of the order's prefix that has not changed since the last call.
    pub(super) fn take_unchanged_prefix_len(&mut self) -> usize {
        std::mem::replace(&mut self.unchanged_prefix_len, self.order.len())
    }

    /// Repairs a violation by swapping the two nodes of one pair in `pairs`. In each pair, the
    /// first node must currently precede the second. If no pair can be swapped, reverses an earlier
    /// choice.
    ///
    /// # Errors
    ///
    /// Returns a refutation if no pair can be swapped, and reversing earlier choices does not help.
    pub(super) fn swap_one_pair(
        &mut self,
        pairs: &[(Node, Node)],
        violation_index: usize,
    ) -> Result<(), Refutation> {
        // The initial order is usually close to a valid order, so a node rarely needs to move far.
        // Start with the pairs whose nodes are closest together.
        let mut pairs = pairs.to_vec();
        pairs.sort_by_key(|&(first, second)| self.positions[second] - self.positions[first]);
        let mut proof = Proof {
            violation_indices: vec![violation_index],
            ..Proof::default()
        };
        for (pair_index, &(first, second)) in pairs.iter().enumerate() {
            match self.move_before(second, first) {
                Err(path) => self.add_path_to_proof(&mut proof, path),
                Ok(()) => {
                    // With pairs left to try, the edge is a choice, which depends only on itself.
                    if pair_index + 1 < pairs.len() {
                        proof = Proof::default();
                        proof.choices.insert(self.edges.len() as EdgeId);
                    }
                    self.add_edge(second, first, proof);
                    return Ok(());
                }
            }
        }
        self.backtrack(proof)
    }

    /// Reverses the latest choice that a contradiction depends on.
    fn backtrack(&mut self, mut proof: Proof) -> Result<(), Refutation> {
        while let Some(choice) = proof.choices.pop_last() {
            self.retract(choice);
            let Edge { first, second, .. } = self.edges[choice as usize];
            loop {
                let Err(path) = self.move_before(second as Node, first as Node) else {
                    self.add_edge(second as Node, first as Node, proof);
                    return Ok(());
                };
                // The edges in `path` prevent the reversal. If they depend on a choice that was
                // made after `choice`, retract that later choice. Otherwise, both orders of the two
                // nodes are impossible, so an earlier choice must be wrong.
                let latest_choice = self.choices_on_path(&path).max();
                match latest_choice {
                    Some(later_choice) if later_choice > choice => self.retract(later_choice),
                    _ => {
                        self.add_path_to_proof(&mut proof, path);
                        break;
                    }
                }
            }
        }
        Err(self.build_refutation(proof))
    }

    /// Moves `node` to just before `other`. Any nodes in between that must precede `node` move with
    /// it. Does nothing if `node` already precedes `other`.
    ///
    /// # Errors
    ///
    /// If `other` must precede `node`, returns the path that forces this order.
    fn move_before(&mut self, node: Node, other: Node) -> Result<(), Vec<EdgeId>> {
        let [start, end] = [other, node].map(|node| self.positions[node] as usize);
        if end < start {
            return Ok(());
        }
        let nodes_to_move = self.mark_predecessors(node, other);
        let mut path = Vec::new();
        let mut id = self.reached_by[other];
        while let Some(edge) = self.edges.get(id as usize) {
            path.push(id);
            id = self.reached_by[edge.second as usize];
        }
        if path.is_empty() {
            let stays_in_place = |candidate: &u32| {
                *candidate != node as u32 && self.reached_by[*candidate as usize] == NO_EDGE
            };
            // The sort is stable, so both the moved nodes and the others keep their relative order.
            self.order[start..=end].sort_by_key(stays_in_place);
            for position in start..=end {
                self.positions[self.order[position] as usize] = position as u32;
            }
            self.unchanged_prefix_len = self.unchanged_prefix_len.min(start);
            self.steps += end - start;
        }
        for node in nodes_to_move {
            self.reached_by[node as usize] = NO_EDGE;
        }
        if path.is_empty() { Ok(()) } else { Err(path) }
    }

    /// Returns `node` and the nodes that must precede it, back to the position of `other`. Stops
    /// early if it reaches `other`. Sets `reached_by` for the predecessors, and the caller must
    /// reset it.
    fn mark_predecessors(&mut self, node: Node, other: Node) -> Vec<u32> {
        let start = self.positions[other] as usize;
        // Follow the incoming edges breadth first, because shorter paths depend on fewer choices.
        let mut nodes = vec![node as u32];
        let mut visited_count = 0;
        while visited_count < nodes.len() && self.reached_by[other] == NO_EDGE {
            let mut id = self.incoming[nodes[visited_count] as usize];
            while let Some(&Edge { first, next, .. }) = self.edges.get(id as usize) {
                let is_between = self.positions[first as usize] as usize >= start;
                if is_between && self.reached_by[first as usize] == NO_EDGE {
                    self.reached_by[first as usize] = id;
                    nodes.push(first);
                }
                self.steps += 1;
                id = next;
            }
            visited_count += 1;
        }
        nodes
    }

    fn insert_edge_without_proof(&mut self, first: Node, second: Node) -> EdgeId {
        let id = self.edges.len() as EdgeId;
        self.edges.push(Edge {
            first: first as u32,
            second: second as u32,
            next: std::mem::replace(&mut self.incoming[second], id),
        });
        id
    }

    /// Inserts a chosen or implied edge into the graph, and stores its proof.
    fn add_edge(&mut self, first: Node, second: Node, proof: Proof) {
        /// The extra steps that are charged for each added edge, because its proof stays in memory
        /// until the search ends. This way, the caller's step budget also limits memory use.
        const STEPS_PER_EDGE: usize = 100;
        /// The extra steps that are charged for each choice and each edge in the proof.
        const STEPS_PER_PROOF_ITEM: usize = 4;
        self.steps +=
            STEPS_PER_EDGE + STEPS_PER_PROOF_ITEM * (proof.choices.len() + proof.edges.len());
        let id = self.insert_edge_without_proof(first, second);
        let choices = proof.choices.clone();
        self.added_edges.push(AddedEdge {
            proof,
            dependents: Vec::new(),
            is_retracted: false,
        });
        for choice in choices {
            self.added_edges[choice as usize - self.fixed_edge_count]
                .dependents
                .push(id);
        }
    }

    /// Removes a chosen edge and all edges that depend on it. The order stays as it is.
    fn retract(&mut self, choice: EdgeId) {
        let chosen_edge = &mut self.added_edges[choice as usize - self.fixed_edge_count];
        for id in std::mem::take(&mut chosen_edge.dependents) {
            let added_edge = &mut self.added_edges[id as usize - self.fixed_edge_count];
            if !added_edge.is_retracted {
                added_edge.is_retracted = true;
                added_edge.proof.choices.clear();
                self.unlink(id);
            }
        }
    }

    /// Removes an edge from the linked list of incoming edges that contains it.
    fn unlink(&mut self, id: EdgeId) {
        let Edge { second, next, .. } = self.edges[id as usize];
        let mut previous_edge = self.incoming[second as usize];
        if previous_edge == id {
            self.incoming[second as usize] = next;
            return;
        }
        while self.edges[previous_edge as usize].next != id {
            previous_edge = self.edges[previous_edge as usize].next;
        }
        self.edges[previous_edge as usize].next = next;
    }

    /// Returns the proof of an added edge, or `None` for a fixed edge.
    fn proof_of(&self, edge: EdgeId) -> Option<&Proof> {
        Some(&self.added_edges[(edge as usize).checked_sub(self.fixed_edge_count)?].proof)
    }

    fn choices_on_path(&self, path: &[EdgeId]) -> impl Iterator<Item = EdgeId> {
        path.iter()
            .filter_map(|edge| self.proof_of(*edge))
            .flat_map(|proof| proof.choices.iter().copied())
    }

    fn add_path_to_proof(&self, proof: &mut Proof, path: Vec<EdgeId>) {
        proof.choices.extend(self.choices_on_path(&path));
        proof.edges.extend(path);
    }

    fn build_refutation(&self, proof: Proof) -> Refutation {
        let mut refutation = Refutation {
            nodes: Vec::new(),
            violation_indices: BTreeSet::from_iter(proof.violation_indices),
        };
        let mut pending = proof.edges;
        let mut seen = BTreeSet::new();
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            let Edge { first, second, .. } = self.edges[id as usize];
            refutation.nodes.extend([first as Node, second as Node]);
            if let Some(proof) = self.proof_of(id) {
                refutation
                    .violation_indices
                    .extend(&proof.violation_indices);
                pending.extend(&proof.edges);
            }
        }
        refutation
    }
}
