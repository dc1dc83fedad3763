//! What people say about a file whose names and answers are not the usual ones.

use anyhow::{Result, anyhow, ensure};

use super::answer::Said;
use super::field::Field;
use crate::edn::Value;

/// The meanings that a field can be given.
const FIELDS: [(&str, Field); 16] = [
    ("type", Field::Kind),
    ("process", Field::Process),
    ("f", Field::Function),
    ("value", Field::Value),
    ("answer", Field::Answer),
    ("key", Field::Key),
    ("from", Field::Expected),
    ("to", Field::Replacement),
    ("status", Field::Status),
    ("success", Field::Success),
    ("error", Field::Error),
    ("time", Field::Time),
    ("start", Field::Start),
    ("end", Field::End),
    ("duration", Field::Duration),
    ("ignore", Field::Ignored),
];

/// The meanings that an answer can be given.
const ANSWERS: [(&str, Said); 5] = [
    ("ok", Said::Yes),
    ("fail", Said::No),
    ("info", Said::Open),
    ("empty", Said::Empty),
    ("value", Said::Data),
];

/// The meanings of fields and answers in one file. They take precedence over those that the reader knows.
///
/// ```
/// use eddy_judge::history::{Dialect, Transcript};
///
/// let mut dialect = Dialect::default();
/// dialect.set_field("process", "who")?;
/// dialect.set_answer("fail", "nope")?;
/// let text = r#"{"who": 7, "op": "lock", "result": "nope", "start": 1, "end": 2}"#;
/// assert_eq!(Transcript::read_in(&dialect, text.as_bytes())?.operations(), 1);
/// # Ok::<(), anyhow::Error>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Dialect {
    fields: Vec<(String, Field)>,
    answers: Vec<(String, Said)>,
}

impl Dialect {
    /// Gives the field of this name a meaning: `type`, `process`, `f`, `value`, `answer`, `key`, `from`, `to`,
    /// `status`, `success`, `error`, `time`, `start`, `end`, `duration`, or `ignore` for none.
    ///
    /// # Errors
    ///
    /// There is no such meaning, or the field has one already.
    pub fn set_field(&mut self, meaning: &str, name: &str) -> Result<()> {
        set(&mut self.fields, &FIELDS, meaning, name)
    }

    /// Gives an answer a meaning: `ok` (done), `fail` (certainly not done), `info` (unknown), `empty` (a read found
    /// nothing), or `value` (a value like any other). Texts are given without quotes.
    ///
    /// # Errors
    ///
    /// There is no such meaning, or the answer has one already.
    pub fn set_answer(&mut self, meaning: &str, answer: &str) -> Result<()> {
        set(&mut self.answers, &ANSWERS, meaning, answer)
    }

    pub(super) fn field(&self, name: &str) -> Option<Field> {
        get(&self.fields, name)
    }

    /// The names that were given a meaning.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().map(|(name, _)| &**name)
    }

    pub(crate) fn answer(&self, answer: &Value) -> Option<Said> {
        match answer {
            _ if self.answers.is_empty() => None,
            Value::Nil => get(&self.answers, "null").or(get(&self.answers, "nil")),
            answer => get(&self.answers, &answer.words()),
        }
    }

    pub(crate) fn has_answers(&self) -> bool {
        !self.answers.is_empty()
    }
}

fn get<T: Copy>(given: &[(String, T)], word: &str) -> Option<T> {
    let found = given.iter().find(|(known, _)| known == word);
    found.map(|(_, meaning)| *meaning)
}

fn set<T: Copy>(
    given: &mut Vec<(String, T)>,
    meanings: &[(&str, T)],
    meaning: &str,
    word: &str,
) -> Result<()> {
    let found = meanings.iter().find(|(name, _)| *name == meaning);
    let (_, meaning) = found.ok_or_else(|| {
        let names: Vec<&str> = meanings.iter().map(|(name, _)| *name).collect();
        anyhow!("{meaning:?} is none of {}", names.join(", "))
    })?;
    let word = word.strip_prefix(':').unwrap_or(word);
    ensure!(get(given, word).is_none(), "{word:?} has two meanings");
    given.push((word.to_owned(), *meaning));
    Ok(())
}

/// An option as a shell takes it: `--answer fail=nope`, `--answer 'fail=not now'`.
pub(crate) fn option(name: &str, meaning: &str, word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "_-+.@/:".contains(c);
    match word.chars().all(is_plain) {
        true => format!("--{name} {meaning}={word}"),
        false => format!("--{name} '{meaning}={}'", word.replace('\'', r"'\''")),
    }
}
