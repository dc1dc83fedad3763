//! Tests of the binary's command-line options.

use std::process::{Command, Output};

use eddy_harness::tools::time_limit;
use glomers::{Context, TestNode};
use kafka::{Settings, Strategy};

fn run_kafka(args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafka"));
    time_limit::output(command.args(args)).expect("the binary starts")
}

#[test]
fn valid_options_are_accepted() {
    // The node exits immediately because stdin is empty.
    for args in [
        &[][..],
        &["--replicas", "1", "--budget-ms=4"],
        &["--min-in-sync", "2"],
    ] {
        let output = run_kafka(args);
        assert!(output.status.success(), "{args:?}: {output:?}");
    }
}

#[test]
fn invalid_option_is_reported_with_exit_code_2() {
    for args in [
        // The name of this option is misspelled.
        &["--replica", "1"][..],
        &["--replicas", "0"],
        &["--replicas", "-1"],
        &["--replicas"],
        &["--min-in-sync", "0"],
        &["--budget-ms", "x"],
        // The maximum is 500.
        &["--budget-ms", "501"],
    ] {
        let output = run_kafka(args);
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {error}");
        assert!(error.contains(args[0]), "{args:?}: {error}");
    }
}

#[test]
fn option_of_another_strategy_gets_a_warning() {
    let output = run_kafka(&["--strategy", "simple", "--replicas", "3"]);
    assert!(output.status.success(), "{output:?}");
    let warning = "warning: --replicas has no effect with --strategy simple\n";
    assert!(output.stderr.starts_with(warning.as_bytes()), "{output:?}");
}

#[test]
fn minimum_above_the_number_of_replicas_fails_at_init() {
    let settings = Settings {
        min_in_sync: Some(3),
        ..Settings::default()
    };
    let make_node = move |cx: &Context| Strategy::Hardened.node(cx, settings);
    let error = TestNode::in_cluster("n0", &["n0", "n1"], make_node)
        .err()
        .map(|error| error.text);
    let expected =
        "--min-in-sync is 3, but must be between 1 and the number of replicas, which is 2";
    assert_eq!(error.as_deref(), Some(expected));
}
