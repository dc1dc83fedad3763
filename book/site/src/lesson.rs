//! Renders Markdown as HTML. Links are rewritten for the site, code excerpts link to their source, and commands become
//! buttons.

mod script;

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use maud::{Markup, html};
use pulldown_cmark::{
    CodeBlockKind, CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd, html::push_html,
};

use self::script::Command;
pub use self::script::Script;
use crate::excerpt::Location;
use crate::highlight;

/// Resolves the links and code excerpts of the file that is being rendered.
pub trait Resolver {
    /// Returns the site URL for a relative link.
    fn link(&mut self, link: &str) -> String;

    /// Returns the source location of `code` and the URL of that source file's page. `file` is the path in the code
    /// block's info string.
    fn locate(&mut self, file: Option<&str>, code: &str) -> Option<(Location, String)>;
}

/// A rendered file.
pub struct Rendered {
    /// The rendered HTML.
    pub html: String,
    /// The text of the first heading.
    pub title: String,
    /// The text of the first paragraph.
    pub intro: String,
    /// The path of the first image, as written in the Markdown.
    pub picture: Option<String>,
}

/// Renders Markdown.
pub fn render(text: &str, resolver: &mut dyn Resolver) -> Rendered {
    Writer::read(text, Commands::Text, resolver).finish()
}

/// Renders a lesson, with a button for each step's heading and for each command that replays a scenario.
///
/// Fails if the text and the script disagree about a heading, a run or a step.
pub fn render_lesson(text: &str, script: &Script, resolver: &mut dyn Resolver) -> Result<Rendered> {
    let mut writer = Writer::read(text, Commands::Buttons(script), resolver);
    if let Some(error) = writer.error.take() {
        return Err(error);
    }
    script.check_headings(&writer.headings)?;
    Ok(writer.finish())
}

/// Renders part of a lesson for another page in the lesson's directory. Commands become links to the lesson.
pub fn render_hint(text: &str, script: &Script, resolver: &mut dyn Resolver) -> String {
    Writer::read(text, Commands::Links(script), resolver)
        .finish()
        .html
}

