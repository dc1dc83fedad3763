//! Formats a comparison of builds as text, JSON or HTML.

use std::collections::BTreeMap;
use std::slice;

use maud::{Markup, html};
use serde_json::{Value as Json, json};

use super::contrast::{Contrast, Finding};
use super::statistics::{CONFIDENCE_PERCENT, mean};
use super::{Build, BuildComparison, plot};
use crate::results::{Bench, Metric, format_metric_value};
use crate::spec::SuiteTag;
use crate::table::{Table, align_columns, wrap_text};

/// How to get enough runs.
struct Advice {
    instruction: String,
    commands: Vec<String>,
}

impl Advice {
    fn to_text(&self) -> String {
        let text = format!(
            "{}\n  {}",
            wrap_text(&self.instruction, ""),
            self.commands.join(" &&\n  ")
        );
        text.trim_end().to_owned()
    }
}

impl BuildComparison {
    /// Returns the answer and the command that settles it, for the result of a test.
    pub fn to_summary(&self) -> String {
        let answer = match self.baseline().failure() {
            Some(_) => self.answer(),
            None => format!("Since the previous build: {}", self.answer()),
        };
        let mut lines = vec![wrap_text(&answer, "")];
        lines.extend(self.omissions.iter().cloned());
        lines.extend(self.advice().as_ref().map(Advice::to_text));
        lines.join("\n")
    }

    /// Returns the answer, followed by the builds, their metrics and the caveats.
    pub fn to_text(&self) -> String {
        let descriptions: Vec<Vec<String>> = self
            .builds
            .iter()
            .map(|build| vec![format!("{}:", build.label), describe(build)])
            .collect();
        let advice = self.advice().as_ref().map(Advice::to_text);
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
                "counted-runs": build.counted_runs().count(),
                "runs": runs.collect::<Json>(),
            })
        };
        let changes = |contrast: Contrast<'_>| {
            let changes: BTreeMap<&str, Json> = metrics
                .iter()
                .filter_map(|metric| {
                    let change = contrast.change(metric)?;
                    let is_comparable = contrast.builds().into_iter().all(Build::is_comparable);
                    let json = json!({
                        "finding": if is_comparable { change.finding() } else { Finding::Unsure },
                        "difference": change.difference,
                        "margin": change.margin,
                        "percent": change.percent(change.difference),
                    });
                    Some((metric.name(), json))
                })
                .collect();
            json!({
                "build": contrast.build.label,
                "paired-seeds": if contrast.is_paired() { contrast.build.run_count() } else { 0 },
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
                @if !advice.commands.is_empty() { pre { (advice.commands.join(" &&\n")) } }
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
        let mut add_row = |name: &str, metrics: &[Metric], cell: &dyn Fn(&Build) -> String| {
            let mut cells = vec![name.to_owned(), cell(self.baseline())];
            for contrast in self.contrasts() {
                cells.push(cell(contrast.build));
                cells.push(contrast.changes(metrics).map(|it| it.cell()).collect());
            }
            table.push(cells);
        };
        if self.builds.iter().any(|build| build.problem().is_some()) {
            add_row("result", &[], &Build::result);
        }
        add_row("runs", &[], &|build| build.run_count().to_string());
        if self.contrasts().any(|it| it.rate_phrase().is_some()) {
            add_row("ops/s", &[], &|build| {
                spread(build.rates(), |rate| format!("{rate:.0}"))
            });
        }
        for metric in self.metrics() {
            // Two decimals would hide a change in a small value.
            let format = |value: f64| match metric {
                Metric::MsgsPerOp if value > 0.0 && value < 0.5 => format!("{value:.4}"),
                _ => format_metric_value(&metric, value),
            };
            add_row(metric.name(), slice::from_ref(&metric), &|build| {
                spread(build.shown_values(&metric), format)
            });
        }
        table
    }

    fn legend(&self) -> String {
        let mut legend = "Mean (range) of the runs that passed.".to_owned();
        if self
            .contrasts()
            .any(|it| it.changes(&Metric::MAIN).count() > 0)
        {
            legend += &format!(
                " ± is the {CONFIDENCE_PERCENT} % confidence interval.\n\
                 A change must exceed 3 % (latency: 5 % and 1 ms; ok-fraction: 1 %)."
            );
        }
        legend
    }

    fn advice(&self) -> Option<Advice> {
        let total = self.needed_runs()?;
        let builds = self.builds_to_run(total);
        let is_busy = self.contrasts().any(Contrast::has_overload);
        let is_replaced = builds.iter().any(Build::is_replaced);
        let command = |build: &Build| {
            // A simulation repeats its first seeds, and a restored program has a new stamp.
            let starts_over = is_busy || is_replaced || build.bench() == Bench::Simulated;
            let kept = if starts_over { 0 } else { build.run_count() };
            build.command_for_runs(total.saturating_sub(kept).max(1))
        };
        let mut commands: Vec<String> = builds
            .iter()
            .map(command)
            .collect::<Option<_>>()
            .unwrap_or_default();
        commands.dedup();
        let place = if is_busy { " on a quieter machine" } else { "" };
        let instruction = if commands.is_empty() {
            format!(
                "To be sure, test each build again{place}, as with `eddy suite --repeat {total}`."
            )
        } else if is_replaced {
            format!("To be sure, build each version again and test it{place}:")
        } else {
            format!("To be sure, run this{place}:")
        };
        Some(Advice {
            instruction,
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
fn spread(mut values: Vec<f64>, format: impl Fn(f64) -> String) -> String {
    values.sort_by(f64::total_cmp);
    let (Some(&min), Some(&max)) = (values.first(), values.last()) else {
        return "–".to_owned();
    };
    let [min, mean, max] = [min, mean(&values), max].map(format);
    if min == max {
        mean
    } else {
        format!("{mean} ({min}–{max})")
    }
}
