//! Checks that the book's lessons match the simulator, the WebAssembly module that readers run in their browsers.
//!
//! A lesson presents a series of node implementations, called *steps*. Its `lesson.toml` makes two claims: the
//! simulator contains these steps, and each of the lesson's scenarios produces the expected verdict.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::lesson::LessonSpec;

/// Fails if a `lesson.toml` names a step that the simulator lacks. If `should_run_scenarios` is set, also fails if a
/// scenario does not produce its expected verdict. Each mismatch is printed to standard error.
pub(crate) fn check(
    repository: &Path,
    wasm_module: &Path,
    specs: &[LessonSpec],
    should_run_scenarios: bool,
) -> Result<()> {
    let lessons: Vec<_> = specs.iter().map(LessonSpec::page_data).collect();
    let input = json!({ "lessons": lessons, "runsScenarios": should_run_scenarios });
    ensure!(
        wasm_module.is_file(),
        "cannot find the module {}",
        wasm_module.display()
    );
    let mut nodejs_process = Command::new("node")
        .arg(repository.join("book/site/claims.mjs"))
        .arg(wasm_module)
        .stdin(Stdio::piped())
        .spawn()
        .context("cannot run `node`: building the book needs Node.js 20 or later")?;
    let mut stdin = nodejs_process
        .stdin
        .take()
        .context("`node` has no standard input")?;
    let write_result = stdin.write_all(input.to_string().as_bytes());
    drop(stdin);
    ensure!(
        nodejs_process.wait()?.success(),
        "the lessons do not match the simulator in {}",
        wasm_module.display()
    );
    Ok(write_result?)
}
