//! Finds the files that make up a build of a program.
//!
//! Eddy cannot know which files a script will load. It takes the script's own words as a guide: `import kv`,
//! `require("./kv")` and `exec bin/node` all name a file, whatever the language.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use eddy_harness::host::{file_stamp, on_path};

/// The extensions of files that an interpreter or a virtual machine runs.
const CODE_EXTENSIONS: &[&str] = &[
    "cjs", "class", "clj", "dll", "exs", "jar", "js", "lua", "mjs", "php", "pl", "py", "rb", "sh",
    "ts",
];

/// The extensions of files that a compiler reads.
const SOURCE_EXTENSIONS: &[&str] = &["c", "cc", "cpp", "ex", "go", "java", "rs"];

/// The first bytes of a script, and of an executable for Linux or macOS.
const CODE_PREFIXES: [&[u8]; 3] = [b"#!", b"\x7fELF", b"\xcf\xfa\xed\xfe"];

/// A shell script with one of these words may compile the program whenever it starts, as `go build && exec ./node` does.
const BUILD_WORDS: &[&str] = &[
    "build", "c++", "cargo", "cc", "clang", "g++", "gcc", "go", "javac", "make", "mix", "rustc",
];

/// A larger file is not searched for names. It is a binary or a bundle.
const SCRIPT_BYTES_MAX: u64 = 256 << 10;

/// The search ends at this many files, because each is polled ten times a second.
const FILES_MAX: usize = 200;

/// Returns the stamps of a program, of the files among its arguments, and of its other [code](code_files), in that order.
/// A *stamp* changes whenever its file is rewritten.
pub fn stamp_of_command(program: &Path, arguments: &[String]) -> String {
    let mut files = vec![program.to_owned()];
    files.extend(arguments.iter().map(PathBuf::from));
    let mut other_files = code_files(program, arguments);
    other_files.retain(|file| !files.contains(file));
    Vec::from_iter(
        files
            .iter()
            .chain(&other_files)
            .filter_map(|it| file_stamp(it)),
    )
    .join(" ")
}

/// Returns the program, the code that its arguments name, and the code that any script among those names in turn.
pub fn code_files(program: &Path, arguments: &[String]) -> Vec<PathBuf> {
    let mut files = vec![program.to_owned()];
    let mut seen = BTreeSet::from_iter(program.canonicalize());
    let mut candidates = Vec::from_iter(arguments.iter().map(PathBuf::from));
    candidates.extend(paths_named_in_script(program));
    // The command line of an installed tool is a script too, as in `python3 -m node` or `go run .`.
    let name = program.file_name().unwrap_or_default();
    if on_path(name.as_ref()).is_some_and(|it| it.canonicalize().is_ok_and(|it| seen.contains(&it)))
    {
        let text = format!("{} {}", name.display(), arguments.join(" "));
        candidates.extend(paths_named_in(&text, Path::new("."), None));
    }
    while !candidates.is_empty() && files.len() < FILES_MAX {
        for file in std::mem::take(&mut candidates) {
            if is_code(&file) && file.canonicalize().is_ok_and(|path| seen.insert(path)) {
                candidates.extend(paths_named_in_script(&file));
                files.push(file);
            }
        }
    }
    files.truncate(FILES_MAX);
    files
}

/// Returns whether a file holds code. Other files may be the node's output.
pub fn is_code(file: &Path) -> bool {
    let mut prefix = [0; 4];
    file.is_file()
        && (has_extension(file, CODE_EXTENSIONS)
            || has_extension(file, SOURCE_EXTENSIONS)
            || File::open(file).is_ok_and(|mut file| file.read_exact(&mut prefix).is_ok())
                && CODE_PREFIXES.iter().any(|it| prefix.starts_with(it)))
}

fn has_extension(file: &Path, extensions: &[&str]) -> bool {
    extensions
        .iter()
        .any(|it| file.extension() == Some(it.as_ref()))
}

