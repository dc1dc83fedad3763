//! A file of the reader's project, and the edits that "Typing along" in `challenges/SETUP.md` describes.

use std::collections::BTreeMap;

const NODE_IMPL: &str = "impl Node for MyNode {";
const INHERENT_IMPL: &str = "impl MyNode {";

/// Identifies an item of a program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    /// The first line of the `impl` block that contains the item, after its attributes.
    block: Option<String>,
    /// The keyword and the name, such as `fn learn`, or a whole import.
    declaration: String,
}

/// The unindented text of each item.
#[derive(Default)]
pub struct Program(BTreeMap<Name, String>);

impl Program {
    pub fn parse(code: &str) -> Program {
        let mut program = Program::default();
        program.paste(code);
        program
    }

    /// Adds the items of formatted code. Each replaces the item of the same name.
    pub fn paste(&mut self, code: &str) {
        let indentation = |line: &str| line.len() - line.trim_start().len();
        let mut block = None;
        let mut item: Vec<&str> = Vec::new();
        for line in code.lines() {
            if line.starts_with("impl") {
                item.push(line);
                block = Some(item.join("\n"));
                item.clear();
                continue;
            }
            if item.is_empty() {
                if line == "}" {
                    block = None;
                    continue;
                }
                let is_comment = line.starts_with("//!") || line.trim_start().starts_with("// ");
                if line.is_empty() || is_comment {
                    continue;
                }
            }
            item.push(line);
            if indentation(line) == indentation(item[0]) && line.ends_with(['}', ';']) {
                let lines: Vec<&str> = item.drain(..).map(str::trim).collect();
                self.insert(block.as_deref(), &lines);
            }
        }
        assert!(item.is_empty(), "an item is incomplete: {item:#?}");
    }

    fn insert(&mut self, block: Option<&str>, lines: &[&str]) {
        let first_line = lines
            .iter()
            .find(|line| !line.starts_with(['/', '#']))
            .unwrap();
        if first_line.starts_with("use ") {
            for import in single_imports(first_line) {
                let name = Name {
                    block: None,
                    declaration: import.clone(),
                };
                self.0.insert(name, import);
            }
            return;
        }
        let words: Vec<&str> = first_line
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .skip_while(|word| ["pub", "async"].contains(word))
            .take(2)
            .collect();
        let declaration = words.join(" ");
        let text = lines.join("\n");
        let block = block.or(default_block(&declaration, &text));
        let name = Name {
            block: block.map(str::to_owned),
            declaration,
        };
        self.0.insert(name, text);
    }

    /// Deletes the one item called `name`. An import is written out, as in `use std::ops::Range;`.
    pub fn delete(&mut self, name: &str) {
        let count = self.0.len();
        self.0.retain(|Name { declaration, .. }, _| {
            declaration != name && !declaration.ends_with(&format!(" {name}"))
        });
        assert_eq!(self.0.len() + 1, count, "cannot delete {name}");
    }

    /// Panics unless both programs have the same items.
    pub fn assert_eq(&self, other: &Program, message: &str) {
        for name in self.0.keys().chain(other.0.keys()) {
            assert_eq!(self.0.get(name), other.0.get(name), "{message}: {name:?}");
        }
    }

    pub fn source(&self) -> String {
        let mut blocks: BTreeMap<Option<&str>, String> = BTreeMap::new();
        for (name, text) in &self.0 {
            let items = blocks.entry(name.block.as_deref()).or_default();
            items.push_str(text);
            items.push('\n');
        }
        blocks
            .into_iter()
            .map(|(block, items)| match block {
                Some(first_line) => format!("{first_line}\n{items}}}\n"),
                None => items,
            })
            .collect()
    }
}

/// Returns where a reader puts an item that a lesson shows without its `impl` block.
fn default_block(declaration: &str, text: &str) -> Option<&'static str> {
    match declaration {
        "fn handle" | "fn background" | "type Request" | "type Reply" => Some(NODE_IMPL),
        "fn new" => Some(INHERENT_IMPL),
        _ if declaration.starts_with("fn ") && text.contains("&self") => Some(INHERENT_IMPL),
        _ => None,
    }
}

/// Splits `use a::{b, c};` into `use a::b;` and `use a::c;`.
fn single_imports(import: &str) -> Vec<String> {
    match import.split_once('{') {
        Some((prefix, names)) => names
            .trim_end_matches("};")
            .split(", ")
            .map(|name| format!("{prefix}{name};").replace("::self;", ";"))
            .collect(),
        None => vec![import.to_owned()],
    }
}
