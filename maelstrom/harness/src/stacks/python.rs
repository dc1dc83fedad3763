//! Parses the output of Python's `faulthandler`:
//!
//! ```text
//! Thread 0x00007f3a5d9fe6c0 (most recent call first):
//!   File "/usr/lib/python3.11/threading.py", line 327 in wait
//!   File "/home/me/node.py", line 41 in rpc
//! ```
//!
//! The dump has no states, and no frames for functions in C, such as `Lock.acquire` and `time.sleep`. For those, the
//! source line is the only evidence.

use super::{Format, Sources, Stack, State};

pub(super) const FORMAT: Format = Format {
    unit: "thread",
    start: "Fatal Python error: Aborted",
    end: None,
    parse,
};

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

fn parse(dump: &str, sources: &mut Sources) -> Vec<Stack> {
    dump.split("(most recent call first):")
        .skip(1)
        .filter_map(|thread| parse_thread(thread, sources))
        .collect()
}

fn parse_thread(text: &str, sources: &mut Sources) -> Option<Stack> {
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
        || library
            .first()
            .is_some_and(|call| call.module() == "selectors");
    if is_idle {
        return None;
    }
    let (state, call) = match library.last() {
        Some(call) if matches!(call.function, "__enter__" | "enter_context") => {
            (State::WaitsForLock, "lock".to_owned())
        }
        Some(call) => (State::Waits, format!("{}.{}", call.module(), call.function)),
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
        role: None,
    })
}

fn parse_call(line: &str) -> Option<Call<'_>> {
    let (file, rest) = line.strip_prefix("  File \"")?.rsplit_once("\", line ")?;
    let (line, function) = rest.split_once(" in ")?;
    Some(Call {
        file,
        line: line.parse().ok()?,
        function,
    })
}

impl Call<'_> {
    fn is_users(&self) -> bool {
        !LIBRARY_PATHS.iter().any(|path| self.file.contains(path))
    }

    /// Returns the name of the module, or that of its package if the module is private, as `futures/_base.py` is.
    fn module(&self) -> &str {
        let mut names = self.file.trim_end_matches(".py").rsplit('/');
        names
            .find(|name| !name.starts_with('_'))
            .unwrap_or_default()
    }
}
