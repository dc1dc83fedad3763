//! Measures how broadcast scales with the cluster size. The clients generate the same load as in Fly.io's challenge 3d.
//!
//! Usage: `cargo run --release -p broadcast --example scale -- [--plain] 25 100 400 1000 4000`
//!
//! By default, the program prints four rows per cluster size. Three are of the hardened solution: without faults, with a
//! partition, and with a dead hub. The fourth is of `--strategy clusters`, without faults.
//! With `--plain`, the program instead measures the CPU time and memory of the simulation itself. That mode injects no
//! faults and records no messages.
//!
//! The table uses these terms:
//!
//! - *Partition* separates the even-numbered nodes from the odd-numbered ones for 7 s. *Catch-up* is measured from the
//!   moment it heals.
//! - *Dead hub* kills the first two nodes for 7 s. Latencies cover the surviving nodes.
//! - *Settled max* covers only values sent after the first 5 s or, with a fault, at least 4 s after the fault ends.
//! - *Busiest node* counts the messages that the node sends and receives in its busiest second.

#[allow(dead_code, reason = "this example uses only part of the module")]
mod delivery;
mod traffic;

use std::cell::Cell;
use std::error::Error;
use std::io::{Write, stdout};
use std::rc::Rc;
use std::time::Duration;

use broadcast::{Pace, Strategy};
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use test_support::durability::without_disk;
use tokio::time::sleep;

use delivery::DeliveryTimes;
use traffic::Traffic;

/// The time at which a fault begins.
const FAULT_AT: Duration = secs(5);
/// The time at which a fault ends.
const HEAL_AT: Duration = secs(12);

/// The hub, and the partner that the other nodes would prefer.
const DEAD_NODES: [usize; 2] = [0, 1];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FaultScenario {
    None,
    /// The even-numbered nodes cannot reach the odd-numbered nodes.
    Partition,
    /// The [`DEAD_NODES`] are down.
    DeadHub,
}

fn main() -> Result<(), Box<dyn Error>> {
    let (options, sizes): (Vec<String>, Vec<String>) = std::env::args()
        .skip(1)
        .partition(|argument| argument.starts_with("--"));
    let sizes: Vec<usize> = sizes
        .iter()
        .map(|size| size.parse())
        .collect::<Result<_, _>>()?;
    if options.iter().any(|option| option == "--plain") {
        print_resource_table(&sizes)
    } else {
        print_fault_table(&sizes)
    }
}

fn print_resource_table(sizes: &[usize]) -> Result<(), Box<dyn Error>> {
    let mut out = stdout();
    writeln!(
        out,
        "| nodes | messages | start, CPU s | run, CPU s | CPU µs per message of the run | peak MB |"
    )?;
    writeln!(out, "|---|---|---|---|---|---|")?;
    for &node_count in sizes {
        let initial_usage = ResourceUsage::now();
        let cpu_after_setup = Rc::new(Cell::new(initial_usage.cpu));
        let shared_cpu_after_setup = cpu_after_setup.clone();
        let simulation = cluster(node_count, Strategy::Hardened).script(move |_| async move {
            // Setup (the `init` and `topology` requests) is complete within 50 ms, because those requests have no
            // network latency.
            sleep(ms(50)).await;
            shared_cpu_after_setup.set(ResourceUsage::now().cpu);
        });
        let run = simulation.run(load());
        run.assert_valid();
        let usage = ResourceUsage::now();
        let setup_cpu_secs = cpu_after_setup
            .get()
            .saturating_sub(initial_usage.cpu)
            .as_secs_f64();
        let run_cpu_secs = usage
            .cpu
            .saturating_sub(cpu_after_setup.get())
            .as_secs_f64();
        let messages = run.journal().all().sent;
        // Setup takes four messages per node: `init`, `topology` and their replies.
        let setup_messages = 4 * node_count as u64;
        writeln!(
            out,
            "| {node_count} | {messages} | {setup_cpu_secs:.2} | {run_cpu_secs:.2} | {:.1} | {} |",
            run_cpu_secs * 1e6 / messages.saturating_sub(setup_messages) as f64,
            usage.peak_mb,
        )?;
    }
    Ok(())
}

