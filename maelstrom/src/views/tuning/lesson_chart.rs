//! Draws the chart of the broadcast lesson, which has four of its designs with shorter and longer timers.

use eddy_inspect::drawing::Layout;
use serde::{Deserialize, Serialize};

use crate::comparison::Series;
use crate::report::plot::frontier::{Curve, Kind};
use crate::results::{Harness, Latencies, ReferenceRun, SuiteResult, ranked_suites};
use crate::views::ranking::Course;
use crate::views::ranking::chart::chart_point;

/// The runs of a step in 3d, at one factor of `--timer-scale`. `make frontier` generates them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScaledRuns {
    /// The name of the step.
    pub name: String,
    /// The factor.
    pub factor: f64,
    /// One run per seed.
    pub runs: Vec<ReferenceRun>,
}

/// Draws the curves from `points`, which are ordered by their factors. Only the ends of a curve and the unchanged
/// program have labels.
pub fn broadcast_lesson_chart(points: &[ScaledRuns]) -> String {
    let course = Course {
        suites: ranked_suites("3d").expect("3d has reference results"),
        conditions: String::new(),
        published: Vec::new(),
        is_modified: false,
    };
    let subtitle = "The worst of three simulated runs of 3d. ×1 is the program as written.";
    let mut frontier = course.chart(subtitle.to_owned(), Latencies::Stable);
    frontier.title = "Four designs, with shorter and longer timers".to_owned();
    // A curve has a name of its own, so its kind only selects a color and a marker.
    for (step, name, kind) in [
        ("gossip", "gossip", Kind::Published),
        ("batches", "batches", Kind::Step),
        ("simple", "simple solution", Kind::Solution),
        ("hardened", "hardened solution", Kind::Own),
    ] {
        let points = Vec::from_iter(points.iter().filter(|point| point.name == step));
        let to_point = |(index, point): (usize, &&ScaledRuns)| {
            let has_label = point.factor == 1.0 || index == 0 || index == points.len() - 1;
            let label = if has_label {
                format!("×{}", point.factor)
            } else {
                String::new()
            };
            let runs = point.runs.iter().map(ReferenceRun::to_result).collect();
            let result = SuiteResult::new(course.suites[0].clone(), Harness::Simulated, runs);
            chart_point(&Series::of_result(label, &result), kind, Latencies::Stable)
        };
        frontier.curves.push(Curve {
            name: name.to_owned(),
            points: points.iter().enumerate().filter_map(to_point).collect(),
        });
    }
    frontier.to_svg(Layout::Wide)
}
