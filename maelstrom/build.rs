//! Determines what `eddy --version` prints after the version.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let mut suffix = String::new();
    // In a debug build, the hash would force a rebuild after every commit.
    if env::var("PROFILE").as_deref() == Ok("release") {
        suffix.extend(commit_suffix());
        // `scripts/quick-cargo` looks for these words.
        if env::var("OPT_LEVEL").as_deref() == Ok("0") {
            suffix += ", a quick build without optimization";
        }
    }
    println!("cargo::rustc-env=EDDY_BUILD={suffix}");
}

/// Returns the short commit hash, formatted as ` (HASH)`. Returns `None` outside a Git checkout.
fn commit_suffix() -> Option<String> {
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
