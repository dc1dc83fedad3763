//! Some checks have nothing to run for some challenges, and would pass without testing anything. A challenge therefore
//! lists the preconditions that it meets, and gets only the tests that apply to it.

use super::{Challenge, broken_replies, crashes, delivery, gray_failures, odd_requests};

/// A property of a challenge without which a check has nothing to run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Precondition {
    /// Maelstrom has the workload.
    RunsOnMaelstrom,
    /// The workload has a data model, which the recovery check needs.
    HasDataModel,
    /// The workload has requests at which a crash can be aimed.
    HasWrites,
    /// A reply has an integer whose range the protocol limits.
    RepliesWithIntegers,
    /// The nodes of a solution send each other requests.
    SendsPeerRequests,
    /// A solution has a number above 0 in the table of crashes.
    SurvivesCrashes,
    /// A solution has a number below 5 in the table of crashes.
    BreaksUnderCrashes,
    /// A solution has a row in the table of slow and half-connected nodes.
    FailsOver,
    /// The solutions acknowledge a write that only one node has, so a reply does not show that the cluster works.
    RepliesFromMemory,
}

/// Asserts that `listed` has exactly the preconditions that the challenge meets, in the order of their declaration.
pub fn assert_listed(challenge: &Challenge, listed: &[Precondition]) {
    use Precondition::*;
    let met: Vec<Precondition> = [
        (RunsOnMaelstrom, challenge.runs_on_maelstrom),
        (HasDataModel, challenge.workload.data_model().is_some()),
        (HasWrites, challenge.has_writes()),
        (RepliesWithIntegers, broken_replies::has_integers(challenge)),
        (
            SendsPeerRequests,
            odd_requests::has_peer_requests(challenge),
        ),
        (SurvivesCrashes, crashes::any_survives(challenge)),
        (BreaksUnderCrashes, crashes::any_breaks(challenge)),
        (FailsOver, gray_failures::has_rows(challenge)),
        (RepliesFromMemory, delivery::replies_from_memory(challenge)),
    ]
    .into_iter()
    .filter_map(|(precondition, is_met)| is_met.then_some(precondition))
    .collect();
    assert_eq!(
        listed, met,
        "pass {met:?} to `claim_tests!` for {}",
        challenge.name
    );
}
