//! Decides whether a file is clearly a node, without running it.
//!
//! Running the wrong file can destroy data, whereas a prompt costs the user only a few seconds. Any file in doubt is
//! therefore [`Kind::Unconfirmed`].

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

use memchr::memmem;

use super::names::{Confidence, Name};
use crate::suite::is_executable;

/// Extensions of files that are not programs, even where a file system marks every file as executable.
const IGNORED_EXTENSIONS: [&str; 21] = [
    "go", "rs", "java", "c", "cpp", "h", "md", "toml", "json", "txt", "mod", "sum", "lock", "d",
    "o", "a", "rlib", "so", "dylib", "dll", "class",
];

/// Extensions of scripts, which may lack their `#!` line.
const SCRIPT_EXTENSIONS: [&str; 4] = ["py", "js", "rb", "sh"];

/// The first bytes of ELF, Mach-O and Windows programs.
const MAGIC_NUMBERS: [&[u8]; 4] = [b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe", b"MZ"];

/// Strings that identify a binary built with Maelstrom's Go library, the `maelstrom-node` crate, or our runtime or
/// starters.
const LINKED_LIBRARIES: [&str; 3] = [
    "github.com/jepsen-io/maelstrom/demo/go",
    "/maelstrom-node-0.",
    STATE_VARIABLE,
];

/// The environment variable that our runtime and our starters read.
const STATE_VARIABLE: &str = "EDDY_STATE";

/// Protocol strings. Every node contains at least one, even if a separate module builds its message envelopes.
#[rustfmt::skip]
const PROTOCOL: [&str; 8] = [
    "in_reply_to", "init_ok", "echo_ok", "generate_ok", "broadcast_ok", "add_ok", "send_ok", "txn_ok",
];

/// A word from the requests of each of the challenges 1 to 6.
const REQUEST_WORDS: [&str; 6] = ["echo", "generate", "broadcast", "delta", "offsets", "txn"];

/// Command-line options of a test harness.
const HARNESS_OPTIONS: [&str; 3] = ["--bin", "--node-count", "--time-limit"];

/// Directories that usually contain maintenance scripts.
const SCRIPT_DIRECTORIES: [&str; 6] = ["script", "scripts", "tools", "utils", "ci", "hack"];

/// Strings which suggest that a script starts other programs or removes directories. Such a script is probably a test
/// driver, even if it contains protocol strings.
#[rustfmt::skip]
const SIDE_EFFECTS: [&str; 7] = ["subprocess", "os.system", "child_process", "popen", "Open3", "rmtree", "rm -r"];

/// The classification of a file, which determines whether Eddy may run it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The file is clearly a node, or the user confirmed it. Eddy never runs any other kind of file.
    Node,
    /// The file may be a node.
    Unconfirmed,
    /// The file builds or tests programs.
    Tool,
    /// The file is a program or script without execute permission.
    NotExecutable,
}

/// The result of inspecting a file's name and contents.
#[derive(Clone, Debug)]
pub(super) struct Inspection {
    pub kind: Kind,
    /// The challenges whose request words appear in the file, if it also contains protocol strings. This is only
    /// reliable enough for suggestions.
    pub mentioned_challenges: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Binary,
    Shell,
    /// A script in another language.
    Script,
}

/// Inspects a file. Returns `None` if it is not a program of any kind, or cannot be read.
pub(super) fn inspect(file: &Path, name: &Name) -> Option<Inspection> {
    let format = format(file, name)?;
    if !is_executable(file) {
        return Some(Inspection {
            kind: Kind::NotExecutable,
            mentioned_challenges: Vec::new(),
        });
    }
    let contents = Contents {
        bytes: fs::read(file).ok()?,
        format,
    };
    let kind = if contents.is_tool(name) {
        Kind::Tool
    } else if contents.has_node_name(name) || contents.uses_library(name) {
        Kind::Node
    } else {
        Kind::Unconfirmed
    };
    let mentioned_challenges = if contents.has_any(&PROTOCOL) {
        (1..)
            .zip(REQUEST_WORDS)
            .filter(|(_, word)| contents.has_any(&[word]))
            .map(|(number, _)| number)
            .collect()
    } else {
        Vec::new()
    };
    Some(Inspection {
        kind,
        mentioned_challenges,
    })
}

