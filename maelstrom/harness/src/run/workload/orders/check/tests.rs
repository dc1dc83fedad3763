//! Tests the checker of the `orders` workload. Each anomaly is tested with a minimal invalid history and with a similar
//! valid history.
//!
//! In these histories, `p0` is a product, `r1` a restock, `o1` an order and `y1` a payment. An order lists its items in
//! the form `PRODUCT:QUANTITY`. A payment that takes effect is said to be *captured*, and gets the answer `paid`. If a
//! payment arrives before its order, the node *holds* the payment until the order arrives. A payment is `refunded` if
//! its order was rejected or has already been paid.

use super::*;
use crate::run::check::{Analysis, Verdict};
use crate::run::workload::Orders;
use eddy_checkers::notation::history;

/// Checks a sequential history. Each line is one operation, in the form `PROCESS FUNCTION ARGUMENTS [=> ANSWER]`. If
/// the answer is omitted, the request timed out and its outcome is unknown. `=> refused` is a definite failure. The
/// answer to `statistics` is the number of orders, followed by the number of units sold. Process *i* uses node *i*
/// modulo 3. The prefix `final` marks a read in the final phase, after the faults have ended.
fn analyze(lines: &[&str]) -> OrdersAnalysis {
    let text: String = lines.iter().map(|line| history_entries(line)).collect();
    let settings = Settings::new(&Orders, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    check(&history(&text), &settings)
}

/// Expands one line of the notation that `analyze` accepts into two history entries: an invocation and a completion.
fn history_entries(line: &str) -> String {
    let (line, final_flag) = match line.strip_prefix("final ") {
        Some(rest) => (rest, ":final? true"),
        None => (line, ""),
    };
    let (request, answer) = match line.split_once(" => ") {
        Some((request, answer)) => (request, Some(answer)),
        None => (line, None),
    };
    let words: Vec<&str> = request.split(' ').collect();
    let process = words[0];
    let f = words[1];
    let node = process.parse::<usize>().unwrap() % 3;
    let fields = match (f, &words[2..]) {
        ("restock", [id, product, quantity]) => {
            format!(":restock \"{id}\" :product \"{product}\" :quantity {quantity}")
        }
        ("order", [id, items @ ..]) => {
            let items: String = items
                .iter()
                .map(|item| {
                    let (product, quantity) = item.split_once(':').unwrap();
                    format!("[\"{product}\" {quantity}] ")
                })
                .collect();
            format!(":order \"{id}\" :lines [{items}]")
        }
        ("pay", [order, payment]) => {
            format!(":order \"{order}\" :payment \"{payment}\" :amount 1")
        }
        ("status", [order]) => format!(":order \"{order}\""),
        ("stock" | "statistics", [product]) => format!(":product \"{product}\""),
        _ => panic!("not an operation: {line}"),
    };
    let fields = format!("{fields} :node \"n{node}\"");
    let invocation = format!("{process} invoke {f} {{{fields}}} {final_flag}\n");
    let completion = match answer {
        None => format!("{process} info {f} {{{fields}}} {final_flag} :error :net-timeout"),
        Some("refused") => {
            format!(
                "{process} fail {f} {{{fields}}} {final_flag} :error [:temporarily-unavailable \"\"]"
            )
        }
        Some(answer) => {
            let words: Vec<&str> = answer.split(' ').collect();
            let answer = match (f, &words[..]) {
                ("status", [status, payment]) => {
                    format!(":status \"{status}\" :payment \"{payment}\"")
                }
                ("status", [status]) => format!(":status \"{status}\" :payment nil"),
                ("stock", [stock]) => format!(":stock {stock}"),
                ("statistics", [orders, sold]) => format!(":orders {orders} :sold {sold}"),
                ("restock", _) => String::new(),
                (_, [status]) => format!(":status \"{status}\""),
                _ => panic!("not an answer: {line}"),
            };
            format!("{process} ok {f} {{{fields} {answer}}} {final_flag}")
        }
    };
    format!("{invocation}{completion}\n")
}

fn anomalies(lines: &[&str]) -> Vec<String> {
    let findings = analyze(lines).findings();
    findings
        .into_iter()
        .map(|finding| finding.anomaly)
        .collect()
}

/// Asserts that the history is valid. An unrelated accepted order is added first, because the checker returns
/// `Verdict::Unknown` if no order was accepted.
fn assert_valid(lines: &[&str]) {
    let sale = ["0 restock r0 p9 1 => ok", "0 order o0 p9:1 => accepted"];
    let analysis = analyze(&[&sale, lines].concat());
    assert_eq!(analysis.verdict(), Verdict::Valid, "{analysis:#?}");
}

#[test]
fn overselling_is_detected() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    let second_order = "1 order o2 p0:3 => accepted";
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], second_order]),
        ["oversold"]
    );
    assert_valid(&[prefix[0], prefix[1], "1 order o2 p0:2 => accepted"]);
    // Restock r2 has an unknown outcome. It may have supplied enough stock for the second order.
    assert_valid(&[prefix[0], prefix[1], "0 restock r2 p0 5", second_order]);
    let refused = "0 restock r2 p0 5 => refused";
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], refused, second_order]),
        ["oversold"]
    );
}

