//! Formats the output of `eddy suite`. Each suite gets one row, which shows the suite's metrics next to their targets.
//!
//! A *suite* is a named test of one program, with targets for its metrics. A target is either a *limit*, which a Fly.io
//! challenge sets, or a *goal*, which the suite's author sets. The suite's `GoalPolicy` says whether its goals are
//! enforced, only reported, or waived. Goals are waived when the user tests a different program from the one that the
//! goals were written for.
//!
//! A suite counts as *solved* if every run is correct and within the limits. If it misses an enforced goal, its row
//! says so instead.

pub(crate) mod both_solutions;
mod rows;

use std::collections::BTreeSet;
use std::path::Path;

use eddy_harness::tools::text::counted;

use super::challenge::build_error;
use super::warnings::warning_lines;
use super::{LARGER_STABLE_LATENCY_NOTE, add_assessment_notes, command_on};
use crate::check::Verdict;
use crate::results::{Harness, Latencies, Metric, NEVER_NOTE, Reference, RunResult, SuiteResult};
use crate::spec::{own_program_name, shell_quote};
use crate::suite::{Bound, GoalPolicy, SIMPLE_STRATEGY_ARGS, Suite};
use crate::table::{Table, line_width, wrap_text};

pub(crate) use rows::RowPrinter;
use rows::estimate_widths;

/// Marks a row that has its connected latency below the title of the stable latency.
const CONNECTED_MARK: char = '*';

/// Returns a table for each program, followed by a legend and the overall outcome.
pub(crate) fn to_text(results: &[SuiteResult]) -> String {
    let mut parts = Vec::new();
    for group in group_by_program(results) {
        let columns = Columns::fit_to_line(&group, results);
        parts.push(columns.table(&group).to_text());
    }
    parts.push(format_footer(results));
    parts.join("\n")
}

/// Returns the results of each program, in the order in which the programs first appear.
fn group_by_program(results: &[SuiteResult]) -> Vec<Vec<&SuiteResult>> {
    let mut groups: Vec<Vec<&SuiteResult>> = Vec::new();
    for result in results {
        match groups
            .iter_mut()
            .find(|group| share_table(group[0], result))
        {
            Some(group) => group.push(result),
            None => groups.push(vec![result]),
        }
    }
    groups
}

/// Returns whether two results are of one program, and their metrics mean the same.
fn share_table(a: &SuiteResult, b: &SuiteResult) -> bool {
    a.suite.bin == b.suite.bin && a.latencies().is_set() == b.latencies().is_set()
}

/// Returns the text that follows the tables: the legend, a note if the machine was overloaded, and the overall outcome.
pub(crate) fn format_footer(results: &[SuiteResult]) -> String {
    let lines = [
        legend(results),
        SuiteResult::overload_caveat(results).unwrap_or_default(),
        summary(results),
    ];
    let lines: Vec<String> = lines.into_iter().filter(|line| !line.is_empty()).collect();
    wrap_text(&lines.join("\n"), "")
}

/// Returns the index of the *featured* suite, which is the suite whose report is linked at the end of the output. This
/// is the first suite that has limits, or suite 0 if none has limits.
fn featured_suite_index<'a>(suites: impl IntoIterator<Item = &'a Suite>) -> usize {
    suites
        .into_iter()
        .position(|suite| !suite.limits.is_empty())
        .unwrap_or(0)
}

/// If the hardened solution of one challenge ran, returns a paragraph about the simple solution: its reference result
/// for one of the suites, and the command that runs it on the same harness. `names_harness` is true if the user chose
/// that harness.
pub(crate) fn simple_note(results: &[SuiteResult], names_harness: bool) -> Option<String> {
    let bin = &results.first()?.suite.bin;
    let is_hardened = |suite: &Suite| {
        suite.is_final_or_simple_solution && suite.args != SIMPLE_STRATEGY_ARGS && suite.bin == *bin
    };
    if !results.iter().all(|result| is_hardened(&result.suite)) {
        return None;
    }
    let (stored, bench) = simple_result(results)?;
    let latencies = stored.latencies();
    let metrics: Vec<String> = [Metric::MsgsPerOp]
        .iter()
        .chain(&latencies.essential_metrics())
        .map(|metric| {
            format!(
                "{} {}",
                latencies.label(metric),
                stored.format_worst(metric)
            )
        })
        .collect();
    let name = stored.suite.short_name();
    let mut command = command_on(bench, &format!("suite {name}"));
    // `eddy suite` prefers an installed Maelstrom to a simulation.
    if names_harness && bench == Harness::Simulated {
        command += " --bench simulated";
    }
    let text = format!(
        "That was the hardened solution. The simple solution is challenges/{bin}/src/simple.rs.\n\
         Stored result for {name}, the worst of {} in simulation: {}.\n\
         Run it: {command} {}",
        counted(stored.runs.len(), "run"),
        metrics.join(", "),
        SIMPLE_STRATEGY_ARGS.join(" ")
    );
    Some(wrap_text(&text, ""))
}

