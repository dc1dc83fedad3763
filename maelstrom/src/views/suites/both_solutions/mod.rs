//! Formats the output of `eddy suite --both-solutions`, which is what `make test-NAME` prints.
//!
//! Both solutions run the parts of a challenge, such as 3d, and only the hardened one runs the
//! harder suites. This is the first output that a user sees, so the result of a challenge fits on
//! one screen unless something has failed. Everything else is in [`details`].

mod table;
#[cfg(test)]
mod tests;
mod trade_off;

use std::path::Path;

use eddy_harness::text::{counted, list};

use super::{featured_suite_index, run_count, traffic_command};
use crate::results::{Assessment, Bench, Metric, RunResult, SuiteResult};
use crate::scheduler::Job;
use crate::spec::own_program_name;
use crate::table::{line_width, wrap_text};
use crate::views::warnings::warning_lines;
use crate::views::{describe_conditions, unchecked_recovery_note};

/// The results of one suite on one harness.
struct Row<'a> {
    /// The job of the hardened solution.
    job: &'a Job,
    hardened: &'a SuiteResult,
    /// The result of the one-file solution, if the suite is a part of the challenge.
    one_file: Option<&'a SuiteResult>,
}

impl<'a> Row<'a> {
    /// Returns a row for each job of the hardened solution. `results` are those of `jobs`.
    fn all(jobs: &'a [Job], results: &'a [SuiteResult]) -> Vec<Row<'a>> {
        jobs.iter()
            .zip(results)
            .filter(|(job, _)| !job.suite.is_beside_hardened)
            .map(|(job, hardened)| Row {
                job,
                hardened,
                one_file: results
                    .iter()
                    .find(|other| other.suite.is_beside_hardened && other.is_same_test(hardened)),
            })
            .collect()
    }

    fn results(&self) -> impl Iterator<Item = &'a SuiteResult> {
        self.one_file.into_iter().chain([self.hardened])
    }

    fn has_faults(&self) -> bool {
        !self.job.spec.config.faults().is_empty()
    }

    /// Returns whether the latency is the time until a value is in every read.
    fn has_stable_latency(&self) -> bool {
        !self.job.spec.workload.sets().is_empty()
    }

    /// Returns whether a metric only measures how long a fault lasted. Beside the limits of other
    /// tests, it would look like a miss.
    fn hides(&self, metric: &Metric) -> bool {
        matches!(metric, Metric::Median | Metric::Max)
            && self.has_stable_latency()
            && self.has_faults()
            && self.hardened.suite.target(metric).is_none()
    }
}

/// How a suite has ended, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SuiteStatus {
    Solved,
    Skipped,
    Inconclusive,
    MissedGoal,
    NotSolved,
}

impl SuiteStatus {
    fn of(result: &SuiteResult) -> SuiteStatus {
        if result.skip_reason.is_some() {
            return SuiteStatus::Skipped;
        }
        match result.assessment() {
            Assessment::NotSolved(_) => SuiteStatus::NotSolved,
            Assessment::Inconclusive(_) => SuiteStatus::Inconclusive,
            Assessment::Solved if result.is_passing() => SuiteStatus::Solved,
            Assessment::Solved => SuiteStatus::MissedGoal,
        }
    }

    fn label(self) -> &'static str {
        match self {
            SuiteStatus::Solved => "solved",
            SuiteStatus::Skipped => "skipped",
            SuiteStatus::Inconclusive => "inconclusive",
            SuiteStatus::MissedGoal => "MISSED GOAL",
            SuiteStatus::NotSolved => "NOT SOLVED",
        }
    }
}

/// Returns a line that says how a suite has ended, for a harness on which the table takes minutes.
pub fn progress_line(result: &SuiteResult) -> String {
    format!("{}: {}", full_name(result), SuiteStatus::of(result).label())
}

/// Returns a name such as `hardened broadcast-3d`.
fn full_name(result: &SuiteResult) -> String {
    format!("{} {}", solution_name(result), result.suite.name)
}

fn solution_name(result: &SuiteResult) -> &'static str {
    if result.suite.is_beside_hardened {
        "one-file"
    } else {
        "hardened"
    }
}

