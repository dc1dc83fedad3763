//! Tests that a simulated cluster has one run for all tabs, which the page can always show.

use serde_json::json;

use super::cluster_state::{expect_text, load};
use super::page_state::{expect_status, open_broadcast, seek, send};
use super::{Browser, Cluster, workspace_binary};
use crate::processes::Eddy;

#[test]
#[ignore = "needs a browser"]
fn tabs_share_the_commands_and_the_seed() {
    let (Some(mut first), Some(mut second)) = (Browser::open(), Browser::open()) else {
        return;
    };
    let own_program = "--simulate -w echo --bin NODE --node-count 2 --rate 1 --seed 1";
    let built_in = workspace_binary("glomers-book").map(|_| "echo");
    for options in [own_program].into_iter().chain(built_in) {
        let eddy = Eddy::new();
        let cluster = Cluster::start(&eddy, options);
        let open = |page: &mut Browser| {
            load(page, &cluster);
            page.wait_until_ready();
            seek(page, 1);
        };
        let expect_commands = |page: &mut Browser, count: usize| {
            page.wait_until(
                &format!("the page shows {count} commands"),
                &format!("document.querySelectorAll('.command').length === {count}"),
            );
        };
        open(&mut first);
        first.click("#seed", "Next seed");
        first.click("#lose", "Lose 10 %");
        first.wait_until(
            "Eddy has both changes",
            "fetch('question').then((response) => response.json())
                .then(({ question }) => question.seed === 2 && question.commands.includes('lose'))",
        );
        open(&mut second);
        expect_commands(&mut second, 1);
        second.click("#heal", "Heal");
        expect_commands(&mut first, 2);

        let (_, refusal) = cluster.post("run", &json!({ "revision": 0, "question": {} }));
        assert_eq!(
            refusal["answer"]["error"],
            "another tab has just changed the run"
        );
        let seed = "fetch('question').then((response) => response.json()).then(({ question }) => question.seed)";
        assert_eq!(first.evaluate(seed), 2);
        assert_eq!(
            [first.take_errors(), second.take_errors()].concat(),
            [""; 0]
        );
        cluster.interrupt();
        let console = cluster.wait_for_exit();
        assert!(
            options == "echo" || console.contains("2 commands"),
            "{console}"
        );
    }
}

#[test]
#[ignore = "needs a browser"]
fn simulated_crash_is_shown_with_its_report() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let options = "--simulate -w echo --bin NODE --node-count 1 --rate 5 --seed 1 -- exit";
    let cluster = Cluster::start(&eddy, options);
    load(&mut page, &cluster);
    page.wait_until_ready();
    expect_text(&mut page, "#details", "Node n0 exited");
    page.click("#ended", "invalid: n0 crashed");
    page.wait_until(
        "the diagram shows the crash",
        "document.querySelector('[data-node=n0]').ariaLabel === 'n0, crashed'",
    );
    expect_text(&mut page, "#details", "Node n0 exited");
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn accepted_request_is_left_out_once_the_load_reaches_its_value_first() {
    let eddy = Eddy::new();
    let Some((cluster, mut page)) = open_broadcast(&eddy, true) else {
        return;
    };
    send(&mut page, "message", "20", "broadcast_ok");
    // At the higher rate, the load passes 20 before the request.
    page.evaluate(
        r#"fetch('question').then((response) => response.json()).then(({ revision, question }) => {
            question.commands = `{"at":0,"do":"traffic","rate":100}\n{"at":1,"do":"traffic","rate":0}\n${question.commands}`;
            return fetch('run', { method: 'POST', body: JSON.stringify({ revision, question }) });
        }).then(() => true)"#,
    );
    expect_text(
        &mut page,
        "#replies",
        "left out, because the run already uses the value 20",
    );
    expect_status(&mut page, "valid", false);
    send(
        &mut page,
        "message",
        "0",
        "did not run: the run already uses the value 0",
    );
    send(&mut page, "message", "4242", "broadcast_ok");
    // An earlier request with another body may not take the value away.
    let refusal = page.evaluate(
        r#"fetch('question').then((response) => response.json()).then(({ revision, question }) => {
            question.commands += '\n{"at":0,"do":"request","node":"n0","body":{"type":"broadcast","message":4242,"extra":1}}';
            return fetch('run', { method: 'POST', body: JSON.stringify({ revision, question }) });
        }).then((response) => response.json())"#,
    );
    assert_eq!(
        refusal["answer"]["error"],
        "the run already uses the value 4242, and each request needs a new value"
    );
    cluster.interrupt();
    let console = cluster.wait_for_exit();
    assert!(
        console.contains("3 commands") && console.contains("looks good"),
        "{console}"
    );
}
