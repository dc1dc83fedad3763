//! The report on many seeds: metric ranges, warnings by kind, and failures grouped by anomaly.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;
use serde_json::{Value as Json, json};

use super::SeedResult;
use crate::check::Verdict;
use crate::cli::EXIT_CRASH;
use crate::cli::console::Verbosity;
use crate::cli::options::TestPlan;
use crate::cli::perform::perform;
use crate::cli::replay::WHY_REPLAYS_DIFFER;
use crate::cli::summary::verdict_line;
use crate::seed::Seed;
use crate::simulation::WarningKind;
use crate::suite::{Figure, aligned};
use eddy_bench::host::Interrupted;
use eddy_bench::trace::{counted, cut_off, rounded};

/// The most seeds that a line lists.
const SEEDS_SHOWN: usize = 8;

/// The most lines of an explanation that are shown. The kept run has the rest.
const LINES_SHOWN: usize = 6;

/// The longest line of an explanation, in characters.
const LINE_CHARS_MAX: usize = 300;

/// The report on the seeds of one test.
pub(super) struct Report<'a> {
    description: String,
    results: &'a [SeedResult],
    /// The seeds that show each anomaly, in order.
    anomalies: BTreeMap<&'a str, Vec<&'a SeedResult>>,
    /// The stored run of each anomaly's first seed.
    kept: BTreeMap<Seed, Kept>,
    is_interrupted: bool,
    wall_time: Duration,
}

/// A failing seed that was run again into the store.
struct Kept {
    /// Why the run failed, with the cause if one was found.
    explanation: Option<String>,
    /// `None` if the run aborted; then the explanation names its directory.
    directory: Option<PathBuf>,
}

/// The values of one metric over all seeds that have it.
#[derive(Serialize)]
struct Range {
    min: f64,
    median: f64,
    max: f64,
}

