//! Tests that a dropped message is reported as the cause only if replays confirm it.

use super::*;
use crate::net::Intervention;

/// Explains `LOST_VALUE_HISTORY`, in which the message carrying value 8 to n2 was dropped. `read_if_delivered` is n2's
/// final read in the replay that delivers this message. `read_without_faults` is n2's final read in the replay without
/// faults.
fn explain_with_replays(read_if_delivered: &str, read_without_faults: &str) -> Explanation {
    let settings = Settings::new(&Broadcast, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    let check_history = |text: &str| {
        let history = notation::history(text);
        (check::check(&history, &Broadcast, &settings, None), history)
    };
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
    Explanation::from_replays(&results, &history, &table, &replay).unwrap()
}

#[test]
fn cause_is_confirmed_if_the_replay_passes() {
    let explanation = explain_with_replays("[8 9]", "[8 9]");
    assert_eq!(explanation.cause_name, Some("never-resent"));
    assert_eq!(
        explanation.evidence,
        Some(Evidence::ReplayPasses(Intervention::Deliver(3)))
    );
}

#[test]
fn cause_is_refuted_if_the_anomaly_remains() {
    let explanation = explain_with_replays("[9]", "[9]");
    assert_eq!(
        (explanation.cause_name, explanation.evidence),
        (None, Some(Evidence::NeedsNoFaults))
    );
}

#[test]
fn partial_fix_requires_a_passing_fault_free_replay() {
    assert_eq!(
        explain_with_replays("[8]", "[8 9]").evidence,
        Some(Evidence::ReplayCures(Intervention::Deliver(3)))
    );
    assert_eq!(explain_with_replays("[8]", "[8]").cause_name, None);
}
