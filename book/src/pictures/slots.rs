//! Draws the jobs on each worker node. A worker has a fixed number of slots, and each slot runs one job at a time. A
//! slot is drawn as a row, a running job as a bar, and a waiting job as a line below the slots.

use eddy_harness::simulation::Run;
use eddy_harness::tools::svg::Svg;
use serde::Deserialize;

use super::canvas::{Canvas, LANES, LEFT, RIGHT};
use super::{metrics, tiles};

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
    /// Steps to draw side by side, in place of the run's own step. Each is a pair of a step's name and a heading.
    #[serde(default)]
    compare: Vec<(String, String)>,
}

/// The part of a picture that shows one run.
struct Panel {
    left: f64,
    right: f64,
    duration_us: i64,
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
    /// Returns the picture as a standalone SVG document. `simulate` runs a step in the same scenario as `run`.
    pub(super) fn draw(
        &self,
        run: &Run,
        simulate: impl Fn(&str) -> Result<Run, String>,
    ) -> Result<String, String> {
        if !self.compare.is_empty() {
            return self.draw_comparison(simulate);
        }
        let panel = self.panel(LEFT, RIGHT);
        let mut canvas = Canvas::new(self.lanes.len(), 0..=panel.duration_us, &self.title);
        canvas.draw_time_ticks();
        for (lane, node) in self.lanes.iter().enumerate() {
            // `across` returns the lane's y coordinate.
            let y = LANES.across(lane) - 30.0;
            canvas.svg.text("name", (16.0, y + 24.0), node);
            self.draw_worker(&mut canvas.svg, &panel, y, run, node)?;
        }
        draw_legend(&mut canvas.svg, LEFT, canvas.axis_y + 42.0);
        Ok(canvas.svg.finish())
    }

    fn draw_comparison(
        &self,
        simulate: impl Fn(&str) -> Result<Run, String>,
    ) -> Result<String, String> {
        let names_width = 60.0;
        let panel_gap = 24.0;
        let lane_top = |lane: usize| 70.0 + (SLOTS_HEIGHT + WAITING_HEIGHT + 12.0) * lane as f64;
        let bottom = lane_top(self.lanes.len());
        let mut svg = tiles::new_picture(bottom + 34.0, &self.title);
        for (lane, node) in self.lanes.iter().enumerate() {
            svg.text("name", (16.0, lane_top(lane) + 24.0), node);
        }
        let pitch = (tiles::WIDTH - names_width) / self.compare.len() as f64;
        for (index, (step, heading)) in self.compare.iter().enumerate() {
            let run = simulate(step)?;
            let left = names_width + pitch * index as f64;
            let panel = self.panel(left, left + pitch - panel_gap);
            let (_, slowdown) = metrics::compute(&run)
                .into_iter()
                .find(|(name, _)| name == "slowdown-p99")
                .ok_or_else(|| format!("step {step} has no slowdown-p99"))?;
            let slowdown = metrics::format_rounded(slowdown);
            svg.text("value", (left, 32.0), heading);
            let result = format!("p99 slowdown in the whole run: {slowdown}");
            svg.text("small", (left, 54.0), &result);
            for (lane, node) in self.lanes.iter().enumerate() {
                self.draw_worker(&mut svg, &panel, lane_top(lane), &run, node)?;
            }
        }
        draw_legend(&mut svg, names_width, bottom + 16.0);
        let scale = format!("each side: {} ms", self.duration_ms);
        let position = (tiles::WIDTH - panel_gap, bottom + 16.0);
        svg.text("small end", position, &scale);
        Ok(svg.finish())
    }

    fn panel(&self, left: f64, right: f64) -> Panel {
        Panel {
            left,
            right,
            duration_us: i64::from(self.duration_ms) * 1000,
        }
    }

