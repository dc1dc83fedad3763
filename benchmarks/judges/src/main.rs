//! Checks one generated history with one checker, and prints the verdict, the CPU time in seconds
//! and the peak memory in MiB. `bench check` runs this program for each checker in turn.
//!
//! ```text
//! judges eddy|porcupine-rs|todc registers OPERATIONS CLIENTS KEYS VALUES UNANSWERED STALE SEED
//! judges eddy|adya lists TRANSACTIONS SEED
//! judges eddy|adya file PATH
//! judges eddy file PATH MODEL
//! judges write PATH registers|lists …
//! ```
//!
//! `write` generates the same history as the other commands, and writes it to a file as EDN.

mod eddy;
mod peers;
mod registers;
mod rng;
mod transactions;

use std::time::Duration;

use anyhow::{Context, Result, bail};
use rustix::time::{ClockId, clock_gettime};

use registers::Registers;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [checker, object, numbers @ ..] = &arguments[..] else {
        bail!("expected a checker and an object");
    };
    if let ("file", [path]) = (&**object, numbers) {
        return report(match &**checker {
            "eddy" => eddy::file(path),
            _ => peers::adya_file(path),
        });
    }
    if let ("eddy", "file", [path, model]) = (&**checker, &**object, numbers) {
        return report(eddy::check_file(path, model));
    }
    if let ("write", path, [object, numbers @ ..]) = (&**checker, &**object, numbers) {
        let history = match (&**object, &parse(numbers)?[..]) {
            ("lists", &[transactions, seed]) => eddy::transactions(transactions, seed as u64),
            ("registers", numbers) => {
                eddy::history(&Registers::of(numbers)?.calls(numbers[6] as u64))
            }
            _ => bail!("no such history: {arguments:?}"),
        };
        return eddy::write(&history, path);
    }
    let numbers = parse(numbers)?;
    let check: Box<dyn FnOnce() -> Option<bool>> = match (&**checker, &**object, &numbers[..]) {
        (_, "registers", &[.., seed]) => {
            let calls = Registers::of(&numbers)?.calls(seed as u64);
            match &**checker {
                "eddy" => {
                    let history = eddy::history(&calls);
                    Box::new(move || eddy::registers(&history))
                }
                "porcupine-rs" => Box::new(peers::porcupine(&calls)),
                "todc" => Box::new(peers::todc(&calls)),
                _ => bail!("{checker} cannot check registers"),
            }
        }
        ("eddy", "lists", &[transactions, seed]) => {
            let history = eddy::transactions(transactions, seed as u64);
            Box::new(move || eddy::lists(&history))
        }
        ("adya", "lists", &[transactions, seed]) => {
            Box::new(peers::adya(transactions, seed as u64))
        }
        _ => bail!("unknown history, or {checker} cannot check it: {arguments:?}"),
    };
    report(check)
}

fn parse(numbers: &[String]) -> Result<Vec<usize>> {
    let parse = |number: &String| {
        number
            .parse()
            .with_context(|| format!("{number:?} is not a number"))
    };
    numbers.iter().map(parse).collect()
}

/// Runs a check, and prints its verdict, CPU time and peak memory.
fn report(check: Box<dyn FnOnce() -> Option<bool>>) -> Result<()> {
    let begin = processor_time();
    let verdict = match check() {
        Some(true) => "valid",
        Some(false) => "invalid",
        None => "unknown",
    };
    let seconds = (processor_time() - begin).as_secs_f64();
    println!("{verdict} {seconds} {}", peak_memory()?);
    Ok(())
}

/// Returns the CPU time of all threads of this process.
fn processor_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::try_from(time).expect("processor time is not negative")
}

/// Returns the peak memory of this process in MiB, including the history.
fn peak_memory() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status").context("reading the memory use")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.trim().split(' ').next());
    Ok(kib
        .context("no VmHWM in /proc/self/status")?
        .parse::<f64>()?
        / 1024.0)
}
