//! Infers which challenge a program solves from a path such as `bin/broadcast-d`, `3a_broadcast.clj` or `ch5b/main`.

use std::path::Path;

/// The words that identify each challenge, by challenge number.
#[rustfmt::skip]
const WORKLOADS: [(u8, &[&str]); 6] = [
    (1, &["echo"]),
    (2, &["unique", "uniq", "uniqueid", "uniqueids", "uuid", "uuids", "uid", "uids", "guid"]),
    (3, &["broadcast"]),
    (4, &["counter", "gcount", "gcounter"]),
    (5, &["kafka"]),
    (6, &["txn", "txns", "txs", "transaction", "transactions"]),
];

/// Maelstrom's other workloads, without separators. They must be recognized because their names contain words from
/// [`WORKLOADS`] or appear next to a challenge number.
const OTHER_WORKLOADS: [&str; 6] = ["pncount", "gset", "linkv", "listappend", "datomic", "raft"];

/// Words from Fly.io's challenge titles, each with the challenge number and the part that it identifies. The first
/// match wins.
const TITLES: [(u8, &str, char); 10] = [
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

/// The remaining words of Fly.io's titles and Maelstrom's workloads, and the suffixes of versions and languages.
#[rustfmt::skip]
const FILLERS: &[&str] = &[
    "id", "ids", "generation", "generator", "g", "grow", "only", "growonly", "multinode", "singlenode", "tolerant",
    "style", "log", "totally", "available", "read", "rw", "register", "gossip", "part", "p", "i", "ii", "v", "rs", "go",
];

/// Words that name the whole series of challenges.
const SERIES: [&str; 2] = ["maelstrom", "glomers"];

/// Words that precede a challenge number.
const LABELS: [&str; 4] = ["challenge", "chall", "chal", "ch"];

/// Generic program names. For these, the directory name identifies the challenge.
#[rustfmt::skip]
const GENERIC: [&str; 8] = ["main", "node", "solution", "server", "app", "index", "bin", "out"];

/// Directories that build tools create or require. They carry no information about a program.
#[rustfmt::skip]
const BUILD_DIRECTORIES: [&str; 9] = ["target", "debug", "release", "bin", "build", "cmd", "src", "dist", "out"];

/// The purpose of a program, as inferred from its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The program solves a challenge, or only one part of it.
    Challenge { number: u8, part: Option<char> },
    /// The program is for a workload that is not one of Fly.io's challenges.
    OtherWorkload,
    /// The path does not identify a workload.
    Unknown,
}

/// How strongly a path suggests that its file is a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Confidence {
    /// The name contains words unrelated to any challenge: `03-cleanup.sh`, `kafka-admin`, `3a-broadcast/deploy`.
    Weak,
    /// The name matches a challenge, but could also belong to an unrelated program: `echo`, `kafka2`, `3a/main`.
    Plausible,
    /// The name can only mean a challenge: `maelstrom-echo`, `3a-broadcast`, `ch3a`.
    Certain,
}

/// The words of one component of a path, in lowercase.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Words(Vec<String>);

/// A relative path without its build directories. Two builds of one program, such as `target/debug/echo` and
/// `target/release/echo`, have equal names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Name {
    /// The file name, followed by its parent directories from the inside out. Never empty.
    components: Vec<Words>,
    extension: Option<String>,
}

impl Name {
    pub fn of(path: &Path) -> Name {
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
        let mut components = vec![Words::of(stem)];
        components.extend(directories.map(|directory| Words::of(&directory)));
        components.dedup();
        Name {
            components,
            extension,
        }
    }

    /// Returns whether the file's name or its extension has one of these words.
    pub fn has_word(&self, words: &[&str]) -> bool {
        self.components[0].has(words)
            || self
                .extension
                .as_deref()
                .is_some_and(|it| words.contains(&it))
    }

    /// Returns whether the file's name is this word, apart from its extension.
    pub fn is_called(&self, word: &str) -> bool {
        self.components[0].0 == [word]
    }

    /// Returns whether the file is below a directory with one of these names.
    pub fn is_below(&self, directories: &[&str]) -> bool {
        self.components[1..]
            .iter()
            .any(|directory| directory.0.len() == 1 && directory.has(directories))
    }

    /// Returns whether this file is at the top of the repository and `other` is a file of the same name in a
    /// subdirectory, such as `old/maelstrom-echo`.
    pub fn hides(&self, other: &Name) -> bool {
        self.components.len() == 1
            && other.components.len() > 1
            && self.components[0] == other.components[0]
    }

    /// Returns the challenge that the path names. A workload name takes precedence over a number. A path that names two
    /// workloads, such as `kafka/target/debug/echo`, has an unknown purpose.
    pub fn purpose(&self) -> Purpose {
        let nearest = self
            .components
            .iter()
            .find(|words| words.is_other_workload() || words.workload().is_some());
        if nearest.is_some_and(Words::is_other_workload) {
            return Purpose::OtherWorkload;
        }
        let mut workloads: Vec<u8> = self.components.iter().filter_map(Words::workload).collect();
        workloads.dedup();
        let number = match workloads[..] {
            [] => self.components.iter().find_map(Words::number),
            [number] => Some(number),
            _ => None,
        };
        number.map_or(Purpose::Unknown, |number| Purpose::Challenge {
            number,
            part: self.part(number),
        })
    }

