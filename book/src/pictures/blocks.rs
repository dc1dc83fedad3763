//! Rewrites the fenced code blocks of a README, and finds the `make lesson-NAME` commands in its text.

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
    pub fn parse(text: &'a str, challenge: &str) -> Result<Command<'a>, String> {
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
pub(super) fn rewrite(
    readme: &str,
    mut generate: impl FnMut(&str, &str) -> Result<Option<String>, String>,
) -> Result<String, String> {
    let mut rewritten = String::with_capacity(readme.len());
    let mut lines = readme.split_inclusive('\n');
    while let Some(line) = lines.next() {
        rewritten.push_str(line);
        let Some(info) = line.strip_prefix("```") else {
            continue;
        };
        let mut content = String::new();
        let fence = loop {
            match lines.next() {
                Some(fence) if fence.trim_end() == "```" => break fence,
                Some(line) => content.push_str(line),
                None => return Err(format!("the block ```{} is not closed", info.trim())),
            }
        };
        match generate(info.trim(), &content)? {
            Some(generated) => rewritten.push_str(&format!("{generated}\n")),
            None => rewritten.push_str(&content),
        }
        rewritten.push_str(fence);
    }
    Ok(rewritten)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_generated_blocks_change() {
        let readme = "Text\n```sh\nls\n```\n\n```rust a.rs f\nold\n```\n";
        let generate = |info: &str, _: &str| Ok((info == "rust a.rs f").then(|| "new".to_owned()));
        assert_eq!(
            rewrite(readme, generate).unwrap(),
            readme.replace("old", "new")
        );
        let unclosed_error = rewrite("```sh\nls\n", generate).unwrap_err();
        assert!(unclosed_error.contains("is not closed"), "{unclosed_error}");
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
