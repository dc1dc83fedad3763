//! Follows each lesson's text as a reader does, and checks that this produces the program of each step.
//!
//! The challenges' own tests compile and run those programs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The part of a program that contains an item.
#[derive(Clone, Copy, PartialEq)]
enum Place {
    Module,
    NodeImpl,
    InherentImpl,
}

impl Place {
    /// Returns where "Following along" puts an item.
    fn of(name: &str, text: &str) -> Place {
        match name {
            "fn handle" | "fn background" | "type Request" | "type Reply" => Place::NodeImpl,
            _ if name == "fn new" || text.contains("&self") => Place::InherentImpl,
            _ => Place::Module,
        }
    }
}

/// The reader's `src/lib.rs`.
#[derive(Default)]
pub struct Program {
    /// The unindented text of each item, by a name such as `fn learn`.
    items: BTreeMap<String, String>,
}

impl Program {
    /// Adds the items of formatted code. Each replaces the item of the same name.
    fn paste(&mut self, code: &str) {
        let indentation = |line: &str| line.len() - line.trim_start().len();
        let mut item: Vec<&str> = Vec::new();
        for line in code.lines() {
            let is_between_items =
                matches!(line, "" | "}") || line.starts_with("//!") || line.starts_with("impl ");
            if item.is_empty() && is_between_items {
                continue;
            }
            item.push(line);
            if indentation(line) == indentation(item[0]) && line.ends_with(['}', ';']) {
                let lines: Vec<&str> = item.drain(..).map(str::trim).collect();
                self.items.insert(name_of(&lines), lines.join("\n"));
            }
        }
        assert!(item.is_empty(), "an item is incomplete: {item:#?}");
    }

    /// Deletes the items that a section's "Delete" sentence names, and pastes its Rust blocks.
    fn follow(&mut self, section: &str) {
        if let Some((_, rest)) = section.split_once("\nDelete ") {
            let (sentence, _) = rest.split_once('.').unwrap();
            for name in sentence.split('`').skip(1).step_by(2) {
                let count = self.items.len();
                self.items
                    .retain(|item, _| !item.ends_with(&format!(" {name}")));
                assert_eq!(self.items.len() + 1, count, "cannot delete {name}");
            }
        }
        self.paste(&code_of(section));
    }

    fn source(&self) -> String {
        let items_in = |place| -> String {
            self.items
                .iter()
                .filter(|(name, text)| Place::of(name, text) == place)
                .flat_map(|(_, text)| [text.as_str(), "\n"])
                .collect()
        };
        format!(
            "{}impl Node for MyNode {{\n{}}}\nimpl MyNode {{\n{}}}\n",
            items_in(Place::Module),
            items_in(Place::NodeImpl),
            items_in(Place::InherentImpl)
        )
    }
}

/// Returns an item's keyword and name. The name of an import is its whole line.
fn name_of(item: &[&str]) -> String {
    let declaration = item
        .iter()
        .find(|line| !line.starts_with(['/', '#']))
        .unwrap();
    if declaration.starts_with("use ") {
        return declaration.to_string();
    }
    let words: Vec<&str> = declaration
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .skip_while(|word| ["pub", "async"].contains(word))
        .take(2)
        .collect();
    words.join(" ")
}

fn challenges() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges")
}

/// Returns the section of a lesson whose heading starts with `heading`.
fn section(folder: &Path, heading: &str) -> String {
    fs::read_to_string(folder.join("README.md"))
        .unwrap()
        .split("\n## ")
        .find(|section| section.starts_with(heading))
        .unwrap_or_else(|| panic!("{folder:?} has no section {heading}"))
        .to_owned()
}

fn code_of(section: &str) -> String {
    let blocks = section.split("```rust").skip(1).map(|block| {
        let (_info, rest) = block.split_once('\n').unwrap();
        rest.split_once("```").unwrap().0
    });
    blocks.collect()
}

/// Returns the reader's program after the last numbered step. Panics unless each step produces its file in
/// `src/programs`, in the order in which those files sort.
pub fn follow_numbered_steps(folder: &Path) -> Program {
    let mut files: Vec<PathBuf> = fs::read_dir(folder.join("src/programs"))
        .unwrap()
        .map(|entry| entry.unwrap())
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("step"))
        .map(|entry| entry.path())
        .collect();
    files.sort();
    assert!(!files.is_empty(), "{folder:?} has no steps");

    let mut program = Program::default();
    for (number, file) in (1..).zip(files) {
        program.follow(&section(folder, &format!("{number}. ")));
        let mut expected = Program::default();
        expected.paste(&fs::read_to_string(&file).unwrap());
        for name in program.items.keys().chain(expected.items.keys()) {
            assert_eq!(
                program.items.get(name),
                expected.items.get(name),
                "the lesson (left) does not lead to {file:?}"
            );
        }
    }
    program
}

/// Returns the program that a lesson shows as its first step.
pub fn first_program(challenge: &str) -> String {
    code_of(&section(&challenges().join(challenge), "1. "))
}

/// Returns the program of a reader who has also followed "The one-file solution", which calls the node `node_name`.
pub fn last_program(challenge: &str, node_name: &str) -> String {
    let folder = challenges().join(challenge);
    let mut program = follow_numbered_steps(&folder);
    let last_step = section(&folder, "The one-file solution");
    program.follow(&last_step.replace(&format!("struct {node_name} "), "struct MyNode "));
    program.source()
}

#[test]
fn following_a_lesson_produces_the_program_of_each_step() {
    let folders: Vec<PathBuf> = fs::read_dir(challenges())
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|folder| folder.join("src/programs").is_dir())
        .collect();
    assert!(folders.len() >= 4, "{folders:?}");
    for folder in folders {
        follow_numbered_steps(&folder);
    }
}
