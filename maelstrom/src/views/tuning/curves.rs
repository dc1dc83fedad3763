//! Sets the user's curve beside ours, in a chart and in one sentence.

use std::fmt;

use eddy_inspect::drawing::frontier::{Curve, Frontier, Kind};
use serde::Serialize;

use super::TuningReport;
use crate::results::{
    Latencies, Metric, Reference, ScaledReference, SuiteResult, latency_threshold,
};
use crate::suite::Suite;
use crate::tuning::Trial;
use crate::views::ranking::chart::{chart, chart_point};

/// Two medians are about equal up to this ratio. Our stored points are close enough to each other
/// that almost every median within their range has a match.
const EQUAL_LATENCY_RATIO: f64 = 1.1;

/// A measured point of each curve, at about equal median latency.
#[derive(Serialize)]
pub(super) struct Comparison {
    yours: MeasuredPoint,
    ours: MeasuredPoint,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
struct MeasuredPoint {
    msgs_per_op: f64,
    median_ms: f64,
    max_ms: f64,
    reply_max_ms: Option<f64>,
}

impl MeasuredPoint {
    fn of(result: &SuiteResult) -> Option<MeasuredPoint> {
        Some(MeasuredPoint {
            msgs_per_op: result.worst(&Metric::MsgsPerOp)?,
            median_ms: result.worst(&Metric::Median)?,
            max_ms: result.worst(&Metric::Max)?,
            reply_max_ms: result.worst(&result.latencies().slowest_reply()),
        })
    }
}

impl Comparison {
    fn median_ratio(&self) -> f64 {
        ratio(self.yours.median_ms, self.ours.median_ms)
    }

    /// The median does not grow steadily with the factor, so several of our points can match it.
    /// The maximum tells them apart.
    fn mismatch(&self) -> f64 {
        self.median_ratio().powi(2) * ratio(self.yours.max_ms, self.ours.max_ms)
    }
}

fn ratio(a: f64, b: f64) -> f64 {
    a.max(b) / a.min(b)
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "At a median near {:.0} ms, you send {:.2} msgs/op and our simple solution {:.2}.",
            self.yours.median_ms, self.yours.msgs_per_op, self.ours.msgs_per_op
        )?;
        match self.yours.reply_max_ms {
            Some(reply) if reply > latency_threshold(self.yours.median_ms) => write!(
                f,
                " Your replies take up to {reply:.0} ms, which that latency leaves out."
            ),
            _ => Ok(()),
        }
    }
}

impl TuningReport<'_> {
    /// Compares the trial of the answer with our solution, or else the first trial that has a match.
    pub(super) fn comparison(&self) -> Option<Comparison> {
        let our_points = self.simple_points();
        let compare = |trial: &Trial| {
            let yours = MeasuredPoint::of(&trial.result)?;
            our_points
                .iter()
                .filter_map(|point| {
                    MeasuredPoint::of(
                        &point
                            .reference
                            .to_result(&self.tuning.target, trial.result.runs.len()),
                    )
                })
                .map(|ours| Comparison { yours, ours })
                .filter(|pair| pair.median_ratio() <= EQUAL_LATENCY_RATIO)
                .min_by(|a, b| a.mismatch().total_cmp(&b.mismatch()))
        };
        let featured = self
            .tuning
            .answer_so_far()
            .trial()
            .map(|trial| &trial.setting);
        let mut trials = Vec::from_iter(self.tuning.measured_trials());
        trials.sort_by_key(|trial| Some(&trial.setting) != featured);
        trials.into_iter().find_map(compare)
    }

    /// Returns the chart, unless no trial has metrics.
    pub(crate) fn to_svg(&self) -> Option<String> {
        self.tuning.measured_trials().next()?;
        let mut curves = vec![Curve {
            name: format!("your program, by {}", self.subject()),
            points: self
                .tuning
                .measured_trials()
                .filter_map(|trial| {
                    chart_point(
                        trial.setting.label(),
                        Kind::Own,
                        &trial.result,
                        self.latencies(),
                    )
                })
                .collect(),
        }];
        let mut subtitle = format!("Yours ran {}.", self.job.bench.phrase());
        let our_points = self.simple_points();
        if !our_points.is_empty() {
            curves.push(our_curve(
                "our simple solution",
                Kind::Solution,
                &our_points,
                &self.tuning.target,
            ));
            subtitle += " Ours ran in simulation, with its timers scaled.";
        }
        let frontier = Frontier {
            curves,
            ..chart(self.title(), subtitle, self.suites, self.latencies())
        };
        Some(frontier.to_svg())
    }

    fn simple_points(&self) -> Vec<ScaledReference> {
        let mut points = ScaledReference::all();
        points.retain(|point| {
            point.reference.is_simple_solution() && point.reference.belongs_to(&self.tuning.target)
        });
        points
    }
}

/// Returns the curve of one of our programs. Only its ends and the unchanged program have labels.
fn our_curve(name: &str, kind: Kind, points: &[ScaledReference], suite: &Suite) -> Curve {
    let to_point = |(index, point): (usize, &ScaledReference)| {
        let has_label = point.factor == 1.0 || index == 0 || index == points.len() - 1;
        let label = if has_label {
            format!("×{}", point.factor)
        } else {
            String::new()
        };
        let result = point.reference.to_result(suite, usize::MAX);
        chart_point(label, kind, &result, result.latencies())
    };
    Curve {
        name: name.to_owned(),
        points: points.iter().enumerate().filter_map(to_point).collect(),
    }
}

/// Draws the curves of the broadcast lesson's designs from `points`.
pub fn broadcast_lesson_chart(points: &[ScaledReference]) -> String {
    let suites = Reference::ranked_suites("3d", "chart").expect("3d has reference results");
    // A curve has a name of its own, so its kind only selects a color and a marker.
    let designs = [
        ("gossip", "gossip", Kind::Published),
        ("batches", "batches", Kind::Step),
        ("simple", "simple solution", Kind::Solution),
        ("hardened", "hardened solution", Kind::Own),
    ];
    let curves = designs.map(|(step, name, kind)| {
        let mut own_points = points.to_vec();
        own_points.retain(|point| point.reference.name == step);
        our_curve(name, kind, &own_points, &suites[0])
    });
    let title = "Four designs, with shorter and longer timers";
    let subtitle = "Median and range of three simulated runs of 3d. ×1 is the program as written.";
    let frontier = Frontier {
        curves: curves.into(),
        ..chart(
            title.to_owned(),
            subtitle.to_owned(),
            &suites,
            Latencies::Stable,
        )
    };
    frontier.to_svg()
}
