//! Measures how broadcast scales with the cluster size. The clients generate the same load as in Fly.io's challenge 3d.
//!
//! Usage: `cargo run --release -p broadcast --example scale -- [--plain] 25 100 400 1000 4000`
//!
//! A cluster of more than 64 nodes is divided into groups. One node in each group, the *hub*, relays the group's
//! values. The hub of the first group is the *root*, which also relays values between the hubs.
//!
//! By default, the program prints three rows per cluster size: without faults, with a partition, and with dead hubs.
//! With `--plain`, the program instead measures the CPU time and memory of the simulation itself. That mode injects no
//! faults and records no messages.
//!
//! The table uses these terms:
//!
//! - *Partition* separates the even-numbered nodes from the odd-numbered ones for 7 s, which splits every group.
//!   *Catch-up* is measured from the moment it heals.
//! - *Dead hubs* kills the root and the hub of the second group for 7 s. Latencies cover the surviving nodes.
//! - *Settled max* covers only values sent after the first 5 s or, with a fault, at least 4 s after the fault ends.
//! - *Busiest node* counts the messages that the node sends and receives in its busiest second.

#[allow(dead_code, reason = "this example uses only part of the module")]
mod delivery;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::error::Error;
use std::io::{Write, stdout};
use std::rc::Rc;
use std::time::Duration;

use broadcast::{Strategy, Windows};
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use test_support::durability::without_disk;
use tokio::time::sleep;

use delivery::DeliveryTimes;

/// The time at which a fault begins.
const FAULT_AT: Duration = secs(5);
/// The time at which a fault ends.
const HEAL_AT: Duration = secs(12);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FaultScenario {
    None,
    /// The even-numbered nodes cannot reach the odd-numbered nodes, so every group is cut in two.
    Partition,
    /// The first two hubs are down: the root, and the hub of the second group.
    DeadHubs,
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
        let simulation = cluster(node_count).script(move |_| async move {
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
        "| nodes | faults | msgs/op | bytes/op | bytes/op and node | busiest node, msgs/s | median ms | max ms | max ms, settled | caught up, ms |"
    )?;
    writeln!(out, "|---|---|---|---|---|---|---|---|---|---|")?;
    for &node_count in sizes {
        for faults in [
            FaultScenario::None,
            FaultScenario::Partition,
            FaultScenario::DeadHubs,
        ] {
            let run = run_with_faults(node_count, faults);
            assert!(run.failure().is_none(), "{:?}", run.failure());
            let dead_nodes = match faults {
                FaultScenario::DeadHubs => first_two_hubs(node_count).to_vec(),
                FaultScenario::None | FaultScenario::Partition => Vec::new(),
            };
            let traffic = Traffic::measure(&run);
            let times = DeliveryTimes::excluding_nodes(&run, node_count, &dead_nodes);
            let bytes_per_op = traffic.bytes as f64 / run.operations() as f64;
            let catch_up_ms = match faults {
                FaultScenario::Partition => times.catch_up_time(HEAL_AT).as_millis().to_string(),
                FaultScenario::None | FaultScenario::DeadHubs => "–".to_owned(),
            };
            // After startup and after a fault, the hubs need some time to synchronize their send schedules. The table's
            // "settled" column therefore counts only the values acknowledged from `steady_state_at` on.
            let steady_state_at = match faults {
                FaultScenario::None => secs(5),
                FaultScenario::Partition | FaultScenario::DeadHubs => HEAL_AT + secs(4),
            };
            writeln!(
                out,
                "| {node_count} | {} | {:.2} | {bytes_per_op:.0} | {:.1} | {} | {} | {} | {} | {catch_up_ms} |",
                match faults {
                    FaultScenario::None => "none",
                    FaultScenario::Partition => "partition",
                    FaultScenario::DeadHubs => "dead hubs",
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

/// Returns the indices of the root and of the second group's hub. If there is only one group, returns nodes 0 and 1.
fn first_two_hubs(node_count: usize) -> [usize; 2] {
    [
        0,
        if node_count <= 64 {
            1
        } else {
            // The first group has ⌈√N⌉ nodes, so the second group's hub has index ⌈√N⌉.
            node_count.isqrt() + usize::from(node_count.isqrt().pow(2) < node_count)
        },
    ]
}

fn cluster(node_count: usize) -> Simulation {
    Simulation::new(Seed(0))
        .nodes(node_count, |cx: &Context| {
            // The batching windows limit how long a node may delay a value.
            Strategy::Hardened.node(without_disk(cx), Windows::balanced())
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
fn run_with_faults(node_count: usize, faults: FaultScenario) -> Run {
    let simulation = cluster(node_count).record_all_messages();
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
        FaultScenario::DeadHubs => {
            first_two_hubs(node_count)
                .into_iter()
                .fold(simulation, |simulation, hub| {
                    simulation.nemesis(Kill::of(Target::Node(hub)).between(FAULT_AT, HEAL_AT))
                })
        }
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

/// Statistics about the messages between nodes.
struct Traffic {
    /// The total size of all message bodies.
    bytes: usize,
    /// The highest number of messages that a single node handled in one second, counting both sends and receives.
    peak_messages_per_second: u64,
}

impl Traffic {
    fn measure(run: &Run) -> Self {
        let mut bytes = 0;
        let mut counts_by_second_and_node: BTreeMap<(u64, _), u64> = BTreeMap::new();
        for event in run.journal().events() {
            let message = &event.message;
            if !message.body.contains(r#""type":"gossip""#) {
                continue;
            }
            let is_send_event = event.kind == EventKind::Send;
            if is_send_event {
                bytes += message.body.len();
            }
            let node = if is_send_event {
                message.src
            } else {
                message.dest
            };
            let second = event.time.as_secs();
            *counts_by_second_and_node.entry((second, node)).or_default() += 1;
        }
        Self {
            bytes,
            peak_messages_per_second: counts_by_second_and_node.into_values().max().unwrap_or(0),
        }
    }
}
