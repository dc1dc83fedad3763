//! The tasks of a node: its background task, handlers that wait, and the futures that it spawns.

use std::future::poll_fn;
use std::panic::Location;
use std::pin::Pin;
use std::task::Poll;

use tokio::task::JoinSet;

use crate::diagnostics::backlog::Backlog;
use crate::diagnostics::pending::Origin;
use crate::panic::{CatchPanic, Panic};
use crate::{Context, Error};

/// A set of tasks. Dropping it cancels them.
pub(crate) struct Tasks {
    pub(crate) running: JoinSet<()>,
    backlog: Backlog,
}

impl Tasks {
    /// Creates an empty set. `description` names its tasks in the warning that there are too many.
    pub(crate) fn new(description: &'static str) -> Self {
        Self {
            running: JoinSet::new(),
            backlog: Backlog::new(description),
        }
    }

    /// Spawns a task that runs `future`, and passes its output or its panic to `finish`.
    pub(crate) fn spawn<T: 'static>(
        &mut self,
        cx: &Context,
        origin: Origin,
        future: CatchPanic<T>,
        finish: impl FnOnce(&Context, Result<T, Panic>) + 'static,
    ) {
        // A `JoinSet` keeps each finished task until it is collected.
        while self.running.try_join_next().is_some() {}

        let mut tracked = cx.shared.pending.track(origin, future);
        let task_cx = cx.clone();
        self.running.spawn_local(async move {
            let outcome = poll_fn(|task| {
                if task_cx.shared.host.has_failed() {
                    // The event loop is about to cancel this task.
                    return Poll::Pending;
                }
                Pin::new(&mut tracked).poll(task)
            })
            .await;
            finish(&task_cx, outcome);
        });
        self.backlog
            .observe(self.running.len(), |line| cx.log(line));
    }
}

impl Context {
    /// Runs a future concurrently with the handlers. It is canceled when the node stops. A panic in
    /// it is logged and does not affect the node.
    #[track_caller]
    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.spawn_as(Origin::Spawned(Location::caller()), CatchPanic::new(task));
    }

    /// Runs a task like [`spawn`](Self::spawn), and passes it a context of its own.
    ///
    /// ```no_run
    /// # use glomers::prelude::*;
    /// # fn remind(cx: &Context) {
    /// cx.spawn_with(async |cx| {
    ///     cx.sleep(Duration::from_millis(100)).await;
    ///     cx.send("n1", &json!({"type": "reminder"}));
    /// });
    /// # }
    /// ```
    #[track_caller]
    pub fn spawn_with(&self, task: impl AsyncFnOnce(Self) + 'static) {
        let cx = self.clone();
        self.spawn(async move { task(cx).await });
    }

    /// Spawns a task whose panic is logged. The list of pending tasks names it by its `origin`.
    pub(crate) fn spawn_as(&self, origin: Origin, task: CatchPanic<()>) {
        if let Some(tasks) = &mut *self.shared.tasks.borrow_mut() {
            tasks.spawn(self, origin, task, |cx, outcome| {
                if let Err(panic) = outcome {
                    cx.log(&format!("a task of {} panicked: {panic}", cx.id()));
                }
            });
        }
    }

    /// Spawns the background task. Its panic is fatal, because a node without its timers would
    /// still accept requests, but never complete their work.
    pub(crate) fn spawn_background(&self, task: CatchPanic<()>) {
        if let Some(tasks) = &mut *self.shared.tasks.borrow_mut() {
            tasks.spawn(self, Origin::Background, task, |cx, outcome| {
                if let Err(panic) = outcome {
                    let text = format!("the background task panicked: {panic}");
                    cx.fail(Error::crash(text));
                }
            });
        }
    }

    /// Cancels all spawned tasks. A task that is spawned afterwards never runs.
    pub(crate) fn cancel_tasks(&self) {
        drop(self.shared.tasks.take());
    }
}
