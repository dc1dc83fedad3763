//! Renders a Markdown file: links lead to the site, code to its place in the sources, and figures to their runs.

use std::collections::BTreeMap;
use std::fmt::Write;

use maud::html;
use pulldown_cmark::{
    CodeBlockKind, CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd, html::push_html,
};
use serde::{Deserialize, Serialize};

use crate::excerpt::Place;
use crate::highlight;

/// A run that the text speaks about, from `lesson.toml`.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all(deserialize = "kebab-case"))]
pub struct LessonRun {
    /// The step.
    pub step: String,
    /// The number of nodes.
    pub nodes: Option<usize>,
    /// Operations per second.
    pub rate: Option<f64>,
    /// The latency between nodes.
    pub latency_ms: Option<u64>,
    /// The length.
    pub seconds: Option<u64>,
    /// The seed.
    pub seed: Option<u64>,
    /// The number of clients.
    #[serde(rename(serialize = "concurrency"))]
    pub clients: Option<usize>,
    /// Options of the workload.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
    /// What is done to the cluster.
    #[serde(default)]
    pub commands: String,
    /// Faults at random times.
    #[serde(default)]
    pub faults: Vec<String>,
    /// The fraction of operations that must succeed.
    pub availability: Option<String>,
    /// The sentences with its figures, which stand in braces.
    #[serde(default, skip_serializing)]
    pub says: Vec<String>,
}

/// What a rendered file needs to know of its surroundings.
pub trait Surroundings {
    /// Returns the address of what a relative link leads to.
    fn link(&mut self, link: &str) -> String;

    /// Returns the place of code in the sources, and the address of its page.
    fn place(&mut self, code: &str) -> Option<(Place, String)>;
}

/// A rendered file.
pub struct Rendered {
    /// The content.
    pub html: String,
    /// The text of the first heading.
    pub title: String,
    /// The text of the first paragraph.
    pub question: String,
}

/// Renders Markdown.
pub fn render(text: &str, runs: &[LessonRun], around: &mut dyn Surroundings) -> Rendered {
    let options =
        Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_FOOTNOTES;
    let mut writer = Writer {
        around,
        runs,
        events: Vec::new(),
        plain: String::new(),
        ids: BTreeMap::new(),
        code: None,
    };
    let (mut title, mut question) = (String::new(), String::new());
    for event in Parser::new_ext(text, options) {
        match &event {
            Event::End(TagEnd::Heading(_)) if title.is_empty() => title.clone_from(&writer.plain),
            Event::End(TagEnd::Paragraph) if question.is_empty() && !title.is_empty() => {
                question.clone_from(&writer.plain)
            }
            _ => {}
        }
        writer.take(event);
    }
    let mut html = String::new();
    push_html(&mut html, writer.events.into_iter());
    Rendered {
        html,
        title,
        question,
    }
}

struct Writer<'a, 't> {
    around: &'a mut dyn Surroundings,
    runs: &'a [LessonRun],
    events: Vec<Event<'t>>,
    /// The text of the paragraph or heading so far, without markup.
    plain: String,
    /// How often each identifier of a heading was used.
    ids: BTreeMap<String, usize>,
    /// The language and the text of the code block so far.
    code: Option<(String, String)>,
}

