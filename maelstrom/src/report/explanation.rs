//! The picture of what went wrong, with a sentence for each of its events.
//!
//! The picture is drawn twice, for wide and for narrow screens, and the style sheet shows one of them.
//! Without scripts the page has the picture and all sentences; with them the arrow keys walk through both.

use eddy_bench::drawing::{Layout, draw};
use eddy_bench::explanation::{Event, Explanation, Record};
use maud::{Markup, PreEscaped, html};

use super::links::Links;
use super::modules::Module;

/// The style sheet of the picture, which an exported picture contains too.
const STYLE: &str = include_str!("assets/story/story.css");

/// The modules that walk through the events.
pub(super) const MODULES: [Module; 3] = files! {
    "assets/story": "story.js" "walk.js" "export.js";
};

/// Returns the sentence of an explanation as the heading of a page.
pub(super) fn heading(story: &Explanation) -> Markup {
    html! {
        h1.claim {
            @match &story.cause {
                Some(cause) => { b { (story.claim) ":" } " " (cause) "." }
                None => { b { (story.claim) "." } }
            }
        }
        @if let Some(replay) = story.replay_summary() { p { (replay) } }
    }
}

/// Returns the picture of an explanation with its events.
pub(super) fn figure(story: &Explanation, links: &Links<'_>) -> Markup {
    html! {
        style id="story-style" { (PreEscaped(STYLE)) }
        figure.story id="story" data-name=(story.anomaly) {
            (drawings(story))
            div.walk hidden {
                button type="button" data-walk="back" aria-label="Previous event" { "←" }
                button type="button" data-walk="next" aria-label="Next event" { "→" }
                p aria-live="polite" {}
                span.save {
                    button type="button" data-save="svg" { "Save SVG" }
                    " " button type="button" data-save="png" { "Save PNG" }
                }
            }
            ol.events {
                @for (number, event) in story.events.iter().enumerate() {
                    li id={ "event-" (number + 1) } data-event=(number) { (sentence(event, links)) }
                }
            }
        }
    }
}

/// Returns the picture of a further explanation, without controls.
pub(super) fn pictures(story: &Explanation) -> Markup {
    html! { div.story { (drawings(story)) } }
}

/// Returns the picture for wide and for narrow screens, of which the page shows one.
fn drawings(story: &Explanation) -> Markup {
    let drawn = |layout| PreEscaped(draw(story, layout));
    html! {
        div.wide { (drawn(Layout::Wide)) }
        div.narrow { (drawn(Layout::Narrow)) }
    }
}

fn sentence(event: &Event, links: &Links<'_>) -> Markup {
    let time = format!("{:.3} s", event.at.as_secs_f64());
    let link = match event.record {
        Record::Operation(index) => links
            .place(index)
            .map(|place| (place, format!("operation {index}"))),
        Record::Message(id) if links.has_messages() => {
            Some((format!("messages.html#m={id}"), format!("message {id}")))
        }
        Record::Message(_) | Record::Fault(_) => None,
    };
    html! {
        span.time { (time) }
        span.text { (event.text) }
        @if let Some((place, name)) = link { a href=(place) { (name) } }
    }
}
