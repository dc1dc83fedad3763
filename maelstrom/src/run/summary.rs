//! Summarizes a run on one screen: its parameters, its metrics, the verdict and its cause, and where to look next.

use std::path::{Path, PathBuf};

use super::as_maelstrom;
use super::closing::{bug_notice, last_line};
use super::console::print;
use super::details::{detail_lines, rest_of_exchange};
use super::last_screen::{LastScreen, Line, joined};
use crate::check::{Availability, Breach, Results, Verdict};
use crate::results::{
    Refusals, RunResult, evidence_lines, format_handler_problems, summarize_by_kind,
};
use crate::simulation::{Run, Warning, WarningKind};
use crate::spec::{Output, own_program_name};
use crate::stored::describe_slowest_value;
use crate::table::{LINE_WIDTH, wrap_text};
use eddy_harness::analysis::explanation::warning_with_operation;
use eddy_harness::check::lookup::{connected_latency, stable_latency, value_at};
use eddy_harness::run::store::{MESSAGES_FILE, NET_JOURNAL, RunDirectory};
use eddy_harness::tools::screen::Stream;
use eddy_harness::tools::stderr::eprint_line;
use eddy_harness::tools::terminal::Color;
use eddy_harness::tools::text::{self, counted, cut_off};

/// The checkers' reports are cut off where a summary would exceed this many lines. The description, the metrics and
/// the commands count as one each, so that paths do not change the findings. They usually wrap to about five more.
const LINES_MAX: usize = 26;

/// Unless a headline has said what went wrong, those reports get this many lines even if the screen is full.
const REPORT_LINES_MIN: usize = 3;

/// The maximum length of an explanation line, in characters. The HTML report has the full text.
const LINE_CHARS_MAX: usize = 600;

/// The maximum number of adversary moves in a summary. The adversary is a nemesis that watches the run to decide where
/// to attack, and a move is one step of its attack. The HTML report lists all moves.
const MOVES_MAX: usize = 7;

/// The maximum number of warnings in a summary.
const WARNINGS_MAX: usize = 4;

/// Prints the results of a run that has just ended, or why it has aborted.
pub(crate) fn print_run(run: &Run, output: Output) {
    let Some(cause) = run.abort_cause() else {
        return print_summary(run, &file_problems(run), output);
    };
    let result = RunResult::of(run);
    if cause.is_in_harness() || result.is_harness_error() {
        eprint_line(format_args!(
            "eddy: {}",
            result.explanation().unwrap_or_default()
        ));
    } else {
        eprint_line(joined(
            &abort_screen(run, &result).lines(Stream::Stderr.size()),
        ));
    }
}

/// Returns the line of metrics that [`print_run`] prints. An aborted run has none.
pub(crate) fn metrics_line(run: &Run) -> Option<String> {
    let is_aborted = run.abort_cause().is_some();
    (!is_aborted).then(|| ConsoleSummary::new(run, &[]).metrics_line())
}

/// Returns why the nodes have aborted a run, their last output and stacks, the warnings, and the commands.
fn abort_screen(run: &Run, result: &RunResult) -> LastScreen {
    let reason = run.results().abort_reason().unwrap_or_default();
    let mut lines = reason.lines().map(str::to_owned);
    let headline = format!(
        "eddy: the run aborted. {}",
        lines.next().unwrap_or_default()
    );
    let mut warnings = result.warnings.clone();
    warnings.retain(|warning| !result.reason_covers(warning));
    let warnings = [summarize_by_kind(&warnings, reason), file_problems(run)].concat();
    let replay = run.command().map(|command| format!("replay: {command}"));
    let analysis = run.directory().map(Path::display).map(|path| {
        let eddy = own_program_name();
        format!("The operations until then are in {path}; check them with: {eddy} analyze {path}")
    });
    LastScreen {
        result: vec![Line::plain(headline)],
        details: lines
            .chain(result.anomaly_before_abort())
            .chain(detail_lines(result))
            .chain(warning_lines(&warnings))
            .collect(),
        footer: replay
            .into_iter()
            .chain(analysis)
            .map(Line::plain)
            .collect(),
    }
}