impl<'t> Writer<'_, 't> {
    fn take(&mut self, event: Event<'t>) {
        match event {
            Event::Text(text) if self.code.is_some() => {
                if let Some((_, code)) = &mut self.code {
                    code.push_str(&text);
                }
            }
            Event::Start(Tag::CodeBlock(kind)) => {
                let language = match kind {
                    CodeBlockKind::Fenced(language) => language.to_string(),
                    CodeBlockKind::Indented => String::new(),
                };
                self.code = Some((language, String::new()));
            }
            Event::End(TagEnd::CodeBlock) => {
                let (language, code) = self.code.take().unwrap_or_default();
                let block = self.code_block(&language, &code);
                self.html(block);
            }
            Event::Start(Tag::Heading { .. } | Tag::Paragraph) => {
                self.plain.clear();
                self.events.push(event);
            }
            Event::End(TagEnd::Heading(level)) => self.end_heading(level),
            Event::End(TagEnd::Paragraph) => {
                self.run_buttons();
                self.events.push(event);
            }
            Event::Start(Tag::Table(_)) => {
                self.html("<div class=\"scroll\">".to_owned());
                self.events.push(event);
            }
            Event::End(TagEnd::Table) => {
                self.events.push(event);
                self.html("</div>".to_owned());
            }
            Event::Start(Tag::Link {
                link_type,
                dest_url,
                title,
                id,
            }) => {
                let dest_url = self.around.link(&dest_url).into();
                self.events.push(Event::Start(Tag::Link {
                    link_type,
                    dest_url,
                    title,
                    id,
                }));
            }
            Event::Start(Tag::Image {
                link_type,
                dest_url,
                title,
                id,
            }) => {
                let dest_url = self.around.link(&dest_url).into();
                self.events.push(Event::Start(Tag::Image {
                    link_type,
                    dest_url,
                    title,
                    id,
                }));
            }
            Event::Text(ref text) | Event::Code(ref text) => {
                self.plain.push_str(text);
                self.events.push(event);
            }
            Event::SoftBreak => {
                self.plain.push(' ');
                self.events.push(event);
            }
            event => self.events.push(event),
        }
    }

    fn html(&mut self, text: String) {
        self.events.push(Event::Html(CowStr::from(text)));
    }

    /// Gives the heading the identifier that GitHub gives it, so that links to it work.
    fn end_heading(&mut self, level: HeadingLevel) {
        let slug = slug(&self.plain);
        let count = self.ids.entry(slug.clone()).or_default();
        let slug = if *count == 0 {
            slug
        } else {
            format!("{slug}-{count}")
        };
        *count += 1;
        let begins = |event: &Event<'_>| matches!(event, Event::Start(Tag::Heading { .. }));
        if let Some(start) = self.events.iter().rposition(begins) {
            let (id, classes, attrs) = (Some(slug.into()), Vec::new(), Vec::new());
            self.events[start] = Event::Start(Tag::Heading {
                level,
                id,
                classes,
                attrs,
            });
        }
        self.events.push(Event::End(TagEnd::Heading(level)));
    }

    /// Adds to a paragraph the runs whose figures it states.
    fn run_buttons(&mut self) {
        let states = |run: &LessonRun| {
            let literals = run.says.iter().filter_map(|text| text.split('{').next());
            literals
                .map(|literal| literal.replace('`', ""))
                .any(|literal| literal.len() > 3 && self.plain.contains(&literal))
        };
        let stated: Vec<usize> = (0..self.runs.len())
            .filter(|&at| states(&self.runs[at]))
            .collect();
        for at in stated {
            let text = describe(&self.runs[at]);
            let button =
                html! { " " button.run type="button" data-run=(at) title=(text) { "Run it" } };
            self.events
                .push(Event::InlineHtml(CowStr::from(button.into_string())));
        }
    }

    fn code_block(&mut self, language: &str, code: &str) -> String {
        if language != "rust" {
            return html! { pre { code { (code) } } }.into_string();
        }
        let place = self.around.place(code);
        let markup = html! {
            figure.code {
                pre { code { (highlight::rust(code)) } }
                @if let Some((place, address)) = place {
                    figcaption { a href={ (address) "#L" (place.line) } { (place.file.display()) ", line " (place.line) } }
                }
            }
        };
        markup.into_string()
    }
}

/// Returns the identifier of a heading as GitHub makes it.
fn slug(text: &str) -> String {
    let kept = text
        .chars()
        .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// Returns a run in a few words.
fn describe(run: &LessonRun) -> String {
    let mut text = format!("Runs {} here", run.step);
    let nodes = run.nodes.map(|nodes| format!("{nodes} nodes"));
    let rate = run.rate.map(|rate| format!("{rate} operations a second"));
    for part in [nodes, rate].into_iter().flatten() {
        write!(text, ", {part}").expect("writing to a string cannot fail");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Nothing;

    impl Surroundings for Nothing {
        fn link(&mut self, link: &str) -> String {
            format!("to/{link}")
        }

        fn place(&mut self, _: &str) -> Option<(Place, String)> {
            None
        }
    }

    fn rendered(text: &str, runs: &[LessonRun]) -> String {
        render(text, runs, &mut Nothing).html
    }

    #[test]
    fn headings_have_the_identifiers_of_github() {
        let html = rendered("## 1. Flood & `retry`\n\n## Why\n\n## Why\n", &[]);
        for id in ["1-flood--retry", "why", "why-1"] {
            assert!(html.contains(&format!("id=\"{id}\"")), "{html}");
        }
    }

    #[test]
    fn paragraph_with_a_figure_has_a_button_for_its_run() {
        let run: LessonRun =
            toml::from_str("step = 'star'\nsays = ['`--strategy star` needs {msgs/op} messages']")
                .unwrap();
        let html = rendered(
            "Now `--strategy star` needs\n22.8 messages.\n\nNothing here.\n",
            &[run],
        );
        assert_eq!(html.matches("data-run=\"0\"").count(), 1, "{html}");
        assert!(html.find("data-run").unwrap() < html.find("Nothing").unwrap());
    }
}
