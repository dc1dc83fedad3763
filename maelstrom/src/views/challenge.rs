//! Prints the outcome of a challenge, for a command such as `eddy test 3c`. The output says whether the challenge is
//! solved, explains any failure, shows the metrics, and suggests what to run next.

use std::iter::repeat;

use eddy_harness::ending::Ending;
use eddy_harness::terminal::{print, print_in};
use eddy_harness::text::counted;

use super::challenge_metrics::format_metrics;
use super::lessons::section_for;
use super::recovery::Recoveries;
use super::scorecard::{Scorecard, ScorecardLine};
use super::swarm::SwarmReport;
use super::warnings::warning_lines;
use super::{command_on, describe_conditions, headline_status};
use crate::programs::command_for_next;
use crate::report::BuildComparison;
use crate::results::{Assessment, Bench, RunResult, SuiteResult};
use crate::run::detail_lines;
use crate::scheduler::{Challenge, Job, Purpose};
use crate::simulation::WarningKind;
use crate::spec::{Reporting, TestConfig, TestSpec, own_program_name, shell_quote};
use crate::suite::Suite;
use crate::table::{align_columns, wrap_text};

/// The maximum number of warning kinds to show.
const WARNINGS_MAX: usize = 3;

/// The terminal report on the user's attempt at a challenge. A challenge may have several *parts*, such as 3a and 3b.
pub struct ChallengeReport<'a> {
    pub challenge: &'a Challenge,
    /// The options that the user passed.
    pub config: &'a TestConfig,
    pub reporting: &'a Reporting,
    /// One job for each part. A job consists of a test and its random seeds.
    pub jobs: &'a [Job],
    /// One result for each part, in the same order as `jobs`.
    pub results: &'a [SuiteResult],
    /// The comparison with the previous build in the part whose details are printed, if there is such a build.
    pub builds: Option<&'a BuildComparison>,
}

