//! Rewrites the fenced code blocks of a README, and finds the `make lesson-NAME` commands in its text.

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};

/// The prefix of the `make` commands that replay a *run*, which is a named simulation. Each challenge's README is a
/// lesson that presents several runs.
const COMMAND_PREFIX: &str = "make lesson-";

/// A parsed `make lesson-NAME` command.
#[derive(Debug, PartialEq)]
pub(super) struct Command<'a> {
    /// The value of `RUN=`, which names the run to replay.
    pub run: &'a str,
    /// The value of `STEP=`, which selects a step (one of the lesson's node implementations). If it is `None`, the run
    /// uses its default step.
    pub step: Option<&'a str>,
}

impl<'a> Command<'a> {
    /// Parses `make lesson-NAME RUN=name`, optionally followed by `STEP=name`. The word after `lesson-` must equal
    /// `challenge`.
    pub(super) fn parse(text: &'a str, challenge: &str) -> Result<Command<'a>, String> {
        let arguments = text.strip_prefix(COMMAND_PREFIX).unwrap_or_default();
        let words: Vec<&str> = arguments.split([' ', '=']).collect();
        match words[..] {
            [lesson, "RUN", run] if lesson == challenge => Ok(Command { run, step: None }),
            [lesson, "RUN", run, "STEP", step] if lesson == challenge => Ok(Command {
                run,
                step: Some(step),
            }),
            _ => Err(format!(
                "`{text}` should be `{COMMAND_PREFIX}{challenge} RUN=name`, optionally with `STEP=name`, on one line"
            )),
        }
    }
}

/// Returns the text of every `make lesson-NAME` command in the README, both in inline code and in fenced blocks.
pub(super) fn commands(readme: &str) -> impl Iterator<Item = &str> {
    readme.match_indices(COMMAND_PREFIX).map(|(start, _)| {
        let rest = &readme[start..];
        rest[..rest.find(['`', '\n', '#']).unwrap_or(rest.len())].trim_end()
    })
}

/// Replaces the content of fenced blocks.
///
/// `generate` is called for each block with two arguments: the info string (the text after the opening fence) and the
/// content. It returns the new content without a final line break, or `None` to leave the block unchanged.
///
/// Fails if a block is not closed, or if a generated block is indented, as in a list or a quote.
pub(super) fn rewrite(
    readme: &str,
    mut generate: impl FnMut(&str, &str) -> Result<Option<String>, String>,
) -> Result<String, String> {
    let mut rewritten = String::with_capacity(readme.len());
    let mut copied_until = 0;
    let mut events = Parser::new(readme).into_offset_iter();
    while let Some((event, block)) = events.next() {
        let Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) = event else {
            continue;
        };
        let content_start = next_line_start(readme, block.start);
        let mut content_end = content_start;
        let mut content = String::new();
        while let Some((Event::Text(text), span)) = events.next() {
            content.push_str(&text);
            content_end = span.end;
        }
        // Markdown lets a block run to the end of the page, all of which would then be replaced.
        if content_end >= block.end {
            return Err(format!("the block ```{info} is not closed"));
        }

        let Some(generated) = generate(&info, &content)? else {
            continue;
        };
        let starts_line = block.start == 0 || readme[..block.start].ends_with('\n');
        if !starts_line {
            return Err(format!(
                "the block ```{info} is generated, so it must not be indented"
            ));
        }
        rewritten.push_str(&readme[copied_until..content_start]);
        rewritten.push_str(&generated);
        rewritten.push('\n');
        copied_until = content_end;
    }
    rewritten.push_str(&readme[copied_until..]);
    Ok(rewritten)
}

/// Returns where the line after byte `position` starts, or the length of `text` if there is none.
fn next_line_start(text: &str, position: usize) -> usize {
    text[position..]
        .find('\n')
        .map_or(text.len(), |offset| position + offset + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_new_rust(readme: &str) -> Result<String, String> {
        rewrite(readme, |info, _| {
            Ok((info == "rust").then(|| "new".to_owned()))
        })
    }

    #[test]
    fn only_generated_blocks_change() {
        for readme in [
            "Text\n```sh\nls\n```\n\n```rust\nold\n```\nText\n",
            "~~~rust\nold\n~~~",
            "````md\n```rust\nquoted\n```\n````\n",
            "- Item\n  ```sh\n  ls\n  ```\n",
        ] {
            assert_eq!(with_new_rust(readme).unwrap(), readme.replace("old", "new"));
        }
    }

    #[test]
    fn empty_block_is_filled() {
        assert_eq!(
            with_new_rust("```rust\n```\n").unwrap(),
            "```rust\nnew\n```\n"
        );
    }

    #[test]
    fn unclosed_or_indented_block_is_refused() {
        for (readme, reason) in [
            ("```sh\nls\n", "is not closed"),
            ("```rust\nold\n\nText", "is not closed"),
            ("```rust", "is not closed"),
            ("- Item\n  ```rust\n  old\n  ```\n", "must not be indented"),
        ] {
            let error = with_new_rust(readme).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn commands_are_found_inline_and_in_blocks() {
        let readme = "Run `make lesson-a RUN=b STEP=c`.\n```console\n$ make lesson-a RUN=d\n```\n";
        let parsed_commands: Vec<_> = commands(readme)
            .map(|text| Command::parse(text, "a").unwrap())
            .map(|command| (command.run, command.step))
            .collect();
        assert_eq!(parsed_commands, [("b", Some("c")), ("d", None)]);
        assert!(Command::parse("make lesson-other RUN=b", "a").is_err());
    }
}