    fn part(&self, number: u8) -> Option<char> {
        // A directory `c` above the challenge's directory is the C language, not part c.
        let outermost = self.components.iter().rposition(Words::names_challenge)?;
        self.components[..=outermost]
            .iter()
            .find_map(|words| words.part(number))
    }

    pub fn confidence(&self) -> Confidence {
        if self.components[0].is_certain() {
            return Confidence::Certain;
        }
        let is_plain = self
            .components
            .iter()
            .take_while(|words| words.has_only_known_words())
            .any(|words| words.names_challenge() || words.has(&SERIES));
        if is_plain {
            Confidence::Plausible
        } else {
            Confidence::Weak
        }
    }
}

impl Words {
    /// Splits a name into words and numbers: `ch3aFaultTolerant` gives `ch 3 a fault tolerant`.
    fn of(name: &str) -> Words {
        let mut spaced = String::new();
        let mut previous = ' ';
        for c in name.chars() {
            let starts_word = previous.is_ascii_digit() != c.is_ascii_digit()
                || (previous.is_lowercase() && c.is_uppercase());
            if starts_word {
                spaced.push(' ');
            }
            spaced.push(if c.is_alphanumeric() { c } else { ' ' });
            previous = c;
        }
        Words(spaced.split_whitespace().map(str::to_lowercase).collect())
    }

    fn has(&self, words: &[&str]) -> bool {
        self.0.iter().any(|word| words.contains(&&**word))
    }

    /// Returns whether every word can occur in the name of a challenge.
    fn has_only_known_words(&self) -> bool {
        self.0.iter().all(|word| {
            workload(word).is_some()
                || word.parse::<u8>().is_ok()
                || matches!(word.parse(), Ok('a'..='e'))
                || TITLES.iter().any(|(_, title, _)| title == word)
                || [FILLERS, &SERIES, &LABELS, &GENERIC]
                    .iter()
                    .any(|known| known.contains(&&**word))
        })
    }

    fn is_certain(&self) -> bool {
        let (has_workload, has_label) = (self.workload().is_some(), self.has(&LABELS));
        let has_part = self.numbered_part().is_some();
        self.has_only_known_words()
            && (self.has(&SERIES) && (has_workload || has_part)
                || has_part && (has_workload || has_label)
                || has_label && has_workload)
    }

    fn names_challenge(&self) -> bool {
        self.workload().is_some() || self.number().is_some()
    }

    fn workload(&self) -> Option<u8> {
        self.0.iter().find_map(|word| workload(word))
    }

    fn is_other_workload(&self) -> bool {
        (0..self.0.len()).any(|start| {
            let rest = self.0[start..].concat();
            OTHER_WORKLOADS.iter().any(|name| rest.starts_with(name))
        })
    }

    /// Returns the number in `3a-gossip`, `04` or `challenge_5`, but not in `03-cleanup` or `v2`.
    fn number(&self) -> Option<u8> {
        self.numbered_part().or_else(|| {
            let is_label =
                |word: &str| word == "c" || LABELS.contains(&word) || SERIES.contains(&word);
            let number = self.0.iter().find(|word| !is_label(word))?.parse().ok()?;
            (self.has_only_known_words() && (1..=6).contains(&number)).then_some(number)
        })
    }

    /// Returns the challenge number if a part letter follows it, as in `3a`.
    fn numbered_part(&self) -> Option<u8> {
        self.0.windows(2).find_map(|pair| {
            let number = pair[0].parse().ok()?;
            part_letter(number, &pair[1]).map(|_| number)
        })
    }

    /// Returns the part of a challenge that the words identify, either by letter or by title.
    fn part(&self, number: u8) -> Option<char> {
        let words = &self.0;
        let letter = words.iter().enumerate().find_map(|(index, word)| {
            // In `c3-broadcast`, the letter abbreviates "challenge".
            let is_label = words
                .get(index + 1)
                .is_some_and(|next| next.parse() == Ok(number));
            part_letter(number, word).filter(|_| !is_label)
        });
        letter.or_else(|| {
            let &(_, _, part) = TITLES.iter().find(|(title_number, title, _)| {
                *title_number == number && words.iter().any(|word| word.starts_with(title))
            })?;
            let is_second_part = words.last().is_some_and(|last| last == "2" || last == "ii");
            Some(if part == 'd' && is_second_part {
                'e'
            } else {
                part
            })
        })
    }
}

fn workload(word: &str) -> Option<u8> {
    WORKLOADS
        .iter()
        .find(|(_, names)| names.contains(&word))
        .map(|&(number, _)| number)
}

/// Returns the word as a letter, if the challenge has such a part.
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
    fn path_determines_challenge_and_clarity() {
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
            let name = Name::of(Path::new(path));
            let found = match name.purpose() {
                Purpose::Challenge { number, part } => {
                    format!("{number}{}", part.map(String::from).unwrap_or_default())
                }
                Purpose::OtherWorkload => "other".to_owned(),
                Purpose::Unknown => "unknown".to_owned(),
            };
            assert_eq!(
                (&*found, name.confidence()),
                (challenge, confidence),
                "{path}"
            );
        }
    }
}
