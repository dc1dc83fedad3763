//! Runs `eddy test NAME --swarm` on programs with known bugs, which it should find, and on correct
//! programs, which it should accept.

mod search;

use anyhow::{Result, ensure};

use crate::metrics::{Table, Target};
use crate::{nodes, program};
use search::{Shrunk, Subject};

/// The arguments of `nodes/flawed/raft.py` that select a flaw.
const RAFT_FLAWS: [&str; 10] = [
    "definite-timeout",
    "local-read",
    "longer-log",
    "old-term",
    "resend",
    "reused-index",
    "stale-log",
    "truncate",
    "unchecked-heartbeat",
    "vote-twice",
];

/// The argument that runs `raft.py` without a flaw.
const NO_FLAW: &str = "none";

/// The arguments of `nodes/flawed/node.go`, with their challenges.
const GO_FLAWS: [(&str, &str); 4] = [
    ("unlocked-read", "2"),
    ("aliased-batch", "3c"),
    ("retried-cas", "4"),
    ("unseen-own-writes", "6c"),
];

/// A commit whose `lin-kv` can serve a stale read after a leader is elected again.
const STALE_READ_COMMIT: &str = "e9065ed";

/// The solutions, each with the challenge or workload that it is tested against.
const SOLUTIONS: [(&str, &str); 13] = [
    ("echo", "1"),
    ("unique-ids", "2"),
    ("broadcast", "3c"),
    ("g-counter", "4"),
    ("kafka", "5c"),
    ("txn-rw-register", "6c"),
    ("g-set", "g-set"),
    ("pn-counter", "pn-counter"),
    ("lin-kv", "lin-kv"),
    ("txn-list-append", "txn-list-append"),
    ("leader-election", "leader-election"),
    ("orders", "orders"),
    ("jobs", "jobs"),
];

/// A flaw that a swarm found.
struct Bug<'a> {
    subject: &'a Subject,
    seed: u64,
    /// The time that the search took.
    seconds: f64,
}

/// Measures the programs with these names, or all if there are none, and adds their rows to the table. Each correct
/// program runs for `seeds` seeds.
///
/// # Errors
///
/// Returns an error if a name is unknown, if Go, Python or a built program is missing, or if a
/// swarm ends without an assessment.
pub fn measure(table: &mut Table, names: &[String], seeds: u64) -> Result<()> {
    check_names(names)?;
    let is_selected =
        |name: &str| names.is_empty() || names.iter().any(|selected| selected == name);

    let rafts = RAFT_FLAWS.into_iter().filter(|flaw| is_selected(flaw));
    let rafts: Vec<Subject> = rafts.map(python_raft).collect::<Result<_>>()?;
    let bugs = find_flaws(table, "Raft flaws", &rafts)?;
    shrink_rafts(table, &bugs)?;

    if is_selected(STALE_READ_COMMIT) {
        find_stale_read(table)?;
    }

    let go_nodes: Vec<Subject> = GO_FLAWS
        .into_iter()
        .filter(|(flaw, _)| is_selected(flaw))
        .map(|(flaw, challenge)| go_node(flaw, challenge))
        .collect::<Result<_>>()?;
    find_flaws(table, "Go flaws", &go_nodes)?;

    if is_selected(NO_FLAW) {
        count_false_alarms(table, &python_raft(NO_FLAW)?, seeds)?;
    }
    for (name, challenge) in SOLUTIONS {
        if is_selected(name) {
            let solution = Subject {
                name: name.to_owned(),
                challenge,
                program: program(name)?,
                arguments: Vec::new(),
            };
            count_false_alarms(table, &solution, seeds)?;
        }
    }
    Ok(())
}

fn check_names(names: &[String]) -> Result<()> {
    let known_names: Vec<&str> = RAFT_FLAWS
        .into_iter()
        .chain([STALE_READ_COMMIT])
        .chain(GO_FLAWS.map(|(flaw, _)| flaw))
        .chain([NO_FLAW])
        .chain(SOLUTIONS.map(|(name, _)| name))
        .collect();
    for name in names {
        ensure!(
            known_names.contains(&name.as_str()),
            "swarm has no program {name:?}; it has {}",
            known_names.join(", ")
        );
    }
    Ok(())
}

