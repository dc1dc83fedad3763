//! Parses gdb's backtraces of a Rust or C++ program:
//!
//! ```text
//! Thread 3 (Thread 0x7f6c652f96c0 (LWP 22300) "kafka"):
//! #0  syscall () from /lib/x86_64-linux-gnu/libc.so.6
//! #1  std::sync::poison::mutex::Mutex<u32>::lock<u32> (self=...) at /rustc/5980/library/std/src/sync/poison/mutex.rs:492
//! #2  kafka::Log::append (self=...) at /home/me/kafka/src/main.rs:4
//! ```

use std::path::Path;

use super::symbol::{OurRuntime, Symbol, parse_location};
use super::{Dump, Format, Frame, Sources, Stack, State};

pub(super) const FORMAT: Format = Format {
    unit: "thread",
    start: "\nThread ",
    end: None,
    parse,
    may_read_input,
};

/// What gdb prints in place of a name that it does not know.
const UNKNOWN: &str = "??";

const BLOCK_ON: &str = "block_on";

/// The system calls in which a thread can wait for input.
const INPUT_CALLS: [&str; 7] = [
    "read", "readv", "poll", "ppoll", "epoll", "select", "pselect",
];

/// The name of each wait, and the words by which its functions or files are known. The first match counts, because a
/// primitive may be built from the later ones.
const WAITS: [(&str, State, &[&str]); 11] = [
    ("barrier", State::Waits, &["barrier"]),
    ("once", State::WaitsForLock, &["::once::", "pthread_once"]),
    (
        "channel",
        State::Waits,
        &["mpmc", "mpsc", "channel", "oneshot"],
    ),
    ("future", State::Waits, &["__future_base", "__atomic_futex"]),
    (
        "condvar",
        State::Waits,
        &["condvar", "pthread_cond", "condition_variable"],
    ),
    ("rwlock", State::WaitsForLock, &["rwlock", "shared_mutex"]),
    ("mutex", State::WaitsForLock, &["mutex"]),
    ("semaphore", State::Waits, &["semaphore", "sem_wait"]),
    ("join", State::Waits, &["join", "scoped"]),
    ("sleep", State::Waits, &["sleep"]),
    ("park", State::Waits, &["park"]),
];

/// What all backtraces together reveal about a program.
struct Program<'a> {
    /// The sources of our Rust runtime, if the program was built with a checkout of them.
    runtime: OurRuntime<'a>,
    has_lines: bool,
}

fn parse(dump: &Dump, sources: &mut Sources) -> Vec<Stack> {
    let text = dump.text();
    let program = Program::of(&text);
    text.split(FORMAT.start)
        .filter_map(|thread| {
            let heading = thread.lines().next()?;
            let is_running = dump
                .running_threads
                .iter()
                .any(|running| Some(running.id) == thread_id(heading));
            program.parse_thread(thread, is_running, sources)
        })
        .collect()
}

fn may_read_input(dump: &Dump, _: &mut Sources) -> bool {
    let text = dump.text();
    let may_read = |thread: &str| {
        let symbols: Vec<Symbol<'_>> = thread.lines().filter_map(parse_symbol).collect();
        // A reader holds the lock of standard input, so its frames can look like a wait for a lock.
        let is_in_read = symbols.iter().any(|symbol| {
            let function = symbol.function();
            function
                .split([':', '_'])
                .any(|word| INPUT_CALLS.contains(&word))
        });
        is_in_read || recognize_wait(&symbols).is_none_or(|(wait, _)| wait == BLOCK_ON)
    };
    !text.contains("\n#")
        || text
            .split(FORMAT.start)
            .filter(|thread| thread.contains("\n#"))
            .any(may_read)
}

/// Returns whether the user's code has debug information.
pub(super) fn has_lines(dump: &str) -> bool {
    Program::of(dump).has_lines
}

/// Returns whether gdb lost track of a thread in a C library that is linked statically and has no unwind tables. Such
/// a backtrace begins with a named function, unlike that of a stripped program, and ends without one.
pub(super) fn is_cut_short(dump: &str) -> bool {
    let is_thread_cut_short = |thread: &str| {
        let symbols: Vec<Symbol<'_>> = thread.lines().filter_map(parse_symbol).collect();
        let [innermost, .., outermost] = &symbols[..] else {
            return false;
        };
        let begins_with_name = !innermost.is_in_shared_library && innermost.name != UNKNOWN;
        let has_qualified_name = symbols.iter().any(|symbol| symbol.name.contains("::"));
        begins_with_name && outermost.name == UNKNOWN && !has_qualified_name
    };
    dump.split(FORMAT.start).any(is_thread_cut_short)
}

