//! Formats the output of `eddy suite --both-solutions`, which is what `make test-NAME` prints.
//!
//! The first table compares the one-file solution with the hardened one in each *part* of a challenge, such as 3d. The
//! second has every suite of the hardened solution, with our goals. A reader may have seen neither before, so each cell
//! holds one value, and a legend explains every column.

use eddy_harness::text::{counted, list};

use super::{
    Columns, TargetStyle, add_notes, displayed_metrics, group_by_program, run_count, summary,
    target_cells, value_cell, verdict_cell,
};
use crate::results::{Assessment, Bench, Metric, SuiteResult};
use crate::scheduler::Job;
use crate::table::{LINE_WIDTH, Table, wrap_text};
use crate::views::{describe_conditions, unchecked_recovery_note};

/// The results of both solutions in one part, on one harness.
struct Part<'a> {
    one_file: &'a SuiteResult,
    hardened: &'a SuiteResult,
    /// The job of the one-file solution.
    job: &'a Job,
}

impl Part<'_> {
    fn name(&self) -> &str {
        self.hardened.suite.short_name()
    }
}

/// Returns the first table of each program, the legend, and then the second tables. `results` are those of `jobs`.
pub fn to_text(jobs: &[Job], results: &[SuiteResult]) -> String {
    let (one_file, hardened): (Vec<SuiteResult>, Vec<SuiteResult>) = results
        .iter()
        .cloned()
        .partition(|result| result.suite.is_beside_hardened);
    let pair_up = |(job, one_file)| {
        let hardened = hardened.iter().find(|it| it.is_same_test(one_file))?;
        Some(Part {
            one_file,
            hardened,
            job,
        })
    };
    let parts: Vec<Part<'_>> = (jobs.iter().zip(results))
        .filter(|(job, _)| job.suite.is_beside_hardened)
        .filter_map(pair_up)
        .collect();
    let has_bench_column = results.iter().any(|it| it.bench != results[0].bench);

    let (mut comparisons, mut suites, mut metrics) = (Vec::new(), Vec::new(), Vec::new());
    for group in group_by_program(&hardened) {
        let program = &group[0].suite.bin;
        let parts = Vec::from_iter(parts.iter().filter(|it| it.hardened.suite.bin == *program));
        if !parts.is_empty() {
            let (table, shown_metrics) = comparison(&parts, has_bench_column);
            metrics.extend(shown_metrics);
            let title = format!("{program}: {}", parts[0].job.spec.workload.summary());
            comparisons.extend([
                wrap_text(&title, "") + "\n",
                table.to_text(),
                describe_tests(parts.iter().map(|part| part.job)),
            ]);
        }
        let columns = Columns::fit_to_line(&group, &hardened, TargetStyle::OwnRow);
        let is_part = |job: &Job| parts.iter().any(|it| it.job.suite.name == job.suite.name);
        let others = jobs
            .iter()
            .filter(|job| job.suite.bin == *program && !is_part(job));
        suites.extend([columns.table(&group).to_text(), describe_tests(others)]);
        metrics.extend(columns.metrics);
    }
    let mut sections = comparisons;
    sections.extend([
        legend(jobs, &hardened, &metrics),
        one_file_outcome(results, &one_file),
        suites_heading(&hardened),
    ]);
    sections.extend(suites);
    sections.push(footer(results, &hardened));
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Returns a line that says how a suite has ended, for a harness on which the tables take minutes.
pub fn progress_line(result: &SuiteResult) -> String {
    let solution = if result.suite.is_beside_hardened {
        "one-file"
    } else {
        "hardened"
    };
    format!(
        "{solution} {}: {}",
        result.suite.name,
        assessment_cell(result)
    )
}

/// Returns the table with as many metrics as fit on a line, and those metrics.
fn comparison(parts: &[&Part<'_>], has_bench_column: bool) -> (Table, Vec<Metric>) {
    let one_file = Vec::from_iter(parts.iter().map(|part| part.one_file));
    let with_main_metrics = |count: usize| {
        let metrics = displayed_metrics(&one_file, count);
        (comparison_of(parts, &metrics, has_bench_column), metrics)
    };
    (1..=Metric::MAIN.len())
        .rev()
        .map(with_main_metrics)
        .find(|(table, _)| table.width() <= LINE_WIDTH)
        .unwrap_or_else(|| with_main_metrics(1))
}

fn comparison_of(parts: &[&Part<'_>], metrics: &[Metric], has_bench_column: bool) -> Table {
    let mut header = vec!["part"];
    header.extend(has_bench_column.then_some("bench"));
    header.extend(["solution", "verdict"]);
    header.extend(metrics.iter().map(Metric::name));
    header.push("result");
    let mut table = Table::new(header);
    for part in parts {
        let (suite, limits) = (&part.hardened.suite, &part.hardened.suite.limits);
        let row = |label: &str, cells: Vec<String>| {
            let mut row = vec![part.name().to_owned()];
            row.extend(has_bench_column.then(|| part.hardened.bench.name().to_owned()));
            row.push(label.to_owned());
            row.extend(cells);
            row
        };
        let cells = |result: &SuiteResult| {
            let values = (metrics.iter()).map(|it| value_cell(result, it, limits.get(it)));
            let mut cells = vec![verdict_cell(result)];
            cells.extend(values);
            cells.push(assessment_cell(result));
            cells
        };
        table.push(row("one file", cells(part.one_file)));
        // The notes on the hardened solution are in the other table.
        add_notes(&mut table, part.one_file);
        let label = format!("hardened {}", suite.args.join(" "));
        table.push(row(label.trim_end(), cells(part.hardened)));
        if let Some(mut cells) = target_cells(metrics, limits) {
            cells.insert(0, String::new());
            table.push(row("Fly.io's limit", cells));
        }
    }
    table
}

fn assessment_cell(result: &SuiteResult) -> String {
    match result.assessment() {
        _ if result.skip_reason.is_some() => "skipped".to_owned(),
        failure @ Assessment::NotSolved(_) => failure.name().to_uppercase(),
        assessment => assessment.name().to_owned(),
    }
}

/// Returns a line with the conditions of each test. Tests that share a run share a line.
fn describe_tests<'a>(jobs: impl Iterator<Item = &'a Job>) -> String {
    let mut jobs = Vec::from_iter(jobs);
    // With `--bench both`, each test has two jobs.
    jobs.dedup_by(|a, b| a.suite.name == b.suite.name);
    let describe = |group: &[&Job]| {
        let (job, names) = (
            group[0],
            group.iter().map(|it| it.suite.short_name().to_owned()),
        );
        let mut line = format!("{}: {}.", list(names), describe_conditions(&job.spec));
        if group.len() > 1 {
            line += " The one-file solution ran once for both.";
        }
        let has_random_faults =
            job.bench != Bench::Simulated && !job.spec.config.faults().is_empty();
        if has_random_faults && job.suite.is_beside_hardened {
            line += " Each run has other faults, so don't compare the two rows.";
        }
        wrap_text(&line, "") + "\n"
    };
    jobs.chunk_by(|a, b| a.has_same_runs(b))
        .map(describe)
        .collect()
}

/// Explains the rows and the columns. `metrics` are those of all tables.
fn legend(jobs: &[Job], hardened: &[SuiteResult], metrics: &[Metric]) -> String {
    let is_shown = |metric: &Metric| metrics.contains(metric);
    let has_stable_latency = |job: &Job| !job.spec.workload.sets().is_empty();
    let latency = match jobs.iter().filter(|job| has_stable_latency(job)).count() {
        0 => "The latency of the successful requests.",
        count if count == jobs.len() => {
            "The time from a value's acknowledgment to the last read that lacks it, or 0 if none does. \
             It includes any wait for a network partition to heal."
        }
        _ => {
            "The latency of the successful requests. For a set, the time until all reads have a value."
        }
    };
    let latencies = [Metric::Median, Metric::P95, Metric::P99, Metric::Max];
    let latency_names =
        Vec::from_iter(latencies.iter().filter(|it| is_shown(it)).map(Metric::name));
    let latency_names = latency_names.join(", ");
    let has_own_metrics = metrics.iter().any(|it| matches!(it, Metric::Workload(_)));
    let mut solution =
        "one file: the one to read. hardened: a larger one that survives more faults.".to_owned();
    if let Some(result) = hardened.iter().find(|it| !it.suite.args.is_empty()) {
        solution += &format!(
            " Its flags choose another trade-off, such as fewer messages for more latency; see `cargo run -p {} -- --help`.",
            result.suite.bin
        );
    }
    let entries = [
        (true, "solution", &*solution),
        (
            true,
            "verdict",
            "valid: the checker found no anomaly in what the clients saw.",
        ),
        (
            true,
            "msgs/op",
            "Messages between nodes, or with Maelstrom's key-value stores, per client request, reads included. \
             Sending values in batches lowers it, but adds latency.",
        ),
        (!latency_names.is_empty(), &*latency_names, latency),
        (
            is_shown(&Metric::Ok),
            Metric::Ok.name(),
            "The share of the operations that succeeded.",
        ),
        (
            is_shown(&Metric::Lag),
            Metric::Lag.name(),
            "The longest time for which polls lacked an acknowledged message.",
        ),
        (
            has_own_metrics,
            "other metrics",
            "`eddy workloads NAME` defines them.",
        ),
        (
            true,
            "result",
            "solved: correct, and within Fly.io's limits, if the part has any.",
        ),
    ];
    let entries = Vec::from_iter(entries.iter().filter(|(is_needed, ..)| *is_needed));
    let width = entries.iter().map(|(_, term, _)| term.len() + 2).max();
    let indent = " ".repeat(width.unwrap_or_default());
    entries
        .iter()
        .map(|(_, term, text)| format!("{term}{}\n", &wrap_text(text, &indent)[term.len()..]))
        .collect()
}

fn one_file_outcome(results: &[SuiteResult], one_file: &[SuiteResult]) -> String {
    let solved = one_file
        .iter()
        .filter(|it| it.skip_reason.is_none() && it.is_passing());
    let method =
        run_count(results).map(|runs| format!("Each number is the worst of a test's {runs}.\n"));
    format!(
        "{}The one-file solution solved {} of {}.\n",
        method.unwrap_or_default(),
        solved.count(),
        counted(one_file.len(), "part")
    )
}

fn suites_heading(hardened: &[SuiteResult]) -> String {
    let rule = if hardened.iter().all(|it| it.bench == Bench::Simulated) {
        "and within our goals:"
    } else {
        "because our goals count only in simulation:"
    };
    let heading = format!(
        "Beyond the challenge: all our tests, or suites, of the hardened solution, with our own goals. \
         \"met\" means solved, {rule}"
    );
    format!("\n{}\n", wrap_text(&heading, ""))
}

fn footer(results: &[SuiteResult], hardened: &[SuiteResult]) -> String {
    let notes = [
        unchecked_recovery_note(hardened),
        SuiteResult::overload_caveat(results),
        Some(summary(hardened)),
    ];
    wrap_text(&Vec::from_iter(notes.into_iter().flatten()).join("\n"), "") + "\n"
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use expect_test::expect;

    use super::*;
    use crate::Workbench;
    use crate::scheduler::Task;
    use crate::suite::Suite;

    #[test]
    fn each_cell_has_one_value_and_a_missed_limit_is_marked() {
        let mut suites = Suite::named("3").unwrap().split_off(3);
        suites.extend(Suite::named("broadcast-swift").unwrap());
        let suites = Suite::with_one_file_solution(Suite::adapt(suites, None, None, &[]));
        let (mut jobs, mut results) = (Vec::new(), Vec::new());
        for (suite, msgs_per_op) in suites.into_iter().zip([25.0, 25.0, 1.2, 0.4, 11.0]) {
            let task = Task::new(suite.clone(), Path::new("node"), &Workbench::new()).unwrap();
            jobs.push(Job::simulated(&task).unwrap());
            let metrics = [
                ("msgs_per_op", msgs_per_op),
                ("median", 90.0),
                ("max", 120.0),
                ("ok", 1.0),
            ];
            let example = SuiteResult::example(&suite.name, &[&metrics]);
            results.push(SuiteResult::new(suite, Bench::Simulated, example.runs));
        }
        expect![[r#"
            broadcast: values sent to one node must become readable at all nodes

            part  solution                   verdict  msgs/op  median ms  max ms  result
            3d    one file                   valid    25.00    90         120     solved
            3d    hardened                   valid    1.20     90         120     solved
            3d    Fly.io's limit                      ≤ 30     ≤ 400      ≤ 600
            3e    one file                   valid    25.00 ✗  90         120     NOT SOLVED
                msgs/op is 25.00, above Fly.io's limit of 20
            3e    hardened --profile frugal  valid    0.40     90         120     solved
            3e    Fly.io's limit                      ≤ 20     ≤ 1000     ≤ 2000

            3d and 3e: 25 nodes, 100 ops/s, 100 ms per hop. The one-file solution ran once for both.

            solution           one file: the one to read. hardened: a larger one that survives more faults. Its
                               flags choose another trade-off, such as fewer messages for more latency; see
                               `cargo run -p broadcast -- --help`.
            verdict            valid: the checker found no anomaly in what the clients saw.
            msgs/op            Messages between nodes, or with Maelstrom's key-value stores, per client request,
                               reads included. Sending values in batches lowers it, but adds latency.
            median ms, max ms  The time from a value's acknowledgment to the last read that lacks it, or 0 if
                               none does. It includes any wait for a network partition to heal.
            result             solved: correct, and within Fly.io's limits, if the part has any.

            The one-file solution solved 1 of 2 parts.


            Beyond the challenge: all our tests, or suites, of the hardened solution, with our own goals. "met"
            means solved, and within our goals:

            suite            verdict  msgs/op  median ms  max ms  result   flags
            broadcast-3d     valid    1.20 ✗   90         120     NOT MET
              our goal                ≤ 1.1
                msgs/op is 1.20, above our goal of 1.1
            broadcast-3e     valid    0.40     90         120     met      --profile frugal
              our goal                ≤ 0.52
            broadcast-swift  valid    11.00    90         120     met      --profile swift
              our goal                ≤ 12.5   ≤ 100      ≤ 125

            broadcast-swift: 25 nodes, 100 ops/s, 100 ms per hop.

            2 of 3 met in simulation, 1 missed only our goal.
        "#]].assert_eq(&to_text(&jobs, &results));
    }
}
