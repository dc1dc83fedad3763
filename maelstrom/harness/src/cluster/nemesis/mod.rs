//! The nemesis, which injects faults into a run according to schedules.
//!
//! A [`Fault`] can be started and stopped, and a [`Schedule`] determines when that happens. A run may have any number
//! of independent schedules, including several for the same kind of fault. [`Faults`] is the catalog of faults that can
//! be selected by name on the command line. The [`Adversary`] is the only fault that observes the cluster and reacts to
//! its behavior.
//!
//! Faults are active only during the *main phase* of a run. After that phase, the cluster gets time to recover, and the
//! clients perform their final operations.

mod adversary;
mod catalog;
mod forecast;
mod manual;
mod network;
mod partition;
mod process;

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

pub use adversary::Adversary;
#[doc(hidden)]
pub use adversary::Moves;
pub(crate) use adversary::{
    Aim, Attack, Attacker, CrashAttack, Delivery, Move, MoveId, Request, is_file_crash, numbers_in,
};
#[doc(hidden)]
pub use adversary::{count_aimed_crashes, describe_file_crashes};
pub use catalog::{FaultSpec, Faults};
pub use network::{Delays, Duplication, LatencySpike, Loss};
pub(crate) use partition::{Blocked, end_partition};
pub use partition::{Partition, PartitionKind};
pub use process::{ClockSkew, Kill, Pause, Target};
pub(crate) use process::{action_for_function, kill, kill_and_restart, restart};

use manual::ManualFaults;

use crate::cluster::net;
use crate::cluster::steering::Command;
use crate::edn::Value;
use crate::history::Operation;
use crate::tools::decisions::Kept;
use crate::tools::seed::ChaCha8Rng;

/// The name of the random number stream from which the nemesis makes its choices.
pub(crate) const RNG_STREAM: &str = "nemesis";

/// The parts of a run that a fault can affect.
#[non_exhaustive]
pub struct FaultContext<'a> {
    /// The names of the nodes; node *i* is endpoint *i* of the network.
    pub nodes: &'a [String],
    /// The faults that currently affect the network. `net::Faults` is not the catalog `nemesis::Faults`.
    pub faults: Rc<RefCell<net::Faults>>,
    /// The nemesis's random number generator.
    pub rng: &'a mut ChaCha8Rng,
    /// A queue of actions, such as killing a node. Faults add the actions, and the test runner performs them.
    pub actions: Vec<Action>,
    /// Warnings for the user, such as a warning that a fault cannot have any effect.
    pub warnings: Vec<String>,
}

impl<'a> FaultContext<'a> {
    /// Creates a context that is not connected to a run, for dry runs.
    fn detached(nodes: &'a [String], rng: &'a mut ChaCha8Rng) -> FaultContext<'a> {
        FaultContext {
            nodes,
            faults: Rc::default(),
            rng,
            actions: Vec::new(),
            warnings: Vec::new(),
        }
    }
}

/// An action on the cluster. A `usize` field is the index of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Action {
    /// Kills the node, which loses its in-memory state.
    Kill(usize),
    /// Restarts the node and initializes it.
    Restart(usize),
    /// Pauses the node.
    Pause(usize),
    /// Resumes a paused node.
    Resume(usize),
    /// Offsets the node's wall clock by this many milliseconds.
    SetClock(usize, i64),
    /// Sends a client request to the node, and ignores the reply. The JSON value is the body of the request.
    Request(usize, serde_json::Value),
    /// Starts an adversary, which observes and attacks the cluster.
    StartAdversary(Adversary),
    /// Stops the adversary, and ends the faults that it injected.
    StopAdversary,
    /// Drops the node's messages to other servers that are still in flight.
    #[doc(hidden)]
    LoseMessagesFrom(usize),
}

/// A history entry that records the start or stop of a fault.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultRecord {
    /// The name of the operation, such as `start-partition` (Jepsen's `:f`).
    pub f: &'static str,
    /// What the nemesis was asked to do.
    pub request: Value,
    /// What the nemesis actually did.
    pub result: Value,
}

/// A fault that can be started and stopped.
pub trait Fault {
    /// Starts the fault. If it is already active, the new effects replace the old effects.
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord;

