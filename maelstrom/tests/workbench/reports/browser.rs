//! Tests the report pages in a real browser, if one is on the `PATH` or set in `EDDY_BROWSER`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use super::links;
use super::rig::{Reports, gossip};
use crate::limited::{self, find, skipped};

/// The names of browsers that have a headless mode.
const BROWSERS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

/// The timeout for loading a page, which allows for a busy machine.
const LIMIT: Duration = Duration::from_secs(120);

/// A run stored by commit a77f602, in which `n0`, `n1` and `n2` form a line and partitions cause lost values.
const STORED: &str = "tests/stored/broadcast";

pub(crate) fn browser() -> Option<PathBuf> {
    let configured = std::env::var_os("EDDY_BROWSER").map(PathBuf::from);
    let found = configured.or_else(|| find(&BROWSERS));
    if found.is_none() {
        skipped("pages need chromium on the path, or its path in EDDY_BROWSER");
    }
    found
}

/// Returns the DOM of a page after its scripts have run. Panics if the page logs anything to the browser console.
fn open(browser: &Path, address: &str) -> String {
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
    let output = limited::run(command.arg(address), LIMIT);
    let console = output
        .stderr
        .lines()
        .filter(|line| line.contains(":CONSOLE"));
    assert_eq!(console.collect::<Vec<_>>().join("\n"), "", "{address}");
    output.stdout
}

fn address(directory: &Path, page: &str) -> String {
    format!("file://{}/{page}", directory.display())
}

#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn pages_show_the_text_of_nodes_without_errors() {
    let Some(browser) = browser() else { return };
    let run = gossip(20.0);
    let reports = Reports::of(&run);
    let (operation, _) = run.history().pairs().nth(3).unwrap();
    let index = operation.index;
    for (page, expected_text) in [
        ("index.html".to_owned(), "data-range=".to_owned()),
        (
            format!("messages.html#op={index}"),
            format!("Operation {index}"),
        ),
        (
            format!("timeline.html#i{index}"),
            format!("id=\"i{index}\""),
        ),
    ] {
        let document = open(&browser, &address(reports.directory(), &page));
        assert!(
            document.contains(&expected_text),
            "{page} does not show {expected_text}"
        );
    }
}

#[test]
#[ignore = "needs a browser; `make ci` runs it"]
fn run_of_an_earlier_version_opens_at_its_anomaly() {
    let Some(browser) = browser() else { return };
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_eddy"));
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join(STORED);
    let stored = std::fs::read_dir(stored).unwrap().next().unwrap().unwrap();
    command
        .arg("analyze")
        .arg(stored.path())
        .arg("--report")
        .arg(directory.path());
    let output = limited::run(&mut command, LIMIT);
    assert_eq!(output.status.code(), Some(1), "{}", output.stderr);

    let player = open(&browser, &address(directory.path(), "messages.html"));
    assert!(player.contains("data-ready=\"true\""), "{player}");
    for node in ["n0", "n1", "n2"] {
        assert!(
            player.contains(&format!("data-node=\"{node}\"")),
            "{node} is missing"
        );
    }
    // The diagram shows both sides of the contradiction next to their clients.
    for side in [": read shows ", ": read without "] {
        assert!(player.contains(side), "{side}");
    }
    for page in [
        "index.html",
        "timeline.html",
        "anomalies.html",
        "messages.html",
    ] {
        let document = open(&browser, &address(directory.path(), page));
        for link in links::of(&document) {
            let file = link.split('#').next().unwrap_or_default();
            let target_exists =
                matches!(file, "" | "data:," | "../../") || directory.path().join(file).exists();
            assert!(target_exists, "{page} links to {link}");
        }
    }
}