fn print_fault_table(sizes: &[usize]) -> Result<(), Box<dyn Error>> {
    let mut out = stdout();
    writeln!(
        out,
        "| nodes | strategy | faults | msgs/op | bytes/op | bytes/op and node | busiest node, msgs/s | median ms | max ms | max ms, settled | caught up, ms |"
    )?;
    writeln!(out, "|---|---|---|---|---|---|---|---|---|---|---|")?;
    for &node_count in sizes {
        for (strategy, faults) in [
            (Strategy::Hardened, FaultScenario::None),
            (Strategy::Hardened, FaultScenario::Partition),
            (Strategy::Hardened, FaultScenario::DeadHub),
            (Strategy::Clusters, FaultScenario::None),
        ] {
            let run = run_with_faults(node_count, strategy, faults);
            assert!(run.failure().is_none(), "{:?}", run.failure());
            let dead_nodes = match faults {
                FaultScenario::DeadHub => DEAD_NODES.to_vec(),
                FaultScenario::None | FaultScenario::Partition => Vec::new(),
            };
            let traffic = Traffic::measure(&run);
            let times = DeliveryTimes::excluding_nodes(&run, node_count, &dead_nodes);
            let bytes_per_op = traffic.bytes as f64 / run.operations() as f64;
            let catch_up_ms = match faults {
                FaultScenario::Partition => times.catch_up_time(HEAL_AT).as_millis().to_string(),
                FaultScenario::None | FaultScenario::DeadHub => "–".to_owned(),
            };
            let steady_state_at = match faults {
                FaultScenario::None => secs(5),
                FaultScenario::Partition | FaultScenario::DeadHub => HEAL_AT + secs(4),
            };
            writeln!(
                out,
                "| {node_count} | {strategy:?} | {} | {:.2} | {bytes_per_op:.0} | {:.1} | {} | {} | {} | {} | {catch_up_ms} |",
                match faults {
                    FaultScenario::None => "none",
                    FaultScenario::Partition => "partition",
                    FaultScenario::DeadHub => "dead hub",
                },
                run.messages_per_op(),
                bytes_per_op / node_count as f64,
                traffic.peak_messages_per_second,
                times.quantile(0.5).as_millis(),
                times.max().as_millis(),
                times.since(steady_state_at).max().as_millis(),
            )?;
        }
    }
    Ok(())
}

fn cluster(node_count: usize, strategy: Strategy) -> Simulation {
    Simulation::new(Seed(0))
        .nodes(node_count, move |cx: &Context| {
            strategy.node(without_disk(cx), Pace::BALANCED)
        })
        .latency(Latency::constant(ms(100)))
}

/// Returns the load of challenge 3d.
fn load() -> Load {
    Load::of(workload::Broadcast)
        .rate(100.0)
        .time_limit(secs(20))
}

/// Runs the load of challenge 3d under the given faults, and records all messages.
fn run_with_faults(node_count: usize, strategy: Strategy, faults: FaultScenario) -> Run {
    let simulation = cluster(node_count, strategy).record_all_messages();
    let simulation = match faults {
        FaultScenario::None => simulation,
        FaultScenario::Partition => simulation.script(move |network| async move {
            sleep(FAULT_AT).await;
            let (even, odd): (Vec<usize>, Vec<usize>) =
                (0..node_count).partition(|node| node % 2 == 0);
            let partition = network.cut(&even, &odd);
            sleep(HEAL_AT - FAULT_AT).await;
            drop(partition);
        }),
        FaultScenario::DeadHub => DEAD_NODES.into_iter().fold(simulation, |simulation, node| {
            simulation.nemesis(Kill::of(Target::Node(node)).between(FAULT_AT, HEAL_AT))
        }),
    };
    simulation.run(load())
}

/// The resource usage of this process so far.
struct ResourceUsage {
    cpu: Duration,
    peak_mb: u64,
}

impl ResourceUsage {
    /// Reads the usage from `/proc`. Returns zeros on systems other than Linux.
    fn now() -> Self {
        let read = |file: &str| std::fs::read_to_string(file).unwrap_or_default();
        let stat = read("/proc/self/stat");
        // The 12th and 13th fields after the parenthesized process name are the CPU times in user and kernel mode.
        let fields = stat.rsplit(')').next().unwrap_or_default();
        let times = fields.split_whitespace().skip(11).take(2);
        let ticks: u64 = times.filter_map(|field| field.parse::<u64>().ok()).sum();
        let status = read("/proc/self/status");
        let peak_kb = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:"))
            .and_then(|text| text.split_whitespace().next()?.parse::<u64>().ok());
        Self {
            // Linux reports these times in ticks of 10 ms.
            cpu: Duration::from_millis(10 * ticks),
            peak_mb: peak_kb.unwrap_or(0) / 1024,
        }
    }
}
