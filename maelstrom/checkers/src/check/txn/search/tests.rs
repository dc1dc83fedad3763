//! Tests the cycle search on small dependency graphs, whose nodes are transactions.
//!
//! A *link* is an edge `(from, to, relation)`. The relation is a write dependency (`Ww`), a read
//! dependency (`Wr`), an anti-dependency (`Rw`) or real-time precedence (`Realtime`). A cycle's
//! *class* has two parts. Its `Shape` is the anomaly, such as G0 or G2. Its `Order` says whether
//! the cycle uses only data dependencies, or also process or real-time edges.

use proptest::prelude::*;
use test_support::seeds::property_cases;

use super::*;

fn graph(node_count: usize, links: &[(Node, Node, Relation)]) -> Graph {
    Graph::build(node_count, |node, add_edge| {
        let links = links.iter().filter(|link| link.1 == node);
        for &(from, _, relation) in links {
            add_edge(from, relation);
        }
    })
}

use Relation::{Realtime, Rw, Wr, Ww};

/// Returns the shape, order and length of each cycle that the search finds.
fn find_classes(node_count: usize, links: &[(Node, Node, Relation)]) -> Vec<(Shape, Order, usize)> {
    cycles(&graph(node_count, links), &RealTime::default())
        .into_iter()
        .map(|cycle| (cycle.class.shape, cycle.class.order, cycle.nodes.len()))
        .collect()
}

#[test]
fn cycles_are_classified_by_their_anti_dependencies() {
    let classify_ring = |relations: &[Relation]| {
        let n = relations.len();
        let links: Vec<_> = (0..n).map(|i| (i, (i + 1) % n, relations[i])).collect();
        find_classes(n, &links)
    };
    assert_eq!(classify_ring(&[Ww, Ww]), [(Shape::G0, Order::Data, 2)]);
    assert_eq!(classify_ring(&[Ww, Wr]), [(Shape::G1c, Order::Data, 2)]);
    assert_eq!(
        classify_ring(&[Rw, Wr, Ww]),
        [(Shape::GSingle, Order::Data, 3)]
    );
    assert_eq!(
        classify_ring(&[Rw, Wr, Rw, Ww]),
        [(Shape::GNonadjacent, Order::Data, 4)]
    );
    assert_eq!(classify_ring(&[Rw, Wr, Rw]), [(Shape::G2, Order::Data, 3)]);
    assert_eq!(
        classify_ring(&[Rw, Realtime]),
        [(Shape::GSingle, Order::Realtime, 2)]
    );
    assert_eq!(
        classify_ring(&[Rw, Realtime, Rw]),
        [(Shape::G2, Order::Realtime, 3)]
    );
}

#[test]
fn shortest_cycle_is_reported() {
    let links = [
        (0, 1, Rw),
        (1, 2, Ww),
        (2, 3, Ww),
        (3, 0, Ww),
        (1, 3, Wr),
        (2, 0, Rw),
    ];
    assert_eq!(find_classes(4, &links), [(Shape::GSingle, Order::Data, 3)]);
}

#[test]
fn implied_classes_are_omitted() {
    // Nodes 0 and 1 form a G-single, and nodes 1 and 2 form a G2. A G-single *implies* a G2: every
    // model that forbids G2 also forbids G-single. The search therefore reports only the G-single.
    let links = [(0, 1, Rw), (1, 0, Ww), (1, 2, Rw), (2, 1, Rw)];
    assert_eq!(find_classes(3, &links), [(Shape::GSingle, Order::Data, 2)]);
    // A G0 does not imply a G2, so both are reported.
    let links = [(0, 1, Ww), (1, 0, Ww), (1, 2, Rw), (2, 1, Rw)];
    assert_eq!(
        find_classes(3, &links),
        [(Shape::G0, Order::Data, 2), (Shape::G2, Order::Data, 2)]
    );
}

#[test]
fn g2_is_not_reported_as_g_nonadjacent_via_a_g0_detour() {
    // The cycle 0 → 1 → 3 → 0 is a G2, because its two anti-dependencies are adjacent. Inserting
    // the G0 cycle 1 → 2 → 1 would separate them, but would visit node 1 twice. The search must not
    // report that walk as a G-nonadjacent.
    let links = [(0, 1, Rw), (1, 2, Ww), (2, 1, Ww), (1, 3, Rw), (3, 0, Ww)];
    assert_eq!(
        find_classes(4, &links),
        [(Shape::G0, Order::Data, 2), (Shape::G2, Order::Data, 3)]
    );
}

