//! Parses the list of pending tasks that a node on this project's runtime logs:
//!
//! ```text
//! task spawned at src/main.rs:30 [call to lin-kv]:
//! count 3
//!     src/main.rs:42
//! started at src/main.rs:30
//!    0: kafka::Node::append::{{closure}}
//!              at ./src/main.rs:43:14
//! ```
//!
//! Only the heading is required. A node of version 0.2.2 prints no backtrace, but all its own frames, each after a tab
//! and with its function.

use std::iter::repeat_n;
use std::path::Path;

use super::symbol::{OurRuntime, Symbol, parse_location};
use super::{Dump, Format, Frame, Sources, Stack, State};

pub(super) const FORMAT: Format = Format {
    unit: "task",
    start: glomers::LIST_TASKS,
    end: Some("End of the pending tasks."),
    parse,
    // The runtime does the reading.
    may_read_input: |_, _| true,
};

/// The function in the runtime's `src/diagnostics/trace.rs` that separates a task's frames from those of the scheduler.
const MARKER_FRAME: &str = "poll_from_marker_frame";

const LOCKS: [&str; 4] = ["Mutex", "RwLock", "Semaphore", "lock"];

/// Tokio's modules, and how the table names a wait in each.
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

/// The largest distance in lines between a call and an `.await` that are taken for one expression. If a call is
/// longer, its `.await` is listed as a frame of its own.
const CALL_LINES_MAX: usize = 10;

fn parse(dump: &Dump, sources: &mut Sources) -> Vec<Stack> {
    let mut stacks = Vec::new();
    for entry in dump.text().split("\n\n") {
        let count = field(entry, "count ").and_then(|count| count.parse().ok());
        if let Some(stack) = parse_task(entry, sources) {
            stacks.extend(repeat_n(stack, count.unwrap_or(1)));
        }
    }
    stacks
}

fn field<'a>(entry: &'a str, prefix: &str) -> Option<&'a str> {
    entry.lines().find_map(|line| line.strip_prefix(prefix))
}

fn parse_task(entry: &str, sources: &mut Sources) -> Option<Stack> {
    let (role, call) = entry
        .lines()
        .next()?
        .strip_suffix("]:")?
        .rsplit_once(" [")?;
    let (traced_call, traced_frames) = parse_backtrace(entry, sources).unwrap_or_default();
    let call = match call {
        "unknown" if !traced_call.is_empty() => traced_call,
        call => call.to_owned(),
    };
    let mut frames = merge_frames(entry, traced_frames, sources);
    // The role may already name the line that spawned the task.
    if let [_, .., last] = &frames[..]
        && role.ends_with(&format!(":{}", last.line))
    {
        frames.pop();
    }
    let state = if LOCKS.iter().any(|lock| call.starts_with(lock)) {
        State::WaitsForLock
    } else {
        State::Waits
    };
    Some(Stack {
        state,
        call,
        frames,
        role: Some(role.to_owned()),
        ..Stack::default()
    })
}

/// Combines the frames that `entry` lists with those of its backtrace, innermost first.
fn merge_frames(entry: &str, mut traced_frames: Vec<Frame>, sources: &mut Sources) -> Vec<Frame> {
    let mut frames: Vec<Frame> = entry
        .lines()
        .filter_map(|line| parse_frame(line.strip_prefix('\t')?, sources))
        .collect();
    // The line of a call replaces that of its `.await`, which rustfmt often puts on a line of its
    // own.
    if let (Some(call), Some(wait)) = (frames.first_mut(), traced_frames.first())
        && is_same_file(call, wait)
        && (call.line..=call.line + CALL_LINES_MAX).contains(&wait.line)
    {
        call.function = traced_frames.remove(0).function;
    }
    frames.extend(traced_frames);
    if let Some(line) = field(entry, "started at ")
        && let Some(frame) = parse_frame(line, sources)
    {
        frames.push(frame);
    }
    frames.dedup_by(|outer, inner| outer.line == inner.line && is_same_file(outer, inner));
    frames
}

fn parse_frame(text: &str, sources: &mut Sources) -> Option<Frame> {
    let (file, rest) = text.split_once(".rs:")?;
    let (line, function) = rest.split_once(' ').unwrap_or((rest, ""));
    Some(sources.frame(&format!("{file}.rs"), line.parse().ok()?, function))
}

/// The two paths may be relative to different directories.
fn is_same_file(first: &Frame, second: &Frame) -> bool {
    let first = Path::new(&first.file);
    let second = Path::new(&second.file);
    first.ends_with(second) || second.ends_with(first)
}

/// Returns the awaited primitive and the user's frames, or `None` if the entry has no backtrace with symbols.
fn parse_backtrace(entry: &str, sources: &mut Sources) -> Option<(String, Vec<Frame>)> {
    let symbols = symbols(entry);
    let marker = symbols
        .iter()
        .position(|symbol| symbol.name.contains(MARKER_FRAME))?;
    let runtime = symbols[marker]
        .location
        .and_then(|(file, _)| Path::new(file).ancestors().nth(2))
        .map_or(OurRuntime::Named, OurRuntime::In);
    let is_users = |symbol: &Symbol<'_>| symbol.is_users(runtime);
    let symbols = &symbols[..marker];
    let (library, rest) = symbols.split_at(symbols.iter().position(is_users).unwrap_or(marker));
    // The outermost one is what the node called: a mutex, for example, waits on a semaphore.
    let primitive = library
        .iter()
        .rev()
        .find_map(primitive)
        .unwrap_or("unknown");
    let call = match rest.first() {
        Some(caller) if caller.location.is_none() => {
            format!("{primitive} in {}", caller.function())
        }
        _ => primitive.to_owned(),
    };
    let frames = rest
        .iter()
        .filter(|symbol| is_users(symbol))
        .filter_map(|symbol| symbol.frame(sources));
    Some((call, frames.collect()))
}

/// Parses lines of the form `12: name`, each of which may be followed by `at file:line:column`.
fn symbols(entry: &str) -> Vec<Symbol<'_>> {
    let mut symbols: Vec<Symbol<'_>> = Vec::new();
    for line in entry.lines().skip(1).map(str::trim_ascii) {
        if let Some(location) = line.strip_prefix("at ") {
            if let Some(symbol) = symbols.last_mut() {
                symbol.location = parse_location(location);
            }
        } else if let Some((_, name)) = line.split_once(": ") {
            symbols.push(Symbol {
                name,
                location: None,
                is_in_shared_library: false,
            });
        }
    }
    symbols
}

fn primitive(symbol: &Symbol<'_>) -> Option<&'static str> {
    let path = match symbol.location {
        Some((file, _)) => file.to_owned(),
        None => symbol.name.replace("::", "/"),
    };
    let (_, in_tokio) = path.split_once("tokio")?;
    PRIMITIVES
        .iter()
        .find(|(module, _)| in_tokio.contains(module))
        .map(|(_, primitive)| *primitive)
}
