//! Distinguishes the user's frames from those of libraries, in a backtrace of Rust or C++.
//!
//! A frame has a file and a line if the executable has debug information, only a name if it has symbols, and neither
//! if it is stripped. With line tables alone, the name lacks its crate and module.

use std::path::Path;

use super::{Frame, Sources};

/// The crates and namespaces of common libraries. They matter for frames without a file.
const LIBRARIES: &str = "alloc core crossbeam_channel crossbeam_utils hashbrown lock_api mio nlohmann \
    parking_lot parking_lot_core serde serde_core serde_json std tokio";

/// The parts of a path that show that a file is not the user's.
const LIBRARY_PATHS: [&str; 14] = [
    "/git/checkouts/",
    "/include/c++/",
    "/registry/src/",
    "/rust/deps/",
    "/rustc/",
    "/src_musl/",
    "/sysdeps/",
    "/tokio/src/",
    "/usr/include/",
    "/usr/local/include/",
    "/vendor/",
    "library/alloc/src/",
    "library/core/src/",
    "library/std/src/",
];

/// What a dump shows about our Rust runtime. Many users call their own crate `glomers` too.
#[derive(Clone, Copy)]
pub(super) enum OurRuntime<'a> {
    /// The program does not use it.
    Absent,
    /// Its frames can be recognized only by the name of the crate.
    Named,
    /// Its sources are in this directory.
    In(&'a Path),
}

/// A frame of a backtrace, in any code.
pub(super) struct Symbol<'a> {
    /// The name as it was printed.
    pub name: &'a str,
    /// The file and the line.
    pub location: Option<(&'a str, usize)>,
    pub is_in_shared_library: bool,
}

/// Parses `file:line`, with or without a column.
pub(super) fn parse_location(text: &str) -> Option<(&str, usize)> {
    fn split_number(text: &str) -> Option<(&str, usize)> {
        let (rest, number) = text.rsplit_once(':')?;
        Some((rest, number.parse().ok()?))
    }
    let (rest, last) = split_number(text)?;
    Some(split_number(rest).unwrap_or((rest, last)))
}

impl Symbol<'_> {
    /// Returns whether the user wrote this code.
    pub(super) fn is_users(&self, runtime: OurRuntime<'_>) -> bool {
        // Our runtime implements this trait for the node's type.
        if self.is_in_shared_library || self.name.contains("RawNode") {
            return false;
        }
        let function = self.function();
        let root = function.split_once("::").map(|(root, _)| root);
        let is_ours = match (runtime, self.location) {
            (OurRuntime::Absent, _) => false,
            (OurRuntime::In(directory), Some((file, _))) => Path::new(file).starts_with(directory),
            _ => root == Some("glomers"),
        };
        if is_ours || LIBRARIES.split(' ').any(|library| Some(library) == root) {
            return false;
        }
        match self.location {
            Some((file, _)) => !LIBRARY_PATHS.iter().any(|path| file.contains(path)),
            // Rust names its crate, and C++ its parameters. Other names belong to the C library.
            None => !function.starts_with('_') && (root.is_some() || self.name.contains('(')),
        }
    }

    /// Returns the frame, if its line is known.
    pub(super) fn frame(&self, sources: &mut Sources) -> Option<Frame> {
        // Line 0 stands for code that the optimizer has merged from several lines.
        let (file, line) = self.location.filter(|(_, line)| *line > 0)?;
        Some(sources.frame(file.trim_start_matches("./"), line, &self.function()))
    }

    /// Shortens `<kafka::Node<T> as glomers::Node>::handle::{{closure}}::h0123456789abcdef` to `kafka::Node::handle`.
    /// The result is empty for a name like `{async_fn#0}`.
    pub(super) fn function(&self) -> String {
        let name = match self.name.strip_prefix('<') {
            Some(qualified) => {
                let qualified = without_brackets(qualified);
                let (owner, method) = qualified.split_once('>').unwrap_or_default();
                let (own_type, its_trait) = owner.split_once(" as ").unwrap_or((owner, owner));
                // A type such as `T` or `str` does not name a crate.
                if own_type.contains("::") {
                    format!("{own_type}{method}")
                } else {
                    format!("{its_trait}{method}")
                }
            }
            None => without_brackets(self.name),
        };
        // C++ puts the return type first.
        let path = name
            .rsplit([' ', '&'])
            .find(|word| !matches!(*word, "" | "const"));
        let is_hash = |part: &str| {
            part.strip_prefix('h')
                .is_some_and(|digits| digits.len() == 16 && u64::from_str_radix(digits, 16).is_ok())
        };
        let parts = path.unwrap_or_default().split("::");
        Vec::from_iter(parts.filter(|part| !part.is_empty() && !is_hash(part))).join("::")
    }
}

/// Removes each pair of brackets with its content.
fn without_brackets(text: &str) -> String {
    let mut rest = String::new();
    let mut depth = 0;
    for character in text.replace("->", "").chars() {
        match character {
            '<' | '(' | '[' | '{' => depth += 1,
            '>' | ')' | ']' | '}' if depth > 0 => depth -= 1,
            _ if depth == 0 => rest.push(character),
            _ => {}
        }
    }
    rest
}
