//! Reads from a program's path which challenge it solves: `bin/broadcast-d`, `3a_broadcast.clj`, `ch5b/main`.

use std::path::Path;

/// Words that name a challenge, by its number. A word also matches with an ending, as in `transactions`.
const WORKLOADS: [(u8, &[&str]); 6] = [
    (1, &["echo"]),
    (2, &["uniq", "uuid", "uid", "guid"]),
    (3, &["broadcast"]),
    (4, &["counter", "gcount", "growonly"]),
    (5, &["kafka"]),
    (6, &["txn", "txs", "transaction", "totally"]),
];

/// Maelstrom's other workloads, without separators. Their names contain words of [`WORKLOADS`], or appear beside a
/// challenge's number.
const OTHER_WORKLOADS: [&str; 6] = ["pncount", "gset", "linkv", "listappend", "datomic", "raft"];

/// Words of Fly.io's titles that name a part of a challenge. The first match wins.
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

/// What a path says about its program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The program solves a challenge, or only one part of it.
    Challenge { number: u8, part: Option<char> },
    /// The program is for a workload that is not one of Fly.io's challenges.
    OtherWorkload,
    /// The path says nothing.
    Unknown,
}

/// Returns what a relative path says. A workload's name counts more than a number. A path that names two workloads,
/// such as `kafka/target/debug/echo`, says nothing.
pub(super) fn purpose(path: &Path) -> Purpose {
    let names = names(path);
    let is_named = |words: &&Vec<String>| {
        is_other_workload(words) || words.iter().any(|word| workload(word).is_some())
    };
    if names
        .iter()
        .find(is_named)
        .is_some_and(|words| is_other_workload(words))
    {
        return Purpose::OtherWorkload;
    }
    let mut workloads: Vec<u8> = names
        .iter()
        .filter_map(|words| words.iter().find_map(|word| workload(word)))
        .collect();
    workloads.dedup();
    let number = match workloads[..] {
        [] => names.iter().find_map(|words| challenge_number(words)),
        [number] => Some(number),
        _ => None,
    };
    number.map_or(Purpose::Unknown, |number| Purpose::Challenge {
        number,
        part: named_part(path, number),
    })
}

/// Returns the part of a challenge that a path names.
pub(super) fn named_part(path: &Path, number: u8) -> Option<char> {
    names(path).iter().find_map(|words| part(number, words))
}

/// Returns the words of a file's name, and then those of each directory above it.
fn names(path: &Path) -> Vec<Vec<String>> {
    path.iter()
        .rev()
        .map(|name| words(&name.to_string_lossy()))
        .collect()
}

/// Splits a file's name into lowercase words and numbers: `ch3aFaultTolerant.py` gives `ch 3 a fault tolerant`.
pub(super) fn words(name: &str) -> Vec<String> {
    let stem = match name.rsplit_once('.') {
        Some((stem, extension)) if extension.chars().all(|c| c.is_ascii_alphabetic()) => stem,
        _ => name,
    };
    let mut spaced = String::new();
    let mut previous = ' ';
    for c in stem.chars() {
        let starts_word = previous.is_ascii_digit() != c.is_ascii_digit()
            || (previous.is_lowercase() && c.is_uppercase());
        if starts_word {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

fn is_other_workload(words: &[String]) -> bool {
    (0..words.len()).any(|start| {
        let rest = words[start..].concat();
        OTHER_WORKLOADS.iter().any(|name| rest.starts_with(name))
    })
}

fn workload(word: &str) -> Option<u8> {
    WORKLOADS
        .iter()
        .find(|(_, names)| names.iter().any(|name| word.starts_with(name)))
        .map(|&(number, _)| number)
}

/// Returns the number of a name such as `3a`, `04-gossip` or `challenge_5`, but not of `python3` or `v2`.
fn challenge_number(words: &[String]) -> Option<u8> {
    let is_label = |word: &str| {
        ["c", "ch", "p", "ex", "part", "task", "day", "lab"].contains(&word)
            || word.starts_with("chal")
            || word.starts_with("glomer")
            || word == "maelstrom"
    };
    (0..words.len())
        .filter(|&index| index == 0 || is_label(&words[index - 1]))
        .filter_map(|index| words[index].parse().ok())
        .find(|number| (1..=6).contains(number))
}

/// Returns the part of a challenge that a name gives: as a letter, or by its title.
fn part(number: u8, words: &[String]) -> Option<char> {
    let letters = match number {
        3 => 'a'..='e',
        5 | 6 => 'a'..='c',
        _ => return None,
    };
    let letter = |(index, word): (usize, &String)| {
        // In `c3-broadcast`, the letter abbreviates "challenge".
        let labels_number = words
            .get(index + 1)
            .is_some_and(|next| next.parse() == Ok(number));
        word.parse()
            .ok()
            .filter(|letter| letters.contains(letter) && !labels_number)
    };
    if let Some(letter) = words.iter().enumerate().find_map(letter) {
        return Some(letter);
    }
    let &(_, _, part) = TITLES
        .iter()
        .find(|(of, title, _)| *of == number && words.iter().any(|word| word.starts_with(title)))?;
    let is_sequel = words
        .last()
        .is_some_and(|last| ["2", "ii", "two"].contains(&&**last));
    Some(if part == 'd' && is_sequel { 'e' } else { part })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_names_its_challenge() {
        for (path, expected) in [
            ("maelstrom-g-counter", "4"),
            ("target/debug/unique_ids", "2"),
            ("bin/broadcast-d", "3d"),
            ("broadcast_3b", "3b"),
            ("src/3a_broadcast.clj", "3a"),
            ("c1-echo", "1"),
            ("c3-broadcast", "3"),
            ("c3c", "3c"),
            ("ch3a", "3a"),
            ("3A-Broadcast/solution", "3a"),
            ("05-log/b/main", "5b"),
            ("broadcast/3e/broadcast", "3e"),
            ("04-broadcast-multi-node/node", "3b"),
            ("EfficientBroadcast2.py", "3e"),
            ("6/read_uncommitted", "6b"),
            ("target/x86_64-unknown-linux-gnu/release/txn", "6"),
            ("challenge_4_pn_counter/main", "other"),
            ("txn-list-append", "other"),
            ("kafka-b/target/debug/echo", "unknown"),
            ("v2/python3-node", "unknown"),
            ("target/release/gossip-glomers", "unknown"),
        ] {
            let found = match purpose(Path::new(path)) {
                Purpose::Challenge { number, part } => {
                    format!("{number}{}", part.map(String::from).unwrap_or_default())
                }
                Purpose::OtherWorkload => "other".to_owned(),
                Purpose::Unknown => "unknown".to_owned(),
            };
            assert_eq!(found, expected, "{path}");
        }
    }
}
