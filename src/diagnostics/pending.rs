//! The list of a node's pending tasks and of what each one awaits, which Eddy requests after a
//! failed run.
//!
//! A suspended future has no stack. So on request every task is woken, and is polled again while
//! [`trace`] observes where the poll stops. Until then the node only keeps a waker for each task.
//!
//! Eddy parses the list. An entry begins with `WHO [WHAT]:` and the number of such tasks. Whatever
//! else is known follows: the line that called the runtime (after a tab), the line that started the
//! task, and a backtrace.
//!
//! ```text
//! Answer to "glomers: list your pending tasks":
//!
//! task spawned at src/main.rs:17 [call to lin-kv]:
//! count 3
//!     src/main.rs:42
//! started at src/main.rs:17
//!    0: glomers::diagnostics::trace::note_wait
//!    1: kafka::Node::flush::{{closure}}
//!
//! End of the pending tasks.
//! ```

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker};

use super::trace::{self, Awaited, Caller, Trace};
use crate::{NodeId, Seams};

/// The line of input that makes a node write the list of its pending tasks to its log.
///
/// It is not JSON, so no client can send it. Eddy recognizes this runtime by finding these bytes in
/// an executable.
#[doc(hidden)]
pub const LIST_TASKS: &str = "glomers: list your pending tasks";

/// The number of tasks with the same origin, oldest first, for which a backtrace is captured.
///
/// A backtrace takes up to a millisecond to resolve, and equal ones cannot be recognized before
/// that. With more, a node with several piles of tasks would take seconds to answer. With fewer,
/// more of a pile would have no line.
const MAX_BACKTRACES: usize = 200;

fn file_and_line(caller: Caller) -> String {
    format!("{}:{}", caller.file(), caller.line())
}

/// The reason why a task exists.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    /// The task handles a request of this type.
    Handler(Box<str>),
    Background,
    Spawned(Caller),
    Delivery(Caller),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Handler(kind) => write!(f, "handler of {}", kind.escape_debug()),
            Self::Background => f.write_str("background task"),
            Self::Spawned(caller) => write!(f, "task spawned at {}", file_and_line(caller)),
            Self::Delivery(_) => f.write_str("delivery"),
        }
    }
}

/// The tasks of a node, oldest first.
#[derive(Default)]
pub(crate) struct PendingTasks {
    tasks: RefCell<Vec<Weak<Task>>>,
    /// The list that is being collected, if there is one.
    list: RefCell<Weak<TaskList>>,
}

struct Task {
    origin: Origin,
    /// Empty before the first poll, which is already scheduled then.
    waker: OnceCell<Waker>,
    /// The inquiry that the task answers at its next poll.
    inquiry: Cell<Option<Inquiry>>,
}

/// A request to one task to add itself to a list.
struct Inquiry {
    list: Rc<TaskList>,
    wants_backtrace: bool,
}

impl PendingTasks {
    /// Registers a future, which must be spawned as a task of its own, until it is dropped.
    pub(crate) fn track<F>(&self, origin: Origin, future: F) -> Tracked<F> {
        let task = Rc::new(Task {
            origin,
            waker: OnceCell::new(),
            inquiry: Cell::new(None),
        });
        let mut tasks = self.tasks.borrow_mut();
        if tasks.len() == tasks.capacity() {
            tasks.retain(|task| task.strong_count() > 0);
            // With as much free room as there are tasks, the sweeps take constant time per task.
            let alive = tasks.len();
            tasks.reserve(alive);
        }
        tasks.push(Rc::downgrade(&task));
        Tracked { future, task }
    }

    /// Wakes every task, and logs the list once each has added itself. Overlapping calls share a
    /// list.
    pub(crate) fn log_list(&self, seams: &Seams, nodes: &[NodeId]) {
        if self.list.borrow().strong_count() > 0 {
            return;
        }
        let list = Rc::new(TaskList {
            log: Rc::clone(&seams.log),
            nodes: nodes.to_vec(),
            counts: RefCell::default(),
        });
        self.list.replace(Rc::downgrade(&list));
        let tasks = Vec::from_iter(self.tasks.borrow().iter().filter_map(Weak::upgrade));
        let mut tasks_by_origin = BTreeMap::<&Origin, usize>::new();
        for task in &tasks {
            let count = tasks_by_origin.entry(&task.origin).or_default();
            *count += 1;
            task.inquiry.set(Some(Inquiry {
                list: Rc::clone(&list),
                wants_backtrace: *count <= MAX_BACKTRACES,
            }));
            if let Some(waker) = task.waker.get() {
                waker.wake_by_ref();
            }
        }
    }
}

