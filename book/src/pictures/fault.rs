//! Draws faults, and the links that they cut, in space-time diagrams.

use std::ops::RangeInclusive;

use eddy_bench::simulation::Run;
use eddy_bench::trace::fault_intervals;

use super::canvas::{Canvas, END, LANES, LEFT};

/// An injected fault. Its times are microseconds since the picture's origin.
pub(super) struct Fault {
    name: String,
    from: i64,
    to: i64,
    /// The partition lines to draw. Each has the index of the lane above it, and a label.
    partition_lines: Vec<(usize, &'static str)>,
}

impl Fault {
    /// Returns the faults that overlap `span`. The picture's origin is `start` microseconds into the history.
    pub fn all(run: &Run, lanes: &[&str], start: i64, span: &RangeInclusive<i64>) -> Vec<Fault> {
        let faults = fault_intervals(run.history()).into_iter().map(|fault| {
            let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64 - start);
            let is_blocked = |receiver: &str, sender: &str| {
                let senders = fault.blocked.get(receiver);
                senders.is_some_and(|senders| senders.contains(sender))
            };
            let partition_lines = lanes.windows(2).enumerate().filter_map(|(lane, pair)| {
                match (is_blocked(pair[0], pair[1]), is_blocked(pair[1], pair[0])) {
                    (true, true) => Some((lane, "partition")),
                    (false, false) => None,
                    _ => Some((lane, "one-way partition")),
                }
            });
            Fault {
                name: fault.name.to_string(),
                from,
                to,
                partition_lines: partition_lines.collect(),
            }
        });
        faults
            .filter(|fault| fault.from <= *span.end() && fault.to >= *span.start())
            .collect()
    }

    /// Returns whether the fault is a network partition.
    pub fn is_partition(&self) -> bool {
        self.name == "partition"
    }

    /// Shades the fault's interval, and draws a partition line between adjacent lanes that are cut off from each other.
    pub fn draw(&self, canvas: &mut Canvas) {
        let from = canvas.x(self.from).max(LEFT);
        let to = canvas.x(self.to).min(END);
        LANES.band(&mut canvas.svg, "fault", from..to, 12.0..canvas.bottom);
        for &(lane, name) in &self.partition_lines {
            LANES.wall(&mut canvas.svg, lane, from..to);
            let at = (to - 10.0, LANES.across(lane) + LANES.pitch / 2.0 - 8.0);
            canvas.svg.text("fault-text end halo", at, name);
        }
    }
}
