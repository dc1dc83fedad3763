//! Draws the jobs on each worker node. A worker has a fixed number of slots, and each slot runs one job at a time. A
//! slot is drawn as a row, a running job as a bar, and a waiting job as a line below the slots.

use std::collections::BTreeMap;

use eddy_harness::simulation::Run;
use serde::Deserialize;

use super::canvas::{Canvas, LANES, LEFT, RIGHT};

/// The total height of a node's slots, in pixels.
const SLOTS_HEIGHT: f64 = 34.0;
/// The height of the area that shows a node's waiting jobs, in pixels.
const WAITING_HEIGHT: f64 = 36.0;
/// The maximum spacing between the lines for waiting jobs, in pixels.
const MAX_LINE_SPACING: f64 = 5.0;
/// A job counts as waiting only if it starts more than this many microseconds after the client sent it. A shorter delay
/// is attributed to network latency.
const MAX_TRANSIT_US: i64 = 5_000;

// These CSS classes are named after their uses in other pictures. This picture reuses their styles.

/// The CSS class of the row for a slot.
const SLOT_CLASS: &str = "card";
/// The CSS class of the bar for a running job.
const RUNNING_JOB_CLASS: &str = "request";
/// The CSS class of the line for a waiting job.
const WAITING_JOB_CLASS: &str = "lost";

/// The picture's settings, as given in the lesson's `lesson.toml` file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Slots {
    /// The name of the picture's output file.
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The names of the nodes to draw, from top to bottom. Each node gets a horizontal lane.
    lanes: Vec<String>,
    /// The start time of the picture, in seconds since the history began.
    #[serde(rename = "from")]
    start_secs: f64,
    /// The duration that the picture covers, in milliseconds.
    #[serde(rename = "until-ms")]
    duration_ms: u32,
}

/// The request that sets a node's capacity. A job's size is measured in units of work, and each unit takes
/// `ms_per_unit` milliseconds in one slot.
#[derive(Clone, Copy, Deserialize)]
struct Capacity {
    slots: usize,
    ms_per_unit: i64,
}

/// A completed job. Times are in microseconds since the start of the picture.
struct Job {
    arrival_us: i64,
    start_us: i64,
    end_us: i64,
}

impl Slots {
    /// Returns the picture as a standalone SVG document.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let span = 0..=i64::from(self.duration_ms) * 1000;
        let mut canvas = Canvas::new(self.lanes.len(), span, &self.title);
        canvas.draw_time_ticks();
        let capacities = capacities(run);
        for (lane, node) in self.lanes.iter().enumerate() {
            let capacity = capacities.get(node);
            let capacity =
                capacity.ok_or_else(|| format!("the lesson gives {node} no capacity"))?;
            let jobs = self.jobs(run, node, *capacity);
            // `across` returns the lane's y coordinate.
            let y = LANES.across(lane) - 30.0;
            canvas.svg.text("name", (16.0, y + 24.0), node);
            draw_slots(&mut canvas, y, capacity.slots, &jobs);
            draw_waiting_jobs(&mut canvas, y + SLOTS_HEIGHT + 5.0, &jobs);
        }
        draw_legend(&mut canvas);
        Ok(canvas.svg.finish())
    }

    /// Returns the jobs that a node ran, ordered by start time.
    fn jobs(&self, run: &Run, node: &str, capacity: Capacity) -> Vec<Job> {
        let origin_us = (self.start_secs * 1e6) as i64;
        let jobs = run.history().pairs().filter_map(|(request, reply)| {
            let worker = reply?.value.get("worker")?.as_str()?;
            let units = request.value.get("units")?.as_int()?;
            let [arrival_us, end_us] =
                [request, reply?].map(|entry| entry.time.as_micros() as i64 - origin_us);
            let start_us = end_us - units * capacity.ms_per_unit * 1000;
            (worker == node).then_some(Job {
                arrival_us,
                start_us,
                end_us,
            })
        });
        let mut jobs: Vec<Job> = jobs.collect();
        jobs.sort_by_key(|job| job.start_us);
        jobs
    }
}

/// Returns each node's capacity, as set by the first capacity request that was sent to the node.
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

/// Draws a node's slots and the jobs that ran in them. Each job goes into the slot that became free earliest.
fn draw_slots(canvas: &mut Canvas, y: f64, slot_count: usize, jobs: &[Job]) {
    let slot_height = SLOTS_HEIGHT / slot_count as f64;
    let top = |slot: usize| y + slot_height * slot as f64;
    for slot in 0..slot_count {
        let bottom_right = (RIGHT, top(slot) + slot_height - 2.0);
        canvas
            .svg
            .rounded_rect(SLOT_CLASS, (LEFT, top(slot)), bottom_right, 2.0);
    }
    let mut free_at = vec![i64::MIN; slot_count];
    for job in jobs {
        let slot = (0..slot_count).min_by_key(|&slot| free_at[slot]);
        let slot = slot.expect("a worker has a slot");
        free_at[slot] = job.end_us;
        if let Some((from, to)) = visible_x_range(canvas, job.start_us, job.end_us) {
            let bottom_right = (to - 1.5, top(slot) + slot_height - 2.0);
            canvas
                .svg
                .rounded_rect(RUNNING_JOB_CLASS, (from, top(slot)), bottom_right, 2.0);
        }
    }
}

/// Draws a line for each job that had to wait, from its arrival time to its start time.
fn draw_waiting_jobs(canvas: &mut Canvas, y: f64, jobs: &[Job]) {
    // The x coordinate at which each row of lines becomes free.
    let mut row_ends: Vec<f64> = Vec::new();
    let mut lines = Vec::new();
    let mut waiting_jobs: Vec<&Job> = jobs.iter().collect();
    waiting_jobs.retain(|job| job.start_us - job.arrival_us > MAX_TRANSIT_US);
    waiting_jobs.sort_by_key(|job| job.arrival_us);
    for job in waiting_jobs {
        let Some((from, to)) = visible_x_range(canvas, job.arrival_us, job.start_us) else {
            continue;
        };
        let free_row = row_ends.iter().position(|&end| end < from);
        let row = free_row.unwrap_or(row_ends.len());
        row_ends.resize(row_ends.len().max(row + 1), 0.0);
        row_ends[row] = to + 3.0;
        lines.push((row, from, to));
    }
    let line_spacing = MAX_LINE_SPACING.min(WAITING_HEIGHT / row_ends.len().max(1) as f64);
    for (row, from, to) in lines {
        let y = y + line_spacing * row as f64;
        canvas.svg.line(WAITING_JOB_CLASS, (from, y), (to, y));
    }
}

/// Returns the x coordinates of the visible part of an interval, if any.
fn visible_x_range(canvas: &Canvas, from: i64, to: i64) -> Option<(f64, f64)> {
    let (from, to) = (canvas.x(from).max(LEFT), canvas.x(to).min(RIGHT));
    (from < to).then_some((from, to))
}

fn draw_legend(canvas: &mut Canvas) {
    let y = canvas.axis_y + 42.0;
    canvas.svg.rounded_rect(
        RUNNING_JOB_CLASS,
        (LEFT, y - 12.0),
        (LEFT + 26.0, y + 2.0),
        2.0,
    );
    canvas.svg.text("small", (LEFT + 34.0, y), "a job runs");
    let x = LEFT + 140.0;
    canvas
        .svg
        .line(WAITING_JOB_CLASS, (x, y - 5.0), (x + 26.0, y - 5.0));
    let text = "a job waits, and runs on the node above";
    canvas.svg.text("small", (x + 34.0, y), text);
}
