//! Finds the program for each challenge in a directory: by its name, or in `scorecard.toml`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use eddy_bench::host::{Command, on_path};
use eddy_bench::names::unknown;

use crate::history::read_text;
use crate::suite::{Suite, is_executable};

/// The file that names the programs of a directory.
pub(super) const FILE: &str = "scorecard.toml";

/// The programs that Fly.io names differently from their workloads.
const FLY_NAMES: [(&str, &str); 2] = [("g-counter", "counter"), ("txn-rw-register", "txn")];

/// The extensions of source files, which are not programs even if a file system marks every file as executable.
const SOURCES: [&str; 7] = ["go", "rs", "java", "c", "cpp", "md", "toml"];

/// A node program with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Program {
    pub path: PathBuf,
    pub args: Vec<String>,
    /// The command as the user knows it.
    pub name: String,
}

/// The programs in a directory.
pub(super) struct Programs {
    directory: PathBuf,
    /// The entries of the file by their keys.
    listed: BTreeMap<String, Program>,
}

impl Programs {
    /// Reads `file`, or else the directory's `scorecard.toml` if there is one.
    ///
    /// # Errors
    ///
    /// There is no such directory, or the file has a mistake or names a program that cannot run.
    pub fn open(directory: &Path, file: Option<&Path>, suites: &[Suite]) -> Result<Programs> {
        if !directory.is_dir() {
            bail!(
                "{} is not a directory: expected the directory of your programs. To test one program, use `eddy \
                 suite 3d --bin FILE`",
                directory.display()
            );
        }
        let usual = directory.join(FILE);
        let listed = match file.or(usual.is_file().then_some(&usual)) {
            Some(file) => read_list(file, suites).with_context(|| file.display().to_string())?,
            None => BTreeMap::new(),
        };
        Ok(Programs {
            directory: directory.to_owned(),
            listed,
        })
    }

    /// Returns the program for a challenge, or `None` if there is none.
    ///
    /// # Errors
    ///
    /// Several files fit equally well, or the only one that fits is not executable.
    pub fn find(&self, suite: &Suite) -> Result<Option<Program>> {
        if let Some(program) = keys(suite).iter().find_map(|key| self.listed.get(*key)) {
            return Ok(Some(program.clone()));
        }
        let mut not_executable = None;
        for name in names(suite) {
            // `go build` in a directory of that name leaves the program inside it.
            let places = [self.directory.clone(), self.directory.join(&name)];
            let (found, others): (Vec<PathBuf>, Vec<PathBuf>) = places
                .iter()
                .flat_map(|place| files_called(place, &name))
                .partition(|file| is_executable(file));
            match &found[..] {
                [] => {
                    not_executable =
                        not_executable.or(others.into_iter().find(|f| looks_runnable(f)))
                }
                [path] => return Ok(Some(self.program_at(path))),
                [first, second, ..] => bail!(
                    "both {} and {} could be the program for {}: name one in {FILE}",
                    first.display(),
                    second.display(),
                    suite.name
                ),
            }
        }
        // The error says how to make the file executable.
        not_executable
            .map(|path| Command::new(&path, Vec::new()))
            .transpose()?;
        Ok(None)
    }

    fn program_at(&self, path: &Path) -> Program {
        let name = path.strip_prefix(&self.directory).unwrap_or(path);
        Program {
            path: path.to_owned(),
            args: Vec::new(),
            name: name.display().to_string(),
        }
    }
}

/// Returns the name that Fly.io gives to the program for a challenge.
pub(super) fn fly_name(suite: &Suite) -> String {
    let renamed = FLY_NAMES.iter().find(|(ours, _)| *ours == suite.bin);
    format!(
        "maelstrom-{}",
        renamed.map_or(&*suite.bin, |(_, name)| name)
    )
}

/// Returns the names that the program for a challenge may have, the most specific first.
fn names(suite: &Suite) -> Vec<String> {
    let general = [fly_name(suite), suite.bin.clone()];
    let challenge = suite.challenge.as_deref().unwrap_or_default();
    let specific = general.clone().map(|name| format!("{name}-{challenge}"));
    [specific, general].concat()
}

/// Returns the keys of the file that apply to a challenge, the most specific first: `3d`, `3` and `broadcast`.
fn keys(suite: &Suite) -> [&str; 3] {
    let challenge = suite.challenge.as_deref().unwrap_or_default();
    [
        challenge,
        suite.challenge_group().unwrap_or_default(),
        &suite.bin,
    ]
}