/// Returns a line for each file of a run that is missing, on purpose or not.
pub(super) fn file_problems(run: &Run) -> Vec<String> {
    let omission = run
        .directory()
        .filter(|path| RunDirectory::open(path).omits_json_history())
        .map(|path| {
            format!(
                "the history is too large to be stored as history.jsonl too; print it with: {} export history {}",
                own_program_name(),
                path.display()
            )
        });
    omission.into_iter().chain(run.problems.clone()).collect()
}

/// Prints the results of a run or a history in the format `output`. A summary also has the `problems`, and is colored if
/// standard output is a terminal.
pub(crate) fn print_summary(run: &Run, problems: &[String], output: Output) {
    ConsoleSummary::new(run, problems).print(output);
}

/// Returns the first [`WARNINGS_MAX`] warnings, and a count of the rest.
fn warning_lines(warnings: &[String]) -> Vec<String> {
    let mut lines: Vec<String> = warnings
        .iter()
        .take(WARNINGS_MAX)
        .map(|warning| truncate_line(&format!("warning: {warning}")))
        .collect();
    let hidden_count = warnings.len().saturating_sub(WARNINGS_MAX);
    if hidden_count > 0 {
        lines.push(format!(
            "… and {hidden_count} more warnings, in results.json"
        ));
    }
    lines
}

struct ConsoleSummary<'a> {
    run: &'a Run,
    results: &'a Results,
    result: RunResult,
    /// Other problems, such as files that could not be written.
    problems: &'a [String],
    /// The path of the run's HTML report, if there is one.
    page: Option<PathBuf>,
}

