//! The parts that all HTML report pages share: the `<head>` element, the style sheet and the navigation bar.

use maud::{DOCTYPE, Html, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The style sheet that all pages share.
pub(super) const STYLE: &str = include_str!("assets/page.css");

/// Renders a complete page. `style` is appended to the shared style sheet, and `nav` contains the links to other pages.
pub(crate) fn render(title: &str, style: &str, nav: &Html, content: &Html) -> String {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) }
                link rel="icon" href="data:,";
                style { (Html::from_already_escaped_const(STYLE)) (Html::from_already_escaped(style.to_owned())) }
            }
            body {
                (nav)
                (content)
            }
        }
    }
    .into_string()
}

/// The pages of a run's report, as pairs of a file name and a link text.
const RUN_PAGES: [(&str, &str); 4] = [
    ("index.html", "run"),
    ("messages.html", "player"),
    ("timeline.html", "timeline"),
    ("anomalies.html", "anomalies"),
];

/// Renders a navigation bar with links to the pages of a run. `current` is the file name of the page that is being
/// rendered. If `has_messages` is false, the bar omits `messages.html`, the page that plays back the run's messages.
pub(super) fn nav(current: &str, has_messages: bool) -> Html {
    let exists = |(file, _): &(&str, &str)| has_messages || *file != "messages.html";
    html! {
        nav {
            (link_into_store("../../", "all runs"))
            @for (file, name) in RUN_PAGES.into_iter().filter(exists) {
                @if file == current { b { (name) } } @else { a href=(file) { (name) } }
            }
        }
    }
}

/// Renders a link from a run's page to something else in the store. A run's directory may be shared without the rest, so
/// this is plain text until `eddy serve` [activates](activate_store_links) it.
pub(super) fn link_into_store(url: &str, text: &str) -> Html {
    html! { a data-store-href=(url) { (text) } }
}

/// Turns each [`link_into_store`] of a page into a real link. Text from a node cannot match, because its `<` is escaped.
pub(super) fn activate_store_links(page: &str) -> String {
    page.replace("<a data-store-href=", "<a href=")
}

/// Renders a navigation bar whose only link leads to the list of runs.
pub(super) fn nav_with_home_link() -> Html {
    html! { nav { a href="/" { "all runs" } } }
}

/// Percent-encodes a path for use in a URL. Slashes are left unchanged.
pub(crate) fn percent_encode(path: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'_')
        .remove(b'.')
        .remove(b'~')
        .remove(b'/')
        .remove(b'+');
    utf8_percent_encode(path, ESCAPED).to_string()
}

/// Renders a run's outcome as a colored badge.
pub(super) fn badge(outcome: &str) -> Html {
    let class = match outcome {
        "valid" | "invalid" | "unknown" | "running" => outcome,
        "solved" => "valid",
        "not solved"
        | "missed goal"
        | "stuck"
        | "valid, but has a bug"
        | "valid, but has a warning"
        | "unknown, but has a bug" => "invalid",
        "inconclusive" | "slow" | "valid, but inconclusive" => "unknown",
        // The CSS class for an aborted run.
        _ => "broke-off",
    };
    html! { span class={ "verdict " (class) } { (outcome) } }
}