impl ChallengeReport<'_> {
    /// Prints a one-line assessment of each part. If `detail_index` selects a part, also prints that part's details.
    pub fn print(&self, detail_index: Option<usize>) {
        // A search for bugs (`--swarm`) has its own report.
        if let Purpose::Search(strategies) = &self.jobs[0].purpose {
            let swarm_report = SwarmReport {
                name: &self.challenge.name,
                config: self.config,
                reporting: self.reporting,
                strategies,
                result: &self.results[0],
            };
            return swarm_report.print(detail_index.is_none());
        }
        let program = self.config.program().display().to_string();
        let suites = self.challenge.suites.iter().cloned();
        let card = Scorecard::new(suites.zip(repeat(Some(program))), self.results.to_vec());
        if self.reporting.json {
            return print(&format!("{:#}", card.to_json()));
        }
        for (index, line) in card.lines.iter().enumerate() {
            self.print_headline(index, line);
        }
        if let Some(index) = detail_index {
            // After several headlines, repeat this part's headline to say which part the details belong to.
            if card.lines.len() > 1 {
                print("");
                self.print_headline(index, &card.lines[index]);
            }
            print(&self.format_details(index, &card.lines[index]));
        }
    }

    /// Prints one line that says whether the part at `index` is solved.
    fn print_headline(&self, index: usize, line: &ScorecardLine) {
        let result = &self.results[index];
        let (color, status) = headline_status(result, "SOLVED");
        let limit = if result.lacks_recovery_check() {
            "; recovery not checked"
        } else {
            ""
        };
        let headline = format!(
            "{}: {status} ({}; {} {}{limit})",
            line.title(),
            describe_conditions(&self.jobs[index].spec),
            counted(result.runs.len(), "run"),
            result.bench.phrase()
        );
        print_in(color, &headline);
    }

    fn format_details(&self, index: usize, line: &ScorecardLine) -> String {
        let (result, spec) = (&self.results[index], &self.jobs[index].spec);
        let assessment = result.assessment();
        // The details describe a single run. Pick the run that shows a problem best, or the first run if there is none.
        let featured_run = result.runs.get(result.notable_run_index().unwrap_or(0));
        let mut remarks = Vec::from_iter(assessment.reason().map(|reason| wrap_text(reason, "")));
        remarks.extend(result.timeout_note().map(|note| wrap_text(&note, "")));
        remarks.extend(result.aside().map(|aside| wrap_text(aside, "")));
        remarks.extend(featured_run.and_then(crash_details));
        remarks.extend(featured_run.into_iter().flat_map(detail_lines));
        if assessment == Assessment::Solved && !spec.config.faults().is_empty() {
            remarks.extend(
                Recoveries(&result.runs)
                    .success_message(&*spec.workload)
                    .map(str::to_owned),
            );
        }
        // A caveat is a note that qualifies the result. If the program has a bug, omit the caveats about the request
        // rate and the machine's load, which are then irrelevant. Keep only the caveat that the user has changed the
        // test's options.
        let caveat = if result.is_correct() {
            result.joined_caveats()
        } else {
            result.custom_options_caveat()
        };
        remarks.extend(caveat.map(|caveat| wrap_text(&caveat, "")));
        let mismatch_note = result.mismatch_note().filter(|_| result.is_correct());
        remarks.extend(mismatch_note.map(|note| wrap_text(&note, "")));
        let warnings = warning_lines(result).into_iter().take(WARNINGS_MAX);
        remarks.extend(warnings.map(|warning| wrap_text(&warning.text, "")));
        let mut sections = vec![String::from_iter(
            remarks.iter().map(|remark| format!("{remark}\n")),
        )];
        // The metrics of a program with a bug mean nothing, and would push its explanation off the screen.
        if self.builds.is_some() || !result.runs.iter().any(RunResult::has_bug) {
            sections.extend(format_metrics(line, result, self.builds));
        }
        let mut footer_rows = Vec::new();
        let name = result.suite.short_name();
        if let Some(command) = featured_run
            .and_then(|run| replay_command(name, self.config, spec, run))
            .filter(|_| assessment != Assessment::Solved || result.notable_run_index().is_some())
        {
            footer_rows.push(vec!["replay:".to_owned(), command]);
        }
        if let Some(report) = featured_run.and_then(RunResult::report_path) {
            footer_rows.push(vec!["report:".to_owned(), report.display().to_string()]);
        }
        if matches!(assessment, Assessment::NotSolved(_))
            && let Some(section) = featured_run.and_then(|run| section_for(result, run))
        {
            let text = format!("{} ({})", section.link, section.idea);
            footer_rows.push(vec!["lesson:".to_owned(), text]);
        }
        footer_rows.extend(
            self.next_steps(spec, result, featured_run)
                .into_iter()
                .map(|step| vec!["next:".to_owned(), step]),
        );
        sections.push(align_columns(&footer_rows));
        sections.join("\n").trim_end().to_owned()
    }

    /// Returns the commands that the user could run next. Most end with a shell comment that says what they do.
    fn next_steps(
        &self,
        spec: &TestSpec,
        result: &SuiteResult,
        featured_run: Option<&RunResult>,
    ) -> Vec<String> {
        let (eddy, suite) = (own_program_name(), &result.suite);
        let program = program_options(&spec.config);
        let on_same_harness = |command: &str| command_on(result.bench, command);
        let directory = featured_run.and_then(|run| run.directory.as_ref());
        let directory = directory.map(|path| shell_quote(&path.to_string_lossy()));
        let command_for_run = |command: &str, purpose: &str| {
            directory
                .as_ref()
                .map(|directory| format!("{eddy} {command} {directory}  # {purpose}"))
        };
        let name = suite.short_name();
        let protocol_command = format!(
            "{eddy} workloads {}  # the messages, and what the checker requires",
            spec.workload.name()
        );
        let steps = match result.assessment() {
            Assessment::Solved => {
                // Suggest a swarm, which is a search over many randomized runs. A program that has only run in real
                // time may not work in simulation. For such a program, suggest a real-time swarm (`--bench eddy`).
                let (flags, duration) = match result.bench {
                    Bench::Simulated => ("--swarm", "a minute"),
                    _ => ("--swarm --bench eddy", "three minutes"),
                };
                let swarm_command = format!(
                    "{eddy} test {name} {flags} {program}  # a search for deeper bugs, for {duration}"
                );
                let next_step = match next_challenge(suite) {
                    Some(next) => next_challenge_command(&spec.config, result, &next),
                    None => format!("{}  # all challenges at once", on_same_harness("scorecard")),
                };
                vec![Some(swarm_command), Some(next_step)]
            }
            Assessment::Inconclusive(_)
                if result.is_incomplete()
                    || result.skip_reason.is_some()
                    || featured_run.is_some_and(|run| run.ending() == Ending::BuildTool) =>
            {
                Vec::new()
            }
            // Maelstrom's checker crashed on these histories, but Eddy's checker accepts them.
            Assessment::Inconclusive(_) if result.runs.iter().all(|run| run.is_valid_in_eddy) => {
                vec![Some(protocol_command)]
            }
            Assessment::Inconclusive(_)
                if featured_run.is_some_and(|run| run.stall_headline.is_some()) =>
            {
                vec![Some(format!("{eddy} test {name} --swarm {program}"))]
            }
            Assessment::Inconclusive(_) if featured_run.and_then(RunResult::metrics).is_some() => {
                let command = on_same_harness(&format!("test {name}"));
                vec![Some(format!("{command} --seeds 20 {program}"))]
            }
            Assessment::Inconclusive(_) => {
                vec![Some(format!("{eddy} test {name} --bench eddy {program}"))]
            }
            // The traffic of a run with timeouts says little.
            Assessment::NotSolved(_) if result.run_with_timeouts().is_some() => Vec::new(),
            // The program has no bug, but it exceeds a limit on messages or latency.
            Assessment::NotSolved(_) if result.is_correct() => {
                vec![command_for_run(
                    "traffic",
                    "where the messages and the time go",
                )]
            }
            Assessment::NotSolved(_) => {
                let can_shrink = result.bench == Bench::Simulated
                    && !self.reporting.shrink
                    && self.config.shrunk.is_none()
                    && featured_run.is_some_and(|run| {
                        run.has_shrinkable_finding()
                            || !run.anomalies.is_empty() && !breaks_protocol(run)
                    });
                // The failure may depend on the user's options.
                let options = self.config.to_shell();
                let shrink_command =
                    format!("{eddy} test {name} --shrink {options}  # the smallest run that fails");
                let messages_command = command_for_run("messages", "every message of the run")
                    .filter(|_| featured_run.is_some_and(|run| run.exchange_filter.is_none()));
                vec![
                    messages_command,
                    Some(if can_shrink {
                        shrink_command
                    } else {
                        protocol_command
                    }),
                ]
            }
        };
        steps.into_iter().flatten().collect()
    }
}