#[test]
fn retried_order_counts_once() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:5 => accepted"];
    assert_valid(&[
        prefix[0],
        prefix[1],
        "1 order o1 p0:5 => accepted",
        "2 stock p0 => 0",
    ]);
}

#[test]
fn stock_read_must_be_within_bounds() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:2 => accepted"];
    assert_valid(&[prefix[0], prefix[1], "1 stock p0 => 3"]);
    for stock in ["2", "5", "-1"] {
        let read = format!("1 stock p0 => {stock}");
        assert_eq!(
            anomalies(&[prefix[0], prefix[1], &read]),
            ["stock-out-of-bounds"]
        );
    }
    // An order with an unknown outcome may or may not have been accepted.
    let timed_out_order = "0 order o2 p0:2";
    for stock in ["1", "3"] {
        let read = format!("1 stock p0 => {stock}");
        assert_valid(&[prefix[0], prefix[1], timed_out_order, &read]);
    }
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], timed_out_order, "1 stock p0 => 0"]),
        ["stock-out-of-bounds"]
    );
}

#[test]
fn individually_valid_reads_must_also_be_mutually_consistent() {
    // The restock is concurrent with both reads. If the first read sees the restock, the second read must see it too.
    let stock_read_edn =
        |node: u32, result: &str| format!("{{:product \"p0\" :node \"n{node}\" {result}}}");
    let restock = "{:restock \"r1\" :product \"p0\" :quantity 5 :node \"n0\"}";
    let analyze_with = |first_read: u32, second_read: u32| {
        let text = [
            "2 invoke order {:order \"o9\" :lines [[\"p1\" 1]] :node \"n2\"}".to_owned(),
            "2 ok order {:order \"o9\" :lines [[\"p1\" 1]] :status \"rejected\" :node \"n2\"}"
                .to_owned(),
            format!("0 invoke restock {restock}"),
            format!("1 invoke stock {}", stock_read_edn(1, "")),
            format!(
                "1 ok stock {}",
                stock_read_edn(1, &format!(":stock {first_read}"))
            ),
            format!("1 invoke stock {}", stock_read_edn(1, "")),
            format!(
                "1 ok stock {}",
                stock_read_edn(1, &format!(":stock {second_read}"))
            ),
            format!("0 ok restock {restock}"),
        ];
        let settings = Settings::new(&Orders, vec!["n0".to_owned()]);
        check(&history(&text.join("\n")), &settings)
    };
    assert!(analyze_with(0, 5).findings().is_empty());
    let findings = analyze_with(5, 0).findings();
    assert_eq!(findings[0].anomaly, "stock-out-of-bounds");
}

