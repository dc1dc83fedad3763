//! Checks that the links of a page have targets.

use std::collections::BTreeSet;

use super::rig::Reports;

/// Returns the URLs that a page links to.
pub fn of(page: &str) -> BTreeSet<String> {
    let parts = page.split(" href=\"").skip(1);
    let addresses = parts.filter_map(|part| part.split_once('"'));
    addresses.map(|(address, _)| address.to_owned()).collect()
}

/// Returns the invocation indexes of the operations in the timeline.
pub fn operations(reports: &Reports) -> BTreeSet<u64> {
    let data = reports.data("timeline.html");
    let mut index = 0;
    let differences = data["ops"]["i"].as_array().expect("a column").iter();
    differences
        .map(|difference| {
            index += difference.as_u64().expect("indices grow");
            index
        })
        .collect()
}

/// Panics if the target of a link does not exist.
pub fn check(reports: &Reports, operations: &BTreeSet<u64>, address: &str) {
    let (file, fragment) = address.split_once('#').unwrap_or((address, ""));
    // Skip the targets that cannot exist yet. The list of runs is outside the run's directory, and results are written
    // after the reports.
    if matches!(file, "data:," | "../../" | "results.edn" | "results.json") {
        return;
    }
    assert!(reports.directory().join(file).exists(), "{address}");
    match file {
        "timeline.html" if !fragment.is_empty() => {
            let index = fragment.trim_start_matches('i').parse();
            assert!(operations.contains(&index.expect("an index")), "{address}");
        }
        "anomalies.html" if !fragment.is_empty() => {
            let page = reports.read(file);
            assert!(page.contains(&format!("id=\"{fragment}\"")), "{address}");
        }
        _ => {}
    }
}
