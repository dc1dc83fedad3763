//! Draws the jobs on each worker. Each slot is a row, each running job is a bar, and waiting jobs are lines below the
//! slots.

use std::collections::BTreeMap;

use eddy_bench::simulation::Run;
use serde::Deserialize;

use super::canvas::{Canvas, END, LANES, LEFT};

/// The total height of a node's slots, in pixels.
const SLOTS_HEIGHT: f64 = 34.0;
/// The total height of a node's waiting jobs, in pixels.
const WAITING_HEIGHT: f64 = 36.0;
/// The maximum spacing between the lines for waiting jobs, in pixels.
const MAX_LINE_PITCH: f64 = 5.0;
/// Delays up to this many microseconds count as network latency, not as waiting.
const MAX_TRANSIT_US: i64 = 5_000;

/// The picture's specification in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Slots {
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The nodes from top to bottom.
    lanes: Vec<String>,
    /// When the picture begins, in seconds since the history began.
    from: f64,
    /// The duration that the picture covers.
    until_ms: u32,
}

/// The request that sets a node's capacity.
#[derive(Clone, Copy, Deserialize)]
struct Capacity {
    slots: usize,
    ms_per_unit: i64,
}

/// A completed job. Times are in microseconds since the start of the picture.
struct Job {
    arrived: i64,
    began: i64,
    ended: i64,
}

impl Slots {
    /// Returns the picture as a standalone SVG document.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let span = 0..=i64::from(self.until_ms) * 1000;
        let mut canvas = Canvas::new(self.lanes.len(), span, &self.title);
        canvas.times();
        let capacities = capacities(run);
        for (lane, node) in self.lanes.iter().enumerate() {
            let capacity = capacities.get(node);
            let capacity =
                capacity.ok_or_else(|| format!("the lesson gives {node} no capacity"))?;
            let jobs = self.jobs(run, node, *capacity);
            let y = LANES.across(lane) - 30.0;
            canvas.svg.text("name", (16.0, y + 24.0), node);
            draw_slots(&mut canvas, y, capacity.slots, &jobs);
            draw_waiting(&mut canvas, y + SLOTS_HEIGHT + 5.0, &jobs);
        }
        legend(&mut canvas);
        Ok(canvas.svg.finish())
    }

    /// Returns the jobs that a node ran, in the order in which they began.
    fn jobs(&self, run: &Run, node: &str, capacity: Capacity) -> Vec<Job> {
        let begin = (self.from * 1e6) as i64;
        let jobs = run.history().pairs().filter_map(|(request, reply)| {
            let worker = reply?.value.get("worker")?.as_str()?;
            let units = request.value.get("units")?.as_int()?;
            let [arrived, ended] =
                [request, reply?].map(|entry| entry.time.as_micros() as i64 - begin);
            let began = ended - units * capacity.ms_per_unit * 1000;
            (worker == node).then_some(Job {
                arrived,
                began,
                ended,
            })
        });
        let mut jobs: Vec<Job> = jobs.collect();
        jobs.sort_by_key(|job| job.began);
        jobs
    }
}

/// Returns the first capacity that was sent to each node.
fn capacities(run: &Run) -> BTreeMap<String, Capacity> {
    let table = run.message_table();
    let mut capacities = BTreeMap::new();
    for row in &table.rows {
        if let Ok(capacity) = serde_json::from_str(table.body(row)) {
            let node = table.endpoints[row.dest].clone();
            capacities.entry(node).or_insert(capacity);
        }
    }
    capacities
}

/// Draws each job in the slot that was free first.
fn draw_slots(canvas: &mut Canvas, y: f64, slots: usize, jobs: &[Job]) {
    let pitch = SLOTS_HEIGHT / slots as f64;
    let top = |slot: usize| y + pitch * slot as f64;
    for slot in 0..slots {
        let to = (END, top(slot) + pitch - 2.0);
        canvas.svg.rounded_rect("card", (LEFT, top(slot)), to, 2.0);
    }
    let mut free_at = vec![i64::MIN; slots];
    for job in jobs {
        let slot = (0..slots).min_by_key(|&slot| free_at[slot]);
        let slot = slot.expect("a worker has a slot");
        free_at[slot] = job.ended;
        if let Some((from, to)) = visible(canvas, job.began, job.ended) {
            let to = (to - 1.5, top(slot) + pitch - 2.0);
            canvas
                .svg
                .rounded_rect("request", (from, top(slot)), to, 2.0);
        }
    }
}

/// Draws a line for each job that waits, from its arrival until it begins.
fn draw_waiting(canvas: &mut Canvas, y: f64, jobs: &[Job]) {
    let mut row_ends: Vec<f64> = Vec::new();
    let mut lines = Vec::new();
    let mut waiting: Vec<&Job> = jobs.iter().collect();
    waiting.retain(|job| job.began - job.arrived > MAX_TRANSIT_US);
    waiting.sort_by_key(|job| job.arrived);
    for job in waiting {
        let Some((from, to)) = visible(canvas, job.arrived, job.began) else {
            continue;
        };
        let free_row = row_ends.iter().position(|&end| end < from);
        let row = free_row.unwrap_or(row_ends.len());
        row_ends.resize(row_ends.len().max(row + 1), 0.0);
        row_ends[row] = to + 3.0;
        lines.push((row, from, to));
    }
    let pitch = MAX_LINE_PITCH.min(WAITING_HEIGHT / row_ends.len().max(1) as f64);
    for (row, from, to) in lines {
        let y = y + pitch * row as f64;
        canvas.svg.line("lost", (from, y), (to, y));
    }
}

/// Returns the x coordinates of the visible part of an interval, if any.
fn visible(canvas: &Canvas, from: i64, to: i64) -> Option<(f64, f64)> {
    let (from, to) = (canvas.x(from).max(LEFT), canvas.x(to).min(END));
    (from < to).then_some((from, to))
}

fn legend(canvas: &mut Canvas) {
    let y = canvas.bottom + 42.0;
    canvas
        .svg
        .rounded_rect("request", (LEFT, y - 12.0), (LEFT + 26.0, y + 2.0), 2.0);
    canvas.svg.text("small", (LEFT + 34.0, y), "a job runs");
    let x = LEFT + 140.0;
    canvas.svg.line("lost", (x, y - 5.0), (x + 26.0, y - 5.0));
    let text = "a job waits, and runs on the node above";
    canvas.svg.text("small", (x + 34.0, y), text);
}
