//! `scorecard.toml`, in which a user names the command for each challenge.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, bail};
use eddy_bench::host::{Command, on_path};
use eddy_bench::names::unknown;

use super::Program;
use crate::history::read_text;
use crate::suite::Suite;

/// The file that names the programs of a directory.
pub(super) const FILE: &str = "scorecard.toml";

/// Returns the keys of the file that apply to a challenge, the most specific first: `3d`, `3` and `broadcast`.
pub(super) fn keys(suite: &Suite) -> [&str; 3] {
    let challenge = suite.challenge.as_deref().unwrap_or_default();
    [
        challenge,
        suite.challenge_group().unwrap_or_default(),
        &suite.bin,
    ]
}

/// Reads the programs of a file by their keys.
///
/// # Errors
///
/// The file has a mistake, or names a program that cannot run.
pub(super) fn read(file: &Path, suites: &[Suite]) -> Result<BTreeMap<String, Program>> {
    let commands: BTreeMap<String, String> = toml::from_str(&read_text(file)?)?;
    let mut known: Vec<&str> = suites.iter().flat_map(keys).collect();
    known.sort_unstable();
    known.dedup();
    let directory = file.parent().unwrap_or(Path::new(""));
    let entry = |(key, command): (String, String)| {
        if !known.contains(&&*key) {
            bail!(unknown("challenge", &key, &known));
        }
        let program =
            resolve(&command, directory).with_context(|| format!("{key} = {command:?}"))?;
        Ok((key, program))
    };
    commands.into_iter().map(entry).collect()
}

/// Splits a command into words and resolves its paths, since nodes do not run in the directory of the file.
fn resolve(command: &str, directory: &Path) -> Result<Program> {
    let words: Vec<String> = shlex::split(command)
        .unwrap_or_default()
        .into_iter()
        .map(expand_home)
        .collect();
    let Some((program, args)) = words.split_first() else {
        bail!("expected a program and its arguments, quoted as in a shell");
    };
    let local = directory.join(program.trim_start_matches("./"));
    let is_on_path = !local.is_file() && !program.contains('/');
    let installed = is_on_path.then(|| on_path(Path::new(program))).flatten();
    let path = installed.unwrap_or(local);
    Command::new(&path, Vec::new())?;
    let absolute = |word: &String| {
        std::path::absolute(directory.join(word))
            .ok()
            .filter(|file| is_file_or_package(file))
            .map_or_else(|| word.clone(), |file| file.display().to_string())
    };
    Ok(Program {
        path,
        args: args.iter().map(absolute).collect(),
        name: command.to_owned(),
    })
}

/// Returns whether an interpreter can run this path. Other directories stay as they are, because an argument such as
/// `broadcast` may select a mode and have the name of a directory by coincidence.
fn is_file_or_package(path: &Path) -> bool {
    path.is_file()
        || ["__main__.py", "package.json", "index.js"]
            .iter()
            .any(|entry| path.join(entry).is_file())
}

/// Replaces the `~` of a word such as `~/go/bin/maelstrom-echo` with the home directory, as a shell does.
pub(crate) fn expand_home(word: String) -> String {
    match (word.strip_prefix("~/"), std::env::home_dir()) {
        (Some(rest), Some(home)) => home.join(rest).display().to_string(),
        _ => word,
    }
}
