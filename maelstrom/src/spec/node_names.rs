//! Derives the node names from the command-line options.

use std::collections::BTreeSet;

use super::TestConfig;
use crate::history::read_text;
use eddy_harness::tools::limits::NODES;

/// The size of Maelstrom's default cluster, whose nodes are numbered from 1.
pub(super) const DEFAULT_NODE_COUNT: usize = 5;

/// The maximum length of a node name, in bytes. Node names are also used as file names.
const NAME_BYTES_MAX: usize = 64;

/// Returns the node names of a test. As in Maelstrom, `--node-count` takes precedence, and gives the names `n0`, `n1`
/// and so on. Without it, the names come from `--node`, `--nodes` and `--nodes-file`. If none of these options is
/// given, the names are Maelstrom's defaults, `n1` to `n5`, except that `--crashes N` needs 2N + 1 nodes.
///
/// # Errors
///
/// Returns an error if the `--nodes-file` is unreadable or lists no nodes, or if a name is invalid or repeated.
pub(super) fn node_names(config: &TestConfig) -> Result<Vec<String>, String> {
    let has_names =
        config.nodes_file.is_some() || config.nodes.is_some() || !config.node.is_empty();
    let default_count = match config.crashes {
        Some(crashes) if !has_names => Some(2 * crashes + 1),
        _ => None,
    };
    let names = match config.node_count.or(default_count) {
        Some(count) => (0..count).map(|node| format!("n{node}")).collect(),
        None => explicit_names(config)?,
    };
    if NODES.is_exceeded_by(names.len()) {
        return Err(format!("{} nodes exceed the limit of {NODES}", names.len()));
    }
    let mut seen = BTreeSet::new();
    if let Some(duplicate) = names.iter().find(|name| !seen.insert(*name)) {
        return Err(format!("node {duplicate:?} is named twice"));
    }
    names.iter().try_for_each(|name| validate_name(name))?;
    Ok(names)
}

fn explicit_names(config: &TestConfig) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    if let Some(file) = &config.nodes_file {
        let path = file.display();
        let text = read_text(file).map_err(|error| format!("--nodes-file {path}: {error:#}"))?;
        for (index, line) in text.lines().enumerate() {
            for name in names_in_file(line) {
                validate_name(name)
                    .map_err(|error| format!("--nodes-file {path}: line {}: {error}", index + 1))?;
                names.push(name.to_owned());
            }
        }
        if names.is_empty() {
            return Err(format!(
                "--nodes-file {path} names no nodes: expected one name on each line"
            ));
        }
    }
    if let Some(list) = &config.nodes {
        let count = list.trim();
        if count.parse::<u64>().is_ok() {
            return Err(format!(
                "--nodes takes the names of nodes, separated by commas: did you mean --node-count {count}? \
                 (-n {count} is one node with this name)"
            ));
        }
        names.extend(list.split(',').map(|name| name.trim().to_owned()));
    }
    names.extend(config.node.iter().cloned());
    if names.is_empty() {
        names.extend((1..=DEFAULT_NODE_COUNT).map(|node| format!("n{node}")));
    }
    Ok(names)
}

/// Returns the names in the text of a `--nodes-file`. Maelstrom expects one name per line. Eddy also accepts names that
/// are quoted, or separated by spaces, commas or semicolons. A line that begins with `#` is a comment.
fn names_in_file(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |c: char| c.is_whitespace() || c == ',' || c == ';';
    text.lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .flat_map(move |line| line.split(is_separator))
        .map(|name| name.trim_matches(['"', '\'']))
        .filter(|name| !name.is_empty())
}

/// Rejects invalid names. Eddy uses a node's name in the paths of the node's log file and data directory. With a name
/// such as `../x`, those paths would lead outside the run directory.
fn validate_name(name: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_alphanumeric() || "-_.".contains(c);
    let problem = if name.is_empty() {
        "it is empty"
    } else if name.len() > NAME_BYTES_MAX {
        "it is longer than 64 bytes"
    } else if !name.chars().all(is_allowed) || name.starts_with('.') {
        "names consist of letters, digits, hyphens, underscores and dots, and do not begin with a dot"
    } else if is_client_name(name) {
        "names of the form c1 belong to clients"
    } else if crate::service::NAMES.contains(&name) {
        "it is the name of a service"
    } else {
        return Ok(());
    };
    Err(format!("a node cannot be called {name:?}: {problem}"))
}

fn is_client_name(name: &str) -> bool {
    let digits = name.strip_prefix('c').unwrap_or_default();
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_file_accepts_comments_quotes_and_separators() {
        for text in [
            "n1\nn2",
            "n1\r\nn2\r\n\r\n",
            "# my nodes\n  n1  \n\"n2\"\n",
            "n1;n2",
            "n1, n2",
        ] {
            assert_eq!(
                names_in_file(text).collect::<Vec<_>>(),
                ["n1", "n2"],
                "{text:?}"
            );
        }
    }

    #[test]
    fn bad_name_in_a_file_is_reported_with_its_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "# my nodes\n[n0]\n").unwrap();
        let config = TestConfig {
            nodes_file: Some(file.path().to_owned()),
            ..TestConfig::default()
        };
        let error = node_names(&config).unwrap_err();
        let place = format!("--nodes-file {}: line 2: ", file.path().display());
        assert!(error.starts_with(&place), "{error}");
    }

    #[test]
    fn unsafe_and_reserved_names_are_rejected() {
        for (name, problem) in [
            ("../x", "letters, digits"),
            ("a/b", "letters, digits"),
            (r"a\b", "letters, digits"),
            ("..", "dot"),
            (".hidden", "dot"),
            ("a b", "letters"),
            ("a\n", "letters"),
            ("", "empty"),
            ("c0", "clients"),
            ("c17", "clients"),
            ("lin-kv", "service"),
        ] {
            let error = validate_name(name).expect_err(name);
            assert!(error.contains(problem), "{name:?}: {error}");
        }
        for name in ["n0", "c", "cat", "node-1.example", "Łódź"] {
            assert_eq!(validate_name(name), Ok(()), "{name}");
        }
        assert!(validate_name(&"n".repeat(65)).is_err());
    }
}
