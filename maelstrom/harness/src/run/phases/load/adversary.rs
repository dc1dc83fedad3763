//! Connects the adversary to a run. The *adversary* is a nemesis that watches messages and acknowledged writes to find
//! the node in charge, such as the leader. It then attacks that node. An *attack* is one period during which the
//! adversary is active, and consists of several *rounds*.
//!
//! A *move* is a single action of the adversary. Some moves request a *probe*, which is a read or a write. This module
//! translates each probe into client operations and executes them.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cluster::generator::{Access, Invocation};
use crate::cluster::nemesis::{
    Adversary, Attack, Attacker, CrashAttack, Delivery, Moves, Request, count_aimed_crashes,
    end_partition,
};
use crate::cluster::net::{FaultId, Message, Role};
use crate::history::{Kind, Operation};
use crate::run::check::evidence::TO_ISOLATED_NODE;
use crate::run::observer::{Endpoint, Event, Observer};
use crate::run::phases::Plan;
use crate::run::runner::{Runner, Task};
use crate::run::warning::WarningKind;
use crate::run::workload::{AnyWorkload, DataModel, Settings};
use crate::tools::seed::Seed;

/// The timeout for the adversary's requests. An isolated leader may send incorrect replies, but they arrive only after
/// the leader is reconnected. That can be several rounds later, so the timeout is long.
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// The attacks of a run.
pub(super) struct Attacks {
    current: Rc<RefCell<CurrentAttack>>,
    /// The adversary's moves. The current attack holds them while it lasts.
    moves: Moves,
    /// The run's seed, and the seed for the adversary's choices within a round.
    seeds: [Seed; 2],
    /// The number of attacks that have started.
    pub count: u64,
    /// The keys and values of probes start here, so that they differ from those of the workload.
    first_unused_number: u64,
    probe_write_count: u64,
    /// Whether a partition whose majority does not serve may outlast its attack, for the recovery check to examine.
    may_hold_partition: bool,
    pub held_partition: Option<FaultId>,
}

struct CurrentAttack {
    /// `None` between attacks.
    attacker: Option<Box<dyn Attacker>>,
}

impl Observer for CurrentAttack {
    fn observe(&mut self, event: Event<'_>) {
        let Some(attack) = &mut self.attacker else {
            return;
        };
        let node = |server: Endpoint<'_>| (server.role == Role::Node).then(|| server.id.index());
        match event {
            Event::Sent(sent) if sent.peers().is_some() && !sent.is_relayed() => {
                let message = Message::new(sent.id, sent.src.id, sent.dest.id, sent.body.clone());
                attack.on_message_sent(sent.at, &message);
            }
            Event::Delivered(message)
                if message.src.role != Role::Client && message.dest.role != Role::Client =>
            {
                attack.on_message_delivered(Delivery {
                    id: message.id,
                    from: node(message.src),
                    to: node(message.dest),
                    body: message.body,
                });
            }
            _ => {}
        }
    }
}

impl CurrentAttack {
    /// If `request` is a write, tells the adversary that the write was acknowledged.
    fn acknowledge_write(&mut self, now: Duration, request: Request) {
        if request.is_write
            && let Some(attack) = self.attacker.as_mut()
        {
            attack.on_write_acknowledged(now, request);
        }
    }
}

impl Attacks {
    /// `has_traffic` says whether anything besides the adversary sends requests.
    pub(super) fn attach(
        runner: &mut Runner<'_>,
        plan: &mut Plan,
        has_traffic: bool,
        may_hold_partition: bool,
    ) -> Attacks {
        Attacks {
            current: runner.observers.attach(CurrentAttack { attacker: None }),
            moves: std::mem::take(&mut plan.moves),
            seeds: [plan.seed, plan.adversary_seed],
            count: 0,
            first_unused_number: if has_traffic {
                first_unused_number(&plan.settings)
            } else {
                0
            },
            probe_write_count: 0,
            may_hold_partition,
            held_partition: None,
        }
    }

    pub(super) fn into_moves(self) -> Moves {
        let attack = self.current.borrow_mut().attacker.take();
        attack.map_or(self.moves, |mut attack| std::mem::take(attack.moves()))
    }

    pub(super) fn start(&mut self, runner: &mut Runner<'_>, adversary: Adversary) -> Result<()> {
        self.stop(runner)?;
        if let Some(partition) = self.held_partition.take() {
            runner.update_faults(|cx| vec![end_partition(partition, cx)])?;
        }
        let settings = &runner.settings;
        ensure!(
            settings.concurrency >= settings.nodes.len(),
            "the adversary needs a client for each node: the concurrency must be at least {}",
            settings.nodes.len()
        );
        runner.net.intercept(true);
        // Use a new random stream for each attack, so that a restarted adversary does not repeat the same choices.
        let stream = format!("attack {}", self.count);
        self.count += 1;
        let seeds = self.seeds.map(|seed| seed.derive(&stream));
        let moves = std::mem::take(&mut self.moves);
        let attack: Box<dyn Attacker> = match adversary.crash_budget {
            Some(crashes) => Box::new(CrashAttack::new(
                crashes,
                runner.settings.nodes.len(),
                runner
                    .workload
                    .data_model()
                    .is_some_and(DataModel::has_final_reads),
                self.first_unused_number,
                seeds,
                moves,
                runner.now(),
            )),
            None => Box::new(Attack::new(adversary, seeds, moves, runner.now())),
        };
        self.current.borrow_mut().attacker = Some(attack);
        Ok(())
    }

