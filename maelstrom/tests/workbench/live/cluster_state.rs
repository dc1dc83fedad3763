//! Tests in a browser that the live page shows the state of the cluster, whatever its tab has seen.

use serde_json::{Value as Json, json};

use super::cluster::http_request;
use super::page_state::expect_status;
use super::unique_values::write_node;
use super::{Browser, Cluster, misbehaving_node_path, write_executable};
use crate::processes::Eddy;

pub(super) fn give(cluster: &Cluster, command: Json) {
    let (status, response) = cluster.post("commands", &command);
    assert_eq!(status, 200, "{command}: {response}");
}

/// Loads the cluster's page, in place of the current one.
pub(super) fn load(page: &mut Browser, cluster: &Cluster) {
    page.leave_page(|page| {
        page.evaluate(&format!("location.assign('{}/')", cluster.base_url));
    });
}

/// Waits until the first element that matches `selector` contains `text`.
pub(super) fn expect_text(page: &mut Browser, selector: &str, text: &str) {
    page.wait_until(
        &format!("{selector} contains {text}"),
        &format!("document.querySelector({selector:?})?.innerText.includes({text:?})"),
    );
}

fn select_node(page: &mut Browser, node: &str) {
    let spot = format!("document.querySelector('[data-node={node}]')");
    page.wait_until("the node is drawn", &format!("!!{spot}"));
    page.evaluate(&format!(
        "{spot}.dispatchEvent(new KeyboardEvent('keydown', {{ key: 'Enter', bubbles: true }}))"
    ));
}

/// Checks at both screen sizes that the page does not scroll sideways, and that no two parts of its header overlap.
fn expect_fit(page: &mut Browser) {
    for (width, height) in [(390, 844), (1280, 800)] {
        page.resize(width, height);
        page.wait_until(
            &format!("the page fits into {width} px"),
            "{
                const { scrollWidth, clientWidth } = document.documentElement;
                const boxes = [...document.querySelectorAll('header > *, main')].map((part) => part.getBoundingClientRect());
                const overlap = (a, b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
                scrollWidth <= clientWidth && !boxes.some((a) => boxes.some((b) => overlap(a, b)));
            }",
        );
    }
}

#[test]
#[ignore = "needs a browser"]
fn late_page_shows_earlier_cuts_commands_and_operations() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 3 --rate 0");
    // No message ever uses this link, and the later faults outnumber those that the state lists.
    give(&cluster, json!({ "do": "cut", "groups": [["n0"], ["n1"]] }));
    for _ in 0..101 {
        give(&cluster, json!({ "do": "lose", "share": 0.1 }));
    }
    let echo = json!({ "type": "echo", "echo": "early" });
    assert_eq!(cluster.post("nodes/n2", &echo).0, 200);
    cluster.wait_until("the request is over", |state| state["figures"]["ok"] == 1);

    load(&mut page, &cluster);
    expect_text(&mut page, "#log", "early");
    expect_text(&mut page, "#replies", "echo_ok");
    page.choose("#what", "manual commands");
    page.type_into("#find", "cut");
    expect_text(&mut page, "#log", r#"[["n0"],["n1"]]"#);
    page.wait_until(
        "the cut and the loss are shown",
        "!!document.querySelector('.link.cut') && document.querySelector('#lose').ariaPressed === 'true'",
    );
    page.evaluate(
        "document.querySelector('.link.cut').dispatchEvent(new PointerEvent('pointerdown', { bubbles: true }))",
    );
    expect_text(&mut page, "#selected h2", "is cut");
    let buttons =
        "[...document.querySelectorAll('#selected button')].map((button) => button.textContent)";
    assert_eq!(page.evaluate(buttons), json!(["Heal"]));
    page.click("#selected button", "Heal");
    expect_text(&mut page, "#selected h2", "works");
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn finished_page_has_the_metrics_of_the_console_and_survives_a_reload() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 50");
    load(&mut page, &cluster);
    expect_text(&mut page, "#log", "Please echo");
    expect_text(&mut page, "header", "last 10 s");
    expect_fit(&mut page);
    page.evaluate("navigator.serviceWorker.ready.then(() => true)");
    give(&cluster, json!({ "do": "stop" }));
    let address = format!("{}/", cluster.base_url);
    let console = cluster.wait_for_exit();
    let metrics = console.lines().find(|line| line.contains("% ok"));
    let metrics = metrics.expect("the console has metrics");
    page.wait_until(
        "the browser has stored the page",
        &format!("caches.match({address:?}).then(Boolean)"),
    );

    for is_reloaded in [false, true] {
        if is_reloaded {
            page.leave_page(|page| drop(page.evaluate("location.reload()")));
        }
        expect_status(&mut page, "valid", false);
        expect_text(&mut page, "header", metrics);
        expect_text(&mut page, "#log", "Please echo");
        let header = page.evaluate("document.querySelector('header').innerText");
        assert!(!header.to_string().contains("last 10 s"), "{header}");
    }
    expect_fit(&mut page);
    assert_eq!(page.take_errors(), [""; 0]);
}

/// Writes a node that acts as `NODE exit`, unless the file `fail` exists when it starts. It then waits for a line in
/// that named pipe, and dies of a signal.
fn write_crashing_node(eddy: &Eddy) {
    let script = format!(
        "#!/bin/sh
        if [ -p fail ]; then read -r line < fail; echo 'failed in init' >&2; kill -SEGV $$; fi
        '{}' exit; echo '<b>last words</b>' >&2; exit 3",
        misbehaving_node_path().display()
    );
    write_executable(&eddy.path("crashing"), script);
}

fn fail_next_init(eddy: &Eddy) {
    let made = std::process::Command::new("mkfifo")
        .arg(eddy.path("fail"))
        .status();
    assert!(made.is_ok_and(|status| status.success()));
}