/// Returns the stored result of the simple solution in one of the suites of `results`, and the
/// harness that has just run that suite.
fn simple_result(results: &[SuiteResult]) -> Option<(SuiteResult, Harness)> {
    // The tests with limits on messages and latency show the difference best.
    let with_limits = results
        .iter()
        .filter(|result| result.suite.limits.contains_key(&Metric::MsgsPerOp));
    for result in with_limits.chain(results.iter().rev()) {
        if !result.has_own_options() {
            continue;
        }
        let references = Reference::for_suite(&result.suite);
        if let Some(reference) = references.into_iter().find(Reference::is_simple_solution) {
            let stored = reference.to_result(&result.suite, reference.runs.len());
            return Some((stored, result.bench));
        }
    }
    None
}

/// Returns the last lines of the output, which give the paths of the JSON results and of one report. If the suites are
/// built in and all test the same program, further lines give the path of the challenge's lesson, and a command that
/// examines the reported run.
pub(crate) fn links(results: &[SuiteResult], json: &Path, are_built_in: bool) -> String {
    let mut lines = vec![format!("JSON:   {}", json.display())];
    let featured = &results[featured_suite_index(results.iter().map(|result| &result.suite))];
    let report = |result: &SuiteResult| {
        let path = result.runs.iter().find_map(RunResult::report_path)?;
        Some(format!(
            "Report: {} ({})",
            path.display(),
            result.suite.label()
        ))
    };
    if let Some(line) = report(featured).or_else(|| results.iter().find_map(report)) {
        lines.push(line);
    }
    let has_one_program = results
        .iter()
        .all(|result| result.suite.bin == featured.suite.bin);
    if are_built_in && has_one_program {
        lines.push(format!("Lesson: {}", featured.suite.lesson()));
        if let Some(command) = traffic_command(featured) {
            lines.push(format!("Next:   {command}"));
        }
    }
    lines.join("\n")
}

/// Returns the command that shows where the messages of a stored run go, unless timeouts have
/// distorted them.
fn traffic_command(result: &SuiteResult) -> Option<String> {
    let is_measured = |run: &RunResult| run.origin.directory.is_some() && run.metrics().is_some();
    if result.run_with_timeouts().is_some() || !result.runs.iter().any(is_measured) {
        return None;
    }
    let name = result.suite.short_name();
    let argument = if result.suite.is_beside_hardened {
        // The name would select the hardened solution's run.
        let directory = result
            .runs
            .iter()
            .find_map(|run| run.origin.directory.as_ref())?;
        shell_quote(&directory.to_string_lossy())
    } else if Path::new(name).exists() {
        // The path would take precedence over the name.
        return None;
    } else {
        name.to_owned()
    };
    Some(format!(
        "{} traffic {argument}  # where the messages go",
        own_program_name()
    ))
}

/// Returns the metrics of `group`, which holds the results of one table, that have a target or are in a suite's `show`.
/// A goal for the success rate (`Metric::Ok`) is the exception: it counts only if the rate is below 1.
fn requested_metrics(group: &[&SuiteResult], latencies: Latencies) -> BTreeSet<Metric> {
    let mut metrics = BTreeSet::new();
    for result in group {
        for metric in metrics_with_targets(result).chain(&result.suite.shown_metrics) {
            metrics.insert(result.column_of(metric, latencies));
        }
    }
    let needs_success_rate = |result: &&SuiteResult| {
        result.suite.limits.contains_key(&Metric::Ok)
            || result.suite.shown_metrics.contains(&Metric::Ok)
            || result.worst(&Metric::Ok).is_some_and(|ok| ok < 1.0)
    };
    if group.iter().any(needs_success_rate) {
        metrics.insert(Metric::Ok);
    } else {
        metrics.remove(&Metric::Ok);
    }
    metrics
}

