//! Tests `eddy live`, which runs a cluster that the user controls interactively. The tests control the cluster over
//! HTTP and from a browser. All helpers that wait for a condition have a timeout, so that no test can hang.
//!
//! In a command line, `NODE` stands for the path of a test node. An argument such as `exit` or `deny` makes that node
//! misbehave.

mod browser;
mod cluster;
mod cluster_state;
mod page_state;
mod simulated;
mod unique_values;

use serde_json::{Value as Json, json};

use super::processes::{Eddy, misbehaving_node_path};
use crate::executable::workspace_binary;
use crate::executable::write_executable;
pub(crate) use browser::Browser;
pub(crate) use cluster::Cluster;
use cluster::http_request;

#[test]
fn cluster_can_be_controlled_over_http() {
    let eddy = Eddy::new();
    // The clients start only after the restart below. A request to the killed node would take 5 s to time out.
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 3 --rate 0 --seed 5");
    let echo = json!({ "type": "echo", "echo": "by hand" });
    let (status, reply) = cluster.post("nodes/n1", &echo);
    assert_eq!(
        (status, &reply["echo"]),
        (200, &json!("by hand")),
        "{reply}"
    );

    let kill_command = json!({ "do": "kill", "node": "n1" });
    assert_eq!(cluster.post("commands", &kill_command).0, 200);
    let (status, error_body) = cluster.post("nodes/n1", &echo);
    assert_eq!(
        (status, &error_body["error"]),
        (409, &json!("n1 is not running"))
    );
    cluster.wait_until("n1 is killed", |state| {
        state["nodes"]["n1"]["state"] == "killed"
    });
    // A request that names no node goes to one of the running nodes.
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
    let traffic_command = json!({ "do": "traffic", "rate": 50 });
    assert_eq!(cluster.post("commands", &traffic_command).0, 200);

    for (path, body, expected_status, expected_text) in [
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
        let (status, error_body) = cluster.post(path, &body);
        assert_eq!(status, expected_status, "{path}: {error_body}");
        assert!(
            error_body["error"]
                .as_str()
                .unwrap()
                .contains(expected_text),
            "{error_body}"
        );
    }
    let (status, error_body) = http_request(&cluster.base_url, "POST", "nodes/n0", "{oops", "");
    assert!(
        status == 400 && error_body.contains("must be JSON"),
        "{error_body}"
    );
    for (method, path) in [("DELETE", "state"), ("PUT", "events"), ("GET", "commands")] {
        assert_eq!(
            http_request(&cluster.base_url, method, path, "", "").0,
            405,
            "{method} {path}"
        );
    }
    assert_eq!(
        http_request(&cluster.base_url, "HEAD", "events", "", ""),
        (200, String::new())
    );
    let cross_origin_header = "Origin: http://example.com\r\n";
    assert_eq!(
        http_request(&cluster.base_url, "GET", "state", "", cross_origin_header).0,
        403
    );
    assert!(
        http_request(&cluster.base_url, "GET", "nodes/n0/log", "", "")
            .1
            .contains("pid")
    );
    cluster.wait_until("there are metrics and a verdict", |state| {
        state["figures"]["ok"].as_u64() > Some(20) && state["verdict"]["verdict"] == "nothing wrong"
    });

    assert_eq!(cluster.post("commands", &json!({ "do": "stop" })).0, 200);
    let text = cluster.wait_for_exit();
    assert!(text.contains("Everything looks good!"), "{text}");
    let history = std::fs::read_to_string(eddy.path("store/latest/history.edn")).unwrap();
    assert!(
        history.contains("by hand"),
        "manual requests are part of the run"
    );

    // The run saved the commands that it received over HTTP. `eddy test` can replay them.
    let run = eddy.run(
        "test -w echo --bin NODE --node-count 3 --rate 0 --time-limit 600 --schedule store/latest/schedule.jsonl",
    );
    run.expect(0, &["looks good"]);
    let schedule = std::fs::read_to_string(eddy.path("store/latest/schedule.jsonl")).unwrap();
    let commands: Vec<&str> = schedule.lines().collect();
    assert_eq!(commands.len(), 10, "{schedule}");
    assert!(
        commands[1].contains(r#""do":"kill","node":"n1""#),
        "{schedule}"
    );
}

#[test]
fn idle_cluster_keeps_running_and_warns_about_an_unchecked_request() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 20");
    let near_zero_rate = json!({ "do": "traffic", "rate": 1e-9 });
    assert_eq!(cluster.post("commands", &near_zero_rate).0, 200);
    // The checkers ignore a request whose fields differ from the workload's requests. Here, `note` is an extra field.
    let echo = json!({ "type": "echo", "echo": 1, "note": 2 });
    for _ in 0..3 {
        assert_eq!(cluster.post("nodes/n0", &echo).0, 200);
    }
    assert_eq!(http_request(&cluster.base_url, "GET", "%ff", "", "").0, 404);
    cluster.interrupt();
    let text = cluster.wait_for_exit();
    assert!(text.contains("no checker counts the request"), "{text}");
}