#[test]
fn order_decision_must_not_change() {
    let order = "0 order o1 p0:3 => rejected";
    assert_valid(&[order, "1 order o1 p0:3 => rejected"]);
    let restock = "0 restock r1 p0 5 => ok";
    let actual = anomalies(&[order, restock, "1 order o1 p0:3 => accepted"]);
    assert!(
        actual.contains(&"decision-changed".to_owned()),
        "{actual:?}"
    );
}

#[test]
fn acknowledged_order_is_visible_to_later_and_final_reads() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    assert_valid(&[prefix[0], prefix[1], "1 status o1 => accepted"]);
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], "1 status o1 => unknown"]),
        ["stale-status"]
    );
    let actual = anomalies(&[prefix[0], prefix[1], "final 1 status o1 => unknown"]);
    assert!(actual.contains(&"lost-order".to_owned()), "{actual:?}");
    // An order that timed out may never have arrived, so the node may report its status as `unknown`.
    assert_valid(&[
        prefix[0],
        prefix[1],
        "0 order o2 p0:1",
        "1 status o2 => unknown",
    ]);
}

#[test]
fn captured_payment_is_visible_to_later_reads() {
    let prefix = [
        "0 restock r1 p0 5 => ok",
        "0 order o1 p0:3 => accepted",
        "0 pay o1 y1 => paid",
    ];
    assert_valid(&[prefix[0], prefix[1], prefix[2], "1 status o1 => paid y1"]);
    let [restock, order, payment] = prefix;
    assert_eq!(
        anomalies(&[restock, order, payment, "1 status o1 => accepted"]),
        ["stale-status"]
    );
    assert_eq!(
        anomalies(&[restock, order, payment, "final 1 status o1 => accepted"]),
        ["lost-payment"]
    );
}

#[test]
fn held_payment_is_captured_when_order_is_accepted() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 pay o1 y1 => held"];
    let order = "0 order o1 p0:3 => accepted";
    assert_valid(&[
        prefix[0],
        prefix[1],
        order,
        "1 status o1 => paid y1",
        "1 pay o1 y1 => paid",
    ]);
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], order, "final 1 status o1 => accepted"]),
        ["lost-payment"]
    );
    let rejected = "0 order o1 p0:6 => rejected";
    assert_valid(&[prefix[0], prefix[1], rejected, "1 pay o1 y1 => refunded"]);
}

/// Payment y2 is held, so it should be captured when the order arrives. Payment y1 is captured instead. That is valid
/// if y1 was invoked before the order, because y1 may have been held too. It is invalid if y1 was invoked after the
/// order.
#[test]
fn payment_invoked_before_its_order_may_have_been_held() {
    let prefix = ["0 restock r1 p0 5 => ok", "1 pay o1 y2 => held"].map(history_entries);
    let order = history_entries("2 order o1 p0:3 => accepted");
    let payment = history_entries("0 pay o1 y1 => paid");
    let (invocation, completion) = payment.split_once('\n').expect("two entries");
    let [restock, other_payment] = &prefix;
    let verdict_of = |text: &str| {
        let settings = Settings::new(&Orders, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
        check(&history(text), &settings).verdict()
    };
    let early_payment = format!("{restock}{invocation}\n{other_payment}{order}{completion}");
    assert_ne!(verdict_of(&early_payment), Verdict::Invalid);
    let late_payment = format!("{restock}{other_payment}{order}{invocation}\n{completion}");
    assert_eq!(verdict_of(&late_payment), Verdict::Invalid);
}

#[test]
fn payment_is_not_held_once_its_order_is_known() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], "1 pay o1 y1 => held"]),
        ["stale-status"]
    );
    assert_valid(&[
        "0 restock r1 p0 5 => ok",
        "0 order o1 p0:3",
        "1 pay o1 y1 => held",
        prefix[1],
    ]);
}

