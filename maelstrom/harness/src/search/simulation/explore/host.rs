//! A host that executes an interleaving. A *host* runs the nodes on behalf of the *runner*, which drives the test. A
//! *interleaving* is a sequence of steps, such as message deliveries, timeouts and crashes. Whenever all nodes are
//! idle, this host chooses the next step. The runner uses it like any other host.
//!
//! A step includes its immediate consequences: the affected node runs until it is idle, and clients receive their
//! replies. Messages between nodes stay in flight until a step delivers them.
//!
//! Before the first step and after the last one, the nodes may *run freely*, that is, without an interleaving.

use std::time::Duration;

use anyhow::{Result, bail};

use super::clocks::Clocks;
use super::step::{Effect, Step};
use super::trace::{Continuation, EndReason, Strategy, Trace};
use super::tracker::StepTracker;
use crate::cluster::host::{Event, Host};
use crate::cluster::net::InFlight;
use crate::search::simulation::script::Script;

/// Each step advances the clients' clock by this much, so that the entries of the history get distinct timestamps. By
/// default, the clients' clock is separate from the nodes' clocks.
const STEP_DURATION: Duration = Duration::from_millis(1);

/// The maximum amount by which a timeout step advances a node's clock. A node that sends nothing for this long is
/// assumed to be waiting for messages.
const TIMEOUT_STEP_MAX: Duration = Duration::from_secs(10);

/// If the nodes run freely for this long without producing an event, the run is considered stuck.
const FREE_RUN_MAX: Duration = Duration::from_hours(1);

/// The maximum number of steps in an interleaving.
const STEPS_MAX: usize = 400;

/// A host whose nodes run according to an interleaving.
pub(super) struct ScheduledHost {
    /// The nodes and their clocks. Each clock belongs to an inner host, which runs the nodes that use the clock.
    clocks: Clocks,
    /// The current time on the clients' clock.
    now: Duration,
    /// The duration of the warm-up, in which the nodes run freely before the first step.
    warm_up: Duration,
    /// The earliest time at which the warm-up can end and the steps can begin. It is `None` until the nodes have been
    /// set up.
    steps_begin_at: Option<Duration>,
    is_warmed_up: bool,
    /// Whether the nodes run freely after the last step.
    should_run_freely_afterward: bool,
    /// Determines the steps. The interleaving begins with the fixed steps in `strategy.prefix`, and
    /// `strategy.continuation` decides what follows them.
    strategy: Strategy,
    /// The index of the next step in `strategy.prefix`.
    next_prefix_index: usize,
    /// The *sleep set*, as in partial-order reduction. The search skips these steps for now, because taking one would
    /// duplicate an interleaving that is explored separately. Each `Effect` holds a step and what that step affected.
    sleep_set: Vec<Effect>,
    tracker: StepTracker,
    /// How the interleaving ended, or `None` while it is running.
    end_reason: Option<EndReason>,
}

impl ScheduledHost {
    /// Creates the host. `script` lists the operations of each client thread, and `in_flight` holds the undelivered
    /// messages.
    pub(super) fn new(
        clocks: Clocks,
        node_count: usize,
        script: Script,
        in_flight: InFlight,
        mut strategy: Strategy,
        warm_up: Duration,
        should_run_freely_afterward: bool,
    ) -> ScheduledHost {
        // From now on, operations and messages wait until this host releases them.
        script.enable_manual_release();
        in_flight.hold_new(true);
        if let Continuation::Sample(sampler) = &mut strategy.continuation {
            sampler.set_node_count(node_count);
        }
        let mut tracker = StepTracker::new(node_count, script, in_flight);
        if strategy.prefix.is_empty() {
            tracker.trace.sleep_sets.push(strategy.sleep_set());
        }
        ScheduledHost {
            clocks,
            now: Duration::ZERO,
            warm_up,
            steps_begin_at: None,
            is_warmed_up: false,
            should_run_freely_afterward,
            sleep_set: strategy.sleep_set(),
            strategy,
            next_prefix_index: 0,
            tracker,
            end_reason: None,
        }
    }

    pub(super) fn into_trace(self) -> Trace {
        let mut trace = self.tracker.into_trace();
        trace.end = self.end_reason;
        trace
    }

    /// Lets the nodes run freely, without an interleaving. Messages arrive in the order in which they were sent, and
    /// time advances only when no message is in flight.
    fn run_freely(&mut self, until: Option<Duration>) -> Result<Event> {
        if self.tracker.in_flight.deliver_first() {
            // Return to the runner so that it processes the delivery. This host returns `TimeReached` whenever it has
            // no other event to report.
            return Ok(Event::TimeReached);
        }
        let limit = until.map_or(FREE_RUN_MAX, |until| until.saturating_sub(self.now));
        let (elapsed, event) = self.clocks.run_freely(limit)?;
        self.now += elapsed;
        match event {
            Some(event) => Ok(event),
            None if until.is_some() => Ok(Event::TimeReached),
            None => bail!("the run does not end: all nodes wait for messages"),
        }
    }

    /// Ends the warm-up if its time has elapsed and no message is in flight. Returns whether the warm-up is still in
    /// progress.
    fn poll_is_warming_up(&mut self) -> bool {
        if !self.is_warmed_up && self.tracker.script.has_started() {
            let warm_up_end = *self.steps_begin_at.get_or_insert(self.now + self.warm_up);
            let is_quiet = self.warm_up.is_zero() || self.tracker.in_flight.is_empty();
            self.is_warmed_up = self.now >= warm_up_end && is_quiet;
        }
        !self.is_warmed_up
    }

