//! A total order that respects a growing set of precedence constraints, with backtracking.
//!
//! Each constraint is an edge of an acyclic graph. An edge is fixed from the start, chosen by the
//! search, or implied by other edges. A violation of the consistency model lists pairs of nodes,
//! and one pair must be swapped. If no pair can be swapped, the search reverses the latest choice
//! that led to the conflict. Unrelated choices are kept, so the costs of independent parts of a
//! long history add up instead of multiplying (Ginsberg, "Dynamic Backtracking", 1993).

use std::collections::BTreeSet;

use crate::check::txn::graph::Node;

/// An index into the edges. Later edges have higher indices.
type EdgeId = u32;

const NO_EDGE: EdgeId = EdgeId::MAX;

/// The constraint that `first` must precede `second`.
#[derive(Clone, Copy)]
struct Edge {
    first: u32,
    second: u32,
    /// The next edge with the same `second`.
    next: EdgeId,
}

/// The justification for an edge, or for a contradiction between edges.
#[derive(Clone, Default)]
struct Proof {
    /// The chosen edges that the proof depends on.
    choices: BTreeSet<EdgeId>,
    /// The edges that are direct premises.
    edges: Vec<EdgeId>,
    /// The indices of the violations that are direct premises.
    reasons: Vec<usize>,
}

/// An edge that the search added.
struct AddedEdge {
    proof: Proof,
    /// For a chosen edge, the edges that depend on the choice, including the edge itself.
    dependents: Vec<EdgeId>,
    is_retracted: bool,
}

/// The nodes and violations that together rule out every order.
pub(super) struct Refutation {
    pub nodes: Vec<Node>,
    pub reasons: BTreeSet<usize>,
}

pub(super) struct Precedence {
    order: Vec<u32>,
    positions: Vec<u32>,
    edges: Vec<Edge>,
    /// For each node, the head of the linked list of its incoming edges.
    incoming: Vec<EdgeId>,
    /// The number of fixed edges, which come first in `edges`. `added` describes the remaining edges.
    fixed: usize,
    added: Vec<AddedEdge>,
    /// The length of the order's prefix that is unchanged since the last call to `take_unchanged`.
    unchanged: usize,
    /// During a traversal, the edge by which each node was reached.
    reached_by: Vec<EdgeId>,
    /// The work so far, in edges and positions visited.
    pub steps: usize,
}

impl Precedence {
    /// Sorts the nodes topologically, keeping them in numerical order as far as the edges allow.
    ///
    /// # Errors
    ///
    /// Returns the nodes of a cycle if the edges contain one.
    pub fn new(nodes: usize, edges: &[(Node, Node)]) -> Result<Precedence, Vec<Node>> {
        const UNSEEN: u32 = u32::MAX;
        const ON_PATH: u32 = u32::MAX - 1;
        let mut this = Precedence {
            order: Vec::with_capacity(nodes),
            positions: vec![UNSEEN; nodes],
            edges: Vec::with_capacity(edges.len()),
            incoming: vec![NO_EDGE; nodes],
            fixed: edges.len(),
            added: Vec::new(),
            unchanged: nodes,
            reached_by: vec![NO_EDGE; nodes],
            steps: 0,
        };
        for &(first, second) in edges {
            this.link(first, second);
        }
        // Each node on the path is paired with its next edge to follow.
        let mut path: Vec<(Node, EdgeId)> = Vec::new();
        for root in 0..nodes {
            if this.positions[root] == UNSEEN {
                this.positions[root] = ON_PATH;
                path.push((root, this.incoming[root]));
            }
            while let Some((node, edge)) = path.pop() {
                let Some(&Edge { first, next, .. }) = this.edges.get(edge as usize) else {
                    this.positions[node] = this.order.len() as u32;
                    this.order.push(node as u32);
                    continue;
                };
                path.push((node, next));
                let first = first as Node;
                if this.positions[first] == ON_PATH {
                    let nodes = path.iter().map(|(node, _)| *node);
                    return Err(nodes.skip_while(|node| *node != first).collect());
                } else if this.positions[first] == UNSEEN {
                    this.positions[first] = ON_PATH;
                    path.push((first, this.incoming[first]));
                }
            }
        }
        Ok(this)
    }

    /// Returns the node at a position of the order.
    pub fn at(&self, position: usize) -> Option<Node> {
        Some(*self.order.get(position)? as Node)
    }

    /// Returns the length of the order's prefix that is unchanged since the last call.
    pub fn take_unchanged(&mut self) -> usize {
        std::mem::replace(&mut self.unchanged, self.order.len())
    }

    /// Swaps one of `pairs`, each of which is listed in its current order. If no pair can be
    /// swapped, reverses an earlier choice.
    ///
    /// # Errors
    ///
    /// Returns a refutation if no pair can be swapped under any earlier choices.
    pub fn swap_one(&mut self, pairs: &[(Node, Node)], reason: usize) -> Result<(), Refutation> {
        // The initial order is nearly right, so try the closest pair first: it is the most likely
        // to be misordered.
        let mut pairs = pairs.to_vec();
        pairs.sort_by_key(|&(first, second)| self.positions[second] - self.positions[first]);
        let mut proof = Proof {
            reasons: vec![reason],
            ..Proof::default()
        };
        for (pair_index, &(first, second)) in pairs.iter().enumerate() {
            match self.move_before(second, first) {
                Err(path) => self.extend(&mut proof, path),
                Ok(()) => {
                    if pair_index + 1 < pairs.len() {
                        proof = Proof::default();
                        proof.choices.insert(self.edges.len() as EdgeId);
                    }
                    self.add(second, first, proof);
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
                    self.add(second as Node, first as Node, proof);
                    return Ok(());
                };
                // If a later choice blocks the reversal, retract it. Otherwise neither direction is
                // possible, and an earlier choice is wrong.
                let latest = self.choices(&path).max();
                match latest.filter(|latest| *latest > choice) {
                    Some(later) => self.retract(later),
                    None => break self.extend(&mut proof, path),
                }
            }
        }
        Err(self.refutation(proof))
    }