/// Returns the command that reproduces what a run of the test `name` has shown. `config` holds the user's options,
/// and `spec` is the test of the run's seed.
///
/// The run's own command shows more detail, but it only gives Maelstrom's verdict. If that verdict does not contain the
/// finding, the result is the user's command for the run's seed.
pub(super) fn replay_command(
    name: &str,
    config: &TestConfig,
    spec: &TestSpec,
    run: &RunResult,
) -> Option<String> {
    // A swarm's fault-free control run is a test of its own.
    let is_control_run = config.swarm && !run.is_swarm_run;
    if !run.is_finding_beyond_verdict() || run.seed.is_none() || is_control_run {
        return run.replay_command.clone();
    }
    let config = TestConfig {
        seed: run.seed,
        seeds: None,
        test_count: None,
        shrunk: spec.config.shrunk.clone(),
        ..config.clone()
    };
    let bench = if spec.config.is_simulated() {
        ""
    } else {
        "--bench eddy "
    };
    let (eddy, name) = (own_program_name(), shell_quote(name));
    Some(format!("{eddy} test {name} {bench}{}", config.to_shell()))
}

/// Returns the command-line options that name the user's program and its arguments.
fn program_options(config: &TestConfig) -> String {
    let program = TestConfig {
        bin: config.bin.clone(),
        node_args: config.node_args.clone(),
        ..TestConfig::default()
    };
    program.to_shell()
}

/// Returns whether the nodes refuse requests, ignore requests or send malformed messages. Such a failure would be no
/// easier to understand in a smaller run, so `--shrink` is not suggested.
fn breaks_protocol(run: &RunResult) -> bool {
    let mut kinds = run.warnings.iter().map(|warning| warning.kind);
    // The anomaly `stats` means that some type of operation never succeeded.
    run.anomalies.contains("stats")
        || run.breach.is_some()
        || kinds.any(|kind| kind == WarningKind::ErrorReply || kind.is_violation())
}

/// Returns the challenge that follows `suite` in the official order, if any.
fn next_challenge(suite: &Suite) -> Option<Suite> {
    let official_suites = Suite::official().into_iter();
    official_suites
        .skip_while(|other| other.name != suite.name)
        .nth(1)
}

/// Returns the command that tests the challenge `next`, or that describes it if the user has no program for it yet.
fn next_challenge_command(config: &TestConfig, result: &SuiteResult, next: &Suite) -> String {
    let (name, workload) = (next.short_name(), &next.bin);
    let mut command = vec![config.program().display().to_string()];
    command.extend_from_slice(&config.node_args);
    let Some(mut command) = command_for_next(&command, &result.suite, next) else {
        let eddy = own_program_name();
        return format!("{eddy} workloads {workload}  # the next challenge, {name}");
    };
    let program = TestConfig {
        bin: Some(command.remove(0).into()),
        node_args: command,
        ..TestConfig::default()
    };
    format!(
        "{} {}  # the next challenge, {workload}",
        command_on(result.bench, &format!("test {name}")),
        program.to_shell()
    )
}

/// Returns the output of a build tool that did not start its node.
pub(super) fn build_error(run: &RunResult) -> Option<String> {
    crash_details(run).filter(|_| run.ending() == Ending::BuildTool)
}

/// If a bug or a failed build aborted the run, returns the details from the run's explanation. Omits the first line and any indented
/// lines directly below it, because the assessment already quotes them. Any node output in the explanation has already
/// been truncated.
pub(super) fn crash_details(run: &RunResult) -> Option<String> {
    // A storm or a crash after the history aborts only the recovery check.
    let abort = (run.warning(WarningKind::Storm)).or(run.warning(WarningKind::AbortedCheck));
    let has_failed = run.has_bug() || run.ending() == Ending::BuildTool;
    let explanation = match abort {
        Some(abort) => &abort.first,
        None => (run.explanation.as_ref()).filter(|_| has_failed && run.metrics().is_none())?,
    };
    let lines: Vec<&str> = explanation
        .lines()
        .skip(1)
        .skip_while(|line| line.starts_with(' '))
        .collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}