    /// Stops the current attack, if any, and ends the faults that it injected. The adversary's pending requests fall
    /// back to the normal timeout.
    pub(super) fn stop(&mut self, runner: &mut Runner<'_>) -> Result<()> {
        let Some(mut attack) = self.current.borrow_mut().attacker.take() else {
            return Ok(());
        };
        if self.may_hold_partition {
            self.held_partition = attack.take_held_partition();
        }
        runner.update_faults(|cx| attack.end(cx))?;
        attack.watch_files(runner.now(), runner.host);
        self.moves = std::mem::take(attack.moves());
        if self.moves.has_crash_budget && count_aimed_crashes(&runner.history) == 0 {
            let text = "no node crashed right after a client had seen a write, so this run does not test durability";
            runner.warnings.add(WarningKind::NoAimedCrash, None, text);
        }
        runner.net.intercept(false);
        let deadline = runner.host.now() + runner.request_timeout();
        runner.calls.cap_operation_deadlines(deadline);
        Ok(())
    }

    /// Lets the adversary do any work that is due, and stops the attack once the time `end` is reached. Returns the
    /// time at which to call this method again, or `None` if no attack is in progress.
    pub(super) fn run_due(
        &mut self,
        runner: &mut Runner<'_>,
        end: Duration,
    ) -> Result<Option<Duration>> {
        loop {
            let now = runner.now();
            let next_step_at = match &mut self.current.borrow_mut().attacker {
                Some(attack) => {
                    attack.watch_files(now, runner.host);
                    attack.next_at()
                }
                None => return Ok(None),
            };
            match next_step_at {
                Some(at) if now < end => {
                    if at > now {
                        return Ok(Some(at.min(end)));
                    }
                    self.run_step(runner, now)?;
                }
                _ => self.stop(runner)?,
            }
        }
    }

    fn run_step(&mut self, runner: &mut Runner<'_>, now: Duration) -> Result<()> {
        let mut requests = Vec::new();
        runner.update_faults(|cx| {
            let mut current = self.current.borrow_mut();
            let attack = current.attacker.as_mut().expect("the adversary is active");
            let records = attack.run_next_task(now, cx);
            requests.extend(attack.take_requests());
            records
        })?;
        for request in requests {
            self.start_probe(runner, request)?;
        }
        Ok(())
    }

    /// Translates a request of the adversary into operations of the workload, and starts the first operation.
    fn start_probe(&mut self, runner: &mut Runner<'_>, request: Request) -> Result<()> {
        let base = self.first_unused_number;
        let access = if request.is_write {
            self.probe_write_count += 1;
            let value = request.value.unwrap_or(base + self.probe_write_count);
            Access::Write(base + request.key, value)
        } else {
            Access::Read(base + request.key)
        };
        let settings = &runner.settings;
        let workload = &runner.workload;
        let update = request
            .old_value
            .zip(request.value)
            .and_then(|(old, new)| workload.update_probe(base + request.key, old, new));
        let operations = match update {
            Some(update) => vec![update],
            None => workload.probe(access, &settings.nodes[request.node], settings),
        };
        if operations.is_empty() {
            // The workload has no operation for this request. If the request is a write, report it as acknowledged
            // anyway. This lets the adversary end the round early, as it does with other workloads after an
            // acknowledged write.
            self.current
                .borrow_mut()
                .acknowledge_write(runner.now(), request);
            return Ok(());
        }
        let probe = Probe {
            request,
            remaining_operations: operations.into(),
            attack: self.current.clone(),
            workload: runner.workload.clone(),
        };
        runner.begin_task(request.node, probe)
    }
}

/// Returns a number that is greater than every key and value that the workload itself uses.
fn first_unused_number(settings: &Settings) -> u64 {
    // Use the number of operations as a bound on the workload's keys and values. Add a margin, because operations
    // start at random times and can be more numerous than the rate suggests.
    let upper_bound = 100.0 + 2.0 * settings.rate * settings.time_limit.as_secs_f64();
    10_u64.pow(upper_bound.log10().ceil().min(9.0) as u32)
}

/// A probe that is in progress. One probe may consist of several client operations.
struct Probe {
    request: Request,
    /// The operations to execute next, if the current operation succeeds.
    remaining_operations: VecDeque<Invocation>,
    attack: Rc<RefCell<CurrentAttack>>,
    workload: AnyWorkload,
}

impl Task for Probe {
    fn next_operation(&mut self, index: usize) -> Option<Invocation> {
        let mut invocation = self.remaining_operations.pop_front()?;
        if self.request.is_node_isolated {
            invocation = invocation.with(TO_ISOLATED_NODE, true);
        }
        if let Some(attack) = &mut self.attack.borrow_mut().attacker {
            attack
                .moves()
                .moves_by_invocation
                .insert(index, self.request.cause);
            attack.on_invocation(self.request, index);
        }
        Some(invocation)
    }

    fn min_timeout(&self) -> Duration {
        match self.attack.borrow().attacker {
            Some(_) => PROBE_TIMEOUT,
            None => Duration::ZERO,
        }
    }

    fn on_completion(&mut self, completion: &Operation) {
        if completion.kind != Kind::Ok {
            self.remaining_operations.clear();
            return;
        }
        if !self.remaining_operations.is_empty() {
            return;
        }
        let Some(attack) = &mut self.attack.borrow_mut().attacker else {
            return;
        };
        if !self.request.is_write {
            attack.on_read_completed(completion);
        } else if self.workload.shows_progress(completion) {
            attack.on_write_acknowledged(completion.time, self.request);
        }
    }
}
