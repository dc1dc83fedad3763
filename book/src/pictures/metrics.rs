//! Computes a run's metrics, and updates the README sentences that quote them.

use std::ops::Range;

use eddy_bench::metrics::Metrics;
use eddy_bench::simulation::Run;

/// Metrics with their names, such as `msgs/op` or `lost-count`, in the order of Eddy's tables.
type MetricList = [(String, f64)];

/// Returns the metrics for which a suite can set targets.
pub(super) fn of(run: &Run) -> Vec<(String, f64)> {
    let metrics = Metrics::read(&run.results().to_edn(), run.history());
    metrics
        .values
        .into_iter()
        .map(|(metric, value)| (metric.name().to_owned(), value))
        .collect()
}

/// Formats the metrics of a step as one line.
pub(super) fn line(step: &str, metrics: &MetricList) -> String {
    let metrics = metrics
        .iter()
        .map(|(name, value)| format!("{name} {}", rounded(*value)));
    format!("{step}: {}", metrics.collect::<Vec<_>>().join(", "))
}

/// Finds the sentence in `text` that matches the template `sentence`, and updates its numbers.
///
/// The template has metric names in braces. A metric whose name is prefixed with `~` is rounded to one decimal place.
/// Any space in the template also matches a line break.
///
/// # Errors
///
/// Returns an error if `text` does not contain the sentence, or if the run lacks one of the metrics.
pub(super) fn fill(text: &str, sentence: &str, metrics: &MetricList) -> Result<String, String> {
    let (words, names) = split_template(sentence)?;
    let mut starts = text.char_indices().map(|(at, _)| at);
    let found = starts.find_map(|start| match_numbers(text, start, &words));
    let found = found.ok_or_else(|| format!("the README does not contain \"{sentence}\""))?;
    let mut filled = String::with_capacity(text.len());
    let mut end = 0;
    for (range, name) in found.into_iter().zip(names) {
        let is_approximate = name.starts_with('~');
        let name = name.trim_start_matches('~');
        let found = metrics.iter().find(|(metric_name, _)| metric_name == name);
        let (_, metric) = found.ok_or_else(|| {
            let available: Vec<&str> = metrics
                .iter()
                .map(|(metric_name, _)| &**metric_name)
                .collect();
            format!(
                "the run has no metric {name}; it has {}",
                available.join(", ")
            )
        })?;
        filled.push_str(&text[end..range.start]);
        if is_approximate {
            filled.push_str(&format!("{metric:.1}"));
        } else {
            filled.push_str(&rounded(*metric));
        }
        end = range.end;
    }
    filled.push_str(&text[end..]);
    Ok(filled)
}

/// Splits a template into its literal parts and its metric names.
fn split_template(sentence: &str) -> Result<(Vec<&str>, Vec<&str>), String> {
    let (mut words, mut names) = (Vec::new(), Vec::new());
    let mut rest = sentence;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after
            .split_once('}')
            .ok_or_else(|| format!("\"{sentence}\" lacks a closing brace"))?;
        words.push(before);
        names.push(name);
        rest = after;
    }
    words.push(rest);
    match words[0].is_empty() || names.is_empty() {
        true => Err(format!(
            "\"{sentence}\" must begin with a word and name a metric"
        )),
        false => Ok((words, names)),
    }
}

/// Matches `words`, separated by numbers, at offset `start` of `text`. Returns the byte ranges of the numbers.
fn match_numbers(text: &str, start: usize, words: &[&str]) -> Option<Vec<Range<usize>>> {
    let mut at = start + match_prefix(words[0], &text[start..])?;
    let mut found = Vec::new();
    for word in &words[1..] {
        let is_number_char = |c: char| c.is_ascii_digit() || c == '.';
        let rest = &text[at..];
        let number = rest.find(|c| !is_number_char(c)).unwrap_or(rest.len());
        let number = rest[..number].trim_end_matches('.').len();
        found.push(at..at + number);
        at += number;
        at += match_prefix(word, &text[at..])?;
    }
    found.iter().all(|range| !range.is_empty()).then_some(found)
}

/// Returns the length of `words` if `text` starts with them. A line break in `text` matches a space.
fn match_prefix(words: &str, text: &str) -> Option<usize> {
    let text = text.as_bytes().get(..words.len())?;
    let mut pairs = words.bytes().zip(text);
    pairs
        .all(|(a, &b)| a == b || (a == b' ' && b == b'\n'))
        .then_some(words.len())
}

/// Rounds to two decimal places below 10, to one below 100, and to an integer otherwise.
pub(super) fn rounded(value: f64) -> String {
    let decimals = match value.abs() {
        _ if value.fract() == 0.0 => 0,
        ..10.0 => 2,
        ..100.0 => 1,
        _ => 0,
    };
    format!("{value:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_in_a_sentence_are_replaced_across_line_breaks() {
        let metrics = [("lost".to_owned(), 12.0), ("msgs/op".to_owned(), 54.258)];
        let text = "It loses 7 of\n84 values, and costs 9.99 messages.";
        let sentence = "loses {lost} of 84 values, and costs {msgs/op} messages";
        assert_eq!(
            fill(text, sentence, &metrics).unwrap(),
            "It loses 12 of\n84 values, and costs 54.3 messages."
        );
        let approximate = fill(
            text,
            "costs {~msgs/op} messages",
            &[("msgs/op".to_owned(), 1.21)],
        );
        assert!(approximate.unwrap().ends_with("costs 1.2 messages."));
        let missing = fill(text, "loses {lost} values", &metrics).unwrap_err();
        assert!(missing.contains("does not contain"), "{missing}");
        let unknown = fill(text, "loses {found} of", &metrics).unwrap_err();
        assert!(unknown.contains("it has lost, msgs/op"), "{unknown}");
    }
}
