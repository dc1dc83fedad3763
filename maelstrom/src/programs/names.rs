//! Uses a program's path to infer which challenge the program solves. Typical paths are `bin/broadcast-d`,
//! `3a_broadcast.clj` and `ch5b/main`.
//!
//! Fly.io's Gossip Glomers challenges are numbered 1 to 6. Challenges 3, 5 and 6 have several parts, which are
//! identified by letters, as in 3a.

use std::path::Path;

/// Each challenge number, with the words that can stand for that challenge's workload.
#[rustfmt::skip]
const WORKLOAD_WORDS: [(u8, &[&str]); 6] = [
    (1, &["echo"]),
    (2, &["unique", "uniq", "uniqueid", "uniqueids", "uuid", "uuids", "uid", "uids", "guid"]),
    (3, &["broadcast"]),
    (4, &["counter", "gcount", "gcounter"]),
    (5, &["kafka"]),
    (6, &["txn", "txns", "txs", "transaction", "transactions"]),
];

/// Names of Maelstrom workloads and tutorials that are not among Fly.io's challenges, written without `-` or `_`.
/// Each is paired with its workload.
///
/// Without this list, a program for such a workload could be mistaken for a solution to a challenge. For example,
/// `pn-counter` contains a word from [`WORKLOAD_WORDS`], and `06/raft` contains a challenge number.
const OTHER_WORKLOADS: [(&str, &str); 6] = [
    ("pncount", "pn-counter"),
    ("gset", "g-set"),
    ("linkv", "lin-kv"),
    ("raft", "lin-kv"),
    ("listappend", "txn-list-append"),
    ("datomic", "txn-list-append"),
];

/// Words from Fly.io's challenge titles that identify a part. Each tuple holds the challenge number, the word and the
/// part letter. If a name contains several of these words, the earliest entry in this table wins.
const TITLE_WORDS: [(u8, &str, char); 10] = [
    (3, "single", 'a'),
    (3, "efficient", 'd'),
    (3, "fault", 'c'),
    (3, "multi", 'b'),
    (5, "single", 'a'),
    (5, "efficient", 'c'),
    (5, "multi", 'b'),
    (6, "single", 'a'),
    (6, "uncommitted", 'b'),
    (6, "committed", 'c'),
];

/// Words that are common in the name of a solution, but do not identify a challenge. Most come from Fly.io's titles and
/// Maelstrom's workload names. The others are suffixes for a version or a programming language.
#[rustfmt::skip]
const FILLER_WORDS: &[&str] = &[
    "id", "ids", "generation", "generator", "g", "grow", "only", "growonly", "multinode", "singlenode", "tolerant",
    "style", "log", "totally", "available", "read", "rw", "register", "gossip", "part", "p", "i", "ii", "v", "rs", "go",
];

/// Words that refer to the whole series of challenges.
const SERIES_NAMES: [&str; 2] = ["maelstrom", "glomers"];

/// Words that can precede a challenge number, as in `ch3`.
const NUMBER_PREFIXES: [&str; 4] = ["challenge", "chall", "chal", "ch"];

/// Generic program names. For a program with such a name, only its directory can identify the challenge.
#[rustfmt::skip]
const GENERIC_NAMES: [&str; 8] = ["main", "node", "solution", "server", "app", "index", "bin", "out"];

/// Directories that build tools create or require. They carry no information about a program.
#[rustfmt::skip]
const BUILD_DIRECTORIES: [&str; 9] = ["target", "debug", "release", "bin", "build", "cmd", "src", "dist", "out"];

/// The purpose of a program, as inferred from its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The program solves challenge `number`. `part` is `None` if the path does not specify a part.
    Challenge { number: u8, part: Option<char> },
    /// The program is for a workload that is not one of Fly.io's challenges.
    OtherWorkload,
    /// The path does not identify a workload.
    Unknown,
}

/// How strongly a path suggests that the file is a solution to a challenge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Confidence {
    /// The name contains words that are unrelated to any challenge. Examples are `03-cleanup.sh`, `kafka-admin` and
    /// `3a-broadcast/deploy`.
    Weak,
    /// The name matches a challenge, but could also belong to an unrelated program. Examples are `echo`, `kafka2` and
    /// `3a/main`.
    Plausible,
    /// The name clearly belongs to a solution. Examples are `maelstrom-echo`, `3a-broadcast` and `ch3a`.
    Certain,
}

