//! Renders the top of a run's index page: which tests the run belongs to, whether they are solved, and the metrics that
//! decide this.
//!
//! The page is written when the run ends, and this part [again](update_answer) when the whole test has. Until then, and
//! for a run of `eddy test -w`, it says of a test only what one run can show.

use std::fs;

use anyhow::{Context, Result};
use eddy_harness::run::store::{NET_JOURNAL, RunDirectory};
use eddy_harness::tools::text::capitalized;
use maud::{Html, html};

use crate::comparison::{Grid, Sample, Series, Statistic};
use crate::report::page;
use crate::results::{MachineLoad, RunResult, SuiteResult, SuiteStatus, section_for};
use crate::simulation::Run;
use crate::spec::{SuiteTag, own_program_name};
use crate::stored::{StoredAssessment, StoredRun};

/// The styles of this part of the page.
pub(super) const STYLE: &str = "
.answers { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 34rem), 1fr)); gap: 1rem; }
.answer { min-width: 0; }
.answer h2 { font-size: clamp(1.3rem, 4vw, 1.7rem); margin: .5rem 0 0; } .answer p { margin: .5rem 0; overflow-wrap: anywhere; }
.answer .missed { color: var(--wrong); }
.overload { padding: .4rem 1rem; border-left: 4px solid var(--fault-ink); background: var(--fault); }";

/// The comments around this part of the page. Text from a node cannot contain them, because its `<` is escaped.
const START: &str = "<!--answer-->";
const END: &str = "<!--/answer-->";

/// One run, and the tests that it belongs to.
pub(super) struct Answer {
    tests: Vec<Test>,
    pub run: RunResult,
    /// The name of the run's directory.
    name: String,
}

struct Test {
    /// The result of a test that has only this run.
    alone: SuiteResult,
    /// How the whole test has ended, if that is known.
    assessment: Option<StoredAssessment>,
}

impl Test {
    /// Returns how the test has ended, if that is known. A single run can fail a test, but not solve it.
    fn status(&self) -> Option<SuiteStatus> {
        match &self.assessment {
            Some(assessment) => Some(assessment.status),
            None => Some(SuiteStatus::of(&self.alone))
                .filter(|status| *status >= SuiteStatus::MissedGoal),
        }
    }
}

/// Replaces this part of a run's page and its title, if there is a page, so that they show the stored assessments.
///
/// # Errors
///
/// Returns an error if the page cannot be written.
pub(crate) fn update_answer(directory: &RunDirectory, run: &RunResult) -> Result<()> {
    let path = directory.file("index.html");
    let page = fs::read_to_string(&path).unwrap_or_default();
    let answer = Answer::of_result(directory, run.clone());
    let record = directory.record().ok().flatten().unwrap_or_default();
    let title = html! { title { (answer.title(&record.workload, &record.description)) } };
    let Some(page) = replace_part(&page, [START, END], answer.render())
        .and_then(|page| replace_part(&page, ["<title>", "</title>"], title))
    else {
        return Ok(());
    };
    fs::write(&path, page).with_context(|| path.display().to_string())
}

/// Replaces the first part of a page that has the given delimiters, together with them.
fn replace_part(page: &str, [start, end]: [&str; 2], part: Html) -> Option<String> {
    let (before, rest) = page.split_once(start)?;
    let (_, after) = rest.split_once(end)?;
    Some([before, &part.into_string(), after].concat())
}

impl Answer {
    /// Assesses a run whose page is in `directory`. In Maelstrom's own directory, its verdict stands.
    pub(super) fn new(directory: &RunDirectory, run: &Run) -> Answer {
        let by_maelstrom = directory
            .file(NET_JOURNAL)
            .is_dir()
            .then(|| StoredRun::as_stored(directory, run.history()).result);
        let result = match by_maelstrom.flatten() {
            Some(result) => result.with_check_by_eddy(run),
            None => RunResult::of(run),
        };
        Answer::of_result(directory, result)
    }

    fn of_result(directory: &RunDirectory, mut run: RunResult) -> Answer {
        let record = directory.record().ok().flatten();
        run.origin.load = MachineLoad::read_from_run(directory.path());
        run.origin.seed = record.as_ref().and_then(|record| record.known_seed());
        let mut tests: Vec<Test> = StoredAssessment::read(directory)
            .into_iter()
            .map(|assessment| Test {
                alone: assessment.tag.clone().result_of(&run),
                assessment: Some(assessment),
            })
            .collect();
        if tests.is_empty() {
            let tags = SuiteTag::of_run(directory, record.as_ref());
            tests.extend(tags.into_iter().map(|tag| Test {
                alone: tag.result_of(&run),
                assessment: None,
            }));
        }
        let name = directory.path().file_name().unwrap_or_default();
        Answer {
            tests,
            run,
            name: name.to_string_lossy().into_owned(),
        }
    }

    /// Returns the page's title. It begins with how the tests have ended, because a tab shows only a few words.
    pub(super) fn title(&self, workload: &str, description: &str) -> String {
        let outcomes = self.tests.iter().map(|test| {
            let name = test.alone.suite.short_name();
            match test.status() {
                Some(status) => format!("{name} {}", status.label().to_lowercase()),
                None => format!("{name}, one run: {}", self.run.label()),
            }
        });
        let outcome = outcomes
            .reduce(|text, outcome| text + ", " + &outcome)
            .unwrap_or(format!("{workload} · {}", self.run.label()));
        format!("{outcome} · {description}")
    }

