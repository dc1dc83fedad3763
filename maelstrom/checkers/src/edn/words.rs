//! Formats values as human-readable text, and normalizes names.

use super::Value;

/// Normalizes a name by converting it to lowercase and keeping only letters and digits. For example, `compare-and-set`
/// and `compareAndSet` become equal.
#[doc(hidden)]
pub fn normalize_name(word: &str) -> String {
    let letters = word.chars().filter(|c| c.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

/// Looks up the meaning of `word` in a table of synonyms, ignoring case and punctuation. Each row pairs a meaning with
/// a space-separated list of normalized words. If several rows contain `word`, the first row wins.
pub(crate) fn look_up<T: Copy>(table: &[(T, &str)], word: &str) -> Option<T> {
    let normalized = normalize_name(word);
    let row = table
        .iter()
        .find(|(_, words)| words.split(' ').any(|candidate| candidate == normalized));
    row.map(|(meaning, _)| *meaning)
}

impl Value {
    /// Formats the value for use in a sentence. A string loses its quotes, and a keyword loses its colon. `nil` becomes
    /// `nothing`, and an error such as `[:timeout "no reply"]` becomes `timeout: no reply`. Other values are printed in
    /// a JSON-like form: `{k1: [[3, 7]]}`.
    pub fn to_prose(&self) -> String {
        match self {
            Value::Nil => "nothing".to_owned(),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => text.to_string(),
            Value::Vector(parts) if matches!(parts[..], [Value::Keyword(_), Value::Str(_)]) => {
                format!("{}: {}", parts[0].to_prose(), parts[1].to_prose())
            }
            other => {
                let mut text = String::new();
                other.write_like_json(true, &mut text);
                text
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::notation::value;

    #[test]
    fn readable_text_omits_unnecessary_quotes() {
        for (edn, expected_text) in [
            ("nil", "nothing"),
            (":net-timeout", "net-timeout"),
            ("[:timeout \"no reply\"]", "timeout: no reply"),
            ("[1 nil true]", "[1, null, true]"),
            (
                "{\"k1\" [[3 7]], \"7\" \"a b\"}",
                "{7: \"a b\", k1: [[3, 7]]}",
            ),
            ("[\"true\" \"x\"]", "[\"true\", x]"),
        ] {
            assert_eq!(value(edn).to_prose(), expected_text);
        }
    }
}
