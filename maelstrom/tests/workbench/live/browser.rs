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
    /// The number of pages that have finished loading.
    load_count: u64,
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
            load_count: 0,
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
        browser.call("Page.enable", json!({}));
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
            let response = self.receive(method);
            if response["id"] == id {
                assert!(response["error"].is_null(), "{method}: {response}");
                return response["result"].clone();
            }
        }
    }

    /// Waits for the browser's next message, and records it if it is an error or a page load.
    fn receive(&mut self, awaited: &str) -> Json {
        let message = self
            .responses
            .recv_timeout(TIMEOUT)
            .unwrap_or_else(|_| panic!("no answer to {awaited}"));
        match message["method"].as_str() {
            Some("Runtime.exceptionThrown") => self.errors.push(message["params"].to_string()),
            Some("Page.loadEventFired") => self.load_count += 1,
            _ => {}
        }
        message
    }

    /// Runs an action that leaves the page, and waits until the next page has loaded. Polling with a script would not
    /// be reliable, because the browser aborts a script whose page goes away.
    pub(crate) fn leave_page(&mut self, action: impl FnOnce(&mut Browser)) {
        let load_count = self.load_count;
        action(self);
        while self.load_count == load_count {
            self.receive("leaving the page");
        }
    }

    pub(crate) fn navigate(&mut self, address: &str) {
        self.call("Page.navigate", json!({ "url": address }));
        self.wait_until(
            "the page has loaded",
            "document.readyState === 'complete' && location.href !== 'about:blank'",
        );
    }

    /// Sets the size of the screen, in CSS pixels.
    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let params =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", params);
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
    pub(crate) fn click(&mut self, selector: &str, text: &str) {
        let element = format!(
            "[...document.querySelectorAll({selector:?})].find((found) => found.textContent === {text:?})"
        );
        self.wait_until(&format!("there is {text:?}"), &format!("!!{element}"));
        self.evaluate(&format!("{element}.click()"));
    }

    /// Replaces the text of an input as a user would, and moves the focus away.
    pub(crate) fn type_into(&mut self, selector: &str, text: &str) {
        let input = format!("document.querySelector({selector:?})");
        self.wait_until(&format!("there is {selector}"), &format!("!!{input}"));
        self.evaluate(&format!("{input}.focus(); {input}.select()"));
        self.call("Input.insertText", json!({ "text": text }));
        self.evaluate(&format!("{input}.blur()"));
    }

    /// Chooses the option of a menu that has the given text.
    pub(crate) fn choose(&mut self, selector: &str, text: &str) {
        self.evaluate(&format!(
            "{{
                const menu = document.querySelector({selector:?});
                [...menu.options].find((option) => option.text === {text:?}).selected = true;
                for (const name of ['input', 'change']) menu.dispatchEvent(new Event(name));
            }}"
        ));
    }

    /// Returns the value of an input or a menu.
    pub(crate) fn value(&mut self, selector: &str) -> Json {
        self.evaluate(&format!("document.querySelector({selector:?}).value"))
    }

    /// Goes back to the previous page, and waits until its script is ready.
    pub(crate) fn go_back(&mut self) {
        let history = self.call("Page.getNavigationHistory", json!({}));
        let current = history["currentIndex"].as_u64().expect("an index");
        let entry = &history["entries"][current as usize - 1];
        self.leave_page(|browser| {
            let params = json!({ "entryId": entry["id"] });
            browser.call("Page.navigateToHistoryEntry", params);
        });
        self.wait_until_ready();
    }

    /// Waits until the page has loaded, and its script has reported that it is ready.
    pub(crate) fn wait_until_ready(&mut self) {
        self.wait_until(
            "the page is ready",
            "document.readyState === 'complete' && document.documentElement.dataset.ready === 'true'",
        );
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
        // Without this cache, Back loads a page again, as it does for users once the cache has dropped the page.
        .arg("--disable-features=BackForwardCache")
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
