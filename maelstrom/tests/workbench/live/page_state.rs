//! Tests in a browser that the live page keeps the user's input, and says whether it still hears from Eddy.

use rustix::process::Signal;
use serde_json::json;

use super::{Browser, Cluster, start_with_browser};
use crate::processes::Eddy;

/// Waits until the page has shown the events of another half second.
fn wait_for_events(page: &mut Browser) {
    let time = "parseFloat(document.getElementById('time').textContent)";
    let start = page.evaluate(time);
    page.wait_until("the run advances", &format!("{time} > {start} + 0.5"));
}

/// Waits until the verdict's badge has this text, and checks whether the page says that it has lost Eddy.
pub(super) fn expect_status(page: &mut Browser, badge: &str, is_lost: bool) {
    page.wait_until(
        badge,
        &format!(
            "document.querySelector('#verdict, #ended').textContent === {badge:?}
                && document.body.innerText.includes('lost its connection') === {is_lost}"
        ),
    );
}

/// Opens the page of a broadcast cluster, and the page's request form.
pub(super) fn open_broadcast(eddy: &Eddy, is_simulated: bool) -> Option<(Cluster, Browser)> {
    let mode = if is_simulated { " --simulate" } else { "" };
    let options = format!("--node-count 1 --rate 5 --seed 1{mode}");
    let (cluster, mut page) = start_with_browser(eddy, "broadcast", &options)?;
    page.navigate(&format!("{}/", cluster.base_url));
    if is_simulated {
        page.wait_until_ready();
        page.click("#asks summary", "Send a request");
        // Seeking stops the playback, which would otherwise extend the run at some point.
        seek(&mut page, 2);
    }
    Some((cluster, page))
}

/// Moves a simulated cluster's page to a time.
pub(super) fn seek(page: &mut Browser, seconds: u32) {
    page.evaluate(&format!("location.hash = 't={seconds}'"));
    page.wait_until(
        "the page shows that time",
        &format!("parseFloat(document.getElementById('now').textContent) === {seconds}"),
    );
}

/// Sends a request with the form, and waits until the top entry of the list of replies contains `expected`.
pub(super) fn send(page: &mut Browser, field: &str, text: &str, expected: &str) {
    page.type_into(&format!("#ask [name={field}]"), text);
    page.click("#ask button", "Send");
    page.wait_until(
        expected,
        &format!("document.querySelector('#replies li')?.textContent.includes({expected:?})"),
    );
}

/// Waits until the timeline and the list of replies both show this number of requests.
fn expect_requests(page: &mut Browser, count: usize) {
    page.wait_until(
        &format!("the page shows {count} requests"),
        &format!(
            "['.command', '#replies span'].every((shown) => document.querySelectorAll(shown).length === {count})"
        ),
    );
}

#[test]
#[ignore = "needs a browser"]
fn edited_fields_are_never_replaced() {
    for (workload, request, field) in [
        ("broadcast", "broadcast", "message"),
        ("kafka", "send", "msg"),
    ] {
        let eddy = Eddy::new();
        let options = "--node-count 2 --rate 50";
        let Some((cluster, mut page)) = start_with_browser(&eddy, workload, options) else {
            return;
        };
        let input = format!("#ask [name={field}]");
        page.navigate(&format!("{}/", cluster.base_url));
        wait_for_events(&mut page);
        page.choose("#ask [name=type]", request);
        page.type_into(&input, "4242");
        page.type_into("#traffic input", "-1");
        page.choose("#ask [name=node]", "n1");

        // Each of these could replace a value: new operations, another request type, and selecting a node.
        wait_for_events(&mut page);
        page.choose("#ask [name=type]", "any body");
        page.choose("#ask [name=type]", request);
        page.evaluate(
            "document.querySelector('[data-node=n0]').dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter', bubbles: true }))",
        );

        // The second click must not write the same value again.
        page.click("#ask button", "Send");
        page.click("#ask button", "Send");
        wait_for_events(&mut page);
        let sent = page.evaluate(
            "[...document.querySelectorAll('#replies span')].map((line) => line.textContent).join('\\n')",
        );
        let (node, body) = sent.as_str().unwrap().split_once(" ← ").unwrap();
        let body: serde_json::Value = serde_json::from_str(body).expect("one request was sent");
        assert_eq!((node, &body[field]), ("n1", &json!(4242)));
        assert_eq!(page.value(&input), "4242");
        assert_eq!(page.value("#traffic input"), "-1");
        assert_eq!(page.take_errors(), [""; 0]);
    }
}

