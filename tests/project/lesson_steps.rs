//! Checks that a reader can get from each step of a lesson to the next with the code that the lesson shows.

use std::fs;
use std::path::Path;

/// The lessons whose steps are complete programs, each with the programs of its numbered steps.
const LESSONS: [(&str, &[&str]); 3] = [
    (
        "broadcast",
        &["flood", "retry", "gossip", "star", "batches"],
    ),
    (
        "g-counter",
        &[
            "one_key",
            "compare_and_set",
            "change_first",
            "own_key",
            "memory",
        ],
    ),
    (
        "kafka",
        &["memory", "read_write", "compare_and_set", "leader"],
    ),
];

fn read(challenge: &str, file: &str) -> String {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    fs::read_to_string(directory.join(challenge).join(file)).unwrap()
}

/// Returns the Rust code in the section of a lesson's step. The first step has the number 1.
pub fn code_of_step(challenge: &str, number: usize) -> String {
    let lesson = read(challenge, "README.md");
    let section = lesson
        .split("\n## ")
        .find(|section| section.starts_with(&format!("{number}. ")))
        .unwrap_or_else(|| panic!("{challenge} has no step {number}"));
    let blocks = section.split("```rust").skip(1).map(|block| {
        let (_info, rest) = block.split_once('\n').unwrap();
        rest.split_once("```").unwrap().0
    });
    blocks.collect()
}

fn unindented<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    lines.map(str::trim).collect::<Vec<_>>().join("\n")
}

/// Splits a program at its blank lines. Omits the module's doc comment, and the lines that enclose methods.
fn items(program: &str) -> impl Iterator<Item = String> {
    let is_part_of_item =
        |line: &&str| !line.starts_with("//!") && !line.starts_with("impl ") && *line != "}";
    program
        .split("\n\n")
        .map(move |paragraph| unindented(paragraph.lines().filter(is_part_of_item)))
}

#[test]
fn each_step_shows_every_item_that_it_changes() {
    for (challenge, programs) in LESSONS {
        let mut previous = String::new();
        for (number, name) in (1..).zip(programs) {
            let program = read(challenge, &format!("src/programs/step{number}_{name}.rs"));
            let shown = unindented(code_of_step(challenge, number).lines());
            for item in items(&program) {
                assert!(
                    previous.contains(&item) || shown.contains(&item),
                    "step {number} of {challenge} does not show\n{item}"
                );
            }
            previous = unindented(program.lines());
        }
    }
}
