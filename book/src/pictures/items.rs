//! Extracts complete items, such as functions, from rustfmt-formatted Rust source code.

use std::ops::Range;

/// The keywords that declare an item. `type` is omitted, because it would make the name `Request` ambiguous: a typical
/// solution contains both `enum Request` and `type Request = Request;`.
const KEYWORDS: [&str; 5] = ["fn", "struct", "enum", "trait", "const"];

/// Returns the source text of the item called `name`, including its doc comment and attributes. The text is unindented
/// so that the item starts in the first column.
///
/// If `name` has the form `Owner::item`, only the `impl` blocks of the type or trait `Owner` are searched. The `tests`
/// module is never searched.
pub(super) fn extract(source: &str, name: &str) -> Result<String, String> {
    let lines: Vec<&str> = source.lines().collect();
    let tests_start = lines
        .windows(2)
        .position(|pair| pair == ["#[cfg(test)]", "mod tests {"]);
    let lines = &lines[..tests_start.unwrap_or(lines.len())];
    let (owner, item) = match name.split_once("::") {
        Some((owner, item)) => (Some(owner), item),
        None => (None, name),
    };
    let declaration_lines: Vec<usize> = (0..lines.len())
        .filter(|&line_index| declares(lines[line_index], item))
        .filter(|&line_index| owner.is_none_or(|owner| is_in_impl(&lines[..=line_index], owner)))
        .collect();
    let [start] = declaration_lines[..] else {
        return Err(format!(
            "expected one item called {name}, found {}; `Type::name` selects a method",
            declaration_lines.len()
        ));
    };
    let line_range = item_line_range(lines, start).ok_or_else(|| format!("{name} has no end"))?;
    let indentation = indentation(lines[start]);
    let unindented: Vec<&str> = lines[line_range]
        .iter()
        .map(|line| line.trim_prefix(indentation))
        .collect();
    Ok(unindented.join("\n"))
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !(c.is_alphanumeric() || c == '_'))
        .filter(|word| !word.is_empty())
}

fn declares(line: &str, name: &str) -> bool {
    let code = line.split("//").next().unwrap_or_default();
    let words: Vec<&str> = words(code).collect();
    words
        .array_windows()
        .any(|[keyword, word]| KEYWORDS.contains(keyword) && *word == name)
}

/// Returns whether the last line in `lines` is inside an `impl` block whose header names `owner`.
fn is_in_impl(lines: &[&str], owner: &str) -> bool {
    let header = lines
        .iter()
        .rfind(|line| line.starts_with("impl") || **line == "}");
    header.is_some_and(|header| words(header).any(|word| word == owner))
}

/// Returns the line range of the item declared on line `start`, including its doc comment and attributes.
fn item_line_range(lines: &[&str], start: usize) -> Option<Range<usize>> {
    let outer_indentation = indentation(lines[start]);
    let doc_and_attribute_line_count = lines[..start]
        .iter()
        .rev()
        .map(|line| line.trim_start())
        .take_while(|line| line.starts_with("///") || line.starts_with("#["))
        .count();
    let last_line_offset = lines[start..]
        .iter()
        .position(|line| indentation(line) == outer_indentation && line.ends_with(['}', ';']))?;
    Some(start - doc_and_attribute_line_count..start + last_line_offset + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
const LIMIT: u32 = 3;

impl A {
    /// Calls fn run.
    pub fn run(&self) {
        if x {
            y();
        }
    }

    fn stop() {}
}

impl Node for B {
    async fn run(
        self,
    ) {
    }
}
";

    #[test]
    fn extracted_item_includes_body_and_doc_comment() {
        let extract_item = |name| extract(SOURCE, name).unwrap();
        assert_eq!(extract_item("LIMIT"), "const LIMIT: u32 = 3;");
        assert_eq!(extract_item("stop"), "fn stop() {}");
        assert_eq!(
            extract_item("A::run"),
            "/// Calls fn run.\npub fn run(&self) {\n    if x {\n        y();\n    }\n}"
        );
        assert_eq!(extract_item("B::run"), "async fn run(\n    self,\n) {\n}");
    }

    #[test]
    fn missing_or_ambiguous_item_is_an_error() {
        assert!(extract(SOURCE, "run").unwrap_err().contains("found 2"));
        assert!(extract(SOURCE, "B::stop").unwrap_err().contains("found 0"));
    }
}
