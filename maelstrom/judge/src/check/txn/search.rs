//! Searches the dependency graph for a short cycle of each class of anomaly.
//!
//! The search handles one strongly connected component at a time, starting with the most severe
//! class. It skips a class if a cycle already found [implies](Class::implies) it. Whether a
//! component has a cycle of some class is decided exactly, using reachability and the components of
//! a subgraph or product graph. No class is missed because of a time limit. Only the effort spent
//! on finding a *shorter* example is limited.
//!
//! If two transactions are related in several ways, a cycle gets the most severe class that those
//! relations allow. A link counts as an anti-dependency only if no other relation explains it. The
//! classes of a cycle also depend on which orders are considered. Two transactions that each
//! overwrite what the other read form a `G2`. If one ended before the other began, they also form a
//! `G-single-realtime`.
//!
//! - `G0`, `G1c`, `G2`: a link of the required kind lies on a cycle if and only if both its ends
//!   are in the same component of the subgraph that the class allows.
//! - `G-single`: an anti-dependency lies on a cycle without other anti-dependencies if and only if
//!   its target reaches its source through other kinds of links.
//! - `G-nonadjacent`: the cycles without adjacent anti-dependencies are the cycles of a product
//!   graph whose nodes carry one extra bit: whether the last link was an anti-dependency.

mod paths;

use super::anomaly::{Class, Order, Shape};
use super::components::{Components, cyclic_components};
use super::graph::{Graph, Node, Relation, Relations};
use super::order::RealTime;
pub use paths::Paths;
use paths::pivots_on_cycles;

/// A cycle in which each transaction depends on the previous one, and the first on the last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle {
    /// The class, as determined by the relations of the links.
    pub class: Class,
    /// The transactions, without repetition.
    pub nodes: Vec<Node>,
    /// The relation from each transaction to the next.
    pub relations: Vec<Relation>,
}

/// Returns the cycles of a graph combined with the real-time order. Each component yields at most
/// one cycle per class, and none for a class that another of its cycles implies.
pub fn cycles(graph: &Graph, time: &RealTime) -> Vec<Cycle> {
    let mut local = vec![0; graph.nodes()];
    let cyclic_components = cyclic_components(graph, time).into_iter();
    cyclic_components
        .flat_map(|nodes| {
            let numbered = nodes.iter().enumerate();
            numbered.for_each(|(i, &node)| local[node] = i);
            Component::new(graph, time, &nodes, &local).cycles()
        })
        .collect()
}

/// Returns the relations other than anti-dependencies that a cycle of `class` may use.
fn non_anti_relations(class: Class) -> Relations {
    let data: &[Relation] = match class.shape {
        Shape::G0 => &[Relation::Ww],
        _ => &[Relation::Ww, Relation::Wr],
    };
    let order: &[Relation] = match class.order {
        Order::Data => &[],
        Order::Process => &[Relation::Process],
        Order::Realtime => &[Relation::Process, Relation::Realtime],
    };
    Relations::of(data).and(Relations::of(order))
}

/// Returns the class of a cycle with this sequence of relations.
fn class_of(relations: &[Relation]) -> Class {
    let has = |relation| relations.contains(&relation);
    let anti = |i: usize| relations[i % relations.len()] == Relation::Rw;
    let shape = match (0..relations.len()).filter(|&i| anti(i)).count() {
        0 if has(Relation::Wr) => Shape::G1c,
        0 => Shape::G0,
        1 => Shape::GSingle,
        _ if (0..relations.len()).any(|i| anti(i) && anti(i + 1)) => Shape::G2,
        _ => Shape::GNonadjacent,
    };
    let order = if has(Relation::Realtime) {
        Order::Realtime
    } else if has(Relation::Process) {
        Order::Process
    } else {
        Order::Data
    };
    Class { shape, order }
}

/// A strongly connected component, with its transactions renumbered from 0.
struct Component<'a> {
    nodes: &'a [Node],
    links: Vec<Vec<(usize, Relations)>>,
}