impl<'a> Report<'a> {
    /// Groups the results, and stores one run for each anomaly.
    pub fn new(
        plan: &TestPlan,
        description: String,
        results: &'a [SeedResult],
        is_interrupted: bool,
        wall_time: Duration,
    ) -> Report<'a> {
        let mut anomalies: BTreeMap<&str, Vec<&SeedResult>> = BTreeMap::new();
        for result in results {
            for anomaly in &result.anomalies {
                anomalies.entry(anomaly).or_default().push(result);
            }
        }
        let firsts: BTreeSet<Seed> = anomalies.values().map(|seeds| seeds[0].seed).collect();
        Report {
            description,
            results,
            anomalies,
            kept: firsts
                .into_iter()
                .filter_map(|seed| Some((seed, Kept::store(plan, seed)?)))
                .collect(),
            is_interrupted,
            wall_time,
        }
    }

    /// Returns the seeds whose runs were stored.
    pub fn kept_seeds(&self) -> impl Iterator<Item = Seed> {
        self.kept.keys().copied()
    }

    /// Returns the exit code of the worst seed. An anomaly counts for more than an aborted run.
    pub fn exit_code(&self) -> u8 {
        let verdict = self.verdict();
        let is_aborted = self.is_interrupted || self.results.iter().any(|result| result.is_aborted);
        if is_aborted && verdict != Verdict::Invalid {
            EXIT_CRASH
        } else if verdict == Verdict::Valid && self.failed() > 0 {
            // `--deny-warnings` fails valid runs.
            Verdict::Invalid.exit_code()
        } else {
            verdict.exit_code()
        }
    }

    fn verdict(&self) -> Verdict {
        let verdicts = self.results.iter().map(|result| result.metrics.verdict);
        let incomplete = self.is_interrupted.then_some(Verdict::Unknown);
        verdicts.chain(incomplete).max().unwrap_or_default()
    }

    fn failed(&self) -> usize {
        self.results.iter().filter(|it| it.has_failed()).count()
    }

    fn virtual_time(&self) -> Duration {
        self.results.iter().map(|result| result.virtual_time).sum()
    }

    fn ranges(&self) -> BTreeMap<&Figure, Range> {
        let mut values: BTreeMap<&Figure, Vec<f64>> = BTreeMap::new();
        for (metric, value) in self.results.iter().flat_map(SeedResult::measured) {
            values.entry(metric).or_default().push(value);
        }
        let range = |(metric, mut values): (_, Vec<f64>)| {
            values.sort_by(f64::total_cmp);
            let range = Range {
                min: values[0],
                median: values[(values.len() - 1) / 2],
                max: values[values.len() - 1],
            };
            (metric, range)
        };
        values.into_iter().map(range).collect()
    }

    /// Returns the seeds that have each kind of warning.
    fn warnings(&self) -> BTreeMap<WarningKind, Vec<&SeedResult>> {
        let mut seeds: BTreeMap<WarningKind, Vec<&SeedResult>> = BTreeMap::new();
        for result in self.results {
            let kinds: BTreeSet<WarningKind> = result.warnings.iter().map(|it| it.kind).collect();
            for kind in kinds {
                seeds.entry(kind).or_default().push(result);
            }
        }
        seeds
    }

    /// Returns a table with the verdict and the anomalies of every seed.
    pub fn line_per_seed(&self) -> String {
        let row = |result: &SeedResult| {
            vec![
                format!("seed {}", result.seed),
                result.outcome().to_owned(),
                counted(result.metrics.operations, "operation"),
                Vec::from_iter(result.anomalies.iter().cloned()).join(", "),
            ]
        };
        let rows: Vec<Vec<String>> = self.results.iter().map(row).collect();
        aligned(&rows).trim_end().to_owned()
    }

    /// Returns the report for people. Its last line is Maelstrom's verdict line, which scripts search for.
    pub fn to_text(&self) -> String {
        let mut paragraphs = vec![
            self.description.clone(),
            self.metric_table(),
            self.warning_lines(),
        ];
        paragraphs.extend(
            self.anomalies
                .iter()
                .map(|(name, seeds)| self.anomaly_lines(name, seeds)),
        );
        paragraphs.push(self.difference_lines());
        paragraphs.push(format!(
            "{} of {} failed{} ({:.0} s of virtual time in {:.1} s)\n{}",
            self.failed(),
            counted(self.results.len(), "seed"),
            if self.is_interrupted {
                " before the interrupt"
            } else {
                ""
            },
            self.virtual_time().as_secs_f64(),
            self.wall_time.as_secs_f64(),
            verdict_line(self.verdict())
        ));
        paragraphs.retain(|paragraph| !paragraph.is_empty());
        paragraphs.join("\n\n")
    }

    fn metric_table(&self) -> String {
        let ranges = self.ranges();
        if ranges.is_empty() {
            return String::new();
        }
        let mut rows = vec![
            ["metric", "min", "median", "max"]
                .map(str::to_owned)
                .to_vec(),
        ];
        for (metric, range) in ranges {
            let values = [range.min, range.median, range.max].map(|value| rounded(value, 2));
            rows.push([&[metric.name().to_owned()], &values[..]].concat());
        }
        aligned(&rows).trim_end().to_owned()
    }

    fn warning_lines(&self) -> String {
        let line = |(kind, seeds): (WarningKind, Vec<&SeedResult>)| {
            format!("warning: {}: {}", kind.label(), seed_list(&seeds))
        };
        Vec::from_iter(self.warnings().into_iter().map(line)).join("\n")
    }

    fn anomaly_lines(&self, name: &str, seeds: &[&SeedResult]) -> String {
        let first = seeds[0];
        let kept = self.kept.get(&first.seed);
        let mut lines = vec![format!("{name}: {}", seed_list(seeds))];
        let explanation = self.explanation(first).unwrap_or_default();
        let shown = explanation.lines().take(LINES_SHOWN);
        lines.extend(shown.map(|line| cut_off(line, LINE_CHARS_MAX)));
        if explanation.lines().count() > LINES_SHOWN {
            lines.push("…".to_owned());
            // The last line of an aborted run names its directory.
            let last = explanation.lines().last().filter(|_| first.is_aborted);
            lines.extend(last.map(str::to_owned));
        }
        lines.push(format!("replay: {}", first.replay));
        if let Some(directory) = kept.and_then(|kept| kept.directory.as_ref()) {
            lines.push(format!(
                "page:   {}",
                directory.join("index.html").display()
            ));
        }
        lines.join("\n  ")
    }

    /// Returns why a seed failed. The stored run knows more about the cause.
    fn explanation(&self, result: &'a SeedResult) -> Option<&str> {
        let kept = self.kept.get(&result.seed);
        let stored = kept.and_then(|kept| kept.explanation.as_deref());
        stored.or(result.explanation.as_deref())
    }

    fn difference_lines(&self) -> String {
        let differing: Vec<&SeedResult> = self
            .results
            .iter()
            .filter(|it| it.difference.is_some())
            .collect();
        let Some(first) = differing.first() else {
            return String::new();
        };
        format!(
            "The replay differs from the first run in {}.\nIn seed {}, {}\n{WHY_REPLAYS_DIFFER}",
            seed_list(&differing),
            first.seed,
            first.difference.as_deref().unwrap_or_default()
        )
    }

    /// Returns the report for programs.
    pub fn to_json(&self) -> Json {
        let numbers = |seeds: &[&SeedResult]| Vec::from_iter(seeds.iter().map(|it| it.seed.0));
        let anomalies = self.anomalies.iter().map(|(name, seeds)| {
            let kept = self.kept.get(&seeds[0].seed);
            json!({
                "anomaly": name,
                "seeds": numbers(seeds),
                "explanation": self.explanation(seeds[0]),
                "replay": seeds[0].replay,
                "directory": kept.and_then(|kept| kept.directory.as_ref()),
            })
        });
        let warnings = self.warnings().into_iter();
        let warnings =
            warnings.map(|(kind, seeds)| json!({ "kind": kind.name(), "seeds": numbers(&seeds) }));
        let metrics: BTreeMap<&str, Range> = self
            .ranges()
            .into_iter()
            .map(|(metric, range)| (metric.name(), range))
            .collect();
        json!({
            "description": self.description,
            "verdict": self.verdict().name(),
            "interrupted": self.is_interrupted,
            "seeds": self.results.len(),
            "failed": self.failed(),
            "virtual-s": self.virtual_time().as_secs_f64(),
            "wall-s": self.wall_time.as_secs_f64(),
            "metrics": metrics,
            "anomalies": Vec::from_iter(anomalies),
            "warnings": Vec::from_iter(warnings),
            "runs": Vec::from_iter(self.results.iter().map(SeedResult::to_json)),
        })
    }
}

impl Kept {
    /// Runs a seed again into the store. Returns `None` if the user interrupts it.
    fn store(plan: &TestPlan, seed: Seed) -> Option<Kept> {
        match perform(plan, seed, Verbosity::Quiet) {
            Ok(finished) if finished.is_interrupted => None,
            Ok(finished) => Some(Kept {
                explanation: finished.results.explanation(),
                directory: Some(finished.directory),
            }),
            Err(error) if error.is::<Interrupted>() => None,
            Err(error) => Some(Kept {
                explanation: Some(format!("{error:#}")),
                directory: None,
            }),
        }
    }
}

/// Returns the number of seeds and the first ones: `3 seeds (4, 17, 20)`.
fn seed_list(seeds: &[&SeedResult]) -> String {
    let shown = seeds.iter().take(SEEDS_SHOWN);
    let mut shown: Vec<String> = shown.map(|result| result.seed.to_string()).collect();
    if seeds.len() > SEEDS_SHOWN {
        shown.push("…".to_owned());
    }
    format!("{} ({})", counted(seeds.len(), "seed"), shown.join(", "))
}