/// The words of one component of a path, in lowercase.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Words(Vec<String>);

/// The name of a program. It consists of the program's relative path, without any build directories. Two builds of the
/// same program, such as `target/debug/echo` and `target/release/echo`, therefore have the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ProgramName {
    /// The file stem, followed by the parent directories, innermost first. Never empty.
    components: Vec<Words>,
    extension: Option<String>,
}

impl ProgramName {
    pub(super) fn from_path(path: &Path) -> ProgramName {
        let file = path.file_name().unwrap_or_default().to_string_lossy();
        let (stem, extension) = match file.rsplit_once('.') {
            Some(("a", "out")) => ("out", None),
            Some((stem, extension)) if extension.chars().all(|c| c.is_ascii_alphabetic()) => {
                (stem, Some(extension.to_owned()))
            }
            _ => (&*file, None),
        };
        let directories = path
            .iter()
            .rev()
            .skip(1)
            .map(|directory| directory.to_string_lossy())
            .filter(|directory| !BUILD_DIRECTORIES.contains(&&**directory));
        let mut components = vec![Words::split(stem)];
        components.extend(directories.map(|directory| Words::split(&directory)));
        components.dedup();
        ProgramName {
            components,
            extension,
        }
    }

    fn stem(&self) -> &Words {
        &self.components[0]
    }

    /// Returns whether any of `words` appears in the file stem or equals the extension.
    pub(super) fn has_word(&self, words: &[&str]) -> bool {
        self.stem().contains_any(words)
            || self
                .extension
                .as_deref()
                .is_some_and(|extension| words.contains(&extension))
    }

    /// Returns whether the file name without its extension equals `word`.
    pub(super) fn has_stem(&self, word: &str) -> bool {
        self.stem().0 == [word]
    }

    /// Returns the Maelstrom workload that the path names, if that workload is not among Fly.io's challenges.
    pub(super) fn other_workload(&self) -> Option<&'static str> {
        self.components.iter().find_map(Words::other_workload)
    }

    /// Returns whether the name of any parent directory is in `directories`.
    pub(super) fn is_in_directory(&self, directories: &[&str]) -> bool {
        self.components[1..]
            .iter()
            .any(|directory| directory.0.len() == 1 && directory.contains_any(directories))
    }

    /// Returns whether this file takes precedence over `other`. A file in the repository root takes precedence over a
    /// file with the same stem in a subdirectory. For example, `maelstrom-echo` shadows `old/maelstrom-echo`.
    pub(super) fn shadows(&self, other: &ProgramName) -> bool {
        self.components.len() == 1 && other.components.len() > 1 && self.stem() == other.stem()
    }

    /// Infers what the program is for. If the path contains both a workload name and a challenge number, the workload
    /// name takes precedence. The purpose is unknown if the path contains workload names from two different challenges,
    /// as `kafka/target/debug/echo` does.
    pub(super) fn purpose(&self) -> Purpose {
        let innermost_workload = self.components.iter().find(|words| {
            words.is_other_workload() || words.challenge_from_workload_name().is_some()
        });
        if innermost_workload.is_some_and(Words::is_other_workload) {
            return Purpose::OtherWorkload;
        }
        let mut challenges: Vec<u8> = self
            .components
            .iter()
            .filter_map(Words::challenge_from_workload_name)
            .collect();
        challenges.dedup();
        let number = match challenges[..] {
            [] => self
                .components
                .iter()
                .find_map(Words::challenge_from_digits),
            [number] => Some(number),
            _ => None,
        };
        number.map_or(Purpose::Unknown, |number| Purpose::Challenge {
            number,
            part: self.part(number),
        })
    }

    /// Returns the part of challenge `number` that the path specifies, if any.
    fn part(&self, number: u8) -> Option<char> {
        // Ignore directories above the challenge's directory. In `c/broadcast/main`, for example, `c` means the C
        // language, not part `c`.
        let outermost_index = self
            .components
            .iter()
            .rposition(Words::identifies_challenge)?;
        self.components[..=outermost_index]
            .iter()
            .find_map(|words| words.part(number))
    }

    pub(super) fn confidence(&self) -> Confidence {
        if self.stem().is_certain() {
            return Confidence::Certain;
        }
        let is_plausible = self
            .components
            .iter()
            .take_while(|words| words.has_only_known_words())
            .any(|words| words.identifies_challenge() || words.contains_any(&SERIES_NAMES));
        if is_plausible {
            Confidence::Plausible
        } else {
            Confidence::Weak
        }
    }
}