#[test]
fn double_payment_is_detected() {
    let prefix = [
        "0 restock r1 p0 5 => ok",
        "0 order o1 p0:3 => accepted",
        "0 pay o1 y1 => paid",
    ];
    let [restock, order, payment] = prefix;
    assert_valid(&[restock, order, payment, "1 pay o1 y2 => refunded"]);
    let actual = anomalies(&[restock, order, payment, "1 pay o1 y2 => paid"]);
    assert!(actual.contains(&"double-payment".to_owned()), "{actual:?}");
}

#[test]
fn unjustified_refund_is_a_lost_payment() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    assert_eq!(
        anomalies(&[prefix[0], prefix[1], "0 pay o1 y1 => refunded"]),
        ["lost-payment"]
    );
    // Payment y2 has an unknown outcome. It may have been captured, which would justify the refund of y1.
    assert_valid(&[
        prefix[0],
        prefix[1],
        "1 pay o1 y2",
        "0 pay o1 y1 => refunded",
    ]);
}

#[test]
fn captured_payment_must_not_be_refunded() {
    let prefix = [
        "0 restock r1 p0 5 => ok",
        "0 order o1 p0:3 => accepted",
        "0 pay o1 y1 => paid",
    ];
    let [restock, order, payment] = prefix;
    let actual = anomalies(&[restock, order, payment, "1 pay o1 y1 => refunded"]);
    assert!(
        actual.contains(&"decision-changed".to_owned()),
        "{actual:?}"
    );
}

#[test]
fn order_with_enough_stock_must_not_be_rejected() {
    let restock = "0 restock r1 p0 5 => ok";
    assert_eq!(
        anomalies(&[restock, "0 order o1 p0:3 => rejected"]),
        ["unjustified-rejection"]
    );
    assert_valid(&[restock, "0 order o1 p0:6 => rejected"]);
    // Order o2 has an unknown outcome. It may have taken the stock.
    assert_valid(&[restock, "1 order o2 p0:3", "0 order o1 p0:3 => rejected"]);
    // The whole order may be rejected if one of its products (here, p1) is out of stock.
    assert_valid(&[restock, "0 order o1 p0:3 p1:1 => rejected"]);
}

#[test]
fn wrong_final_stock_is_classified_by_likely_cause() {
    let prefix = [
        "0 restock r1 p0 5 => ok",
        "0 restock r2 p0 7 => ok",
        "0 order o1 p0:3 => accepted",
        "1 order o1 p0:3 => accepted",
    ];
    let [restock_1, restock_2, order, order_retry] = prefix;
    // The correct stock is 5 + 7 - 3 = 9. The stock is 2 if restock r2 is lost, and 6 if order o1 is counted twice. No
    // single operation explains 8 or 11, so the checker reports a `leak`, its term for an unexplained difference.
    assert_valid(&[
        restock_1,
        restock_2,
        order,
        order_retry,
        "final 0 stock p0 => 9",
    ]);
    for (stock, anomaly) in [
        ("2", "lost-restock"),
        ("6", "counted-twice"),
        ("8", "leak"),
        ("11", "leak"),
    ] {
        let read = format!("final 0 stock p0 => {stock}");
        assert_eq!(
            anomalies(&[restock_1, restock_2, order, order_retry, &read]),
            [anomaly],
            "{stock}"
        );
    }
    let restock_retry = "1 restock r2 p0 7 => ok";
    assert_eq!(
        anomalies(&[
            restock_1,
            restock_2,
            restock_retry,
            order,
            "final 0 stock p0 => 16"
        ]),
        ["counted-twice"]
    );
}

