//! Helpers that check the HTML pages of a run's report for broken links.

use std::collections::BTreeSet;

use super::rig::Reports;

/// Returns the URLs that a page links to.
pub(super) fn extract_urls(page: &str) -> BTreeSet<String> {
    let parts = page.split(" href=\"").skip(1);
    let urls = parts.filter_map(|part| part.split_once('"'));
    urls.map(|(url, _)| url.to_owned()).collect()
}

/// Returns the operations that `timeline.html` shows. Each operation is identified by the history index of its
/// invocation.
pub(super) fn operation_indexes(reports: &Reports) -> BTreeSet<u64> {
    let data = reports.embedded_json("timeline.html");
    let mut index = 0;
    // The page stores each index as a delta from the previous index.
    let deltas = data["ops"]["i"]
        .as_array()
        .expect("the indexes are an array")
        .iter();
    deltas
        .map(|delta| {
            index += delta.as_u64().expect("a delta is a non-negative integer");
            index
        })
        .collect()
}

/// Panics if the target of the link `url` does not exist. `operations` is the result of `operation_indexes`.
pub(super) fn assert_target_exists(reports: &Reports, operations: &BTreeSet<u64>, url: &str) {
    let (file, fragment) = url.split_once('#').unwrap_or((url, ""));
    // Skip the targets that cannot be checked. `data:,` is the page's empty favicon. The two results files do not
    // exist yet, because Eddy writes them after the report.
    if matches!(file, "data:," | "results.edn" | "results.json") {
        return;
    }
    assert!(reports.directory().join(file).exists(), "{url}");
    match file {
        "timeline.html" if !fragment.is_empty() => {
            // The fragment has the form `i<index>`, such as `i42`.
            let index = fragment.trim_start_matches('i').parse();
            assert!(operations.contains(&index.expect("an index")), "{url}");
        }
        "anomalies.html" if !fragment.is_empty() => {
            let page = reports.read(file);
            assert!(page.contains(&format!("id=\"{fragment}\"")), "{url}");
        }
        _ => {}
    }
}
