//! Checks the lessons against the compiled simulator, which is the program that readers will run.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::lesson::Script;

/// Fails if a script names a step that the module's catalog lacks. With `runs_scenarios`, it also fails if a scenario
/// does not give its expected verdict. Each mismatch is printed to standard error.
pub fn check(
    repository: &Path,
    module: &Path,
    scripts: &[Script],
    runs_scenarios: bool,
) -> Result<()> {
    let lessons: Vec<_> = scripts.iter().map(Script::about).collect();
    let input = json!({ "lessons": lessons, "runsScenarios": runs_scenarios });
    ensure!(
        module.is_file(),
        "cannot find the module {}",
        module.display()
    );
    let mut node = Command::new("node")
        .arg(repository.join("book/site/claims.mjs"))
        .arg(module)
        .stdin(Stdio::piped())
        .spawn()
        .context("cannot run `node`: building the book needs Node.js 20 or later")?;
    let mut stdin = node.stdin.take().context("`node` has no standard input")?;
    let write_result = stdin.write_all(input.to_string().as_bytes());
    drop(stdin);
    ensure!(
        node.wait()?.success(),
        "the lessons do not match the simulator in {}",
        module.display()
    );
    Ok(write_result?)
}