/// Returns a legend, a table for each program and the outcome. `results` are those of `jobs`.
pub fn to_text(jobs: &[Job], results: &[SuiteResult]) -> String {
    let rows = Row::all(jobs, results);
    let mut programs: Vec<&str> = Vec::new();
    for row in &rows {
        if !programs.contains(&row.job.suite.bin.as_str()) {
            programs.push(&row.job.suite.bin);
        }
    }
    let mut sections = Vec::new();
    let mut metrics = Vec::new();
    for program in programs {
        let program_rows: Vec<&Row<'_>> = rows
            .iter()
            .filter(|row| row.job.suite.bin == program)
            .collect();
        let title = format!("{program}: {}", program_rows[0].job.spec.workload.summary());
        let (table, shown_metrics) = table::fit_to_line(&program_rows, line_width());
        sections.push(format!("{}\n{}", wrap_text(&title, ""), table.to_text()));
        metrics.extend(shown_metrics);
    }
    let explanations = [
        Some(
            "msgs/op: messages between nodes, or with Maelstrom's stores, per client request."
                .to_owned(),
        ),
        latency_legend(&rows, &metrics),
        workload_metrics_legend(&rows),
        small_print(&rows, results),
        first_remark(results),
        SuiteResult::overload_caveat(results),
    ];
    // The legend comes first, so that a screen of 24 lines ends up with the table and the conclusion.
    sections.insert(0, paragraph(explanations));
    sections.push(paragraph([
        Some(outcome(&rows, results)),
        trade_off::describe(&rows),
    ]));
    sections.join("\n").trim_end().to_owned()
}

fn paragraph(lines: impl IntoIterator<Item = Option<String>>) -> String {
    lines
        .into_iter()
        .flatten()
        .map(|line| wrap_text(&line, "") + "\n")
        .collect()
}

