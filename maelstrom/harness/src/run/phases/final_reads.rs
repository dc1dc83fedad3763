//! The phase in which the clients perform the workload's final operations, which usually read the state of every node.
//!
//! Shrinking never skips these operations. Without them, the checker would treat the last reads of the load phase as
//! the final reads, and those may be stale even on correct nodes.

use std::time::Duration;

use anyhow::Result;

use super::operations::Operations;
use crate::cluster::generator::Next;
use crate::run::runner::{Runner, earliest};
use crate::run::workload::FinalPhase;
use crate::tools::seed::ChaCha8Rng;

pub(super) async fn run(
    runner: &mut Runner<'_>,
    phase: FinalPhase,
    rng: &mut ChaCha8Rng,
) -> Result<()> {
    let operations = Operations::attach(runner, phase.generator);
    let cutoff = phase.limit.map(|limit| runner.now() + limit);
    loop {
        runner.process_due_events()?;
        match operations.next(runner, rng, cutoff.unwrap_or(Duration::MAX)) {
            Next::Invoke {
                thread,
                at,
                invocation,
            } => runner.begin_operation(thread, at, invocation)?,
            Next::Wait(_) if cutoff.is_some_and(|cutoff| runner.now() >= cutoff) => break,
            Next::Wait(until) => runner.wait_for_event(earliest([until, cutoff])).await?,
            Next::Done => break,
        }
    }
    runner
        .run_until(|runner| !runner.has_pending_requests())
        .await
}