impl<'a> ConsoleSummary<'a> {
    fn new(run: &'a Run, problems: &'a [String]) -> ConsoleSummary<'a> {
        let result = RunResult::of(run);
        let earlier_page = || result.report_path().filter(|path| path.is_file());
        ConsoleSummary {
            run,
            results: run.results(),
            page: run.page().map(Path::to_owned).or_else(earlier_page),
            result,
            problems,
        }
    }

    fn print(&self, output: Output) {
        match output {
            Output::Json => {
                if let Some(notice) = self.bug_notice() {
                    eprint_line(notice);
                }
                return print(&format!("{:#}", self.run.to_json()));
            }
            // Eddy was started under the name `maelstrom`, so it imitates Maelstrom's output.
            Output::Verbose if as_maelstrom::is_enabled() => {
                // `print_conclusion` prints the notice and the last line.
                let mut lines = self.lines();
                lines.truncate(lines.len() - 1 - usize::from(self.bug_notice().is_some()));
                eprint_line(joined(&lines));
                return as_maelstrom::print_conclusion(self.results, &self.result);
            }
            Output::Verbose => {
                print(&format!("{:#}\n", self.results));
                if let Some(paragraph) = describe_slowest_value(&self.result, "") {
                    print(&format!("{paragraph}\n"));
                }
            }
            Output::Summary => {}
        }
        for line in self.lines() {
            line.print();
        }
    }

    fn lines(&self) -> Vec<Line> {
        let verdict = self.results.verdict();
        let mut lines = vec![
            Line::plain(self.run.description().to_owned()),
            Line::plain(self.metrics_line()),
        ];
        let targets = self.results.targets().iter().cloned().map(Line::plain);
        let mut footer = self.closing_lines(verdict);
        // Timeouts come before the targets, because they distort the metrics.
        if self.results.timeout_diagnosis().is_some() {
            footer.splice(..0, targets);
        } else {
            lines.extend(targets);
        }
        let result = self.result_lines(verdict);
        let warnings = self.warning_lines();
        let used = lines.len() + total_height(&[joined(&result)]) + warnings.len() + footer.len();
        let details = [self.cause_lines(LINES_MAX.saturating_sub(used)), warnings].concat();
        lines.extend(
            LastScreen {
                result,
                details,
                footer,
            }
            .lines(Stream::Stdout.size()),
        );
        lines
    }

    /// Returns the verdict and the reasons for it: a crash, a protocol error and Eddy's own diagnosis.
    fn result_lines(&self, verdict: Verdict) -> Vec<Line> {
        let mut lines = vec![self.verdict_heading(verdict)];
        if let Some(disagreement) = self.run.disagreement() {
            lines.push(Line::colored(Color::Yellow, disagreement.to_string()));
        }
        if self.result.is_inconclusive()
            && (!self.results.is_interrupted()
                || self.result.warning(WarningKind::FullDisk).is_some())
            && let Some(doubt) = self.result.cause()
        {
            lines.push(Line::colored(Color::Yellow, doubt));
        }
        let abort = self
            .results
            .abort_reason()
            .and_then(|reason| reason.lines().next());
        let breach = self.results.breach().map(|breach| breach.headline.as_str());
        for reason in [abort, breach, self.headline().as_deref()]
            .into_iter()
            .flatten()
        {
            lines.push(Line::plain(truncate_line(reason)));
        }
        lines
    }

    /// Returns the verdict in capitals. For a valid run, the line also names any handler problems.
    fn verdict_heading(&self, verdict: Verdict) -> Line {
        let name = verdict.name().to_uppercase();
        if self.bug_notice().is_some() {
            return Line::colored(Color::Red, format!("{name}, but with a bug"));
        }
        let is_untested = verdict == Verdict::Invalid && self.result.is_untested();
        if is_untested || self.result.ending().blames_harness() {
            return Line::colored(Color::Yellow, "INCONCLUSIVE".to_owned());
        }
        let refusals = [Refusals::count(self.run.history())];
        match format_handler_problems(&self.warnings_without(Breach::causes), &refusals) {
            Some(problems) if verdict == Verdict::Valid => {
                Line::colored(Color::Yellow, format!("{name}, but with {problems}"))
            }
            _ => Line::colored(verdict_color(verdict), name),
        }
    }

    /// Returns the run's warnings, except for those that have this relation to a protocol error.
    fn warnings_without(&self, relation: fn(&Breach, &Warning) -> bool) -> Vec<Warning> {
        let mut warnings = self.run.warnings().to_vec();
        warnings.retain(|warning| {
            !self
                .results
                .breach()
                .is_some_and(|breach| relation(breach, warning))
        });
        warnings
    }

    /// Returns the lines at the end of the summary: the suggested next steps, the paths of the output
    /// files, and Maelstrom's verdict line.
    fn closing_lines(&self, verdict: Verdict) -> Vec<Line> {
        let mut texts = Vec::new();
        if verdict != Verdict::Valid {
            texts.extend(self.next_steps());
        }
        if let Some(command) = self.run.command() {
            texts.push(format!("replay: {command}"));
        }
        if let Some(page) = &self.page {
            texts.push(format!("report: {}", page.display()));
        } else if let Some(directory) = self.run.directory() {
            texts.push(format!("files:  {}", directory.display()));
        }

        let mut lines: Vec<Line> = texts.into_iter().map(Line::plain).collect();
        let mut last_line = last_line(&self.result);
        if self.result.reported_verdict() == Verdict::Valid && self.run.disagreement().is_some() {
            last_line = format!("Eddy's verdict on the history: {last_line}");
        }
        if let Some(notice) = self.bug_notice() {
            lines.push(Line::colored(Color::Red, notice));
        }
        lines.push(Line::plain(last_line));
        lines
    }

    /// Returns the warnings that the explanation does not cover.
    fn warning_lines(&self) -> Vec<String> {
        let covered = self.results.covered_warnings(self.run.stacks());
        let mut warnings = self.warnings_without(Breach::covers);
        let is_spoiled = self.result.ending().blames_harness();
        warnings.retain(|warning| {
            !covered.contains(&warning.kind) && !(is_spoiled && self.result.reason_covers(warning))
        });
        let warnings = [
            summarize_by_kind(&warnings, &self.headline().unwrap_or_default()),
            self.problems.to_vec(),
            self.results.remarks(),
        ]
        .concat();
        warning_lines(&warnings)
    }

    /// Returns the lines that suggest where to look after a failure.
    fn next_steps(&self) -> Vec<String> {
        let program = own_program_name();
        let workload = self.run.workload();
        let mut lines = vec![format!(
            "next:   {program} workloads {workload}  # the messages, and what the checker requires"
        )];
        let Some(directory) = self.run.directory() else {
            return lines;
        };
        let has_messages = [MESSAGES_FILE, NET_JOURNAL]
            .iter()
            .any(|name| directory.join(name).exists());
        // An exchange ends with its own command.
        if has_messages && self.results.exchange().filter().is_none() {
            lines.push(format!(
                "next:   {program} messages {}",
                directory.display()
            ));
        }
        lines.push(format!("logs:   {}", directory.join("node-logs").display()));
        lines
    }

    /// Returns the [`bug_notice`], unless Maelstrom has checked the run and reached another verdict than Eddy's checkers.
    fn bug_notice(&self) -> Option<String> {
        if self.run.disagreement().is_some() {
            return None;
        }
        bug_notice(&self.result)
    }

    /// Returns the sentence above the exchange: Eddy's diagnosis, or else the warning whose operations the exchange shows.
    fn headline(&self) -> Option<String> {
        if let Some(diagnosis) = self.results.diagnosis() {
            return Some(diagnosis.headline());
        }
        let has_other_headline =
            self.results.abort_reason().is_some() || self.results.breach().is_some();
        if has_other_headline || self.results.exchange().is_empty() {
            return None;
        }
        let warning = warning_with_operation(self.run.warnings())?;
        Some(format!("A warning proves a bug: {}.", warning.first))
    }

    /// Returns the evidence for the verdict. The checkers' reports get what remains of `lines_left`.
    fn cause_lines(&self, lines_left: usize) -> Vec<String> {
        let abort_lines = self.results.abort_reason().unwrap_or_default().lines();
        let mut lines = Vec::from_iter(abort_lines.skip(1).map(str::to_owned));
        lines.extend(self.results.stack_lines(self.run.stacks()));
        lines.extend(self.run.stacks().note());
        lines.extend(
            evidence_lines(self.results, self.run.stacks())
                .iter()
                .map(|line| wrap_text(line, "")),
        );
        let mut lines: Vec<String> = lines.iter().map(|line| truncate_line(line)).collect();
        let filter = self.results.exchange().filter();
        lines.extend(rest_of_exchange(self.run.directory(), filter.as_deref()));
        if self.results.is_explained_by_breach() && !self.results.is_interrupted() {
            return lines;
        }
        lines.extend(self.last_adversary_moves());
        let room = lines_left.saturating_sub(total_height(&lines));
        lines.extend(self.checker_report(room));
        lines
    }

    /// Returns the checkers' reports, cut off to fit in `room` lines of a terminal.
    fn checker_report(&self, mut room: usize) -> Vec<String> {
        let reasons = self.results.reasons().unwrap_or_default();
        let mut lines: Vec<String> = reasons.lines().map(truncate_line).collect();
        let whole_count = lines.len();
        if self.results.diagnosis().is_none() {
            room = room.max(total_height(&lines[..whole_count.min(REPORT_LINES_MIN)]));
        }
        if total_height(&lines) > room {
            // Leave room for one more line, which says how many are missing.
            while !lines.is_empty() && total_height(&lines) >= room {
                lines.pop();
            }
        }
        let hidden_count = whole_count - lines.len();
        if hidden_count > 0 {
            let place = match self.page {
                Some(_) => "on the page",
                None => "on the page that --report writes",
            };
            lines.push(format!(
                "… {} from the checkers, {place}",
                counted(hidden_count, "more line")
            ));
        }
        lines
    }

    /// Returns a heading and the adversary's last few moves. Omits any move that came after the last event in Eddy's
    /// diagnosis of the anomaly.
    fn last_adversary_moves(&self) -> Vec<String> {
        let end_time = self
            .results
            .diagnosis()
            .and_then(|diagnosis| diagnosis.events.iter().map(|event| event.at).max());
        let Some(end_time) = end_time else {
            return Vec::new();
        };
        let mut moves = eddy_harness::cluster::trace::adversary_moves(self.run.history());
        moves.retain(|adversary_move| adversary_move.at <= end_time);
        if moves.is_empty() {
            return Vec::new();
        }
        let recent_moves = &moves[moves.len().saturating_sub(MOVES_MAX)..];
        let mut lines = vec!["The adversary's last moves until then:".to_owned()];
        lines.extend(recent_moves.iter().map(ToString::to_string));
        lines
    }

    /// Returns the part of the metrics line that gives the share of successful operations.
    fn availability_clause(&self, ok_fraction: f64) -> String {
        let stats = self.results.stats();
        let mut text = format!(", {}% ok", rounded(100.0 * ok_fraction));
        // The Kafka workload crashes its clients on purpose. Those `crash` operations lower the
        // percentage of ok operations, but do not indicate a problem in the nodes.
        let crashes = stats.by_f.get("crash").map_or(0, |crashes| crashes.total());
        if crashes > 0 && crashes == stats.overall.total() - stats.overall.ok {
            text += " (the rest are planned client crashes)";
        }
        if let Some(required) = self.results.availability().required {
            let percent = match required {
                Availability::Total => 100.0,
                Availability::Fraction(fraction) => 100.0 * fraction,
            };
            text += &format!(" ({}% required)", rounded(percent));
        }
        text
    }

    /// Returns the metrics of the run, in one line.
    fn metrics_line(&self) -> String {
        let stats = &self.results.stats().overall;
        let mut text = counted(stats.total(), "operation");
        // The metrics of a part of the run would be taken for Maelstrom's.
        if self.results.adoption_note().is_some() {
            return format!("Eddy read {text}");
        }
        let edn = self.results.to_edn();
        let number_at = |path| value_at(&edn, path)?.as_number();
        if let Some(ok_fraction) = number_at("availability ok-fraction") {
            text += &self.availability_clause(ok_fraction);
        }
        if let Some(msgs_per_op) = number_at("net servers msgs-per-op") {
            let msgs_per_op = rounded(msgs_per_op);
            text += &format!(", {msgs_per_op} messages between servers per operation");
        }
        let latencies = self.run.history().ok_latencies(None);
        let latency_ms = |quantile| latencies.quantile_ms(quantile).map(rounded);
        if let (Some(median), Some(p99), Some(max)) =
            (latency_ms(0.5), latency_ms(0.99), latency_ms(1.0))
        {
            text += &format!("; latency {median} ms median, {p99} ms p99, {max} ms max");
        }
        // The *stable latency* of a value is the time from its acknowledgment until it appears in all later reads.
        let stable_latency_ms = |quantile| stable_latency(&edn, quantile).map(rounded);
        let connected_ms = |quantile| connected_latency(&edn, quantile).map(rounded);
        let stable = stable_latency_ms(0.5).zip(stable_latency_ms(1.0));
        if number_at("workload lost-count").is_some_and(|count| count > 0.0) {
            text += "; no stable latency, because values were lost";
        } else if number_at("workload never-seen-count").is_some() {
            text += "; no connected latency, because some writes never became visible";
        } else {
            if let Some((median, max)) = &stable {
                text += &format!("; stable latency {median} ms median, {max} ms max");
            }
            match connected_ms(0.5).zip(connected_ms(1.0)) {
                connected if connected == stable => {}
                Some((median, max)) => {
                    text += &format!("; connected latency {median} ms median, {max} ms max");
                }
                None => text += "; connected latency unknown",
            }
            if let Some(max) = number_at("workload healed-max-ms") {
                text += &format!(" ({max} ms without the time in partitions)");
            }
        }
        for metric in self.results.workload().figures() {
            // Omit the metrics that give an upper bound on the stable latency. These bounds reflect only the gaps
            // between reads. There is a long gap before the final reads, while the cluster recovers, so the bounds look
            // alarmingly high. The HTML report still shows the bounds.
            let is_bound = metric.name.starts_with("stable-latency-bound");
            if !is_bound && let Some(value) = metric.value {
                text += &format!("; {} {}", metric.name, rounded(value));
            }
        }
        text
    }
}