fn python_raft(flaw: &str) -> Result<Subject> {
    Ok(Subject {
        name: format!("raft.py {flaw}"),
        challenge: "lin-kv",
        program: nodes::find_python()?,
        // `-S` skips Python's `site` module, so that each node starts faster.
        arguments: vec![
            "-S".into(),
            nodes::source("flawed/raft.py").into(),
            flaw.into(),
        ],
    })
}

fn go_node(flaw: &str, challenge: &'static str) -> Result<Subject> {
    Ok(Subject {
        name: format!("node.go {flaw}"),
        challenge,
        program: nodes::build_go("flawed/node.go")?,
        arguments: vec![flaw.into()],
    })
}

/// Adds a row for each flawed program and one for their total. Returns the bugs that were found.
fn find_flaws<'a>(table: &mut Table, label: &str, subjects: &'a [Subject]) -> Result<Vec<Bug<'a>>> {
    let mut bugs = Vec::new();
    for subject in subjects {
        let search = subject.search()?;
        let outcome = format!("{}: {}", subject.name, search.outcome());
        table.row(&outcome, "s", &[search.seconds], Target::None);
        bugs.extend(search.seed_of_bug().map(|seed| Bug {
            subject,
            seed,
            seconds: search.seconds,
        }));
    }
    if !subjects.is_empty() {
        let all = Target::AtLeast(subjects.len() as f64);
        table.row(&format!("{label} found"), "bugs", &[bugs.len() as f64], all);
    }
    Ok(bugs)
}

/// Adds a row for each shrunk failure. The targets apply to every failure, so they are compared
/// with the worst results.
fn shrink_rafts(table: &mut Table, bugs: &[Bug<'_>]) -> Result<()> {
    if bugs.is_empty() {
        return Ok(());
    }
    let (mut longest, mut largest) = (0.0_f64, 0);
    for bug in bugs {
        let Shrunk {
            seconds,
            operations,
        } = bug.subject.shrink(bug.seed)?;
        let label = format!("{}: shrunk to {operations} operations", bug.subject.name);
        table.row(&label, "s", &[seconds], Target::None);
        longest = longest.max(seconds);
        largest = largest.max(operations);
    }
    table.row(
        "longest time to shrink a Raft failure",
        "s",
        &[longest],
        Target::AtMost(60.0),
    );
    table.row(
        "largest shrunk Raft failure",
        "operations",
        &[largest as f64],
        Target::AtMost(12.0),
    );
    Ok(())
}

fn find_stale_read(table: &mut Table) -> Result<()> {
    let name = format!("lin-kv of {STALE_READ_COMMIT}");
    let Some(program) = nodes::build_at_commit("lin-kv", STALE_READ_COMMIT)? else {
        println!("{name}: SKIPPED, because this checkout's Git history lacks that commit");
        return Ok(());
    };
    let subject = Subject {
        name,
        challenge: "lin-kv",
        program,
        arguments: Vec::new(),
    };
    if let [bug] = &find_flaws(table, "old stale read", &[subject])?[..] {
        let label = "time to find the old stale read";
        table.row(label, "s", &[bug.seconds], Target::AtMost(30.0));
    }
    Ok(())
}

/// Adds a row with the number of seeds for which a correct program fails. A swarm stops at its
/// first failure, so a new swarm continues with the remaining seeds.
fn count_false_alarms(table: &mut Table, subject: &Subject, seeds: u64) -> Result<()> {
    let (mut first, mut alarms) = (1, 0);
    while first <= seeds {
        let Some(failure) = subject.search_seeds(first..=seeds)?.failure else {
            break;
        };
        eprintln!("false alarm: {}", failure.replay);
        alarms += 1;
        first = failure.seed + 1;
    }
    let label = format!("{}: false alarms in {seeds} seeds", subject.name);
    table.row(&label, "seeds", &[f64::from(alarms)], Target::AtMost(0.0));
    Ok(())
}