fn metrics_with_targets(result: &SuiteResult) -> impl Iterator<Item = &Metric> {
    let suite = &result.suite;
    let goals = if suite.goal_policy == GoalPolicy::Waived {
        None
    } else {
        Some(suite.goals.keys())
    };
    suite.limits.keys().chain(goals.into_iter().flatten())
}

/// The columns of one program's table.
struct Columns {
    latencies: Latencies,
    metrics: Vec<Metric>,
    /// Whether the stable and the connected latency [share their columns](SuiteResult::share_latency_columns).
    shares_latency_columns: bool,
    /// Whether to show the `harness` column, which names the test harness that ran each suite.
    has_bench_column: bool,
    /// Whether to show the `flags` column, which lists the program's arguments.
    has_flags_column: bool,
}

impl Columns {
    /// Chooses the columns for one program's table, with as many as fit on a line. `group` contains the results of that
    /// program, and `all_results` contains the results of all programs. Messages and the essential latencies always get a
    /// column. The flags and any other target that lacks one go into a note.
    fn fit_to_line(group: &[&SuiteResult], all_results: &[SuiteResult]) -> Columns {
        let latencies = SuiteResult::common_latencies(group.iter().copied());
        let requested = Vec::from_iter(requested_metrics(group, latencies));
        let has_flags = group.iter().any(|result| !result.suite.args.is_empty());
        let columns = |further: &[Metric], shown_latencies: Vec<Metric>, has_flags_column| {
            let mut metrics = [further, &[Metric::MsgsPerOp], &shown_latencies].concat();
            metrics.sort();
            Columns {
                latencies,
                metrics: latencies.columns(metrics),
                shares_latency_columns: SuiteResult::share_latency_columns(group),
                has_bench_column: all_results
                    .iter()
                    .any(|result| result.bench != all_results[0].bench),
                has_flags_column,
            }
        };
        [
            columns(&requested, latencies.metrics(), has_flags),
            columns(&requested, latencies.metrics(), false),
            columns(&requested, latencies.key_metrics(), false),
            columns(&[], latencies.metrics(), false),
            columns(&[], latencies.key_metrics(), false),
        ]
        .into_iter()
        .find(|columns| columns.planned_table(group).width() <= line_width())
        .unwrap_or_else(|| columns(&[], latencies.essential_metrics(), false))
    }

    /// Returns a table without rows.
    fn empty_table(&self) -> Table {
        let mut header = vec!["test".to_owned()];
        if self.has_bench_column {
            header.push("harness".to_owned());
        }
        header.push("verdict".to_owned());
        let mut titles = vec![String::new(); header.len()];
        titles.extend(
            self.metrics
                .iter()
                .map(|metric| title_metric(metric, self.shares_latency_columns))
                .map(|metric| self.latencies.title(&metric)),
        );
        header.extend(
            self.metrics
                .iter()
                .map(|metric| self.latencies.heading(metric)),
        );
        header.push(String::new());
        if self.has_flags_column {
            header.push("flags".to_owned());
        }
        Table::new(header).with_titles(titles)
    }

    /// Returns the table as wide as it will be once all its suites have run.
    fn planned_table(&self, group: &[&SuiteResult]) -> Table {
        let mut table = self.empty_table().with_widths(estimate_widths(self, group));
        group
            .iter()
            .for_each(|result| table.push(self.cells(result)));
        table
    }

    fn cells(&self, result: &SuiteResult) -> Vec<String> {
        let mut name = result.suite.name.clone();
        if self.shares_latency_columns && result.latencies() == Latencies::Connected {
            name.push(CONNECTED_MARK);
        }
        let mut cells = vec![name];
        if self.has_bench_column {
            cells.push(result.bench.name().to_owned());
        }
        cells.push(verdict_cell(result));
        cells.extend(
            self.metrics
                .iter()
                .map(|metric| metric_cell(result, &result.shown(metric))),
        );
        cells.push(result.outcome_label().to_owned());
        if self.has_flags_column {
            cells.push(result.suite.args.join(" "));
        }
        cells
    }

