//! Converts a test configuration to command-line arguments. Eddy needs these arguments to launch Maelstrom, and to
//! print the command that replays a run.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use eddy_harness::cluster::host::TimerScale;
pub(crate) use eddy_harness::tools::text::shell_quote;

use super::config::DEFAULT_NEMESIS_INTERVAL;
use super::node_names::DEFAULT_NODE_COUNT;
use super::values::Concurrency;
use super::values::format_faults;
use super::{TestConfig, TestSpec};
use crate::check::Availability;
use crate::net::Distribution;
use crate::seed::Seed;
use crate::workload::Settings;

/// Returns the shell command that runs `spec` once, using `seed`.
pub(crate) fn command_line(spec: &TestSpec, seed: Seed) -> String {
    let config = TestConfig {
        seed: Some(seed.0),
        deny_warnings: spec.config.deny_warnings,
        ..spec.canonical_config()
    };
    // `--swarm` runs in simulation by default. The option `--bench eddy` selects Eddy's real-time harness instead.
    let bench_option = if config.swarm && !config.simulate {
        "--bench eddy "
    } else {
        ""
    };
    format!(
        "{} test {bench_option}{}",
        own_program_name(),
        config.to_shell()
    )
}

/// Adds a flag, such as `--vary`, to a command of [`command_line`].
pub(crate) fn with_flag(command: &str, flag: &str) -> String {
    let program = format!("{} test ", own_program_name());
    match command.strip_prefix(&program) {
        Some(options) if !options.contains(&format!("{flag} ")) => {
            format!("{program}{flag} {options}")
        }
        _ => command.to_owned(),
    }
}

/// Returns the shell command that runs `spec`, with no seed option. The command always starts with plain `eddy`, so it
/// is the same on every machine.
pub(crate) fn command_line_without_seed(spec: &TestSpec) -> String {
    format!("eddy test {}", spec.canonical_config().to_shell())
}

/// Returns the name by which printed commands refer to this program. The name is normally `eddy`. A custom build, such
/// as one with extra workloads, is referred to by its path. So is an `eddy` that was started by a relative path, as
/// `make` starts it, because it is probably not on the `PATH`. `scripts/eddy-container` passes its own name as
/// `argv[0]`, so that the commands work outside the container.
pub(crate) fn own_program_name() -> String {
    display_name_for(started_as())
}

/// Like [`own_program_name`], for a command that the user runs in another directory.
pub(crate) fn own_program_name_elsewhere() -> String {
    let program = started_as();
    match std::path::absolute(program) {
        Ok(path) if program.contains('/') => display_name_for(&path.to_string_lossy()),
        _ => display_name_for(program),
    }
}

/// The name under which the user has started this program, once the command line has been read.
static STARTED_AS: OnceLock<String> = OnceLock::new();

/// Records `argv[0]` for the commands that Eddy suggests.
pub(crate) fn set_own_program_name(name: String) {
    STARTED_AS.get_or_init(|| name);
}

/// Returns `argv[0]`. Where Eddy is only a library, the commands name the program that `make` builds.
fn started_as() -> &'static str {
    STARTED_AS
        .get()
        .map_or("target/release/eddy", String::as_str)
}

fn display_name_for(path: &str) -> String {
    match Path::new(path).file_name() {
        Some(name) if name != "eddy" || Path::new(path).is_relative() => shell_quote(path),
        _ => "eddy".to_owned(),
    }
}

impl TestConfig {
    /// Returns the arguments that make `eddy test` use this configuration.
    pub(crate) fn to_args(&self) -> Vec<String> {
        fn text(value: Option<impl ToString>) -> Option<String> {
            value.map(|value| value.to_string())
        }
        let path = |path: &Option<PathBuf>| text(path.as_deref().map(Path::display));
        let seconds = |time: Option<Duration>| text(time.map(|time| time.as_secs_f64()));
        let availability = self.availability.map(|availability| match availability {
            Availability::Total => "total".to_owned(),
            Availability::Fraction(fraction) => fraction.to_string(),
        });
        let flags = [
            ("--simulate", self.simulate),
            ("--swarm", self.swarm && self.crashes.is_none()),
            ("--preempt", self.preempt),
            ("--require-failover", self.require_failover),
            ("--vary", self.vary),
            ("--deny-warnings", self.deny_warnings),
            ("--log-net-send", self.log_net_send),
            ("--log-net-recv", self.log_net_recv),
            ("--log-stderr", self.log_stderr),
        ];
        let mut words: Vec<String> = flags
            .into_iter()
            .filter(|(_, is_set)| *is_set)
            .map(|(name, _)| name.to_owned())
            .collect();
        let mut add_option = |name: &str, value: Option<String>| match value {
            // Join the name and the value with `=`. As a separate word, a value such as `-1` would be parsed as another
            // option. A separate `true` or `false` would be parsed as an argument of the node program.
            Some(value) if value.starts_with('-') || value.parse::<bool>().is_ok() => {
                words.push(format!("{name}={value}"));
            }
            Some(value) => words.extend([name.to_owned(), value]),
            None => {}
        };
        add_option("-w", self.workload.clone());
        add_option("--bin", path(&self.bin));
        add_option("--crashes", text(self.crashes));
        add_option("--node-count", text(self.node_count));
        add_option("--nodes-file", path(&self.nodes_file));
        add_option("--nodes", self.nodes.clone());
        for name in &self.node {
            add_option("--node", Some(name.clone()));
        }
        add_option("--concurrency", text(self.concurrency));
        add_option("--time-limit", text(self.time_limit));
        add_option("--rate", text(self.rate));
        add_option("--latency", text(self.latency));
        add_option("--latency-dist", text(self.latency_dist));
        add_option("--nemesis", self.nemesis.as_deref().map(format_faults));
        add_option("--schedule", path(&self.schedule));
        add_option("--lww-kv", self.lww_kv.clone());
        add_option("--nemesis-interval", seconds(self.nemesis_interval));
        add_option("--availability", availability);
        add_option("--init-timeout", seconds(self.init_timeout));
        add_option("--timer-scale", text(self.timer_scale));
        for (name, value) in &self.workload_options {
            add_option(&format!("--{name}"), Some(value.clone()));
        }
        add_option("--label", self.label.clone());
        add_option("--test-count", text(self.test_count));
        add_option("--seeds", text(self.seeds.as_ref()));
        add_option("--seed", text(self.seed));
        add_option("--shrunk", text(self.shrunk.as_ref()));
        if !self.node_args.is_empty() {
            words.push("--".to_owned());
            words.extend_from_slice(&self.node_args);
        }
        words
    }

