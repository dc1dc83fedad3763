//! Draws a race for the root of the copy-on-write tree in `txn-list-append`. The old root is in the middle, between the
//! root that `lin-kv` refused and the root that it stored. Each root points to its leaves.

use std::collections::BTreeMap;

use eddy_harness::simulation::Run;
use eddy_harness::tools::svg::Svg;
use serde::Deserialize;
use serde_json::Value as Json;

use super::tiles::{Look, TILE_HEIGHT, Tile, WIDTH, new_picture};
use super::traffic::{Traffic, Write, plain_text};

const HEIGHT: f64 = 250.0;
const TILE_WIDTH: f64 = 156.0;
/// The y coordinates of the top edges of the roots and the leaves.
const ROOTS_TOP: f64 = 30.0;
const LEAVES_TOP: f64 = 170.0;
/// The x coordinates of the roots' centers.
const REFUSED_X: f64 = 92.0;
const OLD_X: f64 = WIDTH / 2.0;
const NEW_X: f64 = WIDTH - REFUSED_X;

/// The specification of a picture. It is read from a `[run.tree]` table in `lesson.toml`. The picture shows the run's
/// first compare-and-set that fails.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Tree {
    pub file: String,
    /// The picture's alt text.
    title: String,
}

struct Root<'a> {
    tile: Tile,
    x: f64,
    /// The keys of the root's leaves.
    leaves: Vec<&'a str>,
}

impl Tree {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let traffic = Traffic::of(run);
        let writes = traffic.writes("lin-kv");
        let (loser, winner) = find_race(&writes)
            .ok_or_else(|| format!("{}: no two nodes race for the root", self.file))?;
        let old = Root {
            tile: tile("old root", "read by both".to_owned(), Look::Plain),
            x: OLD_X,
            leaves: leaf_keys(&winner.request.body["from"]),
        };
        let refused = Root {
            tile: tile("refused root", proposer(loser), Look::Failed),
            x: REFUSED_X,
            leaves: leaf_keys(loser.value),
        };
        let new = Root {
            tile: tile("new root", proposer(winner), Look::Strong),
            x: NEW_X,
            leaves: leaf_keys(winner.value),
        };

        let mut svg = new_picture(HEIGHT, &self.title);
        draw_swap(&mut svg, &new, ["compare-and-set", "succeeds"]);
        draw_swap(&mut svg, &refused, ["compare-and-set", "is too late"]);
        let roots = [old, new, refused];
        for (key, x) in place_leaves(&roots) {
            let write = writes
                .iter()
                .find(|write| write.key == key)
                .ok_or_else(|| format!("{}: no node writes {key}", self.file))?;
            let parents: Vec<&Root<'_>> = roots
                .iter()
                .filter(|root| root.leaves.contains(&key))
                .collect();
            for parent in &parents {
                let offset = (x - parent.x).clamp(-30.0, 30.0);
                let from = (parent.x + offset, ROOTS_TOP + TILE_HEIGHT);
                let to = (x - offset, LEAVES_TOP);
                draw_link(&mut svg, parent.tile.look, from, to);
            }
            let leaf = leaf_tile(write.value, &parents);
            leaf.draw(&mut svg, (x - TILE_WIDTH / 2.0, LEAVES_TOP), TILE_WIDTH);
        }
        for root in &roots {
            let top_left = (root.x - TILE_WIDTH / 2.0, ROOTS_TOP);
            root.tile.draw(&mut svg, top_left, TILE_WIDTH);
        }
        Ok(svg.finish())
    }
}

/// Returns the first compare-and-set that failed, and the one that had replaced the same root before.
fn find_race<'a>(writes: &'a [Write<'a>]) -> Option<(&'a Write<'a>, &'a Write<'a>)> {
    let loser = writes.iter().find(|write| !write.is_stored)?;
    let winner = writes.iter().find(|write| {
        write.is_stored
            && write.key == loser.key
            && write.request.body["from"] == loser.request.body["from"]
    })?;
    Some((loser, winner))
}

fn tile(text: &str, detail: String, look: Look) -> Tile {
    Tile {
        text: text.to_owned(),
        detail,
        look,
    }
}

fn proposer(write: &Write<'_>) -> String {
    format!("from {}", write.request.src)
}

fn leaf_keys(root: &Json) -> Vec<&str> {
    let leaves = root.as_object().into_iter().flatten();
    leaves.filter_map(|(_, key)| key.as_str()).collect()
}

/// Returns a tile with the lists of a leaf. `parents` are the roots that point to the leaf.
fn leaf_tile(leaf: &Json, parents: &[&Root<'_>]) -> Tile {
    let lists: Vec<String> = leaf
        .as_object()
        .into_iter()
        .flatten()
        .map(|(key, list)| format!("list {key}: {}", plain_text(list)))
        .collect();
    let has_parent = |look| parents.iter().any(|root| root.tile.look == look);
    let (detail, look) = match (has_parent(Look::Plain), has_parent(Look::Strong)) {
        (true, true) => ("shared leaf", Look::Plain),
        (true, false) => ("old leaf", Look::Plain),
        (false, true) => ("new leaf", Look::Strong),
        (false, false) => ("unused leaf", Look::Failed),
    };
    tile(&lists.join(" "), detail.to_owned(), look)
}

/// Returns the key and the x coordinate of each leaf. The leaves are evenly spaced, in the order of their roots, so
/// that few links cross.
fn place_leaves<'a>(roots: &[Root<'a>]) -> Vec<(&'a str, f64)> {
    let mut parent_xs: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
    for root in roots {
        for key in &root.leaves {
            parent_xs.entry(key).or_default().push(root.x);
        }
    }
    let mut leaves: Vec<(&str, f64)> = parent_xs
        .into_iter()
        .map(|(key, xs)| (key, xs.iter().sum::<f64>() / xs.len() as f64))
        .collect();
    leaves.sort_by(|left, right| left.1.total_cmp(&right.1));
    let spacing = (NEW_X - REFUSED_X) / (leaves.len() as f64 - 1.0).max(1.0);
    for (index, (_, x)) in leaves.iter_mut().enumerate() {
        *x = REFUSED_X + spacing * index as f64;
    }
    leaves
}

/// Draws an arrow from the old root to `root`, with one line of text above it and one below.
fn draw_swap(svg: &mut Svg, root: &Root<'_>, [above, below]: [&str; 2]) {
    let inset = (TILE_WIDTH / 2.0 + 4.0).copysign(root.x - OLD_X);
    let y = ROOTS_TOP + TILE_HEIGHT / 2.0;
    svg.arrow("acknowledges", (OLD_X + inset, y), (root.x - inset, y));
    let x = f64::midpoint(OLD_X, root.x);
    svg.text("detail middle", (x, y - 12.0), above);
    svg.text("detail middle", (x, y + 22.0), below);
}

fn draw_link(svg: &mut Svg, look: Look, from: (f64, f64), to: (f64, f64)) {
    let class = match look {
        Look::Strong => "carries",
        Look::Plain => "faded",
        Look::Failed => "never",
    };
    svg.arrow(class, from, to);
}
