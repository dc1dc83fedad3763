//! Tests the command-line options.

use std::process::Command;

use eddy_harness::tools::time_limit;

#[test]
fn option_aliases_are_accepted() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_jobs"));
    // `--strategy` is an alias of `--policy`.
    command.args(["--strategy", "round-robin"]);
    // Without input, the node exits at once.
    let output = time_limit::output(&mut command).expect("the binary starts");
    assert!(output.status.success(), "{output:?}");
}
