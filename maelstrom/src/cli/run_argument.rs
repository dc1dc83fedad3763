//! Resolves a command-line argument that refers to a stored run. The argument is a path, or the name of a test such as
//! `3d`, which means the latest run of that test.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::usage_error;
use crate::report::{RunDirectory, RunState, find_runs};
use crate::results::INTERRUPTED_REASON;
use crate::spec::{SuiteTag, own_program_name};
use crate::suite::Suite;

/// The store in which a command without `--store` looks up names.
pub(super) const DEFAULT_STORE: &str = "store";

/// Returns the path that `argument` refers to.
///
/// # Errors
///
/// Returns a usage error if `argument` is a name, and `store` has no run of such a test.
pub(super) fn resolve(argument: &Path, store: &Path) -> Result<PathBuf> {
    let Some(name) = as_test_name(argument) else {
        return Ok(argument.to_owned());
    };
    runs_of_test(name, store)
        .next()
        .ok_or_else(|| no_run_error(name, store))
}

/// Returns `argument` as the name of a test, or `None` if it is a path. A path that exists is never a name.
pub(super) fn as_test_name(argument: &Path) -> Option<&str> {
    argument
        .to_str()
        .filter(|name| !name.contains('/') && !argument.exists())
}

/// Returns the runs of a test that have ended, newest first.
fn runs_of_test(name: &str, store: &Path) -> impl Iterator<Item = PathBuf> {
    let unfinished = [
        RunState::Running,
        RunState::Aborted(INTERRUPTED_REASON.to_owned()),
    ];
    find_runs(store).into_iter().filter(move |run| {
        suites_of(run).any(|suite| suite.has_name(name))
            && !unfinished.contains(&RunDirectory::open(run).state())
    })
}

/// Returns the suites that a stored run belongs to.
pub(super) fn suites_of(run: &Path) -> impl Iterator<Item = Suite> + use<> {
    let directory = RunDirectory::open(run);
    let record = directory.record().ok().flatten();
    SuiteTag::of_run(&directory, record.as_ref())
        .into_iter()
        .map(|tag| tag.suite)
}

/// Returns the error for a name without a run. It lists the names that would work.
pub(super) fn no_run_error(name: &str, store: &Path) -> anyhow::Error {
    let stored_names: BTreeSet<String> = find_runs(store)
        .iter()
        .flat_map(|run| suites_of(run))
        .map(|suite| suite.short_name().to_owned())
        .collect();
    let store = store.display();
    let problem = match Suite::named(name) {
        _ if stored_names.contains(name) => format!("no run of {name} has finished"),
        Ok(suites) if suites.iter().any(|suite| suite.has_name(name)) => {
            format!("{store} has no run of {name}")
        }
        Ok(_) => format!("{name} is a group of tests, not one test"),
        Err(_) => format!("{name} is not a directory, a file or the name of a test in {store}"),
    };
    let names = if stored_names.is_empty() {
        String::new()
    } else {
        let names = Vec::from_iter(stored_names).join(", ");
        format!(" The tests with stored runs are: {names}.")
    };
    let eddy = own_program_name();
    usage_error(format_args!(
        "{problem}.{names} `{eddy} list` shows all runs"
    ))
}
