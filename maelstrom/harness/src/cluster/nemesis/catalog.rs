//! The catalog of named faults. The command line, simulations and reports all use it.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::{
    Adversary, ClockSkew, Delays, Duplication, Fault, Kill, LatencySpike, Loss, Partition, Pause,
    Schedule, Target, Timing,
};
use crate::tools::names::unknown;

/// A catalog entry, which names and describes a kind of fault.
#[derive(Clone)]
pub struct FaultSpec {
    /// The name on the command line, such as `one-way`.
    pub name: Cow<'static, str>,
    /// The name in legends and tables, such as `one-way partition`.
    pub label: Cow<'static, str>,
    /// A one-line description of the fault's effect.
    pub description: Cow<'static, str>,
    /// The function name (`:f`) that the history records when the fault starts, such as `start-partition`. Plots do not
    /// distinguish between faults that have the same function name.
    pub start: Cow<'static, str>,
    /// The function name (`:f`) that the history records when the fault ends.
    pub stop: Cow<'static, str>,
    /// Whether the fault works only on simulated nodes.
    pub is_simulated_only: bool,
    build_schedule: Arc<dyn Fn(Duration) -> Schedule + Send + Sync>,
}

impl FaultSpec {
    /// Creates a catalog entry. `make_fault` constructs the fault. In a run, the fault starts and stops repeatedly; see
    /// [`Fault::every`].
    ///
    /// ```
    /// use eddy_harness::nemesis::{FaultSpec, Faults, LatencySpike};
    /// let mut faults = Faults::default();
    /// faults.add(
    ///     FaultSpec::new("slow", || LatencySpike::times(50))
    ///         .describe("slow network", "latencies are 50 times longer")
    ///         .recorded_as("start-latency-spike", "stop-latency-spike"),
    /// );
    /// assert_eq!(faults.find("slow").unwrap().label, "slow network");
    /// ```
    pub fn new<F: Fault + 'static>(
        name: impl Into<Cow<'static, str>>,
        make_fault: impl Fn() -> F + Send + Sync + 'static,
    ) -> FaultSpec {
        let name = name.into();
        FaultSpec {
            label: name.clone(),
            description: Cow::Borrowed(""),
            start: format!("start-{name}").into(),
            stop: format!("stop-{name}").into(),
            name,
            is_simulated_only: false,
            build_schedule: Arc::new(move |interval| make_fault().every(interval)),
        }
    }

    /// Sets the label and the description.
    pub fn describe(
        mut self,
        label: impl Into<Cow<'static, str>>,
        description: impl Into<Cow<'static, str>>,
    ) -> FaultSpec {
        self.label = label.into();
        self.description = description.into();
        self
    }

    /// Sets the function names (`:f`) that the history [records](super::FaultRecord) when the fault starts and ends.
    /// The defaults are `start-NAME` and `stop-NAME`.
    pub fn recorded_as(
        mut self,
        start: impl Into<Cow<'static, str>>,
        stop: impl Into<Cow<'static, str>>,
    ) -> FaultSpec {
        self.start = start.into();
        self.stop = stop.into();
        self
    }

    /// Marks the fault as one that works on simulated nodes but not on real processes.
    pub fn simulated_only(mut self) -> FaultSpec {
        self.is_simulated_only = true;
        self
    }

    /// Returns a schedule that turns the fault on and off. The mean time between two switches is `interval`.
    pub fn schedule(&self, interval: Duration) -> Schedule {
        (self.build_schedule)(interval)
    }
}

impl fmt::Debug for FaultSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// A catalog of the available kinds of faults, with lookup by name.
#[derive(Clone, Debug)]
pub struct Faults(Vec<FaultSpec>);

impl Default for Faults {
    /// Returns the built-in faults. Only one of them, `partition`, is also available on Maelstrom's command line.
    fn default() -> Faults {
        Faults(built_in_faults())
    }
}

impl Faults {
    /// Adds a fault to the catalog.
    ///
    /// # Panics
    ///
    /// Panics if a fault with the same name exists.
    pub fn add(&mut self, spec: FaultSpec) {
        let name = &spec.name;
        assert!(
            self.iter().all(|existing| existing.name != *name),
            "two faults are called {name}"
        );
        self.0.push(spec);
    }

    /// Returns all faults in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = &FaultSpec> {
        self.0.iter()
    }

    /// Looks up a fault by name.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such fault. The error lists the known names.
    pub fn find(&self, name: &str) -> Result<&FaultSpec, String> {
        let found = self.iter().find(|spec| spec.name == name);
        found.ok_or_else(|| {
            let names: Vec<&str> = self.iter().map(|spec| &*spec.name).collect();
            unknown("fault", name, &names)
        })
    }
}

