//! Finds the environment variables that a program seems to read, because another value makes it another build.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Runtime libraries name these variables, and they differ between shells without tuning a node.
#[rustfmt::skip]
const SHELL_VARIABLES: &[&str] = &[
    "_", "COLORTERM", "COLUMNS", "HOME", "HOSTNAME", "LANG", "LINES", "NO_COLOR", "OLDPWD", "PATH", "PWD",
    "RUST_BACKTRACE", "SHELL", "SHLVL", "TERM", "TMPDIR", "USER",
];

/// Returns a word `NAME=HASH` for each variable that is set and that the program mentions. Stores get shared and a
/// value may be a secret, so the hash has only 16 bits.
pub(super) fn variable_stamps(is_mentioned: impl Fn(&str) -> bool) -> BTreeSet<String> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value)))
        .filter(|(name, _)| !SHELL_VARIABLES.contains(&&**name) && is_mentioned(name))
        .map(|(name, value)| {
            let mut hasher = DefaultHasher::new();
            value.hash(&mut hasher);
            format!("{name}={:04x}", hasher.finish() as u16)
        })
        .collect()
}

/// Returns the variables in which two [stamps](super::Files::stamp) differ. Returns none if the files differ too, because
/// other code may merely name other variables.
pub(crate) fn changed_variables(before: &str, after: &str) -> BTreeSet<String> {
    let words_before: BTreeSet<&str> = before.split(' ').collect();
    let words_after: BTreeSet<&str> = after.split(' ').collect();
    let mut names = BTreeSet::new();
    for word in words_before.symmetric_difference(&words_after) {
        // A word without `=` is the stamp of a file.
        let Some((name, _)) = word.split_once('=') else {
            return BTreeSet::new();
        };
        names.insert(name.to_owned());
    }
    names
}
