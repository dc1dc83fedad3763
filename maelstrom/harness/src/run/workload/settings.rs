//! The settings of a run. Some apply to all workloads, and the rest are workload-specific options.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::Workload;
use crate::history::Process;
use crate::run::check::Availability;
use crate::tools::limits::Limit;

/// The settings of a run, as seen by a workload's generators, clients and checker.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The names of the nodes. Client thread `i` talks to `nodes[i % nodes.len()]`. The list is empty when a stored
    /// history is checked and its nodes are unknown.
    pub nodes: Vec<String>,
    /// The total number of operations per second across all clients. If the rate is 0, clients perform no operations.
    pub rate: f64,
    /// The number of client threads.
    pub concurrency: usize,
    /// The mean network latency between nodes.
    pub latency: Duration,
    /// The length of the main phase, during which clients generate load.
    pub time_limit: Duration,
    /// The fraction of operations that must succeed, or `None` if there is no such requirement.
    pub availability: Option<Availability>,
    /// The workload's own options.
    pub options: Options,
}

impl Settings {
    /// Returns Maelstrom's default settings for `workload` on `nodes`: one client thread per node, 5 operations per
    /// second for 60 s, and no latency.
    pub fn new(workload: &dyn Workload, nodes: Vec<String>) -> Settings {
        Settings {
            concurrency: nodes.len(),
            nodes,
            rate: 5.0,
            latency: Duration::ZERO,
            time_limit: Duration::from_mins(1),
            availability: None,
            options: Options::defaults(&workload.options()),
        }
    }

    /// Returns the default settings for `workload`, with an empty node list. They are meant for checking a history
    /// whose original settings are unknown.
    #[doc(hidden)]
    pub fn with_unknown_nodes(workload: &dyn Workload) -> Settings {
        Settings::new(workload, Vec::new())
    }

    /// Returns an error if there are fewer client threads than nodes. `reason` says why the workload needs a thread for
    /// every node. The error message gives that reason, and recommends `suggested_threads` threads per node.
    pub(super) fn require_thread_per_node(
        &self,
        reason: &str,
        suggested_threads: usize,
    ) -> Result<(), String> {
        let threads = self.concurrency;
        let nodes = self.nodes.len();
        if threads >= nodes {
            Ok(())
        } else {
            Err(format!(
                "{reason}, so it needs at least one client thread for each: {threads} is less than {nodes} (try \
                 --concurrency {suggested_threads}n)"
            ))
        }
    }

    /// Returns the node that a client talks to. `process` is the client's process number in the history. Returns `None`
    /// if the nodes are unknown or the thread count is 0.
    pub fn node_of(&self, process: u64) -> Option<&str> {
        let thread = process.checked_rem(self.concurrency as u64)? as usize;
        let node = thread.checked_rem(self.nodes.len())?;
        Some(&self.nodes[node])
    }

    /// Like [`node_of`](Settings::node_of), in the form that the checkers take.
    pub(crate) fn node_name_of(&self, process: Process) -> Option<String> {
        match process {
            Process::Client(process) => self.node_of(process).map(str::to_owned),
            Process::Nemesis => None,
        }
    }
}

/// A command-line option of a workload, such as `--key-count 10`.
#[derive(Clone, Debug)]
pub struct OptionSpec {
    /// The name without leading hyphens, such as `key-count`.
    pub name: Cow<'static, str>,
    /// The placeholder for the value in help texts, such as `N`. Empty for a flag.
    pub value_name: Cow<'static, str>,
    /// The default value.
    pub default: String,
    /// One line of help.
    pub help: Cow<'static, str>,
    validator: fn(&str) -> Result<(), String>,
    /// The upper limit for an integer value.
    limit: Option<Limit>,
}

impl OptionSpec {
    /// Creates an option whose values are checked by `validator`. The validator's error message should describe the
    /// valid values.
    pub fn new(
        name: impl Into<Cow<'static, str>>,
        value_name: impl Into<Cow<'static, str>>,
        default: impl fmt::Display,
        help: impl Into<Cow<'static, str>>,
        validator: fn(&str) -> Result<(), String>,
    ) -> OptionSpec {
        OptionSpec {
            name: name.into(),
            value_name: value_name.into(),
            default: default.to_string(),
            help: help.into(),
            validator,
            limit: None,
        }
    }

    /// Creates an option that takes a positive integer.
    pub fn count(
        name: impl Into<Cow<'static, str>>,
        default: u64,
        help: impl Into<Cow<'static, str>>,
    ) -> OptionSpec {
        OptionSpec::new(name, "N", default, help, |text| match text.parse::<u64>() {
            Ok(number) if number > 0 => Ok(()),
            _ => Err("must be a positive whole number".to_owned()),
        })
    }