/// The mean time for which `kill-all` leaves the nodes dead. A client that sends to a dead node waits for its timeout, so
/// a longer outage would stall all clients, and leave too few operations for a verdict.
const KILL_ALL_DOWNTIME: Duration = Duration::from_millis(5);

fn built_in_faults() -> Vec<FaultSpec> {
    let delay = || Delays::of(0.1, Duration::from_secs(1));
    let kill_all = || Kill::of(Target::All);
    let pause_first = || Pause::of(Target::Node(0));
    vec![
        FaultSpec::new("partition", Partition::any)
            .describe("partition", "some nodes receive no messages from others"),
        FaultSpec::new("kill", || Kill::of(Target::Minority))
            .describe(
                "kill",
                "a minority of the nodes is killed and started again, without its memory",
            )
            .recorded_as("kill", "start"),
        FaultSpec {
            build_schedule: Arc::new(move |interval| kill_all().every_for(interval, KILL_ALL_DOWNTIME)),
            ..FaultSpec::new("kill-all", kill_all)
                .describe(
                    "kill of all nodes",
                    "all nodes are killed together and started again at once, without their memory",
                )
                .recorded_as("kill", "start")
        },
        FaultSpec::new("pause", || Pause::of(Target::Minority))
            .describe("pause", "nodes stop and continue later, with their memory")
            .recorded_as("pause", "resume"),
        FaultSpec {
            // Many designs make the first node their hub or leader.
            build_schedule: Arc::new(move |interval| {
                Schedule::new(Box::new(pause_first()), Timing::Between(interval, None))
            }),
            ..FaultSpec::new("pause-first", pause_first)
                .describe(
                    "pause of the first node",
                    "the first node stops after one --nemesis-interval, and continues when the load ends",
                )
                .recorded_as("pause", "resume")
        },
        FaultSpec::new("one-way", Partition::one_way)
            .describe(
                "one-way partition",
                "messages from one node to another are lost, but not in the other direction",
            )
            .recorded_as("start-partition", "stop-partition"),
        FaultSpec::new("loss", || Loss::of(0.1))
            .describe("loss", "a tenth of the messages between nodes is lost"),
        FaultSpec::new("duplication", || Duplication::of(0.1)).describe(
            "duplication",
            "a tenth of the messages between nodes arrives twice",
        ),
        FaultSpec::new("delay", delay)
            .describe(
                "delays",
                "a tenth of the messages between nodes arrives up to 1 s late",
            )
            .recorded_as("start-delays", "stop-delays"),
        FaultSpec::new("latency-spike", || LatencySpike::times(10)).describe(
            "latency spike",
            "latencies between nodes are ten times longer",
        ),
        FaultSpec::new("clock-skew", || ClockSkew::up_to_ms(1000))
            .describe("clock skew", "wall clocks are wrong by up to 1 s")
            .recorded_as("bump-clock", "reset-clock")
            .simulated_only(),
        FaultSpec {
            // The adversary is a nemesis that decides for itself when to inject faults. It is therefore always active,
            // and ignores the interval.
            build_schedule: Arc::new(|_| Adversary::new().always()),
            ..FaultSpec::new(Adversary::NAME, Adversary::new).describe(
                Adversary::NAME,
                "isolates whichever node is in charge, probes it, and delivers old messages late",
            )
        },
    ]
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use super::*;
    use crate::cluster::nemesis::{FaultContext, Nemesis};
    use crate::tools::seed::Seed;

    #[test]
    fn history_entries_use_the_declared_function_names() {
        let nodes: Vec<String> = (0..5).map(|node| format!("n{node}")).collect();
        let mut rng = Seed(1).stream("nemesis");
        for spec in Faults::default().iter() {
            let mut nemesis = Nemesis::new(vec![spec.schedule(Duration::from_secs(1))]);
            let mut context = FaultContext {
                nodes: &nodes,
                faults: Rc::new(RefCell::default()),
                rng: &mut rng,
                actions: Vec::new(),
                warnings: Vec::new(),
            };
            let start_record = nemesis.act(Duration::from_secs(1), &mut context).unwrap();
            let stop_records = nemesis.heal(&mut context);
            assert_eq!(start_record.f, spec.start);
            assert_eq!(stop_records[0].f, spec.stop);
        }
    }

    #[test]
    fn unknown_name_error_lists_the_valid_names() {
        let error = Faults::default().find("storm").unwrap_err();
        assert!(error.contains("there are partition, kill"), "{error}");
    }
}
