//! Runs real programs under the supervisor.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod calls;
mod control;
mod go;
mod runtimes;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use eddy_supervisor::{Error, Guest, Supervisor};

fn is_installed(tool: &str) -> bool {
    let is_installed = Command::new(tool).arg("--help").output().is_ok();
    if !is_installed {
        eddy_bench::skip::skipped(&format!("{tool} is not installed"));
    }
    is_installed
}

fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/guests/programs")
        .join(name)
}

/// Compiles a program with a command that takes `-o`, and returns the executable.
fn compile(compiler: &[&str], name: &str) -> PathBuf {
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name.replace('.', "-"));
    let output = Command::new(compiler[0])
        .args(&compiler[1..])
        .arg("-o")
        .args([&program, &source(name)])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    program
}

/// Returns the command that runs a case of `calls.c`.
fn case(name: &str) -> Command {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| compile(&["cc", "-pthread"], "calls.c"));
    let mut command = Command::new(&*PROGRAM);
    command.arg(name);
    command
}

fn shell(script: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    command
}

fn start(command: Command, seed: u64) -> Guest {
    let supervisor = Supervisor::new().unwrap();
    supervisor.start(command, seed, Duration::ZERO).unwrap()
}

/// Runs a guest until it ends or waits only for input, and returns its standard output.
fn finish(guest: &mut Guest) -> Result<String, Error> {
    while let Some(now) = guest.next_wake() {
        guest.run(now)?;
    }
    Ok(String::from_utf8(guest.take_stdout()).unwrap())
}

/// Returns the standard output of a command that has to succeed.
fn output(command: Command, seed: u64) -> String {
    let mut guest = start(command, seed);
    let stdout = finish(&mut guest).unwrap();
    let status = guest.exit_status();
    assert!(
        status.is_some_and(|status| status.success()),
        "{status:?}\n{stdout}\n{}",
        String::from_utf8_lossy(&guest.take_stderr())
    );
    stdout
}