    /// Adds the row of a result, and a note with whatever has no column.
    fn add_row(&self, table: &mut Table, result: &SuiteResult) {
        table.push(self.cells(result));
        let mut items: Vec<String> = requested_metrics(&[result], self.latencies)
            .iter()
            .filter(|metric| !self.metrics.contains(metric) && !result.runs.is_empty())
            .map(|metric| {
                let metric = result.shown(metric);
                let value = metric_cell(result, &metric);
                format!("{} {value}", self.latencies.label(&metric))
            })
            .collect();
        if !self.has_flags_column && !result.suite.args.is_empty() {
            items.insert(0, format!("with {}", result.suite.args.join(" ")));
        }
        if !items.is_empty() {
            table.push_note(&items.join(", "));
        }
    }

    fn table(&self, results: &[&SuiteResult]) -> Table {
        let mut table = self.empty_table();
        for (index, result) in results.iter().enumerate() {
            self.add_row(&mut table, result);
            match find_same_abort(&results[..index], result) {
                Some(earlier) => table.push_note(&format!(
                    "Aborted with the same error as {}.",
                    earlier.suite.name
                )),
                None => add_notes(&mut table, result),
            }
        }
        table
    }
}

/// Returns the metric after which a column is named. A column that both latencies share is named after the stable one,
/// because Fly.io's limits are on that.
fn title_metric(column: &Metric, shares_latency_columns: bool) -> Metric {
    if shares_latency_columns && column.is_connected() {
        column.plain()
    } else {
        column.clone()
    }
}

/// Says why Maelstrom reports another latency than the tables, if they show the connected latency of a set.
fn connected_note(results: &[SuiteResult]) -> Option<String> {
    if group_by_program(results)
        .iter()
        .any(|group| SuiteResult::share_latency_columns(group))
    {
        return Some(format!(
            "{CONNECTED_MARK} Connected latency. {LARGER_STABLE_LATENCY_NOTE}"
        ));
    }
    results
        .iter()
        .any(|result| result.latencies() == Latencies::Connected)
        .then(|| LARGER_STABLE_LATENCY_NOTE.to_owned())
}

/// Returns the first of `others` that aborted with the same error as `result`.
fn find_same_abort<'a>(
    others: &[&'a SuiteResult],
    result: &SuiteResult,
) -> Option<&'a SuiteResult> {
    let cause = abort_cause(result)?;
    others
        .iter()
        .copied()
        .find(|other| abort_cause(other).is_some_and(|other_cause| other_cause == cause))
}

/// Returns the words of the error that aborted a suite's first run. The names of the nodes are left out, because it is
/// chance which node fails first.
fn abort_cause(result: &SuiteResult) -> Option<Vec<String>> {
    let run = result.runs.first().filter(|run| run.verdict().is_none())?;
    let nodes = &result.settings.as_ref()?.nodes;
    let words = run
        .bug_reason()?
        .split_whitespace()
        .filter(|word| nodes.iter().all(|node| node != word))
        .map(str::to_owned)
        .collect();
    Some(words)
}

/// Formats the worst value of a metric, followed by its limit and its goal. For example, `1.06 < 30 (1.1)` shows the
/// value 1.06, the limit 30 and the goal 1.1. A `✗` marks a missed limit, or a missed goal that is enforced.
fn metric_cell(result: &SuiteResult, metric: &Metric) -> String {
    let suite = &result.suite;
    let value = result.worst(metric);
    let mark = |target: Bound| {
        if value.is_some_and(|value| !target.allows(value)) {
            " ✗"
        } else {
            ""
        }
    };
    let mut text = result.format(metric, value);
    if let Some(limit) = suite.limit(metric) {
        text += &format!(" {limit}{}", mark(limit));
    }
    if let Some(goal) = suite.goal(metric)
        && suite.goal_policy != GoalPolicy::Waived
    {
        let mark = if suite.goal_policy.is_enforced() {
            mark(goal)
        } else {
            ""
        };
        text += &format!(" ({}{mark})", goal.value());
    }
    text
}

/// Returns the worst verdict of any run. A run that aborted is worse than any verdict.
fn verdict_cell(result: &SuiteResult) -> String {
    let worst = result
        .runs
        .iter()
        .max_by_key(|run| (run.verdict().is_none(), run.verdict()));
    match worst {
        None => "–".to_owned(),
        Some(run) if run.verdict() == Some(Verdict::Valid) => run.status().to_owned(),
        Some(run) => run.status().to_uppercase(),
    }
}

