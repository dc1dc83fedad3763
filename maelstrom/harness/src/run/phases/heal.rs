//! The heal phase ends all faults, and then leaves the cluster alone so that it can recover.

use std::time::Duration;

use anyhow::Result;

use super::load::AddedCommands;
use crate::cluster::nemesis::Nemesis;
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::runner::Runner;

/// Returns the time at which the faults ended. The phase starts again if an added command disturbs the cluster.
pub(super) async fn run(
    runner: &mut Runner<'_>,
    nemesis: &mut Nemesis,
    added: &mut AddedCommands,
) -> Result<Duration> {
    loop {
        runner.update_faults(|cx| nemesis.heal(cx))?;
        runner.announce("Waiting for recovery...");
        let healed_at = runner.now();
        let end = healed_at + RECOVERY_PERIOD;
        let is_disturbed = added.idle_until(runner, nemesis, end).await?;
        if !is_disturbed {
            return Ok(healed_at);
        }
    }
}