#[test]
fn program_that_cannot_run_is_reported_without_an_address() {
    let eddy = Eddy::new();
    write_executable(&eddy.path("script"), "#!/missing/interpreter\n");
    for program in ["./missing", "./script"] {
        let mut command = eddy.command(&format!("live -w echo --bin {program}"));
        let output = command.output().expect("eddy can be run");
        let text = String::from_utf8_lossy_owned([output.stdout, output.stderr].concat());
        assert!(!output.status.success());
        assert!(
            text.contains("missing") && !text.contains("http://"),
            "{text}"
        );
    }
}

/// A browser opens at most six connections per server. If each tab kept a connection open, the ninth tab in this test
/// could not load.
#[test]
#[ignore = "needs a browser"]
fn page_works_with_eight_other_browser_tabs_open() {
    let eddy = Eddy::new();
    let Some(mut page) = Browser::open() else {
        return;
    };
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 2 --rate 5");
    let address = format!("{}/", cluster.base_url);
    for _ in 0..8 {
        page.open_tab(&address);
    }
    page.navigate(&address);
    page.wait_until(
        "the page receives events",
        "parseFloat(document.querySelector('#time').textContent) > 0",
    );
    page.click("#split", "Partition");
    cluster.wait_until("the cluster is partitioned", |state| {
        state["faults"][0]["name"] == "partition"
    });
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
fn cluster_survives_a_node_crash_and_stops_cleanly_on_interrupt() {
    let eddy = Eddy::new();
    // With `exit`, the node exits on its fifth request.
    let cluster = Cluster::start(&eddy, "-w echo --bin NODE --node-count 1 --rate 50 -- exit");
    cluster.wait_until("the node ended by itself", |state| {
        state["nodes"]["n0"]["state"] == "crashed"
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
    let text = cluster.wait_for_exit();
    assert!(text.contains("nodes that exited"), "{text}");
    let schedule = std::fs::read_to_string(eddy.path("store/latest/schedule.jsonl")).unwrap();
    assert!(
        schedule.trim_end().ends_with(r#""do":"stop"}"#),
        "{schedule}"
    );
    assert!(eddy.path("store/latest/index.html").is_file());
}

/// `--from` and `--at` replay a stored run up to the given second, and then hand control to the user.
#[test]
fn replay_of_a_stored_run_reports_replies_that_differ() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(
        &eddy,
        "-w echo --bin NODE --node-count 2 --rate 40 --seed 4",
    );
    let ok_count = |state: &Json| state["figures"]["ok"].as_u64().unwrap_or(0);
    let prefix = cluster.wait_until("there is enough to replay", |state| ok_count(state) > 40);
    let at = prefix["time"].as_f64().unwrap();
    cluster.wait_until("the history continues", |state| {
        ok_count(state) > ok_count(&prefix) + 10
    });
    assert_eq!(cluster.post("commands", &json!({ "do": "stop" })).0, 200);
    let text = cluster.wait_for_exit();
    assert!(text.contains("Everything looks good!"), "{text}");

    let resume = format!("--from store/latest --at {at}");
    let cluster = Cluster::start(&eddy, &resume);
    let reply = cluster
        .post("nodes/n1", &json!({ "type": "echo", "echo": "now" }))
        .1;
    assert_eq!(reply["echo"], "now");
    let state = cluster.wait_until("time advances", |state| {
        state["time"].as_f64() > Some(at + 0.25)
    });
    assert!(
        ok_count(&state) > 20,
        "replayed operations are counted: {state}"
    );
    assert!(
        state["notes"]
            .to_string()
            .contains("answers match the earlier run"),
        "{state}"
    );
    assert_eq!(cluster.post("commands", &json!({ "do": "stop" })).0, 200);
    let text = cluster.wait_for_exit();
    assert!(text.contains("Everything looks good!"), "{text}");
    assert!(text.contains("eddy live --from store/echo/2"), "{text}");

    // Replay with a different program. With `deny`, the node answers every request with an error.
    let other_program = eddy.path("other");
    let script = format!(
        "#!/bin/sh\nexec '{}' deny\n",
        misbehaving_node_path().display()
    );
    write_executable(&other_program, script);
    let cluster = Cluster::start(&eddy, &format!("{resume} --bin ./other"));
    cluster.wait_until("the new program answers differently", |state| {
        let notes = state["notes"].to_string();
        notes.contains("n1 answers differently this time") && notes.contains("echo_ok")
    });
}

/// Starts a browser, and a cluster that runs the named challenge's binary. Returns `None` if the browser or the binary
/// is missing.
fn start_with_browser(eddy: &Eddy, name: &str, options: &str) -> Option<(Cluster, Browser)> {
    let program = workspace_binary(name)?;
    let browser = Browser::open()?;
    // `Cluster::start` splits the options at spaces, and the program's path may contain spaces. The symlink provides a
    // path without spaces.
    std::os::unix::fs::symlink(program, eddy.path(name)).expect("a link can be made");
    let options = format!("-w {name} --bin ./{name} {options}");
    Some((Cluster::start(eddy, &options), browser))
}

/// Returns the current leader, if any. The leader's name is taken from the title of the cluster's status table.
fn current_leader(state: &Json) -> Option<String> {
    let title = state["table"]["title"].as_str()?;
    let (leader, _) = title.split_once(" leads in term")?;
    Some(leader.to_owned())
}

/// Uses the page as a student would: finds a vote request, watches an entry become committed, kills the leader, and
/// waits for a new leader.
#[test]
#[ignore = "needs a browser"]
fn browser_shows_raft_votes_commits_and_failover() {
    if workspace_binary("glomers-book").is_none() {
        return;
    }
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "raft");
    page.navigate(&format!("{}/", cluster.base_url));
    page.wait_until(
        "there is a run",
        "document.documentElement.dataset.ready === 'true'",
    );
    // This closure enters `filter` into the filter box of the message list, and clicks the first row. The list updates
    // with a short delay, so the closure waits until that row shows `label` before it clicks.
    let select_message = |page: &mut Browser, filter: &str, label: &str| {
        page.evaluate(&format!(
            "{{ const text = document.getElementById('text'); text.value = {filter:?}; text.dispatchEvent(new Event('input')); }}"
        ));
        page.wait_until(
            "the list shows the message",
            &format!("document.querySelector('.row')?.textContent.includes('{label}') === true"),
        );
        page.evaluate("document.querySelector('.row').click()");
    };
    select_message(&mut page, "\"request_vote\":", "vote?");
    page.wait_until(
        "the message asks for a vote",
        "[...document.querySelectorAll('.dot text')].some((text) => text.textContent === 'vote?')",
    );
    page.wait_until(
        "a node is a candidate",
        "document.querySelector('[data-says] .stands') !== null",
    );
    // A leader sends its first entry before the entry is committed. The page draws an uncommitted entry as a hollow
    // square, and a committed entry as a solid square.
    select_message(&mut page, "\"entries\":[{\"index\":1,", "append");
    page.wait_until(
        "the entry of the leader is hollow",
        "document.querySelector('.cluster .leads .squares .open[data-entry=\"1\"]') !== null",
    );
    // Jump to 2 s into the run.
    page.evaluate("location.hash = 't=2'");
    page.wait_until(
        "the entry is solid",
        "document.querySelector('.cluster .leads .squares .safe, .cluster .leads .squares [data-entry]')?.classList.contains('safe')",
    );
    let leader_expression = "(document.querySelector('.cluster .leads')?.dataset.node ?? '')";
    let evaluated = page.evaluate(leader_expression);
    let first_leader = evaluated.as_str().expect("a node leads");
    page.evaluate(&format!(
        "document.querySelector('[data-node={first_leader}]').dispatchEvent(new KeyboardEvent('keydown', {{ key: 'Enter', bubbles: true }}))"
    ));
    page.click("#details button", "Kill");
    page.wait_until(
        "the command appears above the time bar",
        &format!("document.querySelector('.command')?.textContent === 'kill {first_leader}'"),
    );
    page.wait_until(
        "the page says who may lead next",
        "document.querySelector('.rule')?.textContent.includes('may lead next') === true",
    );
    let key_press_script = |key: &str| {
        format!(
            "document.querySelector('.command').dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}', bubbles: true }}))"
        )
    };
    // The right arrow key moves the kill command to a later time, and the left arrow key moves it to an earlier time.
    page.evaluate(&key_press_script("ArrowRight"));
    page.wait_until(
        "the state before the command is unchanged",
        &format!("{leader_expression} === '{first_leader}'"),
    );
    page.evaluate(&key_press_script("ArrowLeft"));
    page.evaluate("location.hash = 't=5'");
    page.wait_until(
        "another node leads",
        &format!("{leader_expression} !== '' && {leader_expression} !== '{first_leader}'"),
    );
    // Clear the ready flag, so that the wait below cannot succeed before the page has reloaded.
    page.evaluate("document.documentElement.dataset.ready = 'stale'");
    page.navigate(&format!("{}/", cluster.base_url));
    page.wait_until(
        "a reload keeps the command",
        &format!(
            "document.documentElement?.dataset.ready === 'true' && document.querySelector('.command')?.textContent === 'kill {first_leader}'"
        ),
    );
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn killing_the_leader_from_the_browser_triggers_failover() {
    let eddy = Eddy::new();
    let Some((cluster, mut page)) =
        start_with_browser(&eddy, "leader-election", "--node-count 3 --rate 30")
    else {
        return;
    };
    page.navigate(&format!("{}/", cluster.base_url));
    let first_leader = current_leader(
        &cluster.wait_until("a node leads", |state| current_leader(state).is_some()),
    )
    .unwrap();
    page.wait_until(
        "the page names the leader",
        &format!(
            "document.querySelector('#table h2')?.textContent.startsWith('{first_leader} leads')"
        ),
    );
    page.evaluate(&format!(
        "document.querySelector('[data-node={first_leader}]').dispatchEvent(new KeyboardEvent('keydown', {{ key: 'Enter', bubbles: true }}))"
    ));
    page.click("#selected button", "Kill");
    page.wait_until(
        "the page shows the kill",
        &format!(
            "document.querySelector('#selected h2').textContent === '{first_leader} is killed'"
        ),
    );
    page.wait_until("the page names another leader", &format!(
        "/^n. leads/.test(document.querySelector('#table h2').textContent) && !document.querySelector('#table h2').textContent.startsWith('{first_leader}')"
    ));
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn browser_shows_overselling_during_a_partition() {
    let eddy = Eddy::new();
    let options = "--node-count 4 --rate 0 -- --strategy bully";
    let Some((cluster, mut page)) = start_with_browser(&eddy, "orders", options) else {
        return;
    };
    page.navigate(&format!("{}/", cluster.base_url));
    let restock = json!({ "type": "restock", "restock": "r1", "product": "p0", "quantity": 1 });
    cluster.retry_until_reply("n0", &restock, "restock_ok");
    page.click("#split", "Partition");
    cluster.wait_until("the cluster is partitioned", |state| {
        state["faults"][0]["name"] == "partition"
    });
    // Each side of the partition elects a leader, and each leader sees one item in stock.
    for (node, id) in [("n0", "a"), ("n3", "b")] {
        let order = json!({ "type": "order", "order": id, "lines": [["p0", 1]] });
        cluster.retry_until_reply(node, &order, "order_ok");
    }
    page.wait_until(
        "the page says what went wrong",
        "document.querySelector('#verdict').textContent.includes('oversold')",
    );
    page.wait_until(
        "the table shows negative stock",
        "document.querySelector('#table tr.wrong')?.textContent.includes('-1')",
    );
    assert_eq!(page.take_errors(), [""; 0]);
}
