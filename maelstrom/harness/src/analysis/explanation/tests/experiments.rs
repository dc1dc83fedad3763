//! Tests how replays verify the explanation of a failed run. An explanation may blame a dropped message only if replays
//! of the run confirm that cause.

use super::*;
use crate::cluster::net::Intervention;

/// Returns the explanation for `LOST_VALUE_HISTORY`. In that run, n2 never received value 8, because the message with
/// ID 3 was dropped.
///
/// This function fakes two replays, and each argument is the result of n2's final read in one of them.
/// `read_if_delivered` is for a replay that delivers the dropped message. `read_without_faults` is for a replay that
/// has no faults at all.
fn explain_with_replays(read_if_delivered: &str, read_without_faults: &str) -> Explanation {
    let settings = Settings::new(&Broadcast, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    let check_history = |text: &str| {
        let history = notation::history(text);
        (check::check(&history, &Broadcast, &settings, None), history)
    };
    // These two log lines describe message 3: n1 sends it to n2, and a partition drops it.
    let dropped_message = [
        r#"[40200,3,"n1","n2",null,{"type":"share","value":8}]"#,
        r#"[41200,3,"partitioned"]"#,
    ];
    let log = [&REQUESTS[..], &dropped_message].concat().join("\n") + "\n";
    let table = MessageTable::read(log.as_bytes()).unwrap();
    let replay = |intervention| {
        let read = if intervention == Intervention::Deliver(3) {
            read_if_delivered
        } else {
            read_without_faults
        };
        Some(check_history(&format!(
            "1 invoke broadcast 8\n1 ok broadcast 8\n1 invoke broadcast 9\n1 ok broadcast 9\n\
             1 invoke read nil\n1 ok read [8 9]\n2 invoke read nil\n2 ok read {read}"
        )))
    };
    let (results, history) = check_history(LOST_VALUE_HISTORY);
    explain_with(&results, &history, &table, &replay)
}

fn explain_with(
    results: &Results,
    history: &History,
    table: &MessageTable,
    replay: Replay<'_>,
) -> Explanation {
    let replayer = Some(Replayer::Whole(replay));
    let diagnosis = Explanation::explain(
        Decoder::of(&Broadcast),
        results,
        history,
        Some(table),
        replayer,
    );
    diagnosis.unwrap()
}

#[test]
fn cause_is_confirmed_if_the_replay_passes() {
    let explanation = explain_with_replays("[8 9]", "[8 9]");
    assert_eq!(explanation.cause_name, Some("never-resent"));
    assert_eq!(
        explanation.evidence,
        Some(Support::ReplayPasses(Intervention::Deliver(3)))
    );
}

/// Value 8 is missing even in the replay without faults, so the failure does not depend on any fault.
#[test]
fn cause_is_refuted_if_the_anomaly_remains() {
    let explanation = explain_with_replays("[9]", "[9]");
    assert_eq!(
        (explanation.cause_name, explanation.evidence),
        (None, Some(Support::NoCause))
    );
}

/// Delivering the message restores value 8, but that replay still fails, because value 9 is missing. After such a
/// partial fix, the dropped message counts as the cause only if the replay without faults passes.
/// `Support::ReplayCures` represents this case.
#[test]
fn partial_fix_requires_a_passing_fault_free_replay() {
    assert_eq!(
        explain_with_replays("[8]", "[8 9]").evidence,
        Some(Support::ReplayCures(Intervention::Deliver(3)))
    );
    assert_eq!(explain_with_replays("[8]", "[8]").cause_name, None);
}

#[test]
fn run_without_a_suspected_cause_is_not_replayed() {
    let history = notation::history(LOST_VALUE_HISTORY);
    let settings = Settings::with_unknown_nodes(&Broadcast);
    let results = check::check(&history, &Broadcast, &settings, None);
    let replay = |intervention| panic!("replayed with {intervention:?}");
    let explanation = explain_with(&results, &history, &MessageTable::default(), &replay);
    assert_eq!(explanation.evidence, None);
}