    /// Records the effect of the most recent step and updates the sleep set. All nodes must be idle.
    fn close_step(&mut self) {
        let Some(effect) = self.tracker.close_step() else {
            return;
        };
        if self.tracker.trace.executed_steps.len() >= self.strategy.prefix.len() {
            self.sleep_set
                .retain(|sleep_set_entry| !sleep_set_entry.depends_on(&effect));
            self.tracker.trace.sleep_sets.push(self.sleep_set.clone());
        }
    }

    /// Returns the next step, or the reason why the interleaving ends.
    fn choose_step(&mut self) -> Result<Step, EndReason> {
        while let Some(&step) = self.strategy.prefix.get(self.next_prefix_index) {
            self.next_prefix_index += 1;
            if self.tracker.is_enabled(step) {
                return Ok(step);
            }
            if !matches!(self.strategy.continuation, Continuation::Stop) {
                return Err(EndReason::Diverged(step));
            }
        }
        if self.tracker.trace.executed_steps.len() >= STEPS_MAX {
            return Err(EndReason::TooLong);
        }
        let enabled_steps = self.tracker.enabled_steps();
        let steps = enabled_steps.iter().map(|enabled| enabled.step).collect();
        self.tracker.trace.enabled_steps.push(steps);
        if enabled_steps.is_empty() {
            return Err(EndReason::Complete);
        }
        match &mut self.strategy.continuation {
            Continuation::Stop => Err(EndReason::Complete),
            Continuation::Search { .. } => enabled_steps
                .iter()
                .map(|enabled| enabled.step)
                .find(|step| !self.sleep_set.iter().any(|effect| effect.step == *step))
                .ok_or(EndReason::SleepSetBlocked),
            Continuation::Sample(sampler) => Ok(sampler.sample(&enabled_steps)),
        }
    }

    /// Starts a step. The runner and the nodes complete the step after this method returns.
    fn start_step(&mut self, step: Step) -> Result<Event> {
        let message_number = self.tracker.open_step(step, self.clocks.is_shared());
        self.now += STEP_DURATION;
        let number = || message_number.expect("a message in flight has a number");
        match step {
            Step::Invoke(thread) => self.tracker.script.release_thread(thread),
            Step::Deliver(_) => {
                self.tracker.in_flight.deliver(number());
            }
            Step::Copy(_) => {
                self.tracker.in_flight.deliver_copy(number());
            }
            Step::Drop(_) => {
                self.tracker.in_flight.drop_message(number());
            }
            Step::Crash(node) => return Ok(Event::Crash { node }),
            Step::Timeout(clock) => return self.fire_timeout(clock),
        }
        Ok(Event::TimeReached)
    }

    /// Advances one clock until a node produces output.
    fn fire_timeout(&mut self, clock: usize) -> Result<Event> {
        let (elapsed, event) = self.clocks.advance(clock, TIMEOUT_STEP_MAX)?;
        // If the clients share the nodes' clock, the same time has elapsed for the clients.
        // Otherwise, the clients' clock stands still, so their requests do not time out.
        if self.clocks.is_shared() {
            self.now += elapsed;
        }
        if let Some(event) = event {
            return Ok(event);
        }
        // The timeout had no visible effect, so a search abandons this interleaving.
        if matches!(self.strategy.continuation, Continuation::Search { .. }) {
            return self.abort_run(EndReason::NoOpTimeout);
        }
        Ok(Event::TimeReached)
    }

    /// Aborts the run of an interleaving that is not worth checking any further, and records the reason.
    fn abort_run(&mut self, reason: EndReason) -> Result<Event> {
        self.end_reason = Some(reason);
        bail!("the rest of this interleaving is not needed")
    }
}

impl Host for ScheduledHost {
    fn now(&self) -> Duration {
        self.now
    }

    /// The search chooses the order of the nodes' timeouts itself.
    fn needs_start_times(&self) -> bool {
        false
    }

    fn start(&mut self, node: usize) -> Result<()> {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.start(index_on_host)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.deliver(index_on_host, line);
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        if let Some(event) = self.clocks.run_until_idle()? {
            return Ok(event);
        }
        if self.poll_is_warming_up() {
            let until = until.into_iter().chain(self.steps_begin_at).min();
            return self.run_freely(until);
        }
        if self.end_reason.is_none() {
            self.close_step();
            match self.choose_step() {
                Ok(step) => return self.start_step(step),
                Err(EndReason::Complete) => {
                    self.end_reason = Some(EndReason::Complete);
                    self.tracker.script.finish();
                    return Ok(Event::TimeReached);
                }
                Err(reason) => return self.abort_run(reason),
            }
        }
        if self.should_run_freely_afterward {
            return self.run_freely(until);
        }
        // Let the outstanding operations time out.
        self.now = until.unwrap_or(self.now).max(self.now);
        Ok(Event::TimeReached)
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.kill(index_on_host)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.pause(index_on_host)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.resume(index_on_host)
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        let (host, index_on_host) = self.clocks.host_for_node(node);
        host.set_clock_offset(index_on_host, offset_ms);
    }
}
