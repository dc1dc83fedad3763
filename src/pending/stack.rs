//! Reduces the backtrace of a poll to the node's own frames, and names the primitive that they await.
//!
//! Stable Rust offers a backtrace only as text. Its frames have files and lines if the executable has debug
//! information, only names if it has symbols, and neither if it is stripped.

use std::fmt;
use std::path::Path;

use super::Caller;
use super::trace::MARKER_FRAME;

/// Tokio's modules, and how the list names a wait in each.
const PRIMITIVES: [(&str, &str); 16] = [
    ("sync/barrier", "Barrier"),
    // Locks and semaphores share this module. Without debug information, their own frames can be missing.
    ("sync/batch_semaphore", "lock or semaphore"),
    ("sync/broadcast", "broadcast channel"),
    ("sync/mpsc", "mpsc channel"),
    ("sync/mutex", "Mutex::lock"),
    ("sync/notify", "Notify"),
    ("sync/once_cell", "OnceCell"),
    ("sync/oneshot", "oneshot channel"),
    ("sync/rwlock", "RwLock"),
    ("sync/semaphore", "Semaphore"),
    ("sync/watch", "watch channel"),
    ("task/join", "another task"),
    ("time/interval", "sleep"),
    ("time/sleep", "sleep"),
    ("time/timeout", "timeout"),
    ("runtime/time", "sleep"),
];

/// The crates whose functions are not the node's own.
const LIBRARIES: [&str; 5] = ["alloc", "core", "glomers", "std", "tokio"];

/// The parts of a path that show that a file is not the node's own.
const LIBRARY_PATHS: [&str; 6] = [
    "/rustc/",
    "/rustlib/src/",
    "/registry/src/",
    "/vendor/",
    "/tokio/src/",
    "library/core/src/",
];

/// The largest distance in lines between a call and an `.await` that are taken for one expression. If a call is
/// longer, its `.await` is listed as a frame of its own.
const MAX_CALL_LINES: u32 = 10;

/// A line of the node's own code.
pub(super) struct Frame {
    file: String,
    line: u32,
    function: Option<String>,
}

impl From<Caller> for Frame {
    fn from(caller: Caller) -> Self {
        Self {
            file: caller.file().to_owned(),
            line: caller.line(),
            function: None,
        }
    }
}

impl Frame {
    /// Returns whether `other` is in the same file, whose paths may be relative to different directories.
    fn shares_file_with(&self, other: &Self) -> bool {
        let (file, other) = (Path::new(&self.file), Path::new(&other.file));
        file.ends_with(other) || other.ends_with(file)
    }

    fn is_at(&self, other: &Self) -> bool {
        self.line == other.line && self.shares_file_with(other)
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)?;
        match &self.function {
            Some(function) => write!(f, " {function}"),
            None => Ok(()),
        }
    }
}

/// The node's own part of a backtrace.
#[derive(Default)]
pub(super) struct Stack {
    primitive: Option<&'static str>,
    /// The node's innermost function, if it has a symbol but no line.
    function_without_line: Option<String>,
    /// Innermost first.
    frames: Vec<Frame>,
}

impl Stack {
    /// Parses a backtrace as `Display` prints it. Returns an empty stack if the backtrace has no symbols.
    pub(super) fn parse(backtrace: &str) -> Self {
        let symbols = symbols(backtrace);
        let Some(marker) = symbols.iter().position(|it| it.name.contains(MARKER_FRAME)) else {
            return Self::default();
        };
        // The marker is in `src/pending/trace.rs`.
        let runtime_directory = symbols[marker]
            .location
            .and_then(|(file, _)| Path::new(file).ancestors().nth(2));
        let is_own = |symbol: &&Symbol<'_>| symbol.is_own(runtime_directory);
        let symbols = &symbols[..marker];
        let mut frames: Vec<_> = symbols
            .iter()
            .filter(is_own)
            .filter_map(Symbol::frame)
            .collect();
        frames.dedup_by(|outer, inner| outer.is_at(inner));
        Self {
            // The outermost one is what the node called: a mutex, for example, waits on a semaphore.
            primitive: symbols
                .iter()
                .take_while(|symbol| !is_own(symbol))
                .filter_map(Symbol::primitive)
                .last(),
            function_without_line: symbols
                .iter()
                .find(is_own)
                .filter(|symbol| symbol.location.is_none())
                .and_then(Symbol::function),
            frames,
        }
    }

    /// Makes the line of a call the innermost frame. It replaces the line of the call's `.await`, which rustfmt often
    /// puts on a line of its own.
    pub(super) fn begin_with(&mut self, call: Frame) {
        let lines = call.line..=call.line + MAX_CALL_LINES;
        match self.frames.first_mut() {
            Some(first) if first.shares_file_with(&call) && lines.contains(&first.line) => {
                first.line = call.line;
            }
            _ => self.frames.insert(0, call),
        }
    }

    /// Makes the line that spawned the task the outermost frame.
    pub(super) fn end_with(&mut self, spawn: Frame) {
        if !self.frames.last().is_some_and(|last| last.is_at(&spawn)) {
            self.frames.push(spawn);
        }
    }

    /// Names the awaited primitive, and also the function that awaits it if no frame can show that.
    pub(super) fn describe_wait(&self) -> String {
        let primitive = self.primitive.unwrap_or("unknown");
        match &self.function_without_line {
            Some(function) => format!("{primitive} in {function}"),
            None => primitive.to_owned(),
        }
    }
}

impl fmt::Display for Stack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.frames
            .iter()
            .try_for_each(|frame| writeln!(f, "\t{frame}"))
    }
}