#[test]
fn each_component_is_searched_separately() {
    let links = [(0, 1, Ww), (1, 0, Ww), (1, 2, Ww), (2, 3, Ww), (3, 2, Wr)];
    assert_eq!(
        find_classes(4, &links),
        [(Shape::G0, Order::Data, 2), (Shape::G1c, Order::Data, 2)]
    );
}

#[test]
fn all_relations_between_two_transactions_are_considered() {
    // Each of two transactions overwrote a value that the other had read (write skew). In addition,
    // transaction 0 ended before transaction 1 began.
    let write_skew = [(0, 1, Rw), (0, 1, Realtime), (1, 0, Rw)];
    assert_eq!(
        find_classes(2, &write_skew),
        [
            (Shape::G2, Order::Data, 2),
            (Shape::GSingle, Order::Realtime, 2)
        ]
    );
    assert_eq!(
        find_classes(2, &[write_skew[0], write_skew[2]]),
        [(Shape::G2, Order::Data, 2)]
    );
    // Each transaction read and overwrote the other's write, so the write dependencies alone form a
    // cycle.
    let mutual_links = [(0, 1, Ww), (0, 1, Wr), (1, 0, Ww), (1, 0, Wr)];
    assert_eq!(
        find_classes(2, &mutual_links),
        [(Shape::G0, Order::Data, 2)]
    );
    // Without the first link, the cycle must use a read dependency, which makes it a G1c.
    assert_eq!(
        find_classes(2, &mutual_links[1..]),
        [(Shape::G1c, Order::Data, 2)]
    );
}

/// Returns the classes of all simple cycles of a small graph, found by brute force.
fn all_classes(graph: &Graph) -> Vec<Class> {
    let nodes: Vec<Node> = (0..graph.node_count()).collect();
    let component = Component::new(graph, &RealTime::default(), &nodes, &nodes);
    let mut classes = Vec::new();
    let mut paths: Vec<Vec<Node>> = nodes.iter().map(|&node| vec![node]).collect();
    while let Some(path) = paths.pop() {
        for &OutgoingLink { target: next, .. } in &component.links[path[path.len() - 1]] {
            if next == path[0] {
                let cycles = [Order::Data, Order::Process, Order::Realtime]
                    .into_iter()
                    .filter_map(|order| component.classify(&path, order));
                classes.extend(cycles.map(|cycle| cycle.class));
            } else if next > path[0] && !path.contains(&next) {
                paths.push([&path[..], &[next]].concat());
            }
        }
    }
    classes.sort();
    classes.dedup();
    classes
}

prop_compose! {
    fn small_graph()(
        links in prop::collection::vec(
            (0..7_usize, 0..7_usize, prop::sample::select(vec![Ww, Wr, Rw, Rw, Realtime])),
            0..24,
        ),
    ) -> Graph {
        // Real time cannot form a cycle, so keep a real-time link only if it leads to a node with a
        // higher index.
        let keeps_time_acyclic = |link: &(_, _, _)| link.2 != Realtime || link.0 < link.1;
        graph(7, &links.into_iter().filter(keeps_time_acyclic).collect::<Vec<_>>())
    }
}

proptest! {
    #![proptest_config(property_cases(256))]

    #[test]
    fn search_matches_brute_force(graph in small_graph()) {
        let found: Vec<Class> = cycles(&graph, &RealTime::default()).into_iter().map(|cycle| cycle.class).collect();
        let all = all_classes(&graph);
        for class in &found {
            prop_assert!(all.contains(class), "{class:?} is not among {all:?}");
        }
        for class in &all {
            // The search is allowed to miss a G-nonadjacent cycle (also called a long fork) if that
            // cycle overlaps a G0 or G1c cycle.
            let may_be_missed = class.shape == Shape::GNonadjacent
                && found.iter().any(|found| found.shape <= Shape::G1c);
            let is_implied = found.iter().any(|found| found.implies(*class));
            prop_assert!(is_implied || may_be_missed, "{class:?} is not implied by {found:?}");
        }
    }
}
