//! Tests in a real browser that Eddy's pages can be read on a phone and on a laptop, shared and searched.

mod list;
mod results;

use std::path::Path;

use serde_json::json;

use crate::live::Browser;

/// The sizes of a phone's and a laptop's screen.
const SCREENS: [(u32, u32); 2] = [(390, 844), (1280, 800)];

/// A name that is wider than a phone, and has no place to break.
const LONG_NAME: &str = "MyWonderfulBroadcastWithAcknowledgedBatches_and_a_hub_WWWWWW_version_two_final_日本語_really_final";

fn open_file(browser: &mut Browser, path: &Path) {
    browser.leave_page(|browser| browser.navigate(&format!("file://{}", path.display())));
}

/// Asserts at both widths that every name stays beside its metrics, that every chart fits, and that nothing in a chart
/// covers anything else. `script` must be true at both widths too.
#[track_caller]
fn assert_readable(browser: &mut Browser, script: &str) {
    let title = browser.evaluate("document.title");
    for (width, height) in SCREENS {
        browser.resize(width, height);
        let faults = browser.evaluate(include_str!("../../../src/report/assets/tests/readable.js"));
        assert_eq!(faults, json!([]), "{title} at {width} px");
        assert_eq!(
            browser.evaluate(script),
            true,
            "{title} at {width} px: {script}"
        );
    }
    assert_eq!(browser.take_errors(), [""; 0]);
}

/// Returns a script that evaluates to the number of visible elements that match `selector`.
fn count_visible(selector: &str) -> String {
    format!(
        "[...document.querySelectorAll({selector:?})].filter((found) => found.checkVisibility()).length"
    )
}

/// Returns the addresses to which the page links, as they are written.
fn links(browser: &mut Browser) -> Vec<String> {
    let script =
        "[...document.querySelectorAll('a[href]')].map((link) => link.getAttribute('href'))";
    serde_json::from_value(browser.evaluate(script)).unwrap()
}

/// Returns the text of each element that matches `selector`.
fn texts(browser: &mut Browser, selector: &str) -> Vec<String> {
    let script =
        format!("[...document.querySelectorAll({selector:?})].map((found) => found.textContent)");
    serde_json::from_value(browser.evaluate(&script)).unwrap()
}
