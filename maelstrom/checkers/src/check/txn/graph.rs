//! The dependency graph. Its nodes are transactions, and each edge (a *link*) means that one
//! transaction (the *first*) must precede another (the *second*).
//!
//! The list-append checker and the register checker infer the dependencies, and
//! [yield](Dependencies) each one as a `Link`. A `Link` includes the evidence for the dependency:
//! the key, the versions and the micro-operations. The search for cycles needs only the kind of
//! dependency (the *relation*), so the [`Graph`] stores a smaller `PackedLink` instead. When a
//! cycle is reported, the evidence for its few links is recomputed.
//!
//! The [real-time order](super::order) is not stored in the graph, because that order would need
//! too many links.
//!
//! Two transactions are often related in several ways. For example, T2 may overwrite a value that
//! T1 read, and may also begin after T1 ended. The graph keeps every relation between two
//! transactions, because each relation can be part of a different cycle.

use super::transaction::Key;
use crate::edn::Value;

/// A transaction, identified by its index.
#[doc(hidden)]
pub type Node = usize;

/// The kind of a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Relation {
    /// Write dependency: the second transaction overwrote a version that the first wrote.
    Ww,
    /// Read dependency: the second transaction read a version that the first wrote.
    Wr,
    /// Anti-dependency: the second transaction overwrote a version that the first read.
    Rw,
    /// The same process executed the first transaction before the second.
    Process,
    /// The first transaction ended before the second began.
    Realtime,
}

impl Relation {
    /// Every relation.
    const ALL: [Relation; 5] = [
        Relation::Ww,
        Relation::Wr,
        Relation::Rw,
        Relation::Process,
        Relation::Realtime,
    ];

    /// Returns the name that identifies the relation in the results.
    pub(super) fn name(self) -> &'static str {
        match self {
            Relation::Ww => "ww",
            Relation::Wr => "wr",
            Relation::Rw => "rw",
            Relation::Process => "process",
            Relation::Realtime => "realtime",
        }
    }
}

/// A set of relations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Relations(u8);

impl Relations {
    /// Creates a set of the given relations.
    pub(super) const fn of(relations: &[Relation]) -> Relations {
        let mut bits = 0;
        let mut i = 0;
        while i < relations.len() {
            bits |= 1 << relations[i] as u8;
            i += 1;
        }
        Relations(bits)
    }

    /// Returns whether the set contains `relation`.
    pub(super) fn contains(self, relation: Relation) -> bool {
        self.0 & (1 << relation as u8) != 0
    }

    /// Returns the union of the two sets.
    pub(super) fn union(self, other: Relations) -> Relations {
        Relations(self.0 | other.0)
    }

    /// Returns whether the two sets intersect.
    pub(super) fn intersects(self, other: Relations) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns the relations that are in both sets, in the declaration order of [`Relation`].
    pub(super) fn intersection(self, other: Relations) -> impl Iterator<Item = Relation> {
        let both = Relations(self.0 & other.0);
        Relation::ALL
            .into_iter()
            .filter(move |relation| both.contains(*relation))
    }
}

/// A reference to one micro-operation (a read or write, also called a *step*) of a transaction. The
/// fields are only 32 bits wide, because a long history has millions of micro-operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Access {
    node: u32,
    step: u32,
}

impl Access {
    /// Creates a reference to step `step` of transaction `node`.
    pub(super) fn new(node: Node, step: usize) -> Access {
        Access {
            node: node as u32,
            step: step as u32,
        }
    }

    /// Returns the transaction.
    pub(super) fn node(self) -> Node {
        self.node as Node
    }

    /// Returns the index of the step within its transaction.
    pub(super) fn step(self) -> usize {
        self.step as usize
    }
}

/// A dependency between two transactions that access the same key. The transaction that contains
/// the step `first` must precede the transaction that contains the step `second`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link<'h> {
    /// The kind of dependency.
    pub relation: Relation,
    /// The first transaction's access to the key.
    pub first: Access,
    /// The second transaction's access to the key.
    pub second: Access,
    /// The key.
    pub key: Key,
    /// The version that the first transaction wrote or read, or `None` for the initial version.
    pub version: Option<&'h Value>,
    /// The new version that the second transaction wrote in place of `version`. This is `None` for
    /// a read dependency, because the second transaction then only read the key.
    pub next: Option<&'h Value>,
}

/// A source of links.
pub(super) trait Dependencies<'h> {
    /// Calls `yield_link` for every incoming link of the transaction `second`. The links may
    /// include self-loops.
    fn links_to(&self, second: Node, yield_link: &mut dyn FnMut(Link<'h>));
}

/// An incoming link of a transaction. A history of a million transactions has about ten million
/// links, so each link is packed into four bytes. The high 27 bits hold the index of the source
/// transaction, and the low five bits hold the set of relations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PackedLink(u32);

impl PackedLink {
    const RELATION_BITS: u32 = Relation::ALL.len() as u32;

    /// Returns the source of the link: the transaction that must come first.
    pub(crate) fn source(self) -> Node {
        (self.0 >> Self::RELATION_BITS) as Node
    }

    /// Returns the relations of the link.
    pub(super) fn relations(self) -> Relations {
        Relations((self.0 & ((1 << Self::RELATION_BITS) - 1)) as u8)
    }
}

/// The dependencies between transactions, stored as adjacency lists of incoming links.
#[derive(Debug)]
pub(crate) struct Graph {
    /// For each node, the index in `links` at which its incoming links start. One extra element at
    /// the end holds the length of `links`.
    starts: Vec<u32>,
    /// The incoming links of all nodes. Several links may connect the same two transactions.
    links: Vec<PackedLink>,
}

impl Graph {
    /// Builds a graph of `node_count` transactions. Calls `links_to(transaction, add_link)` once
    /// per transaction. That function must call `add_link(source, relation)` for each incoming link
    /// of the transaction.
    pub(crate) fn build(
        node_count: usize,
        mut links_to: impl FnMut(Node, &mut dyn FnMut(Node, Relation)),
    ) -> Graph {
        assert!(
            node_count < 1 << (u32::BITS - PackedLink::RELATION_BITS),
            "a history has fewer than 2^27 transactions"
        );
        let mut starts = Vec::with_capacity(node_count + 1);
        let mut links = Vec::new();
        for second in 0..node_count {
            starts.push(links.len() as u32);
            links_to(second, &mut |first, relation| {
                if first != second {
                    let relation = u32::from(Relations::of(&[relation]).0);
                    links.push(PackedLink(
                        (first as u32) << PackedLink::RELATION_BITS | relation,
                    ));
                }
            });
        }
        starts.push(links.len() as u32);
        Graph { starts, links }
    }

    /// Returns the number of nodes.
    pub(super) fn node_count(&self) -> usize {
        self.starts.len() - 1
    }

    /// Returns whether the graph has no links.
    pub(crate) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Returns the incoming links of a transaction.
    pub(crate) fn links_to(&self, second: Node) -> &[PackedLink] {
        &self.links[self.starts[second] as usize..self.starts[second + 1] as usize]
    }
}
