//! Puts a comparison of builds into words: the answer, and the caveats that qualify it.

use std::collections::BTreeSet;

use eddy_harness::text::{counted, list};

use super::BuildComparison;
use super::build::Build;
use super::contrast::{Change, Contrast};
use super::measurement::Status;
use super::statistics::{CONFIDENCE_PERCENT, Finding};
use crate::results::{Metric, bytes_per_op};

impl Contrast<'_> {
    /// Returns a sentence such as "12 % fewer messages, and no clear change in latency." Further sentences state the
    /// clear changes in the rest of `metrics`.
    pub fn answer(self, metrics: &[Metric]) -> String {
        for build in [self.build, self.baseline] {
            if build.run_count() == 0 {
                return format!("No answer, because no run of {} counts.", build.name());
            }
        }
        if self.lacks_runs(metrics) {
            return "Too few runs to tell a change from noise.".to_owned();
        }
        let clear_change = |metric: &Metric| self.change(metric).filter(|it| it.is_clear());
        let messages = clear_change(&Metric::MsgsPerOp)
            .map(|change| format!("{} messages", change.phrase("fewer", "more")));
        let mut answer = match (messages, self.latency_phrase()) {
            (None, None) => "no clear change in messages or latency.".to_owned(),
            (Some(messages), None) => format!("{messages}, and no clear change in latency."),
            (None, Some(latency)) => format!("{latency}, and no clear change in messages."),
            (Some(messages), Some(latency)) => format!("{messages}, and {latency}."),
        };
        answer[..1].make_ascii_uppercase();
        for metric in metrics.iter().filter(|it| !Metric::MAIN.contains(it)) {
            answer.extend(clear_change(metric).map(|change| {
                if *metric == bytes_per_op() {
                    format!(" It sends {} bytes.", change.phrase("fewer", "more"))
                } else {
                    let phrase = change.phrase("lower", "higher");
                    format!(" Its {} is {phrase}.", metric.name())
                }
            }));
        }
        let uncertain_metrics = self.uncertain_metrics();
        if !uncertain_metrics.is_empty() {
            let names = list(uncertain_metrics.iter().map(|it| it.name().to_owned()));
            answer += &format!(" The runs vary too much to rule out a large change in {names}.");
        }
        if self.has_overload() {
            answer += " The machine was overloaded.";
        }
        answer
    }

    /// Describes the clear changes in latency, as in "lower latency (median -9 %, maximum -10 %)".
    fn latency_phrase(self) -> Option<String> {
        let changes: Vec<(&str, Change)> = [("median", Metric::Median), ("maximum", Metric::Max)]
            .into_iter()
            .filter_map(|(name, metric)| Some((name, self.change(&metric)?)))
            .filter(|(_, change)| change.is_clear())
            .collect();
        let directions: Vec<Finding> = changes.iter().map(|(_, it)| it.finding).collect();
        let direction = match directions[..] {
            [] => return None,
            [first, second] if first != second => "mixed changes in",
            [Finding::Lower, ..] => "lower",
            _ => "higher",
        };
        let amounts: Vec<String> = changes
            .iter()
            .map(|(name, change)| format!("{name} {}", change.signed_amount()))
            .collect();
        Some(format!("{direction} latency ({})", amounts.join(", ")))
    }

    /// Names the statistical test.
    pub fn method(self) -> String {
        let test = match self.pairs().len() {
            0 if self.adjusts_for_rate() => {
                "Welch's t-test. Changes in msgs/op and bytes/op are those at equal \
                                             request rates, from an analysis of covariance"
                    .to_owned()
            }
            0 => "Welch's t-test".to_owned(),
            count => format!("a paired t-test on {count} equal seeds"),
        };
        format!("± is the {CONFIDENCE_PERCENT} % confidence interval of {test}.")
    }

    /// Returns the differences between the builds' runs that the programs do not explain.
    pub fn caveats(self) -> Vec<String> {
        let (baseline, build) = (self.baseline, self.build);
        let mut caveats = Vec::new();
        if baseline.bench() != build.bench() {
            caveats.push(format!(
                "The harness differs: {} ran {}, and {} {}. That alone changes the metrics.",
                baseline.name(),
                baseline.bench().phrase(),
                build.name(),
                build.bench().phrase()
            ));
        }
        let names: BTreeSet<&String> = baseline
            .options
            .keys()
            .chain(build.options.keys())
            .collect();
        let differences: Vec<String> = names
            .into_iter()
            .filter_map(|name| {
                let [before, after] =
                    [baseline, build].map(|it| it.options.get(name).map_or("–", String::as_str));
                (before != after).then(|| format!("{name} ({before} → {after})"))
            })
            .collect();
        if !differences.is_empty() {
            caveats.push(format!("The tests differ in {}.", list(differences)));
        }
        let faults = [baseline, build].map(|it| &it.record().faults);
        if !self.shares_faults() && faults.iter().any(|faults| !faults.is_empty()) {
            let is_partition = |fault: &String| fault == "partition";
            let noun = if faults.into_iter().flatten().all(is_partition) {
                "partitions"
            } else {
                "faults"
            };
            caveats.push(format!(
                "The {noun} differ from run to run, which can hide a change. In simulation, equal seeds have equal \
                 {noun}."
            ));
        }
        caveats
    }
}