/// Returns the entries of a directory, such as a package, or else the path itself.
fn files_at(path: PathBuf) -> BTreeSet<PathBuf> {
    match fs::read_dir(&path) {
        Ok(entries) => entries.flatten().map(|entry| entry.path()).collect(),
        Err(_) => BTreeSet::from([path]),
    }
}

/// Returns the text of a file, unless the file is large or binary.
fn read_script(file: &Path) -> Option<String> {
    let is_small = file.metadata().ok()?.len() <= SCRIPT_BYTES_MAX;
    is_small.then(|| fs::read_to_string(file).ok())?
}

fn paths_named_in_script(script: &Path) -> Vec<PathBuf> {
    let text = read_script(script).unwrap_or_default();
    paths_named_in(&text, script.parent().unwrap_or(script), script.extension())
}

/// Returns the paths that the words of a script may stand for. If it compiles the program, the sources beside it count,
/// and the executables do not.
fn paths_named_in(text: &str, directory: &Path, extension: Option<&OsStr>) -> Vec<PathBuf> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"_-./".contains(c));
    let is_shell = extension.is_none_or(|it| it == "sh");
    let extension = extension.unwrap_or("py".as_ref());
    let mut paths = Vec::new();
    for word in BTreeSet::from_iter(words.filter(|word| word.contains(char::is_alphabetic))) {
        // A script may put its own directory in front of a path.
        let file = directory.join(word.trim_start_matches('/'));
        // Python and Java separate the parts of a path with dots.
        let module = directory.join(word.trim_matches(['.', '/']).replace('.', "/"));
        paths.extend([
            file.with_extension(extension),
            module.with_extension(extension),
            file,
        ]);
        // A directory such as `/tmp` holds other people's code.
        paths.extend(Some(PathBuf::from(word)).filter(|path| path.is_file()));
    }
    let mut files = Vec::from_iter(paths.into_iter().flat_map(files_at));
    let mut commands = text.split(|c: char| c.is_whitespace() || "();&|".contains(c));
    if is_shell && commands.any(|word| BUILD_WORDS.contains(&word)) {
        let is_executable = |file: &Path| file.metadata().is_ok_and(|it| it.mode() & 0o111 != 0);
        files.retain(|file| is_code(file) && !is_executable(file) && read_script(file).is_some());
        let directories = ["", "src", "lib"].map(|name| directory.join(name));
        let sources = directories.into_iter().flat_map(files_at);
        files.extend(sources.filter(|file| has_extension(file, SOURCE_EXTENSIONS)));
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_that_a_script_names_belongs_to_its_build() {
        let directory = tempfile::tempdir().unwrap();
        let files = [
            (
                "run",
                "#!/bin/sh\nexec python3 \"$(dirname \"$0\")/src/node.py\" 2>node.log",
            ),
            ("src/node.py", "import sys, kv\nfrom raft.log import Log"),
            ("src/kv.py", "import node"),
            ("src/raft/log.py", ""),
            ("src/other_challenge.py", ""),
            ("node.log", "started"),
        ];
        fs::create_dir_all(directory.path().join("src/raft")).unwrap();
        for (name, text) in files {
            fs::write(directory.path().join(name), text).unwrap();
        }
        let found = code_files(&directory.path().join("run"), &[]);
        let found = found
            .iter()
            .filter_map(|it| it.strip_prefix(&directory).ok());
        assert!(found.eq(files[..4].iter().map(|(name, _)| Path::new(name))));
    }

    #[test]
    fn build_of_a_script_that_compiles_has_the_sources_in_place_of_the_binary() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::write(path("node"), b"\x7fELF\xff").unwrap();
        fs::write(path("main.go"), "").unwrap();
        for (text, file) in [
            ("exec ./node", "node"),
            ("go build && exec ./node", "main.go"),
        ] {
            fs::write(path("run"), text).unwrap();
            assert_eq!(code_files(&path("run"), &[]), [path("run"), path(file)]);
        }
    }
}