#[test]
fn final_reads_must_agree_across_nodes() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    let [restock, order] = prefix;
    assert_valid(&[
        restock,
        order,
        "final 0 statistics p0 => 1 3",
        "final 1 statistics p0 => 1 3",
    ]);
    let actual = anomalies(&[
        restock,
        order,
        "final 0 statistics p0 => 1 3",
        "final 1 statistics p0 => 0 0",
    ]);
    assert_eq!(actual, ["nodes-disagree", "wrong-statistics"]);
    assert_eq!(
        anomalies(&[restock, order, "final 1 stock p0"]),
        ["no-final-answer"]
    );
    assert_valid(&[
        restock,
        order,
        "final 1 stock p0 => refused",
        "final 1 stock p0 => 2",
    ]);
}

#[test]
fn final_statistics_must_match_accepted_orders() {
    let prefix = ["0 restock r1 p0 5 => ok", "0 order o1 p0:3 => accepted"];
    let [restock, order] = prefix;
    // Statistics may be stale before the final phase.
    assert_valid(&[restock, order, "0 statistics p0 => 0 0"]);
    assert_eq!(
        anomalies(&[restock, order, "final 0 statistics p0 => 2 6"]),
        ["wrong-statistics"]
    );
}

#[test]
fn earlier_statistics_count_only_orders_that_may_have_been_accepted() {
    let restock = "0 restock r1 p0 5 => ok";
    let statistics = "1 statistics p0 => 1 3";
    assert_valid(&[restock, "0 order o1 p0:3", statistics]);
    for lines in [
        [restock, statistics, "0 order o1 p0:3 => accepted"],
        [restock, "0 order o1 p0:3 => refused", statistics],
        [restock, "0 order o1 p0:2 => accepted", statistics],
        [restock, "0 order o1 p0:3", "1 statistics p0 => -1 0"],
    ] {
        assert_eq!(anomalies(&lines), ["wrong-statistics"], "{lines:?}");
    }
}

#[test]
fn phantom_orders_and_payments_are_detected() {
    let actual = anomalies(&["0 restock r1 p0 5 => ok", "0 status o1 => accepted"]);
    assert!(actual.contains(&"phantom".to_owned()), "{actual:?}");
    let actual = anomalies(&[
        "0 restock r1 p0 5 => ok",
        "0 order o1 p0:3 => accepted",
        "0 status o1 => paid y9",
    ]);
    assert!(actual.contains(&"phantom".to_owned()), "{actual:?}");
}

#[test]
fn verdict_is_unknown_if_no_order_is_accepted() {
    assert_eq!(analyze(&["0 stock p0 => 0"]).verdict(), Verdict::Unknown);
    let rejected = analyze(&["0 order o1 p0:3 => rejected", "1 order o2 p1:1 => rejected"]);
    assert_eq!(rejected.verdict(), Verdict::Unknown);
    let text = rejected.explanation().unwrap();
    assert!(
        text.contains("no order was accepted (2 were rejected)"),
        "{text}"
    );
}

#[test]
fn schema_violation_is_reported_as_malformed_reply() {
    // If a reply violates the schema, the client records an exception in the history.
    let exception = ":exception {:via [{:type clojure.lang.ExceptionInfo}]}";
    let analyze_with = |exception: &str| {
        let text = format!(
            "1 invoke order {{:order \"o1\" :lines [[\"p0\" 1]] :node \"n1\"}}\n\
             1 ok order {{:order \"o1\" :lines [[\"p0\" 1]] :status \"rejected\" :node \"n1\"}}\n\
             0 invoke stock {{:product \"p0\" :node \"n0\"}}\n\
             0 info stock {{:product \"p0\" :node \"n0\"}} :error \"indeterminate\" {exception}"
        );
        let settings = Settings::new(&Orders, vec!["n0".to_owned(), "n1".to_owned()]);
        let findings = check(&history(&text), &settings).findings();
        let names = findings.into_iter().map(|finding| finding.anomaly);
        names.collect::<Vec<_>>()
    };
    assert_eq!(analyze_with(exception), ["malformed-reply"]);
    assert_eq!(analyze_with(""), [""; 0]);
}
