//! This program, `judges`, checks one history with one checker. It prints the verdict, the CPU time in seconds and the
//! peak memory in MiB. The benchmark command `bench check` runs this program once per checker, to compare Eddy's
//! checker with the third-party crates `porcupine-rs`, `todc-utils` and `adya`. The module `peers` wraps those crates.
//!
//! ```text
//! judges eddy|porcupine-rs|todc registers OPERATIONS CLIENTS KEYS VALUES UNANSWERED STALE SEED
//! judges eddy|adya lists TRANSACTIONS SEED
//! judges eddy|adya file PATH
//! judges eddy file PATH MODEL
//! judges write PATH registers|lists …
//! ```
//!
//! The `registers` and `lists` forms generate a history from their parameters. The `file` forms read a history from
//! `PATH` instead. The `write` form checks nothing: it generates a history, and writes it to `PATH` as EDN.
//!
//! `VALUES` is the number of distinct values, or 0 to make every written value unique. `UNANSWERED` is the number of
//! writes that get no response. If `STALE` is 1, the history contains one stale read.

mod eddy;
mod peers;
mod registers;
mod rng;
mod transactions;

use std::time::Duration;

use anyhow::{Context, Result, bail};
use rustix::time::{ClockId, clock_gettime};

use registers::HistoryParams;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [command, path, form, parameters @ ..] = &arguments[..]
        && command == "write"
    {
        let history = match (&**form, &parse_numbers(parameters)?[..]) {
            ("lists", &[transactions, seed]) => {
                eddy::list_append_history(transactions, seed as u64)
            }
            // `numbers[6]` is the seed.
            ("registers", numbers) => eddy::register_history(
                &HistoryParams::from_arguments(numbers)?.generate_calls(numbers[6] as u64),
            ),
            _ => bail!("no such history: {arguments:?}"),
        };
        return eddy::write_history(&history, path);
    }
    let [checker, form, parameters @ ..] = &arguments[..] else {
        bail!("expected a checker and an object");
    };
    if let ("file", [path]) = (&**form, parameters) {
        return run_and_report(match &**checker {
            "eddy" => eddy::list_append_file_checker(path),
            _ => peers::adya_file_checker(path),
        });
    }
    if let ("eddy", "file", [path, model]) = (&**checker, &**form, parameters) {
        return run_and_report(eddy::model_file_checker(path, model));
    }
    let numbers = parse_numbers(parameters)?;
    let check: Box<dyn FnOnce() -> Option<bool>> = match (&**checker, &**form, &numbers[..]) {
        (_, "registers", &[.., seed]) => {
            let calls = HistoryParams::from_arguments(&numbers)?.generate_calls(seed as u64);
            match &**checker {
                "eddy" => {
                    let history = eddy::register_history(&calls);
                    Box::new(move || eddy::check_registers(&history))
                }
                "porcupine-rs" => Box::new(peers::porcupine_checker(&calls)),
                "todc" => Box::new(peers::todc_checker(&calls)),
                _ => bail!("{checker} cannot check registers"),
            }
        }
        ("eddy", "lists", &[transactions, seed]) => {
            let history = eddy::list_append_history(transactions, seed as u64);
            Box::new(move || eddy::check_list_append(&history))
        }
        ("adya", "lists", &[transactions, seed]) => {
            Box::new(peers::adya_checker(transactions, seed as u64))
        }
        _ => bail!("unknown history, or {checker} cannot check it: {arguments:?}"),
    };
    run_and_report(check)
}

fn parse_numbers(arguments: &[String]) -> Result<Vec<usize>> {
    let parse = |number: &String| {
        number
            .parse()
            .with_context(|| format!("{number:?} is not a number"))
    };
    arguments.iter().map(parse).collect()
}

/// Runs `check`, and prints its verdict, CPU time and peak memory. `check` returns whether the history is valid, or
/// `None` if the verdict is unknown.
fn run_and_report(check: Box<dyn FnOnce() -> Option<bool>>) -> Result<()> {
    let start = cpu_time();
    let verdict = match check() {
        Some(true) => "valid",
        Some(false) => "invalid",
        None => "unknown",
    };
    let seconds = (cpu_time() - start).as_secs_f64();
    println!("{verdict} {seconds} {}", peak_memory_mib()?);
    Ok(())
}

/// Returns the CPU time of all threads of this process.
fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::try_from(time).expect("processor time is not negative")
}

/// Returns the peak memory of this process in MiB. The result includes the memory that holds the history.
fn peak_memory_mib() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status").context("reading the memory use")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.trim().split(' ').next());
    Ok(kib
        .context("no VmHWM in /proc/self/status")?
        .parse::<f64>()?
        / 1024.0)
}
