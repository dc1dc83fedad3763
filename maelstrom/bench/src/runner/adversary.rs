//! Connects the adversary to a run. The *adversary* is a nemesis that watches messages and acknowledged writes to find
//! the node in charge, such as the leader. It then attacks that node. An *attack* is one period during which the
//! adversary is active, and consists of several *rounds*.
//!
//! A *move* is a single action of the adversary. Some moves request a *probe*, which is a read or a write. This module
//! translates each probe into client operations and executes them.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::Run;
use crate::check::evidence::TO_ISOLATED_NODE;
use crate::generator::{Access, Invocation};
use crate::history::{Kind, Operation};
use crate::nemesis::{Adversary, Attack, Request};

/// The timeout for the adversary's requests. An isolated leader may send incorrect replies, but they arrive only after
/// the leader is reconnected. That can be several rounds later, so the timeout is long.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// A probe that is in progress. One probe may consist of several client operations.
pub(super) struct Probe {
    request: Request,
    /// The operations to execute next, if the current operation succeeds.
    remaining_operations: VecDeque<Invocation>,
}

impl Run<'_> {
    pub(super) fn start_attack(&mut self, adversary: Adversary) -> Result<()> {
        self.stop_attack()?;
        let settings = &self.plan.settings;
        ensure!(
            settings.concurrency >= settings.nodes.len(),
            "the adversary needs a client for each node: the concurrency must be at least {}",
            settings.nodes.len()
        );
        self.net.intercept(true);
        // Use a new random stream for each attack, so that a restarted adversary does not repeat the same choices.
        let stream = format!("attack {}", self.attack_count);
        self.attack_count += 1;
        let seeds = [self.plan.seed, self.plan.adversary_seed].map(|seed| seed.derive(&stream));
        let moves = std::mem::take(&mut self.plan.moves);
        self.attack = Some(Attack::new(adversary, seeds, moves, self.now()));
        Ok(())
    }

    /// Stops the current attack, if any, and ends the faults that it injected. The adversary's pending requests fall
    /// back to the normal timeout.
    pub(super) fn stop_attack(&mut self) -> Result<()> {
        let Some(mut attack) = self.attack.take() else {
            return Ok(());
        };
        self.update_faults(|_, cx| attack.end(cx))?;
        self.plan.moves = attack.moves;
        self.net.intercept(false);
        self.cap_operation_timeouts(self.rules.timeout);
        Ok(())
    }

    /// Lets the adversary do any work that is due, and stops the attack once the time `end` is reached. Returns the
    /// time at which to call this method again, or `None` if no attack is in progress.
    pub(super) fn run_adversary(&mut self, end: Duration) -> Result<Option<Duration>> {
        loop {
            let now = self.now();
            let Some(next_step_at) = self.attack.as_ref().map(Attack::next_at) else {
                return Ok(None);
            };
            match next_step_at {
                Some(at) if at > now && now < end => return Ok(Some(at.min(end))),
                Some(_) if now < end => self.run_adversary_step(now)?,
                _ => self.stop_attack()?,
            }
        }
    }

    fn run_adversary_step(&mut self, now: Duration) -> Result<()> {
        let mut attack = self.attack.take().expect("the adversary is active");
        let result = self.update_faults(|_, cx| attack.run_next_task(now, cx));
        let requests = attack.take_requests();
        self.attack = Some(attack);
        result?;
        requests
            .into_iter()
            .try_for_each(|request| self.start_probe(request))
    }

    /// Translates an adversary request into operations of the workload, and starts the first operation.
    fn start_probe(&mut self, request: Request) -> Result<()> {
        let base = self.first_unused_number();
        let access = if request.is_write {
            self.probe_write_count += 1;
            Access::Write(base + request.key, base + self.probe_write_count)
        } else {
            Access::Read(base + request.key)
        };
        let (workload, settings) = (&self.plan.workload, &self.plan.settings);
        let remaining_operations = workload.probe(access, &settings.nodes[request.node], settings);
        if remaining_operations.is_empty() {
            // The workload has no operation for this request. If the request is a write, report it as acknowledged
            // anyway. This lets the adversary end the round early, as it does with other workloads after an
            // acknowledged write.
            self.acknowledge_write(request);
            return Ok(());
        }
        let worker = self.idle_extra_worker(request.node);
        let remaining_operations = remaining_operations.into();
        self.continue_probe(
            worker,
            Probe {
                request,
                remaining_operations,
            },
        )
    }

    /// Returns a number that is greater than every key and value that the workload itself uses. Returns 0 if only the
    /// adversary sends requests.
    fn first_unused_number(&self) -> u64 {
        let settings = &self.plan.settings;
        // `steering` supplies commands, for example from an interactive user. Those commands can also send requests.
        if settings.rate == 0.0 && self.plan.steering.is_none() {
            return 0;
        }
        // Use the number of operations as a bound on the workload's keys and values. Add a margin, because operations
        // start at random times and can be more numerous than the rate suggests.
        let upper_bound = 100.0 + 2.0 * settings.rate * settings.time_limit.as_secs_f64();
        10_u64.pow(upper_bound.log10().ceil().min(9.0) as u32)
    }

    /// Starts the probe's next operation, if there is one. `worker` identifies the client that executes the operation.
    fn continue_probe(&mut self, worker: usize, mut probe: Probe) -> Result<()> {
        let Some(mut invocation) = probe.remaining_operations.pop_front() else {
            return Ok(());
        };
        if probe.request.is_node_isolated {
            invocation = invocation.with(TO_ISOLATED_NODE, true);
        }
        if let Some(attack) = &mut self.attack {
            let index = self.history.len();
            attack
                .moves
                .moves_by_invocation
                .insert(index, probe.request.cause);
        }
        self.workers[worker].probe = Some(probe);
        self.begin_operation(worker, self.now(), invocation)
    }

    /// Continues a probe after one of its operations has completed. The completion is the last entry of the history.
    pub(super) fn end_probe_operation(&mut self, worker: usize, probe: Probe) -> Result<()> {
        let completion: &Operation = self
            .history
            .iter()
            .next_back()
            .expect("the completion was recorded");
        if completion.kind != Kind::Ok {
            return Ok(());
        }
        if probe.remaining_operations.is_empty() && self.plan.workload.shows_progress(completion) {
            self.acknowledge_write(probe.request);
        }
        self.continue_probe(worker, probe)
    }

    /// If `request` is a write, tells the adversary that the write was acknowledged.
    fn acknowledge_write(&mut self, request: Request) {
        let now = self.now();
        if let Some(attack) = self.attack.as_mut().filter(|_| request.is_write) {
            attack.on_write_acknowledged(now, request);
        }
    }
}