fn add_notes(table: &mut Table, result: &SuiteResult) {
    // Timeouts come first, because they distort the metrics.
    if result.run_with_timeouts().is_none() {
        for miss in result.missed_enforced_goals(&result.runs) {
            table.push_note(&miss);
        }
        add_assessment_notes(table, result);
    } else {
        add_assessment_notes(table, result);
        for miss in result.missed_enforced_goals(&result.runs) {
            table.push_note(&miss);
        }
    }
    if let Some(error) = result.runs.iter().find_map(build_error) {
        for line in error.lines() {
            table.push_note(line);
        }
    }
    for warning in warning_lines(result) {
        table.push_note(&warning.text);
    }
}

/// Returns how many runs a value stands for, such as `1 to 10 runs`, unless every suite had one.
fn run_count(results: &[SuiteResult]) -> Option<String> {
    let run_counts = results
        .iter()
        .map(|result| result.runs.len())
        .filter(|runs| *runs > 0);
    let min_runs = run_counts.clone().min()?;
    let max_runs = run_counts.max()?;
    if max_runs == 1 {
        None
    } else if min_runs == max_runs {
        Some(counted(max_runs, "run"))
    } else {
        Some(format!("{min_runs} to {max_runs} runs"))
    }
}

fn legend(results: &[SuiteResult]) -> String {
    let mut sentences = Vec::new();
    if let Some(runs) = run_count(results) {
        sentences.push(format!("Worst of {runs}."));
    }
    if results.iter().any(|result| !result.suite.limits.is_empty()) {
        sentences.push("A limit follows <, ≤ or ≥.".to_owned());
    }
    let has_goals = |policy: GoalPolicy| {
        results
            .iter()
            .any(|result| result.suite.goal_policy == policy && !result.suite.goals.is_empty())
    };
    if has_goals(GoalPolicy::ReportOnly) {
        sentences.push("Our goal, in parentheses, counts only in simulation.".to_owned());
    } else if has_goals(GoalPolicy::Enforced) || has_goals(GoalPolicy::EnforcedInSimulation) {
        sentences.push("Our goal is in parentheses.".to_owned());
    } else if has_goals(GoalPolicy::Waived) {
        sentences.push("Our own goals do not apply to this program.".to_owned());
    }
    sentences.extend(super::unchecked_recovery_note(results));
    let mut lines = latency_legend(results, |_| true);
    lines.extend(connected_note(results));
    lines.extend((!sentences.is_empty()).then(|| sentences.join(" ")));
    lines.join("\n")
}

/// Returns a sentence about each latency that the tables of `results` show.
fn latency_legend(results: &[SuiteResult], is_shown: impl Fn(&Metric) -> bool) -> Vec<String> {
    let mut sentences = Vec::new();
    for group in group_by_program(results) {
        let mut definitions = Vec::new();
        if SuiteResult::share_latency_columns(&group) {
            definitions = Latencies::Stable.legend_where(|metric| {
                is_shown(&metric.connected().unwrap_or_else(|| metric.clone()))
            });
        }
        definitions.extend(SuiteResult::common_latencies(group).legend_where(&is_shown));
        for sentence in definitions {
            if !sentences.contains(&sentence) {
                sentences.push(sentence);
            }
        }
    }
    if results.iter().any(SuiteResult::has_never_seen_writes) {
        sentences.push(NEVER_NOTE.to_owned());
    }
    sentences
}

