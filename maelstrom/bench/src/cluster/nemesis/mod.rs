//! The nemesis: the faults of a run, and their times.
//!
//! A [`Fault`] can be started and stopped, and a [`Schedule`] determines when. A run may have any number of independent
//! schedules, including several for the same kind of fault. [`Faults`] lists the kinds that have a name on the command
//! line. The [`Adversary`] is the only fault that reacts to the run.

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
pub(crate) use adversary::{Attack, Move, MoveId, Request};
pub use catalog::{FaultSpec, Faults};
pub use network::{Delays, Duplication, LatencySpike, Loss};
pub use partition::{Partition, PartitionKind};
pub use process::{ClockSkew, Kill, Pause, Target};
pub(crate) use process::{action_called, crash};

use manual::ManualFaults;

use crate::decisions::Kept;
use crate::edn::Value;
use crate::history::Operation;
use crate::net;
use crate::seed::ChaCha8Rng;
use crate::steering::Command;

/// The name of the random stream from which a seed's faults are sampled.
pub(crate) const STREAM: &str = "nemesis";

/// The parts of a run that a fault can affect.
#[non_exhaustive]
pub struct FaultContext<'a> {
    /// The names of the nodes; node *i* is endpoint *i* of the network.
    pub nodes: &'a [String],
    /// The network's faults.
    pub faults: Rc<RefCell<net::Faults>>,
    /// The nemesis's random number generator.
    pub rng: &'a mut ChaCha8Rng,
    /// Actions on nodes, which the runner performs.
    pub actions: Vec<Action>,
    /// Warnings for the user, such as that a fault cannot have any effect.
    pub warnings: Vec<String>,
}

impl<'a> FaultContext<'a> {
    /// Creates a context that belongs to no run.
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

/// An action on a node.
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
    /// Sends the node a request with this body from one of the harness's clients, which ignores the reply.
    Request(usize, serde_json::Value),
    /// Lets an adversary watch the run and attack it.
    StartAdversary(Adversary),
    /// Ends the adversary's attack and its faults.
    StopAdversary,
}

/// The record of what a fault did, for the history.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultRecord {
    /// The function, such as `start-partition`.
    pub f: &'static str,
    /// The requested action.
    pub request: Value,
    /// The performed action.
    pub result: Value,
}

/// A fault that can be started and undone.
pub trait Fault {
    /// Starts the fault, replacing the effects of any earlier start.
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord;

    /// Stops the fault. Has no effect if the fault is not active.
    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord;

    /// Describes the fault in a word or two, such as `loss 5 %`.
    fn name(&self) -> String;

    /// Alternately starts and stops the fault, starting immediately. The time between two changes is uniform in [0, 2 ·
    /// interval).
    fn every(self, interval: Duration) -> Schedule
    where
        Self: Sized + 'static,
    {
        self.every_for(interval, interval)
    }

    /// Alternately starts and stops the fault. Healthy periods are uniform in [0, 2 · interval), and faulty periods in
    /// [0, 2 · duration).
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

    /// Starts the fault at `from` and stops it at `to`, both counted from the run's origin.
    fn between(self, from: Duration, to: Duration) -> Schedule
    where
        Self: Sized + 'static,
    {
        Schedule::new(Box::new(self), Timing::Between(from, Some(to)))
    }
}

/// Declares public faults that share one implementation.
macro_rules! named_faults {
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
use named_faults;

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

/// When a fault starts and stops.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Timing {
    /// Alternating, with the mean lengths of the healthy and the faulty periods.
    Every(Duration, Duration),
    /// Once, from a start time until a stop time. The default stop time is the end of the main phase.
    Between(Duration, Option<Duration>),
}

/// A fault and its times.
pub struct Schedule {
    fault: Box<dyn Fault>,
    timing: Timing,
    /// When the next start or stop is due; `None` if there is none.
    next_at: Option<Duration>,
    active: bool,
    /// Whether the latest start of the fault was omitted, as in a shrunk run.
    is_left_out: bool,
}

impl Schedule {
    pub(crate) fn new(fault: Box<dyn Fault>, timing: Timing) -> Schedule {
        let first = match timing {
            Timing::Every(..) => Duration::ZERO,
            Timing::Between(from, _) => from,
        };
        Schedule {
            fault,
            timing,
            next_at: Some(first),
            active: false,
            is_left_out: false,
        }
    }

    /// Starts or stops an omitted fault on a dummy network. This consumes the same random numbers as the real fault, so
    /// all later faults keep their times and targets.
    fn dry_run(&mut self, cx: &mut FaultContext<'_>) {
        let mut dummy_context = FaultContext::detached(cx.nodes, cx.rng);
        if self.active {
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

/// All schedules of a run.
#[derive(Default)]
pub struct Nemesis {
    schedules: Vec<Schedule>,
    manual: ManualFaults,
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

    /// Keeps only the given fault starts, which are identified by their sequence numbers.
    pub fn keep(self, kept_starts: Kept) -> Nemesis {
        Nemesis {
            kept_starts,
            ..self
        }
    }

    /// Returns the number of fault starts so far, including omitted starts.
    pub fn start_count(&self) -> u64 {
        self.start_count
    }

    /// Returns whether no fault is active or scheduled.
    pub fn is_over(&self) -> bool {
        let is_finished = |schedule: &Schedule| !schedule.active && schedule.next_at.is_none();
        self.schedules.iter().all(is_finished)
    }

    /// Returns when the next fault starts or stops, counted from the run's origin.
    pub fn next_at(&self) -> Option<Duration> {
        self.schedules
            .iter()
            .filter_map(|schedule| schedule.next_at)
            .min()
    }

    /// Starts or stops the fault that is due first, if it is due by `now`. Returns `None` if none
    /// is due, or the start is left out.
    pub fn act(&mut self, now: Duration, cx: &mut FaultContext<'_>) -> Option<FaultRecord> {
        let due = |schedule: &&mut Schedule| schedule.next_at.is_some_and(|at| at <= now);
        let earliest = self.schedules.iter_mut().filter(due);
        let schedule = earliest.min_by_key(|schedule| schedule.next_at)?;
        let at = schedule.next_at?;
        schedule.active = !schedule.active;
        schedule.next_at = match schedule.timing {
            Timing::Every(interval, duration) => {
                let mean = if schedule.active { duration } else { interval };
                Some(at + mean.mul_f64(2.0 * cx.rng.random::<f64>()))
            }
            Timing::Between(_, to) if schedule.active => to,
            Timing::Between(..) => None,
        };
        if schedule.active {
            schedule.is_left_out = !self.kept_starts.contains(self.start_count);
            self.start_count += 1;
        }
        if schedule.is_left_out {
            schedule.dry_run(cx);
            return None;
        }
        Some(match schedule.active {
            true => schedule.fault.start(cx),
            false => schedule.fault.stop(cx),
        })
    }

    /// Executes a command that starts or ends a fault. Ignores all other commands.
    pub(crate) fn execute(
        &mut self,
        command: &Command,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.manual.execute(command, cx)
    }

    /// Takes over the faults that were active at the end of `history`, as if they had been started manually.
    pub(crate) fn adopt(
        &mut self,
        history: &[Operation],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.manual.adopt(history, cx)
    }

    /// Stops every fault and cancels all further ones.
    pub fn heal(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        let mut records = self.manual.end_all(cx);
        for schedule in &mut self.schedules {
            (schedule.active, schedule.next_at) = (false, None);
            records.push(schedule.fault.stop(cx));
        }
        records
    }
}
