//! Locates the node programs of suites, and adapts the built-in suites to other programs.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::{GoalPolicy, Suite};

/// The node options that select a lesson step. A lesson improves its solution in steps, and each solution that ships
/// with Eddy contains the code for every step.
const STEP_OPTIONS: [&str; 2] = ["--strategy", "--policy"];

/// The node arguments that select the bundled one-file solution.
pub const ONE_FILE_ARGS: [&str; 2] = ["--strategy", "simple"];

/// Returns whether a node argument is an option that selects a lesson step.
pub fn selects_step(word: &str) -> bool {
    let name = word.split_once('=').map_or(word, |(name, _)| name);
    STEP_OPTIONS.contains(&name)
}

impl Suite {
    /// Adapts built-in suites to the user's `--bin`, `--bin-dir` and node arguments. The arguments and goals of these
    /// suites apply only to our final solution.
    pub fn adapt(
        mut suites: Vec<Suite>,
        bin: Option<&Path>,
        bin_dir: Option<&Path>,
        node_args: &[String],
    ) -> Vec<Suite> {
        let is_other_program = bin.is_some() || node_args.iter().any(|word| selects_step(word));
        let is_bundled = bin.is_none() && bin_dir.is_none();
        if is_other_program {
            suites = Suite::filter_for_other_program(suites);
        }
        for suite in &mut suites {
            if is_other_program {
                suite.args.clear();
            }
            suite.goal_policy = if bin.is_none() && node_args.is_empty() {
                GoalPolicy::EnforcedInSimulation
            } else {
                GoalPolicy::Waived
            };
            suite.is_final_or_simple_solution =
                is_bundled && (node_args.is_empty() || node_args == ONE_FILE_ARGS);
        }
        suites
    }
}

/// Returns the directory of this executable. In both release archives and local builds, this directory also contains
/// the bundled solutions.
pub fn directory_of_eddy() -> Result<PathBuf> {
    // Resolve symlinks, because the `eddy` on the PATH may be a symlink into the unpacked archive.
    let mut path = std::env::current_exe()
        .and_then(std::fs::canonicalize)
        .context("the path of eddy itself")?;
    path.pop();
    Ok(path)
}