    /// Renders the section of a lesson that teaches the run's bug, if there is one.
    pub(super) fn render_lesson(&self) -> Html {
        let section = self
            .tests
            .iter()
            .filter(|test| !test.alone.is_passing())
            .find_map(|test| section_for(&test.alone, &self.run));
        html! {
            @if let Some(section) = section {
                h2 { "The lesson" }
                p { code { (section.link) } " (" (section.idea) ")" }
            }
        }
    }

    pub(super) fn render(&self) -> Html {
        html! {
            (Html::from_already_escaped_const(START))
            div.answers {
                @for test in &self.tests {
                    section.answer {
                        h2 {
                            (test.alone.suite.name)
                            @if let Some(status) = test.status() { " " (page::badge(&status.label().to_lowercase())) }
                        }
                        @match &test.assessment {
                            Some(assessment) => (self.render_assessed_test(&test.alone, assessment)),
                            None => (self.render_open_test(&test.alone, test.status().is_some())),
                        }
                    }
                }
            }
            @if let Some(load) = self.run.origin.load.filter(|load| load.is_overloaded()) {
                p.overload { b { "The machine was overloaded" } " (" (load) "), which raises latencies and msgs/op." }
            }
            (Html::from_already_escaped_const(END))
        }
    }

    fn render_assessed_test(&self, alone: &SuiteResult, assessment: &StoredAssessment) -> Html {
        let other_run = assessment
            .failed_run
            .as_ref()
            .filter(|name| **name != self.name);
        // The rest of the page explains this run's own bug.
        let shows_reasons = !self.run.has_bug() || other_run.is_some();
        let run_count = assessment.seeds.len();
        html! {
            @if shows_reasons {
                @for reason in &assessment.reasons { p { b { (reason) } } }
            } @else if assessment.failed_count > 0 && run_count > 1 {
                p { b { (assessment.failed_count) " of " (run_count) " runs failed." } }
            }
            p {
                @match assessment.position {
                    Some(position) => { "This page shows run " (position) " of " (run_count) },
                    None => { "This page shows the run with partitions" },
                }
                @if let Some(seed) = self.run.origin.seed { " (seed " (seed) ")" } "."
                @if let Some(name) = other_run {
                    @let url = format!("../{}/index.html", page::percent_encode(name));
                    " " (page::link_into_store(&url, "Another run")) " (" (name) ") shows why the test failed."
                }
            }
            @for caveat in &assessment.caveats { p { (caveat) } }
            @if let Some((link, idea)) = &assessment.lesson { p { "Lesson: " code { (link) } " (" (idea) ")" } }
            @if assessment.position.is_some() { (render_metrics(alone, Some(assessment))) }
        }
    }

    /// Renders a test of which only this run is known.
    fn render_open_test(&self, alone: &SuiteResult, has_failed: bool) -> Html {
        // The rest of the page explains a bug, so only the other reasons are given here.
        let mut reasons = Vec::new();
        if alone.is_correct() && self.run.metrics().is_some() {
            reasons.extend(alone.assessment().reason().map(str::to_owned));
            reasons.extend(alone.missed_enforced_goals(&alone.runs));
        }
        html! {
            @for reason in reasons { p { b { (reason) } } }
            @if !has_failed {
                p {
                    "This page shows one run, which does not decide the test. "
                    code { (own_program_name()) " test " (alone.suite.short_name()) } " decides it when all of its runs have ended."
                }
            }
            @if let Some(caveat) = alone.handler_caveat() { p { b { (caveat) } } }
            @if let Some(caveat) = alone.custom_options_caveat() { p { (caveat) } }
            (render_metrics(alone, None))
        }
    }
}

/// Renders the metrics of a run without a bug, beside the worst values of its test if that has ended.
fn render_metrics(alone: &SuiteResult, assessment: Option<&StoredAssessment>) -> Html {
    if !alone.is_correct() || alone.runs[0].metrics().is_none() {
        return html! {};
    }
    let suite = &alone.suite;
    let mut seeds = alone.seeds();
    let mut series = Vec::new();
    if let Some(test) = assessment.filter(|test| test.seeds.len() > 1 && !test.worst.is_empty()) {
        seeds.clone_from(&test.seeds);
        let worst = Sample {
            runs: vec![test.worst.clone()],
            ..Sample::of(alone)
        };
        series.push(
            Series::of_sample(format!("worst of {} runs", seeds.len()), worst, suite)
                .without_marks(),
        );
    }
    series.push(Series::of_result("this run", alone));
    let own_count = series.len();
    series.extend(Series::of_limits(suite));
    series.extend(Series::of_goals(suite));
    let solutions = Series::of_solutions(alone, &seeds);
    series.extend_from_slice(&solutions);
    let grid = Grid::new(series, Statistic::Worst);
    let mut table = grid
        .transposed_table("")
        .with_numeric_columns(1..1 + grid.series.len());
    for metric in grid.metrics() {
        let cells = grid.line(metric).enumerate().map(|(index, cell)| html! {
            @if index < own_count { b.missed[cell.is_missed] { (cell.to_string()) } } @else { (cell.text) }
        });
        table.push([html! { (metric.label()) }].into_iter().chain(cells));
    }
    html! {
        (table.to_html())
        p.quiet {
            @for sentence in grid.legend().iter().chain(&grid.mark_notes()) { (capitalized(sentence)) " " }
            @if let Some(ours) = solutions.first().and_then(Series::sample) {
                @match ours.runs.len() {
                    1 => { "Our results are from one simulated run. " },
                    count => { "Our results are the worst of " (count) " simulated runs. " },
                }
                (ours.describe_other_seeds(&seeds).unwrap_or("Ours ran on the same seeds.".to_owned()))
            }
        }
    }
}
