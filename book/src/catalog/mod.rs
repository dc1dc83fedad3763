//! The catalog of challenges. Each challenge has a lesson, which presents a series of node implementations called
//! *steps*. The catalog lists these steps and their default settings.

mod challenges;

use std::rc::Rc;

use clap::ValueEnum;
use clap::builder::PossibleValue;
use eddy_harness::workload::{AnyWorkload, RequestSpec};
use glomers::{AnyNode, Context, Result};
use serde::Serialize;

pub use challenges::all;

/// A factory for the nodes of one cluster.
pub(crate) type MakeNode = Rc<dyn Fn(&Context) -> Result<AnyNode>>;

/// A challenge, which consists of a workload and the steps of a lesson.
#[derive(Clone, Serialize)]
pub struct Challenge {
    /// The name of the challenge's directory in `challenges/`.
    pub name: &'static str,
    /// The workload that tests the challenge.
    #[serde(serialize_with = "serialize_workload_name")]
    pub(crate) workload: AnyWorkload,
    /// The requests that clients send.
    requests: Vec<RequestSpec>,
    /// The name and value of each workload option that differs from its default.
    #[serde(skip)]
    pub(crate) options: &'static [(&'static str, &'static str)],
    /// The steps, in lesson order. The last step is the hardened solution.
    pub steps: Vec<Step>,
}

/// One of the successive node implementations in a lesson.
#[derive(Clone, Serialize)]
pub struct Step {
    /// The step's name. On the command line, `--strategy NAME` selects the step.
    pub name: String,
    /// The other names that `--strategy` accepts for this step.
    aliases: Vec<String>,
    /// A one-line description.
    pub summary: String,
    /// The default cluster and load for this step.
    pub(crate) setting: Setting,
    /// The default commands for this step. Commands control a run while it is in progress, for example by injecting
    /// faults. The text has one command per line, as in a [schedule](eddy_harness::steering) file.
    commands: String,
    /// Creates a node factory. Each run gets its own factory, so that runs do not share durable state.
    #[serde(skip)]
    create_node_factory: Rc<dyn Fn() -> MakeNode>,
}

/// The parameters of a run: cluster size, client load, latency and duration.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Setting {
    /// The number of nodes.
    pub nodes: usize,
    /// The total request rate of all clients, in operations per second.
    pub rate: f64,
    /// The one-way latency between nodes, in milliseconds.
    pub latency_ms: u64,
    /// How long clients send requests (the main phase of the run), in seconds.
    pub seconds: u64,
}

/// Returns the challenge with this name.
///
/// # Errors
///
/// Returns an error if no challenge has this name. The message lists the valid names.
pub(crate) fn challenge(name: &str) -> Result<Challenge, String> {
    let mut challenges = all();
    match challenges
        .iter()
        .position(|challenge| challenge.name == name)
    {
        Some(index) => Ok(challenges.swap_remove(index)),
        None => {
            let names: Vec<&str> = challenges.iter().map(|challenge| challenge.name).collect();
            Err(format!(
                "there is no challenge {name:?}; there are {}",
                names.join(", ")
            ))
        }
    }
}

impl Challenge {
    /// Removes and returns the named step, or the last step if `name` is `None`. Fails if there is no such step.
    pub(crate) fn take_step(&mut self, name: Option<&str>) -> Result<Step, String> {
        let index = match name {
            None => self.steps.len().checked_sub(1),
            Some(name) => self.steps.iter().position(|step| step.has_name(name)),
        };
        index
            .map(|index| self.steps.swap_remove(index))
            .ok_or_else(|| {
                let names: Vec<&str> = self.steps.iter().map(|step| &*step.name).collect();
                let name = name.unwrap_or_default();
                format!(
                    "{} has no step {name:?}; it has {}",
                    self.name,
                    names.join(", ")
                )
            })
    }
}

impl Step {
    /// Creates a step whose nodes lose all state when they restart.
    fn new(
        name: &str,
        summary: &str,
        setting: Setting,
        make_node: impl Fn(&Context) -> Result<AnyNode> + 'static,
    ) -> Step {
        let make_node: MakeNode = Rc::new(make_node);
        Step::with_node_factory(name, summary, setting, move || Rc::clone(&make_node))
    }

    /// Creates a step that calls `create_node_factory` once per run. The resulting factory can own disks or other
    /// resources that survive node restarts.
    fn with_node_factory(
        name: &str,
        summary: &str,
        setting: Setting,
        create_node_factory: impl Fn() -> MakeNode + 'static,
    ) -> Step {
        Step {
            name: name.to_owned(),
            aliases: Vec::new(),
            summary: summary.to_owned(),
            setting,
            commands: String::new(),
            create_node_factory: Rc::new(create_node_factory),
        }
    }

    /// Copies the command-line aliases of `strategy` to this step.
    fn with_aliases_of(self, strategy: impl ValueEnum) -> Step {
        let value = strategy.to_possible_value();
        let names = value.iter().flat_map(PossibleValue::get_name_and_aliases);
        Step {
            aliases: names.skip(1).map(str::to_owned).collect(),
            ..self
        }
    }

    fn has_name(&self, name: &str) -> bool {
        self.name == name || self.aliases.iter().any(|alias| alias == name)
    }

    /// Creates the node factory for a new run.
    pub(crate) fn node_factory(&self) -> MakeNode {
        (self.create_node_factory)()
    }
}

/// Creates a step for each variant of the command-line enum `S`. The variant's `--help` text becomes the step's
/// summary.
fn steps_from_enum<S: ValueEnum + Copy + 'static>(
    setting: Setting,
    make_node: impl Fn(S, &Context) -> Result<AnyNode> + Copy + 'static,
) -> Vec<Step> {
    let steps = variants::<S>().map(|(strategy, name, summary)| {
        Step::new(&name, &summary, setting, move |cx| make_node(strategy, cx))
            .with_aliases_of(strategy)
    });
    steps.collect()
}

/// Returns `(variant, name, help text)` for each variant of `S`.
fn variants<S: ValueEnum + Copy + 'static>() -> impl Iterator<Item = (S, String, String)> {
    S::value_variants().iter().filter_map(|&strategy| {
        let value = strategy.to_possible_value()?;
        let summary = value.get_help().map_or_default(ToString::to_string);
        Some((strategy, value.get_name().to_owned(), summary))
    })
}

fn serialize_workload_name<S: serde::Serializer>(
    workload: &AnyWorkload,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(workload.name())
}
