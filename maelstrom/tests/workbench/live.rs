//! Tests a live cluster over HTTP and in a browser. Every wait has a timeout.

mod browser;
mod cluster;

use std::path::PathBuf;

use serde_json::{Value as Json, json};

use super::processes::{Eddy, node};
pub use browser::Browser;
pub use cluster::Cluster;
use cluster::http_request;

#[test]
fn cluster_is_queried_disrupted_and_stopped_over_http() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(
        &eddy,
        "-w echo --bin NODE --node-count 3 --rate 20 --seed 5",
    );
    let echo = json!({ "type": "echo", "echo": "by hand" });
    let (status, reply) = cluster.post("nodes/n1", &echo);
    assert_eq!(
        (status, &reply["echo"]),
        (200, &json!("by hand")),
        "{reply}"
    );

    let kill_command = json!({ "do": "kill", "node": "n1" });
    assert_eq!(cluster.post("commands", &kill_command).0, 200);
    let (status, problem) = cluster.post("nodes/n1", &echo);
    assert_eq!(
        (status, &problem["error"]),
        (409, &json!("n1 is not running"))
    );
    cluster.until("n1 is killed", |state| {
        state["nodes"]["n1"]["state"] == "killed"
    });
    for _ in 0..4 {
        assert_eq!(cluster.post("nodes", &echo).0, 200, "n1 is skipped");
    }
    assert_eq!(
        cluster
            .post("commands", &json!({ "do": "restart", "node": "n1" }))
            .0,
        200
    );
    assert_eq!(cluster.post("nodes/n1", &echo).0, 200);

    for (path, body, expected, text) in [
        ("commands", json!({ "do": "explode" }), 400, "explode"),
        (
            "commands",
            json!({ "do": "kill", "node": "n9" }),
            400,
            "there are n0, n1, n2",
        ),
        ("nodes/n9", echo.clone(), 400, "there are n0, n1, n2"),
        ("nodes/n0", json!(7), 400, "an object with a type"),
        ("nowhere", json!({}), 404, "no such address"),
    ] {
        let (status, problem) = cluster.post(path, &body);
        assert_eq!(status, expected, "{path}: {problem}");
        assert!(
            problem["error"].as_str().unwrap().contains(text),
            "{problem}"
        );
    }
    let (status, problem) = http_request(&cluster.base, "POST", "nodes/n0", "{oops", "");
    assert!(
        status == 400 && problem.contains("must be JSON"),
        "{problem}"
    );
    for (method, path) in [("DELETE", "state"), ("PUT", "events"), ("GET", "commands")] {
        assert_eq!(
            http_request(&cluster.base, method, path, "", "").0,
            405,
            "{method} {path}"
        );
    }
    assert_eq!(
        http_request(&cluster.base, "HEAD", "events", "", ""),
        (200, String::new())
    );
    let foreign = "Origin: http://example.com\r\n";
    assert_eq!(
        http_request(&cluster.base, "GET", "state", "", foreign).0,
        403
    );
    assert!(
        http_request(&cluster.base, "GET", "nodes/n0/log", "", "")
            .1
            .contains("pid")
    );
    cluster.until("there are metrics and a verdict", |state| {
        state["figures"]["ok"].as_u64() > Some(20) && state["verdict"]["verdict"] == "nothing wrong"
    });

    assert_eq!(cluster.post("commands", &json!({ "do": "stop" })).0, 200);
    let text = cluster.end();
    assert!(text.contains("Everything looks good!"), "{text}");
    let history = std::fs::read_to_string(eddy.path("store/latest/history.edn")).unwrap();
    assert!(
        history.contains("by hand"),
        "requests by hand are part of the run"
    );

    // The manual commands can now be replayed as a test.
    let run = eddy.run(
        "test -w echo --bin NODE --node-count 3 --rate 20 --schedule store/latest/schedule.jsonl",
    );
    run.expect(0, &["looks good"]);
    let schedule = std::fs::read_to_string(eddy.path("store/latest/schedule.jsonl")).unwrap();
    let commands: Vec<&str> = schedule.lines().collect();
    assert_eq!(commands.len(), 9, "{schedule}");
    assert!(
        commands[1].contains(r#""do":"kill","node":"n1""#),
        "{schedule}"
    );
}

#[test]
fn idle_cluster_keeps_running_and_reports_unchecked_requests() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 20");
    let trickle = json!({ "do": "traffic", "rate": 1e-9 });
    assert_eq!(cluster.post("commands", &trickle).0, 200);
    let echo = json!({ "type": "echo", "echo": 1, "note": 2 });
    for _ in 0..3 {
        assert_eq!(cluster.post("nodes/n0", &echo).0, 200);
    }
    assert_eq!(http_request(&cluster.base, "GET", "%ff", "", "").0, 404);
    cluster.interrupt();
    let text = cluster.end();
    assert!(text.contains("the checkers do not count it"), "{text}");
}