/// How to render the commands that replay a scenario.
#[derive(Clone, Copy)]
enum Commands<'a> {
    Text,
    Buttons(&'a Script),
    Links(&'a Script),
}

struct Writer<'a, 't> {
    resolver: &'a mut dyn Resolver,
    commands: Commands<'a>,
    /// The first command that the script could not resolve.
    error: Option<anyhow::Error>,
    headings: Vec<String>,
    /// The first paragraph after the title.
    intro: Option<String>,
    picture: Option<String>,
    events: Vec<Event<'t>>,
    /// The text of the current paragraph or heading, without markup.
    plain: String,
    /// How many times each heading ID has been used.
    ids: BTreeMap<String, usize>,
    /// The info string and the text of the current code block.
    code: Option<(String, String)>,
}

impl<'a, 't> Writer<'a, 't> {
    fn read(text: &'t str, commands: Commands<'a>, resolver: &'a mut dyn Resolver) -> Self {
        let options =
            Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_FOOTNOTES;
        let mut writer = Writer {
            resolver,
            commands,
            error: None,
            headings: Vec::new(),
            intro: None,
            picture: None,
            events: Vec::new(),
            plain: String::new(),
            ids: BTreeMap::new(),
            code: None,
        };
        for event in Parser::new_ext(text, options) {
            writer.handle_event(event);
        }
        writer
    }

    fn finish(self) -> Rendered {
        let mut html = String::new();
        push_html(&mut html, self.events.into_iter());
        Rendered {
            html,
            title: self.headings.into_iter().next().unwrap_or_default(),
            intro: self.intro.unwrap_or_default(),
            picture: self.picture,
        }
    }

    fn handle_event(&mut self, event: Event<'t>) {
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
            Event::Start(Tag::Heading { .. } | Tag::Paragraph | Tag::Item) => {
                self.plain.clear();
                self.events.push(event);
            }
            Event::End(TagEnd::Heading(level)) => self.end_heading(level),
            Event::End(TagEnd::Paragraph) => {
                if !self.headings.is_empty() {
                    self.intro.get_or_insert_with(|| self.plain.clone());
                }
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
                let dest_url = self.resolver.link(&dest_url).into();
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
                self.picture.get_or_insert_with(|| dest_url.to_string());
                let dest_url = self.resolver.link(&dest_url).into();
                self.events.push(Event::Start(Tag::Image {
                    link_type,
                    dest_url,
                    title,
                    id,
                }));
            }
            Event::Code(code) => self.inline_code(code),
            Event::Text(ref text) => {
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

    /// Gives the heading the same ID as GitHub does, so that existing links work.
    fn end_heading(&mut self, level: HeadingLevel) {
        let slug = slug(&self.plain);
        let count = self.ids.entry(slug.clone()).or_default();
        let slug = if *count == 0 {
            slug
        } else {
            format!("{slug}-{count}")
        };
        *count += 1;
        let is_heading_start =
            |event: &Event<'_>| matches!(event, Event::Start(Tag::Heading { .. }));
        if let Some(start) = self.events.iter().rposition(is_heading_start) {
            let (id, classes, attrs) = (Some(slug.into()), Vec::new(), Vec::new());
            self.events[start] = Event::Start(Tag::Heading {
                level,
                id,
                classes,
                attrs,
            });
        }
        if let Commands::Buttons(script) = self.commands
            && let Some(button) = script.heading_button(&self.plain)
        {
            self.html(html! { " " (button) }.into_string());
        }
        self.headings.push(self.plain.clone());
        self.events.push(Event::End(TagEnd::Heading(level)));
    }

    /// Writes inline code, or a button or a link if the code is a command that replays a scenario.
    fn inline_code(&mut self, code: CowStr<'t>) {
        let before = self.plain.trim_end();
        let starts_sentence = before.is_empty() || before.ends_with(['.', '?', '!']);
        self.plain.push_str(&code);
        match self.command(&code, starts_sentence) {
            Some(markup) => self.html(markup.into_string()),
            None => self.events.push(Event::Code(code)),
        }
    }

    /// Returns the button or link for a command that replays a scenario. Records an error if the script cannot resolve
    /// the command.
    fn command(&mut self, code: &str, starts_sentence: bool) -> Option<Markup> {
        let markup = match self.commands {
            Commands::Text => Ok(None),
            Commands::Buttons(script) => script
                .command(code, starts_sentence)
                .map(|command| command.map(Command::button)),
            Commands::Links(script) => script
                .command(code, starts_sentence)
                .map(|command| command.map(Command::link)),
        };
        markup
            .with_context(|| format!("`{code}`"))
            .unwrap_or_else(|error| {
                self.error.get_or_insert(error);
                None
            })
    }

    /// Renders a fenced block. The info string is a language, optionally followed by a source file and item names.
    fn code_block(&mut self, info: &str, code: &str) -> String {
        let mut words = info.split_whitespace();
        let markup = match words.next() {
            Some("rust") => self.rust_block(words.next(), code),
            Some("json") => html! { pre { code { (rows(code, highlight::json)) } } },
            Some("console") => self.output_block(code),
            _ => html! { pre { code { (code) } } },
        };
        markup.into_string()
    }

    fn rust_block(&mut self, file: Option<&str>, code: &str) -> Markup {
        html! {
            figure.code {
                pre { code { (rows(code, highlight::rust)) } }
                @if let Some((location, address)) = self.resolver.locate(file, code) {
                    figcaption { a href={ (address) "#L" (location.line) } { (location.file.display()) ", line " (location.line) } }
                }
            }
        }
    }

    /// Renders a command and its output, followed by a button if the command replays a scenario.
    fn output_block(&mut self, code: &str) -> Markup {
        let prompt = code.lines().next().unwrap_or_default();
        let command = self.command(prompt.trim_start_matches("$ "), true);
        html! {
            figure.code {
                pre.output { samp { (rows(code, |line| html! { (line) })) } }
                @if let Some(command) = command { figcaption { (command) } }
            }
        }
    }
}

/// Renders each line as a row with a hanging indent, because long lines of code wrap in the narrow text column.
fn rows(code: &str, render: impl Fn(&str) -> Markup) -> Markup {
    html! {
        @for line in code.split_inclusive('\n') {
            @let indentation = line.len() - line.trim_start_matches(' ').len();
            span.code-row style={ "--indentation:" (indentation) } { (render(line)) }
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
        fn link(&mut self, link: &str) -> String {
            format!("to/{link}")
        }

        fn locate(&mut self, _: Option<&str>, _: &str) -> Option<(Location, String)> {
            None
        }
    }

    const SCRIPT: &str = "
        step = [{ name = 'flood', heading = '1. Flood', run = 'flood' }, { name = 'retry', run = 'flood' }]
        run = [{ step = 'flood', expect = 'invalid', fixed-by = 'retry' }]";

    fn lesson(text: &str, script: &str) -> Result<String> {
        let script = Script::parse("broadcast", script)?;
        Ok(render_lesson(text, &script, &mut StubResolver)?.html)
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
    fn headings_and_commands_become_buttons() {
        let text = "## 1. Flood\n\nIt fails. `make lesson-broadcast RUN=flood STEP=retry` passes.";
        let html = lesson(text, SCRIPT).unwrap();
        for part in [
            r#"data-step="flood" data-expect="invalid""#,
            r#"data-step="retry" data-expect="valid""#,
            ">Scenario “flood” with step “retry”</button> passes.",
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn code_is_highlighted_and_output_has_its_button() {
        let text = "## 1. Flood\n```rust src/a.rs f\nfn f() {}\n```\n```json\n{\"a\": \"b\"}\n```\n\
                    ```console\n$ make lesson-broadcast RUN=flood\nVerdict: invalid\n```";
        let html = lesson(text, SCRIPT).unwrap();
        for part in [
            r#"<span class="keyword">fn</span> f"#,
            r#"{&quot;a&quot;: <span class="text">&quot;b&quot;</span>}"#,
            "Verdict: invalid\n</span></samp></pre><figcaption><button",
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn unknown_heading_run_or_step_is_an_error() {
        let error = |text: &str, script: &str| format!("{:#}", lesson(text, script).unwrap_err());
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
            assert!(error(text, SCRIPT).contains(expected), "{text}");
        }
        let misspelled = SCRIPT.replace("fixed-by = 'retry'", "fixed-by = 'retyr'");
        assert!(error("## 1. Flood", &misspelled).contains("no [[step]] named retyr"));
    }
}
