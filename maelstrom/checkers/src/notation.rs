//! A compact notation for writing histories in checker tests.

use crate::edn::{self, Value};
use crate::history::{History, Operation, read_edn};

/// Parses a history that has one entry per line. Each line has the form `PROCESS KIND F VALUE`, optionally followed by
/// more `:field value` pairs. For example:
///
/// ```text
/// 0 invoke add 1
/// 0 ok add 1
/// 1 invoke read nil :final? true
/// ```
///
/// `KIND` is Jepsen's `:type`, and `F` is Jepsen's `:f`, the name of the operation. An entry may have an explicit
/// `:time` in nanoseconds. By default, the entries are 10 ms apart, starting at zero.
pub fn history(text: &str) -> History {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let maps: Vec<String> = lines
        .enumerate()
        .map(|(i, line)| {
            let words: Vec<&str> = line.splitn(4, ' ').collect();
            let [process, kind, f, rest] = words[..] else {
                panic!("an entry is PROCESS KIND F VALUE, not {line:?}");
            };
            let process = process.replace("nemesis", ":nemesis");
            let time = if rest.contains(" :time ") {
                String::new()
            } else {
                format!(":time {}", i * 10_000_000)
            };
            format!("{{{time} :process {process} :type :{kind} :f :{f} :value {rest}}}")
        })
        .collect();
    read_edn(&maps.join("\n")).expect("the notation is EDN")
}

/// Parses a single entry.
pub fn operation(line: &str) -> Operation {
    history(line).get(0).expect("one line").clone()
}

/// Parses EDN text, and panics if it is invalid.
pub fn value(text: &str) -> Value {
    edn::parse(text).expect("the text is EDN")
}
