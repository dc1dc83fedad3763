//! Finds or builds the node programs that `make bench` does not build in advance. These are the programs in `nodes/`
//! and old versions of the solutions.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::{executable_directory, run_command};

/// Returns the path of a file in `nodes/`.
pub(crate) fn source_path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("nodes")
        .join(file)
}

/// Builds a Go file or package in `nodes/`, and returns the path of the program.
pub(crate) fn build_go(file: &str) -> Result<PathBuf> {
    let node = executable_directory()?
        .join("go")
        .join(file)
        .with_extension("");
    run_command(
        Command::new("go")
            .args(["build", "-buildvcs=false", "-o"])
            .args([&node, &Path::new(".").join(file)])
            .current_dir(source_path("")),
    )
    .context("this benchmark needs Go")?;
    Ok(node)
}

/// Returns the path of the Python interpreter's binary. The `python3` on the `PATH` may be only a wrapper script, which
/// can take longer to start than a simulated test takes to run.
pub(crate) fn find_python() -> Result<PathBuf> {
    let path = run_command(
        Command::new("python3").args(["-c", "import sys; print(sys.executable, end='')"]),
    )
    .context("this benchmark needs Python")?;
    Ok(String::from_utf8(path)?.into())
}

/// Builds `solution` as it was at `commit`, and returns the path of the program. Returns `None` if Git is not installed
/// or the commit is unavailable, for example in a source archive or a shallow clone.
pub(crate) fn build_at_commit(solution: &str, commit: &str) -> Result<Option<PathBuf>> {
    let git = || {
        let mut git = Command::new("git");
        git.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
        git
    };
    if run_command(git().args(["cat-file", "-e", &format!("{commit}^{{commit}}")])).is_err() {
        return Ok(None);
    }
    let directory = executable_directory()?.with_file_name(commit);
    fs::create_dir_all(&directory).with_context(|| format!("creating {}", directory.display()))?;
    // Extract the sources from a Git archive. The files get the commit's timestamp every time, so Cargo does not
    // rebuild them on later runs.
    let archive = directory.join("sources.tar");
    run_command(git().args(["archive", commit, "--output"]).arg(&archive))?;
    run_command(
        Command::new("tar")
            .arg("-xf")
            .arg(&archive)
            .current_dir(&directory),
    )?;
    run_command(
        Command::new("cargo")
            .args(["build", "--release", "--locked", "--target-dir", "target"])
            .args(["-p", solution])
            .current_dir(&directory),
    )?;
    Ok(Some(directory.join("target/release").join(solution)))
}
