//! Runs the shell command from the lesson (`README.md`), and checks that the lesson shows the actual output.

use std::process::Command;

use test_support::markdown::code_blocks;

const LESSON: &str = include_str!("../../README.md");

/// Returns the lesson's `printf` command and the expected outputs. The command is the first stage of the lesson's shell
/// pipeline. The outputs are the JSON blocks that follow the command.
fn printf_command_and_outputs() -> (&'static str, Vec<String>) {
    let start = LESSON.find("printf ").expect("the lesson has a pipeline");
    let (printf_command, _) = LESSON[start..].split_once(" | ").unwrap();
    let outputs = code_blocks(LESSON)
        .filter(|block| block.info == "json" && block.span.start > start)
        .map(|block| block.content)
        .collect();
    (printf_command, outputs)
}

/// Pipes the output of `printf_command` into this crate's `echo` binary, and returns what the binary prints.
fn run_pipeline(printf_command: &str, arguments: &str) -> String {
    let output = Command::new("sh")
        .args(["-c", &format!("{printf_command} | \"$0\" {arguments}")])
        .arg(env!("CARGO_BIN_EXE_echo"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The lesson's command sends `init`, and then a request of an unknown type. The first JSON block shows the output with
/// `--strategy by-hand`. The second block shows the error reply from the other strategies.
#[test]
fn output_for_unknown_request_matches_lesson() {
    let (printf_command, outputs) = printf_command_and_outputs();
    assert_eq!(
        run_pipeline(printf_command, "--strategy by-hand"),
        outputs[0]
    );
    for arguments in ["", "--strategy simple", "--strategy runtime"] {
        let output = run_pipeline(printf_command, arguments);
        assert!(output.ends_with(&outputs[1]), "{output}");
    }
}
