//! Tests the pages that are written to files: a ranking, a comparison and a run.

use std::fs;
use std::path::Path;

use super::{LONG_NAME, assert_readable, count_visible, links, open_file, texts};
use crate::comparing::{can_simulate, create_test_directory, run_eddy};
use crate::executable::{workspace_binary, write_executable};
use crate::live::Browser;
use crate::processes::Eddy;

#[test]
#[ignore = "needs a browser"]
fn ranking_with_all_steps_is_readable_and_has_no_flat_panel() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let dir = create_test_directory();
    run_eddy(&dir, "rank all -v", 0);
    open_file(&mut browser, &dir.path().join("store/rank/all.html"));
    // The last column has a result, which needs no scrolling.
    browser.resize(390, 844);
    let result_edges = "[...document.querySelectorAll('tr > :last-child')].map((cell) => cell.getBoundingClientRect().right)";
    assert_eq!(
        browser.evaluate(&format!("Math.max(...{result_edges}) < 390")),
        true
    );
    assert_readable(
        &mut browser,
        &format!("{} === 4", count_visible("svg.plot")),
    );
    let broadcast = texts(&mut browser, ".wide [aria-label*='3d'] .heading:not(.mid)");
    assert_eq!(
        broadcast,
        ["median stable latency (ms)", "maximum stable latency (ms)"]
    );
}

#[test]
#[ignore = "needs a browser and ptrace"]
fn ranking_of_equal_programs_with_long_names_is_readable_and_can_be_shared() {
    if !can_simulate() {
        return;
    }
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let dir = create_test_directory();
    let Some(program) = workspace_binary("broadcast") else {
        return;
    };
    let script = format!("#!/bin/sh\nexec '{}' --strategy simple", program.display());
    let mut arguments = "rank 3c -v --seeds 1 --html rank.html".to_owned();
    for name in [
        format!("{LONG_NAME}1"),
        format!("{LONG_NAME}2"),
        "c".to_owned(),
    ] {
        write_executable(&dir.path().join(&name), &script);
        arguments += &format!(" --bin ./{name}");
    }
    run_eddy(&dir, &arguments, 0);
    open_file(&mut browser, &dir.path().join("rank.html"));
    // Each panel has the three programs, and so has the legend.
    let panels = count_visible(".plot .heading.mid");
    let markers = count_visible(".plot .mark.own");
    assert_readable(
        &mut browser,
        &format!("{panels} > 0 && {markers} > 3 * {panels}"),
    );
    assert!(
        texts(&mut browser, "th")
            .iter()
            .any(|name| name.contains(LONG_NAME))
    );
    for link in links(&mut browser) {
        assert!(
            link.starts_with('#') || link.starts_with("https://"),
            "{link}"
        );
    }
}

#[test]
#[ignore = "needs a browser, Python and ptrace"]
fn comparison_is_readable_has_no_links_and_omits_equal_metrics() {
    if !can_simulate() {
        return;
    }
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let dir = create_test_directory();
    for label in ["a", "b"] {
        fs::hard_link(
            dir.path().join("maelstrom-broadcast"),
            dir.path().join(format!("{LONG_NAME}{label}")),
        )
        .unwrap();
        run_eddy(
            &dir,
            &format!("test 3b --seeds 3 --bin ./{LONG_NAME}{label} --label {LONG_NAME}{label}"),
            0,
        );
    }
    run_eddy(&dir, "compare --html compare.html", 0);
    open_file(&mut browser, &dir.path().join("compare.html"));
    assert_readable(
        &mut browser,
        &format!("{} > 0", count_visible(".strips .dot")),
    );
    assert_eq!(links(&mut browser), [""; 0]);
    let panels = texts(&mut browser, "figcaption");
    assert!(
        panels.contains(&"Messages per operation".to_owned()),
        "{panels:?}"
    );
    assert!(
        !panels.iter().any(|panel| panel.contains("reply")),
        "{panels:?}"
    );
}

#[test]
#[ignore = "needs a browser"]
fn pages_of_maelstroms_runs_are_readable_and_link_only_within_their_directory() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored/maelstrom");
    for run in [
        "broadcast-no-retry",
        "kafka-local-offsets",
        "lin-kv-stale-reads",
    ] {
        let mut command = eddy.command(&format!("analyze --report {run}"));
        assert_eq!(
            command
                .arg(stored.join(run))
                .output()
                .unwrap()
                .status
                .code(),
            Some(1)
        );
        for page in [
            "index.html",
            "anomalies.html",
            "messages.html",
            "timeline.html",
        ] {
            open_file(&mut browser, &eddy.path(run).join(page));
            let expectation = match page {
                "index.html" => format!(
                    "{} >= 4 && document.title.includes('invalid')",
                    count_visible("svg.plot")
                ),
                "anomalies.html" => format!("{} > 0", count_visible("section")),
                _ => {
                    browser.wait_until_ready();
                    "/^\\d.* (messages|operations)/.test(document.getElementById('count').textContent)".to_owned()
                }
            };
            assert_readable(&mut browser, &expectation);
            for link in links(&mut browser) {
                let file = link.split('#').next().unwrap();
                assert!(
                    !file.contains('/') && eddy.path(run).join(file).exists(),
                    "{page} links to {link}"
                );
            }
        }

        // An operation has the number by which the explanation cites it, and no other.
        open_file(&mut browser, &eddy.path(run).join("index.html"));
        let cited = texts(&mut browser, ".events a[href^=timeline]")
            .pop()
            .unwrap();
        browser.leave_page(|browser| {
            browser.evaluate(
                "[...document.querySelectorAll('.events a[href^=timeline]')].at(-1).click()",
            );
        });
        browser.wait_until_ready();
        let details = texts(&mut browser, "#box :is(h2, p)")
            .concat()
            .to_lowercase();
        assert!(
            details.starts_with(&format!("{cited}:")),
            "{cited}: {details}"
        );
        assert_eq!(details.matches("operation").count(), 1, "{details}");
    }
}