fn format(file: &Path, name: &Name) -> Option<Format> {
    let extension = file.extension().map(|it| it.to_string_lossy());
    if extension
        .as_deref()
        .is_some_and(|it| IGNORED_EXTENSIONS.contains(&it))
    {
        return None;
    }
    let mut head = Vec::new();
    File::open(file)
        .and_then(|file| file.take(256).read_to_end(&mut head))
        .ok()?;
    if MAGIC_NUMBERS.iter().any(|magic| head.starts_with(magic)) {
        return Some(Format::Binary);
    }
    let head = String::from_utf8_lossy(&head);
    let Some(interpreter) = head.lines().next().and_then(|line| line.strip_prefix("#!")) else {
        // Without a `#!` line, a shell runs the file, whatever its language is.
        let is_script = extension.is_none_or(|it| SCRIPT_EXTENSIONS.contains(&&*it));
        return (is_script && name.confidence() > Confidence::Weak).then_some(Format::Shell);
    };
    if interpreter.split_whitespace().any(|it| it.ends_with("sh")) {
        Some(Format::Shell)
    } else {
        Some(Format::Script)
    }
}

struct Contents {
    bytes: Vec<u8>,
    format: Format,
}

impl Contents {
    fn has_any(&self, texts: &[&str]) -> bool {
        texts
            .iter()
            .any(|text| memmem::find(&self.bytes, text.as_bytes()).is_some())
    }

    /// Returns whether any line of a script satisfies `is_wanted`. Lines that start with `#` are skipped.
    fn has_line(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        String::from_utf8_lossy(&self.bytes)
            .lines()
            .any(|line| !line.trim_start().starts_with('#') && is_wanted(line))
    }

    fn is_tool(&self, name: &Name) -> bool {
        let runs_harness = match self.format {
            Format::Binary => self.has_any(&["--node-count"]),
            Format::Shell => self.has_line(|line| {
                line.split([' ', '\t', '='])
                    .any(|word| word == "test" || HARNESS_OPTIONS.contains(&word))
            }),
            // Many nodes include their own test command in a comment.
            Format::Script => self.has_any(&HARNESS_OPTIONS) && !self.has_any(&PROTOCOL),
        };
        runs_harness
            || name.has_word(&["test", "tests", "build", "gradlew", "mvnw"])
            || name.is_below(&["test", "tests"])
    }

    /// Returns whether the file's name identifies it as a node. A name such as `kafka` is enough only if the file also
    /// contains protocol strings. It is never enough for a shell script, which is more likely to send requests than to
    /// serve them.
    fn has_node_name(&self, name: &Name) -> bool {
        if name.is_below(&SCRIPT_DIRECTORIES) {
            return false;
        }
        match (name.confidence(), self.format) {
            (Confidence::Certain, _) => true,
            (Confidence::Plausible, Format::Binary) => self.has_any(&PROTOCOL),
            (Confidence::Plausible, Format::Script) => {
                self.has_any(&PROTOCOL) && !self.has_any(&SIDE_EFFECTS)
            }
            (Confidence::Plausible, Format::Shell) | (Confidence::Weak, _) => false,
        }
    }

    fn uses_library(&self, name: &Name) -> bool {
        match self.format {
            Format::Binary => self.has_any(&LINKED_LIBRARIES) && self.has_any(&PROTOCOL),
            Format::Script => {
                let is_starter = name.is_called("node")
                    && self.has_any(&[STATE_VARIABLE])
                    && self.has_any(&PROTOCOL);
                let imports_library = |line: &str| {
                    line.starts_with("from maelstrom import ") || line == "import maelstrom"
                };
                is_starter || self.has_line(imports_library)
            }
            Format::Shell => false,
        }
    }
}
