//! Checks that the lesson's shell command prints the output that the lesson shows.

use std::process::Command;

const LESSON: &str = include_str!("../../README.md");

/// Returns the lesson's pipeline without its last command, and the JSON blocks that follow it.
fn pipeline_and_outputs() -> (&'static str, Vec<&'static str>) {
    let start = LESSON.find("printf ").expect("the lesson has a pipeline");
    let (pipeline, rest) = LESSON[start..].split_once(" | ").unwrap();
    let blocks = rest.split("```json\n").skip(1);
    let outputs = blocks.map(|block| block.split_once("```").unwrap().0);
    (pipeline, outputs.collect())
}

fn run(pipeline: &str, arguments: &str) -> String {
    let output = Command::new("sh")
        .args(["-c", &format!("{pipeline} | \"$0\" {arguments}")])
        .arg(env!("CARGO_BIN_EXE_echo"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn unknown_request_gets_the_replies_that_the_lesson_shows() {
    let (pipeline, outputs) = pipeline_and_outputs();
    assert_eq!(run(pipeline, "--strategy by-hand"), outputs[0]);
    let with_runtime = run(pipeline, "");
    assert!(with_runtime.ends_with(outputs[1]), "{with_runtime}");
}
