//! Follows the lesson of `examples/runtime` as a reader does. Eddy stands in for Maelstrom.

use std::collections::BTreeMap;

use eddy_harness::tools::skip::skipped;
use test_support::markdown::code_blocks;

use crate::compile::Runtime;
use crate::lesson_commands::{assess, can_simulate};
use crate::program::Program;
use crate::suites::suites;

const LESSON: &str = include_str!("../../examples/runtime/README.md");
const LIBRARY: &str = "src/lib.rs";

/// A `maelstrom test` command, with the reader's code at that point of the text.
struct Test {
    suite: String,
    result: String,
    runtime: String,
    node: String,
}

/// The reader's files, by their paths.
#[derive(Default)]
struct Project(BTreeMap<String, Program>);

impl Project {
    /// Pastes each Rust block of a text into the file that its fence names, and returns the text's tests.
    fn follow(&mut self, text: &str) -> Vec<Test> {
        let mut tests = Vec::new();
        for block in code_blocks(text) {
            if let Some(file) = block.info.strip_prefix("rust ") {
                self.file(file).paste(&block.content);
            }
            tests.extend(block.content.lines().filter_map(|line| self.test(line)));
        }
        tests
    }

    fn file(&mut self, path: &str) -> &mut Program {
        self.0.entry(path.to_owned()).or_default()
    }

    fn test(&mut self, line: &str) -> Option<Test> {
        let rest = line.strip_prefix("maelstrom test --bin target/debug/")?;
        let (node, rest) = rest.split_once(' ').unwrap();
        let (options, result) = rest.split_once(" # ").unwrap();
        let suite = suites()
            .into_iter()
            .find(|suite| suite.options == options.trim())
            .unwrap_or_else(|| panic!("no suite has the options of `{line}`"));
        Some(Test {
            suite: suite.name,
            result: result.to_owned(),
            runtime: self.file(LIBRARY).source(),
            node: self.file(&format!("src/bin/{node}.rs")).source(),
        })
    }
}

#[test]
fn following_the_lesson_produces_the_runtime() {
    let mut project = Project::default();
    project.follow(LESSON);
    let runtime = Program::parse(crate::one_file_runtime::SOURCE);
    let message = "the lesson (left) does not lead to src/lib.rs";
    project.file(LIBRARY).assert_eq(&runtime, message);
}

#[test]
fn example_of_futures_and_tasks_compiles() {
    let mut project = Project::default();
    project.follow(LESSON);
    let source = project.file("src/bin/naps.rs").source();
    Runtime::compile("naps", "").compile_node("naps", &source);
}

#[test]
fn each_step_fails_a_challenge_and_then_passes_it() {
    let mut project = Project::default();
    let steps: Vec<Vec<Test>> = LESSON
        .split("\n## ")
        .filter(|section| section.starts_with(|c: char| c.is_ascii_digit()))
        .map(|section| project.follow(section))
        .collect();
    assert!(steps.len() >= 4);
    for tests in steps {
        let results: Vec<&str> = tests.iter().map(|test| test.result.as_str()).collect();
        assert_eq!(results, ["not solved", "solved"]);
        assert_eq!(tests[0].suite, tests[1].suite);
    }
}

#[test]
#[ignore = "compiles and simulates every step"]
fn each_test_of_the_runtime_lesson_gives_the_result_in_its_comment_for_release() {
    if !can_simulate() {
        return skipped("the lessons' commands need ptrace on Linux");
    }
    for (number, test) in Project::default().follow(LESSON).iter().enumerate() {
        let name = format!("runtime-lesson-{number}");
        let program = Runtime::compile(&name, &test.runtime).compile_node(&name, &test.node);
        let line = format!(
            "eddy test {} --bin target/debug/my-node --seeds 1",
            test.suite
        );
        let report = assess(&program, &line);
        assert_eq!(
            report["challenges"][0]["status"], test.result,
            "{name}: {report:#}"
        );
    }
}