    /// Stops the fault. Has no effect if the fault is not active.
    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord;

    /// Describes the fault in a word or two, such as `loss 5 %`.
    fn name(&self) -> String;

    /// Alternately starts and stops the fault. The first start is immediate. The time between two changes is uniformly
    /// distributed in [0, 2 · interval).
    fn every(self, interval: Duration) -> Schedule
    where
        Self: Sized + 'static,
    {
        self.every_for(interval, interval)
    }

    /// Alternately starts and stops the fault. The length of a healthy period is uniformly distributed in
    /// [0, 2 · interval), and the length of a faulty period in [0, 2 · duration).
    fn every_for(self, interval: Duration, duration: Duration) -> Schedule
    where
        Self: Sized + 'static,
    {
        Schedule::new(Box::new(self), Timing::Every(interval, duration))
    }

    /// Keeps the fault active for the whole main phase of the run.
    fn always(self) -> Schedule
    where
        Self: Sized + 'static,
    {
        Schedule::new(Box::new(self), Timing::Between(Duration::ZERO, None))
    }

    /// Starts the fault at `from` and stops it at `to`, both measured from the start of the history.
    fn between(self, from: Duration, to: Duration) -> Schedule
    where
        Self: Sized + 'static,
    {
        Schedule::new(Box::new(self), Timing::Between(from, Some(to)))
    }
}

/// Declares public fault types as newtypes that delegate to one shared implementation.
macro_rules! newtype_faults {
    ($shared:ty: $($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        pub struct $name($shared);

        impl Fault for $name {
            fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
                self.0.start(cx)
            }

            fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
                self.0.stop(cx)
            }

            fn name(&self) -> String {
                self.0.name()
            }
        }
    )*};
}
use newtype_faults;

impl Fault for Box<dyn Fault> {
    fn start(&mut self, context: &mut FaultContext<'_>) -> FaultRecord {
        (**self).start(context)
    }

    fn stop(&mut self, context: &mut FaultContext<'_>) -> FaultRecord {
        (**self).stop(context)
    }

    fn name(&self) -> String {
        (**self).name()
    }
}

/// Determines when a fault starts and stops.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Timing {
    /// Alternates between healthy and faulty periods. The fields are the mean length of a healthy period and the mean
    /// length of a faulty period.
    Every(Duration, Duration),
    /// Runs once, from a start time until a stop time. If the stop time is `None`, the fault lasts until the end of the
    /// main phase.
    Between(Duration, Option<Duration>),
}

/// A fault and the times at which it starts and stops.
pub struct Schedule {
    fault: Box<dyn Fault>,
    timing: Timing,
    /// The time of the next start or stop, if any.
    next_at: Option<Duration>,
    is_active: bool,
    /// Whether the nemesis skipped the latest start of this fault. Skipping faults is a way to minimize a failing run.
    is_skipped: bool,
}

impl Schedule {
    pub(crate) fn new(fault: Box<dyn Fault>, timing: Timing) -> Schedule {
        let first_start = match timing {
            Timing::Every(..) => Duration::ZERO,
            Timing::Between(from, _) => from,
        };
        Schedule {
            fault,
            timing,
            next_at: Some(first_start),
            is_active: false,
            is_skipped: false,
        }
    }

    /// Returns the time of the next start or stop, if any. The latest change happened at `at`.
    fn sample_next_change(&self, at: Duration, rng: &mut ChaCha8Rng) -> Option<Duration> {
        match self.timing {
            Timing::Every(interval, duration) => {
                let mean = if self.is_active { duration } else { interval };
                Some(at + mean.mul_f64(2.0 * rng.random::<f64>()))
            }
            Timing::Between(_, to) if self.is_active => to,
            Timing::Between(..) => None,
        }
    }

    /// Starts or stops a skipped fault on a dummy network. The dry run consumes the same random numbers as a real start
    /// or stop, so skipping one fault does not change the times and targets of later faults.
    fn dry_run(&mut self, cx: &mut FaultContext<'_>) {
        let mut dummy_context = FaultContext::detached(cx.nodes, cx.rng);
        if self.is_active {
            self.fault.start(&mut dummy_context);
        } else {
            self.fault.stop(&mut dummy_context);
        }
    }
}

