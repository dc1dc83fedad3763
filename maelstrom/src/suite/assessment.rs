//! Whether runs show that a program solves a challenge. This asks for more than a valid verdict.

use eddy_bench::runner::{Warning, WarningKind};
use eddy_bench::trace::cut_off;

use super::{Row, Trial};
use crate::check::Verdict;

/// The greatest length of the quoted part of a reason, in characters.
const QUOTE_CHARS_MAX: usize = 240;

/// What runs show about a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assessment {
    /// Every run is correct and within Fly.io's limits.
    Solved,
    /// A run is incorrect or misses a limit, for this reason.
    NotSolved(String),
    /// Nothing went wrong, but the program cannot be simulated or the faults never hit it.
    Inconclusive(String),
}

impl Assessment {
    /// Assesses the runs of an official test.
    pub fn of(row: &Row) -> Assessment {
        let flaws: Vec<String> = row.runs.iter().filter_map(flaw).collect();
        if let Some(first) = flaws.first() {
            return Assessment::NotSolved(match row.runs.len() {
                1 => first.clone(),
                runs => format!("{} of {runs} runs failed. {first}", flaws.len()),
            });
        }
        if let Some(problem) = row.runs.iter().find_map(|run| run.result.as_ref().err()) {
            // The other lines are advice for `eddy test`.
            let cause = problem.lines().next().unwrap_or_default();
            return Assessment::Inconclusive(format!(
                "{cause} With --bench eddy, the test runs in real time."
            ));
        }
        let missed = row.missed_limits();
        if !missed.is_empty() {
            return Assessment::NotSolved(missed.join("; "));
        }
        if row.runs.iter().all(is_untested) {
            let reason = "No partition dropped a message, so more seeds are needed";
            return Assessment::Inconclusive(reason.to_owned());
        }
        Assessment::Solved
    }

    /// Returns the assessment in one or two words.
    pub fn name(&self) -> &'static str {
        match self {
            Assessment::Solved => "solved",
            Assessment::NotSolved(_) => "not solved",
            Assessment::Inconclusive(_) => "inconclusive",
        }
    }

    /// Returns why the challenge does not count as solved.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Assessment::Solved => None,
            Assessment::NotSolved(reason) | Assessment::Inconclusive(reason) => Some(reason),
        }
    }
}

/// Returns why a run shows that the program is incorrect, in one line.
pub fn flaw(run: &Trial) -> Option<String> {
    let (what, why) = match &run.result {
        Err(_) if run.is_unsupported => return None,
        Err(problem) => ("Aborted", problem.as_str()),
        Ok(_) if run.is_valid() => {
            let warning = run.warnings.iter().find(|warning| disproves(warning))?;
            ("Valid, but", warning.first.as_str())
        }
        Ok(metrics) if metrics.verdict == Verdict::Unknown => {
            ("Unknown", run.explanation.as_deref().unwrap_or_default())
        }
        Ok(_) => ("Invalid", run.explanation.as_deref().unwrap_or_default()),
    };
    Some(match first_statement(why) {
        Some(statement) => format!("{what}: {}", cut_off(&statement, QUOTE_CHARS_MAX)),
        None => what.to_owned(),
    })
}

/// Returns the first line of an explanation that names a problem, with the indented lines that continue it.
fn first_statement(explanation: &str) -> Option<String> {
    let mut lines = explanation
        .lines()
        .skip_while(|line| line.trim().is_empty() || line.starts_with("workload: valid"));
    let first = lines.next()?.trim().trim_start_matches("workload: ");
    let rest = lines
        .take_while(|line| line.starts_with(' '))
        .map(str::trim);
    Some(
        [first]
            .into_iter()
            .chain(rest)
            .collect::<Vec<_>>()
            .join(" "),
    )
}

/// A protocol violation after which Maelstrom ignores the node counts too, because the run would fail there.
fn disproves(warning: &Warning) -> bool {
    let kind = warning.kind;
    kind.disproves_solution() || (kind.is_violation() && kind.is_fatal_upstream())
}

fn is_untested(run: &Trial) -> bool {
    let mut kinds = run.warnings.iter().map(|warning| warning.kind);
    kinds.any(|kind| kind == WarningKind::UntestedFault)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warned(kinds: [Option<WarningKind>; 2]) -> Assessment {
        let mut row = Row::example_3d(&[24.0, 24.0]);
        for (run, kind) in row.runs.iter_mut().zip(kinds) {
            run.warnings.extend(kind.map(|kind| Warning {
                kind,
                node: None,
                count: 1,
                first: "n0 did something".to_owned(),
            }));
        }
        Assessment::of(&row)
    }

    #[test]
    fn valid_run_with_a_disproving_warning_is_not_solved() {
        let reason = "1 of 2 runs failed. Valid, but: n0 did something";
        for kind in [WarningKind::UnreadableWrites, WarningKind::MalformedLine] {
            assert_eq!(warned([None, Some(kind)]).reason(), Some(reason));
        }
        assert_eq!(
            warned([None, Some(WarningKind::LateReply)]),
            Assessment::Solved
        );
    }

    #[test]
    fn reason_includes_the_lines_that_continue_it() {
        let text = "workload: a read may show 5, but\n  4 was read\navailability: too low";
        let expected = "a read may show 5, but 4 was read";
        assert_eq!(first_statement(text).as_deref(), Some(expected));
    }

    #[test]
    fn fault_must_be_tested_by_at_least_one_run() {
        let untested = Some(WarningKind::UntestedFault);
        assert_eq!(warned([untested, None]), Assessment::Solved);
        assert_eq!(warned([untested, untested]).name(), "inconclusive");
    }

    #[test]
    fn one_run_above_a_limit_is_not_solved_but_our_goal_does_not_count() {
        assert_eq!(
            Assessment::of(&Row::example_3d(&[29.0])),
            Assessment::Solved
        );
        assert_eq!(
            Assessment::of(&Row::example_3d(&[29.0, 31.0])).reason(),
            Some("msgs/op is 31.00, above Fly.io's limit of 30")
        );
    }
}
