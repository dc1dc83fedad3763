//! Parses the list of pending tasks that a node on this project's runtime logs:
//!
//! ```text
//! handler of send [call to lin-kv]:
//!     src/main.rs:42 kafka::Node::append
//!     src/main.rs:30
//! ```

use super::{Format, Frame, Sources, Stack, State};

pub(super) const FORMAT: Format = Format {
    unit: "task",
    start: glomers::LIST_TASKS,
    end: Some("End of the pending tasks."),
    parse,
};

const LOCKS: [&str; 4] = ["Mutex", "RwLock", "Semaphore", "lock"];

fn parse(dump: &str, sources: &mut Sources) -> Vec<Stack> {
    dump.split("\n\n")
        .filter_map(|task| parse_task(task, sources))
        .collect()
}

fn parse_task(text: &str, sources: &mut Sources) -> Option<Stack> {
    let mut lines = text.lines();
    let (role, call) = lines.next()?.strip_suffix("]:")?.rsplit_once(" [")?;
    let frames = lines.filter_map(|line| {
        let (file, rest) = line.strip_prefix('\t')?.split_once(".rs:")?;
        let (line, function) = rest.split_once(' ').unwrap_or((rest, ""));
        Some(sources.frame(&format!("{file}.rs"), line.parse().ok()?, function))
    });
    let mut frames: Vec<Frame> = frames.collect();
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
        call: call.to_owned(),
        frames,
        role: Some(role.to_owned()),
    })
}
