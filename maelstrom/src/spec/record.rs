//! Builds the metadata record that is stored before a run starts.

use super::command_line::command_line;
use super::{RunPlan, stamp};
use eddy_bench::host::Command;
use eddy_bench::store::RunRecord;

/// Builds the record for a run, with the current time as its start time.
pub fn record(run: &RunPlan<'_>, command: &Command) -> RunRecord {
    let (spec, seed) = (run.test, run.seed);
    let config = &spec.config;
    let program = command.program.display().to_string();
    let faults = run.fault_names();
    let has_interval = !config.timed_faults().is_empty() && !config.swarm;
    RunRecord {
        eddy: crate::VERSION.to_owned(),
        description: format!("seed {seed}: {}", run.summary()),
        label: config.label.clone(),
        command: Some(command_line(spec, seed)),
        program: [&[program][..], &command.arguments].concat(),
        program_stamp: Some(stamp(config)),
        latency_dist: Some(run.latency.distribution().to_string()),
        fault_interval_s: has_interval.then_some(config.nemesis_interval().as_secs_f64()),
        faults,
        ..RunRecord::new(spec.workload.name(), &run.settings, seed)
    }
}