impl<'a> Component<'a> {
    fn new(graph: &Graph, time: &RealTime, nodes: &'a [Node], local: &[usize]) -> Component<'a> {
        let mut links = vec![Vec::new(); nodes.len()];
        for (second, &node) in nodes.iter().enumerate() {
            for edge in graph.links_to(node) {
                // `local` also holds indices of other components, so verify that the node is in
                // this one.
                let first = local[edge.first()];
                if nodes.get(first) == Some(&edge.first()) {
                    links[first].push((second, edge.relations()));
                }
            }
        }
        let realtime = Relations::of(&[Relation::Realtime]);
        time.each_pair(nodes, |first, second| links[first].push((second, realtime)));
        for links in &mut links {
            links.sort_by_key(|link| link.0);
            links.dedup_by(|link, before| {
                let is_same = link.0 == before.0;
                if is_same {
                    before.1 = before.1.and(link.1);
                }
                is_same
            });
        }
        Component { nodes, links }
    }

    fn cycles(&self) -> Vec<Cycle> {
        let mut found: Vec<Cycle> = Vec::new();
        for class in Class::all() {
            if found.iter().any(|cycle| cycle.class.implies(class)) {
                continue;
            }
            let Some(walk) = self.find(class) else {
                continue;
            };
            // Classify the cycle again, because in rare cases it has a different class than the one
            // searched for.
            let cycle = self.classified(&walk, class.order);
            let cycle = cycle.expect("a cycle follows allowed links");
            if !found.iter().any(|other| other.class.implies(cycle.class)) {
                found.push(cycle);
            }
        }
        found
    }

    /// Classifies the cycle through `walk` as the most severe class that it has under `order`.
    /// Returns `None` if some link requires a stronger order.
    fn classified(&self, walk: &[usize], order: Order) -> Option<Cycle> {
        let next = walk.iter().cycle().skip(1);
        let link = |(&first, &second): (&usize, &usize)| {
            let links = &self.links[first];
            let at = links.binary_search_by_key(&second, |link| link.0);
            at.map_or(Relations::default(), |at| links[at].1)
        };
        let links: Vec<Relations> = walk.iter().zip(next).map(link).collect();
        let [write_relations, all_relations] =
            [Shape::G0, Shape::G1c].map(|shape| non_anti_relations(Class { shape, order }));
        let only_writes = links.iter().all(|link| link.intersect(write_relations));
        let choose_relation = |link: &Relations| match only_writes {
            true => link.common(write_relations).next(),
            // Prefer the read dependency, which is more informative than the write dependency.
            false if link.contain(Relation::Wr) => Some(Relation::Wr),
            false => link
                .common(all_relations)
                .chain(link.common(Relations::of(&[Relation::Rw])))
                .next(),
        };
        let relations: Vec<Relation> = links.iter().map(choose_relation).collect::<Option<_>>()?;
        Some(Cycle {
            class: class_of(&relations),
            nodes: walk.iter().map(|&node| self.nodes[node]).collect(),
            relations,
        })
    }

    /// Finds a short cycle of this class, assuming that no class that implies it has a cycle.
    fn find(&self, class: Class) -> Option<Vec<usize>> {
        let non_anti_relations = non_anti_relations(class);
        let is_non_anti = |link: Relations| link.intersect(non_anti_relations);
        let anti = |link: Relations| link.contain(Relation::Rw) && !is_non_anti(link);
        match class.shape {
            Shape::G0 => self.cycle_through(|link| link.contain(Relation::Ww), is_non_anti),
            Shape::G1c => {
                let writes = self::non_anti_relations(Class {
                    shape: Shape::G0,
                    ..class
                });
                self.cycle_through(
                    |link| is_non_anti(link) && !link.intersect(writes),
                    is_non_anti,
                )
            }
            Shape::GSingle => self.cycle_with_one_anti(anti, is_non_anti),
            Shape::GNonadjacent => self.cycle_with_nonadjacent_antis(anti, is_non_anti),
            Shape::G2 => self.cycle_through(anti, |link| is_non_anti(link) || anti(link)),
        }
    }

    /// Returns the links whose relations satisfy `kind`.
    fn links(&self, kind: impl Fn(Relations) -> bool) -> impl Iterator<Item = (usize, usize)> {
        let numbered = self.links.iter().enumerate();
        let all = numbered.flat_map(|(first, links)| links.iter().map(move |link| (first, *link)));
        all.filter(move |&(_, (_, relations))| kind(relations))
            .map(|(first, (second, _))| (first, second))
    }

    /// Finds a cycle of `allowed` links that includes at least one link that satisfies `pivots`.
    fn cycle_through(
        &self,
        pivots: impl Fn(Relations) -> bool,
        allowed: impl Fn(Relations) -> bool,
    ) -> Option<Vec<usize>> {
        let links: Vec<_> = self.links(allowed).collect();
        shortest_cycle(self.nodes.len(), &links, self.links(pivots), |_| true)
    }

    /// Finds a cycle with exactly one anti-dependency.
    fn cycle_with_one_anti(
        &self,
        anti: impl Fn(Relations) -> bool,
        is_non_anti: impl Fn(Relations) -> bool,
    ) -> Option<Vec<usize>> {
        let size = self.nodes.len();
        let [antis, others]: [Vec<_>; 2] = [
            self.links(anti).collect(),
            self.links(is_non_anti).collect(),
        ];
        let closed = pivots_on_cycles(size, &antis, &others);
        Paths::new(size, others.into_iter()).shortest_cycle(closed.into_iter(), |_| true)
    }

    /// Finds a cycle without adjacent anti-dependencies.
    fn cycle_with_nonadjacent_antis(
        &self,
        anti: impl Fn(Relations) -> bool,
        is_non_anti: impl Fn(Relations) -> bool,
    ) -> Option<Vec<usize>> {
        let size = 2 * self.nodes.len();
        let product_node = |node: usize, anti: bool| 2 * node + usize::from(anti);
        let antis = self.links(anti);
        let antis =
            antis.map(|(first, second)| (product_node(first, false), product_node(second, true)));
        let others = self.links(is_non_anti).flat_map(|(first, second)| {
            [false, true].map(|anti| (product_node(first, anti), product_node(second, false)))
        });
        let links: Vec<(usize, usize)> = antis.chain(others).collect();
        // The links that lead to an odd state are exactly the anti-dependencies.
        let pivots = links.iter().copied().filter(|link| link.1 % 2 == 1);
        // A walk in the product graph may visit a transaction twice by going around a G0 or G1c
        // cycle. Reject such a walk, because it decomposes into that cycle and a G2.
        let is_simple = |walk: &[usize]| {
            let mut nodes: Vec<usize> = walk.iter().map(|state| state / 2).collect();
            nodes.sort_unstable();
            nodes.windows(2).all(|pair| pair[0] != pair[1])
        };
        let walk = shortest_cycle(size, &links, pivots, is_simple)?;
        Some(walk.into_iter().map(|state| state / 2).collect())
    }
}

/// Finds the shortest acceptable cycle through one of the pivot links. Only links within a strongly
/// connected component are searched.
fn shortest_cycle(
    size: usize,
    links: &[(usize, usize)],
    pivots: impl Iterator<Item = (usize, usize)>,
    acceptable: impl Fn(&[usize]) -> bool,
) -> Option<Vec<usize>> {
    let components = Components::of(size, links.iter().copied());
    let inside = |&(first, second): &(usize, usize)| components.of[first] == components.of[second];
    let mut paths = Paths::new(size, links.iter().copied().filter(inside));
    paths.shortest_cycle(pivots.filter(inside), acceptable)
}

#[cfg(test)]
mod tests;
