//! Tests the command-line options.

use std::process::Command;

use eddy_harness::tools::time_limit;

#[test]
fn option_aliases_are_accepted() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_txn-rw-register"));
    // `--policy` is an alias of `--strategy`, and `--round` is an alias of `--round-ms`.
    command.args(["--policy", "rounds", "--round", "50"]);
    // `time_limit::output` runs the command with a timeout. The node gets no input, so it exits immediately.
    let output = time_limit::output(&mut command).expect("the binary starts");
    assert!(output.status.success(), "{output:?}");
}
