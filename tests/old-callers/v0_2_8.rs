//! Callers of release 0.2.8, one module for each crate that it extended.

mod uses_harness {

    use eddy_harness::simulation::{Configuration, Run, Swarm};
    use eddy_harness::warning::WarningKind;

    const KIND: WarningKind = WarningKind::SkippedMessage;

    fn survived_crashes(swarm: Swarm, run: fn(&Configuration) -> Run) -> usize {
        swarm.crashes(2_usize).assert_survives(10_u64, run)
    }
}
