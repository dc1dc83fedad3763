//! Suggestions for misspelled names.

use std::cmp::Reverse;

/// A name is suggested only if its similarity (from 0 to 1) to the misspelled name exceeds this value.
const MIN_SIMILARITY: f64 = 0.85;

/// The maximum number of suggestions.
const MAX_SUGGESTIONS: usize = 3;

/// Returns up to three known names that are similar to `name`, the most similar first.
pub fn similar<'a>(name: &str, known_names: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let lowercase_name = name.to_lowercase();
    let scored_names = known_names.into_iter().map(|other| {
        let similarity = strsim::jaro_winkler(&lowercase_name, &other.to_lowercase());
        (Reverse((similarity * 1000.0) as u32), other)
    });
    let mut names: Vec<_> = scored_names
        .filter(|(Reverse(similarity), _)| f64::from(*similarity) > MIN_SIMILARITY * 1000.0)
        .collect();
    names.sort();
    names.dedup();
    names.truncate(MAX_SUGGESTIONS);
    names.into_iter().map(|(_, name)| name).collect()
}

/// Returns the name that is most similar to `name`, even if the similarity is low.
pub fn nearest<'a>(name: &str, known_names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let similarity = |candidate: &str| strsim::jaro_winkler(name, candidate);
    known_names
        .into_iter()
        .max_by(|a, b| similarity(a).total_cmp(&similarity(b)))
}

/// Returns the error message for an unknown name. The message suggests similar names and lists all known names. For
/// example, if `kind` is `fault` and `name` is `kil`, the message might be
/// `there is no fault kil; did you mean kill? There are partition, kill`.
pub fn unknown(kind: &str, name: &str, known_names: &[&str]) -> String {
    let name_list = known_names.join(", ");
    match similar(name, known_names.iter().copied())[..] {
        [] => format!("there is no {kind} {name}; there are {name_list}"),
        ref suggestions => format!(
            "there is no {kind} {name}; did you mean {}? There are {name_list}",
            suggestions.join(" or ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_name_error_suggests_similar_names() {
        let known_names = ["broadcast", "echo", "lin-kv"];
        assert_eq!(
            unknown("workload", "brodcast", &known_names),
            "there is no workload brodcast; did you mean broadcast? There are broadcast, echo, lin-kv"
        );
        assert_eq!(
            unknown("workload", "storm", &known_names),
            "there is no workload storm; there are broadcast, echo, lin-kv"
        );
        assert_eq!(similar("LIN-KV", known_names), ["lin-kv"]);
    }
}
