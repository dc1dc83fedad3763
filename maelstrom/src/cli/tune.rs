//! `eddy tune`: finds out whether other timers, or another value of a parameter, would meet the limits
//! of a challenge or of the user.

use std::path::{Path, PathBuf};
use std::slice;

use anyhow::{Result, bail, ensure};
use clap::Args;
use eddy_harness::tools::stderr::eprint_line;

use super::console::print;
use super::contest::{Contest, ContestOptions, Ours};
use super::usage_error;
use crate::Workbench;
use crate::exit::EXIT_CRASH;
use crate::results::Harness;
use crate::scheduler::{HarnessChoice, RunPreferences, Task};
use crate::suite::Suite;
use crate::table::wrap_text;
use crate::tuning::{Answer, Experiment, Knob, Parameter, Tuning};
use crate::views::json::write_file;
use crate::views::ranking::{Entry, chart};
use crate::views::tuning::TuningReport;

const EXAMPLES: &str = "\
Examples:
  eddy tune 3d --bin ./node
  eddy tune 3d --bin ./node --limit max=250    # the cheapest timers under 250 ms
  eddy tune 3d --limit max=250                 # the same for our solution
  eddy tune 3d --bin ./node --limit max=500 --rate 1000 --node-count 10
  eddy tune 3e --bin ./node --parameter FANOUT=2,3,5
  eddy tune 3d --bin ./node --parameter MS=100,200 -- --interval '{MS}'";

const NOTES: &str = "\
Without --parameter, Eddy runs the unchanged program as if all its timers were
shorter or longer. That includes its timeouts. For our broadcast, it varies
--max-latency instead.

Exit codes:
  0    a setting meets the limits, or the test has none
  1    no setting meets them, or the program fails
  254  bad arguments
  255  interrupted, or the harness failed";

const REAL_TIME_NOTE: &str = "The search takes about 2 to 6 minutes, or up to 20 if it needs very short timers. \
                              Ctrl-C prints the best answer so far.";

#[derive(Args)]
#[command(
    before_help = EXAMPLES,
    after_help = NOTES,
    mut_arg("seeds", |seeds| seeds.help(
        "Confirm the answer with N seeds, or with seeds A to B [default: those of `eddy test`]"
    ))
)]
pub(super) struct TuneOptions {
    /// Any test that `eddy rank` accepts, or with --file a test of that file. Of the built-in tests, only 3d and 3e have
    /// limits to meet, so the others need --limit
    #[arg(required_unless_present = "file")]
    challenge: Option<String>,

    /// Your program [default: our hardened solution]
    #[arg(long, value_name = "FILE")]
    bin: Option<PathBuf>,

    /// Try these values instead of scaling the timers. Sets the environment variable NAME, and
    /// replaces {NAME} in the program's arguments
    #[arg(long, value_name = "NAME=A,B,C")]
    parameter: Option<Parameter>,

    #[command(flatten)]
    pub contest: ContestOptions,

    /// Write the chart to this file [default: store/tune/<workload>.svg, or <test>.svg for a further test such as 3c]
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,

    /// Print JSON instead of the table
    #[arg(long)]
    json: bool,

    /// Arguments for your program
    #[arg(last = true, value_name = "ARGS")]
    args: Vec<String>,
}

impl TuneOptions {
    fn tunes_ours(&self) -> bool {
        self.bin.is_none() && self.contest.file.is_none()
    }
}

pub(super) fn run(options: &TuneOptions, workbench: &Workbench) -> Result<u8> {
    let suites = select_test(options).map_err(usage_error)?;
    let contest = Contest::new(&suites, &options.contest, workbench).map_err(usage_error)?;
    let (task, knob) = plan_search(options, &contest, &suites[0]).map_err(usage_error)?;
    let harness_options = &options.contest.harness;
    harness_options
        .check_topology(slice::from_ref(&task), workbench)
        .map_err(usage_error)?;
    let ours = if options.tunes_ours() {
        Ours::Absent
    } else {
        contest.plan_ours(false, true)?
    };
    let preferences = harness_options.run_preferences(options.contest.bench);
    let harness = HarnessChoice::choose(slice::from_ref(&task), preferences.clone(), workbench)?;
    let job = &harness.jobs[0];
    eprint_line(wrap_text(&harness.announcement, ""));
    if job.bench == Harness::Eddy && knob.parameter().is_none() {
        eprint_line(wrap_text(REAL_TIME_NOTE, ""));
    }
    let experiment = Experiment {
        task: &task,
        job,
        preferences: preferences.clone(),
        workbench,
    };
    let tuning = experiment.run(knob)?;
    let ours = measure_ours(&contest, ours, &tuning, preferences, workbench)?;

    let report = TuningReport {
        tuning: &tuning,
        course: &contest.course,
        ours: &ours,
        is_our_program: options.tunes_ours(),
        job,
    };
    let default_file = Path::new("store/tune").join(chart::file_name(&task.suite));
    let file = options.svg.as_deref().unwrap_or(&default_file);
    let written = report.to_svg().map_or(Ok(false), |svg| {
        write_chart(file, &svg, tuning.is_interrupted)
    });
    // The results must not be lost if the chart cannot be written.
    let chart = matches!(written, Ok(true)).then_some(file);
    print(&if options.json {
        format!("{:#}", report.to_json(chart))
    } else {
        report.to_text(chart)
    });
    written?;
    Ok(match tuning.answer() {
        Answer::AlreadyMeets(_) | Answer::Change(_) | Answer::NoLimits => 0,
        Answer::NoneMeets(_) | Answer::Fails(_) => 1,
        Answer::Interrupted => EXIT_CRASH,
    })
}

