//! Values as people read them.

use super::Value;

/// Returns the letters and digits of a word in lower case: `compare-and-set` and `compareAndSet` are the same name.
pub(crate) fn plain(word: &str) -> String {
    let letters = word.chars().filter(|c| c.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

/// Returns what a word stands for, by a table of plain words that spaces separate.
pub(crate) fn look_up<T: Copy>(table: &[(T, &str)], word: &str) -> Option<T> {
    let plain = plain(word);
    let found = table
        .iter()
        .find(|(_, words)| words.split(' ').any(|word| word == plain));
    found.map(|(meaning, _)| *meaning)
}

impl Value {
    /// Returns the value for a sentence: a text or a keyword as it is, `nothing` for `nil`, an error such as
    /// `[:timeout "no reply"]` with a colon, and everything else like JSON: `{k1: [[3, 7]]}`.
    pub fn words(&self) -> String {
        match self {
            Value::Nil => "nothing".to_owned(),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => text.to_string(),
            Value::Vector(parts)
                if matches!(parts.items()[..], [Value::Keyword(_), Value::Str(_)]) =>
            {
                format!("{}: {}", parts[0].words(), parts[1].words())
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
    fn value_is_written_like_json_without_needless_quotes() {
        for (edn, words) in [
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
            assert_eq!(value(edn).words(), words);
        }
    }
}