fn latency_legend(rows: &[Row<'_>], metrics: &[Metric]) -> Option<String> {
    if !metrics.contains(&Metric::Median) {
        return None;
    }
    let names = if metrics.contains(&Metric::Max) {
        "median, max"
    } else {
        "median"
    };
    let meaning = if rows.iter().all(Row::has_stable_latency) {
        "ms until a value is in every read"
    } else if rows.iter().any(Row::has_stable_latency) {
        "ms until a request succeeds, or for a set until a value is in every read"
    } else {
        "ms until a request succeeds"
    };
    let dash = if rows.iter().any(|row| row.hides(&Metric::Median)) {
        ", or – if that depends on a fault's length"
    } else {
        ""
    };
    Some(format!("{names}: {meaning}{dash}."))
}

fn workload_metrics_legend(rows: &[Row<'_>]) -> Option<String> {
    let row = rows
        .iter()
        .find(|row| !row.job.suite.shown_metrics.is_empty())?;
    let names = row.job.suite.shown_metrics.iter().map(Metric::name);
    Some(format!(
        "{}: `{} workloads {}` defines them.",
        names.collect::<Vec<_>>().join(", "),
        own_program_name(),
        row.job.spec.workload.name()
    ))
}

/// Says what a reader must know before comparing two numbers.
fn small_print(rows: &[Row<'_>], results: &[SuiteResult]) -> Option<String> {
    let parts = || rows.iter().filter(|row| row.one_file.is_some());
    let mut sentences: Vec<String> = parts()
        .map(|row| &row.hardened.suite)
        .filter(|suite| !suite.args.is_empty())
        .map(|suite| {
            format!(
                "In {}, hardened runs with {}.",
                suite.short_name(),
                suite.args.join(" ")
            )
        })
        .collect();
    sentences.dedup();
    if let Some(runs) = run_count(results) {
        sentences.push(format!("Each number is the worst of {runs}."));
    }
    if parts().any(|row| row.has_faults() && row.job.bench != Bench::Simulated) {
        sentences.push("Faults differ between runs, so don't compare their costs.".to_owned());
    }
    sentences.extend(unchecked_recovery_note(results));
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Returns the first note on a solved suite, and counts the others. The table has only the notes on
/// failures, because a slow machine adds the same note to most suites.
fn first_remark(results: &[SuiteResult]) -> Option<String> {
    let mut remarks = results
        .iter()
        .filter(|result| result.is_passing())
        .flat_map(|result| {
            let warnings = warning_lines(result).into_iter().map(|line| line.text);
            result
                .timeout_note()
                .into_iter()
                .chain(result.caveats())
                .chain(warnings)
                .map(move |text| format!("{}: {text}", full_name(result)))
        });
    let first = remarks.next()?;
    Some(match remarks.count() {
        0 => first,
        count => format!("{first} (-v has {})", counted(count, "more note")),
    })
}

/// Says what was solved, and names everything that was not.
fn outcome(rows: &[Row<'_>], results: &[SuiteResult]) -> String {
    let solved_count = results.iter().filter(|result| result.is_passing()).count();
    if solved_count == results.len() {
        return success(rows);
    }
    let mut lines = vec![format!(
        "Solved {solved_count} of {}.",
        counted(results.len(), "test")
    )];
    for status in [
        SuiteStatus::Skipped,
        SuiteStatus::Inconclusive,
        SuiteStatus::MissedGoal,
        SuiteStatus::NotSolved,
    ] {
        let mut names: Vec<String> = results
            .iter()
            .filter(|result| SuiteStatus::of(result) == status)
            .map(full_name)
            .collect();
        names.dedup();
        if !names.is_empty() {
            lines.push(format!("{}: {}.", status.label(), list(names)));
        }
    }
    lines.join("\n")
}

fn success(rows: &[Row<'_>]) -> String {
    let mut suites: Vec<&Row<'_>> = rows.iter().collect();
    // With `--bench both`, each suite has two rows.
    suites.dedup_by_key(|row| &row.job.suite.name);
    let (parts, harder): (Vec<&Row<'_>>, Vec<&Row<'_>>) =
        suites.into_iter().partition(|row| row.one_file.is_some());
    let solved_parts = match &parts[..] {
        [] => {
            let names = harder.iter().map(|row| row.job.suite.name.clone());
            return format!("The hardened solution solved {}.", list(names));
        }
        [part] => part.job.suite.name.clone(),
        _ => format!("all {} parts", parts.len()),
    };
    match harder.len() {
        0 => format!("Both solutions solved {solved_parts}."),
        count => format!(
            "Both solutions solved {solved_parts}, and the hardened one also {}.",
            counted(count, "harder test")
        ),
    }
}

/// Returns what `-v` adds: every result with its goals and notes, and the conditions of each suite.
pub fn details(jobs: &[Job], results: &[SuiteResult]) -> String {
    let mut conditions: Vec<String> = jobs
        .iter()
        .filter(|job| !job.suite.is_beside_hardened)
        .map(|job| format!("{}: {}.\n", job.suite.name, describe_conditions(&job.spec)))
        .collect();
    conditions.dedup();
    format!("{}\n\n{}", super::to_text(results), conditions.concat())
}

/// Returns the last lines, which say where the results are, what to read, and how to test one's own
/// node.
pub fn links(results: &[SuiteResult], json: &Path, is_verbose: bool) -> String {
    let featured = &results[featured_suite_index(results.iter().map(|result| &result.suite))];
    let suite = &featured.suite;
    let report = [featured]
        .into_iter()
        .chain(results)
        .flat_map(|result| &result.runs)
        .find_map(RunResult::report_path);
    let more = if is_verbose {
        traffic_command(featured)
    } else {
        Some("add -v (with make, ARGS=-v) for our own goals and more metrics".to_owned())
    };
    let reading = if results.iter().all(|result| result.suite.bin == suite.bin) {
        format!(
            "challenges/{}/src/simple.rs and {}",
            suite.bin,
            suite.lesson()
        )
    } else {
        "challenges/README.md".to_owned()
    };
    let has_other_parts = results.iter().any(|result| {
        result.suite.challenge_group() == suite.challenge_group() && result.suite.name != suite.name
    });
    let test = match suite.challenge_group() {
        Some(group) if has_other_parts => group,
        _ => suite.short_name(),
    };
    let own_node = format!("{} test {test} --bin ./node", own_program_name());
    let lines: Vec<String> = [
        ("JSON:", Some(json.display().to_string())),
        ("Report:", report.map(|path| path.display().to_string())),
        ("More:", more),
        ("Read:", Some(reading)),
        ("Your node:", Some(own_node)),
    ]
    .into_iter()
    .filter_map(|(label, text)| Some(format!("{label:<10} {}", text?)))
    .collect();
    lines.join("\n")
}
