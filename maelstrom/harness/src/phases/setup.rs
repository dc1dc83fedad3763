//! The setup phase starts and initializes the nodes, and sends them the workload's setup requests.

use anyhow::Result;

use crate::runner::Runner;

pub(super) async fn run(runner: &mut Runner<'_>) -> Result<()> {
    runner.announce("Setting up nodes");
    for node in 0..runner.settings.nodes.len() {
        runner.host.start(node)?;
        runner.send_init(node);
    }
    runner.await_calls().await?;
    runner.begin_history(runner.host.now());
    runner.send_setup_requests();
    runner.await_calls().await
}