/// Writes the chart, and returns whether it did. A partial chart does not replace an earlier one.
fn write_chart(file: &Path, svg: &str, is_partial: bool) -> Result<bool> {
    if is_partial
        && file
            .metadata()
            .is_ok_and(|earlier| earlier.is_file() && earlier.len() > 0)
    {
        eprint_line(format_args!(
            "note: {} still has the chart of an earlier search",
            file.display()
        ));
        return Ok(false);
    }
    write_file(file, svg)?;
    Ok(true)
}

/// Returns the suites that run the test.
fn select_test(options: &TuneOptions) -> Result<Vec<Suite>> {
    let mut tests = options.contest.select(options.challenge.as_deref())?;
    if tests.len() > 1 {
        let names = Vec::from_iter(tests.iter().map(|suites| &*suites[0].name));
        bail!("a search has one test: name one of {}", names.join(", "));
    }
    Ok(tests.remove(0))
}

/// Returns the test of the unchanged program, and what to vary. `written` is the suite as its file has it.
fn plan_search(
    options: &TuneOptions,
    contest: &Contest<'_>,
    written: &Suite,
) -> Result<(Task, Knob)> {
    let suites = &contest.course.suites;
    let name = options.challenge.as_deref().unwrap_or_default();
    let target = suites
        .iter()
        .find(|suite| suite.has_name(name))
        .unwrap_or(&suites[0]);
    let (program, args) = match (&options.bin, contest.program_in_file(written)) {
        (Some(program), _) => (program.clone(), options.args.clone()),
        (None, Some(program)) => (program, [&written.args[..], &options.args].concat()),
        (None, None) => (contest.our_program()?, options.args.clone()),
    };
    let knob = match (&options.parameter, contest.our_max_latency_ms()) {
        (Some(parameter), _) => Knob::Parameter(parameter.clone()),
        (None, Some(default_ms)) if options.tunes_ours() && args.is_empty() => {
            Knob::MaxLatency(default_ms)
        }
        (None, _) => Knob::Timers,
    };
    match knob {
        Knob::Parameter(_) => ensure!(
            !program.to_string_lossy().contains('='),
            "--parameter starts the program with `env`, which would take {} for a variable: expected a path without =",
            program.display()
        ),
        Knob::Timers => ensure!(
            options.contest.bench != Some(Harness::Maelstrom),
            "Maelstrom cannot scale a program's timers: leave out --bench, or vary a setting of your own with --parameter"
        ),
        Knob::MaxLatency(_) => {}
    }
    Ok((contest.task(target, &program, &args)?, knob))
}

/// Returns our programs in the test, after running them if no shipped results fit. They are not worth running if the
/// search has measured nothing, or was interrupted.
fn measure_ours(
    contest: &Contest<'_>,
    ours: Ours,
    tuning: &Tuning,
    preferences: RunPreferences,
    workbench: &Workbench,
) -> Result<Vec<Entry>> {
    let Some(trial) = tuning
        .measured_trials()
        .max_by_key(|trial| trial.result.runs.len())
    else {
        return Ok(Vec::new());
    };
    let tasks = ours.tasks();
    let mut results = Vec::new();
    if !tasks.is_empty() && !tuning.is_interrupted {
        eprint_line("Measuring our solutions in the same test.");
        results = HarnessChoice::choose(&tasks, preferences, workbench)?.run()?;
    }
    Ok(contest.our_entries(ours, Some(&trial.result), &mut results.into_iter()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partial_chart_does_not_replace_an_earlier_one() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("chart.svg");
        for (svg, is_partial, expected) in [
            ("first", true, "first"),
            ("second", false, "second"),
            ("third", true, "second"),
        ] {
            let is_written = write_chart(&file, svg, is_partial).unwrap();
            assert_eq!(is_written, svg == expected);
            assert_eq!(std::fs::read_to_string(&file).unwrap(), expected);
        }
    }
}
