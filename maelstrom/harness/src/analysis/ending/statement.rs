//! A problem in words, divided into the line that states it and the rest.

use crate::run::check::Results;
use crate::tools::text::cut_off;

/// The maximum number of characters in a headline. The harness's own messages are always shorter, so only a node's
/// output is ever truncated.
const HEADLINE_CHARS_MAX: usize = 600;

/// What the checkers or an error say about a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statement {
    /// The problem, in one line.
    pub headline: String,
    /// The lines after the first paragraph of `text`, such as a node's last output.
    pub detail: Vec<String>,
    /// The whole text, as stored in a run's files.
    pub text: String,
}

impl Statement {
    /// Creates a statement whose headline is the first line of `text`, joined with any indented lines that continue it.
    pub fn new(text: impl Into<String>) -> Statement {
        let text = text.into();
        let mut lines = text
            .lines()
            .skip_while(|line| line.trim().is_empty())
            .peekable();
        let mut headline = lines.next().unwrap_or_default().trim().to_owned();
        while let Some(line) = lines.next_if(|line| line.starts_with(' ')) {
            headline = headline + " " + line.trim();
        }
        Statement {
            headline: cut_off(&headline, HEADLINE_CHARS_MAX),
            detail: lines.map(str::to_owned).collect(),
            text,
        }
    }

    /// Creates a statement with `main_reason` as its headline.
    pub fn with_main_reason(text: String, main_reason: &str) -> Statement {
        Statement {
            headline: Statement::new(main_reason).headline,
            ..Statement::new(text)
        }
    }

    /// Returns why the run aborted or the verdict is not valid, or `None` if there is nothing to explain.
    pub(super) fn of_results(results: &Results) -> Option<Statement> {
        if let Some(reason) = results.abort_reason() {
            return Some(Statement::new(reason));
        }
        let text = results.explanation()?;
        Some(match results.main_reason() {
            Some(main_reason) => Statement::with_main_reason(text, &main_reason),
            None => Statement::new(text),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headline_includes_continuation_lines() {
        let text = "a read may show 5, but\n  4 was read\navailability: too low";
        let statement = Statement::new(text);
        assert_eq!(statement.headline, "a read may show 5, but 4 was read");
        assert_eq!(statement.detail, ["availability: too low"]);
    }
}
