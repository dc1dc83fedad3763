//! Suggestions for misspelled names.

use std::cmp::Reverse;

/// The minimum similarity of a suggested name, from 0 to 1.
const MIN_SIMILARITY: f64 = 0.85;

/// The maximum number of suggestions.
const MAX_SUGGESTIONS: usize = 3;

/// Returns up to three known names that are similar to `name`, the most similar first.
pub fn similar<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let wanted = name.to_lowercase();
    let known = known.into_iter().map(|other| {
        let similarity = strsim::jaro_winkler(&wanted, &other.to_lowercase());
        (Reverse((similarity * 1000.0) as u32), other)
    });
    let mut names: Vec<_> = known
        .filter(|(Reverse(similarity), _)| f64::from(*similarity) > MIN_SIMILARITY * 1000.0)
        .collect();
    names.sort();
    names.dedup();
    names.truncate(MAX_SUGGESTIONS);
    names.into_iter().map(|(_, name)| name).collect()
}

/// Returns the name that is most similar to `name`, with no minimum similarity.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let similarity = |known: &str| strsim::jaro_winkler(name, known);
    let known = known.into_iter();
    known.max_by(|a, b| similarity(a).total_cmp(&similarity(b)))
}

/// Returns the error message for an unknown name, with suggestions and the list of known names:
/// `there is no fault kil; did you mean kill? There are partition, kill`.
pub fn unknown(kind: &str, name: &str, known: &[&str]) -> String {
    let all = known.join(", ");
    match similar(name, known.iter().copied())[..] {
        [] => format!("there is no {kind} {name}; there are {all}"),
        ref names => format!(
            "there is no {kind} {name}; did you mean {}? There are {all}",
            names.join(" or ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_name_error_suggests_similar_names() {
        let known = ["broadcast", "echo", "lin-kv"];
        assert_eq!(
            unknown("workload", "brodcast", &known),
            "there is no workload brodcast; did you mean broadcast? There are broadcast, echo, lin-kv"
        );
        assert_eq!(
            unknown("workload", "storm", &known),
            "there is no workload storm; there are broadcast, echo, lin-kv"
        );
        assert_eq!(similar("LIN-KV", known), ["lin-kv"]);
    }
}
