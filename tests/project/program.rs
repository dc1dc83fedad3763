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

impl Name {
    /// Returns whether a hunk's heading, such as `fn new` or `fn new in impl Replica`, fits this item.
    fn fits(&self, heading: &str) -> bool {
        let Some((declaration, block)) = heading.split_once(" in ") else {
            return self.declaration == heading;
        };
        self.declaration == declaration && self.block == Some(format!("{block} {{"))
    }
}

/// A part of a `diff` block, from one line that starts with `@@` to the next.
#[derive(Default)]
struct Hunk<'a> {
    /// The rest of the `@@` line.
    heading: &'a str,
    old: Vec<&'a str>,
    new: Vec<&'a str>,
}

/// The unindented text of each item.
#[derive(Clone, Default)]
pub(crate) struct Program(BTreeMap<Name, String>);

impl Program {
    pub(crate) fn parse(code: &str) -> Program {
        let mut program = Program::default();
        program.paste(code);
        program
    }

    /// Adds the items of formatted code. Each replaces the item of the same name.
    pub(crate) fn paste(&mut self, code: &str) {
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

    /// Makes the changes of a `diff` block. A hunk that only adds lines has whole items, which are
    /// pasted. Any other hunk must name one item in its heading, and match one place in that item,
    /// whatever its indentation.
    pub(crate) fn apply(&mut self, diff: &str) {
        for hunk in hunks(diff) {
            if hunk.old.is_empty() {
                self.paste(&hunk.new.join("\n"));
            } else {
                self.edit(&hunk);
            }
        }
    }

    fn edit(&mut self, hunk: &Hunk) {
        let heading = hunk.heading;
        let mut items: Vec<&mut String> = self
            .0
            .iter_mut()
            .filter(|(name, _)| name.fits(heading))
            .map(|(_, text)| text)
            .collect();
        let [text] = &mut items[..] else {
            panic!("`@@ {heading}` names {} items", items.len());
        };
        let mut lines: Vec<&str> = text.lines().collect();
        let old: Vec<&str> = hunk.old.iter().map(|line| line.trim()).collect();
        let starts: Vec<usize> = (0..lines.len())
            .filter(|&start| lines[start..].starts_with(&old))
            .collect();
        let [start] = starts[..] else {
            panic!("`@@ {heading}` matches {} places: {old:#?}", starts.len());
        };
        let new = hunk.new.iter().map(|line| line.trim());
        lines.splice(start..start + old.len(), new);
        **text = lines.join("\n");
    }

    /// Deletes the one item called `name`. An import is written out, as in `use std::ops::Range;`.
    pub(crate) fn delete(&mut self, name: &str) {
        let count = self.0.len();
        self.0.retain(|Name { declaration, .. }, _| {
            declaration != name && !declaration.ends_with(&format!(" {name}"))
        });
        assert_eq!(self.0.len() + 1, count, "cannot delete {name}");
    }

    /// Panics unless both programs have the same items.
    pub(crate) fn assert_eq(&self, other: &Program, message: &str) {
        for name in self.0.keys().chain(other.0.keys()) {
            assert_eq!(self.0.get(name), other.0.get(name), "{message}: {name:?}");
        }
    }

    pub(crate) fn source(&self) -> String {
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

fn hunks(diff: &str) -> Vec<Hunk<'_>> {
    let mut hunks = vec![Hunk::default()];
    for line in diff.lines() {
        if let Some(heading) = line.strip_prefix("@@ ") {
            hunks.push(Hunk {
                heading,
                ..Hunk::default()
            });
            continue;
        }
        let hunk = hunks.last_mut().unwrap();
        match line.split_at_checked(1).unwrap_or((" ", "")) {
            ("-", code) => hunk.old.push(code),
            ("+", code) => hunk.new.push(code),
            (" ", code) => {
                hunk.old.push(code);
                hunk.new.push(code);
            }
            _ => panic!("not a line of a diff: {line}"),
        }
    }
    hunks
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

const TWO_CONSTRUCTORS: &str = "\
impl A {
    fn new() {
        one();
    }
}
impl B {
    fn new() {
        one();
    }
}
";

#[test]
fn hunk_changes_only_the_item_that_it_names() {
    let mut program = Program::parse(TWO_CONSTRUCTORS);
    program.apply("@@ fn new in impl A\n-one();\n+two();\n");
    let expected = Program::parse(&TWO_CONSTRUCTORS.replacen("one", "two", 1));
    program.assert_eq(&expected, "after the diff");
}

#[test]
#[should_panic(expected = "`@@ fn new` names 2 items")]
fn hunk_with_an_ambiguous_heading_is_rejected() {
    Program::parse(TWO_CONSTRUCTORS).apply("@@ fn new\n-one();\n+two();\n");
}
