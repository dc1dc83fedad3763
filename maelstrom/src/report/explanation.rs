//! Renders the explanation of an anomaly as HTML. An explanation consists of a diagram, and one sentence for each event
//! in the diagram.
//!
//! The diagram is drawn in both a wide and a narrow layout, and the style sheet selects which layout to show. The
//! sentences are folded, and the arrow keys step through them.

use eddy_harness::analysis::explanation::{Event, Explanation, Record};
use eddy_inspect::drawing::{Layout, draw};
use maud::{Html, html};

use super::links::Links;
use super::modules::Module;

/// The diagram's style sheet, which is also embedded in exported images.
const STYLE: &str = include_str!("assets/story/story.css");

/// The JavaScript modules that step through the events.
pub(super) const MODULES: [Module; 3] = files! {
    "assets/story": "story.js" "walk.js" "export.js";
};

/// Renders an explanation's diagram and its list of events.
pub(super) fn render_figure(explanation: &Explanation, links: &Links<'_>) -> Html {
    html! {
        style id="story-style" { (Html::from_already_escaped_const(STYLE)) }
        figure.story id="story" data-name=(explanation.anomaly) {
            (render_layouts(explanation))
            div.walk hidden {
                button type="button" data-walk="back" aria-label="Previous event" { "←" }
                button type="button" data-walk="next" aria-label="Next event" { "→" }
                p aria-live="polite" {}
                span.save {
                    button type="button" data-save="svg" { "Save SVG" }
                    " " button type="button" data-save="png" { "Save PNG" }
                }
            }
            details {
                summary { "The events as a list" }
                ol.events {
                    @for (index, event) in explanation.events.iter().enumerate() {
                        li id={ "event-" (index + 1) } data-event=(index) { (render_event(event, links)) }
                    }
                }
            }
        }
    }
}

/// Renders an explanation's diagram without buttons or a list of events. A page renders its main anomaly with
/// `render_figure`, and any other anomalies with this function.
pub(super) fn render_static_diagram(explanation: &Explanation) -> Html {
    html! { figure.story { (render_layouts(explanation)) } }
}

/// Renders the diagram in both layouts. The page shows the layout that fits the screen.
fn render_layouts(explanation: &Explanation) -> Html {
    let render = |layout| Html::from_already_escaped(draw(explanation, layout));
    html! {
        div.wide { (render(Layout::Wide)) }
        div.narrow { (render(Layout::Narrow)) }
    }
}

fn render_event(event: &Event, links: &Links<'_>) -> Html {
    let time = format!("{:.3} s", event.at.as_secs_f64());
    let link = match event.record {
        Record::Operation(index) => links
            .timeline_url(index)
            .map(|url| (url, format!("operation {index}"))),
        Record::Message(id) if links.has_messages() => {
            Some((format!("messages.html#m={id}"), format!("message {id}")))
        }
        Record::Message(_) | Record::Fault(_) => None,
    };
    html! {
        span.time { (time) }
        span.text { (event.text) }
        @if let Some((url, name)) = link { a href=(url) { (name) } }
    }
}
