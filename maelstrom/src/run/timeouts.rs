//! Gets the stacks of a run whose requests timed out. Its nodes have usually recovered by the end,
//! and asking a node for its stacks kills it, so a second run stops at the first timeout instead.

use eddy_harness::analysis::inquiry::TimeoutWatch;
use eddy_harness::cluster::host::{Host, scratch_directory};
use eddy_harness::tools::stacks::Stacks;

use crate::simulation::Run;
use crate::spec::RunPlan;

/// Returns where the nodes wait when a request times out, if that says more than `run`'s stacks.
pub(super) fn stacks_at_timeout(run: &Run, plan: &RunPlan<'_>) -> Option<Stacks> {
    let mut watch = TimeoutWatch::new(run.results(), run.stacks())?;
    let is_simulated = plan.test.config.is_simulated();
    // The handler of an unanswered request is still waiting at the end of the run. If the final
    // stacks show it, the user need not wait for a second run in real time.
    if !is_simulated && !run.results().stack_lines(run.stacks()).is_empty() {
        return None;
    }
    // A script that runs Maelstrom's command expects its nodes to start once.
    if !is_simulated && plan.test.suite_tags.is_empty() {
        let note = "No stacks: only a second run can stop at a timeout. Add --simulate.";
        return Some(run.stacks().clone().or_note(note));
    }
    plan.test.monitor.begin("running again until a timeout");
    let scratch = scratch_directory().ok()?;
    let mut host: Box<dyn Host> = if is_simulated {
        Box::new(plan.supervised_host(None).ok()?)
    } else {
        Box::new(plan.process_host(&scratch.path().join("node-logs")).ok()?)
    };
    plan.replay(plan.replay_plan(), &mut *host, &mut watch);
    if plan.test.session.cancellation.check().is_err() {
        return None;
    }
    watch.ask_for_stacks(&mut *host, &plan.settings.nodes)
}
