//! Writes verdicts as JUnit XML, for continuous integration.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use jiff::ZonedDateTime;
use maud::html;

use crate::results::{Assessment, RunResult, SuiteResult};
use crate::simulation::WarningKind;

/// One run, as a test case.
pub struct Case {
    /// The name, such as `seed 7`.
    name: String,
    /// The length of the run.
    time: Duration,
    outcome: CaseOutcome,
}

enum CaseOutcome {
    Passed,
    /// The run was checked and failed.
    Failed(String),
    /// The run aborted.
    Error(String),
    /// There was no run.
    Skipped(String),
}

impl Case {
    /// Creates the test case for a run with the given duration.
    fn new(name: &str, time: Duration, outcome: CaseOutcome) -> Case {
        let name = name.to_owned();
        Case {
            name,
            time,
            outcome,
        }
    }

    /// Returns the case of a run that has no verdict.
    pub fn aborted(name: &str, failure_text: &str) -> Case {
        Case::new(
            name,
            Duration::ZERO,
            CaseOutcome::Error(failure_text.to_owned()),
        )
    }

    /// Returns the test case for a run. `problem` is the reason for its failure, if any.
    pub fn of_run(name: &str, run: &RunResult, problem: Option<String>) -> Case {
        let difference = run.warning(WarningKind::ReplayDiffers);
        let report = |problem: Option<String>| {
            let lines = [
                problem,
                run.explanation.clone(),
                run.denied_warnings.clone(),
                run.bug().map(|bug| format!("warning: {bug}")),
                difference.map(|warning| format!("warning: {warning}")),
                run.replay
                    .as_ref()
                    .map(|command| format!("\nreplay: {command}")),
            ];
            Vec::from_iter(lines.into_iter().flatten()).join("\n")
        };
        match run.metrics() {
            None => Case::aborted(name, &report(None)),
            Some(metrics) if problem.is_some() => {
                Case::new(name, metrics.length, CaseOutcome::Failed(report(problem)))
            }
            Some(metrics) => Case::new(name, metrics.length, CaseOutcome::Passed),
        }
    }

    /// Returns the case of one seed of a test without targets.
    pub fn of_seed(run: &RunResult) -> Case {
        Case::of_run(
            &format!("seed {}", run.seed.unwrap_or_default()),
            run,
            run.flaw(),
        )
    }
}

/// Returns a case for each run of each suite, and one for each suite that was skipped or interrupted.
pub fn cases(results: &[SuiteResult]) -> Vec<Case> {
    let mut cases = Vec::new();
    for result in results {
        let name = format!("{} on {}", result.suite.name, result.bench.name());
        let inconclusive_reason = match Assessment::of(&result.suite, &result.runs) {
            Assessment::Inconclusive(reason) if !result.is_excused_by_overload() => {
                Some(format!("Inconclusive: {reason}"))
            }
            _ => None,
        };
        cases.extend(result.runs.iter().enumerate().map(|(run_index, run)| {
            let problem = result.shortfall(run).or(inconclusive_reason.clone());
            Case::of_run(&format!("{name}, run {}", run_index + 1), run, problem)
        }));
        if let Some(reason) = &result.skipped {
            cases.push(Case::new(
                &name,
                Duration::ZERO,
                CaseOutcome::Skipped(reason.clone()),
            ));
        } else if result.is_interrupted {
            cases.push(Case::aborted(
                &name,
                "interrupted before all runs had a verdict",
            ));
        }
    }
    cases
}

/// Writes the report of the runs so far, if `path` is given. `start_time` is when the first run began.
///
/// # Errors
///
/// Returns an error that includes the path if the file cannot be written.
pub fn write(
    path: Option<&Path>,
    suite: &str,
    start_time: &ZonedDateTime,
    cases: &[Case],
) -> Result<()> {
    let Some(path) = path else {
        return Ok(());
    };
    let text = xml(suite, start_time, cases);
    std::fs::write(path, text).with_context(|| format!("--junit {}", path.display()))
}

