//! Tests the command-line options.

use std::process::Command;

use eddy_harness::tools::time_limit;

/// `--policy` is an alias of `--strategy`, and `--round-ms` is an alias of `--round`.
#[test]
fn option_aliases_are_accepted() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_g-set"));
    command.args(["--policy", "rounds", "--round-ms", "50"]);
    // The node exits immediately because stdin is empty.
    let output = time_limit::output(&mut command).expect("the binary starts");
    assert!(output.status.success(), "{output:?}");
}
