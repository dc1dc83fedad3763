//! Tests the report pages in a real browser. The tests use the browser at `$EDDY_BROWSER`, or else look for one on the
//! `PATH`. They are skipped if there is no browser.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use super::links;
use super::rig::{Reports, simulate_hostile_gossip};
use crate::executable::isolated_eddy;
use crate::limited::{self, find_program, skipped};

/// The names of browsers that have a headless mode.
const BROWSERS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

/// The timeout for loading a page. It is long because the machine may be busy.
const TIMEOUT: Duration = Duration::from_mins(2);

/// A directory that holds one run from an older version of Eddy (commit a77f602). In that run, the nodes `n0`, `n1` and
/// `n2` are connected in a line, and values are lost because of partitions.
const STORED_RUN: &str = "tests/stored/broadcast";

pub(crate) fn find_browser() -> Option<PathBuf> {
    let configured_path = std::env::var_os("EDDY_BROWSER").map(PathBuf::from);
    let path = configured_path.or_else(|| find_program(&BROWSERS));
    if path.is_none() {
        skipped("pages need chromium on the path, or its path in EDDY_BROWSER");
    }
    path
}

/// Returns the DOM of a page after its scripts have run. Panics if the page logs anything to the browser console.
fn dump_dom(browser: &Path, url: &str) -> String {
    let profile = tempfile::tempdir().unwrap();
    let mut command = Command::new(browser);
    command
        .args([
            "--headless",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
        ])
        .args([
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
        ])
        .args([
            "--enable-logging=stderr",
            "--virtual-time-budget=4000",
            "--dump-dom",
        ])
        .arg(format!("--user-data-dir={}", profile.path().display()));
    if rustix::process::geteuid().is_root() {
        // Chromium's sandbox does not work for root.
        command.arg("--no-sandbox");
    }
    let output = limited::run_with_timeout(command.arg(url), TIMEOUT);
    let console = output
        .stderr
        .lines()
        .filter(|line| line.contains(":CONSOLE"));
    assert_eq!(console.collect::<Vec<_>>().join("\n"), "", "{url}");
    output.stdout
}

fn file_url(directory: &Path, page: &str) -> String {
    format!("file://{}/{page}", directory.display())
}

/// The nodes' messages contain *hostile* text: characters that break a page unless they are escaped.
#[test]
#[ignore = "needs a browser"]
fn pages_render_hostile_node_text_without_errors() {
    let Some(browser) = find_browser() else {
        return;
    };
    let run = simulate_hostile_gossip(20.0);
    let reports = Reports::from_run(&run);
    let (operation, completion) = run.history().pairs().nth(3).unwrap();
    let index = operation.index;
    for (page, expected_text) in [
        ("index.html".to_owned(), "data-range=".to_owned()),
        (
            format!("messages.html#op={index}"),
            format!("Operation {}", completion.unwrap().index),
        ),
        (
            format!("timeline.html#i{index}"),
            format!("id=\"i{index}\""),
        ),
    ] {
        let document = dump_dom(&browser, &file_url(reports.directory(), &page));
        assert!(
            document.contains(&expected_text),
            "{page} does not show {expected_text}"
        );
    }
}

/// The player is the page `messages.html`, which animates the messages of a run.
#[test]
#[ignore = "needs a browser"]
fn player_shows_the_anomaly_in_a_run_from_an_older_version() {
    let Some(browser) = find_browser() else {
        return;
    };
    let directory = tempfile::tempdir().unwrap();
    let mut command = isolated_eddy();
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join(STORED_RUN);
    let stored = std::fs::read_dir(stored).unwrap().next().unwrap().unwrap();
    command
        .arg("analyze")
        .arg(stored.path())
        .arg("--report")
        .arg(directory.path());
    let output = limited::run_with_timeout(&mut command, TIMEOUT);
    // Exit code 1 means that the run is invalid.
    assert_eq!(output.status.code(), Some(1), "{}", output.stderr);

    let player = dump_dom(&browser, &file_url(directory.path(), "messages.html"));
    assert!(player.contains("data-ready=\"true\""), "{player}");
    for node in ["n0", "n1", "n2"] {
        assert!(
            player.contains(&format!("data-node=\"{node}\"")),
            "{node} is missing"
        );
    }
    // The anomaly consists of one read that shows a value and another read that lacks it. The player labels each read
    // next to its client.
    for label in [": read shows ", ": read without "] {
        assert!(player.contains(label), "{label}");
    }
    for page in [
        "index.html",
        "timeline.html",
        "anomalies.html",
        "messages.html",
    ] {
        let document = dump_dom(&browser, &file_url(directory.path(), page));
        for link in links::extract_urls(&document) {
            let file = link.split('#').next().unwrap_or_default();
            // Two link targets are not files: the current page (an empty path), and an empty data URL.
            let target_exists =
                matches!(file, "" | "data:,") || directory.path().join(file).exists();
            assert!(target_exists, "{page} links to {link}");
        }
    }
}