fn verdict_color(verdict: Verdict) -> Color {
    match verdict {
        Verdict::Valid => Color::Green,
        Verdict::Invalid => Color::Red,
        Verdict::Unknown => Color::Yellow,
    }
}

/// Returns the number of lines that these texts take in a terminal.
fn total_height(texts: &[String]) -> usize {
    texts
        .iter()
        .flat_map(|text| text.lines())
        .map(|line| line.chars().count().div_ceil(LINE_WIDTH).max(1))
        .sum()
}

fn truncate_line(line: &str) -> String {
    cut_off(line, LINE_CHARS_MAX)
}

fn rounded(number: f64) -> String {
    text::rounded(number, 2)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::example_run;
    use eddy_harness::run::phases::Outcome;

    fn lines(text: &str, warnings: &[Warning], problems: &[String]) -> Vec<String> {
        let history = eddy_checkers::notation::history(text);
        let outcome = Outcome::of_history(history, warnings.to_vec());
        let mut run = example_run(Default::default())
            .in_directory(Path::new("store"))
            .check(outcome);
        run.expect_report(&RunDirectory::open(Path::new("store")));
        let lines = ConsoleSummary::new(&run, problems).lines();
        lines.into_iter().map(|line| line.text).collect()
    }

    #[test]
    fn valid_summary_ends_with_page_path_and_verdict_line() {
        let text = "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n0 ok read [1]";
        let lines = lines(text, &[], &[]);
        assert_eq!(
            lines,
            [
                "a test",
                "2 operations, 100% ok; latency 10 ms median, 10 ms p99, 10 ms max; stable latency \
                 0 ms median, 0 ms max",
                "VALID",
                "replay: eddy test -w g-set",
                "report: store/index.html",
                "Everything looks good! ヽ(‘ー`)ノ",
            ]
        );
    }

    #[test]
    fn run_that_lost_values_has_no_stable_latency() {
        let text = "0 invoke add 1\n0 ok add 1\n0 invoke add 2\n0 ok add 2\n0 invoke read nil\n0 ok read [1]";
        let metrics = &lines(text, &[], &[])[1];
        assert!(
            metrics.ends_with("; no stable latency, because values were lost"),
            "{metrics}"
        );
    }

    #[test]
    fn proven_bug_fails_a_valid_run() {
        let text = "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n0 ok read [1]";
        let warning = Warning {
            kind: WarningKind::TwoLeaders,
            node: None,
            count: 1,
            first: "n0 and n1 lead term 2".to_owned(),
            subject: Default::default(),
        };
        let problems = vec!["not written".to_owned(); 9];
        let lines = lines(text, &[warning], &problems);
        assert_eq!(lines[2], "VALID, but with a bug");
        assert!(lines[3].contains("n0 and n1 lead term 2"), "{lines:?}");
        let [.., bug, last] = &lines[..] else {
            panic!("{lines:?}");
        };
        assert!(bug.starts_with("BUG: Maelstrom's checkers would have accepted this history"));
        assert!(last.starts_with("Analysis invalid!"));
    }

    #[test]
    fn long_invalid_summary_is_truncated_to_one_screen() {
        let adds: String = (0..500)
            .map(|i| format!("0 invoke add {i}\n0 ok add {i}\n"))
            .collect();
        let text = adds + "0 invoke read nil\n0 ok read []";
        let warnings: Vec<String> = (0..9).map(|i| format!("number {i}")).collect();
        let lines = lines(&text, &[], &warnings);
        assert!(lines.len() <= LINES_MAX, "{}", lines.len());
        assert_eq!(lines[2], "INVALID");
        assert!(
            lines
                .iter()
                .any(|line| line == "… and 5 more warnings, in results.json")
        );
        let next = format!(
            "next:   {} workloads g-set  # the messages, and what the checker requires",
            own_program_name()
        );
        assert!(lines.contains(&next), "{lines:?}");
        assert!(lines.last().unwrap().starts_with("Analysis invalid!"));
    }
}