/// A frame of a backtrace, in any crate.
struct Symbol<'a> {
    name: &'a str,
    /// The file and the line.
    location: Option<(&'a str, u32)>,
}

/// Parses lines of the form `12: name`, each of which may be followed by `at file:line:column`.
fn symbols(backtrace: &str) -> Vec<Symbol<'_>> {
    let mut symbols: Vec<Symbol<'_>> = Vec::new();
    for line in backtrace.lines().map(str::trim_ascii) {
        if let Some(location) = line.strip_prefix("at ") {
            if let Some(symbol) = symbols.last_mut() {
                symbol.location = parse_location(location);
            }
        } else if let Some((_, name)) = line.split_once(": ") {
            symbols.push(Symbol {
                name,
                location: None,
            });
        }
    }
    symbols
}

/// Parses `file:line`, with or without a column.
fn parse_location(text: &str) -> Option<(&str, u32)> {
    fn split_number(text: &str) -> Option<(&str, u32)> {
        let (rest, number) = text.rsplit_once(':')?;
        Some((rest, number.parse().ok()?))
    }
    let (rest, last) = split_number(text)?;
    Some(split_number(rest).unwrap_or((rest, last)))
}

impl Symbol<'_> {
    fn is_own(&self, runtime_directory: Option<&Path>) -> bool {
        // The runtime implements this trait for the node's type.
        if self.name.contains("RawNode") {
            return false;
        }
        let path = self.name.trim_start_matches('<');
        let owner = path.split(" as ").next().unwrap_or(path);
        let krate = owner.split_once("::").map(|(krate, _)| krate);
        if krate.is_some_and(|krate| LIBRARIES.contains(&krate)) {
            return false;
        }
        match self.location {
            Some((file, _)) => {
                !LIBRARY_PATHS.iter().any(|path| file.contains(path))
                    && !runtime_directory.is_some_and(|it| Path::new(file).starts_with(it))
            }
            None => krate.is_some(),
        }
    }

    fn frame(&self) -> Option<Frame> {
        // Line 0 stands for code that the optimizer has merged from several lines.
        let (file, line) = self.location.filter(|(_, line)| *line > 0)?;
        Some(Frame {
            file: file.strip_prefix("./").unwrap_or(file).to_owned(),
            line,
            function: self.function(),
        })
    }

    /// Shortens `<kafka::Node as glomers::Node>::handle::{{closure}}` to `kafka::Node::handle`. Returns `None` for a
    /// name like `{async_fn#0}`, which is all that line tables have.
    fn function(&self) -> Option<String> {
        let name = self.name.split('{').next()?.trim_end_matches(':');
        let qualified = name.strip_prefix('<').and_then(|it| it.rsplit_once(">::"));
        match qualified {
            Some((owner, method)) => Some(format!("{}::{method}", owner.split(" as ").next()?)),
            None => (!name.is_empty()).then(|| name.to_owned()),
        }
    }

    fn primitive(&self) -> Option<&'static str> {
        let path = match self.location {
            Some((file, _)) => file.to_owned(),
            None => self.name.replace("::", "/"),
        };
        let (_, in_tokio) = path.split_once("tokio")?;
        PRIMITIVES
            .iter()
            .find(|(module, _)| in_tokio.contains(module))
            .map(|(_, primitive)| *primitive)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backtrace_with_lines_keeps_only_the_nodes_frames() {
        let stack = Stack::parse(
            "   0: drop
             at /home/a/glomers/src/pending/trace.rs:118:23
   1: poll_acquire
             at /home/a/.cargo/registry/src/index/tokio-1.55.0/src/sync/batch_semaphore.rs:590:9
   2: {async_fn#0}<()>
             at /home/a/.cargo/registry/src/index/tokio-1.55.0/src/sync/mutex.rs:657:33
   3: kafka::Node::flush::{{closure}}
             at ./src/main.rs:8:28
   4: {async_fn#0}
             at ./src/main.rs:17
   5: {async_block#0}<kafka::Node>
             at /home/a/glomers/src/handlers.rs:120:81
   6: poll<()>
             at /rustc/59807616/library/core/src/future/future.rs:133:9
   7: poll_from_marker_frame<()>
             at /home/a/glomers/src/pending/trace.rs:99:22
   8: kafka::main
             at ./src/main.rs:30:5",
        );
        assert_eq!(stack.describe_wait(), "Mutex::lock");
        assert_eq!(
            stack.to_string(),
            "\tsrc/main.rs:8 kafka::Node::flush\n\tsrc/main.rs:17\n"
        );
    }

    #[test]
    fn backtrace_with_only_symbols_names_the_function() {
        let stack = Stack::parse(
            "   0: alloc::sync::Arc<T,A>::drop_slow
   1: <tokio::sync::notify::Notified as core::future::future::Future>::poll
   2: <kafka::Node as glomers::node::Node>::background::{{closure}}
   3: <N as glomers::handlers::RawNode>::start_background::{{closure}}
   4: glomers::pending::trace::poll_from_marker_frame",
        );
        assert_eq!(stack.describe_wait(), "Notify in kafka::Node::background");
        assert_eq!(stack.to_string(), "");
    }

    #[test]
    fn backtrace_without_symbols_gives_an_empty_stack() {
        for backtrace in [
            "   0: <unknown>\n   1: __libc_start_main",
            "unsupported backtrace",
        ] {
            let stack = Stack::parse(backtrace);
            assert_eq!(stack.describe_wait(), "unknown");
            assert_eq!(stack.to_string(), "");
        }
    }
}
