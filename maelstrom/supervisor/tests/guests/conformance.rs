//! Tests that small C programs print the same output in simulation as they do when they run natively on Linux. Each
//! test is skipped if the machine does not allow ptrace.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use crate::{TempDir, can_trace, compile, guest_output_with_mount, syscall_test_program};

/// A user ID that is unlikely to be in use.
const OTHER_USER: u32 = 54_321;

static PROGRAMS: LazyLock<[PathBuf; 3]> = LazyLock::new(|| {
    ["files.c", "processes.c", "waiting.c"].map(|name| compile(&["cc", "-pthread"], name))
});

fn native_output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}\n{stdout}\n{stderr}");
    stdout
}

/// Asserts that each test case in `program` prints the same output natively and in simulation. When the program is run
/// without arguments, it prints the names of its test cases.
fn assert_conforms(program: &Path) {
    let cases = native_output(&mut Command::new(program));
    assert_ne!(cases, "");
    for case in cases.lines() {
        let expected = native_output(Command::new(program).arg(case).arg(&TempDir::new().0));
        assert_ne!(expected, "", "{case}");
        for seed in 0..3 {
            let mut command = Command::new(program);
            command.args([case, "/mounted"]);
            let actual = guest_output_with_mount(command, &TempDir::new(), seed);
            assert!(
                actual == expected,
                "{case}, seed {seed}\non Linux:\n{expected}\nsimulated:\n{actual}"
            );
        }
    }
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn files_pipes_and_sockets_conform() {
    if !can_trace() {
        return;
    }
    assert_conforms(&PROGRAMS[0]);
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn processes_and_signals_conform() {
    if !can_trace() {
        return;
    }
    assert_conforms(&PROGRAMS[1]);
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn waits_and_timers_conform() {
    if !can_trace() {
        return;
    }
    assert_conforms(&PROGRAMS[2]);
}

/// Root is exempt from permission checks and resource limits. This exemption affects five tests: the three tests above,
/// and the two pipe tests in module `isolation`. If the current user is root, this test reruns those five as an
/// unprivileged user.
#[test]
#[ignore = "needs root, a C compiler and ptrace"]
fn tests_pass_without_privileges() {
    if !can_trace() {
        return;
    }
    if !rustix::process::geteuid().is_root() {
        return crate::report_skip("only root can become another user");
    }
    // Copy the test binary and the C programs to a world-readable directory, because the unprivileged user may have no
    // access to the build directory.
    let directory = TempDir::new();
    fs::set_permissions(&directory.0, fs::Permissions::from_mode(0o755)).unwrap();
    let test_binary = directory.0.join("tests");
    // Use `cp`, because `fs::copy` would open `test_binary` for writing in this process. If another test forked at that
    // moment, its child would inherit the open file. Executing `test_binary` would then fail with `ETXTBSY`.
    let mut copy = Command::new("cp");
    native_output(copy.arg(std::env::current_exe().unwrap()).arg(&test_binary));
    let mut copy = Command::new("cp");
    native_output(
        copy.args(&*PROGRAMS)
            .arg(syscall_test_program())
            .arg(&directory.0),
    );

    let report = native_output(
        Command::new(test_binary)
            .args(["--include-ignored", "_conform", "isolation::pipes"])
            .env("EDDY_GUESTS", &directory.0)
            .env_remove("TMPDIR")
            .current_dir(&directory.0)
            .uid(OTHER_USER)
            .gid(OTHER_USER),
    );
    assert!(report.contains("5 passed"), "{report}");
}