/// The future of a registered task.
pub(crate) struct Tracked<F> {
    future: F,
    task: Rc<Task>,
}

impl<F: Future + Unpin> Future for Tracked<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Self { future, task } = &mut *self;
        task.waker.get_or_init(|| cx.waker().clone());
        // The task first makes all the progress that it can, so that a trace does not see a wait
        // that has ended.
        let poll = Pin::new(&mut *future).poll(cx);
        match task.inquiry.take() {
            Some(inquiry) if poll.is_pending() => {
                inquiry.answer(&task.origin, Pin::<&mut F>::new(future), cx)
            }
            _ => poll,
        }
    }
}

impl Inquiry {
    /// Polls the future of a task, and adds an entry for it unless it finishes.
    #[cold]
    fn answer<T>(
        self,
        origin: &Origin,
        future: Pin<&mut dyn Future<Output = T>>,
        cx: &mut Context<'_>,
    ) -> Poll<T> {
        let (poll, trace) = trace::poll(future, cx, self.wants_backtrace);
        if poll.is_pending() {
            let entry = self.list.entry(origin, &trace);
            *self.list.counts.borrow_mut().entry(entry).or_default() += 1;
        }
        poll
    }
}

/// A list that is being collected. It is logged when the last task drops it.
struct TaskList {
    log: Rc<dyn Fn(&str)>,
    nodes: Vec<NodeId>,
    /// Equal tasks share an entry, because a backtrace takes several kilobytes.
    counts: RefCell<BTreeMap<Entry, usize>>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    heading: String,
    details: String,
}

impl TaskList {
    fn entry(&self, origin: &Origin, trace: &Trace) -> Entry {
        let mut details = String::new();
        let what = match &trace.wait {
            Some((awaited, caller)) => {
                details += &format!("\t{}\n", file_and_line(caller));
                self.describe(awaited)
            }
            None if trace.wants_backtrace => "unknown".to_owned(),
            None => "not traced".to_owned(),
        };
        if let Origin::Spawned(caller) | Origin::Delivery(caller) = origin {
            details += &format!("started at {}\n", file_and_line(caller));
        }
        if let Some(backtrace) = &trace.backtrace {
            details += &format!("{}\n", backtrace.to_string().trim_end());
        }
        Entry {
            heading: format!("{origin} [{what}]:"),
            details,
        }
    }

    fn describe(&self, awaited: &Awaited) -> String {
        match awaited {
            Awaited::Reply(dest) if self.nodes.contains(dest) => "call to a node".to_owned(),
            Awaited::Reply(dest) => format!("call to {}", dest.escape_debug()),
            Awaited::Sleep => "sleep".to_owned(),
            Awaited::Backoff => "backoff".to_owned(),
        }
    }
}

impl Drop for TaskList {
    fn drop(&mut self) {
        let mut entries = String::new();
        for (Entry { heading, details }, count) in self.counts.get_mut() {
            entries += &format!("{heading}\ncount {count}\n{details}\n");
        }
        (self.log)(&format_list(&entries));
    }
}

/// Surrounds the entries of a list with the two lines by which Eddy finds it in the log.
pub(crate) fn format_list(entries: &str) -> String {
    // Printing `LIST_TASKS` keeps it in one piece in the executable. A mere comparison with it is
    // compiled to immediate operands.
    format!("Answer to \"{LIST_TASKS}\":\n\n{entries}End of the pending tasks.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_tasks_are_forgotten() {
        let pending = PendingTasks::default();
        let _alive: Vec<_> = (0..10)
            .map(|_| pending.track(Origin::Background, ()))
            .collect();
        for _ in 0..10_000 {
            pending.track(Origin::Background, ());
        }
        assert!(pending.tasks.borrow().capacity() <= 40);
    }
}
