//! What pages share: the head, the bar at the top, and the running cluster beside a lesson.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use serde_json::Value as Json;

/// The elements of the running cluster, which the scripts fill.
const STAGE: &str = include_str!("../assets/stage.html");

/// A page under construction.
pub struct Page<'a> {
    /// The title, which the tab of the browser shows.
    pub title: &'a str,
    /// The way from the page to the root of the site, such as `../../`.
    pub root: &'a str,
    /// The links at the end of the bar at the top.
    pub nav: Markup,
    /// The content.
    pub content: Markup,
    /// What the scripts know of the page: its challenge, and the runs that its text speaks about.
    pub cluster: Option<Json>,
}

impl Page<'_> {
    /// Returns the text of the page.
    pub fn render(self) -> String {
        self.render_described("Distributed systems lessons with clusters that run in your browser.")
    }

    /// Returns the text of the page, with a description for search results and link previews.
    pub fn render_described(self, description: &str) -> String {
        let Page {
            title,
            root,
            nav,
            content,
            cluster,
        } = self;
        let class = if cluster.is_some() { "lesson" } else { "text" };
        let has_editor = cluster
            .as_ref()
            .is_some_and(|about| about.get("tests").is_some());
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (title) }
                    meta name="description" content=(description);
                    meta property="og:type" content="website";
                    meta property="og:site_name" content="Glomers";
                    meta property="og:title" content=(title);
                    meta property="og:description" content=(description);
                    meta name="twitter:card" content="summary";
                    link rel="icon" href="data:,";
                    link rel="stylesheet" href={ (root) "book.css" };
                    @if has_editor {
                        link rel="stylesheet" href={ (root) "own.css" };
                        script src={ (root) "own.js" } defer {}
                    } @else if cluster.is_some() {
                        script src={ (root) "book.js" } defer {}
                    }
                }
                body class=(class) data-root=(root) {
                    nav.top aria-label="The book" {
                        a.home href={ (root) "index.html" } { "Glomers" }
                        (nav)
                    }
                    main {
                        article { (content) }
                        @if let Some(cluster) = cluster {
                            (PreEscaped(STAGE))
                            script #about type="application/json" { (PreEscaped(cluster.to_string().replace('<', "\\u003c"))) }
                        }
                    }
                }
            }
        }
        .into_string()
    }
}
