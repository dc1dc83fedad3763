//! Saturates the lin-kv, kafka and pn-counter programs with requests, and measures throughput, latency, CPU usage and disk
//! utilization. The nodes run as real processes.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use eddy::check::Analysis;
use eddy::edn::Value;
use eddy::generator::{AnyThread, Invocation, Stagger};
use eddy::history::History;
use eddy::internal::{self, Cancellation, NoopObserver, Outcome, Plan, ProcessHost};
use eddy::seed::{ChaCha8Rng, Seed};
use eddy::workload::{
    AnyWorkload, Client, Kafka, LinKv, Phases, PnCounter, Rules, Settings, Workload,
};
use rand::RngExt;

use crate::metrics::{cpu_time, median};
use crate::program_path;

/// How long the clients send requests in each run.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// A request rate that no node can sustain, in operations per second.
const SATURATING_RATE: f64 = 1e6;

/// The number of keys that the lin-kv clients use.
const KEYS: u64 = 100;

/// Measures the named programs, or all of them if `names` is empty, and prints one table per program. A table
/// has one row per entry of `client_counts`, and each row shows the medians of `run_count` runs.
///
/// Clients run in a closed loop: each client waits for a response before sending its next request.
///
/// # Errors
///
/// Returns an error if a name is unknown, a program is missing, or a run fails.
pub(crate) fn measure(names: &[String], client_counts: &[usize], run_count: u32) -> Result<()> {
    let programs: [(&str, usize, AnyWorkload); 3] = [
        ("lin-kv", 5, Arc::new(MainPhaseOnly(Arc::new(LinKv)))),
        ("kafka", 3, Arc::new(MainPhaseOnly(Arc::new(Kafka)))),
        // This stands for all solutions that use `dissemination`. The reads of a set would grow with every write.
        (
            "pn-counter",
            3,
            Arc::new(MainPhaseOnly(Arc::new(PnCounter))),
        ),
    ];
    for name in names {
        ensure!(
            programs.iter().any(|(program, ..)| program == name),
            "there is no program {name} to saturate"
        );
    }
    for (name, node_count, workload) in programs {
        if !names.is_empty() && names.iter().all(|selected| selected != name) {
            continue;
        }
        println!("{name}, {node_count} nodes");
        println!(
            "| clients | operations/s | p50 | p99 | nodes, cores | eddy, cores | other programs, cores | disk busy | syncs per operation |"
        );
        println!("|---|---|---|---|---|---|---|---|---|");
        for &clients in client_counts {
            let runs: Vec<Metrics> = (0..run_count)
                .map(|seed| measure_run(&workload, name, node_count, clients, seed))
                .collect::<Result<_>>()?;
            let median_of =
                |metric: fn(&Metrics) -> f64| median(&runs.iter().map(metric).collect::<Vec<_>>());
            println!(
                "| {clients} | {:.0} | {:.1} ms | {:.1} ms | {:.2} | {:.2} | {:.2} | {:.0} % | {:.3} |",
                median_of(|run| run.throughput),
                median_of(|run| run.p50_ms),
                median_of(|run| run.p99_ms),
                median_of(|run| run.node_cores),
                median_of(|run| run.harness_cores),
                median_of(|run| run.other_cores),
                median_of(|run| run.disk_utilization * 100.0),
                median_of(|run| run.syncs_per_operation),
            );
        }
    }
    Ok(())
}

/// The metrics of one run.
struct Metrics {
    /// Successful operations per second.
    throughput: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// The average number of cores used by all nodes together.
    node_cores: f64,
    /// The average number of cores used by the harness.
    harness_cores: f64,
    /// The average number of cores used by all other programs on this machine.
    other_cores: f64,
    /// The fraction of time during which the busiest disk was doing I/O. This includes I/O for other programs.
    disk_utilization: f64,
    /// The number of syncs (write-cache flushes) on the busiest disk, per successful operation.
    syncs_per_operation: f64,
}

fn measure_run(
    workload: &AnyWorkload,
    program: &str,
    node_count: usize,
    clients: usize,
    seed: u32,
) -> Result<Metrics> {
    let directory = tempfile::tempdir().context("creating a temporary directory")?;
    let nodes: Vec<String> = (0..node_count).map(|node| format!("n{node}")).collect();
    let command = internal::Command::new(&program_path(program)?, Vec::new())?;
    let mut host = ProcessHost::new(
        command.into(),
        Cancellation::default(),
        &nodes,
        &directory.path().join("node-logs"),
    )?;
    let settings = Settings {
        rate: SATURATING_RATE,
        concurrency: clients,
        time_limit: TIME_LIMIT,
        ..Settings::new(&**workload, nodes)
    };
    let plan = Plan::new(workload.clone(), settings, Seed(u64::from(seed)));
    let before = UsageSnapshot::now()?;
    let outcome: Outcome = internal::run(plan, &mut host, &mut NoopObserver);
    drop(host);
    if let Some(failure) = &outcome.failure {
        bail!("{program} failed: {failure:#}");
    }
    let after = UsageSnapshot::now()?;
    let elapsed_secs = (after.time - before.time).as_secs_f64();
    let average_cores = |counter: fn(&UsageSnapshot) -> Duration| {
        (counter(&after) - counter(&before)).as_secs_f64() / elapsed_secs
    };
    let harness_cores = average_cores(|usage| usage.harness_cpu);
    let node_cores = average_cores(|usage| usage.children_cpu);
    let disk = busiest_disk_delta(&before.disks, &after.disks);
    let latencies = outcome.history.ok_latencies(None);
    let latency_ms = |quantile| -> Result<f64> {
        let latency = latencies
            .quantile(quantile)
            .context("no operation was ok")?;
        Ok(latency.as_secs_f64() * 1000.0)
    };
    let operations = latencies.len() as f64;
    Ok(Metrics {
        throughput: operations / TIME_LIMIT.as_secs_f64(),
        p50_ms: latency_ms(0.5)?,
        p99_ms: latency_ms(0.99)?,
        node_cores,
        harness_cores,
        other_cores: (average_cores(|usage| usage.total_cpu) - harness_cores - node_cores).max(0.0),
        disk_utilization: disk.busy_ms as f64 / 1000.0 / elapsed_secs,
        syncs_per_operation: disk.syncs as f64 / operations,
    })
}