fn thread_id(heading: &str) -> Option<i32> {
    let (_, rest) = heading
        .split_once("(LWP ")
        .or(heading.split_once("(process "))?;
    rest.split([')', ' ']).next()?.parse().ok()
}

fn parse_symbol(line: &str) -> Option<Symbol<'_>> {
    let (_, frame) = line.strip_prefix('#')?.split_once(' ')?;
    let in_file = frame.split_once(") at ");
    let in_library = frame.split_once(") from ");
    let call = in_file.or(in_library).map_or(frame, |(call, _)| call);
    let (name, _arguments) = call.rsplit_once(" (")?;
    Some(Symbol {
        name: name.trim(),
        location: in_file.and_then(|(_, location)| parse_location(location)),
        is_in_shared_library: in_library.is_some(),
    })
}

impl Program<'_> {
    fn of(dump: &str) -> Program<'_> {
        let symbols = || dump.lines().filter_map(parse_symbol);
        // Every release of the runtime has both of these files.
        let runtime_directory = symbols()
            .filter_map(|symbol| symbol.location)
            .filter_map(|(file, _)| file.strip_suffix("/stdio.rs"))
            .map(Path::new)
            .find(|directory| directory.join("service/tso.rs").exists());
        let runtime = match runtime_directory {
            Some(directory) => OurRuntime::In(directory),
            None if dump.contains("glomers::stdio::") || dump.contains("RawNode") => {
                OurRuntime::Named
            }
            None => OurRuntime::Absent,
        };
        Program {
            runtime,
            has_lines: symbols()
                .any(|symbol| symbol.location.is_some() && symbol.is_users(runtime)),
        }
    }

    fn is_users(&self, symbol: &Symbol<'_>) -> bool {
        symbol.is_users(self.runtime) && symbol.location.is_some() == self.has_lines
    }

    fn parse_thread(&self, text: &str, is_running: bool, sources: &mut Sources) -> Option<Stack> {
        let symbols: Vec<Symbol<'_>> = text.lines().filter_map(parse_symbol).collect();
        let first_own = symbols.iter().position(|symbol| self.is_users(symbol));
        let (library, rest) = symbols.split_at(first_own.unwrap_or(symbols.len()));
        let mut frames: Vec<Frame> = rest
            .iter()
            .filter(|symbol| self.is_users(symbol))
            .map(|symbol| {
                symbol.frame(sources).unwrap_or_else(|| Frame {
                    function: symbol.function(),
                    ..Frame::default()
                })
            })
            .collect();
        frames.dedup_by_key(|frame| frame.location());
        let wait = if is_running {
            Some(("running", State::Running))
        } else {
            recognize_wait(library)
        };
        let innermost = symbols.first()?.function();
        let is_left_out = match wait {
            // An idle executor has at most `main` on its stack.
            Some((BLOCK_ON, _)) => frames.iter().all(|frame| frame.function.ends_with("main")),
            // Without debug information, a function of the user disappears if it is inlined into a library's.
            Some(_) => frames.is_empty() && self.has_lines,
            // The main loop waits for the next message.
            None => frames.is_empty() || innermost.ends_with("read"),
        };
        if is_left_out {
            return None;
        }
        let (call, state) = wait.unwrap_or((innermost.trim_matches('?'), State::Waits));
        Some(Stack {
            state,
            call: call.to_owned(),
            frames,
            ..Stack::default()
        })
    }
}

/// Names the wait that these frames of libraries implement.
fn recognize_wait(library: &[Symbol<'_>]) -> Option<(&'static str, State)> {
    let mut words = String::new();
    for symbol in library {
        // Ignore the start of the path, which could contain any of the keywords.
        let file = symbol
            .location
            .and_then(|(file, _)| file.rsplit_once("/src/"));
        let module = file.map_or("", |(_, module)| module).replace('/', "::");
        words += &format!("{} {module} ", symbol.function().to_lowercase());
    }
    let wait = WAITS
        .iter()
        .find(|(_, _, marks)| marks.iter().any(|mark| words.contains(mark)))
        .map(|(name, state, _)| (*name, *state));
    match wait {
        // These are the ways in which tokio's threads wait for work.
        None | Some(("condvar" | "park", _)) if words.contains("runtime::") => {
            Some((BLOCK_ON, State::Waits))
        }
        Some(("channel", state)) if words.contains("recv") => Some(("channel recv", state)),
        Some(("channel", state)) if words.contains("send") => Some(("channel send", state)),
        wait => wait,
    }
}
