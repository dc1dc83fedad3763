//! The host that runs a schedule. Whenever all nodes are idle, it chooses the next step.
//!
//! To the runner, this is an ordinary host. A step includes its immediate consequences: the node runs until it is idle,
//! and clients receive their replies. Messages between servers stay in flight until a step delivers them.

use std::time::Duration;

use anyhow::{Result, bail};

use super::clocks::Clocks;
use super::ledger::Ledger;
use super::step::{Effect, Step};
use super::trace::{Continuation, End, Strategy, Trace};
use crate::host::{Event, Host};
use crate::net::InFlight;
use crate::simulation::script::Script;

/// The duration of a step on the clients' clock, which gives the events of the history distinct times.
const STEP: Duration = Duration::from_millis(1);

/// The maximum time that passes at a node in one step. A node that sends nothing for this long is assumed to be waiting
/// for messages.
const TIMEOUT_MAX: Duration = Duration::from_secs(10);

/// The maximum time that nodes run freely without an event. After that, the run is considered stuck.
const FREE_RUN_MAX: Duration = Duration::from_secs(3600);

/// The maximum number of steps in a schedule.
const STEPS_MAX: usize = 400;

/// The nodes of a run, and its schedule.
pub(super) struct ScheduledHost {
    clocks: Clocks,
    now: Duration,
    /// How long the nodes run freely before the first step.
    warm_up: Duration,
    steps_begin_at: Option<Duration>,
    is_warm: bool,
    /// Whether the nodes run freely after the last step.
    runs_after_last_step: bool,
    strategy: Strategy,
    next_prefix_index: usize,
    /// The sleep set: steps that need not be taken now, because another schedule covers them.
    asleep: Vec<Effect>,
    ledger: Ledger,
    /// How the schedule ended, or `None` while it is running.
    end: Option<End>,
}

impl ScheduledHost {
    pub(super) fn new(
        clocks: Clocks,
        node_count: usize,
        (script, in_flight): (Script, InFlight),
        mut strategy: Strategy,
        (warm_up, runs_after_last_step): (Duration, bool),
    ) -> ScheduledHost {
        script.control();
        in_flight.hold_new(true);
        if let Continuation::Sample(sampler) = &mut strategy.continuation {
            sampler.begin(node_count);
        }
        let mut ledger = Ledger::new(node_count, script, in_flight);
        if strategy.prefix.is_empty() {
            ledger.trace.asleep.push(strategy.asleep());
        }
        ScheduledHost {
            clocks,
            now: Duration::ZERO,
            warm_up,
            steps_begin_at: None,
            is_warm: false,
            runs_after_last_step,
            asleep: strategy.asleep(),
            strategy,
            next_prefix_index: 0,
            ledger,
            end: None,
        }
    }

    pub(super) fn into_trace(self) -> Trace {
        let mut trace = self.ledger.into_trace();
        trace.end = self.end;
        trace
    }

    /// Lets the nodes run freely. Messages arrive in the order in which they were sent, and time passes if none are in
    /// flight.
    fn run_freely(&mut self, until: Option<Duration>) -> Result<Event> {
        if self.ledger.in_flight.deliver_first() {
            return Ok(Event::TimeReached);
        }
        let limit = until.map_or(FREE_RUN_MAX, |until| until.saturating_sub(self.now));
        let (elapsed, event) = self.clocks.run_freely(limit)?;
        self.now += elapsed;
        match event {
            None if until.is_none() => bail!("the run does not end: all nodes wait for messages"),
            event => Ok(event.unwrap_or(Event::TimeReached)),
        }
    }

    /// Returns whether the nodes are still running freely before the first step. The warm-up ends when its time has
    /// elapsed and no message is in flight.
    fn is_warming_up(&mut self) -> bool {
        if !self.is_warm && self.ledger.script.has_begun() {
            let begin = *self.steps_begin_at.get_or_insert(self.now + self.warm_up);
            let is_quiet = self.warm_up.is_zero() || self.ledger.in_flight.is_empty();
            self.is_warm = self.now >= begin && is_quiet;
        }
        !self.is_warm
    }

    /// Records the effect of the last step, now that all nodes are idle.
    fn close_step(&mut self) {
        let Some(effect) = self.ledger.close_step() else {
            return;
        };
        if self.ledger.trace.executed.len() >= self.strategy.prefix.len() {
            self.asleep.retain(|asleep| !asleep.depends_on(&effect));
            self.ledger.trace.asleep.push(self.asleep.clone());
        }
    }

