//! Tests the *supervisor*, which runs real programs deterministically by tracing their system calls. A supervised
//! program is called a *guest*.

#![cfg(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]

mod calls;
mod conformance;
mod control;
mod dates;
mod go;
mod isolation;
mod preemption;
mod runtimes;

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use eddy_supervisor::{Error, Guest, Supervisor};

/// Reports that the current test is skipped. The report goes to stderr, and to a file from which `make ci` prints a
/// summary.
///
/// This is a copy of `eddy_bench::tools::skip`. Calling the original would require `eddy_bench`, which depends on this crate
/// and takes far longer to compile.
fn report_skip(reason: &str) {
    let report = format!("{}: {reason}\n", std::thread::current().name().unwrap());
    // Write directly to stderr, because `cargo test` would capture the output of `eprint!`.
    let _ = write!(std::io::stderr(), "skipped {report}");
    if let Some(path) = std::env::var_os("GLOMERS_SKIPS_FILE") {
        let mut file = File::options()
            .create(true)
            .append(true)
            .open(path)
            .unwrap();
        file.write_all(report.as_bytes()).unwrap();
    }
}

/// Returns whether this machine lets the supervisor trace programs. Containers often forbid tracing. If the result is
/// false, the current test is reported as skipped.
fn can_trace() -> bool {
    if let Err(error @ Error::Unavailable(_)) = eddy_supervisor::probe() {
        report_skip(&error.to_string());
        return false;
    }
    true
}

/// Returns whether `tool` is installed. If it is not, the current test is reported as skipped.
fn is_installed(tool: &str) -> bool {
    let is_installed = Command::new(tool).arg("--help").output().is_ok();
    if !is_installed {
        report_skip(&format!("{tool} is not installed"));
    }
    is_installed
}

fn source_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/guests/programs")
        .join(name)
}

/// Compiles a test program, and returns the path of the executable. `compiler` holds the compiler's command and
/// arguments. The compiler must accept `-o`.
///
/// On a machine without compilers, set `EDDY_GUESTS` to a directory of prebuilt programs. Each program is named after
/// its source file, with a hyphen in place of the dot. For example, `calls.c` becomes `calls-c`.
fn compile(compiler: &[&str], name: &str) -> PathBuf {
    let file_name = name.replace('.', "-");
    if let Some(directory) = std::env::var_os("EDDY_GUESTS") {
        return Path::new(&directory).join(file_name);
    }
    // A concurrent test run may be executing an earlier build of this program, so compile to a temporary file and then
    // rename that file atomically.
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(file_name);
    let temporary_path = program.with_extension(std::process::id().to_string());
    let output = Command::new(compiler[0])
        .args(&compiler[1..])
        .arg("-o")
        .args([&temporary_path, &source_path(name)])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    std::fs::rename(temporary_path, &program).unwrap();
    program
}

/// A temporary directory, which is removed on drop.
struct TempDir(PathBuf);

impl TempDir {
    fn new() -> TempDir {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        // The path of a Unix socket must be short, so use `/tmp` instead of the build directory.
        let path = PathBuf::from(format!("/tmp/guests-{}-{number}", std::process::id()));
        std::fs::create_dir(&path).unwrap();
        TempDir(path.canonicalize().unwrap())
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        std::fs::remove_dir_all(&self.0).unwrap();
    }
}

/// Returns the path of the executable for `calls.c`, which is compiled on first use.
fn syscall_test_program() -> &'static Path {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| compile(&["cc", "-pthread"], "calls.c"));
    &PROGRAM
}

/// Returns a command that runs one of the test cases that `calls.c` defines.
fn case_command(name: &str) -> Command {
    let mut command = Command::new(syscall_test_program());
    command.arg(name);
    command
}

fn shell(script: &str) -> Command {
    let mut command = Command::new("sh");
    // The locale determines the decimal separator and the order of file names.
    command.args(["-c", script]).env("LC_ALL", "C");
    command
}

/// Returns a supervisor whose CPU time limits are high enough even for an emulated processor.
fn new_supervisor() -> Supervisor {
    Supervisor::with_max_computation(Duration::from_mins(1)).unwrap()
}

fn start_guest(command: Command, seed: u64) -> Guest {
    new_supervisor()
        .start(command, seed, Duration::ZERO)
        .unwrap()
}

/// Runs a guest until it exits, or until it has nothing to do but wait for input. Returns its standard output.
fn run_until_idle(guest: &mut Guest) -> Result<String, Error> {
    while let Some(now) = guest.next_wake() {
        guest.run(now)?;
    }
    Ok(String::from_utf8(guest.take_stdout()).unwrap())
}

/// Runs a command under the supervisor, asserts that it succeeds, and returns its standard output.
fn guest_output(command: Command, seed: u64) -> String {
    stdout_on_success(start_guest(command, seed))
}

/// Runs a command with `directory` mounted at `/mounted`, and returns its standard output.
fn guest_output_with_mount(command: Command, directory: &TempDir, seed: u64) -> String {
    let supervisor = new_supervisor();
    supervisor
        .mount(&directory.0, Path::new("/mounted"))
        .unwrap();
    supervisor.divert_temporary_files(&directory.0);
    stdout_on_success(supervisor.start(command, seed, Duration::ZERO).unwrap())
}

fn stdout_on_success(mut guest: Guest) -> String {
    let stdout = run_until_idle(&mut guest).unwrap();
    let status = guest.exit_status();
    assert!(
        status.is_some_and(|status| status.success()),
        "{status:?}\n{stdout}\n{}",
        String::from_utf8_lossy(&guest.take_stderr())
    );
    stdout
}