/// Returns one line that summarizes the outcomes of all suites.
fn summary(results: &[SuiteResult]) -> String {
    let executed_suites: Vec<&SuiteResult> = results
        .iter()
        .filter(|result| result.skip_reason.is_none())
        .collect();
    let solved_count = executed_suites
        .iter()
        .filter(|result| result.is_passing())
        .count();
    let mut line = format!("{solved_count} of {} solved", executed_suites.len());
    if let Some(first) = executed_suites.first()
        && executed_suites
            .iter()
            .all(|result| result.bench == first.bench)
    {
        line += &format!(" {}", first.bench.phrase());
    }
    let count = |name: &str| {
        executed_suites
            .iter()
            .filter(|result| !result.is_passing() && result.assessment().name() == name)
            .count()
    };
    for (count, label) in [
        (count("not solved"), "not solved"),
        (count("inconclusive"), "inconclusive"),
        (count("solved"), "missed only our goal"),
        (results.len() - executed_suites.len(), "skipped"),
    ] {
        if count > 0 {
            line += &format!(", {count} {label}");
        }
    }
    line + "."
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::results::Harness;

    #[test]
    fn suite_row_shows_limits_goals_and_flags() {
        // `example_3d` creates a result for Fly.io's challenge 3d. Its argument lists the msgs/op of each run.
        let mut with_report_only_goal = SuiteResult::example_3d(&[1.37]);
        with_report_only_goal.suite.goal_policy = GoalPolicy::ReportOnly;
        with_report_only_goal.suite.args = vec!["--profile".to_owned(), "frugal".to_owned()];
        let results = [
            SuiteResult::example_3d(&[1.04, 53.2]),
            SuiteResult::example_3d(&[1.2]),
            with_report_only_goal,
        ];
        expect![[r#"
                                                         reply ms     stable ms
            test          verdict  msgs/op               median  max  median     max
            broadcast-3d  valid    53.20 < 30 ✗ (1.1 ✗)  –       –    254 < 400  488 < 600  NOT SOLVED
                msgs/op is 53.20, above our goal of 1.1
                msgs/op is 53.20, above Fly.io's limit of 30
            broadcast-3d  valid    1.20 < 30 (1.1 ✗)     –       –    254 < 400  488 < 600  MISSED GOAL
                msgs/op is 1.20, above our goal of 1.1
            broadcast-3d  valid    1.37 < 30 (1.1)       –       –    254 < 400  488 < 600  solved
                with --profile frugal

            reply latency: from a request to its reply.
            stable latency: until a value is in every read.
            Worst of 1 to 2 runs. A limit follows <, ≤ or ≥. Our goal, in parentheses, counts only in
            simulation.
            1 of 3 solved in real time, 1 not solved, 1 missed only our goal."#]].assert_eq(&to_text(&results));
    }

    #[test]
    fn limits_are_below_the_stable_latency_beside_a_test_with_faults() {
        let metrics = [("ok", 1.0), ("max", 9000.0), ("connected-max-ms", 700.0)];
        let results = [
            SuiteResult::example("3c", &[&metrics]),
            SuiteResult::example_3d(&[1.04]),
        ];
        expect![[r#"
                                                     reply ms     stable ms
            test           verdict  msgs/op          median  max  median     max
            broadcast-3c*  valid    –                –       –    –          700        solved
            broadcast-3d   valid    1.04 < 30 (1.1)  –       –    254 < 400  488 < 600  solved

            reply latency: from a request to its reply.
            stable latency: until a value is in every read.
            connected latency: how long reads stay stale while a write could reach them.
            * Connected latency. The stable latency in Maelstrom's results.edn can be much larger, because it
            includes the time in which a fault separates the nodes.
            A limit follows <, ≤ or ≥. Our goal is in parentheses.
            2 of 2 solved in real time."#]].assert_eq(&to_text(&results));
    }

    #[test]
    fn simple_note_follows_only_the_hardened_solution() {
        let note = |name: &str, bin: Option<&str>, args: &[&str]| {
            let args: Vec<String> = args.iter().map(|&arg| arg.to_owned()).collect();
            let suites = Suite::adapt(Suite::named(name).unwrap(), bin.map(Path::new), None, &args);
            let results: Vec<SuiteResult> = suites
                .into_iter()
                .map(|mut suite| {
                    suite.args.extend(args.clone());
                    SuiteResult::new(suite, Harness::Simulated, Vec::new())
                })
                .collect();
            simple_note(&results, false)
        };
        let text = note("broadcast", None, &[]).unwrap();
        assert!(text.contains("result for 3d"), "{text}");
        assert!(text.contains("msgs/op 1."), "{text}");
        assert!(text.ends_with(" suite 3d --strategy simple"), "{text}");
        assert_eq!(note("broadcast", None, &["--strategy", "simple"]), None);
        assert_eq!(note("broadcast", None, &["--strategy", "star"]), None);
        assert_eq!(note("broadcast", Some("./mine"), &[]), None);
        assert_eq!(note("all", None, &[]), None);
    }

    #[test]
    fn aborted_and_skipped_suites_are_counted_separately() {
        let mut aborted = SuiteResult::example_3d(&[]);
        aborted.runs.push(RunResult::crashed("n1 exited"));
        let mut skipped = SuiteResult::example_3d(&[]);
        skipped.bench = Harness::Maelstrom;
        skipped.skip_reason = Some("Maelstrom has no kill".to_owned());
        assert_eq!(
            summary(&[aborted, skipped]),
            "0 of 1 solved in real time, 1 not solved, 1 skipped."
        );
    }
}
