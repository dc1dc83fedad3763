//! Parses a thread dump of the JVM:
//!
//! ```text
//! "pool-1-thread-1" #13 prio=5 os_prio=0 tid=0x00007f2b8c1e9000 nid=0x1d waiting for monitor entry
//!    java.lang.Thread.State: BLOCKED (on object monitor)
//!     at kafka.Node.poll(Node.java:33)
//!     - waiting to lock <0x000000062a81c2f8> (a java.lang.Object)
//!     at java.lang.Thread.run(java.base@17.0.15/Thread.java:840)
//! ```

use super::{Dump, Format, Sources, Stack, State};

const END: &str = "JNI global ref";

pub(super) const FORMAT: Format = Format {
    unit: "thread",
    start: "Full thread dump",
    end: Some(END),
    parse,
    may_read_input,
};

/// The packages of the JVM's languages. In a dump, any other library looks like the user's code.
const LIBRARY_PACKAGES: [&str; 9] = [
    "java.", "javax.", "jdk.", "sun.", "com.sun.", "kotlin.", "kotlinx.", "scala.", "clojure.",
];

struct Call<'a> {
    /// The class with its package.
    class: &'a str,
    method: &'a str,
    /// The text in parentheses, such as `Node.java:33`.
    location: &'a str,
}

fn parse(dump: &Dump, sources: &mut Sources) -> Vec<Stack> {
    let text = dump.text();
    // A report of deadlocks may follow, which repeats some of the threads.
    let threads = text.split(END).next().unwrap_or_default();
    threads
        .split("\n\"")
        .skip(1)
        .filter_map(|thread| parse_thread(thread, sources))
        .collect()
}

fn may_read_input(dump: &Dump, _: &mut Sources) -> bool {
    let text = dump.text();
    ["java.io.FileInputStream.", "sun.nio.ch.", "VirtualThread"]
        .iter()
        .any(|call| text.contains(call))
}

fn parse_thread(text: &str, sources: &mut Sources) -> Option<Stack> {
    // A carrier thread has no state. Its own frames come first, and then those of the virtual thread that it runs.
    let (_, text) = text
        .split_once("java.lang.Thread.State: ")
        .or(text.split_once("Mounted virtual thread "))?;
    let calls: Vec<Call<'_>> = text.lines().filter_map(parse_call).collect();
    let (library, rest) = calls.split_at(calls.iter().position(Call::is_users)?);
    // The main loop, which waits for the next message.
    if library
        .first()
        .is_some_and(|call| call.class == "java.io.FileInputStream")
    {
        return None;
    }
    let (state, call) = classify(text, library);
    let frames = rest
        .iter()
        .filter(|call| call.is_users())
        .filter_map(|call| {
            let (file, line) = call.file_and_line()?;
            Some(sources.frame(&file, line, &call.short_name()))
        });
    Some(Stack {
        state,
        call,
        frames: frames.collect(),
        ..Stack::default()
    })
}

/// Returns a thread's state and the name of its wait. `text` starts with the state or with the
/// number of a virtual thread. `library` holds the calls above the user's code, innermost first.
fn classify(text: &str, library: &[Call<'_>]) -> (State, String) {
    // A virtual thread that waits normally leaves its carrier. A pinned one parks there instead.
    let is_parked = library
        .first()
        .is_some_and(|call| matches!(call.method, "park" | "wait0"));
    let is_running_virtual_thread = text.starts_with('#') && !is_parked;
    if text.starts_with("RUNNABLE") || is_running_virtual_thread {
        return (State::Running, "running".to_owned());
    }
    if text.starts_with("BLOCKED") {
        return (State::WaitsForLock, "synchronized".to_owned());
    }
    match library.last() {
        Some(call) if call.method.starts_with("lock") => (State::WaitsForLock, call.short_name()),
        Some(call) => (State::Waits, call.short_name()),
        None => (State::Waits, String::new()),
    }
}

/// Returns the file and the line of a frame of a logged exception, if it is in the user's code.
pub(super) fn place_in_trace(text: &str) -> Option<(String, usize)> {
    // Unlike a dump, an exception names the module before the class.
    let mut call = parse_call(text)?;
    call.class = call.class.rsplit('/').next()?;
    if !call.is_users() {
        return None;
    }
    call.file_and_line()
}

fn parse_call(line: &str) -> Option<Call<'_>> {
    let (name, location) = line.strip_prefix("\tat ")?.split_once('(')?;
    let (class, method) = name.rsplit_once('.')?;
    Some(Call {
        class,
        method,
        location: location.trim_end_matches(')'),
    })
}

impl Call<'_> {
    fn is_users(&self) -> bool {
        let is_library = LIBRARY_PACKAGES
            .iter()
            .any(|package| self.class.starts_with(package));
        !is_library && self.file_and_line().is_some()
    }

    /// Returns the path of the source file, relative to the root of the sources, and the line.
    fn file_and_line(&self) -> Option<(String, usize)> {
        // The name of a module may precede the file.
        let (file, line) = self.location.rsplit('/').next()?.split_once(':')?;
        let path = match self.class.rsplit_once('.') {
            Some((package, _)) => format!("{}/{file}", package.replace('.', "/")),
            None => file.to_owned(),
        };
        Some((path, line.parse().ok()?))
    }

    fn short_name(&self) -> String {
        let class = self.class.rsplit(['.', '$']).next().unwrap_or(self.class);
        format!("{class}.{}", self.method)
    }
}
