//! Formats a comparison of builds as text, JSON or HTML.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde_json::{Value as Json, json};

use super::contrast::Contrast;
use super::statistics::mean;
use super::{ADVISED_RUNS, Build, BuildComparison, plot};
use crate::results::{Bench, Metric, format_metric_value};
use crate::spec::SuiteTag;
use crate::table::{Table, align_columns, wrap_text};

/// How to get enough runs.
struct Advice {
    instruction: String,
    commands: Vec<String>,
}

impl BuildComparison {
    /// Returns the answer, followed by the builds, their metrics and the caveats.
    pub fn to_text(&self) -> String {
        let descriptions: Vec<Vec<String>> = self
            .builds
            .iter()
            .map(|build| vec![format!("{}:", build.label), describe(build)])
            .collect();
        let advice = self.advice().map(|advice| {
            format!(
                "{}\n  {}",
                wrap_text(&advice.instruction, ""),
                advice.commands.join("\n  ")
            )
        });
        let parts = [
            wrap_text(&self.answer(), ""),
            align_columns(&descriptions),
            self.table().to_text() + &wrap_text(&self.legend(), ""),
            wrap_text(&self.caveats().join("\n"), ""),
            advice.unwrap_or_default(),
        ];
        let parts: Vec<&str> = parts
            .iter()
            .map(|part| part.trim_end())
            .filter(|part| !part.is_empty())
            .collect();
        parts.join("\n\n")
    }

    /// Returns the keys that `eddy compare --json` has beside those of the single runs.
    pub(in crate::report) fn to_json(&self) -> Json {
        let metrics = self.metrics();
        let build = |build: &Build| {
            let runs = build.runs.iter().map(|run| {
                json!({
                    "seed": (run.bench != Bench::Maelstrom).then_some(run.record.seed),
                    "status": run.status,
                    "metrics": run.metrics,
                    "directory": run.directory,
                })
            });
            json!({
                "label": build.label,
                "program": build.program(),
                "bench": build.bench(),
                "counted-runs": build.run_count(),
                "runs": runs.collect::<Json>(),
            })
        };
        let changes = |contrast: Contrast<'_>| {
            let changes: BTreeMap<&str, Json> = metrics
                .iter()
                .filter_map(|metric| {
                    let change = contrast.change(metric)?;
                    let difference = change.difference;
                    let json = json!({
                        "finding": change.finding,
                        "difference": difference.estimate,
                        "margin": difference.margin,
                        "percent": difference.percent(difference.estimate),
                    });
                    Some((metric.name(), json))
                })
                .collect();
            json!({
                "build": contrast.build.label,
                "paired-seeds": contrast.pairs().len(),
                "metrics": changes,
            })
        };
        json!({
            "answer": self.answer(),
            "builds": self.builds.iter().map(build).collect::<Json>(),
            "changes": self.contrasts().map(changes).collect::<Json>(),
            "caveats": self.caveats(),
            "commands": self.advice().map_or_else(Vec::new, |advice| advice.commands),
        })
    }

    /// Returns the top of the comparison page.
    pub(in crate::report) fn to_html(&self) -> Markup {
        let answer = self.answer().replace(" %", "\u{a0}%");
        let (headline, rest) = answer.split_once(". ").unwrap_or((&answer, ""));
        html! {
            h1.answer { (headline) }
            p.answer { (rest) }
            dl.builds { @for build in &self.builds { dt { (build.label) } dd { (describe(build)) } } }
            @for caveat in self.caveats() { p.caveat { (caveat) } }
            @if let Some(advice) = self.advice() {
                p { (advice.instruction) }
                @for command in &advice.commands { pre { (command) } }
            }
            (plot::render(self))
            div.summary { (self.table().to_html()) }
            p.quiet { (self.legend()) }
        }
    }

    /// Returns a table with a row for each metric, and a column for each build and each change.
    fn table(&self) -> Table {
        let labels = self.builds[1..]
            .iter()
            .flat_map(|build| [&build.label, "change"]);
        let mut table = Table::new(["", &self.baseline().label].into_iter().chain(labels));
        let counts = self.builds[1..]
            .iter()
            .flat_map(|build| [build.run_count().to_string(), String::new()]);
        let baseline_count = self.baseline().run_count().to_string();
        table.push(
            ["runs".to_owned(), baseline_count]
                .into_iter()
                .chain(counts),
        );
        for metric in self.metrics() {
            let mut cells = vec![metric.name().to_owned(), spread(self.baseline(), &metric)];
            for contrast in self.contrasts() {
                let change = contrast.change(&metric);
                cells.push(spread(contrast.build, &metric));
                cells.push(change.map(|change| change.cell()).unwrap_or_default());
            }
            table.push(cells);
        }
        table
    }

    fn legend(&self) -> String {
        let metrics = self.metrics();
        let methods: BTreeSet<String> = self
            .contrasts()
            .filter(|contrast| contrast.build.run_count() > 0 && !contrast.lacks_runs(&metrics))
            .map(Contrast::method)
            .collect();
        methods
            .iter()
            .fold("Mean (range) of the runs.".to_owned(), |legend, method| {
                format!("{legend} {method}")
            })
    }

    fn advice(&self) -> Option<Advice> {
        let mut missing_runs = self.missing_runs();
        let mut instruction = "To add enough runs:";
        if missing_runs.iter().any(|(build, _)| build.is_replaced()) {
            // A restored program has a new stamp, so its earlier runs will not count.
            missing_runs = self.builds.iter().map(|it| (it, ADVISED_RUNS)).collect();
            instruction = "A program has been replaced since its runs. For enough runs, build each version again and \
                           test it:";
        }
        let commands: Option<Vec<String>> = missing_runs
            .iter()
            .map(|(build, count)| build.command_for_runs(*count))
            .collect();
        let Some(mut commands) = commands else {
            return Some(Advice {
                instruction: format!(
                    "For enough runs, test each build again, as with `eddy suite --repeat {ADVISED_RUNS}`."
                ),
                commands: Vec::new(),
            });
        };
        commands.dedup();
        (!commands.is_empty()).then(|| Advice {
            instruction: instruction.to_owned(),
            commands,
        })
    }
}

/// Returns the program, the test, the harness and the time of the latest run.
fn describe(build: &Build) -> String {
    let record = build.record();
    let test = SuiteTag::format_names(build.tags()).unwrap_or(record.workload.clone());
    let parts = [
        build.program(),
        format!("{test} {}", build.bench().phrase()),
        record.label.clone().unwrap_or_default(),
        record.started.clone(),
    ];
    let parts: Vec<&str> = parts
        .iter()
        .map(|part| part.trim())
        .filter(|part| !part.is_empty())
        .collect();
    parts.join(", ")
}

/// Returns the mean and the range of a metric, as in `1.23 (1.21–1.25)`.
fn spread(build: &Build, metric: &Metric) -> String {
    let mut values = build.values(metric);
    values.sort_by(f64::total_cmp);
    let (Some(&min), Some(&max)) = (values.first(), values.last()) else {
        return "–".to_owned();
    };
    let [min, mean, max] = [min, mean(&values), max].map(|it| format_metric_value(metric, it));
    if min == max {
        mean
    } else {
        format!("{mean} ({min}–{max})")
    }
}
