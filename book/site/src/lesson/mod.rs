//! Renders Markdown as HTML for the book's website. Relative links become site URLs, code excerpts get a link to their
//! source, and `make lesson-NAME` commands become buttons.
//!
//! Such a command replays a *scenario*: a simulated run that is defined by a `[[run]]` table in the lesson's
//! `lesson.toml`. The command can also select a *step*, which is one of the lesson's node implementations.

mod spec;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use maud::{Html, html};
use pulldown_cmark::{
    CodeBlockKind, CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd, html::push_html,
};

use self::spec::Command;
pub(crate) use self::spec::LessonSpec;
use crate::excerpt::Location;
use crate::highlight;

/// Resolves the links and code excerpts of the file that is being rendered.
pub(crate) trait Resolver {
    /// Returns the site URL for a relative link.
    fn resolve_link(&mut self, link: &str) -> String;

    /// Finds the source file that `code` was quoted from. Returns the excerpt's location and the URL of the file's
    /// page, or `None` if the excerpt is not found. `file` is the path of the file to search, if it is known.
    fn locate_excerpt(&mut self, file: Option<&str>, code: &str) -> Option<(Location, String)>;
}

/// A rendered file.
pub(crate) struct RenderedMarkdown {
    /// The rendered HTML.
    pub html: String,
    /// The text of the first heading.
    pub title: String,
    /// The text of the first paragraph after the title.
    pub intro: String,
    /// The path of the first image, as written in the Markdown.
    pub first_image: Option<String>,
}

/// Renders Markdown.
pub(crate) fn render(text: &str, resolver: &mut dyn Resolver) -> RenderedMarkdown {
    Writer::parse(text, CommandStyle::Text, resolver).finish()
}

/// Renders `file`, a page of a lesson that has a cluster. Adds a button to each heading that
/// introduces a step, and turns the commands that replay a scenario into buttons.
///
/// `spec` is the lesson's `lesson.toml`. Fails if a heading in `spec` is missing from the text, or if a command names
/// an unknown scenario or step.
pub(crate) fn render_lesson(
    text: &str,
    file: &Path,
    spec: &LessonSpec,
    resolver: &mut dyn Resolver,
) -> Result<RenderedMarkdown> {
    let mut writer = Writer::parse(text, CommandStyle::Buttons(spec), resolver);
    if let Some(error) = writer.error.take() {
        return Err(error);
    }
    spec.check_headings(file, &writer.headings)?;
    Ok(writer.finish())
}

/// Renders text of a lesson for a page without a cluster: a further page, or the hints on the editor page.
/// Commands that replay a scenario become links to the lesson page. These links are relative, because both pages are in
/// the same directory.
pub(crate) fn render_with_links(
    text: &str,
    spec: &LessonSpec,
    resolver: &mut dyn Resolver,
) -> RenderedMarkdown {
    Writer::parse(text, CommandStyle::Links(spec), resolver).finish()
}