    /// Returns the next step, or the reason why the schedule ends.
    fn choose(&mut self) -> Result<Step, End> {
        while let Some(&step) = self.strategy.prefix.get(self.next_prefix_index) {
            self.next_prefix_index += 1;
            if self.ledger.is_possible(step) {
                return Ok(step);
            }
            if !matches!(self.strategy.continuation, Continuation::Stop) {
                return Err(End::Diverged(step));
            }
        }
        if self.ledger.trace.executed.len() >= STEPS_MAX {
            return Err(End::TooLong);
        }
        let possible = self.ledger.possible();
        let steps = possible.iter().map(|(step, _)| *step);
        self.ledger.trace.possible.push(steps.clone().collect());
        match &mut self.strategy.continuation {
            _ if possible.is_empty() => Err(End::Complete),
            Continuation::Stop => Err(End::Complete),
            Continuation::Search { .. } => {
                let is_awake = |step: &Step| !self.asleep.iter().any(|asleep| asleep.step == *step);
                steps.clone().find(is_awake).ok_or(End::Asleep)
            }
            Continuation::Sample(sampler) => Ok(sampler.sample(&possible)),
        }
    }

    /// Starts a step. The runner and the nodes carry out its consequences.
    fn take(&mut self, step: Step) -> Result<Event> {
        let number = self.ledger.open_step(step, self.clocks.is_shared());
        self.now += STEP;
        match (step, number) {
            (Step::Begin(thread), _) => self.ledger.script.release(thread),
            (Step::Deliver(_), Some(number)) => drop(self.ledger.in_flight.deliver(number)),
            (Step::Copy(_), Some(number)) => drop(self.ledger.in_flight.deliver_copy(number)),
            (Step::Drop(_), Some(number)) => drop(self.ledger.in_flight.drop_message(number)),
            (Step::Crash(node), _) => return Ok(Event::Crash { node }),
            (Step::Timeout(clock), _) => {
                let (elapsed, event) = self.clocks.advance(clock, TIMEOUT_MAX)?;
                // Advance the clients' clock only if it is shared with the nodes. Otherwise the clients keep waiting
                // for their replies.
                if self.clocks.is_shared() {
                    self.now += elapsed;
                }
                return match event {
                    None if matches!(self.strategy.continuation, Continuation::Search { .. }) => {
                        self.give_up(End::Silent)
                    }
                    event => Ok(event.unwrap_or(Event::TimeReached)),
                };
            }
            (Step::Deliver(_) | Step::Copy(_) | Step::Drop(_), None) => {
                unreachable!("a message in flight has a number")
            }
        }
        Ok(Event::TimeReached)
    }

    /// Aborts a run whose verdict is not needed.
    fn give_up(&mut self, end: End) -> Result<Event> {
        self.end = Some(end);
        bail!("the rest of this schedule is not needed")
    }
}

impl Host for ScheduledHost {
    fn now(&self) -> Duration {
        self.now
    }

    fn start(&mut self, node: usize) -> Result<()> {
        let (host, node) = self.clocks.host(node);
        host.start(node)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let (host, node) = self.clocks.host(node);
        host.deliver(node, line);
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        if let Some(event) = self.clocks.settle()? {
            return Ok(event);
        }
        if self.is_warming_up() {
            let until = until.into_iter().chain(self.steps_begin_at).min();
            return self.run_freely(until);
        }
        if self.end.is_none() {
            self.close_step();
            match self.choose() {
                Ok(step) => return self.take(step),
                Err(End::Complete) => {
                    self.end = Some(End::Complete);
                    self.ledger.script.end();
                    return Ok(Event::TimeReached);
                }
                Err(end) => return self.give_up(end),
            }
        }
        if self.runs_after_last_step {
            return self.run_freely(until);
        }
        // Operations that are still open time out.
        self.now = until.unwrap_or(self.now).max(self.now);
        Ok(Event::TimeReached)
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        let (host, node) = self.clocks.host(node);
        host.kill(node)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        let (host, node) = self.clocks.host(node);
        host.pause(node)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        let (host, node) = self.clocks.host(node);
        host.resume(node)
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        let (host, node) = self.clocks.host(node);
        host.set_clock_offset(node, offset_ms);
    }
}
