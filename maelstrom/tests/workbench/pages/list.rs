//! Tests that the pages of `eddy serve` say how each test has ended.

use std::fs;

use serde_json::{Value as Json, json};

use super::{LONG_NAME, assert_readable, count_visible, links, open_file, texts};
use crate::comparing::can_simulate;
use crate::live::Browser;
use crate::processes::Eddy;
use crate::serve::{Server, serve_maelstrom_run};

#[test]
#[ignore = "needs a browser and ptrace"]
fn list_and_run_say_whether_a_test_is_solved() {
    if !can_simulate() {
        return;
    }
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let solved = format!("test 1 --bin NODE --seeds 1 --label {LONG_NAME}");
    eddy.run(&solved).expect(0, &[]);
    eddy.run("test -w echo --bin NODE --simulate --time-limit 1 --label solved-once")
        .expect(0, &[]);
    // Each of these runs is valid, but the node's debug line is a bug.
    eddy.run("test 1 --bin NODE --seeds 2 --label noisy -- garbage")
        .expect(1, &["2 of 2 runs failed"]);

    open_file(
        &mut browser,
        &fs::canonicalize(eddy.path("store/latest/index.html")).unwrap(),
    );
    assert_readable(&mut browser, "document.title.startsWith('1 not solved · ')");
    assert_eq!(texts(&mut browser, ".answer p b"), ["2 of 2 runs failed."]);
    assert!(
        !links(&mut browser)
            .iter()
            .any(|link| link.starts_with(".."))
    );

    let server = Server::start(&eddy, r#"exec "$0" serve --port 0"#);
    browser.leave_page(|browser| browser.navigate(&format!("http://{}/", server.address)));
    browser.wait_until_ready();
    assert_readable(&mut browser, &format!("{} >= 3", count_visible("tbody tr")));
    for (filter, label, outcome) in [
        ("solved", LONG_NAME, "solved"),
        ("echo  Not  solved", "noisy", "not solved"),
        ("solved-", "solved-once", "valid"),
    ] {
        browser.type_into("#filter", filter);
        let mut found = texts(
            &mut browser,
            "tr:not([hidden]) :is(td:nth-child(3) b, .verdict)",
        );
        found.sort();
        found.dedup();
        assert_eq!(found.len(), 2, "{filter}: {found:?}");
        assert!(
            [label, outcome]
                .iter()
                .all(|text| found.contains(&(*text).to_owned())),
            "{filter}: {found:?}"
        );
    }
    assert_eq!(texts(&mut browser, "#count"), ["1 run"]);

    // On the server, a run's page links to the list.
    browser.leave_page(|browser| {
        browser.evaluate("document.querySelector('tr:not([hidden]) a').click()");
    });
    browser.leave_page(|browser| browser.click("nav a", "all runs"));
    browser.leave_page(|browser| browser.click("a", "Who has solved what"));
    assert_readable(
        &mut browser,
        &format!("{} === 3", count_visible("tbody tr")),
    );
    assert_eq!(
        texts(&mut browser, ".verdict"),
        ["solved", "not solved", "valid"]
    );
}

#[test]
#[ignore = "needs a browser and ptrace"]
fn filter_tells_apart_the_tests_that_share_a_run() {
    if !can_simulate() {
        return;
    }
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    eddy.run("test 1 --bin NODE --seeds 1").expect(0, &[]);
    let path = eddy.path("store/latest/assessments.json");
    let mut assessments: Vec<Json> = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let mut other = assessments[0].clone();
    other["suite"]["name"] = json!("strict");
    other["suite"]["challenge"] = Json::Null;
    other["status"] = json!("not-solved");
    assessments.push(other);
    fs::write(&path, json!(assessments).to_string()).unwrap();

    let server = Server::start(&eddy, r#"exec "$0" serve --port 0"#);
    browser.leave_page(|browser| browser.navigate(&format!("http://{}/", server.address)));
    browser.wait_until_ready();
    assert_eq!(
        texts(&mut browser, "[data-status]"),
        ["1 solved", "strict not solved"]
    );
    for (filter, count) in [
        ("strict solved", "0 runs"),
        ("strict not solved", "1 run"),
        ("1 not solved", "0 runs"),
        ("solved", "1 run"),
    ] {
        browser.type_into("#filter", filter);
        assert_eq!(texts(&mut browser, "#count"), [count], "{filter}");
    }
}

#[test]
#[ignore = "needs a browser"]
fn run_that_maelstrom_stored_is_listed_and_explained() {
    let Some(mut browser) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    let server = serve_maelstrom_run(&eddy);
    browser.leave_page(|browser| browser.navigate(&format!("http://{}/", server.address)));
    browser.wait_until_ready();
    assert_eq!(
        texts(&mut browser, "#count, .verdict"),
        ["1 run", "invalid"]
    );
    browser.leave_page(|browser| {
        browser.evaluate("document.querySelector('#runs a').click()");
    });
    assert_readable(
        &mut browser,
        "document.body.innerText.includes('never got the value')",
    );
    assert_eq!(texts(&mut browser, ".verdict"), ["invalid"]);
}