/// Browsers open at most six connections per server, so the tabs must not exhaust them.
#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn ninth_tab_of_a_browser_shows_the_cluster_and_its_buttons_work() {
    let eddy = Eddy::new();
    let Some(mut page) = Browser::open() else {
        return;
    };
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 2 --rate 5");
    let address = format!("{}/", cluster.base);
    (0..8).for_each(|_| page.open_tab(&address));
    page.go(&address);
    page.until(
        "the page receives events",
        "parseFloat(document.querySelector('#time').textContent) > 0",
    );
    page.click("#split", "Partition");
    cluster.until("the cluster is cut", |state| {
        state["faults"][0]["name"] == "partition"
    });
    assert_eq!(page.errors(), [""; 0]);
}

#[test]
fn cluster_survives_a_node_crash_and_stops_cleanly_on_interrupt() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 50 -- exit");
    cluster.until("the node ended by itself", |state| {
        state["nodes"]["n0"]["state"] == "killed"
    });
    assert_eq!(
        cluster
            .post("commands", &json!({ "do": "traffic", "rate": 0 }))
            .0,
        200
    );
    assert_eq!(
        cluster
            .post("commands", &json!({ "do": "restart", "node": "n0" }))
            .0,
        200
    );
    let echo = json!({ "type": "echo", "echo": 1 });
    assert_eq!(cluster.post("nodes/n0", &echo).1["echo"], 1);
    cluster.interrupt();
    let text = cluster.end();
    assert!(text.contains("nodes that exited"), "{text}");
    let schedule = std::fs::read_to_string(eddy.path("store/latest/schedule.jsonl")).unwrap();
    assert!(
        schedule.trim_end().ends_with(r#""do":"stop"}"#),
        "{schedule}"
    );
    assert!(eddy.path("store/latest/index.html").is_file());
}

#[test]
fn resumed_cluster_replays_the_run_and_reports_differences() {
    let eddy = Eddy::new();
    let run = "test -w echo --bin NODE --node-count 2 --rate 20 --time-limit 3 --seed 4";
    eddy.run(run).expect(0, &["looks good"]);
    let cluster = Cluster::start(&eddy, "--from store/latest --at 2");
    let answer = cluster
        .post("nodes/n1", &json!({ "type": "echo", "echo": "now" }))
        .1;
    assert_eq!(answer["echo"], "now");
    let state = cluster.until("time advances", |state| state["time"].as_f64() > Some(2.5));
    assert!(
        state["figures"]["ok"].as_u64() > Some(20),
        "replayed operations are counted: {state}"
    );
    assert!(
        state["notes"]
            .to_string()
            .contains("answers match the earlier run"),
        "{state}"
    );
    assert_eq!(cluster.post("commands", &json!({ "do": "stop" })).0, 200);
    let text = cluster.end();
    assert!(text.contains("Everything looks good!"), "{text}");
    assert!(text.contains("eddy live --from store/echo/2"), "{text}");

    let other = eddy.path("other");
    let script = format!("#!/bin/sh\nexec {} deny\n", node().display());
    std::fs::write(&other, script).expect("a file can be written");
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(&other, executable).expect("a mode can be set");
    let cluster = Cluster::start(&eddy, "--from store/latest --at 2 --bin ./other");
    cluster.until("the new program answers differently", |state| {
        let notes = state["notes"].to_string();
        notes.contains("n1 answers differently this time") && notes.contains("echo_ok")
    });
}

/// Returns the path of a challenge's binary, which Cargo builds with the whole workspace.
fn challenge(name: &str) -> Option<PathBuf> {
    let found = PathBuf::from(env!("CARGO_BIN_EXE_eddy")).with_file_name(name);
    if !found.is_file() {
        eddy_bench::skip::skipped(&format!("{name} is not built (cargo build -p {name})"));
    }
    Some(found).filter(|found| found.is_file())
}

/// Starts a cluster of a challenge and a browser. Returns `None` if the browser or the binary is missing.
fn start_with_browser(eddy: &Eddy, name: &str, options: &str) -> Option<(Cluster, Browser)> {
    let program = challenge(name)?;
    let browser = Browser::open()?;
    let options = format!("-w {name} --bin {} {options}", program.display());
    Some((Cluster::start(eddy, &options), browser))
}

/// Returns the current leader, if there is one.
fn leader(state: &Json) -> Option<String> {
    let title = state["table"]["title"].as_str()?;
    let (leader, _) = title.split_once(" leads in term")?;
    Some(leader.to_owned())
}

