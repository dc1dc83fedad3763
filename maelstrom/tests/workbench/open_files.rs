//! Tests commands under a low hard limit on open files.

use std::process::Command;

use crate::processes::{Eddy, ProcessOutput, split_arguments};

/// Runs four seeds of an echo test with 12 nodes. One run needs between 60 and 120 open files.
fn run_with_file_limit(limit: u32, harness: &str) -> ProcessOutput {
    let eddy = Eddy::new();
    let arguments = format!(
        "test 1 {harness} --bin NODE --node-count 12 --seeds 4 --time-limit 2 --init-timeout 100"
    );
    let output = Command::new("sh")
        .args(["-c", &format!("ulimit -n {limit} && exec \"$@\""), "sh"])
        .arg(env!("CARGO_BIN_EXE_eddy"))
        .args(split_arguments(&arguments))
        .env_remove("EDDY_SHARD")
        .current_dir(eddy.path(""))
        .output()
        .unwrap();
    ProcessOutput::from(output)
}

#[test]
fn runs_that_fit_only_alone_take_turns() {
    for harness in ["--bench eddy", "SIMULATE_IF_POSSIBLE"] {
        run_with_file_limit(128, harness).expect(0, &["4 runs"]);
    }
}

#[test]
fn run_that_cannot_fit_names_the_limit() {
    for harness in ["--bench eddy", "SIMULATE_IF_POSSIBLE"] {
        let mut output = run_with_file_limit(48, harness);
        output.text = output.text.replace('\n', " ");
        output.expect(
            255,
            &["a run of 12 nodes does not fit in the limit of 48 open files"],
        );
    }
}
