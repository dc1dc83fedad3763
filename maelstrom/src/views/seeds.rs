//! The report of `eddy test --seeds`: metric ranges, warnings by kind, and failures grouped by anomaly.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use eddy_bench::text::{counted, cut_off, rounded};
use serde_json::{Value as Json, json};

use super::json::by_name;
use crate::check::Verdict;
use crate::harness::SeedList;
use crate::results::{Metric, RunResult, Spread};
use crate::run::{WHY_REPLAYS_DIFFER, bug_line, verdict_line};
use crate::seed::Seed;
use crate::simulation::WarningKind;
use crate::spec::{RunPlan, TestSpec};
use crate::table::{Table, aligned};

/// The maximum number of seeds listed on a line.
const MAX_LISTED_SEEDS: usize = 8;

/// The maximum number of explanation lines to show. The stored run has the rest.
const MAX_EXPLANATION_LINES: usize = 6;

/// The maximum length of an explanation line, in characters.
const LINE_CHARS_MAX: usize = 600;

/// The report on the seeds of one test.
pub struct Report<'a> {
    pub spec: &'a TestSpec,
    pub seeds: &'a SeedList,
    pub results: &'a [RunResult],
    pub is_interrupted: bool,
    pub wall_time: Duration,
}

/// Returns a table with the verdict and the anomalies of every run.
pub fn line_per_seed(results: &[RunResult]) -> String {
    let row = |result: &RunResult| {
        vec![
            result
                .seed
                .map_or("run".to_owned(), |seed| format!("seed {seed}")),
            result.status().to_owned(),
            counted(result.operations, "operation"),
            Vec::from_iter(result.failure_kinds()).join(", "),
        ]
    };
    aligned(&Vec::from_iter(results.iter().map(row)))
}

impl Report<'_> {
    fn verdict(&self) -> Verdict {
        let verdicts = self
            .results
            .iter()
            .map(|it| it.verdict().unwrap_or(Verdict::Unknown));
        let incomplete = self.is_interrupted.then_some(Verdict::Unknown);
        verdicts.chain(incomplete).max().unwrap_or_default()
    }

    fn failed(&self) -> usize {
        self.results.iter().filter(|it| it.has_failed()).count()
    }

    fn virtual_time(&self) -> Duration {
        self.results.iter().map(|result| result.virtual_time).sum()
    }

    /// Describes what all seeds have in common, in one line.
    fn description(&self) -> String {
        let spec = self.spec;
        let test = if spec.config.swarm {
            format!(
                "{}, {} op/s for {} s; each seed chooses up to {} nodes, the latency and the faults",
                spec.workload.name(),
                spec.settings.rate,
                spec.settings.time_limit.as_secs(),
                spec.settings.nodes.len(),
            )
        } else {
            RunPlan::new(spec, Seed(0)).map_or_else(|problem| problem, |run| run.summary())
        };
        match self.seeds.shard.filter(|shard| !shard.is_whole()) {
            Some(shard) => format!("{}, shard {shard}: {test}", self.seeds),
            None => format!("{}: {test}", self.seeds),
        }
    }

    fn spreads(&self) -> BTreeMap<&Metric, Spread> {
        let metrics = self.results.iter().filter_map(RunResult::metrics);
        let metrics: BTreeSet<&Metric> = metrics.flat_map(|it| it.values.keys()).collect();
        metrics
            .into_iter()
            .filter_map(|metric| Some((metric, Spread::of(self.results, metric)?)))
            .collect()
    }

    /// Groups the runs by the keys that `keys` returns. A run may be in several groups.
    fn grouped<K: Ord>(&self, keys: fn(&RunResult) -> BTreeSet<K>) -> BTreeMap<K, Vec<&RunResult>> {
        let mut groups: BTreeMap<K, Vec<&RunResult>> = BTreeMap::new();
        for result in self.results {
            for key in keys(result) {
                groups.entry(key).or_default().push(result);
            }
        }
        groups
    }

    /// Returns the report as text. Its last line is Maelstrom's verdict line, which scripts search for.
    pub fn to_text(&self) -> String {
        let mut paragraphs = vec![
            self.description(),
            self.metric_table(),
            self.warning_lines(),
        ];
        let anomalies = self.grouped(RunResult::failure_kinds);
        paragraphs.extend(
            anomalies
                .iter()
                .map(|(name, seeds)| anomaly_lines(name, seeds)),
        );
        paragraphs.push(self.difference_lines());
        let clock = if self.spec.config.is_simulated() {
            format!("{:.0} s of virtual time", self.virtual_time().as_secs_f64())
        } else {
            "real time,".to_owned()
        };
        let mut ending = vec![format!(
            "{} of {} failed{} ({clock} in {:.1} s)",
            self.failed(),
            counted(self.results.len(), "seed"),
            if self.is_interrupted {
                " before the interrupt"
            } else {
                ""
            },
            self.wall_time.as_secs_f64(),
        )];
        let bug = self.results.iter().find_map(RunResult::bug);
        ending.extend(
            bug.filter(|_| self.verdict() != Verdict::Invalid)
                .map(bug_line),
        );
        ending.push(verdict_line(self.verdict()).to_owned());
        paragraphs.push(ending.join("\n"));
        paragraphs.retain(|paragraph| !paragraph.is_empty());
        paragraphs.join("\n\n")
    }

    fn metric_table(&self) -> String {
        let spreads = self.spreads();
        if spreads.is_empty() {
            return String::new();
        }
        let mut table = Table::new(["metric", "min", "median", "max"]);
        for (metric, spread) in spreads {
            let values = [spread.min, spread.median, spread.max].map(|value| rounded(value, 2));
            table.push([metric.name().to_owned()].into_iter().chain(values));
        }
        table.to_text().trim_end().to_owned()
    }

    /// Returns a line for each kind of warning. A kind that proves a bug also gets an example and a replay command.
    fn warning_lines(&self) -> String {
        let mut lines = Vec::new();
        for (kind, seeds) in self.grouped(warning_kinds) {
            lines.push(format!("warning: {}: {}", kind.label(), seed_list(&seeds)));
            if let Some(warning) = seeds[0].warning(kind).filter(|_| kind.proves_bug()) {
                lines.push(format!("  {}", cut_off(&warning.first, LINE_CHARS_MAX)));
                lines.extend(
                    seeds[0]
                        .replay
                        .iter()
                        .map(|command| format!("  replay: {command}")),
                );
            }
        }
        lines.join("\n")
    }

    fn difference_lines(&self) -> String {
        let differing: Vec<&RunResult> = self
            .results
            .iter()
            .filter(|it| difference(it).is_some())
            .collect();
        let Some(first) = differing.first() else {
            return String::new();
        };
        format!(
            "The replay differs from the first run in {}.\nIn seed {}, {}\n{WHY_REPLAYS_DIFFER}",
            seed_list(&differing),
            first.seed.unwrap_or_default(),
            difference(first).unwrap_or_default()
        )
    }

    /// Returns the report as JSON.
    pub fn to_json(&self) -> Json {
        let numbers = |seeds: &[&RunResult]| Vec::from_iter(seeds.iter().map(|it| it.seed));
        let anomalies = self
            .grouped(RunResult::failure_kinds)
            .into_iter()
            .map(|(name, seeds)| {
                json!({
                    "anomaly": name,
                    "seeds": numbers(&seeds),
                    "explanation": explanation(seeds[0]),
                    "replay": seeds[0].replay,
                    "directory": seeds[0].directory,
                })
            });
        let warnings = self.grouped(warning_kinds).into_iter().map(|(kind, seeds)| {
            json!({ "kind": kind.name(), "proves-bug": kind.proves_bug(), "seeds": numbers(&seeds) })
        });
        let metrics: BTreeMap<&str, Spread> = self
            .spreads()
            .into_iter()
            .map(|(metric, spread)| (metric.name(), spread))
            .collect();
        let run = |result: &RunResult| {
            json!({
                "seed": result.seed,
                "verdict": result.status(),
                "anomalies": result.failure_kinds(),
                "operations": result.operations,
                "metrics": result.metrics().map(|it| by_name(&it.values)).unwrap_or_default(),
                "warnings": BTreeSet::from_iter(result.warnings.iter().map(|it| it.kind.name())),
                "replay-difference": difference(result),
            })
        };
        json!({
            "description": self.description(),
            "verdict": self.verdict().name(),
            "interrupted": self.is_interrupted,
            "seeds": self.results.len(),
            "failed": self.failed(),
            "virtual-s": self.virtual_time().as_secs_f64(),
            "wall-s": self.wall_time.as_secs_f64(),
            "metrics": metrics,
            "anomalies": Vec::from_iter(anomalies),
            "warnings": Vec::from_iter(warnings),
            "runs": Vec::from_iter(self.results.iter().map(run)),
        })
    }
}