impl fmt::Display for Schedule {
    /// Writes the schedule in the form `loss 5 % every 2s`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.fault.name();
        match self.timing {
            Timing::Every(interval, duration) if interval == duration => {
                write!(f, "{name} every {interval:?}")
            }
            Timing::Every(interval, duration) => {
                write!(f, "{name} for {duration:?} every {interval:?}")
            }
            Timing::Between(Duration::ZERO, None) => write!(f, "{name} always"),
            Timing::Between(from, None) => write!(f, "{name} from {from:?} on"),
            Timing::Between(from, Some(to)) => write!(f, "{name} from {from:?} to {to:?}"),
        }
    }
}

/// Injects the scheduled and manual faults of a run.
#[derive(Default)]
#[doc(hidden)]
pub struct Nemesis {
    schedules: Vec<Schedule>,
    manual_faults: ManualFaults,
    /// Selects which of the scheduled starts actually happen. The nemesis skips the rest.
    kept_starts: Kept,
    start_count: u64,
}

impl Nemesis {
    /// Creates a nemesis that follows these schedules.
    pub fn new(schedules: Vec<Schedule>) -> Nemesis {
        Nemesis {
            schedules,
            ..Nemesis::default()
        }
    }

    /// Makes the nemesis skip some faults. Each time a fault is due to start, that start gets the next index, counting
    /// from 0 across all schedules. The start happens only if its index is in `kept_starts`.
    pub(crate) fn keep(self, kept_starts: Kept) -> Nemesis {
        Nemesis {
            kept_starts,
            ..self
        }
    }

    /// Returns how many times the nemesis has started a fault so far. Skipped starts count too.
    pub(crate) fn start_count(&self) -> u64 {
        self.start_count
    }

    /// Returns whether every scheduled fault has stopped and will not start again.
    pub(crate) fn is_over(&self) -> bool {
        let is_finished = |schedule: &Schedule| !schedule.is_active && schedule.next_at.is_none();
        self.schedules.iter().all(is_finished)
    }

    /// Returns the next time at which a fault starts or stops, measured from the start of the history.
    pub(crate) fn next_at(&self) -> Option<Duration> {
        self.schedules
            .iter()
            .filter_map(|schedule| schedule.next_at)
            .min()
    }

    /// Performs the earliest scheduled start or stop, if its time is `now` or earlier. Returns `None` if nothing is due
    /// or if the fault is skipped.
    pub(crate) fn act(&mut self, now: Duration, cx: &mut FaultContext<'_>) -> Option<FaultRecord> {
        let is_due = |schedule: &&mut Schedule| schedule.next_at.is_some_and(|at| at <= now);
        let due_schedules = self.schedules.iter_mut().filter(is_due);
        let schedule = due_schedules.min_by_key(|schedule| schedule.next_at)?;
        let at = schedule.next_at?;
        schedule.is_active = !schedule.is_active;
        schedule.next_at = schedule.sample_next_change(at, cx.rng);
        if schedule.is_active {
            schedule.is_skipped = !self.kept_starts.contains(self.start_count);
            self.start_count += 1;
        }
        if schedule.is_skipped {
            schedule.dry_run(cx);
            return None;
        }
        Some(if schedule.is_active {
            schedule.fault.start(cx)
        } else {
            schedule.fault.stop(cx)
        })
    }

    /// Executes a user's command, if that command starts or stops a fault. Ignores all other commands.
    pub(crate) fn execute(
        &mut self,
        command: &Command,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.manual_faults.execute(command, cx)
    }

    /// Takes over the faults of an earlier run that is being resumed. Any fault that was still active at the end of
    /// that run's `history` is treated as if a user had started it.
    pub(crate) fn adopt(
        &mut self,
        history: &[Operation],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.manual_faults.adopt(history, cx)
    }

    /// Stops every fault and cancels all schedules.
    pub(crate) fn heal(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        let mut records = self.manual_faults.end_all(cx);
        for schedule in &mut self.schedules {
            schedule.is_active = false;
            schedule.next_at = None;
            records.push(schedule.fault.stop(cx));
        }
        records
    }
}
