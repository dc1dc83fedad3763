//! Tests the explanations of anomalies. Each test defines a small run, and checks the headline or the events of its
//! explanation.
//!
//! A run consists of a history and, optionally, a *message log*. The log gets the line
//! `[microseconds, id, from, to, operation, body]` when a message is sent. `operation` is the history index of the
//! client operation that caused the message, or `null` if unknown. The log gets `[microseconds, id]` when the message
//! arrives, or `[microseconds, id, reason]` when it is dropped.

mod bounded_replays;
mod causes;
mod concurrent_reads;
mod crashes;
mod experiments;
mod handling;

use super::*;
use crate::run::check;
use crate::run::workload::{
    Broadcast, Decoder, Echo, GCounter, Kafka, LeaderElection, LinKv, Orders, Settings,
    TxnListAppend, UniqueIds, Workload,
};
use eddy_checkers::notation;

/// Explains a run of three nodes, in which clients 0, 1 and 2 talk to `n0`, `n1` and `n2`, respectively. An empty `log`
/// means that the run has no message log.
pub(super) fn explain_run(workload: &dyn Workload, history: &str, log: &[&str]) -> Explanation {
    let nodes = ["n0", "n1", "n2"].map(str::to_owned).to_vec();
    explain_with_settings(&Settings::new(workload, nodes), workload, history, log)
}

fn explain_with_settings(
    settings: &Settings,
    workload: &dyn Workload,
    history: &str,
    log: &[&str],
) -> Explanation {
    let history = notation::history(history);
    let results = check::check(&history, workload, settings, None);
    let lines: String = log
        .iter()
        .map(|line| {
            format!(
                "{line}
"
            )
        })
        .collect();
    let table = MessageTable::read(lines.as_bytes()).expect("the log is well-formed");
    let table = (!log.is_empty()).then_some(&table);
    let explanation = Explanation::of(Decoder::of(workload), &results, &history, table)
        .expect("the run has an anomaly to explain");
    assert!(
        (1..=EVENTS_MAX).contains(&explanation.events.len()),
        "{explanation:#?}"
    );
    assert!(
        explanation.events.is_sorted_by_key(|event| event.at)
            || matches!(explanation.picture, Picture::Cycle(_))
    );
    for event in &explanation.events {
        let is_recorded = match event.record {
            Record::Operation(index) | Record::Fault(index) => history.get(index).is_some(),
            Record::Message(id) => {
                table.is_some_and(|table| table.rows.iter().any(|row| row.id == id))
            }
        };
        assert!(is_recorded && event.text.ends_with('.'), "{event:?}");
    }
    explanation
}

