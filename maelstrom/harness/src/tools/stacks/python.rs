//! Parses the output of Python's `faulthandler`:
//!
//! ```text
//! Thread 0x00007f3a5d9fe6c0 (most recent call first):
//!   File "/usr/lib/python3.11/threading.py", line 327 in wait
//!   File "/home/me/node.py", line 41 in rpc
//! ```
//!
//! If Python has loaded Eddy's `sitecustomize.py`, a complete list in the same format follows. It also has the tasks of
//! asyncio, under the headings `Task` and `Task raised KeyError`.
//!
//! The dump has no states, and no frames for functions in C, such as `Lock.acquire` and `time.sleep`. The operating
//! system knows which threads run. For the kind of a wait in C, the source line is the only evidence.

use super::{Dump, Format, Sources, Stack, State};

pub(super) const FORMAT: Format = Format {
    unit: "thread",
    start: "Fatal Python error: Aborted",
    end: Some("End of the tasks."),
    parse,
    may_read_input,
};

const COMPLETE_LIST: &str = "All threads and tasks:";

/// Parts of the paths of the standard library and of installed packages.
const LIBRARY_PATHS: [&str; 5] = [
    "/lib/python",
    "/lib64/python",
    "/site-packages/",
    "/dist-packages/",
    "<frozen ",
];

/// The ways in which a source line reads standard input.
const STDIN_READS: [&str; 3] = ["stdin", "input()", "os.read(0,"];

struct Call<'a> {
    file: &'a str,
    line: usize,
    function: &'a str,
}

fn parse(dump: &Dump, sources: &mut Sources) -> Vec<Stack> {
    let text = dump.text();
    let entries = entries(&text);
    let headings = Vec::from_iter(entries.iter().map(|(heading, _)| *heading));
    let running: Vec<&str> = dump
        .running_threads
        .iter()
        .filter_map(|thread| owner_of_stack(thread.stack_pointer, &headings))
        .collect();
    entries
        .iter()
        .filter_map(|(heading, text)| {
            parse_entry(heading, text, running.contains(heading), sources)
        })
        .collect()
}

/// Returns the heading and the frames of each thread and task.
fn entries(dump: &str) -> Vec<(&str, &str)> {
    let list = dump.rsplit(COMPLETE_LIST).next().unwrap_or_default();
    list.split("\n\n")
        .filter_map(|entry| entry.trim_start().split_once(" (most recent call first):"))
        .collect()
}

/// A call of a function in C has no frame, so a thread may be reading unless it is known to wait for something else.
fn may_read_input(dump: &Dump, sources: &mut Sources) -> bool {
    let text = dump.text();
    let entries = entries(&text);
    entries.is_empty()
        || entries
            .into_iter()
            .any(|(heading, text)| !waits_for_something_else(heading, text, sources))
}

/// Returns whether a thread is known to wait for another thread, for a lock or in a sleep.
fn waits_for_something_else(heading: &str, text: &str, sources: &mut Sources) -> bool {
    let innermost = text.lines().find_map(parse_call);
    let waits_for_thread = innermost.is_some_and(|call| {
        let waits_in_threading = call.file.ends_with("/threading.py") && call.function != "run";
        waits_in_threading || call.function == "_worker"
    });
    let is_running = false;
    let waits_in_c = parse_entry(heading, text, is_running, sources)
        .is_some_and(|stack| stack.state == State::WaitsForLock || stack.call == "time.sleep");
    waits_for_thread || waits_in_c
}

/// Returns whether only `faulthandler` answered, and has left out threads or tasks.
pub(super) fn is_partial(dump: &str) -> bool {
    !dump.contains(COMPLETE_LIST) && (lacks_threads(dump) || dump.contains("/asyncio/"))
}

/// Returns whether the dump has only the newest 100 threads.
pub(super) fn lacks_threads(dump: &str) -> bool {
    !dump.contains(COMPLETE_LIST) && dump.contains("\n...\n")
}

