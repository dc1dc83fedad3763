//! Finds the environment variables that a program seems to read, because another value makes it another build.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use eddy_harness::tools::text::shell_quote;

/// Runtime libraries name these variables, and they differ between shells without tuning a node. The shell's
/// `EDDY_DATA_DIR` never reaches a node.
#[rustfmt::skip]
const SHELL_VARIABLES: &[&str] = &[
    "_", "COLORTERM", "COLUMNS", "EDDY_DATA_DIR", "HOME", "HOSTNAME", "LANG", "LINES", "NO_COLOR", "OLDPWD", "PATH",
    "PWD", "RUST_BACKTRACE", "SHELL", "SHLVL", "TERM", "TMPDIR", "USER",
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

/// The parts of a [stamp](super::Files::stamp).
#[derive(Default)]
pub(crate) struct Stamp<'a> {
    pub files: Vec<&'a str>,
    /// The hash of each variable's value, by its name.
    pub variables: BTreeMap<&'a str, &'a str>,
}

impl<'a> Stamp<'a> {
    pub(crate) fn parse(text: &'a str) -> Stamp<'a> {
        let mut stamp = Stamp::default();
        for word in text.split_whitespace() {
            if let Some((name, hash)) = word.split_once('=') {
                stamp.variables.insert(name, hash);
            } else {
                stamp.files.push(word);
            }
        }
        stamp
    }

    /// Returns the variables in which two stamps differ. Returns none if the files differ too, because other code may
    /// merely name other variables.
    pub(crate) fn changed_variables(&self, other: &Stamp<'a>) -> BTreeSet<&'a str> {
        if self.files != other.files {
            return BTreeSet::new();
        }
        let names = self.variables.keys().chain(other.variables.keys());
        names
            .copied()
            .filter(|name| self.variables.get(name) != other.variables.get(name))
            .collect()
    }

    /// Returns `command` with the environment of this stamp. The values are unknown, so the shell supplies them, and
    /// stops if one is missing. Those of the names `candidates` that the stamp lacks are unset.
    pub(crate) fn in_environment(&self, command: &str, candidates: &BTreeSet<&str>) -> String {
        let mut words = Vec::from_iter(
            self.variables
                .keys()
                .filter(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
                .map(|name| format!("{name}=\"${{{name}?}}\"")),
        );
        let unset = Vec::from_iter(
            candidates
                .iter()
                .filter(|name| !self.variables.contains_key(**name))
                .map(|name| format!("-u {}", shell_quote(name))),
        );
        if !unset.is_empty() {
            words.push(format!("env {}", unset.join(" ")));
        }
        words.push(command.to_owned());
        words.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn command_gets_the_variables_of_its_stamp_or_does_not_run() {
        let script = Stamp::parse("9@1.5 FANOUT=00ff")
            .in_environment("printenv FANOUT TICK", &["FANOUT", "TICK"].into());
        let output = |setup: &str| {
            let output = Command::new("sh")
                .args(["-c", &format!("export TICK=1; {setup}; {script}")])
                .output()
                .unwrap();
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
        };
        assert_eq!(output("FANOUT='2 3'"), ["2 3\n", ""]);
        let [stdout, stderr] = output("unset FANOUT");
        assert!(stdout.is_empty() && stderr.contains("FANOUT"), "{stderr}");
    }
}
