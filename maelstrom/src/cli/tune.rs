//! `eddy tune`: finds out whether other timers, or another value of a parameter, would meet a
//! challenge's limits.

use std::path::{Path, PathBuf};
use std::slice;

use anyhow::{Result, ensure};
use clap::Args;
use eddy_harness::cluster::host::Command;
use eddy_harness::tools::stderr::eprint_line;

use super::console::print;
use super::harness_options::HarnessOptions;
use super::usage_error;
use crate::Workbench;
use crate::exit::EXIT_CRASH;
use crate::results::{Harness, Reference};
use crate::scheduler::{HarnessChoice, Task};
use crate::suite::Suite;
use crate::table::wrap_text;
use crate::tuning::{Answer, Experiment, Parameter};
use crate::views::json::write_file;
use crate::views::ranking::chart;
use crate::views::tuning::TuningReport;

const EXAMPLES: &str = "\
Examples:
  eddy tune 3d --bin ./node
  eddy tune 3e --bin ./node --parameter FANOUT=2,3,5
  eddy tune 3d --bin ./node --parameter MS=100,200 -- --interval '{MS}'";

const NOTES: &str = "\
Without --parameter, Eddy runs the unchanged program as if all its timers were
shorter or longer. That includes its timeouts.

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
    /// 3d or 3e, or another test of `eddy rank`, which has no limits to search for
    challenge: String,

    /// Your program
    #[arg(long, value_name = "FILE")]
    bin: PathBuf,

    /// Try these values instead of scaling the timers. Sets the environment variable NAME, and
    /// replaces {NAME} in the program's arguments
    #[arg(long, value_name = "NAME=A,B,C")]
    parameter: Option<Parameter>,

    /// Select the harness; `maelstrom` needs --parameter [default: `simulated` if possible, otherwise
    /// `eddy`]
    #[arg(long, value_enum, value_name = "HARNESS")]
    bench: Option<Harness>,

    #[command(flatten)]
    harness: HarnessOptions,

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

pub(super) fn run(options: &TuneOptions, workbench: &Workbench) -> Result<u8> {
    let suites = Reference::ranked_suites(&options.challenge, "tuning").map_err(usage_error)?;
    let target = suites
        .iter()
        .find(|suite| suite.has_name(&options.challenge))
        .unwrap_or(&suites[0]);
    let task = build_task(options, target, workbench).map_err(usage_error)?;
    let preferences = options.harness.run_preferences(options.bench);
    let harness = HarnessChoice::choose(slice::from_ref(&task), preferences.clone(), workbench)?;
    let job = &harness.jobs[0];
    eprint_line(wrap_text(&harness.announcement, ""));
    if job.bench == Harness::Eddy && options.parameter.is_none() {
        eprint_line(wrap_text(REAL_TIME_NOTE, ""));
    }
    let experiment = Experiment {
        task: &task,
        job,
        preferences,
        workbench,
    };
    let tuning = experiment.run(options.parameter.clone())?;

    let report = TuningReport {
        tuning: &tuning,
        suites: &suites,
        job,
    };
    let default_file = Path::new("store/tune").join(chart::file_name(target));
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

/// Returns the test of the unchanged program.
fn build_task(options: &TuneOptions, suite: &Suite, workbench: &Workbench) -> Result<Task> {
    let program = Command::new(&options.bin, Vec::new())?.program;
    if options.parameter.is_some() {
        ensure!(
            !program.to_string_lossy().contains('='),
            "--parameter starts the program with `env`, which would take {} for a variable: expected a path without =",
            program.display()
        );
    } else {
        ensure!(
            options.bench != Some(Harness::Maelstrom),
            "Maelstrom cannot scale a program's timers: leave out --bench, or vary a setting of your own with --parameter"
        );
    }
    let task = Task::new(
        suite.adapt_to_program(&options.args),
        &options.bin,
        workbench,
    )?;
    Ok(options.harness.apply(vec![task], workbench)?.remove(0))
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