    /// Returns this option with an upper limit, so that it rejects integers above `limit`.
    pub(crate) fn with_limit(self, limit: Limit) -> OptionSpec {
        OptionSpec {
            limit: Some(limit),
            ..self
        }
    }

    /// Creates an option that takes a number from 0 to 1.
    pub fn fraction(
        name: impl Into<Cow<'static, str>>,
        default: f64,
        help: impl Into<Cow<'static, str>>,
    ) -> OptionSpec {
        OptionSpec::new(name, "X", default, help, |text| match text.parse::<f64>() {
            Ok(number) if (0.0..=1.0).contains(&number) => Ok(()),
            _ => Err("must be a number from 0 to 1".to_owned()),
        })
    }

    /// Creates a flag that is off by default.
    pub fn flag(
        name: impl Into<Cow<'static, str>>,
        help: impl Into<Cow<'static, str>>,
    ) -> OptionSpec {
        OptionSpec::new(name, "", false, help, |text| match text {
            "true" | "false" => Ok(()),
            _ => Err("must be true or false".to_owned()),
        })
    }

    /// Returns whether the option is a flag, which takes no value.
    #[doc(hidden)]
    pub fn is_flag(&self) -> bool {
        self.value_name.is_empty()
    }

    /// Validates a value for this option.
    ///
    /// # Errors
    ///
    /// Returns an error if `value` is invalid. The error message describes the valid values.
    #[doc(hidden)]
    pub fn accept(&self, value: &str) -> Result<(), String> {
        (self.validator)(value)?;
        match (self.limit, value.parse::<u64>()) {
            (Some(limit), Ok(number)) if number > limit.get() => {
                Err(format!("must be at most {limit}"))
            }
            _ => Ok(()),
        }
    }
}

/// The values of a workload's options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options(BTreeMap<String, String>);

impl Options {
    /// Returns the default of each option.
    pub(super) fn defaults(specs: &[OptionSpec]) -> Options {
        let defaults = specs
            .iter()
            .map(|spec| (spec.name.to_string(), spec.default.clone()));
        Options(defaults.collect())
    }

    /// Returns the parsed value of an option.
    ///
    /// # Panics
    ///
    /// Panics if the workload does not declare the option, or if its value does not parse as `T`.
    pub fn get<T: FromStr>(&self, name: &str) -> T {
        let text = self.text(name);
        text.parse().unwrap_or_else(|_| {
            panic!("option {name} has the value {text}, which is not of the requested type")
        })
    }

    /// Returns the unparsed value of an option.
    ///
    /// # Panics
    ///
    /// Panics if the workload does not declare the option.
    pub fn text(&self, name: &str) -> &str {
        self.0
            .get(name)
            .unwrap_or_else(|| panic!("the workload does not declare the option {name}"))
    }

    /// Sets an option. The caller must have validated the value with the option's [`OptionSpec`].
    pub fn set(&mut self, name: impl Into<String>, value: impl fmt::Display) {
        self.0.insert(name.into(), value.to_string());
    }

    /// Returns all options with their values, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::workload::{Echo, Kafka};

    #[test]
    fn new_settings_use_option_defaults() {
        let settings = Settings::new(&Kafka, vec!["n0".to_owned()]);
        assert_eq!(settings.options.get::<usize>("key-count"), 10);
        assert_eq!(
            Settings::with_unknown_nodes(&Echo).options,
            Options::default()
        );
    }

    #[test]
    fn node_of_a_process_is_determined_by_its_thread() {
        let mut settings = Settings::new(&Echo, vec!["n0".to_owned(), "n1".to_owned()]);
        settings.concurrency = 3;
        let nodes = [0, 1, 2, 3, 4, 5].map(|process| settings.node_of(process).unwrap());
        assert_eq!(nodes, ["n0", "n1", "n0", "n0", "n1", "n0"]);
        assert_eq!(Settings::with_unknown_nodes(&Echo).node_of(7), None);
    }

    #[test]
    fn invalid_option_value_is_rejected() {
        let products = OptionSpec::count("products", 10, "Number of products");
        assert_eq!(products.accept("3"), Ok(()));
        assert!(products.accept("0").unwrap_err().contains("positive"));
        assert!(products.accept("x").is_err());
        let skew = OptionSpec::fraction("skew", 0.8, "Share of jobs at the first node");
        assert!(skew.accept("1.5").unwrap_err().contains("0 to 1"));
    }
}
