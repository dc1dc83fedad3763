//! The `kafka` binary. It runs the hardened solution, unless `--strategy` selects another program.

use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, value_parser};
use glomers::run;
use kafka::{Settings, Variant};

/// Challenges 5a to 5c: a Kafka-style replicated log. Start all nodes with the same options.
#[derive(Parser)]
struct Options {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Variant,
    /// Number of nodes that must store a message before it is acknowledged. Used by --strategy hardened.
    /// [default: half of the nodes, rounded up, and at least 3]
    #[arg(long, allow_negative_numbers = true, value_name = "COUNT", value_parser = value_parser!(u32).range(1..))]
    replicas: Option<u32>,
    /// Maximum time that a `send` request is delayed for batching. Used by --strategy hardened.
    #[arg(long, allow_negative_numbers = true, value_name = "MILLISECONDS", default_value_t = 5, value_parser = value_parser!(u64).range(..=500))]
    budget_ms: u64,
}

impl Options {
    fn settings(&self, node_count: usize) -> Settings {
        let mut settings = Settings::for_cluster(node_count);
        if let Some(replicas) = self.replicas {
            settings.replicas = replicas as usize;
        }
        settings.budget = Duration::from_millis(self.budget_ms);
        settings
    }
}

fn main() -> ExitCode {
    let options = Options::parse();
    run(|cx| {
        let settings = options.settings(cx.nodes().len());
        options.strategy.node_with(cx, settings)
    })
}
