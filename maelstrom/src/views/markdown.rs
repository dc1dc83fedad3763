//! Turns the Markdown of the workloads' and services' pages into text for a terminal.

use eddy_harness::tools::screen::{line_width, wrap};

use crate::table::wrap_text;

/// Formats headings, paragraphs, lists, tables and code blocks.
pub(crate) fn to_text(markdown: &str) -> String {
    let mut blocks = Vec::new();
    for (index, part) in markdown.split("```").enumerate() {
        if index % 2 == 0 {
            let paragraphs = part
                .split("\n\n")
                .map(str::trim)
                .filter(|text| !text.is_empty());
            blocks.extend(paragraphs.map(format_block));
        } else {
            // The first line names the language.
            let (_, code) = part.split_once('\n').unwrap_or_default();
            blocks.push(wrap_text(code.trim_end(), "  "));
        }
    }
    blocks.join("\n\n")
}

fn format_block(block: &str) -> String {
    let block = without_links_and_emphasis(block);
    let text = if block.starts_with('#') {
        let title = block.trim_start_matches(['#', ' ']);
        format!("{title}\n{}", "─".repeat(title.chars().count()))
    } else if block.starts_with('|') {
        format_table(&block.replace('`', ""))
    } else {
        let items = block.replace("\n- ", "\n\n- ");
        Vec::from_iter(items.split("\n\n").map(format_item)).join("\n")
    };
    // Until now, the backticks have kept each command on one line.
    text.replace('`', "")
}

/// Formats a paragraph, or an item of a list.
fn format_item(item: &str) -> String {
    let text = Vec::from_iter(item.split_whitespace()).join(" ");
    match text.strip_prefix("- ") {
        Some(text) => wrap_text(text, "  ").replacen(' ', "-", 1),
        None => wrap_text(&text, ""),
    }
}

/// Gives each cell its own line, after the name of its column.
fn format_table(table: &str) -> String {
    let mut rows = table
        .lines()
        .map(|row| row.trim_matches('|').split('|').map(str::trim));
    let header: Vec<&str> = rows.next().into_iter().flatten().collect();
    let width = header.iter().map(|name| name.len()).max().unwrap_or(0);
    let lines: Vec<String> = rows
        .skip(1)
        .flat_map(|cells| header.iter().zip(cells))
        .map(|(name, cell)| format!("  {name:>width$}  {cell}"))
        .collect();
    wrap(&lines.join("\n"), line_width())
}

fn without_links_and_emphasis(text: &str) -> String {
    let mut parts: Vec<String> = text.split('`').map(str::to_owned).collect();
    for prose in parts.iter_mut().step_by(2) {
        while let Some((before, rest)) = prose.split_once("](")
            && let Some((before, label)) = before.rsplit_once('[')
            && let Some((_, after)) = rest.split_once(')')
        {
            *prose = [before, label, after].concat();
        }
        prose.retain(|character| character != '*');
    }
    parts.join("`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_becomes_plain_text() {
        let markdown = "## Echo\n\nAs *in*\n[this](a.md), `2 * n`:\n- one\n  item\n\n\
                        | request | reply |\n|---|---|\n| `[1]` | `[2]` |\n\n```sh\neddy test 1\n```\n";
        let text = "Echo\n────\n\nAs in this, 2 * n:\n- one item\n\n  \
                    request  [1]\n    reply  [2]\n\n  eddy test 1";
        assert_eq!(to_text(markdown), text);
    }
}
