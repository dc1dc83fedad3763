//! Compares Eddy's checkers with three other checkers (porcupine-rs, todc and adya) on the same histories.
//!
//! Eddy's time includes reading the history file, as in `eddy check`. The other checkers are libraries that take an
//! in-memory history. A separate program, `judges` (in `benchmarks/judges`), generates the histories and runs all the
//! checkers.
//!
//! Every measurement runs in its own process. The checkers take turns, so that other load on the machine affects all of
//! them equally. A checker times out after ten seconds. For transactional histories and for histories of a million
//! operations, the timeout is one minute.

use std::io::Read;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::metrics::median;
use crate::program_path;

/// A row of the results table: one kind of history, and the checkers to compare on it.
struct Row {
    name: &'static str,
    /// The arguments that tell the `judges` program which history to generate. Each run appends a seed to them.
    history_spec: &'static str,
    other_checkers: &'static [&'static str],
    /// Whether the history is valid. Every checker's verdict should agree with this.
    is_valid: bool,
    timeout: Duration,
}

impl Row {
    /// Returns the model that Eddy checks the history against.
    fn model(&self) -> &'static str {
        if self.history_spec.starts_with("lists") {
            "list-append"
        } else {
            "register"
        }
    }
}

/// Returns a row for a register history. `history_spec` has the form
/// `registers OPERATIONS CLIENTS KEYS VALUES UNANSWERED_CALLS STALE_READS`, where each uppercase word is a count. If
/// `VALUES` is 0, every written value is unique.
const fn register_row(name: &'static str, history_spec: &'static str, is_valid: bool) -> Row {
    Row {
        name,
        history_spec,
        other_checkers: &["porcupine-rs", "todc"],
        is_valid,
        timeout: Duration::from_secs(10),
    }
}

const fn list_append_row(name: &'static str, history_spec: &'static str) -> Row {
    Row {
        name,
        history_spec,
        other_checkers: &["adya"],
        is_valid: true,
        timeout: Duration::from_mins(1),
    }
}

const fn with_one_minute_timeout(row: Row) -> Row {
    Row {
        timeout: Duration::from_mins(1),
        ..row
    }
}

const ROWS: [Row; 14] = [
    register_row(
        "1,000 operations, 10 clients, 5 values, a stale read",
        "registers 1000 10 1 5 0 1",
        false,
    ),
    register_row("… 20 clients", "registers 1000 20 1 5 0 0", true),
    register_row("… 40 clients", "registers 1000 40 1 5 0 0", true),
    register_row(
        "… 20 clients, unique values, a stale read",
        "registers 1000 20 1 0 0 1",
        false,
    ),
    register_row(
        "… 10 clients, unique values, 200 unanswered",
        "registers 1000 10 1 0 200 0",
        true,
    ),
    register_row(
        "… 40 clients, unique values",
        "registers 1000 40 1 0 0 0",
        true,
    ),
    register_row(
        "100,000 operations, 10 clients, 5 values",
        "registers 100000 10 1 5 0 0",
        true,
    ),
    register_row(
        "200,000 operations, 40 clients, unique values",
        "registers 200000 40 1 0 0 0",
        true,
    ),
    register_row("… a stale read", "registers 200000 40 1 0 0 1", false),
    with_one_minute_timeout(register_row(
        "1,000,000 operations on 1,000 keys, 10 clients, 5 values",
        "registers 1000000 10 1000 5 0 0",
        true,
    )),
    with_one_minute_timeout(register_row(
        "… a stale read",
        "registers 1000000 10 1000 5 0 1",
        false,
    )),
    list_append_row("10,000 transactions on lists", "lists 10000"),
    list_append_row("100,000 transactions", "lists 100000"),
    list_append_row("1,000,000 transactions", "lists 1000000"),
];

/// Prints the median CPU time and peak memory of each checker. Each checker runs `rounds` times per row, with a
/// different seed each time.
///
/// # Errors
///
/// Returns an error if the `judges` program is missing, or if Eddy times out or gives a wrong verdict.
pub(crate) fn measure(rounds: u32) -> Result<()> {
    println!(
        "{:<58} {:>18}  peers",
        "seconds / MiB (? = timeout or wrong verdict)", "eddy"
    );
    for row in &ROWS {
        let eddy_cost =
            measure_checker("eddy", row, rounds)?.context("eddy did not answer in time")?;
        let mut line = format!("{:<58} {:>18}", row.name, format_cost(eddy_cost));
        for &checker in row.other_checkers {
            let cost = measure_checker(checker, row, rounds)?;
            let ratio = cost.map(|(seconds, _)| format!(" ({:.1} times)", seconds / eddy_cost.0));
            let cost = cost.map_or("?".to_owned(), format_cost);
            line += &format!("  {checker} {cost}{}", ratio.unwrap_or_default());
        }
        println!("{line}");
    }
    Ok(())
}

fn format_cost((seconds, mebibytes): (f64, f64)) -> String {
    format!("{seconds:.3} / {mebibytes:.0}")
}

/// Returns a checker's median CPU time in seconds and its median peak memory in MiB. Returns `None` if the checker
/// timed out or gave a wrong verdict for any seed.
fn measure_checker(checker: &str, row: &Row, rounds: u32) -> Result<Option<(f64, f64)>> {
    let mut seconds = Vec::new();
    let mut mebibytes = Vec::new();
    let file = std::env::temp_dir().join(format!("eddy-bench-{}.edn", std::process::id()));
    for seed in 1..=rounds {
        let seed = seed.to_string();
        let history_arguments = row.history_spec.split(' ').chain([&*seed]);
        let output = match checker {
            "eddy" => {
                let path = file
                    .to_str()
                    .context("the path of the temporary directory is not UTF-8")?;
                let model = row.model();
                let write_result = run_judges_program(
                    ["write", path].into_iter().chain(history_arguments),
                    row.timeout,
                );
                let output = write_result.and_then(|_| {
                    run_judges_program(["eddy", "file", path, model].into_iter(), row.timeout)
                });
                std::fs::remove_file(&file).context("the history was not written")?;
                output?
            }
            other_checker => run_judges_program(
                [other_checker].into_iter().chain(history_arguments),
                row.timeout,
            )?,
        };
        let Some(output) = output else {
            return Ok(None);
        };
        let [verdict, time, memory] = output.split_whitespace().collect::<Vec<_>>()[..] else {
            anyhow::bail!("{checker} printed {output:?}");
        };
        let expected = if row.is_valid { "valid" } else { "invalid" };
        if verdict != expected {
            ensure!(
                checker != "eddy",
                "{}, seed {seed}: {verdict}",
                row.history_spec
            );
            return Ok(None);
        }
        seconds.push(time.parse()?);
        mebibytes.push(memory.parse()?);
    }
    Ok(Some((median(&seconds), median(&mebibytes))))
}

/// Runs the `judges` program and returns its output, or `None` if it times out or prints nothing.
fn run_judges_program<'a>(
    arguments: impl Iterator<Item = &'a str>,
    timeout: Duration,
) -> Result<Option<String>> {
    let mut child = Command::new(program_path("../judges/release/judges")?)
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let start = Instant::now();
    while child.try_wait()?.is_none() {
        if start.elapsed() > timeout {
            child.kill()?;
            child.wait()?;
            return Ok(None);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    let mut text = String::new();
    let mut stdout = child.stdout.take().context("stdout was piped")?;
    stdout.read_to_string(&mut text)?;
    Ok(Some(text).filter(|text| !text.is_empty()))
}
