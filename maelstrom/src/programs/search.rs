//! Lists the executables of a repository, including those that `go install` has put elsewhere.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::names::{Purpose, purpose, words};
use crate::suite::is_executable;

/// How many directories deep the search goes. Gradle's `3a/app/build/install/app/bin/` is the deepest known layout.
const DEPTH_MAX: usize = 6;

/// Directories of dependencies, intermediate files and results.
const IGNORED_DIRECTORIES: [&str; 9] = [
    "node_modules",
    "vendor",
    "venv",
    "__pycache__",
    "deps",
    "incremental",
    "CMakeFiles",
    "obj",
    "store",
];

/// Extensions of files that are not programs, even where a file system marks every file as executable.
const IGNORED_EXTENSIONS: [&str; 21] = [
    "go", "rs", "java", "c", "cpp", "h", "md", "toml", "json", "txt", "mod", "sum", "lock", "d",
    "o", "a", "rlib", "so", "dylib", "dll", "class",
];

/// The first bytes of ELF, Mach-O and Windows programs.
const MAGIC_NUMBERS: [&[u8]; 4] = [b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe", b"MZ"];

/// How much of a file decides what kind it is, in bytes.
const HEAD_BYTES: u64 = 16 * 1024;

/// A file that may be a node program.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub path: PathBuf,
    /// The path as the user knows it.
    pub name: String,
    pub purpose: Purpose,
    pub kind: Kind,
    pub modified: SystemTime,
}

/// What a file is, judging by its first bytes and its mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Program,
    /// A script that builds or tests something. It must not be run.
    Tool,
    /// A program or script without the permission to execute it.
    NotExecutable,
}

/// Returns the candidates in and below a directory, in the order of their paths. `go_bin` is where `go install` puts
/// programs.
pub(super) fn candidates(root: &Path, go_bin: Option<&Path>) -> Vec<Candidate> {
    let mut files = Vec::new();
    collect_files(root, DEPTH_MAX, &mut files);
    files.sort();
    let relative = |file: &Path| file.strip_prefix(root).unwrap_or(file).to_owned();
    let mut found: Vec<Candidate> = files
        .iter()
        .filter_map(|file| Candidate::of(file, &relative(file), &relative(file)))
        .collect();
    let Some(go_bin) = go_bin else {
        return found;
    };
    let mut installed: Vec<String> = files.iter().filter_map(|file| go_program(file)).collect();
    installed.sort();
    installed.dedup();
    for name in installed {
        let path = go_bin.join(&name);
        found.extend(Candidate::of(&path, &path, Path::new(&name)));
    }
    found
}

/// Returns the directory in which `go install` puts programs.
pub(super) fn go_bin() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    if let Some(directory) = variable("GOBIN") {
        return Some(directory.into());
    }
    let go_path = match variable("GOPATH") {
        Some(paths) => std::env::split_paths(&paths).next()?,
        None => std::env::home_dir()?.join("go"),
    };
    Some(go_path.join("bin"))
}

impl Candidate {
    /// Returns the candidate for a file, or `None` if the file is not a program of any kind. The user sees it as
    /// `shown`, and `described` says what it is for.
    fn of(path: &Path, shown: &Path, described: &Path) -> Option<Candidate> {
        let extension = path.extension().unwrap_or_default();
        if IGNORED_EXTENSIONS
            .iter()
            .any(|ignored| extension == *ignored)
        {
            return None;
        }
        Some(Candidate {
            kind: kind(path)?,
            path: path.to_owned(),
            name: shown.display().to_string(),
            purpose: purpose(described),
            modified: path.metadata().and_then(|file| file.modified()).ok()?,
        })
    }
}

fn collect_files(directory: &Path, depth: usize, files: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().to_string_lossy().starts_with('.') {
            continue;
        }
        if path.is_file() {
            files.push(path);
        } else if depth > 0 && is_searched(&path) {
            collect_files(&path, depth - 1, files);
        }
    }
}

fn is_searched(directory: &Path) -> bool {
    // Maelstrom's release comes with solutions of its own, and Cargo keeps build scripts in `build`.
    let is_maelstrom =
        directory.join("demo/ruby").is_dir() || directory.join("lib/maelstrom.jar").exists();
    let is_cargo_internal =
        directory.ends_with("build") && directory.with_file_name(".fingerprint").exists();
    let is_ignored = IGNORED_DIRECTORIES
        .iter()
        .any(|name| directory.ends_with(name));
    !(is_maelstrom || is_cargo_internal || is_ignored)
}

fn kind(file: &Path) -> Option<Kind> {
    let mut head = Vec::new();
    File::open(file)
        .ok()?
        .take(HEAD_BYTES)
        .read_to_end(&mut head)
        .ok()?;
    let is_compiled = MAGIC_NUMBERS.iter().any(|magic| head.starts_with(magic));
    let is_script = head.starts_with(b"#!");
    let is_named = purpose(Path::new(file.file_name()?)) != Purpose::Unknown;
    // A shell runs a script without a `#!` line, so such a file counts if its name is that of a challenge.
    let may_be_script = is_named
        && file
            .extension()
            .is_none_or(|extension| ["py", "js", "rb", "sh"].iter().any(|it| extension == *it));
    if !(is_compiled || is_script || may_be_script) {
        return None;
    }
    Some(
        if !is_compiled && is_tool(file, &String::from_utf8_lossy(&head), is_named) {
            Kind::Tool
        } else if is_executable(file) {
            Kind::Program
        } else {
            Kind::NotExecutable
        },
    )
}

/// Returns whether a script builds or tests programs instead of being one.
fn is_tool(file: &Path, text: &str, is_named: bool) -> bool {
    let name = words(&file.file_name().unwrap_or_default().to_string_lossy());
    let has_tool_name = name
        .iter()
        .any(|word| ["test", "tests", "build", "gradlew", "mvnw"].contains(&&**word));
    let is_shell = text
        .lines()
        .next()
        .is_some_and(|line| line.trim_end().ends_with("sh"));
    if !is_shell {
        return has_tool_name;
    }
    let commands: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .collect();
    let runs_harness = commands.iter().any(|line| {
        line.contains("--time-limit") || line.contains("--node-count") || line.contains(" test -w ")
    });
    let is_wrapper = is_named
        || commands
            .iter()
            .any(|line| line.trim_start().starts_with("exec "));
    has_tool_name || runs_harness || !is_wrapper
}

/// Returns the name that `go install` gives the program of a source file; `None` if it is not part of a program.
fn go_program(file: &Path) -> Option<String> {
    if file.extension()? != "go"
        || !fs::read_to_string(file)
            .ok()?
            .lines()
            .any(|line| line.trim_end() == "package main")
    {
        return None;
    }
    let directory = file.parent()?;
    let Ok(manifest) = fs::read_to_string(directory.join("go.mod")) else {
        return Some(directory.file_name()?.to_string_lossy().into_owned());
    };
    let module = manifest
        .lines()
        .find_map(|line| line.strip_prefix("module "))?;
    let is_major_version = |name: &str| {
        name.strip_prefix('v')
            .is_some_and(|number| number.parse::<u32>().is_ok())
    };
    let name = module
        .trim()
        .trim_matches('"')
        .rsplit('/')
        .find(|name| !is_major_version(name))?;
    Some(name.to_owned())
}
