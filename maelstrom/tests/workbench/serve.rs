//! Tests `eddy serve`, the web server for browsing test results. Each test runs the server as a child process.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::json;

use super::limited::skipped;
use super::live::Browser;
use super::processes::{Eddy, wait_for};

/// A running `eddy serve`. Dropping it kills the process.
pub(crate) struct Server {
    child: Child,
    /// The host and port on which the server listens.
    pub address: String,
}

impl Server {
    /// Starts a server by running `script` in a shell. In the script, `$0` is the path of the `eddy` executable.
    pub(crate) fn start(eddy: &Eddy, script: &str) -> Server {
        std::fs::create_dir_all(eddy.path("store")).expect("a directory can be made");
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", script])
            .arg(env!("CARGO_BIN_EXE_eddy"))
            .current_dir(eddy.path(""))
            .stdout(Stdio::piped())
            .process_group(0);
        let mut child = command.spawn().expect("a shell can be run");
        let mut line = String::new();
        let output = child.stdout.take().expect("a pipe");
        let read_result = BufReader::new(output).read_line(&mut line);
        read_result.expect("eddy prints a line");
        let (_, url_rest) = line.split_once("http://").expect("an address");
        let (address, _) = url_rest.split_once('/').expect("an address");
        let address = address.to_owned();
        Server { child, address }
    }

