//! The heal phase ends all faults, and then leaves the cluster alone so that it can recover.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::nemesis::Nemesis;
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::runner::Runner;

/// Returns the time at which the faults ended.
pub(super) async fn run(runner: &mut Runner<'_>, nemesis: &mut Nemesis) -> Result<Duration> {
    runner.update_faults(|cx| nemesis.heal(cx))?;
    runner.announce("Waiting for recovery...");
    let healed_at = runner.now();
    runner.idle_until(healed_at + RECOVERY_PERIOD).await?;
    Ok(healed_at)
}