/// Returns the heading of the thread whose stack contains an address.
///
/// Python identifies a thread by its `pthread_t`, which on Linux points to the top of the thread's stack. The exception
/// is the main thread, which got the signal, and whose stack lies above all others.
fn owner_of_stack<'a>(address: u64, headings: &[&'a str]) -> Option<&'a str> {
    let top = |heading: &str| match heading.strip_prefix("Thread 0x") {
        Some(digits) => u64::from_str_radix(digits.split(' ').next()?, 16).ok(),
        None => heading.starts_with("Current thread").then_some(u64::MAX),
    };
    headings
        .iter()
        .copied()
        .filter(|heading| top(heading).is_some_and(|top| top > address))
        .min_by_key(|heading| top(heading))
}

fn parse_entry(
    heading: &str,
    text: &str,
    is_running: bool,
    sources: &mut Sources,
) -> Option<Stack> {
    let is_task = heading.starts_with("Task");
    let calls: Vec<Call<'_>> = text.lines().filter_map(parse_call).collect();
    let (library, rest) = calls.split_at(calls.iter().position(Call::is_users)?);
    let frames: Vec<_> = rest
        .iter()
        .filter(|call| call.is_users())
        .map(|call| sources.frame(call.file, call.line, call.function))
        .collect();
    let source = frames[0].source.as_deref().unwrap_or_default();
    let (state, call) = if heading.starts_with("Task raised ") {
        (State::Crashed, heading.replace("Task raised", "died of"))
    } else if waits_for_input(library, source, is_running) {
        return None;
    } else if is_running {
        (State::Running, "running".to_owned())
    } else {
        classify_wait(library, source, is_task)
    };
    Some(Stack {
        state,
        call,
        frames,
        unit: is_task.then(|| "task".to_owned()),
        ..Stack::default()
    })
}

/// Returns whether this is the main loop or asyncio's event loop, waiting for the next message.
/// `library` holds the calls above the user's code, and `source` is the user's innermost line.
fn waits_for_input(library: &[Call<'_>], source: &str, is_running: bool) -> bool {
    let reads_stdin = STDIN_READS.iter().any(|read| source.contains(read));
    let waits_in_select = !is_running && source.contains("select.select(");
    let waits_in_event_loop = library.first().is_some_and(|call| {
        call.module() == "selectors" || call.file.ends_with("/asyncio/streams.py")
    });
    reads_stdin || waits_in_select || waits_in_event_loop
}

/// Returns the state of a waiting thread or task, and the name of its wait.
fn classify_wait(library: &[Call<'_>], source: &str, is_task: bool) -> (State, String) {
    if let Some(call) = library.last() {
        let enters_context = matches!(call.function, "__enter__" | "__aenter__" | "enter_context");
        let acquires_async_lock = is_task && call.function == "acquire";
        if enters_context || acquires_async_lock {
            return (State::WaitsForLock, "lock".to_owned());
        }
        return (State::Waits, format!("{}.{}", call.module(), call.function));
    }
    if is_task {
        (State::Waits, "await".to_owned())
    } else if source.starts_with("with ") || source.contains(".acquire(") {
        (State::WaitsForLock, "lock".to_owned())
    } else if source.contains("sleep(") {
        (State::Waits, "time.sleep".to_owned())
    } else {
        (State::Waits, String::new())
    }
}

/// Returns the file and the line of a frame of a logged traceback, if it is in the user's code.
pub(super) fn place_in_traceback(text: &str) -> Option<(String, usize)> {
    let call = parse_call(text).filter(Call::is_users)?;
    Some((call.file.to_owned(), call.line))
}

fn parse_call(line: &str) -> Option<Call<'_>> {
    let (file, rest) = line.strip_prefix("  File \"")?.rsplit_once("\", line ")?;
    let (line, function) = rest.split_once(" in ")?;
    Some(Call {
        file,
        // A traceback has a comma here, and a dump has none.
        line: line.trim_end_matches(',').parse().ok()?,
        function,
    })
}

impl Call<'_> {
    fn is_users(&self) -> bool {
        !LIBRARY_PATHS.iter().any(|path| self.file.contains(path))
    }

    /// Returns the name of the module, or that of its package if the module is private, as `futures/_base.py` is.
    fn module(&self) -> &str {
        // The package exports the functions of all its modules.
        if self.file.contains("/asyncio/") {
            return "asyncio";
        }
        let mut names = self.file.trim_end_matches(".py").rsplit('/');
        names
            .find(|name| !name.starts_with('_'))
            .unwrap_or_default()
    }
}
