//! Reads `suites.toml`, and checks that Maelstrom commands in the docs use its official options.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::Deserialize;

use crate::links::documents;

#[derive(Clone, Deserialize)]
pub struct Suite {
    pub name: String,
    pub challenge: Option<String>,
    pub bin: String,
    pub args: Option<String>,
    pub options: String,
    #[serde(default)]
    pub fly: BTreeMap<String, f64>,
    #[serde(default)]
    pub ours: BTreeMap<String, f64>,
}

pub fn suites() -> Vec<Suite> {
    let text = include_str!("../../maelstrom/suites.toml");
    let mut file: BTreeMap<String, Vec<Suite>> = toml::from_str(text).unwrap();
    file.remove("suite").unwrap()
}

/// A command that tests one of our programs follows the `make test-SUITE` that builds the program.
#[test]
fn maelstrom_commands_have_the_options_of_their_suites() {
    let suites = suites();
    let mut found = Vec::new();
    documents(Path::new(env!("CARGO_MANIFEST_DIR")), &mut found);
    let mut count = 0;
    for document in found {
        let text = fs::read_to_string(&document).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        for pair in lines.windows(2) {
            if !(pair[1].starts_with("maelstrom test") && pair[1].contains("target/release/")) {
                continue;
            }
            let (make, arguments) = match pair[0].split_once(" ARGS=") {
                Some((make, arguments)) => (make, format!(" -- {}", arguments.trim_matches('\''))),
                None => (pair[0], String::new()),
            };
            let suite = suites
                .iter()
                .find(|suite| make == format!("make test-{}", suite.name))
                .unwrap_or_else(|| panic!("{document:?}: no suite precedes {}", pair[1]));
            let Suite { bin, options, .. } = suite;
            let official =
                format!("maelstrom test --bin target/release/{bin} {options}{arguments}");
            assert_eq!(pair[1], official, "{document:?}");
            count += 1;
        }
    }
    assert!(count >= 10, "only {count} commands");
}
