//! Runs tasks in virtual time, on all cores.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Mutex;

use anyhow::{Result, anyhow};
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::simulation::on_all_cores;

use super::{Harness, Report, Task, or_aborted};
use crate::cli::options::TestPlan;
use crate::cli::seeds::{SeedResult, progress_bar};
use crate::seed::Seed;
use crate::suite::{Row, Trial};

const UNPOISONED: &str = "the lock is not held while a run goes on";

/// The rows that are not reported yet. Runs finish in any order, and rows are reported in the order of their tasks.
struct Pending<'a, 'b> {
    /// Each row with the index of its task.
    rows: VecDeque<(usize, Row)>,
    /// The finished runs of each task, by their number.
    trials: Vec<BTreeMap<u64, Trial>>,
    /// The number of runs of each task, which shrinks if the task gives up.
    run_counts: Vec<u64>,
    report: &'a mut Report<'b>,
}

/// Performs every run of every task with `perform`, and reports the rows in the order of the tasks.
pub(super) fn run_tasks(
    harness: &Harness<'_>,
    tasks: &[Task],
    perform: fn(&TestPlan, Seed) -> Result<Trial>,
    report: &mut Report<'_>,
) -> Result<()> {
    let interrupts = Interrupts::watch()?;
    let (rows, plans): (Vec<Row>, Vec<_>) = tasks.iter().map(|task| harness.prepare(task)).unzip();
    let pending = Mutex::new(Pending {
        rows: rows.into_iter().enumerate().collect(),
        trials: vec![BTreeMap::new(); tasks.len()],
        run_counts: tasks.iter().map(|task| task.runs).collect(),
        report,
    });
    let bar = progress_bar(
        tasks
            .iter()
            .fold(0, |sum, task| task.runs.saturating_add(sum)),
        "",
    );
    let is_wanted = |&(index, round, _): &(usize, u64, Option<Seed>)| {
        round < pending.lock().expect(UNPOISONED).run_counts[index]
    };
    let runs = tasks
        .iter()
        .zip(&plans)
        .enumerate()
        .flat_map(|(index, (task, plan))| {
            let mut seeds = plan.iter().flat_map(|plan| task.seeds(plan));
            (0..task.runs)
                .map(move |round| (index, round, seeds.next()))
                .take_while(is_wanted)
        });
    on_all_cores(runs, |(index, round, seed)| {
        bar.set_message(tasks[index].suite.name.clone());
        let trial = match &plans[index] {
            Ok(plan) => perform(plan, seed.expect("every run of a plan has a seed")),
            Err(problem) => Err(anyhow!("{problem:#}")),
        };
        let Ok(trial) = or_aborted(trial) else {
            return ControlFlow::Break(());
        };
        bar.inc(1);
        let mut pending = pending.lock().expect(UNPOISONED);
        pending.record(&tasks[index], index, round, trial);
        bar.suspend(|| pending.report_complete_rows());
        ControlFlow::Continue(())
    });
    bar.finish_and_clear();
    if interrupts.arrived() || !pending.into_inner().expect(UNPOISONED).rows.is_empty() {
        return Err(Interrupted.into());
    }
    Ok(())
}

impl Pending<'_, '_> {
    fn record(&mut self, task: &Task, index: usize, round: u64, trial: Trial) {
        let count = &mut self.run_counts[index];
        if task.gives_up && trial.result.is_err() {
            *count = (*count).min(round + 1);
        }
        self.trials[index].insert(round, trial);
        // Later runs may have started already. Dropping them makes the row independent of the number of cores.
        self.trials[index].split_off(count);
    }

    fn report_complete_rows(&mut self) {
        while let Some(&(index, _)) = self.rows.front()
            && self.trials[index].len() as u64 == self.run_counts[index]
            && let Some((_, mut row)) = self.rows.pop_front()
        {
            row.runs
                .extend(std::mem::take(&mut self.trials[index]).into_values());
            (self.report)(row);
        }
    }
}

/// Simulates a run without writing it to the store.
pub(super) fn in_memory(plan: &TestPlan, seed: Seed) -> Result<Trial> {
    let result = SeedResult::of_run(plan, seed, &plan.simulate(seed)?);
    Ok(Trial {
        seed: Some(seed.0),
        explanation: result.explanation.clone(),
        warnings: result.warnings,
        replay: Some(result.replay),
        ..Trial::of(if result.is_aborted {
            Err(result.explanation.unwrap_or_default())
        } else {
            Ok(result.metrics)
        })
    })
}