impl Words {
    /// Splits a name into words and numbers. For example, `ch3aFaultTolerant` becomes `ch 3 a fault tolerant`.
    fn split(name: &str) -> Words {
        let mut spaced_name = String::new();
        let mut previous = ' ';
        for c in name.chars() {
            let starts_word = previous.is_ascii_digit() != c.is_ascii_digit()
                || (previous.is_lowercase() && c.is_uppercase());
            if starts_word {
                spaced_name.push(' ');
            }
            spaced_name.push(if c.is_alphanumeric() { c } else { ' ' });
            previous = c;
        }
        Words(
            spaced_name
                .split_whitespace()
                .map(str::to_lowercase)
                .collect(),
        )
    }

    fn contains_any(&self, words: &[&str]) -> bool {
        self.0.iter().any(|word| words.contains(&&**word))
    }

    /// Returns whether all words are typical of a solution's name.
    fn has_only_known_words(&self) -> bool {
        self.0.iter().all(|word| is_known_word(word))
    }

    /// Returns whether these words justify [`Confidence::Certain`]. That takes two of three clues:
    /// a workload, a part such as `3a`, and a word such as `maelstrom` or `challenge`.
    fn is_certain(&self) -> bool {
        let has_workload = self.challenge_from_workload_name().is_some();
        let has_number_prefix = self.contains_any(&NUMBER_PREFIXES);
        let has_part = self.number_before_part_letter().is_some();
        let names_series = has_number_prefix || self.contains_any(&SERIES_NAMES);
        let clues = [has_workload, has_part, names_series];
        self.has_only_known_words() && clues.into_iter().filter(|&clue| clue).count() >= 2
    }

    fn identifies_challenge(&self) -> bool {
        self.challenge_from_workload_name().is_some() || self.challenge_from_digits().is_some()
    }

    /// Looks for a word that stands for a workload, and returns that workload's challenge number, such as 5 for
    /// `kafka`.
    fn challenge_from_workload_name(&self) -> Option<u8> {
        self.0.iter().find_map(|word| challenge_for_word(word))
    }

    fn is_other_workload(&self) -> bool {
        self.other_workload().is_some()
    }

    fn other_workload(&self) -> Option<&'static str> {
        (0..self.0.len()).find_map(|start| {
            let rest = self.0[start..].concat();
            OTHER_WORKLOADS
                .iter()
                .find(|(name, _)| rest.starts_with(name))
                .map(|&(_, workload)| workload)
        })
    }

    /// Parses a challenge number from the digits in a name such as `3a-gossip`, `04` or `challenge_5`. Returns `None`
    /// if the digits probably mean something else, as in `03-cleanup` or `v2`.
    fn challenge_from_digits(&self) -> Option<u8> {
        self.number_before_part_letter().or_else(|| {
            let is_prefix = |word: &str| {
                word == "c" || NUMBER_PREFIXES.contains(&word) || SERIES_NAMES.contains(&word)
            };
            let number = self.0.iter().find(|word| !is_prefix(word))?.parse().ok()?;
            (self.has_only_known_words() && (1..=6).contains(&number)).then_some(number)
        })
    }

    /// Returns the challenge number if a part letter follows it, as in `3a`.
    fn number_before_part_letter(&self) -> Option<u8> {
        self.0.array_windows().find_map(|[word, next]| {
            let number = word.parse().ok()?;
            part_letter(number, next).map(|_| number)
        })
    }

    /// Returns the part of challenge `number` that the words specify. A part is specified by its letter, or by a word
    /// from its title.
    fn part(&self, number: u8) -> Option<char> {
        self.part_from_letter(number)
            .or_else(|| self.part_from_title(number))
    }

    fn part_from_letter(&self, number: u8) -> Option<char> {
        self.0.iter().enumerate().find_map(|(index, word)| {
            // A letter directly before the challenge number is not a part letter. In
            // `c3-broadcast`, for example, `c` stands for "challenge".
            let is_prefix = self
                .0
                .get(index + 1)
                .is_some_and(|next| next.parse() == Ok(number));
            if is_prefix {
                None
            } else {
                part_letter(number, word)
            }
        })
    }

    fn part_from_title(&self, number: u8) -> Option<char> {
        let words = &self.0;
        let &(_, _, part) = TITLE_WORDS.iter().find(|(title_number, title, _)| {
            *title_number == number && words.iter().any(|word| word.starts_with(title))
        })?;
        // The titles of 3d and 3e differ only in their endings: "Part I" and "Part II".
        let is_second_part = words.last().is_some_and(|last| last == "2" || last == "ii");
        if part == 'd' && is_second_part {
            Some('e')
        } else {
            Some(part)
        }
    }
}

