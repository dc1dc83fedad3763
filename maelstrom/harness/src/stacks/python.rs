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
        || entries.into_iter().any(|(heading, text)| {
            let innermost = text.lines().find_map(parse_call);
            let waits_for_thread = innermost.is_some_and(|call| {
                call.file.ends_with("/threading.py") && call.function != "run"
                    || call.function == "_worker"
            });
            let waits_in_c = parse_entry(heading, text, false, sources).is_some_and(|stack| {
                stack.state == State::WaitsForLock || stack.call == "time.sleep"
            });
            !waits_for_thread && !waits_in_c
        })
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
        .filter(|heading| top(heading) > Some(address))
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
    // The main loop waits for the next message, and so does the event loop of asyncio.
    let is_idle = STDIN_READS.iter().any(|read| source.contains(read))
        || !is_running && source.contains("select.select(")
        || library.first().is_some_and(|call| {
            call.module() == "selectors" || call.file.ends_with("/asyncio/streams.py")
        });
    let (state, call) = match library.last() {
        _ if heading.starts_with("Task raised ") => {
            (State::Crashed, heading.replace("Task raised", "died of"))
        }
        _ if is_idle => return None,
        _ if is_running => (State::Running, "running".to_owned()),
        Some(call) if matches!(call.function, "__enter__" | "__aenter__" | "enter_context") => {
            (State::WaitsForLock, "lock".to_owned())
        }
        Some(call) if is_task && call.function == "acquire" => {
            (State::WaitsForLock, "lock".to_owned())
        }
        Some(call) => (State::Waits, format!("{}.{}", call.module(), call.function)),
        None if is_task => (State::Waits, "await".to_owned()),
        None if source.starts_with("with ") || source.contains(".acquire(") => {
            (State::WaitsForLock, "lock".to_owned())
        }
        None if source.contains("sleep(") => (State::Waits, "time.sleep".to_owned()),
        None => (State::Waits, String::new()),
    };
    Some(Stack {
        state,
        call,
        frames,
        unit: is_task.then(|| "task".to_owned()),
        ..Stack::default()
    })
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
