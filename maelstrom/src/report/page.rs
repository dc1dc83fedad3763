//! The parts that all pages share: the head, the style sheet, and the navigation.

use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The style sheet that all pages share.
pub(super) const STYLE: &str = include_str!("assets/page.css");

/// Renders a complete page. `style` is appended to the shared style sheet, and `nav` contains the links to other pages.
pub(crate) fn render(title: &str, style: &str, nav: &Markup, content: &Markup) -> String {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) }
                link rel="icon" href="data:,";
                style { (PreEscaped(STYLE)) (PreEscaped(style)) }
            }
            body {
                (nav)
                (content)
            }
        }
    }
    .into_string()
}

/// The file name and link text of each page of a run.
const RUN_PAGES: [(&str, &str); 4] = [
    ("index.html", "run"),
    ("messages.html", "player"),
    ("timeline.html", "timeline"),
    ("anomalies.html", "anomalies"),
];

/// Renders the navigation links between the pages of a run. The player (`messages.html`), which replays the run's
/// messages, is linked only if `has_messages` is set.
pub(super) fn nav(current: &str, has_messages: bool) -> Markup {
    let exists = |(file, _): &(&str, &str)| has_messages || *file != "messages.html";
    html! {
        nav {
            a href="../../" title="The list of runs, where eddy serve shows them" { "all runs" }
            @for (file, name) in RUN_PAGES.into_iter().filter(exists) {
                @if file == current { b { (name) } } @else { a href=(file) { (name) } }
            }
        }
    }
}

/// Returns the link to the list of runs.
pub(super) fn home_link() -> Markup {
    html! { nav { a href="/" { "all runs" } } }
}

/// Percent-encodes the characters that are special in URLs.
pub(super) fn percent_encode(name: &str) -> String {
    let is_unreserved = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.~/+".contains(&byte);
    let encode = |byte: u8| {
        if is_unreserved(byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    name.bytes().map(encode).collect()
}

/// The badge text for a run whose verdict is valid, although a warning proves a bug.
pub(super) const VALID_WITH_BUG: &str = "valid, but has a bug";

/// Renders a run's outcome as a colored badge.
pub(super) fn badge(outcome: &str) -> Markup {
    let class = match outcome {
        "valid" | "invalid" | "unknown" | "running" => outcome,
        VALID_WITH_BUG => "invalid",
        _ => "broke-off",
    };
    html! { span class={ "verdict " (class) } { (outcome) } }
}
