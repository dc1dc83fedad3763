//! Tests which of several crashes an explanation blames.

use super::causes::explain_with_messages;
use super::{Explanation, Record};
use crate::run::workload::{GSet, LinKv};

/// Returns the four history entries of a kill and a restart. `aim` is the value of the request.
fn crash(nodes: &[&str], aim: &str) -> String {
    let results = String::from_iter(nodes.iter().map(|node| format!("{node:?} :done ")));
    format!(
        "nemesis info kill {aim}\nnemesis info kill {{{results}}}
        nemesis info start nil\nnemesis info start {{{results}}}\n"
    )
}

/// Returns the history indices of the faults among the events.
fn cited_faults(explanation: &Explanation) -> Vec<usize> {
    let index = |record| match record {
        Record::Fault(index) => Some(index),
        Record::Operation(_) | Record::Message(_) => None,
    };
    let events = explanation.events.iter();
    events.filter_map(|event| index(event.record)).collect()
}

#[test]
fn first_crash_after_the_last_sighting_is_blamed() {
    for (aim, cause) in [("nil", "killed"), ("{:write 2}", "holders-crashed")] {
        for (key, blamed) in [(5, 4), (3, 10)] {
            let history = [
                "0 invoke write [3 7]\n0 ok write [3 7]\n0 invoke write [3 8]\n0 ok write [3 8]\n",
                &crash(&["n0"], aim),
                &format!("0 invoke read [{key} nil]\n0 ok read [{key} 8]\n"),
                &crash(&["n0"], "nil"),
                &crash(&["n0"], "nil"),
                "0 invoke read [3 nil]\n0 ok read [3 7]",
            ];
            let messages = r#"
                20 c0 n0 write "key": 3, "value": 8
                21 n0 c0 write_ok
                180 c0 n0 read "key": 3
                181 n0 c0 read_ok "value": 7"#;
            let history = history.concat().replace("[5 8]", "[5 nil]");
            let explanation = explain_with_messages(&LinKv, &history, messages);
            assert_eq!(explanation.cause_name, Some(cause));
            assert_eq!(cited_faults(&explanation), [blamed], "{aim} {key}");
        }
    }
}

/// Node n1 passes an element to n0, which then crashes. Later, both crash.
#[test]
fn crash_after_the_loss_is_not_blamed() {
    let blamed = |result: &str| {
        let history = [
            "1 invoke add 7\n1 ok add 7\n",
            &crash(&["n0"], "{:write 99}"),
            &format!("1 invoke read nil\n1 ok read {result}\n"),
            &crash(&["n0", "n1"], "nil"),
            "1 invoke read nil\n1 ok read []",
        ];
        let messages = r#"
            0 c1 n1 add "element": 7
            1 n1 n0 store "packed": "x"
            2 n0 n1 store_ok
            3 n1 c1 add_ok
            120 c1 n1 read
            121 n1 c1 read_ok "value": []"#;
        cited_faults(&explain_with_messages(&GSet, &history.concat(), messages))
    };
    assert_eq!(blamed("[]"), [2]);
    assert_eq!(blamed("[7]"), [8]);
}

#[test]
fn crash_that_may_have_torn_a_record_is_shown_before_the_one_that_revealed_it() {
    let cited = |kind: &str| {
        let history = [
            &format!("nemesis info adversary :{kind}\nnemesis info adversary \"n0 crashed.\"\n"),
            &*crash(&["n0"], "{:write 99}"),
            "0 invoke add 7\n0 ok add 7\n",
            &crash(&["n0"], "nil"),
            "0 invoke read nil\n0 ok read []",
        ];
        let messages = r#"
            60 c0 n0 add "element": 7
            61 n0 c0 add_ok
            120 c0 n0 read
            121 n0 c0 read_ok "value": []"#;
        cited_faults(&explain_with_messages(&GSet, &history.concat(), messages))
    };
    assert_eq!(cited("file-crash"), [2, 8]);
    assert_eq!(cited("aimed-crash"), [8]);
}