#[test]
#[ignore = "needs a browser"]
fn crashed_node_is_shown_with_its_last_words() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    write_crashing_node(&eddy);
    let cluster = Cluster::start(&eddy, "-w echo --bin ./crashing --node-count 1 --rate 0");
    let crash = || {
        give(&cluster, json!({ "do": "traffic", "rate": 200 }));
        cluster.wait_until("n0 crashes", |state| {
            state["nodes"]["n0"]["state"] != "running"
        });
        give(&cluster, json!({ "do": "traffic", "rate": 0 }));
    };
    crash();
    load(&mut page, &cluster);
    expect_status(&mut page, "n0 crashed", false);
    select_node(&mut page, "n0");
    expect_text(&mut page, "#selected", "exited with status 3");
    expect_text(&mut page, "#selected", "<b>last words</b>");
    page.wait_until(
        "the diagram shows the crash",
        "document.querySelector('[data-node=n0]').ariaLabel === 'n0, crashed'",
    );
    expect_fit(&mut page);

    // A kill after a crash is a kill, and the verdict still names the crash.
    page.click("#selected button", "Restart");
    page.click("#selected button", "Kill");
    expect_text(&mut page, "#selected h2", "n0 is killed");
    expect_status(&mut page, "n0 crashed", false);

    fail_next_init(&eddy);
    page.click("#selected button", "Restart");
    std::fs::write(eddy.path("fail"), "\n").unwrap();
    expect_text(&mut page, "#selected", "SIGSEGV");
    expect_text(&mut page, "#selected h2", "n0 has crashed");

    // A crash during the first `init` aborts the run.
    drop(cluster);
    let cluster = Cluster::start(
        &eddy,
        "-w echo --bin ./crashing --node-count 1 --init-timeout 600",
    );
    load(&mut page, &cluster);
    expect_text(&mut page, "#clocks", "Time is");
    std::fs::write(eddy.path("fail"), "\n").unwrap();
    expect_text(&mut page, "#verdict", "n0 crashed");
    expect_text(&mut page, "#why", "failed in init");
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn stored_run_calls_a_crash_a_crash() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    write_node(
        &eddy,
        r#"while read -r line; do
            case $line in *'"crash"'*) exit; esac
            echo "$line"
        done"#,
    );
    let cluster = Cluster::start(&eddy, "-w broadcast --bin ./node --node-count 1 --rate 0");
    let broadcast = json!({ "type": "broadcast", "message": 1 });
    assert_eq!(cluster.post("nodes/n0", &broadcast).0, 200);
    cluster.post("nodes/n0", &json!({ "type": "crash" }));
    cluster.wait_until("n0 crashes", |state| {
        state["nodes"]["n0"]["state"] == "crashed"
    });
    give(&cluster, json!({ "do": "restart", "node": "n0" }));
    assert_eq!(cluster.post("nodes/n0", &json!({ "type": "read" })).0, 200);
    give(&cluster, json!({ "do": "stop" }));
    let console = cluster.wait_for_exit();
    assert!(
        console.contains("it crashed") && !console.contains("killed"),
        "{console}"
    );

    let player = eddy.path("store/latest/messages.html");
    page.navigate(&format!("file://{}", player.display()));
    page.wait_until_ready();
    page.evaluate("document.querySelector('#steps [title$=\"n0 crashed.\"]').click()");
    page.wait_until(
        "the diagram shows the crash",
        "document.querySelector('[data-node=n0]').ariaLabel === 'n0, crashed'",
    );
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn reloaded_page_can_drop_a_waiting_message() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    write_node(
        &eddy,
        r#"while read -r line; do
            case $line in *'"broadcast"'*) echo '{"src":"n0","dest":"n1","body":{"type":"gossip"}}' >&3; esac
            echo "$line"
        done"#,
    );
    let cluster = Cluster::start(&eddy, "-w broadcast --bin ./node --node-count 2 --rate 0");
    give(&cluster, json!({ "do": "pace", "pace": 0 }));
    let broadcast = json!({ "type": "broadcast", "message": 1 });
    assert_eq!(cluster.post("nodes/n0", &broadcast).0, 200);
    for _ in 0..2 {
        load(&mut page, &cluster);
        page.wait_until(
            "the message waits",
            "document.querySelectorAll('.dot').length === 1",
        );
    }
    page.evaluate(
        "document.querySelector('.dot').dispatchEvent(new PointerEvent('pointerdown', { bubbles: true }))",
    );
    page.click("#selected button", "Drop");
    expect_text(&mut page, "#selected", "n0 → n1, lost");
    let (_, past) = http_request(&cluster.base_url, "GET", "past", "", "");
    assert!(past.contains(r#""messages":[]"#), "{past}");
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn buttons_do_not_offer_to_end_the_faults_of_a_nemesis() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let options = "-w echo --bin NODE --node-count 2 --rate 0 --nemesis partition,loss --nemesis-interval 0.2";
    let cluster = Cluster::start(&eddy, options);
    load(&mut page, &cluster);
    select_node(&mut page, "n0");
    expect_text(&mut page, "#selected", "The nemesis made this cut");
    let buttons = "[document.querySelector('#heal').disabled, document.querySelector('#lose').ariaPressed].join()";
    assert_eq!(page.evaluate(buttons), "true,false");
    page.click("#lose", "Lose 10 %");
    page.wait_until(
        "the loss can be healed",
        &format!("{buttons} === 'false,true'"),
    );
    page.click("#heal", "Heal");
    page.wait_until("the loss is healed", &format!("{buttons} === 'true,false'"));
    assert_eq!(page.take_errors(), [""; 0]);
}
