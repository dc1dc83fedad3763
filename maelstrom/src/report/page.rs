//! The parts that all pages share: the head, the style sheet, and the navigation.

use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The style sheet of all pages.
pub(super) const STYLE: &str = include_str!("assets/page.css");

/// Returns the text of a page. `style` is added to the style sheet, and `nav` has the links to other pages.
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

/// The pages of a run, by the names of their files.
const RUN_PAGES: [(&str, &str); 4] = [
    ("index.html", "run"),
    ("messages.html", "player"),
    ("timeline.html", "timeline"),
    ("anomalies.html", "anomalies"),
];

/// Returns the links from one page of a run to the others. The page of messages may be missing.
pub(super) fn nav(current: &str, has_messages: bool) -> Markup {
    let is_there = |(file, _): &(&str, &str)| has_messages || *file != "messages.html";
    html! {
        nav {
            a href="../../" title="The list of runs, where eddy serve shows them" { "all runs" }
            @for (file, name) in RUN_PAGES.into_iter().filter(is_there) {
                @if file == current { b { (name) } } @else { a href=(file) { (name) } }
            }
        }
    }
}

/// Returns the link to the list of runs.
pub(super) fn home() -> Markup {
    html! { nav { a href="/" { "all runs" } } }
}

/// Percent-encodes the characters that have a meaning in links.
pub(super) fn encoded(name: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.~/+".contains(&byte);
    let encode = |byte: u8| match plain(byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}

/// The badge of a valid run with a warning that proves a bug.
pub(super) const VALID_WITH_BUG: &str = "valid, but has a bug";

/// Returns how a run ended, in its colour.
pub(super) fn badge(end: &str) -> Markup {
    let class = match end {
        "valid" | "invalid" | "unknown" | "running" => end,
        VALID_WITH_BUG => "invalid",
        _ => "broke-off",
    };
    html! { span class={ "verdict " (class) } { (end) } }
}
