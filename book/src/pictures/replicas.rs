//! Draws what the replicas of a counter or of registers hold at selected times.
//!
//! The state comes from the nodes' messages. A client must read from each node shortly before each selected time.

use eddy_harness::simulation::Run;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::tiles::{Cell, Grid, Look, Row, Tile};
use super::traffic::Traffic;

/// The specification of a picture. It is read from a `[run.replicas]` table in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Replicas {
    pub file: String,
    /// The picture's alt text.
    title: String,
    holds: Contents,
    /// The names of the nodes to draw, one per row, from top to bottom.
    lanes: Vec<String>,
    /// The moments to draw, one per column. Each is a pair of a time (in seconds since the history began) and a
    /// heading.
    moments: Vec<(f64, String)>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Contents {
    /// The totals of `pn-counter`. A node's gossip is its whole state, so each moment should follow a gossip round.
    Totals,
    /// The registers of `txn-rw-register`. Keys 1, 2 and 3 are drawn as x, y and z.
    Registers,
}

/// A write in a `replicate` message of `txn-rw-register`.
#[derive(Deserialize)]
struct RegisterWrite {
    key: u64,
    value: i64,
    timestamp: Timestamp,
}

#[derive(Deserialize)]
struct Timestamp {
    /// The time in microseconds since the Unix epoch.
    time: u64,
}

impl Replicas {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let traffic = Traffic::of(run);
        let mut rows = Vec::new();
        for node in &self.lanes {
            let mut cells: Vec<Cell> = Vec::new();
            for (time_secs, _) in &self.moments {
                let time_us = (time_secs * 1e6).round() as i64;
                let cell = match self.holds {
                    Contents::Totals => totals(&traffic, node, time_us),
                    Contents::Registers => registers(&traffic, node, time_us),
                };
                let mut cell = cell.map_err(|problem| {
                    format!("{}: {node} at {time_secs} s: {problem}", self.file)
                })?;
                if let Some(previous) = cells.last() {
                    fade_unchanged_tiles(&mut cell, previous);
                }
                cells.push(cell);
            }
            let name = node.clone();
            rows.push(Row { name, cells });
        }
        let grid = Grid {
            headings: self.moments.iter().map(|(_, text)| text.clone()).collect(),
            rows,
            legend: Some("new or changed"),
        };
        Ok(grid.draw(&self.title))
    }
}

fn fade_unchanged_tiles(cell: &mut Cell, previous: &Cell) {
    for (key, tile) in &mut cell.tiles {
        let old = previous.tiles.get(key);
        if old.is_some_and(|old| old.text == tile.text && old.detail == tile.detail) {
            tile.look = Look::Plain;
        }
    }
}

/// Returns the totals in a node's latest gossip, and the value that its latest client read.
fn totals(traffic: &Traffic, node: &str, time_us: i64) -> Result<Cell, String> {
    let gossip = traffic
        .of_type("gossip")
        .filter(|gossip| gossip.src == node && gossip.sent_us <= time_us)
        .last()
        .ok_or("the node has sent no gossip")?;
    let totals = gossip.body["totals"].as_object();
    let mut cell = Cell::default();
    for (incarnation, total) in totals.ok_or("the gossip has no totals")? {
        // An incarnation's name is the node's name and a random suffix.
        let owner = incarnation.split('-').next().unwrap_or_default();
        let tile = Tile {
            text: format!("{owner}: {}", total["sum"]),
            detail: format!("version {}", total["version"]),
            look: Look::Strong,
        };
        cell.tiles.insert(incarnation.clone(), tile);
    }
    let value: i64 = latest_reply(traffic, node, time_us, "value")?;
    cell.note = format!("a client reads {value}");
    Ok(cell)
}

/// Returns the registers that a node's latest transaction saw. Each has the timestamp with which its value was
/// replicated, in milliseconds since the second of the run's first write began.
fn registers(traffic: &Traffic, node: &str, time_us: i64) -> Result<Cell, String> {
    let mut writes: Vec<RegisterWrite> = Vec::new();
    for batch in traffic.of_type("replicate") {
        writes.extend(parse::<Vec<RegisterWrite>>(&batch.body["writes"])?);
    }
    let first_time = writes.iter().map(|write| write.timestamp.time).min();
    let origin = first_time.unwrap_or(0) / 1_000_000 * 1_000_000;
    let txn: Vec<(String, u64, Option<i64>)> = latest_reply(traffic, node, time_us, "txn")?;
    let mut cell = Cell::default();
    for (_, key, value) in txn {
        let Some(value) = value else {
            continue;
        };
        let name = match key {
            1 => "x",
            2 => "y",
            3 => "z",
            _ => return Err(format!("expected key 1, 2 or 3, but got {key}")),
        };
        let write = writes
            .iter()
            .find(|write| write.key == key && write.value == value)
            .ok_or_else(|| format!("no node replicates {name}={value}"))?;
        let tile = Tile {
            text: format!("{name}={value}"),
            detail: format!("time {}", (write.timestamp.time - origin) / 1000),
            look: Look::Strong,
        };
        cell.tiles.insert(name.to_owned(), tile);
    }
    Ok(cell)
}

/// Returns a field of the latest reply that a node has sent to a client by `time_us`.
fn latest_reply<T: DeserializeOwned>(
    traffic: &Traffic,
    node: &str,
    time_us: i64,
    field: &str,
) -> Result<T, String> {
    let reply = traffic
        .client_replies(node)
        .filter(|reply| reply.sent_us <= time_us)
        .last();
    let value = reply.and_then(|reply| reply.body.get(field));
    parse(value.ok_or_else(|| format!("expected the last reply to a client to have a `{field}`"))?)
}

fn parse<T: DeserializeOwned>(value: &Json) -> Result<T, String> {
    T::deserialize(value).map_err(|error| format!("{error} in {value}"))
}
