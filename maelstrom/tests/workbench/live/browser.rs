//! Drives a browser by sending it Chrome DevTools Protocol commands over a pipe.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use super::cluster::{TIMEOUT, retry_until_ok};
use crate::reports::browser::find_browser;

const WINDOW_SIZE_FLAG: &str = "--window-size=1400,1000";

/// A browser with one page.
pub(crate) struct Browser {
    child: Child,
    to_browser: File,
    responses: Receiver<Json>,
    /// The ID of the DevTools session that is attached to the page. If the ID is empty, commands go to the browser as a
    /// whole instead of the page.
    session: String,
    next_id: u64,
    errors: Vec<String>,
    _profile: TempDir,
}

impl Browser {
    /// Starts a browser. If none is installed, reports the test as skipped and returns `None`.
    pub(crate) fn open() -> Option<Browser> {
        let program = find_browser()?;
        let profile = tempfile::tempdir().expect("a temporary directory can be made");
        let [to_browser, from_browser] = ["to", "from"].map(|name| {
            let path = profile.path().join(name);
            let mkfifo_status = Command::new("mkfifo").arg(&path).status();
            assert!(
                mkfifo_status.is_ok_and(|status| status.success()),
                "a named pipe can be made"
            );
            path
        });
        let child = spawn_browser(&program, &profile, &to_browser, &from_browser);
        let open = |path: &PathBuf| OpenOptions::new().read(true).write(true).open(path);
        let to_browser = open(&to_browser).expect("a pipe opens");
        let from_browser = open(&from_browser).expect("a pipe opens");
        let (sender, responses) = channel();
        thread::spawn(move || {
            let messages = BufReader::new(from_browser).split(0).map_while(Result::ok);
            for message in messages {
                let message =
                    serde_json::from_slice(&message).expect("the browser sends valid JSON");
                if sender.send(message).is_err() {
                    return;
                }
            }
        });
        let mut browser = Browser {
            child,
            to_browser,
            responses,
            session: String::new(),
            next_id: 1,
            errors: Vec::new(),
            _profile: profile,
        };
        let target = browser.call("Target.createTarget", json!({ "url": "about:blank" }));
        let attach_params = json!({ "targetId": target["targetId"], "flatten": true });
        let session = browser.call("Target.attachToTarget", attach_params);
        browser.session = session["sessionId"]
            .as_str()
            .expect("the response has a session ID")
            .to_owned();
        browser.call("Runtime.enable", json!({}));
        Some(browser)
    }

    /// Calls a DevTools method, and waits for its result.
    fn call(&mut self, method: &str, params: Json) -> Json {
        let id = self.next_id;
        self.next_id += 1;
        let mut message = json!({ "id": id, "method": method, "params": params });
        if !self.session.is_empty() {
            message["sessionId"] = self.session.as_str().into();
        }
        write!(self.to_browser, "{message}\0").expect("the pipe to the browser is writable");
        loop {
            let response = self
                .responses
                .recv_timeout(TIMEOUT)
                .unwrap_or_else(|_| panic!("no answer to {method}"));
            if response["method"] == "Runtime.exceptionThrown" {
                self.errors.push(response["params"].to_string());
            }
            if response["id"] == id {
                assert!(response["error"].is_null(), "{method}: {response}");
                return response["result"].clone();
            }
        }
    }

    pub(crate) fn navigate(&mut self, address: &str) {
        self.call("Page.navigate", json!({ "url": address }));
        self.wait_until(
            "the page has loaded",
            "document.readyState === 'complete' && location.href !== 'about:blank'",
        );
    }

    /// Opens an additional tab. The other methods keep acting on the original page.
    pub(super) fn open_tab(&mut self, address: &str) {
        let session = std::mem::take(&mut self.session);
        self.call("Target.createTarget", json!({ "url": address }));
        self.session = session;
    }

    /// Evaluates JavaScript in the page, and returns the result.
    pub(crate) fn evaluate(&mut self, script: &str) -> Json {
        let params = json!({ "expression": script, "returnByValue": true, "awaitPromise": true });
        let result = self.call("Runtime.evaluate", params);
        assert!(result["exceptionDetails"].is_null(), "{script}: {result}");
        result["result"]["value"].clone()
    }

    /// Evaluates a script repeatedly until it returns true. On a timeout, the failure message includes the text of the
    /// page's sidebar.
    pub(crate) fn wait_until(&mut self, description: &str, script: &str) {
        retry_until_ok(description, || match self.evaluate(script) {
            Json::Bool(true) => Ok(()),
            other => Err(format!(
                "{other}: {}",
                self.evaluate("document.querySelector('aside')?.innerText")
            )),
        });
    }

    /// Waits for an element with the given selector and text, and clicks it.
    pub(super) fn click(&mut self, selector: &str, text: &str) {
        let element = format!(
            "[...document.querySelectorAll({selector:?})].find((found) => found.textContent === {text:?})"
        );
        self.wait_until(&format!("there is {text:?}"), &format!("!!{element}"));
        self.evaluate(&format!("{element}.click()"));
    }

    /// Returns the JavaScript errors that the page has thrown since the last `take_errors`.
    pub(crate) fn take_errors(&mut self) -> Vec<String> {
        // Only `Browser::call` reads error events from the browser. Evaluating a trivial script forces one call, which
        // collects any pending errors.
        self.evaluate("0");
        std::mem::take(&mut self.errors)
    }
}

/// Starts the browser. It reads commands from file descriptor 3 (`to_browser`), and writes responses to file descriptor
/// 4 (`from_browser`).
fn spawn_browser(
    program: &PathBuf,
    profile: &TempDir,
    to_browser: &PathBuf,
    from_browser: &PathBuf,
) -> Child {
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", r#"exec "$@" 3<"$TO" 4>"$FROM""#, "browser"])
        .arg(program)
        .args([
            "--headless=new",
            "--remote-debugging-pipe",
            "--disable-gpu",
            "--disable-quic",
        ])
        .args([
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
        ])
        .args(["--disable-sync", WINDOW_SIZE_FLAG])
        .args(
            rustix::process::geteuid()
                .is_root()
                .then_some("--no-sandbox"),
        )
        .arg(format!(
            "--user-data-dir={}",
            profile.path().join("profile").display()
        ))
        .envs([("TO", to_browser), ("FROM", from_browser)])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.spawn().expect("a shell can be run")
}

impl Drop for Browser {
    fn drop(&mut self) {
        // The browser must exit before its profile is removed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