    /// Draws a node's slots, with their top edge at `y`, and its waiting jobs below them.
    fn draw_worker(
        &self,
        svg: &mut Svg,
        panel: &Panel,
        y: f64,
        run: &Run,
        node: &str,
    ) -> Result<(), String> {
        let capacity =
            capacity(run, node).ok_or_else(|| format!("the lesson gives {node} no capacity"))?;
        let jobs = self.jobs(run, node, capacity);
        draw_slots(svg, panel, y, capacity.slots, &jobs);
        draw_waiting_jobs(svg, panel, y + SLOTS_HEIGHT + 5.0, &jobs);
        Ok(())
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

/// Returns a node's capacity, as set by the first capacity request that was sent to the node.
fn capacity(run: &Run, node: &str) -> Option<Capacity> {
    let table = run.message_table();
    table
        .rows
        .iter()
        .filter(|row| table.endpoints[row.dest] == node)
        .find_map(|row| serde_json::from_str(table.body(row)).ok())
}

/// Draws a node's slots and the jobs that ran in them. Each job goes into the slot that became free earliest.
fn draw_slots(svg: &mut Svg, panel: &Panel, y: f64, slot_count: usize, jobs: &[Job]) {
    let slot_height = SLOTS_HEIGHT / slot_count as f64;
    let top = |slot: usize| y + slot_height * slot as f64;
    for slot in 0..slot_count {
        let bottom_right = (panel.right, top(slot) + slot_height - 2.0);
        svg.rounded_rect(SLOT_CLASS, (panel.left, top(slot)), bottom_right, 2.0);
    }
    let mut free_at = vec![i64::MIN; slot_count];
    for job in jobs {
        let slot = (0..slot_count)
            .min_by_key(|&slot| free_at[slot])
            .expect("a worker has a slot");
        free_at[slot] = job.end_us;
        if let Some((from, to)) = panel.visible_x_range(job.start_us, job.end_us) {
            let bottom_right = (to - 1.5, top(slot) + slot_height - 2.0);
            svg.rounded_rect(RUNNING_JOB_CLASS, (from, top(slot)), bottom_right, 2.0);
        }
    }
}

/// Draws a line for each job that had to wait, from its arrival time to its start time.
fn draw_waiting_jobs(svg: &mut Svg, panel: &Panel, y: f64, jobs: &[Job]) {
    // The x coordinate at which each row of lines becomes free.
    let mut row_ends: Vec<f64> = Vec::new();
    let mut lines = Vec::new();
    let mut waiting_jobs: Vec<&Job> = jobs.iter().collect();
    waiting_jobs.retain(|job| job.start_us - job.arrival_us > MAX_TRANSIT_US);
    waiting_jobs.sort_by_key(|job| job.arrival_us);
    for job in waiting_jobs {
        let Some((from, to)) = panel.visible_x_range(job.arrival_us, job.start_us) else {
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
        svg.line(WAITING_JOB_CLASS, (from, y), (to, y));
    }
}

impl Panel {
    /// Returns the x coordinates of the visible part of an interval, if any.
    fn visible_x_range(&self, from_us: i64, to_us: i64) -> Option<(f64, f64)> {
        let width = self.right - self.left;
        let x = |time_us: i64| self.left + time_us as f64 / self.duration_us as f64 * width;
        let from = x(from_us).max(self.left);
        let to = x(to_us).min(self.right);
        (from < to).then_some((from, to))
    }
}

fn draw_legend(svg: &mut Svg, left: f64, y: f64) {
    svg.rounded_rect(
        RUNNING_JOB_CLASS,
        (left, y - 12.0),
        (left + 26.0, y + 2.0),
        2.0,
    );
    svg.text("small", (left + 34.0, y), "a job runs");
    let x = left + 140.0;
    svg.line(WAITING_JOB_CLASS, (x, y - 5.0), (x + 26.0, y - 5.0));
    let text = "a job waits, and runs on the node above";
    svg.text("small", (x + 34.0, y), text);
}
