//! Renders rankings as one page, which needs no other file.

use eddy_harness::tools::repository;
use maud::{Html, html};

use super::Ranking;
use super::document::{KEY, TITLE, describe_source};
use crate::report::page::{percent_encode, render};
use crate::report::plot::render_layouts;

/// On a phone, each name gets a line of its own, which leaves the whole width to the metrics. The results, which
/// follow the column `survives`, move to the front. The grid has more columns than any table.
const STYLE: &str = "h2 { font-size: 1.35rem; } tbody th { font-weight: 400; } tr:has(strong) > * { font-weight: 700; }
@media (width > 40rem) { thead th.n { width: 0; } }
@media (max-width: 40rem) {
  .scroll table { display: grid; grid-template-columns: repeat(40, min-content); width: max-content; font-size: .78rem; }
  thead, tbody { display: contents; }
  tr { display: grid; grid-column: 1 / -1; grid-template-columns: subgrid; align-items: end; border-bottom: 1px solid var(--line); }
  th, td { border: 0; padding: .1rem .45rem .1rem 0; } td { white-space: nowrap; }
  .n + :not(.n) ~ * { order: -1; }
  .scroll tr > :first-child { order: -2; grid-column: 1 / -1; width: calc(100vw - 3rem); max-width: none; font-size: .9rem; }
}";

pub(crate) fn to_html(rankings: &[Ranking]) -> String {
    let nav = html! {
        nav { @for ranking in rankings { a href={ "#" (percent_encode(ranking.anchor())) } { (ranking.anchor()) } } }
    };
    let content = html! {
        h1 { (TITLE) }
        p.quiet { (describe_source(rankings)) " " (KEY) }
        @for ranking in rankings { (ranking.to_section()) }
    };
    render(TITLE, STYLE, &nav, &content)
}

impl Ranking {
    /// Returns the name of the ranking's section, which is that of its workload unless the test is the user's.
    fn anchor(&self) -> &str {
        let suite = &self.course.suites[0];
        suite.as_built_in().map_or(&suite.name, |suite| &suite.bin)
    }

    fn to_section(&self) -> Html {
        let grid = self.document_grid();
        html! {
            h2 id=(self.anchor()) { (self.course.name()) }
            @for standing in &self.standings {
                p {
                    b { (standing.text()) }
                    @if let Some(path) = standing.lesson { " " (render_lesson_link(path)) }
                }
            }
            p { (self.introduction()) " " (self.published_note().unwrap_or_default()) }
            (self.document_table(&grid, |_| true).to_html())
            @for note in self.footnotes().into_iter().chain(grid.mark_notes()) { p { (note) } }
            ul.quiet { @for sentence in grid.legend().into_iter().chain(self.key()) { li { (sentence) } } }
            (render_layouts(|layout| self.to_svg(layout)))
        }
    }
}

/// Names a section of a lesson, and links to it if the repository is public.
fn render_lesson_link(path: &str) -> Html {
    let url = repository::public_url().map(|url| format!("{url}/blob/main/{path}"));
    html! { "Lesson: " a href=[url] { code { (path) } } }
}
