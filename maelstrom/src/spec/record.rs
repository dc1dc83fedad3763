//! Builds a `RunRecord`: the metadata that describes a run, such as its seed, program and faults. Eddy saves this
//! record before the run starts.

use super::RunPlan;
use super::command_line::command_line;
use crate::session::Program;
use eddy_harness::run::store::RunRecord;

/// Builds the record for a run. The record gives the current time as the
/// run's start time.
pub(crate) fn build_record(run: &RunPlan<'_>, program: &Program) -> RunRecord {
    let spec = run.test;
    let seed = run.seed;
    let config = &spec.config;
    let command = &program.build.command;
    let path = command.program.display().to_string();
    let faults = run.fault_names();
    // The configured interval between faults matters only if some fault runs on a timer. It does not apply with
    // `--swarm`, because each seed then chooses its own faults.
    let has_fault_interval = !config.periodic_faults().is_empty() && !config.swarm;
    RunRecord {
        eddy: crate::VERSION.to_owned(),
        description: format!("seed {seed}: {}", run.summary()),
        label: config.label.clone(),
        // The `eddy` command line that reproduces this run.
        command: Some(command_line(spec, seed)),
        program: [&[path][..], &command.arguments].concat(),
        program_stamp: Some(program.build.stamp.clone()),
        latency_dist: Some(run.latency.distribution().to_string()),
        fault_interval_s: has_fault_interval.then_some(config.nemesis_interval().as_secs_f64()),
        faults,
        ..RunRecord::new(spec.workload.name(), &run.settings, seed)
    }
}