/// Follows a student's steps: find a vote request, watch an entry become committed, then kill the leader and see who
/// succeeds it.
#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn browser_shows_votes_committed_entries_and_the_next_leader_of_simulated_raft() {
    if challenge("glomers-book").is_none() {
        return;
    }
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "raft");
    page.go(&format!("{}/", cluster.base));
    page.until(
        "there is a run",
        "document.documentElement.dataset.ready === 'true'",
    );
    // The list updates shortly after the filter text changes. Until then, its first row is a different message.
    let find = |page: &mut Browser, text: &str, word: &str| {
        page.run(&format!(
            "{{ const text = document.getElementById('text'); text.value = {text:?}; text.dispatchEvent(new Event('input')); }}"
        ));
        page.until(
            "the list shows it",
            &format!("document.querySelector('.row')?.textContent.includes('{word}') === true"),
        );
        page.run("document.querySelector('.row').click()");
    };
    find(&mut page, "\"request_vote\":", "vote?");
    page.until(
        "the message asks for a vote",
        "[...document.querySelectorAll('.dot text')].some((text) => text.textContent === 'vote?')",
    );
    page.until(
        "a node is a candidate",
        "document.querySelector('[data-says] .stands') !== null",
    );
    // A leader sends its first entry before the entry is committed.
    find(&mut page, "\"entries\":[{\"index\":1,", "append");
    page.until(
        "the entry of the leader is hollow",
        "document.querySelector('.cluster .leads .squares .open[data-entry=\"1\"]') !== null",
    );
    page.run("location.hash = 't=2'");
    page.until(
        "the entry is solid",
        "document.querySelector('.cluster .leads .squares .safe, .cluster .leads .squares [data-entry]')?.classList.contains('safe')",
    );
    let leader_expression = "(document.querySelector('.cluster .leads')?.dataset.node ?? '')";
    let first = page.run(leader_expression);
    let first = first.as_str().expect("a node leads");
    page.run(&format!(
        "document.querySelector('[data-node={first}]').dispatchEvent(new KeyboardEvent('keydown', {{ key: 'Enter', bubbles: true }}))"
    ));
    page.click("#details button", "Kill");
    page.until(
        "the command appears above the time bar",
        &format!("document.querySelector('.command')?.textContent === 'kill {first}'"),
    );
    page.until(
        "the page says who may lead next",
        "document.querySelector('.rule')?.textContent.includes('may lead next') === true",
    );
    let press = |key: &str| {
        format!(
            "document.querySelector('.command').dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}', bubbles: true }}))"
        )
    };
    page.run(&press("ArrowRight"));
    page.until(
        "the state before the command is unchanged",
        &format!("{leader_expression} === '{first}'"),
    );
    page.run(&press("ArrowLeft"));
    page.run("location.hash = 't=5'");
    page.until(
        "another node leads",
        &format!("{leader_expression} !== '' && {leader_expression} !== '{first}'"),
    );
    page.run("document.documentElement.dataset.ready = 'stale'");
    page.go(&format!("{}/", cluster.base));
    page.until(
        "a reload keeps the command",
        &format!(
            "document.documentElement?.dataset.ready === 'true' && document.querySelector('.command')?.textContent === 'kill {first}'"
        ),
    );
    assert_eq!(page.errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn leader_that_is_killed_in_the_browser_has_a_successor() {
    let eddy = Eddy::new();
    let Some((cluster, mut page)) =
        start_with_browser(&eddy, "leader-election", "--node-count 3 --rate 30")
    else {
        return;
    };
    page.go(&format!("{}/", cluster.base));
    let first = leader(&cluster.until("a node leads", |state| leader(state).is_some())).unwrap();
    page.until(
        "the page names the leader",
        &format!("document.querySelector('#table h2')?.textContent.startsWith('{first} leads')"),
    );
    page.run(&format!(
        "document.querySelector('[data-node={first}]').dispatchEvent(new KeyboardEvent('keydown', {{ key: 'Enter', bubbles: true }}))"
    ));
    page.click("#selected button", "Kill");
    page.until(
        "the page shows the kill",
        &format!("document.querySelector('#selected h2').textContent === '{first} is killed'"),
    );
    page.until("the page names another leader", &format!(
        "/^n. leads/.test(document.querySelector('#table h2').textContent) && !document.querySelector('#table h2').textContent.startsWith('{first}')"
    ));
    assert_eq!(page.errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn last_item_is_sold_twice_across_a_partition_and_the_browser_shows_oversold() {
    let eddy = Eddy::new();
    let options = "--node-count 4 --rate 0 -- --strategy bully";
    let Some((cluster, mut page)) = start_with_browser(&eddy, "orders", options) else {
        return;
    };
    page.go(&format!("{}/", cluster.base));
    let restock = json!({ "type": "restock", "restock": "r1", "product": "p0", "quantity": 1 });
    cluster.until_answered("n0", &restock, "restock_ok");
    page.click("#split", "Partition");
    cluster.until("the cluster is cut", |state| {
        state["faults"][0]["name"] == "partition"
    });
    // Each side of the partition elects a leader, and each leader sees one item in stock.
    for (node, id) in [("n0", "a"), ("n3", "b")] {
        let order = json!({ "type": "order", "order": id, "lines": [["p0", 1]] });
        cluster.until_answered(node, &order, "order_ok");
    }
    page.until(
        "the page says what went wrong",
        "document.querySelector('#verdict').textContent.includes('oversold')",
    );
    page.until(
        "the table shows negative stock",
        "document.querySelector('#table tr.wrong')?.textContent.includes('-1')",
    );
    assert_eq!(page.errors(), [""; 0]);
}