    /// Sets the shortest option that gives the nodes these names.
    fn select_nodes(&mut self, nodes: &[String]) {
        // The default nodes, `n1` to `n5`, need no option. `--crashes` has another default.
        let are_default = nodes.len() == DEFAULT_NODE_COUNT
            && self.crashes.is_none()
            && are_numbered_from(nodes, 1);
        if are_numbered_from(nodes, 0) {
            // `--node-count` names the nodes from `n0` upward.
            self.node_count = Some(nodes.len() as u64);
        } else if nodes.len() == 1 {
            // Use `--node`, because `--nodes` would mistake a numeric name for a count.
            self.node = nodes.to_vec();
        } else if !are_default {
            self.nodes = Some(nodes.join(","));
        }
    }

    /// Returns the arguments of `eddy test`, quoted for a shell.
    pub(crate) fn to_shell(&self) -> String {
        Vec::from_iter(self.to_args().iter().map(|word| shell_quote(word))).join(" ")
    }
}

impl TestSpec {
    /// Returns the shortest configuration that describes the same test. It omits seeds, logging options, and any option
    /// that has its default value.
    fn canonical_config(&self) -> TestConfig {
        fn non_default<T: PartialEq>(default: T, value: T) -> Option<T> {
            (value != default).then_some(value)
        }
        let config = self.config.clone();
        let settings = &self.settings;
        // `with_unknown_nodes` returns the workload's default settings. The nodes are handled separately below.
        let defaults = Settings::with_unknown_nodes(&*self.workload);
        let clients = non_default(
            self.workload.default_concurrency(settings),
            settings.concurrency,
        );
        let rate = if self.workload.derived_rate(settings).is_some() {
            None
        } else {
            non_default(defaults.rate, settings.rate)
        };
        let has_only_adversary =
            config.periodic_faults().is_empty() && config.adversary().is_some();
        let nemesis_interval = if has_only_adversary {
            None
        } else {
            non_default(DEFAULT_NEMESIS_INTERVAL, config.nemesis_interval())
        };
        let mut canonical = TestConfig {
            simulate: config.is_simulated(),
            swarm: config.swarm,
            crashes: config.crashes,
            preempt: config.preempt,
            require_failover: config.require_failover,
            workload: Some(self.workload.name().to_owned()),
            concurrency: clients.map(Concurrency::total),
            time_limit: non_default(defaults.time_limit, settings.time_limit)
                .map(|limit| limit.as_secs()),
            rate,
            latency: config.latency.filter(|latency| *latency > 0),
            latency_dist: non_default(Distribution::Constant, self.latency.distribution()),
            nemesis_interval,
            // Omit an empty list of faults, because that is the default. The exception is `--swarm`, where the default
            // is all faults unless `--crashes` is given.
            nemesis: config
                .nemesis
                .filter(|list| (config.swarm && config.crashes.is_none()) || !list.is_empty()),
            // `upstream` is the default mode of the `lww-kv` service. In that mode, the service behaves like
            // Maelstrom's.
            lww_kv: config.lww_kv.filter(|mode| mode != "upstream"),
            workload_options: settings
                .options
                .iter()
                .filter(|(name, value)| defaults.options.text(name) != *value)
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            bin: config.bin,
            schedule: config.schedule,
            availability: config.availability,
            init_timeout: config.init_timeout,
            timer_scale: non_default(TimerScale::ONE, self.config.timer_scale()),
            label: config.label,
            shrunk: config.shrunk,
            node_args: config.node_args,
            ..TestConfig::default()
        };
        canonical.select_nodes(&settings.nodes);
        canonical
    }
}

/// Returns whether the nodes have consecutive names, such as `n1`, `n2` and `n3`. `first` is the number in the first
/// name.
fn are_numbered_from(nodes: &[String], first: usize) -> bool {
    nodes
        .iter()
        .enumerate()
        .all(|(i, node)| *node == format!("n{}", first + i))
}

#[cfg(test)]
mod tests;
