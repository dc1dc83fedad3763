//! Resolves the arguments of `eddy compare`. Beside the paths and tests that every command takes,
//! an argument may be a workload, any name that a comparison prints for a build, or one of our programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use eddy_harness::run::store::RunDirectory;
use eddy_harness::tools::stderr::eprint_line;

use crate::cli::{run_argument, usage_error};
use crate::report::{BuildComparison, NamedRun, find_run_by_name, is_solution_name, similar_runs};
use crate::spec::own_program_name;
use crate::stored::{
    Subject, find_runs, is_run, read_saved_results, real_path, runs_within, saved_results, store_of,
};

/// Compares the two latest builds in the test of the newest run.
pub(super) fn newest_builds(store: &Path) -> Result<BuildComparison> {
    builds_of_newest(&find_runs(store)).ok_or_else(|| no_finished_run_error(store))
}

/// Compares the two latest builds in a test, or in the newest test of a directory or a workload.
pub(super) fn latest_builds(argument: &Path, store: &Path) -> Result<BuildComparison> {
    let runs = runs_within(argument);
    if !runs.is_empty() {
        return builds_of_newest(&runs).ok_or_else(|| no_finished_run_error(argument));
    }
    if !is_run(argument)
        && let Some(name) = argument.to_str()
        && let Some(builds) = builds_with_name(name, store)
    {
        return Ok(builds);
    }
    // If the argument names no run at all, report that instead.
    resolve(argument, store)?;
    Err(usage_error(format_args!(
        "expected at least one more run to compare with {}; `{} list` shows all runs",
        argument.display(),
        own_program_name()
    )))
}

/// Compares the two latest builds in a test, or else in the newest test of a workload or a group.
fn builds_with_name(name: &str, store: &Path) -> Option<BuildComparison> {
    BuildComparison::of_latest_builds(store, &Subject::Test(name.to_owned()))
        .or_else(|| builds_of_newest(&run_argument::runs_of_group(name, store)))
}

/// Returns `argument` as the name of one of our programs. A run or a build of that name takes precedence, unless
/// a test among `all_arguments` is of another workload.
pub(super) fn as_solution_name<'a>(
    argument: &'a Path,
    all_arguments: &[&PathBuf],
    store: &Path,
) -> Option<&'a str> {
    let is_of_other_workload = |run: PathBuf| {
        all_arguments
            .iter()
            .filter_map(|other| run_argument::as_test_name(other))
            .filter_map(|test| run_argument::runs_of_test(test, store).next())
            .any(|other| workload_of(&other) != workload_of(&run))
    };
    argument.to_str().filter(|name| {
        !name.contains('/')
            && !is_run(argument)
            && runs_within(argument).is_empty()
            && is_solution_name(name)
            && run_with_name(name, store).is_none_or(is_of_other_workload)
    })
}

/// Returns one run for each argument.
pub(super) fn named_runs(arguments: &[PathBuf], store: &Path) -> Result<Vec<NamedRun>> {
    let mut runs = Vec::new();
    let mut first_names = BTreeMap::new();
    for argument in arguments {
        let run = resolve(argument, store)?;
        first_names
            .entry(real_path(&run.path))
            .and_modify(|earlier: &mut &PathBuf| {
                eprint_line(format_args!(
                    "note: {} and {} are the same run",
                    earlier.display(),
                    argument.display()
                ));
            })
            .or_insert(argument);
        runs.push(run);
    }
    Ok(runs)
}

/// Returns the runs on one side of `--vs`. If the runs in a directory record no version, the
/// directory stands for all that are like its latest run.
pub(super) fn side(arguments: &[PathBuf], store: &Path) -> Result<Vec<NamedRun>> {
    let mut side = Vec::new();
    for argument in arguments {
        let runs = runs_within(argument);
        let latest = run_argument::latest_run(&runs);
        let similar = latest.map_or_default(|run| similar_runs(run));
        if similar.is_empty() {
            side.push(resolve(argument, store)?);
        } else if similar.len() < runs.len() {
            eprint_line(format_args!(
                "note: {} has {} runs, so this is about the {} with the command of the latest",
                argument.display(),
                runs.len(),
                similar.len()
            ));
        }
        side.extend(similar.into_iter().map(|path| NamedRun {
            name: argument.clone(),
            path,
        }));
    }
    Ok(side)
}

/// Returns the run that an argument refers to. A path with runs takes precedence over a name. Any
/// other file does not, because a program is often named after its workload.
fn resolve(argument: &Path, store: &Path) -> Result<NamedRun> {
    let path = if is_run(argument) || saved_results(argument).is_some() {
        Some(argument.to_owned())
    } else {
        run_argument::latest_run_within(argument, " and its build")
            .or_else(|| run_with_name(argument.to_str()?, store))
    };
    if let Some(path) = path {
        return Ok(NamedRun {
            name: argument.to_owned(),
            path,
        });
    }
    if let Some(name) = run_argument::as_test_name(argument) {
        return Err(run_argument::no_run_error(name, store));
    }
    let problem = if argument.is_dir() {
        "has no run".to_owned()
    } else if let Some(Err(error)) = argument.is_file().then(|| read_saved_results(argument)) {
        format!("is not a file of results ({error:#})")
    } else {
        "is not a directory or a file of results".to_owned()
    };
    Err(usage_error(format_args!(
        "{} {problem}: expected the directory of a run, such as store/latest, a store, or a copy of results.edn",
        argument.display()
    )))
}

fn run_with_name(name: &str, store: &Path) -> Option<PathBuf> {
    run_argument::runs_of_test(name, store)
        .next()
        .or_else(|| find_run_by_name(store, name))
        .or_else(|| run_argument::latest_run(&run_argument::runs_of_group(name, store)).cloned())
        .or_else(|| newest_builds(store).ok()?.run_of_build(name))
        .or_else(|| stores_nearby().find_map(|store| find_run_by_name(&store, name)))
}

/// Returns the directories that may be stores beside the default one, such as `old` and `old/store`.
fn stores_nearby() -> impl Iterator<Item = PathBuf> {
    let mut directories: Vec<PathBuf> = fs::read_dir(".")
        .into_iter()
        .flatten()
        .filter_map(Result::ok)
        .map(|entry| PathBuf::from(entry.file_name()))
        .filter(|path| path.is_dir())
        .collect();
    directories.sort();
    directories
        .into_iter()
        .flat_map(|directory| [directory.join("store"), directory])
}

/// Compares the two latest builds in the test of the first of `runs` whose test has finished.
fn builds_of_newest(runs: &[PathBuf]) -> Option<BuildComparison> {
    let mut tried = BTreeSet::new();
    runs.iter()
        .filter_map(|run| Some((store_of(run), subject_of(run)?)))
        .filter(|candidate| tried.insert(candidate.clone()))
        .find_map(|(store, subject)| BuildComparison::of_latest_builds(store, &subject))
}

/// Returns the test of a stored run, or else its workload.
fn subject_of(run: &Path) -> Option<Subject> {
    Some(match run_argument::suites_of(run).next() {
        Some(suite) => Subject::Test(suite.name),
        None => Subject::Workload(workload_of(run)?),
    })
}

fn workload_of(run: &Path) -> Option<String> {
    Some(RunDirectory::open(run).record().ok()??.workload)
}

fn no_finished_run_error(directory: &Path) -> anyhow::Error {
    usage_error(format_args!(
        "there are no runs in {} that have finished: run a test, or name two runs to compare",
        directory.display()
    ))
}
