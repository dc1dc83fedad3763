//! Summarizes which checkers failed, from the results that Eddy or Maelstrom stored in `results.edn`.

use super::upstream::exceptions;
use crate::edn::Value;
use crate::run::check::Verdict;
use crate::run::check::lookup::anomalies;
use crate::tools::text::{counted, cut_off};

/// The maximum number of characters quoted from a checker's exception.
const MAX_EXCEPTION_CHARS: usize = 300;

/// Lists the checkers whose verdict is not `valid`, each with the anomalies that it found. Returns `None` if all
/// checkers passed. Maelstrom's results need this summary because, unlike Eddy's, they do not explain a failure.
pub fn failed_checkers(results: &Value) -> Option<String> {
    // If the whole analysis throws, no checker has a section.
    if results.get("error").is_some() {
        return Some(describe_failure("analysis", results));
    }
    let mut descriptions = Vec::new();
    for (key, section) in results.as_map()? {
        if Verdict::of_results(section) != Verdict::Valid
            && let Some(checker) = key.as_keyword()
            && checker != "valid?"
        {
            descriptions.push(describe_failure(checker, section));
        }
    }
    (!descriptions.is_empty()).then(|| descriptions.join("; "))
}

/// Returns the name of a failed checker, followed by the problems in its section of the results.
fn describe_failure(checker: &str, section: &Value) -> String {
    let mut problems: Vec<String> = anomalies(section).collect();
    if let Some(count) = section.get("lost-count").and_then(Value::as_int)
        && count > 0
    {
        problems.push(format!("{} lost", counted(count as usize, "value")));
    }
    if let Some(exception) = exceptions(section).first() {
        let excerpt = cut_off(exception, MAX_EXCEPTION_CHARS);
        problems.push(format!("the checker threw {excerpt}"));
    }
    if problems.is_empty() {
        checker.to_owned()
    } else {
        format!("{checker}: {}", problems.join(", "))
    }
}
