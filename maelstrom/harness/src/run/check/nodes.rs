//! Rewrites a checker's explanation so that it refers to clients and their nodes instead of Jepsen processes.

use std::collections::BTreeMap;

use super::references::{Part, parts};
use crate::run::workload::Settings;

/// Maps process numbers to client names.
pub(super) type ClientNames = BTreeMap<u64, String>;

/// Replaces the word "process" in `text` with "client", to match the diagrams of the run. Each client sends its
/// requests to one node, and this function adds that node to the client's first mention on each line. For example,
/// `process 3` becomes `client 3 on n1`.
///
/// The node is omitted if the text already names it, or if `settings` lists no nodes. It is also omitted after a
/// plural, as in `clients 3 and 4`.
///
/// If `clients` maps a process number to a name, the name replaces the number: `process 3` might become `client c7`.
pub(super) fn add_node_names(text: &str, settings: &Settings, clients: &ClientNames) -> String {
    let lines = text
        .lines()
        .map(|line| add_node_names_to_line(line, settings, clients));
    lines.collect::<Vec<_>>().join("\n")
}

fn add_node_names_to_line(line: &str, settings: &Settings, clients: &ClientNames) -> String {
    let mut mentioned_processes = Vec::new();
    let mut text = String::with_capacity(line.len());
    let mut consumed_bytes = 0;
    let mut follows_singular_noun = false;
    for part in parts(line) {
        consumed_bytes += part.text().len();
        let process = match part {
            Part::Process(process) => process,
            Part::ProcessNoun(noun) => {
                follows_singular_noun = noun == "process";
                text.push_str(if follows_singular_noun {
                    "client"
                } else {
                    "clients"
                });
                continue;
            }
            other => {
                text.push_str(other.text());
                continue;
            }
        };
        let number = process.parse().ok();
        let name = number.and_then(|process| clients.get(&process));
        text.push_str(name.map_or(process, String::as_str));
        if let Some(node) = number.and_then(|process| settings.node_of(process)) {
            let location = format!(" on {node}");
            let is_already_named = line[consumed_bytes..].starts_with(&location);
            let is_first_mention = !mentioned_processes.contains(&process);
            if follows_singular_noun && is_first_mention && !is_already_named {
                text.push_str(&location);
            }
        }
        mentioned_processes.push(process);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::workload::Echo;

    #[test]
    fn node_is_added_to_the_first_mention_of_a_client() {
        let nodes = ["n0", "n1"].map(str::to_owned).to_vec();
        let settings = Settings::new(&Echo, nodes);
        for (text, expected) in [
            ("process 3 read 1", "client 3 on n1 read 1"),
            (
                "(process 2), then process 2",
                "(client 2 on n0), then client 2",
            ),
            ("process 3 on n1: 1", "client 3 on n1: 1"),
            ("process 0\nprocess 0", "client 0 on n0\nclient 0 on n0"),
            ("every process failed", "every process failed"),
            ("processes 3 and 4", "clients 3 and 4"),
        ] {
            assert_eq!(
                add_node_names(text, &settings, &ClientNames::new()),
                expected
            );
        }
        let settings_without_nodes = Settings::with_unknown_nodes(&Echo);
        assert_eq!(
            add_node_names(
                "process 3",
                &settings_without_nodes,
                &[(3, "c7".to_owned())].into()
            ),
            "client c7"
        );
    }
}
