//! Sets the user's curve beside ours, in a chart and in one sentence.

use eddy_inspect::drawing::Layout;
use serde_json::{Value as Json, json};

use super::TuningReport;
use crate::comparison::{Sample, Statistic};
use crate::report::plot::frontier::{Curve, Kind};
use crate::results::{Latency, Metric};
use crate::tuning::{Setting, Trial};
use crate::views::ranking::chart::{chart_point, our_curve};
use crate::views::ranking::{Entry, Standing};

impl TuningReport<'_> {
    /// Compares the trial of the answer with our solutions, or else the trial that is closest to the unchanged program.
    pub(super) fn comparison(&self) -> Option<(&Trial, Standing)> {
        let featured = self
            .tuning
            .answer_so_far()
            .trial()
            .map(|trial| &trial.setting);
        let trial = self.tuning.measured_trials().min_by_key(|trial| {
            (
                Some(&trial.setting) != featured,
                trial.setting != Setting::UNCHANGED,
            )
        })?;
        let yours = Entry::yours(format!("your {}", trial.setting), trial.result.clone());
        let ours: Vec<Entry> = self
            .ours
            .iter()
            .filter_map(|entry| entry.as_solution_beside(&yours))
            .collect();
        Some((trial, Standing::of(&yours, &Vec::from_iter(&ours))?))
    }

    pub(super) fn comparison_to_json(&self) -> Option<Json> {
        let (trial, standing) = self.comparison()?;
        let to_json = |sample: &Sample| {
            let latency = sample.latencies.naming().latency();
            let worst = |metric: Metric| sample.value(&metric, Statistic::Worst);
            json!({
                "msgs-per-op": worst(Metric::MsgsPerOp),
                "median-ms": worst(latency.median()),
                "max-ms": worst(latency.maximum()),
                "reply-max-ms": worst(Latency::Reply.maximum()),
            })
        };
        Some(json!({
            "yours": to_json(&Sample::of(&trial.result)),
            "ours": to_json(standing.rival.as_ref()?),
            "sentence": standing.sentence,
        }))
    }

    /// Returns the chart, unless no trial has metrics.
    pub(crate) fn to_svg(&self) -> Option<String> {
        self.tuning.measured_trials().next()?;
        let latencies = self.grid().latencies;
        let mut frontier = self.course.chart(
            format!("The search ran {}.", self.job.bench.phrase()),
            latencies,
        );
        frontier.curves.push(Curve {
            name: format!("the tuned program, by {}", self.tuning.knob.name()),
            points: self
                .tuning
                .measured_trials()
                .filter_map(|trial| chart_point(&self.series(trial), Kind::Own, latencies))
                .collect(),
        });
        if let Some(curve) = our_curve(self.ours, latencies) {
            frontier.curves.push(curve);
            frontier.subtitle += &format!(
                " Our hardened solution ran {}.",
                self.ours[0].bench().phrase()
            );
        }
        Some(frontier.to_svg(Layout::Wide))
    }
}
