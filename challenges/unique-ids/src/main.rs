//! The `unique-ids` binary. The lesson in this challenge's README builds the solution in steps. The binary runs the
//! final solution by default, and `--strategy` selects an earlier step.

use clap::Parser;
use unique_ids::Strategy;

/// Challenge 2: a node that generates globally unique ids.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson to run. The default is the final solution.
    #[arg(
        long,
        visible_alias = "policy",
        value_enum,
        default_value = "incarnation"
    )]
    strategy: Strategy,
}

fn main() -> std::process::ExitCode {
    let Arguments { strategy } = Arguments::parse();
    glomers::run(move |cx| strategy.node(cx))
}