#[test]
#[ignore = "needs a browser"]
fn page_withdraws_its_verdict_while_eddy_is_suspended_or_killed() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 5");
    page.navigate(&format!("{}/", cluster.base_url));
    for signal in [Signal::STOP, Signal::KILL] {
        cluster.signal(Signal::CONT);
        expect_status(&mut page, "nothing wrong so far", false);
        cluster.signal(signal);
        expect_status(&mut page, "connection lost", true);
        assert_eq!(
            page.evaluate("document.body.innerText.includes('nothing wrong')"),
            false
        );
    }
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn page_keeps_the_final_verdict_after_a_normal_end() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 5");
    page.navigate(&format!("{}/", cluster.base_url));
    expect_status(&mut page, "nothing wrong so far", false);
    page.click("#stop", "End the run");
    cluster.wait_for_exit();
    expect_status(&mut page, "valid", false);
    // Outlast `PATIENCE` in `events.js`, after which silence would count as a lost connection.
    page.evaluate("new Promise((resolve) => setTimeout(resolve, 5500))");
    expect_status(&mut page, "valid", false);
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn simulated_page_withdraws_its_verdict_and_requests_while_eddy_is_suspended_or_killed() {
    let eddy = Eddy::new();
    let Some((cluster, mut page)) = open_broadcast(&eddy, true) else {
        return;
    };
    for signal in [Signal::STOP, Signal::KILL] {
        cluster.signal(Signal::CONT);
        expect_status(&mut page, "valid", false);
        cluster.signal(signal);
        expect_status(&mut page, "connection lost", true);
        send(&mut page, "message", "4242", "did not run: connection lost");
        expect_requests(&mut page, 0);
    }
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn numbers_are_sent_as_typed_or_refused() {
    for is_simulated in [false, true] {
        let eddy = Eddy::new();
        let Some((_cluster, mut page)) = open_broadcast(&eddy, is_simulated) else {
            return;
        };
        let acknowledged = "broadcast_ok";
        send(&mut page, "message", "9007199254740993", acknowledged);
        for number in ["18446744073709551617", "0.10000000000000000001", "1e999"] {
            let refusal = format!("{number} cannot be sent exactly");
            send(&mut page, "message", number, &refusal);
        }
        page.choose("#ask [name=type]", "any body");
        let fraction = r#"{"type":"broadcast","message":4242.0}"#;
        send(&mut page, "body", fraction, fraction);
        if is_simulated {
            // At the same moment, the read would be concurrent with the broadcast.
            seek(&mut page, 3);
        }
        // The request does not contain the number, so this checks what the node has stored.
        send(&mut page, "body", r#"{"type":"read"}"#, "9007199254740993");
        assert_eq!(page.take_errors(), [""; 0]);
    }
}

#[test]
#[ignore = "needs a browser"]
fn undone_request_leaves_the_replies_and_frees_its_value() {
    let eddy = Eddy::new();
    let Some((_cluster, mut page)) = open_broadcast(&eddy, true) else {
        return;
    };
    send(&mut page, "message", "4242", "broadcast_ok");
    page.click("#undo", "Undo");
    expect_requests(&mut page, 0);
    page.click("#redo", "Redo");
    send(&mut page, "message", "4242", "needs a new value");
    expect_requests(&mut page, 1);
    page.click("#undo", "Undo");
    // Retyping the value must not be necessary.
    page.click("#ask button", "Send");
    page.wait_until(
        "the node replies",
        "document.querySelector('#replies li')?.textContent.includes('broadcast_ok')",
    );
    expect_requests(&mut page, 1);
    assert_eq!(page.take_errors(), [""; 0]);
}