    /// Moves `node`, together with the nodes that must precede it, to just before `other`. Does
    /// nothing if `node` already precedes `other`.
    ///
    /// # Errors
    ///
    /// If `other` must precede `node`, returns the path that forces this order.
    fn move_before(&mut self, node: Node, other: Node) -> Result<(), Vec<EdgeId>> {
        let [start, end] = [other, node].map(|node| self.positions[node] as usize);
        if end < start {
            return Ok(());
        }
        // The search is breadth first, because shorter paths depend on fewer choices.
        let mut moved = vec![node as u32];
        let mut visited = 0;
        while visited < moved.len() && self.reached_by[other] == NO_EDGE {
            let mut id = self.incoming[moved[visited] as usize];
            while let Some(&Edge { first, next, .. }) = self.edges.get(id as usize) {
                let is_between = self.positions[first as usize] as usize >= start;
                if is_between && self.reached_by[first as usize] == NO_EDGE {
                    self.reached_by[first as usize] = id;
                    moved.push(first);
                }
                self.steps += 1;
                id = next;
            }
            visited += 1;
        }
        let mut path = Vec::new();
        let mut id = self.reached_by[other];
        while let Some(edge) = self.edges.get(id as usize) {
            path.push(id);
            id = self.reached_by[edge.second as usize];
        }
        if path.is_empty() {
            let stays_in_place =
                |at: &u32| *at != node as u32 && self.reached_by[*at as usize] == NO_EDGE;
            self.order[start..=end].sort_by_key(stays_in_place);
            for position in start..=end {
                self.positions[self.order[position] as usize] = position as u32;
            }
            self.unchanged = self.unchanged.min(start);
            self.steps += end - start;
        }
        for node in moved {
            self.reached_by[node as usize] = NO_EDGE;
        }
        if path.is_empty() { Ok(()) } else { Err(path) }
    }

    fn link(&mut self, first: Node, second: Node) -> EdgeId {
        let id = self.edges.len() as EdgeId;
        self.edges.push(Edge {
            first: first as u32,
            second: second as u32,
            next: std::mem::replace(&mut self.incoming[second], id),
        });
        id
    }

    fn add(&mut self, first: Node, second: Node, proof: Proof) {
        /// Proofs are kept until the search ends. Their size is charged as steps, so that the step
        /// budget also limits memory use.
        const STEPS_PER_EDGE: usize = 100;
        self.steps += STEPS_PER_EDGE + 4 * (proof.choices.len() + proof.edges.len());
        let id = self.link(first, second);
        let choices = proof.choices.clone();
        self.added.push(AddedEdge {
            proof,
            dependents: Vec::new(),
            is_retracted: false,
        });
        for choice in choices {
            self.added[choice as usize - self.fixed].dependents.push(id);
        }
    }

    /// Removes a chosen edge and all edges that depend on it. The order stays as it is.
    fn retract(&mut self, choice: EdgeId) {
        for id in std::mem::take(&mut self.added[choice as usize - self.fixed].dependents) {
            let added = &mut self.added[id as usize - self.fixed];
            if std::mem::replace(&mut added.is_retracted, true) {
                continue;
            }
            added.proof.choices.clear();
            let Edge { second, next, .. } = self.edges[id as usize];
            let mut before = self.incoming[second as usize];
            if before == id {
                self.incoming[second as usize] = next;
                continue;
            }
            while self.edges[before as usize].next != id {
                before = self.edges[before as usize].next;
            }
            self.edges[before as usize].next = next;
        }
    }

    fn proof(&self, edge: EdgeId) -> Option<&Proof> {
        Some(&self.added[(edge as usize).checked_sub(self.fixed)?].proof)
    }

    fn choices(&self, path: &[EdgeId]) -> impl Iterator<Item = EdgeId> {
        path.iter()
            .filter_map(|edge| self.proof(*edge))
            .flat_map(|proof| proof.choices.iter().copied())
    }

    fn extend(&self, proof: &mut Proof, path: Vec<EdgeId>) {
        proof.choices.extend(self.choices(&path));
        proof.edges.extend(path);
    }

    fn refutation(&self, proof: Proof) -> Refutation {
        let mut refutation = Refutation {
            nodes: Vec::new(),
            reasons: BTreeSet::from_iter(proof.reasons),
        };
        let (mut pending, mut seen) = (proof.edges, BTreeSet::new());
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            let Edge { first, second, .. } = self.edges[id as usize];
            refutation.nodes.extend([first as Node, second as Node]);
            if let Some(proof) = self.proof(id) {
                refutation.reasons.extend(&proof.reasons);
                pending.extend(&proof.edges);
            }
        }
        refutation
    }
}