fn xml(suite: &str, start_time: &ZonedDateTime, cases: &[Case]) -> String {
    let count = |matches: fn(&CaseOutcome) -> bool| {
        cases.iter().filter(|case| matches(&case.outcome)).count()
    };
    let seconds = |time: Duration| format!("{:.3}", time.as_secs_f64());
    let class = format!("eddy.{suite}");
    let report = html! {
        testsuite name=(printable(suite)) tests=(cases.len())
            failures=(count(|outcome| matches!(outcome, CaseOutcome::Failed(_))))
            errors=(count(|outcome| matches!(outcome, CaseOutcome::Error(_))))
            skipped=(count(|outcome| matches!(outcome, CaseOutcome::Skipped(_))))
            time=(seconds(cases.iter().map(|case| case.time).sum()))
            timestamp=(start_time.strftime("%Y-%m-%dT%H:%M:%S")) hostname=(printable(&host_name())) {
            properties {}
            @for case in cases {
                testcase classname=(printable(&class)) name=(printable(&case.name)) time=(seconds(case.time)) {
                    @match &case.outcome {
                        CaseOutcome::Passed => {}
                        CaseOutcome::Failed(failure_text) => {
                            failure message=(first_line(failure_text)) type="verdict" { (printable(failure_text)) }
                        }
                        CaseOutcome::Error(failure_text) => {
                            error message=(first_line(failure_text)) type="broke-off" { (printable(failure_text)) }
                        }
                        CaseOutcome::Skipped(failure_text) => {
                            skipped message=(first_line(failure_text)) { (printable(failure_text)) }
                        }
                    }
                }
            }
            system-out {}
            system-err {}
        }
    };
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n",
        report.into_string()
    )
}

fn first_line(failure_text: &str) -> String {
    printable(failure_text.lines().next().unwrap_or_default())
}

/// Returns the host name, or `localhost` if it is unknown, as the schema requires.
fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let name = name.or_else(|| std::env::var("HOSTNAME").ok());
    let name = name.map(|name| name.trim().to_owned());
    name.filter(|name| !name.is_empty())
        .unwrap_or_else(|| "localhost".to_owned())
}

/// Replaces the characters that XML does not allow.
fn printable(text: &str) -> String {
    let is_control = |c: char| c.is_control() && !"\n\t".contains(c);
    let is_forbidden = |c| is_control(c) || "\u{fffe}\u{ffff}".contains(c);
    text.replace(is_forbidden, "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use eddy_judge::notation::history;

    use super::*;
    use crate::edn::Value;
    use crate::results::Metrics;

    #[test]
    fn cases_are_counted_by_outcome_and_any_text_is_well_formed() {
        let metrics = Metrics::read(&Value::Nil, &history("0 invoke read nil\n0 ok read 1"));
        let run = RunResult::checked(metrics);
        let cases = [
            Case::of_run("a", &run, None),
            Case::of_run(
                "b",
                &run,
                Some("lost <1> & \"2\"\u{1b}[0m\nmore".to_owned()),
            ),
            Case::aborted("c", "Node n0 exited"),
            Case::new(
                "d",
                Duration::ZERO,
                CaseOutcome::Skipped("no kill".to_owned()),
            ),
        ];
        let start_time: ZonedDateTime = "2026-11-25T18:30:00+00:00[UTC]".parse().unwrap();
        let text = xml("echo & co", &start_time, &cases);
        let document = roxmltree::Document::parse(&text).unwrap();
        let suite = document.root_element();
        let counts = ["tests", "failures", "errors", "skipped"].map(|name| suite.attribute(name));
        assert_eq!(counts, ["4", "1", "1", "1"].map(Some));
        assert_eq!(suite.attribute("name"), Some("echo & co"));
        assert_eq!(suite.attribute("timestamp"), Some("2026-11-25T18:30:00"));
        assert_eq!(suite.attribute("time"), Some("0.020"));
        let failure = suite
            .descendants()
            .find(|node| node.has_tag_name("failure"));
        let failure = failure.unwrap();
        assert_eq!(failure.attribute("type"), Some("verdict"));
        assert_eq!(failure.text(), Some("lost <1> & \"2\"\u{fffd}[0m\nmore"));
        assert!(
            failure
                .attribute("message")
                .unwrap()
                .starts_with("lost <1>")
        );
    }
}