/// Returns the files of a directory that have this name, with or without an extension.
fn files_called(directory: &Path, name: &str) -> Vec<PathBuf> {
    let is_source = |file: &Path| {
        let extension = file.extension().unwrap_or_default();
        SOURCES.iter().any(|source| extension == *source)
    };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries
        .map(|entry| entry.path())
        .filter(|file| file.file_stem().is_some_and(|stem| stem == name))
        .filter(|file| file.is_file() && !is_source(file))
        .collect();
    files.sort();
    files
}

/// Returns whether a file that is not executable was probably meant to be.
fn looks_runnable(file: &Path) -> bool {
    let scripts = ["py", "js", "rb", "sh"];
    file.extension()
        .is_none_or(|extension| scripts.iter().any(|script| extension == *script))
}

fn read_list(file: &Path, suites: &[Suite]) -> Result<BTreeMap<String, Program>> {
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
    let words = shlex::split(command).unwrap_or_default();
    let Some((program, args)) = words.split_first() else {
        bail!("expected a program and its arguments, quoted as in a shell");
    };
    let local = directory.join(program.trim_start_matches("./"));
    let is_on_path = !local.is_file() && !program.contains('/');
    let installed = is_on_path.then(|| on_path(Path::new(program))).flatten();
    let path = installed.unwrap_or(local);
    Command::new(&path, Vec::new())?;
    let absolute = |word: &String| {
        let file = std::path::absolute(directory.join(word)).ok();
        let file = file.filter(|file| file.is_file());
        file.map_or_else(|| word.clone(), |file| file.display().to_string())
    };
    Ok(Program {
        path,
        args: args.iter().map(absolute).collect(),
        name: command.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use tempfile::TempDir;

    use super::*;

    /// Creates a directory with these files. A name that ends in `*` is executable.
    fn directory(files: &[&str], list: &str) -> TempDir {
        let directory = tempfile::tempdir().unwrap();
        for name in files {
            let path = directory.path().join(name.trim_end_matches('*'));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "").unwrap();
            let mode = if name.ends_with('*') { 0o755 } else { 0o644 };
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        }
        fs::write(directory.path().join(FILE), list).unwrap();
        directory
    }

    fn find(directory: &TempDir, challenge: &str) -> Result<Option<Program>> {
        let suites = Suite::for_any_program(Suite::named("all")?);
        Programs::open(directory.path(), None, &suites)?.find(&Suite::named(challenge)?[0])
    }

    #[test]
    fn most_specific_name_wins() {
        let files = [
            "maelstrom-echo/maelstrom-echo*",
            "maelstrom-broadcast*",
            "broadcast-3e.py*",
            "maelstrom-counter*",
            "txn-rw-register*",
            "txn-rw-register.d",
            "kafka.go*",
        ];
        let directory = directory(&files, "");
        for (challenge, expected) in [
            ("1", Some("maelstrom-echo/maelstrom-echo")),
            ("2", None),
            ("3d", Some("maelstrom-broadcast")),
            ("3e", Some("broadcast-3e.py")),
            ("4", Some("maelstrom-counter")),
            ("5a", None),
            ("6c", Some("txn-rw-register")),
        ] {
            let name = find(&directory, challenge)
                .unwrap()
                .map(|program| program.name);
            assert_eq!(name.as_deref(), expected, "{challenge}");
        }
    }

    #[test]
    fn file_overrides_names_and_its_paths_are_relative_to_it() {
        let list = "broadcast = 'gossip'\n3e = \"sh 'my node.sh' --slow\"";
        let directory = directory(&["maelstrom-broadcast*", "gossip*", "my node.sh"], list);
        let program = |challenge| find(&directory, challenge).unwrap().unwrap();
        assert_eq!(program("3d").path, directory.path().join("gossip"));
        let script = directory.path().join("my node.sh").display().to_string();
        assert_eq!(program("3e").args, [&script, "--slow"]);
    }

    #[test]
    fn mistakes_are_errors_rather_than_challenges_not_attempted() {
        for (files, list, expected) in [
            (
                &["echo.py*", "echo.js*"][..],
                "",
                "could be the program for echo",
            ),
            (&["echo.py"], "", "chmod +x"),
            (&[], "brodcast = 'x'", "did you mean broadcast?"),
            (&[], "1 = './missing'", "cannot run"),
            (&[], "1 = ''", "expected a program"),
        ] {
            let error = find(&directory(files, list), "1").unwrap_err();
            assert!(format!("{error:#}").contains(expected), "{error:#}");
        }
    }
}
