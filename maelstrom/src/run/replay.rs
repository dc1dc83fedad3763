//! Replays a failing simulated run, to check that it is deterministic and to test the suspected cause of its failure.

use std::fs;

use anyhow::{Context, Result};
use eddy_harness::analysis::explanation::Replayer;
use eddy_harness::analysis::run::PendingRun;
use eddy_harness::cluster::host::Interrupted;
use eddy_harness::run::observer::{Event, Observer};
use eddy_harness::run::store::MESSAGES_FILE;

use super::console::Console;
use super::execute::{Execution, completed_by_harness};
use crate::check::Verdict;
use crate::simulation::{Run, Warning, WarningKind, first_differing_message};
use crate::spec::RunPlan;

/// The number of messages that a replay must reproduce. This covers a typical run of challenge 3c, and about three
/// seconds of challenges 5 and 6. A program that is not deterministic usually differs much earlier, and a complete
/// replay would double the time to every failure.
const COMPARED_MESSAGES: u64 = 10_000;

/// The number of messages that all replays together may send to test the causes of one failure. A confirmation takes
/// one complete replay and often the start of another, and a plain solution to challenge 6c sends 70,000 in a run.
const EXPERIMENT_MESSAGES: u64 = 100_000;

/// The reasons why a replay may differ, apart from those that [`replay_differs_warning`] mentions.
pub(crate) const WHY_REPLAYS_DIFFER: &str = "Otherwise, the program depends on something that the seed does not control, such as \
     an environment variable or the CPU's random number generator, so the replay command may give another result.";

/// Replays a simulated run, and compares its first messages with those of the original. Returns a description of the first
/// difference, if any.
///
/// # Errors
///
/// Returns an error if [`RunPlan::simulate`] would, or if the original's messages cannot be read.
pub(super) fn find_replay_difference(original: &Run, plan: &RunPlan<'_>) -> Result<Option<String>> {
    let spec = plan.test;
    spec.monitor.begin("checking the replay");
    // An edit or a copy may affect any message that a test of a cause has seen.
    let count = if spec.program()?.has_changed() {
        EXPERIMENT_MESSAGES
    } else {
        COMPARED_MESSAGES
    };
    let mut observer = ComparedMessages {
        count,
        are_sent: false,
    };
    // `replay_plan` skips the post-run convergence check, because only the messages are needed here.
    let mut replay_plan = plan.replay_plan();
    let pending = PendingRun::new(&replay_plan, String::new()).in_memory(&mut replay_plan);
    let mut host = plan.supervised_host(None)?;
    let mut execution = Execution::new(plan, &replay_plan);
    let outcome = execution.run(replay_plan, &mut host, &mut observer);
    let replay = completed_by_harness(execution.check(pending, outcome, &host)?)?;
    first_differing_message(
        &first_messages(original, count)?,
        &first_messages(&replay, count)?,
    )
}

/// Returns the part of a run's message log that is compared.
fn first_messages(run: &Run, count: u64) -> Result<Vec<u8>> {
    let part = |log: &[u8]| compared_part(log, count).to_vec();
    Ok(match run.directory() {
        Some(directory) => part(&fs::read(directory.join(MESSAGES_FILE))?),
        None => part(&run.message_log().context("no messages were kept")?),
    })
}

/// Stops a replay after the messages that are compared.
struct ComparedMessages {
    count: u64,
    are_sent: bool,
}

impl Observer for ComparedMessages {
    fn observe(&mut self, event: Event<'_>) {
        self.are_sent |= matches!(event, Event::Sent(message) if message.id >= self.count);
    }

    fn has_seen_enough(&self) -> bool {
        self.are_sent
    }
}

/// Returns the lines of a message log that precede the first message that is not compared. The second field of a line
/// is the ID of a message, and IDs count up from 0.
fn compared_part(log: &[u8], count: u64) -> &[u8] {
    let end_id = count.to_string();
    let len = log
        .split_inclusive(|&byte| byte == b'\n')
        .take_while(|line| line.split(|&byte| byte == b',').nth(1) != Some(end_id.as_bytes()))
        .map(<[u8]>::len)
        .sum();
    &log[..len]
}

/// Explains the verdict or the stall of a run. If the run was simulated, replays with modified faults test the suspected
/// causes of an anomaly. Those tests count only if a plain replay then finds no difference. The plain replay comes last,
/// because the program's files can change at any time.
pub(super) fn explain_with_replays(run: &mut Run, run_plan: &RunPlan<'_>, console: &mut Console) {
    let is_replayed = run_plan.test.config.is_simulated()
        && !run.is_interrupted()
        && run.results().verdict() != Verdict::Valid;
    if !is_replayed {
        return run.explain(None);
    }
    let replay = |intervention, observer: &mut dyn Observer| {
        let plan = run_plan.replay_plan();
        plan.faults.borrow_mut().intervene(intervention);
        let mut host = run_plan.supervised_host(None).ok()?;
        Some(run_plan.replay(plan, &mut host, observer))
    };
    let replayer = Replayer::Bounded {
        run: &replay,
        workload: &*run_plan.test.workload,
        messages_left: EXPERIMENT_MESSAGES,
    };
    let has_messages = run.load_trace().complete_messages().is_some();
    let can_test = has_messages && run.results().has_workload_anomaly();
    let tested_run = can_test.then(|| {
        console.info("Looking for the cause");
        let mut tested_run = run.clone();
        tested_run.explain(Some(replayer));
        tested_run
    });
    let is_repeatable = verify_replay(run, run_plan, console);
    // A replay that was canceled refutes nothing.
    match tested_run {
        Some(tested_run) if is_repeatable && run_plan.test.session.cancellation.check().is_ok() => {
            *run = tested_run;
        }
        _ => run.explain(None),
    }
}

/// Replays a stored run. If the replay fails or differs, prints a warning, adds it to the run, and returns `false`.
pub(super) fn verify_replay(run: &mut Run, plan: &RunPlan<'_>, console: &mut Console) -> bool {
    console.info("Replaying the seed, to check that it starts with the same messages");
    let difference = match find_replay_difference(run, plan) {
        Ok(None) => return true,
        Ok(Some(difference)) => difference,
        Err(error) if error.is::<Interrupted>() => return true,
        Err(error) => format!("the two could not be compared: {error:#}"),
    };
    let warning = replay_differs_warning(difference);
    console.warning(&format!(
        "The replay differs from the first run: {}\n{WHY_REPLAYS_DIFFER}",
        warning.first
    ));
    run.add_warning(warning);
    false
}

/// Returns the warning that a replay differs from the original run. `difference` describes the first difference.
pub(crate) fn replay_differs_warning(difference: String) -> Warning {
    Warning {
        kind: WarningKind::ReplayDiffers,
        node: None,
        count: 1,
        first: difference
            + "\nRuns share the working directory, so a file outside $EDDY_DATA_DIR may be the reason, or an edit during the test.",
        subject: Default::default(),
    }
}
