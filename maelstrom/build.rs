//! Determines the commit hash that `eddy --version` prints.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!(
        "cargo::rustc-env=EDDY_COMMIT={}",
        commit_suffix().unwrap_or_default()
    );
}

/// Returns the short commit hash, formatted as ` (HASH)`. Returns `None` outside a Git checkout. Also returns `None` in
/// debug builds, because embedding the hash would force a rebuild after every commit.
fn commit_suffix() -> Option<String> {
    if std::env::var("PROFILE").as_deref() != Ok("release") {
        return None;
    }
    let commit = run_git(&["rev-parse", "--short=10", "HEAD"])?;
    // Git updates the reflog of HEAD on every commit and checkout, so watch that file to keep the hash current.
    let reflog_path = run_git(&["rev-parse", "--git-path", "logs/HEAD"])?;
    if Path::new(&reflog_path).exists() {
        println!("cargo::rerun-if-changed={reflog_path}");
    }
    Some(format!(" ({commit})"))
}

/// Runs git and returns its output. Returns `None` if git is missing, fails or prints nothing.
fn run_git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let text = text.trim();
    (output.status.success() && !text.is_empty()).then(|| text.to_owned())
}