/// A broadcast history in which value 8 is acknowledged during a partition, but is missing from n2's final read.
pub(super) const LOST_VALUE_HISTORY: &str = "
    0 invoke broadcast 7
    0 info broadcast 7
    nemesis info start-partition :one
    nemesis info start-partition [:isolated {\"n2\" #{\"n0\" \"n1\"}}]
    1 invoke broadcast 8
    1 ok broadcast 8
    nemesis info stop-partition nil
    nemesis info stop-partition :network-healed
    1 invoke read nil
    1 ok read [8]
    2 invoke read nil
    2 ok read []";

/// The part of the message log that records the two broadcast requests in `LOST_VALUE_HISTORY`.
const REQUESTS: [&str; 4] = [
    r#"[1000,1,"c5","n0",0,{"type":"broadcast","message":7}]"#,
    "[1000,1]",
    r#"[40000,2,"c6","n1",4,{"type":"broadcast","message":8}]"#,
    "[40000,2]",
];

#[test]
fn lost_value_is_blamed_on_the_dropped_message() {
    let log = [
        r#"[40100,3,"n1","n0",null,{"type":"share","value":8}]"#,
        "[41000,3]",
        r#"[40200,4,"n1","n2",null,{"type":"share","value":8}]"#,
        r#"[41200,4,"partitioned"]"#,
    ];
    let explanation = explain_run(
        &Broadcast,
        LOST_VALUE_HISTORY,
        &[&REQUESTS[..], &log].concat(),
    );
    assert_eq!(
        explanation.headline(),
        "n2 never got the value 8: n1 sent it there once, a partition dropped the message, and no node sent it there again."
    );
    let lines = [&REQUESTS[..], &log].concat().join("\n") + "\n";
    let table = MessageTable::read(lines.as_bytes()).unwrap();
    // `paths` describes how each given value spread through the cluster.
    assert_eq!(
        paths(
            Decoder::of(&Broadcast),
            &notation::history(LOST_VALUE_HISTORY),
            &table,
            &[8.into()]
        ),
        [
            "The path of value 8: a client to n1 at 0.040 s, n1 to n0 at 0.041 s. n2 never got it: n1 sent it there once, a \
             partition dropped the message, and no node sent it there again."
        ]
    );
    let records: Vec<Record> = explanation
        .events
        .iter()
        .map(|event| event.record)
        .collect();
    // Message 4 is the dropped message, and history entry 11 is n2's empty read.
    assert!(
        records.contains(&Record::Message(4)) && records.contains(&Record::Operation(11)),
        "{records:?}"
    );
    let Picture::Timeline(timeline) = &explanation.picture else {
        panic!("the picture should be a timeline");
    };
    // `clash` holds the indices of two events that contradict each other: the correct event and the wrong event.
    assert_eq!(
        timeline
            .clash
            .map(|(_, wrong)| explanation.events[wrong].record),
        Some(Record::Operation(11))
    );
}

#[test]
fn unrelated_field_is_not_mistaken_for_the_value() {
    // The field `waited` equals 8 only by coincidence: it is already 8 before any client broadcasts the value 8.
    let log = [
        REQUESTS[0],
        REQUESTS[1],
        r#"[2000,2,"n0","n2",null,{"type":"share","value":7,"waited":8}]"#,
        "[3000,2]",
        r#"[40000,3,"c6","n1",4,{"type":"broadcast","message":8}]"#,
        "[40000,3]",
        r#"[50000,4,"n0","n2",null,{"type":"share","value":7,"waited":8}]"#,
        "[51000,4]",
    ];
    let explanation = explain_run(&Broadcast, LOST_VALUE_HISTORY, &log);
    assert_eq!(
        explanation.headline(),
        "n2 never got the value 8: no node sent it there."
    );
}

#[test]
fn only_the_silent_link_is_reported_if_values_are_untraceable() {
    // n2 returns 7, although no message appears to have carried 7 to n2. Values must therefore travel in some form that
    // cannot be traced, so the dropped message with value 8 does not prove that n2 never got it.
    let history = LOST_VALUE_HISTORY
        .replace("2 ok read []", "2 ok read [7]")
        .replace("1 ok read [8]", "1 ok read [7 8]");
    let log = [
        r#"[40200,3,"n1","n2",null,{"type":"share","value":8}]"#,
        r#"[41200,3,"partitioned"]"#,
    ];
    assert_eq!(
        explain_run(&Broadcast, &history, &[&REQUESTS[..], &log].concat()).cause_name,
        Some("silent-link")
    );
}

#[test]
fn node_name_is_never_capitalized() {
    let settings = Settings::new(&Echo, vec!["alpha".to_owned()]);
    let explanation = explain_with_settings(
        &settings,
        &Echo,
        "0 invoke echo 1\n0 ok echo {:echo 2}",
        &[],
    );
    assert_eq!(explanation.headline(), "alpha answered the echo 1 with 2.");
}

#[test]
fn explanation_without_a_message_log_uses_only_the_history() {
    let explanation = explain_run(&Broadcast, LOST_VALUE_HISTORY, &[]);
    assert_eq!(
        explanation.headline(),
        "n2 did not return the value 8: n1 had acknowledged it."
    );
}

#[test]
fn explanation_refers_to_clients_if_nodes_are_unknown() {
    let headline_and_events = |workload: &dyn Workload, history: &str| {
        let explanation = explain_with_settings(
            &Settings::with_unknown_nodes(workload),
            workload,
            history,
            &[],
        );
        let events: Vec<String> = explanation
            .events
            .iter()
            .map(|event| event.text.clone())
            .collect();
        [explanation.headline(), events.join(" ")]
    };
    assert_eq!(
        headline_and_events(&Broadcast, LOST_VALUE_HISTORY),
        [
            "Client 2 did not read the value 8: it had been acknowledged.",
            "Client 1 sent 8, and it was acknowledged. Client 1 read: 8 is there. Client 2 read: 8 is missing."
        ]
    );
    let kafka_history = "
        0 invoke send [[:send \"k\" 5]]
        0 ok send [[:send \"k\" [0 5]]]
        1 invoke poll [[:poll]]
        1 ok poll [[:poll {\"k\" [[0 5] [1 5]]}]]";
    assert_eq!(
        headline_and_events(&Kafka, kafka_history),
        [
            "Message 5 of key k has several offsets: 0 and 1.",
            "Client 0 sent 5 to key k, at offset 0. Client 1 polled key k: offsets 0 to 1, with 5 at offset 0 and 5 at offset 1."
        ]
    );
    let register_history = "
        0 invoke write [3 7]
        0 ok write [3 7]
        1 invoke write [3 8]
        1 ok write [3 8]
        2 invoke read [3 nil]
        2 ok read [3 7]";
    assert_eq!(
        headline_and_events(&LinKv, register_history),
        [
            "Client 2 still found value 7 for key 3, 10 ms after value 8 had been written.",
            "Client 0 wrote value 7 to key 3. Client 1 wrote value 8 to key 3. The reply came at 0.030 s. \
             Client 2 read value 7 from key 3. The request was sent at 0.040 s."
        ]
    );
}

#[test]
fn read_of_an_unwritten_value_is_not_a_stale_read() {
    let explanation = explain_run(&LinKv, "2 invoke read [3 nil]\n2 ok read [3 9]", &[]);
    assert_eq!(
        explanation.headline(),
        "n2 returned value 9 for key 3: no client had written it to that key."
    );
}

#[test]
fn headline_for_a_duplicate_id_mentions_the_nodes_that_issued_it() {
    let history = "0 invoke generate nil\n0 ok generate 5\n1 invoke generate nil\n1 ok generate 5";
    let explanation = explain_run(&UniqueIds, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n0 and n1 both handed out the id 5: the replies were 20 ms apart."
    );
    let history = "
        0 invoke generate nil
        0 ok generate 5
        nemesis info kill :one
        nemesis info kill {\"n0\" :killed}
        nemesis info start nil
        nemesis info start {\"n0\" :started}
        0 invoke generate nil
        0 ok generate 5";
    let explanation = explain_run(&UniqueIds, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n0 handed out the id 5 twice: n0 was killed in between."
    );
}

#[test]
fn wrong_echo_is_explained_with_one_event() {
    let explanation = explain_run(&Echo, "0 invoke echo \"a\"\n0 ok echo {:echo \"b\"}", &[]);
    assert_eq!(
        explanation.headline(),
        "n0 answered the echo \"a\" with \"b\"."
    );
    assert_eq!(explanation.events.len(), 1);
}

#[test]
fn wrong_sum_has_no_reported_cause_without_a_message_log() {
    let history = "
        0 invoke add 5
        0 ok add 5
        1 invoke add 3
        1 ok add 3
        0 invoke read nil :final? true
        0 ok read 8 :final? true
        2 invoke read nil :final? true
        2 ok read 5 :final? true";
    let explanation = explain_run(&GCounter, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n2 returned a final value of 5 instead of 8."
    );
}

#[test]
fn explanation_of_write_skew_shows_the_missed_writes() {
    let history = "
        0 invoke txn [[:append 1 1] [:r 2 nil]]
        1 invoke txn [[:append 2 1] [:r 1 nil]]
        0 ok txn [[:append 1 1] [:r 2 []]]
        1 ok txn [[:append 2 1] [:r 1 []]]
        2 invoke txn [[:r 1 nil] [:r 2 nil]]
        2 ok txn [[:r 1 [1]] [:r 2 [1]]]";
    let explanation = explain_run(&TxnListAppend, history, &[]);
    assert_eq!(
        explanation.headline(),
        "Two transactions on n0 and n1 did not see each other's writes: T1 read key 1 and missed value 1, which T2 wrote, and T2 \
         read key 2 and missed value 1, which T1 wrote."
    );
    assert!(
        explanation.events[0]
            .text
            .contains("missed value 1, which T2 wrote"),
        "{explanation:#?}"
    );
    let Picture::Cycle(transactions) = &explanation.picture else {
        panic!("the picture should be a cycle");
    };
    assert_eq!(transactions.len(), 2);
    // `parts[1]` is the first transaction's read, and `unseen` is the value that the read missed.
    assert_eq!(transactions[0].parts[1].unseen.as_deref(), Some("1"));
}

#[test]
fn lost_kafka_message_is_shown_as_a_gap_in_the_offsets() {
    let history = "
        0 invoke send [[:send \"k\" 5]]
        0 ok send [[:send \"k\" [0 5]]]
        1 invoke send [[:send \"k\" 6]]
        1 ok send [[:send \"k\" [1 6]]]
        0 invoke send [[:send \"k\" 7]]
        0 ok send [[:send \"k\" [2 7]]]
        2 invoke poll [[:poll]]
        2 ok poll [[:poll {\"k\" [[0 5] [2 7]]}]]";
    let explanation = explain_run(&Kafka, history, &[]);
    assert_eq!(
        explanation.headline(),
        "No poll returned message 6 of key k: n1 had acknowledged it at offset 1, and polls returned later offsets."
    );
    let Picture::Grid(grid) = &explanation.picture else {
        panic!("the picture should be a grid");
    };
    assert_eq!(grid.columns, ["0", "1", "2"]);
    assert_eq!(grid.rows.last().unwrap().cells[1].tone, Tone::Missing);
}

#[test]
fn headline_for_split_brain_says_how_long_both_nodes_led() {
    let reply = |process: usize, leader: &str, term: usize| {
        format!(
            "{process} invoke leader \"n{process}\"\n\
             {process} ok leader {{:node \"n{process}\" :leader \"{leader}\" :term {term}}}\n"
        )
    };
    let replies = [(0, "n0", 1), (1, "n1", 2), (0, "n0", 1), (1, "n1", 2)];
    let history = replies
        .map(|(process, leader, term)| reply(process, leader, term))
        .concat();
    let explanation = explain_run(&LeaderElection, &history, &[]);
    assert_eq!(
        explanation.headline(),
        "n0 and n1 led at the same time: in terms 1 and 2, for at least 10 ms."
    );
}

#[test]
fn explanation_of_an_oversold_product_shows_the_stock_changes() {
    let history = "
        0 invoke restock {:restock \"r1\" :product \"p\" :quantity 3}
        0 ok restock {:restock \"r1\" :product \"p\" :quantity 3 :node \"n0\"}
        0 invoke order {:order \"o1\" :lines [[\"p\" 2]]}
        1 invoke order {:order \"o2\" :lines [[\"p\" 2]]}
        0 ok order {:order \"o1\" :lines [[\"p\" 2]] :status \"accepted\" :node \"n0\"}
        1 ok order {:order \"o2\" :lines [[\"p\" 2]] :status \"accepted\" :node \"n1\"}";
    let explanation = explain_run(&Orders, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n1 oversold product p by 1: n0 and n1 took orders for it."
    );
    let texts: Vec<&str> = explanation
        .events
        .iter()
        .map(|event| &*event.text)
        .collect();
    assert!(texts[2].ends_with("2 of p: oversold by 1."), "{texts:?}");
}

#[test]
fn late_value_is_not_reported_as_lost() {
    let log = [
        r#"[40100,3,"n1","n2",null,{"type":"share","value":8}]"#,
        "[140000,3]",
    ];
    let explanation = explain_run(
        &Broadcast,
        LOST_VALUE_HISTORY,
        &[&REQUESTS[..], &log].concat(),
    );
    assert_eq!(
        explanation.headline(),
        "n2 did not have the value 8: it received it 30 ms after its last read."
    );
}

#[test]
fn fallback_explanation_lists_the_operations() {
    // Order o1 is first rejected and then accepted.
    let history = "
        0 invoke restock {:restock \"r1\" :product \"p\" :quantity 9}
        0 ok restock {:restock \"r1\" :product \"p\" :quantity 9 :node \"n0\"}
        0 invoke order {:order \"o1\" :lines [[\"p\" 2]]}
        0 ok order {:order \"o1\" :lines [[\"p\" 2]] :status \"rejected\" :node \"n0\"}
        1 invoke order {:order \"o1\" :lines [[\"p\" 2]]}
        1 ok order {:order \"o1\" :lines [[\"p\" 2]] :status \"accepted\" :node \"n1\"}";
    let explanation = explain_run(&Orders, history, &[]);
    assert!(explanation.claim.contains("o1"), "{}", explanation.claim);
    assert_eq!(
        explanation.events[0].text,
        "Client 0 asked n0: order o1, 2 of p → rejected, after 10 ms."
    );
}

#[test]
fn conflicting_list_orders_are_not_shown_as_a_cycle() {
    let history = "
        0 invoke txn [[:append 1 1]]
        1 invoke txn [[:append 1 2]]
        0 ok txn [[:append 1 1]]
        1 ok txn [[:append 1 2]]
        0 invoke txn [[:r 1 nil]]
        0 ok txn [[:r 1 [1 2]]]
        1 invoke txn [[:r 1 nil]]
        1 ok txn [[:r 1 [2 1]]]";
    let explanation = explain_run(&TxnListAppend, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n0 returned [1 2] for key 1, but n1 returned [2 1]."
    );
    assert!(matches!(explanation.picture, Picture::Timeline(_)));
    let log = [
        r#"[100,1,"c0","n0",0,{"type":"txn","txn":[["append",1,1]],"msg_id":1}]"#,
        "[100,1]",
    ];
    let explanation = explain_run(&TxnListAppend, history, &log);
    assert_eq!(
        explanation.cause.as_deref(),
        Some("the nodes sent each other no messages")
    );
}

#[test]
fn partition_is_not_blamed_without_a_message_log() {
    let history = "
        0 invoke restock {:restock \"r1\" :product \"p\" :quantity 3}
        0 ok restock {:restock \"r1\" :product \"p\" :quantity 3 :node \"n0\"}
        nemesis info start-partition :one
        nemesis info start-partition [:isolated {\"n1\" #{\"n0\"} \"n0\" #{\"n1\"}}]
        0 invoke order {:order \"o1\" :lines [[\"p\" 2]]}
        0 ok order {:order \"o1\" :lines [[\"p\" 2]] :status \"accepted\" :node \"n0\"}
        1 invoke order {:order \"o2\" :lines [[\"p\" 2]]}
        1 ok order {:order \"o2\" :lines [[\"p\" 2]] :status \"accepted\" :node \"n1\"}";
    let explanation = explain_run(&Orders, history, &[]);
    assert_eq!(
        explanation.headline(),
        "n1 oversold product p by 1: n0 and n1 took orders for it."
    );
}

/// Maelstrom's checker crashes on a key that polls list without ever returning one of its messages.
#[test]
fn log_anomaly_is_explained_although_the_verdict_is_unknown() {
    let headline = |logs: &str| {
        let history = format!(
            "0 invoke send [[:send \"a\" 1]]\n0 ok send [[:send \"a\" [0 1]]]\n\
             0 invoke send [[:send \"a\" 2]]\n0 ok send [[:send \"a\" [0 2]]]\n\
             0 invoke poll [[:poll]]\n0 ok poll [[:poll {logs}]]"
        );
        explain_run(&Kafka, &history, &[]).headline()
    };
    assert_eq!(headline(r#"{"a" []}"#), headline("{}"));
}

#[test]
fn spent_budget_leaves_the_anomaly_without_a_cause() {
    let history = notation::history(LOST_VALUE_HISTORY);
    let settings = Settings::new(&Broadcast, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    let results = check::check(&history, &Broadcast, &settings, None);
    let read = r#"[100000,3,"c7","n2",10,{"type":"read"}]"#;
    let log = format!("{}\n{read}\n", REQUESTS.join("\n"));
    let table = MessageTable::read(log.as_bytes()).unwrap();
    let records = Records::new(Decoder::of(&Broadcast), &results, &history, Some(&table));
    let examples = anomaly::examples(&records);
    let (attribution, example) = cause::find(&records, &examples).remove(0);
    assert!(attribution.cause.is_some());

    records.budget.spend(usize::MAX);
    assert!(cause::find(&records, &examples).is_empty());
    let story = example.explain(attribution);
    assert_eq!(
        (story.cause_name, story.evidence),
        (None, Some(Support::SearchTooLong))
    );
    assert!(!story.events.is_empty());
}

#[test]
fn reply_to_an_earlier_call_rules_out_a_local_answer() {
    let history = "0 invoke write [3 7]\n0 ok write [3 7]\n0 invoke write [3 8]\n0 ok write [3 8]
                   1 invoke read [3 nil]\n1 ok read [3 7]";
    let log = [
        r#"[15000,0,"n0","n1",null,{"type":"confirm_ok","in_reply_to":9}]"#,
        r#"[20000,1,"c5","n0",2,{"type":"write","key":3,"value":8,"msg_id":1}]"#,
        "[20000,1]",
        r#"[30000,2,"n0","c5",null,{"type":"write_ok","in_reply_to":1}]"#,
        r#"[40000,3,"c6","n1",4,{"type":"read","key":3,"msg_id":1}]"#,
        "[40000,3]",
    ];
    let reply = r#"[50000,4,"n1","c6",null,{"type":"read_ok","value":7,"in_reply_to":1}]"#;
    let cause =
        |end: [&str; 2]| explain_run(&LinKv, history, &[&log[..], &end].concat()).cause_name;
    assert_eq!(cause([reply, "[50000,0]"]), Some("local-answer"));
    assert_eq!(cause(["[50000,0]", reply]), None);
}

#[test]
fn quoted_poll_keeps_its_start_and_the_place_of_the_missing_message() {
    let pairs: Vec<[i64; 2]> = (0..60)
        .filter(|&offset| offset != 30)
        .map(|offset| [offset, offset + 100])
        .collect();
    let quote = phrases::Subject::value_of(&"9".into(), &130.into())
        .quote(&serde_json::json!({ "9": pairs }));
    assert!(
        quote.starts_with(r#"{"9":[[0,100],…"#) && quote.contains("[29,129],[31,131]"),
        "{quote}"
    );
}