/// A snapshot of the CPU and disk counters.
struct UsageSnapshot {
    time: Instant,
    /// The CPU time of this process.
    harness_cpu: Duration,
    /// The CPU time of the child processes that have exited.
    children_cpu: Duration,
    /// The CPU time of all processes.
    total_cpu: Duration,
    disks: Vec<DiskCounters>,
}

impl UsageSnapshot {
    fn now() -> Result<Self> {
        Ok(Self {
            time: Instant::now(),
            harness_cpu: cpu_time(),
            children_cpu: children_cpu_time()?,
            total_cpu: total_cpu_time()?,
            disks: read_disk_counters()?,
        })
    }
}

fn children_cpu_time() -> Result<Duration> {
    let stat = fs::read_to_string("/proc/self/stat").context("/proc/self/stat")?;
    // Skip past the program name, which is in parentheses and may contain spaces.
    let (_, fields) = stat.rsplit_once(')').context("/proc/self/stat: no name")?;
    // These two fields are `cutime` and `cstime`, the user and system time of the children.
    let fields = fields.split_whitespace().skip(13).take(2);
    sum_ticks(fields)
}

fn total_cpu_time() -> Result<Duration> {
    let stat = fs::read_to_string("/proc/stat").context("/proc/stat")?;
    let line = stat.lines().next().context("/proc/stat is empty")?;
    // The fields after the label are user, nice, system, idle, iowait, irq and softirq. All except idle and iowait
    // count as busy time.
    let is_busy_time = |field: &(usize, &str)| matches!(field.0, 1..=3 | 6 | 7);
    let fields = line.split_whitespace().enumerate().filter(is_busy_time);
    sum_ticks(fields.map(|(_, field)| field))
}

/// Sums fields that count clock ticks, and converts the total to a duration.
fn sum_ticks<'a>(fields: impl Iterator<Item = &'a str>) -> Result<Duration> {
    let ticks: u64 = fields
        .map(|field| field.parse::<u64>())
        .sum::<Result<_, _>>()?;
    let ticks_per_second = rustix::param::clock_ticks_per_second();
    Ok(Duration::from_secs_f64(
        ticks as f64 / ticks_per_second as f64,
    ))
}

/// The counters of a disk.
#[derive(Clone, Copy, Default)]
struct DiskCounters {
    busy_ms: u64,
    syncs: u64,
}

/// Returns the counters of all disks, in the order in which Linux lists them.
fn read_disk_counters() -> Result<Vec<DiskCounters>> {
    let stats = fs::read_to_string("/proc/diskstats").context("/proc/diskstats")?;
    let parse_counters = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let field = |i: usize| fields.get(i).and_then(|field| field.parse().ok());
        DiskCounters {
            busy_ms: field(12).unwrap_or(0),
            syncs: field(18).unwrap_or(0),
        }
    };
    Ok(stats.lines().map(parse_counters).collect())
}

/// Finds the disk that was busiest between two snapshots, and returns how much its counters increased.
fn busiest_disk_delta(before: &[DiskCounters], after: &[DiskCounters]) -> DiskCounters {
    let deltas = before
        .iter()
        .zip(after)
        .map(|(before, after)| DiskCounters {
            busy_ms: after.busy_ms.saturating_sub(before.busy_ms),
            syncs: after.syncs.saturating_sub(before.syncs),
        });
    deltas.max_by_key(|disk| disk.busy_ms).unwrap_or_default()
}

/// Wraps a workload so that it skips its final reads and works with any number of clients.
struct MainPhaseOnly(AnyWorkload);

impl Workload for MainPhaseOnly {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn summary(&self) -> &str {
        self.0.summary()
    }

    fn protocol(&self) -> &str {
        self.0.protocol()
    }

    fn functions(&self) -> &[&str] {
        self.0.functions()
    }

    fn options(&self) -> Vec<eddy::workload::OptionSpec> {
        self.0.options()
    }

    fn phases(&self, settings: &Settings) -> Phases {
        match self.name() {
            // Replace lin-kv's own generator, which needs at least ten clients.
            "lin-kv" => Phases::main(Stagger::new(settings.rate, AnyThread(random_operation))),
            // Remove the last phase, which performs the final reads.
            _ => Phases {
                last: None,
                ..self.0.phases(settings)
            },
        }
    }

    fn client(&self, settings: &Settings) -> Box<dyn Client> {
        self.0.client(settings)
    }

    fn rules(&self, settings: &Settings) -> Rules {
        self.0.rules(settings)
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        self.0.check(history, settings)
    }
}

/// Generates an operation on a random key. Reads and writes are equally likely.
fn random_operation(rng: &mut ChaCha8Rng) -> Invocation {
    let key = Value::from(rng.random_range(0..KEYS));
    let (f, value) = if rng.random_bool(0.5) {
        ("read", Value::Nil)
    } else {
        ("write", Value::from(rng.random_range(0..5_u64)))
    };
    Invocation::new(f, Value::Vector([key, value].into()))
}