fn warning_kinds(result: &RunResult) -> BTreeSet<WarningKind> {
    result.warnings.iter().map(|it| it.kind).collect()
}

fn explanation(result: &RunResult) -> Option<&str> {
    result
        .denied_warnings
        .as_deref()
        .or(result.explanation.as_deref())
}

fn difference(result: &RunResult) -> Option<&str> {
    Some(&result.warning(WarningKind::ReplayDiffers)?.first)
}

fn anomaly_lines(name: &str, seeds: &[&RunResult]) -> String {
    let first = seeds[0];
    let mut lines = vec![format!("{name}: {}", seed_list(seeds))];
    let explanation = explanation(first).unwrap_or_default();
    let excerpt = explanation.lines().take(MAX_EXPLANATION_LINES);
    lines.extend(excerpt.map(|line| cut_off(line, LINE_CHARS_MAX)));
    if explanation.lines().count() > MAX_EXPLANATION_LINES {
        lines.push("…".to_owned());
    }
    lines.extend(
        first
            .replay
            .iter()
            .map(|command| format!("replay: {command}")),
    );
    lines.extend(
        first
            .report()
            .map(|page| format!("page:   {}", page.display())),
    );
    lines.join("\n  ")
}

/// Returns the number of seeds and the first ones: `3 seeds (4, 17, 20)`.
fn seed_list(seeds: &[&RunResult]) -> String {
    let listed = seeds
        .iter()
        .take(MAX_LISTED_SEEDS)
        .filter_map(|result| result.seed);
    let mut listed: Vec<String> = listed.map(|seed| seed.to_string()).collect();
    if seeds.len() > MAX_LISTED_SEEDS {
        listed.push("…".to_owned());
    }
    format!("{} ({})", counted(seeds.len(), "seed"), listed.join(", "))
}