    fn connect(&self) -> TcpStream {
        TcpStream::connect(&self.address).expect("the server listens")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Serves a run that Maelstrom stored, and that lost values, as `broadcast/1`.
pub(crate) fn serve_maelstrom_run(eddy: &Eddy) -> Server {
    let run = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/stored/maelstrom/broadcast-no-retry"
    );
    let script = format!(
        r#"mkdir store/broadcast && cp -R '{run}' store/broadcast/1 && exec "$0" serve --port 0"#
    );
    Server::start(eddy, &script)
}

#[test]
fn page_of_a_maelstrom_run_has_its_explanation() {
    let eddy = Eddy::new();
    let server = serve_maelstrom_run(&eddy);
    let mut connection = server.connect();
    let request = "GET /broadcast/1/ HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    connection.write_all(request.as_bytes()).unwrap();
    let mut page = String::new();
    connection.read_to_string(&mut page).unwrap();
    for part in ["never got the value", "A partition began"] {
        assert!(page.contains(part), "{page}");
    }
}

#[test]
fn server_recovers_from_file_descriptor_exhaustion() {
    let eddy = Eddy::new();
    let server = Server::start(&eddy, r#"ulimit -n 24; exec "$0" serve --port 0"#);
    // The server is limited to 24 open files, so 60 connections exhaust its file descriptors.
    let connections: Vec<TcpStream> = (0..60).map(|_| server.connect()).collect();
    // Wait until the server has closed each connection. An error means that it has reset the connection instead.
    for connection in &connections {
        let _ = connection.shutdown(Shutdown::Write);
    }
    for mut connection in connections {
        let _ = connection.read_to_end(&mut Vec::new());
    }
    // The server must respond normally again. That includes rejecting unsupported methods and foreign host names.
    for (method, host, status) in [
        ("GET", "localhost", "200 OK"),
        ("DELETE", "localhost", "405"),
        ("GET", "example.com", "403"),
    ] {
        let mut connection = server.connect();
        let request = format!("{method} / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
        connection.write_all(request.as_bytes()).expect("sent");
        let mut response = String::new();
        connection.read_to_string(&mut response).expect("an answer");
        assert!(
            response.starts_with(&format!("HTTP/1.1 {status}")),
            "{response}"
        );
    }
}

#[test]
#[ignore = "needs a browser"]
fn browser_can_filter_runs_and_list_messages() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let arguments =
        "test -w echo --bin NODE --node-count 1 --rate 20 --time-limit 1 --seed 4 --label Ann";
    // Store one run, labeled "Ann". The command must exit with status 0 and print "looks good".
    eddy.run(arguments).expect(0, &["looks good"]);
    let server = Server::start(&eddy, r#"exec "$0" serve --port 0"#);
    browser.navigate(&format!("http://{}/", server.address));
    browser.wait_until_ready();
    for (text, count) in [("ann valid", "1 run"), ("invalid", "0 runs")] {
        browser.evaluate(&format!(
            "{{ const filter = document.getElementById('filter'); filter.value = '{text}'; filter.dispatchEvent(new Event('input')); }}"
        ));
        browser.wait_until(
            text,
            &format!("document.getElementById('count').textContent === '{count}'"),
        );
    }
    let href = browser.evaluate("document.querySelector('#runs a').href");
    let run_url = href.as_str().expect("an address");
    browser.navigate(&format!("{run_url}messages.html"));
    browser.wait_until_ready();
    browser.wait_until(
        "the list of messages is tall enough to read",
        "document.getElementById('list')?.clientHeight > 100",
    );
    // The `/students` page treats each run's label as a student's name. "Annvalid" is the text of two adjacent cells:
    // the name and the verdict.
    browser.navigate(&format!("http://{}/students", server.address));
    browser.wait_until(
        "the table has a row for Ann",
        "document.querySelector('tbody tr')?.textContent.includes('Annvalid') === true",
    );
    assert_eq!(browser.take_errors(), [""; 0]);
}

/// Serves three copies of a stored run that lost values: `broadcast/1`, which is the oldest, `broadcast/2` and `other/3`.
/// The run's pages are in `report/`.
fn serve_three_runs(eddy: &Eddy) -> Server {
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored/broadcast");
    let script = format!(
        r#"mkdir store/broadcast store/other
        for run in broadcast/1 broadcast/2 other/3; do cp -R '{stored}'/* store/$run; done
        "$0" analyze store/broadcast/1 --report store/report >/dev/null
        exec "$0" serve --port 0"#
    );
    Server::start(eddy, &script)
}

#[test]
#[ignore = "needs a browser"]
fn list_is_as_the_user_left_it_after_back_from_a_comparison() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let server = serve_three_runs(&eddy);
    browser.navigate(&format!("http://{}/", server.address));
    browser.wait_until_ready();
    // Sort the oldest run to the top, select two runs, and filter out all others.
    browser.click("th button", "run");
    for run in ["broadcast/1", "broadcast/2"] {
        browser.evaluate(&format!(
            "document.querySelector('[value=\"{run}\"]').click()"
        ));
    }
    browser.type_into("#filter", "nowhere");
    let state = "({
        filter: document.getElementById('filter').value,
        count: document.getElementById('count').textContent,
        rows: [...document.querySelectorAll('tr:not([hidden]) input')].map((box) => [box.value, box.checked]),
        canCompare: !document.getElementById('compare').disabled,
    })";
    let expected = json!({
        "filter": "nowhere",
        "count": "0 runs, and 2 selected",
        "rows": [["broadcast/1", true], ["broadcast/2", true]],
        "canCompare": true,
    });
    assert_eq!(browser.evaluate(state), expected);

    browser.leave_page(|browser| browser.click("#compare", "Compare two selected runs"));
    assert_eq!(
        browser.evaluate("location.search"),
        "?a=broadcast%2F1&b=broadcast%2F2",
        "the older run is the baseline"
    );
    browser.go_back();
    assert_eq!(browser.evaluate(state), expected);
    assert_eq!(browser.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs a browser"]
fn player_opened_at_a_message_names_the_anomaly_and_keeps_its_filter_after_back() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let server = serve_three_runs(&eddy);
    let list_url = format!("http://{}/", server.address);
    browser.navigate(&format!("{list_url}report/messages.html#message=20"));
    browser.wait_until_ready();
    assert_eq!(browser.evaluate("location.hash"), "#message=20");
    assert_ne!(
        browser.evaluate("document.getElementById('wrong-text').textContent"),
        ""
    );

    browser.choose("#node", "n1");
    browser.type_into("#text", "read");
    browser.type_into("#key", "messages");
    let count = "document.getElementById('count').textContent";
    let filtered_count = browser.evaluate(count);
    browser.navigate(&list_url);
    browser.go_back();
    let values = ["#node", "#text", "#key"].map(|field| browser.value(field));
    assert_eq!(values, ["n1", "read", "messages"]);
    assert_eq!(browser.evaluate(count), filtered_count);
    assert_eq!(browser.take_errors(), [""; 0]);
}

#[test]
#[ignore = "needs permission to unshare"]
fn sigint_stops_the_server_when_it_runs_as_pid_1() {
    let unshare_probe = Command::new("unshare")
        .args(["--pid", "--fork", "true"])
        .output();
    if !unshare_probe.is_ok_and(|output| output.status.success()) {
        return skipped("running as PID 1 needs permission to unshare");
    }
    let eddy = Eddy::new();
    let mut server = Server::start(
        &eddy,
        r#"exec unshare --pid --fork --kill-child "$0" serve --port 0"#,
    );
    let group = Pid::from_child(&server.child);
    kill_process_group(group, Signal::INT).expect("a signal can be sent");
    let exit_status = || server.child.try_wait().expect("a child can be waited for");
    // By convention, exit code 130 (128 + 2) means that the process was stopped by SIGINT.
    assert_eq!(wait_for("eddy to exit", exit_status).code(), Some(130));
}