impl Change {
    /// Returns a phrase such as "12 % fewer".
    fn phrase(self, if_lower: &str, if_higher: &str) -> String {
        let estimate = self.difference.estimate;
        let direction = if estimate < 0.0 { if_lower } else { if_higher };
        match self.difference.percent(estimate.abs()) {
            Some(percent) => format!("{percent:.0} % {direction}"),
            None => direction.to_owned(),
        }
    }

    /// Returns the change in percent, such as "-12 %", or says that the metric was zero.
    fn signed_amount(self) -> String {
        match self.difference.percent(self.difference.estimate) {
            Some(percent) => format!("{percent:+.0} %"),
            None => "up from 0".to_owned(),
        }
    }

    /// Returns the change for a table, such as "-12.0 % ± 1.5". A change that is not clear says so first.
    pub fn cell(self) -> String {
        let difference = self.difference;
        let Some(margin) = difference.margin else {
            return "too few runs".to_owned();
        };
        if difference.estimate == 0.0 && margin == 0.0 {
            return "none".to_owned();
        }
        let amount = match [difference.estimate, margin].map(|it| difference.percent(it)) {
            [Some(estimate), Some(margin)] => format!("{estimate:+.1} % ± {margin:.1}"),
            _ => format!("{:+.2} ± {margin:.2}", difference.estimate),
        };
        if self.is_clear() {
            amount
        } else {
            format!("unclear ({amount})")
        }
    }
}

impl Build {
    /// Returns the build's name in a sentence, such as "the latest build" or "build A".
    pub(super) fn name(&self) -> String {
        if [super::PREVIOUS, super::LATEST].contains(&&*self.label) {
            format!("the {} build", self.label)
        } else {
            format!("build {}", self.label)
        }
    }
}

impl BuildComparison {
    /// Returns everything that qualifies the answer.
    pub(super) fn caveats(&self) -> Vec<String> {
        let mut caveats: Vec<String> = self.contrasts().flat_map(Contrast::caveats).collect();
        let mut add_caveat = |text: &str, describe: &dyn Fn(&Build) -> Option<String>| {
            let details: Vec<String> = self
                .builds
                .iter()
                .filter_map(|build| Some(format!("{} in {}", describe(build)?, build.name())))
                .collect();
            if !details.is_empty() {
                caveats.push(format!("{text} {}.", list(details)));
            }
        };
        for (status, text) in [
            (Status::LostValues, "Not counted, because values were lost:"),
            (Status::Failed, "Not counted, because of a bug:"),
            (Status::Unfinished, "Not counted, because unfinished:"),
        ] {
            add_caveat(text, &|build| {
                let count = build.runs.iter().filter(|run| run.status == status).count();
                (count > 0).then(|| counted(count, "run"))
            });
        }
        add_caveat(
            "The machine was overloaded, which raises latencies and msgs/op:",
            &|build| Some(build.overload()?.to_string()),
        );
        add_caveat("The clients reached only", &|build| {
            let (rate, requested_rate) = (build.low_rate()?, build.record().rate);
            Some(format!("{rate:.0} of {requested_rate} ops/s"))
        });
        add_caveat(
            "These runs do not record the program's version, so they may be of several:",
            &|build| {
                build
                    .may_mix_versions()
                    .then(|| counted(build.directories.len(), "run"))
            },
        );
        caveats.extend(self.omissions.iter().cloned());
        caveats
    }
}