/// How to render the commands that replay a scenario.
#[derive(Clone, Copy)]
enum CommandStyle<'a> {
    Text,
    Buttons(&'a LessonSpec),
    Links(&'a LessonSpec),
}

struct Writer<'a, 't> {
    resolver: &'a mut dyn Resolver,
    command_style: CommandStyle<'a>,
    /// The error for the first command that does not match `lesson.toml`.
    error: Option<anyhow::Error>,
    headings: Vec<String>,
    /// The first paragraph after the title.
    intro: Option<String>,
    first_image: Option<String>,
    /// The Rust file that the text linked to last. An excerpt that names no file is taken from it.
    linked_source: Option<String>,
    events: Vec<Event<'t>>,
    /// The text of the current paragraph or heading, without markup.
    plain_text: String,
    /// How many times each ID has been used.
    id_counts: BTreeMap<String, usize>,
    /// Whether the current table defines terms, which its first heading says.
    is_glossary: bool,
    /// The info string (the text after the opening fence) and the content of the current code block.
    current_code_block: Option<(String, String)>,
}

impl<'a, 't> Writer<'a, 't> {
    fn parse(
        text: &'t str,
        command_style: CommandStyle<'a>,
        resolver: &'a mut dyn Resolver,
    ) -> Self {
        let options =
            Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_FOOTNOTES;
        let mut writer = Writer {
            resolver,
            command_style,
            error: None,
            headings: Vec::new(),
            intro: None,
            first_image: None,
            linked_source: None,
            events: Vec::new(),
            plain_text: String::new(),
            id_counts: BTreeMap::new(),
            is_glossary: false,
            current_code_block: None,
        };
        for event in Parser::new_ext(text, options) {
            writer.handle_event(event);
        }
        writer
    }

    fn finish(self) -> RenderedMarkdown {
        let mut html = String::new();
        push_html(&mut html, self.events.into_iter());
        RenderedMarkdown {
            html,
            title: self.headings.into_iter().next().unwrap_or_default(),
            intro: self.intro.unwrap_or_default(),
            first_image: self.first_image,
        }
    }

    fn handle_event(&mut self, event: Event<'t>) {
        match event {
            Event::Text(text) if self.current_code_block.is_some() => {
                if let Some((_, code)) = &mut self.current_code_block {
                    code.push_str(&text);
                }
            }
            Event::Start(Tag::CodeBlock(kind)) => {
                let info = match kind {
                    CodeBlockKind::Fenced(info) => info.to_string(),
                    CodeBlockKind::Indented => String::new(),
                };
                self.current_code_block = Some((info, String::new()));
            }
            Event::End(TagEnd::CodeBlock) => {
                let (info, code) = self.current_code_block.take().unwrap_or_default();
                let block = self.render_code_block(&info, &code);
                self.push_raw_html(block);
            }
            Event::Start(Tag::Heading { .. } | Tag::Paragraph | Tag::Item | Tag::TableCell) => {
                self.plain_text.clear();
                self.events.push(event);
            }
            Event::End(TagEnd::Heading(level)) => self.end_heading(level),
            Event::End(TagEnd::Paragraph) => {
                if !self.headings.is_empty() {
                    self.intro.get_or_insert_with(|| self.plain_text.clone());
                }
                self.events.push(event);
            }
            Event::Start(Tag::Table(_)) => {
                self.push_raw_html("<div class=\"scroll\">".to_owned());
                self.events.push(event);
            }
            Event::End(TagEnd::TableCell) => self.end_cell(),
            Event::End(TagEnd::Table) => {
                self.events.push(event);
                self.push_raw_html("</div>".to_owned());
            }
            Event::Start(Tag::Link {
                link_type,
                dest_url,
                title,
                id,
            }) => {
                if dest_url.ends_with(".rs") {
                    self.linked_source = Some(dest_url.to_string());
                }
                let dest_url = self.resolver.resolve_link(&dest_url).into();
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
                self.first_image.get_or_insert_with(|| dest_url.to_string());
                let url = self.resolver.resolve_link(&dest_url);
                self.open_picture(&url);
                self.events.push(Event::Start(Tag::Image {
                    link_type,
                    dest_url: url.into(),
                    title,
                    id,
                }));
            }
            Event::End(TagEnd::Image) => {
                self.events.push(event);
                self.push_raw_html("</button>".to_owned());
            }
            Event::Code(code) => self.push_inline_code(code),
            Event::Text(ref text) => {
                self.plain_text.push_str(text);
                self.events.push(event);
            }
            Event::SoftBreak => {
                self.plain_text.push(' ');
                self.events.push(event);
            }
            event => self.events.push(event),
        }
    }

    fn push_raw_html(&mut self, text: String) {
        self.events.push(Event::Html(CowStr::from(text)));
    }

    /// Writes a popover that shows the picture at `url` at full size, and starts the button that opens it. A link to
    /// the file would not do, because phones scale a file down to the screen's width too.
    fn open_picture(&mut self, url: &str) {
        let id = format!("picture-{}-{}", self.events.len(), slug(url));
        let popover = html! {
            span.full-size id=(id) popover {
                button popovertarget=(id) { img src=(url) alt="Close the picture"; }
            }
        };
        self.push_raw_html(popover.into_string());
        self.push_raw_html(format!(
            r#"<button popovertarget="{id}" title="Opens the picture at full size">"#
        ));
    }

    /// Returns an unused ID for the current text.
    fn new_id(&mut self) -> String {
        let slug = slug(&self.plain_text);
        let count = self.id_counts.entry(slug.clone()).or_default();
        let id = if *count == 0 {
            slug
        } else {
            format!("{slug}-{count}")
        };
        *count += 1;
        id
    }

    /// Ends a table cell. A term in a glossary's first column gets an anchor, which links to itself.
    fn end_cell(&mut self) {
        let is_cell_start = |event: &Event<'_>| matches!(event, Event::Start(Tag::TableCell));
        let start = self.events.iter().rposition(is_cell_start);
        match start.map(|start| &self.events[start - 1]) {
            Some(Event::Start(Tag::TableHead)) => self.is_glossary = self.plain_text == "term",
            Some(Event::Start(Tag::TableRow)) if self.is_glossary => {
                let id = self.new_id();
                let anchor = html! {
                    a.anchor id=(id) href={ "#" (id) } aria-label={ "Link to the definition of " (self.plain_text) } {}
                };
                self.push_raw_html(anchor.into_string());
            }
            _ => {}
        }
        self.events.push(Event::End(TagEnd::TableCell));
    }

    /// Ends a heading and sets its ID. The ID matches the one that GitHub generates, so that the same links work on
    /// GitHub and on the site.
    fn end_heading(&mut self, level: HeadingLevel) {
        let slug = self.new_id();
        let is_heading_start =
            |event: &Event<'_>| matches!(event, Event::Start(Tag::Heading { .. }));
        if let Some(start) = self.events.iter().rposition(is_heading_start) {
            self.events[start] = Event::Start(Tag::Heading {
                level,
                id: Some(slug.into()),
                classes: Vec::new(),
                attrs: Vec::new(),
            });
        }
        if let CommandStyle::Buttons(spec) = self.command_style
            && let Some(button) = spec.heading_button(&self.plain_text)
        {
            self.push_raw_html(html! { " " (button) }.into_string());
        }
        self.headings.push(self.plain_text.clone());
        self.events.push(Event::End(TagEnd::Heading(level)));
    }

    /// Appends inline code to the output. If the code is a command that replays a scenario, `command_style` may turn it
    /// into a button or a link.
    fn push_inline_code(&mut self, code: CowStr<'t>) {
        let preceding_text = self.plain_text.trim_end();
        let starts_sentence =
            preceding_text.is_empty() || preceding_text.ends_with(['.', '?', '!']);
        self.plain_text.push_str(&code);
        match self.render_command(&code, starts_sentence) {
            Some(markup) => self.push_raw_html(markup.into_string()),
            None => self.events.push(Event::Code(code)),
        }
    }

    /// Returns the button or link for `code`, or `None` if `code` should stay plain text. Records an error if `code` is
    /// a command that does not match `lesson.toml`.
    fn render_command(&mut self, code: &str, starts_sentence: bool) -> Option<Html> {
        let markup = match self.command_style {
            CommandStyle::Text => Ok(None),
            CommandStyle::Buttons(spec) => spec
                .parse_command(code, starts_sentence)
                .map(|command| command.map(Command::button)),
            CommandStyle::Links(spec) => spec
                .parse_command(code, starts_sentence)
                .map(|command| command.map(Command::link)),
        };
        markup
            .with_context(|| format!("`{code}`"))
            .unwrap_or_else(|error| {
                self.error.get_or_insert(error);
                None
            })
    }

    /// Renders a fenced code block. `info` is the text after the opening fence. That text starts with the language, and
    /// may then name a source file and the Rust items that the block quotes, as in `rust src/main.rs main`.
    fn render_code_block(&mut self, info: &str, code: &str) -> String {
        let mut words = info.split_whitespace();
        let markup = match words.next() {
            Some("rust") => self.render_rust_block(words.next(), code),
            Some("json") => html! { pre { code { (render_rows(code, highlight::json)) } } },
            Some("diff") => html! { pre { code { (render_diff(code)) } } },
            Some("console") => self.render_console_block(code),
            _ => html! { pre { code { (code) } } },
        };
        markup.into_string()
    }

    fn render_rust_block(&mut self, file: Option<&str>, code: &str) -> Html {
        let file = file.or(self.linked_source.as_deref());
        html! {
            figure.code {
                pre { code { (render_rows(code, highlight::rust)) } }
                @if let Some((location, url)) = self.resolver.locate_excerpt(file, code) {
                    figcaption { a href={ (url) "#L" (location.line) } { (location.file.display()) ", line " (location.line) } }
                }
            }
        }
    }

    /// Renders a command and its output, followed by a button if the command replays a scenario.
    fn render_console_block(&mut self, code: &str) -> Html {
        let first_line = code.lines().next().unwrap_or_default();
        let button = self.render_command(first_line.trim_start_matches("$ "), true);
        html! {
            figure.code {
                pre.output { samp { (render_rows(code, |line| html! { (line) })) } }
                @if let Some(button) = button { figcaption { (button) } }
            }
        }
    }
}

/// Renders each line of code as a separate element that records the line's indentation. When a long line wraps, the
/// stylesheet can then indent the continuation.
fn render_rows(code: &str, render: impl Fn(&str) -> Html) -> Html {
    html! {
        @for line in code.split_inclusive('\n') {
            @let indentation = line.len() - line.trim_start_matches(' ').len();
            span.code-row style={ "--indentation:" (indentation) } { (render(line)) }
        }
    }
}

/// Renders a diff of Rust code. The stylesheet shows each row's sign, so that a reader who copies
/// an added line gets only the code.
fn render_diff(diff: &str) -> Html {
    html! {
        @for line in diff.split_inclusive('\n') {
            @match line.split_at_checked(1) {
                Some(("@", _)) => span.code-row.hunk { (line) },
                Some(("+", code)) => ins.diff-row { (render_rows(code, highlight::rust)) },
                Some(("-", code)) => del.diff-row { (render_rows(code, highlight::rust)) },
                _ => span.diff-row {
                    (render_rows(line.trim_prefix(' '), highlight::rust))
                },
            }
        }
    }
}

/// Returns the ID that GitHub generates for a heading.
fn slug(text: &str) -> String {
    let slug_chars = text
        .chars()
        .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    slug_chars
        .collect::<String>()
        .to_lowercase()
        .replace(' ', "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    struct StubResolver;

    impl Resolver for StubResolver {
        fn resolve_link(&mut self, link: &str) -> String {
            format!("to/{link}")
        }

        fn locate_excerpt(&mut self, file: Option<&str>, _: &str) -> Option<(Location, String)> {
            let location = Location {
                file: file?.into(),
                line: 1,
            };
            Some((location, String::new()))
        }
    }

    const LESSON_TOML: &str = "
        step = [{ name = 'flood', heading = '1. Flood', run = 'flood' }, { name = 'retry', run = 'flood' }]
        run = [{ step = 'flood', expect = 'invalid', fixed-by = 'retry' }]";

    fn render_test_lesson(text: &str, lesson_toml: &str) -> Result<String> {
        let spec = LessonSpec::parse("broadcast", lesson_toml)?;
        Ok(render_lesson(text, Path::new("README.md"), &spec, &mut StubResolver)?.html)
    }

    #[test]
    fn heading_ids_match_github() {
        let html = render(
            "## 1. Flood & `retry`\n\n## Why\n\n## Why\n",
            &mut StubResolver,
        )
        .html;
        for id in ["1-flood--retry", "why", "why-1"] {
            assert!(html.contains(&format!("id=\"{id}\"")), "{html}");
        }
    }

    #[test]
    fn only_the_terms_of_a_glossary_get_anchors() {
        let text = "| term | meaning |\n|---|---|\n| [CAP theorem](a.md) | A limit. |\n\n\
                    | step | term |\n|---|---|\n| flood | 3 |\n";
        let html = render(text, &mut StubResolver).html;
        assert!(html.contains(r##"id="cap-theorem" href="#cap-theorem""##));
        assert_eq!(html.matches(" id=").count(), 1, "{html}");
    }

    #[test]
    fn headings_and_commands_become_buttons() {
        let text = "## 1. Flood\n\nIt fails. `make lesson-broadcast RUN=flood STEP=retry` passes.";
        let html = render_test_lesson(text, LESSON_TOML).unwrap();
        for part in [
            r#"data-step="flood" data-expect="invalid""#,
            r#"data-step="retry" data-expect="valid""#,
            ">Scenario “flood” with step “retry”</button> passes.",
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn command_on_a_further_page_links_to_the_lesson() {
        let spec = LessonSpec::parse("broadcast", LESSON_TOML).unwrap();
        let text = "`make lesson-broadcast RUN=flood STEP=retry` passes.";
        let html = render_with_links(text, &spec, &mut StubResolver).html;
        assert!(
            html.contains(r#"href="index.html?run=flood&amp;step=retry""#),
            "{html}"
        );
    }

    #[test]
    fn code_is_highlighted_and_console_block_gets_a_button() {
        let text = "## 1. Flood\n```rust src/a.rs f\nfn f() {}\n```\n```json\n{\"a\": \"b\"}\n```\n\
                    ```console\n$ make lesson-broadcast RUN=flood\nVerdict: invalid\n```";
        let html = render_test_lesson(text, LESSON_TOML).unwrap();
        for part in [
            r#"<span class="keyword">fn</span> f"#,
            r#"{&quot;a&quot;: <span class="text">&quot;b&quot;</span>}"#,
            "Verdict: invalid\n</span></samp></pre><figcaption><button",
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn excerpt_is_credited_to_the_file_that_it_names_or_else_the_one_linked_last() {
        let links = "[a](src/hardened/mod.rs) [b](src/simple.rs) [c](DESIGN.md)";
        for (info, file) in [("rust", "src/simple.rs"), ("rust src/a.rs", "src/a.rs")] {
            let text = format!("{links}\n```{info}\nuse a;\n```");
            let html = render(&text, &mut StubResolver).html;
            assert!(html.contains(&format!(">{file}, line 1<")), "{html}");
        }
    }

    #[test]
    fn diff_marks_added_and_removed_lines() {
        let html = render("```diff\n@@ fn f\n a\n-b\n+c\n```", &mut StubResolver).html;
        for part in [
            "hunk\">@@ fn f\n</span>",
            ">a\n</span></span><del ",
            ">b\n</span></del><ins ",
            ">c\n</span></ins>",
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn heading_is_required_only_on_the_page_of_its_step() {
        let steps = LESSON_TOML.replace("heading =", "page = 'MORE.md', heading =");
        let error = render_test_lesson("", &steps).unwrap_err();
        assert!(error.to_string().contains("`pages` does not list"));

        let lesson_toml = format!("pages = ['MORE.md']{steps}");
        render_test_lesson("", &lesson_toml).unwrap();
        let spec = LessonSpec::parse("broadcast", &lesson_toml).unwrap();
        let render_more =
            |text| render_lesson(text, Path::new("MORE.md"), &spec, &mut StubResolver);
        assert!(render_more("").is_err());
        assert!(render_more("## 1. Flood").is_ok());
    }

    #[test]
    fn unknown_headings_scenarios_and_steps_are_errors() {
        let error_message = |text: &str, lesson_toml: &str| {
            format!("{:#}", render_test_lesson(text, lesson_toml).unwrap_err())
        };
        for (text, expected) in [
            ("## 1. Flooding", "\"1. Flood\", which occurs 0 times"),
            ("`make lesson-broadcast RUN=star`", "no [[run]] named star"),
            (
                "`make lesson-broadcast RUN=flood STEP=star`",
                "no [[step]] named star",
            ),
            (
                "`make lesson-kafka RUN=flood`",
                "expected `make lesson-broadcast RUN=name`",
            ),
        ] {
            assert!(
                error_message(text, LESSON_TOML).contains(expected),
                "{text}"
            );
        }
        let misspelled = LESSON_TOML.replace("fixed-by = 'retry'", "fixed-by = 'retyr'");
        assert!(error_message("## 1. Flood", &misspelled).contains("no [[step]] named retyr"));
    }
}