/// Returns whether `word` is typical of a solution's name.
fn is_known_word(word: &str) -> bool {
    let is_number = word.parse::<u8>().is_ok();
    let is_part_letter = matches!(word.parse(), Ok('a'..='e'));
    is_number
        || is_part_letter
        || challenge_for_word(word).is_some()
        || TITLE_WORDS.iter().any(|(_, title, _)| *title == word)
        || FILLER_WORDS.contains(&word)
        || SERIES_NAMES.contains(&word)
        || NUMBER_PREFIXES.contains(&word)
        || GENERIC_NAMES.contains(&word)
}

fn challenge_for_word(word: &str) -> Option<u8> {
    WORKLOAD_WORDS
        .iter()
        .find(|(_, names)| names.contains(&word))
        .map(|&(number, _)| number)
}

/// Parses `word` as a part letter. Returns `None` if challenge `number` has no such part.
fn part_letter(number: u8, word: &str) -> Option<char> {
    match (number, word.parse().ok()?) {
        (3, letter @ 'a'..='e') | (5 | 6, letter @ 'a'..='c') => Some(letter),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::Confidence::{Certain, Plausible, Weak};
    use super::*;

    #[test]
    fn path_determines_challenge_and_confidence() {
        for (path, challenge, confidence) in [
            ("maelstrom-g-counter", "4", Certain),
            ("broadcast_3b", "3b", Certain),
            ("src/3a_broadcast.clj", "3a", Certain),
            ("ch3a", "3a", Certain),
            ("challenge-1-echo", "1", Certain),
            ("target/debug/unique_ids", "2", Plausible),
            ("bin/broadcast-d", "3d", Plausible),
            ("broadcast2", "3", Plausible),
            ("05-kafka.sh", "5", Plausible),
            ("c1-echo", "1", Plausible),
            ("c3-broadcast", "3", Plausible),
            ("c3c", "3c", Plausible),
            ("c/broadcast/a.out", "3", Plausible),
            ("3A-Broadcast/solution", "3a", Plausible),
            ("05-log/b/main", "5b", Plausible),
            ("broadcast/3e/broadcast", "3e", Plausible),
            ("04-broadcast-multi-node/node", "3b", Plausible),
            ("EfficientBroadcast2.py", "3e", Plausible),
            ("6/read_uncommitted", "6b", Plausible),
            (
                "target/x86_64-unknown-linux-gnu/release/txn",
                "6",
                Plausible,
            ),
            ("kafka-b/target/debug/echo", "unknown", Plausible),
            ("target/release/gossip-glomers", "unknown", Plausible),
            ("3a-gossip-v2-final", "3a", Weak),
            ("3a-broadcast/deploy.py", "3a", Weak),
            ("start-kafka.sh", "5", Weak),
            ("challenge_4_pn_counter/main", "other", Weak),
            ("txn-list-append", "other", Weak),
            ("scripts/03-cleanup.sh", "unknown", Weak),
            ("guide.sh", "unknown", Weak),
            ("v2/python3-node", "unknown", Weak),
            ("main", "unknown", Weak),
        ] {
            let name = ProgramName::from_path(Path::new(path));
            let actual_challenge = match name.purpose() {
                Purpose::Challenge { number, part } => {
                    format!("{number}{}", part.map_or_default(String::from))
                }
                Purpose::OtherWorkload => "other".to_owned(),
                Purpose::Unknown => "unknown".to_owned(),
            };
            assert_eq!(
                (&*actual_challenge, name.confidence()),
                (challenge, confidence),
                "{path}"
            );
        }
    }
}
