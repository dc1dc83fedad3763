//! A host that delegates the execution of nodes to the caller of a `Conversation`.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use eddy_bench::host::{Event, Host, StderrLine};
use eddy_bench::seed::Seed;
use serde::{Deserialize, Serialize};

/// The maximum number of turns (round trips to the caller) at one instant of virtual time. Nodes that need more are
/// assumed to be in a message loop.
const MAX_TURNS_PER_INSTANT: u32 = 10_000;

/// The events for the nodes at one instant.
#[derive(Debug, Serialize)]
pub struct EventBatch {
    /// The time since the cluster started, in microseconds.
    pub at: u64,
    /// The events, each with its node's index. Timers that are due fire after these events.
    pub nodes: Vec<(usize, NodeEvent)>,
}

/// An event for one node.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeEvent {
    /// The node starts with empty memory and this random seed.
    Start(u64),
    /// The node receives a message.
    Line(String),
    /// The node is killed.
    Kill,
    /// The node is paused.
    Pause,
    /// The node resumes.
    Resume,
    /// The node's wall clock is now offset by this many milliseconds.
    Clock(i64),
}

/// The nodes' output in response to an [`EventBatch`].
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeOutput {
    /// The messages that the nodes sent, each with its node's index.
    #[serde(default)]
    pub lines: Vec<(usize, String)>,
    /// The lines that the nodes logged, each with its node's index.
    #[serde(default)]
    pub log: Vec<(usize, String)>,
    /// The nodes that exited on their own, each with the reason.
    #[serde(default)]
    pub ended: Vec<(usize, String)>,
    /// When the next timer is due, in microseconds.
    #[serde(default)]
    pub wake: Option<u64>,
}

/// The mailbox between the host and the caller.
#[derive(Default)]
pub(super) struct Mailbox {
    pub batch: Option<EventBatch>,
    pub output: Option<NodeOutput>,
}

/// A host whose nodes are executed by the caller, through a [`Mailbox`].
pub(super) struct RemoteHost {
    mailbox: Rc<RefCell<Mailbox>>,
    seed: Seed,
    /// The number of node starts so far. Each start gets its own seed.
    starts: u64,
    now: Duration,
    /// The events that have not been sent to the caller yet.
    unsent_events: Vec<(usize, NodeEvent)>,
    /// Whether the host is waiting for the nodes' output. Time does not advance until it arrives.
    is_awaiting_output: bool,
    events: VecDeque<Event>,
    wake: Option<Duration>,
    stderr: Vec<StderrLine>,
    /// The number of turns at the current instant.
    turns: u32,
}

impl RemoteHost {
    pub fn new(mailbox: Rc<RefCell<Mailbox>>, seed: Seed) -> RemoteHost {
        RemoteHost {
            mailbox,
            seed: seed.derive("nodes"),
            starts: 0,
            now: Duration::ZERO,
            unsent_events: Vec::new(),
            is_awaiting_output: false,
            events: VecDeque::new(),
            wake: None,
            stderr: Vec::new(),
            turns: 0,
        }
    }

    fn queue_event(&mut self, node: usize, event: NodeEvent) -> Result<()> {
        self.unsent_events.push((node, event));
        Ok(())
    }

    /// Sends the pending events to the caller.
    fn send_events(&mut self) -> Result<()> {
        self.turns += 1;
        if self.turns > MAX_TURNS_PER_INSTANT {
            bail!(
                "the nodes ran {MAX_TURNS_PER_INSTANT} times without letting time pass: they are probably in a message loop"
            );
        }
        self.is_awaiting_output = true;
        self.mailbox.borrow_mut().batch = Some(EventBatch {
            at: self.now.as_micros() as u64,
            nodes: std::mem::take(&mut self.unsent_events),
        });
        Ok(())
    }

    fn apply_output(&mut self, output: NodeOutput) {
        self.is_awaiting_output = false;
        self.wake = output.wake.map(Duration::from_micros);
        let at = self.now;
        let log = output.log.into_iter();
        self.stderr
            .extend(log.map(|(node, text)| StderrLine { node, at, text }));
        let lines = output.lines.into_iter();
        self.events
            .extend(lines.map(|(node, line)| Event::Line { node, line }));
        let ended = output.ended.into_iter();
        self.events
            .extend(ended.map(|(node, report)| Event::Exited { node, report }));
    }

    fn advance_time(&mut self, until: Duration) {
        if until > self.now {
            (self.now, self.turns) = (until, 0);
        }
    }
}

impl Host for RemoteHost {
    fn now(&self) -> Duration {
        self.now
    }

    fn start(&mut self, node: usize) -> Result<()> {
        self.starts += 1;
        // A JavaScript number holds integers of up to 53 bits.
        let seed = self.seed.derive(&self.starts.to_string()).0 >> 11;
        self.queue_event(node, NodeEvent::Start(seed))
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let line = String::from_utf8_lossy(&line).into_owned();
        self.unsent_events.push((node, NodeEvent::Line(line)));
    }

    fn wait(&mut self, _: Option<Duration>) -> Result<Event> {
        bail!("remote nodes do not support a blocking wait; use `poll_wait`")
    }

    fn poll_wait(&mut self, until: Option<Duration>) -> Poll<Result<Event>> {
        loop {
            let output = self.mailbox.borrow_mut().output.take();
            if let Some(output) = output {
                self.apply_output(output);
            }
            if self.is_awaiting_output {
                return Poll::Pending;
            }
            if let Some(event) = self.events.pop_front() {
                return Poll::Ready(Ok(event));
            }
            let wake = self
                .wake
                .filter(|wake| until.is_none_or(|until| *wake <= until));
            if self.unsent_events.is_empty() {
                match (wake, until) {
                    (Some(wake), _) => self.advance_time(wake),
                    (None, Some(until)) => {
                        self.advance_time(until);
                        return Poll::Ready(Ok(Event::TimeReached));
                    }
                    (None, None) => {
                        return Poll::Ready(Err(anyhow!("no node will ever act again")));
                    }
                }
            }
            if let Err(error) = self.send_events() {
                return Poll::Ready(Err(error));
            }
        }
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        self.queue_event(node, NodeEvent::Kill)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        self.queue_event(node, NodeEvent::Pause)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        self.queue_event(node, NodeEvent::Resume)
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        self.unsent_events.push((node, NodeEvent::Clock(offset_ms)));
    }

    fn take_stderr(&mut self) -> Vec<StderrLine> {
        std::mem::take(&mut self.stderr)
    }
}
