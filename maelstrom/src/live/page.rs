//! Renders the live page, which lets the user watch and control a running cluster. This module provides only the HTML
//! skeleton. JavaScript modules fill in the content.

use std::time::Duration;

use maud::{Html, html};
use serde_json::json;

use super::Live;
use super::metrics::{LATENCY_AND_MESSAGE_WINDOW, RATE_WINDOW};
use crate::report::modules::{self, CLUSTER_STYLE, Module};
use crate::report::page::render;

const STYLE: &str = include_str!("assets/live.css");

/// The script that serves the page of a finished run after Eddy has exited.
pub(super) const SERVICE_WORKER: &str = include_str!("assets/worker.js");

const MODULES: [Module; 13] = files! {
    "assets": "live.js" "feed.js" "events.js" "orders.js" "ask.js" "rate.js" "selected.js" "happenings.js" "findings.js"
        "clock.js" "carried.js" "offline.js" "tools.js";
};

/// The clock speeds that the user can select, with their labels. A speed is the rate of the cluster's clock relative to
/// real time. At speed 0, the user advances the cluster one message at a time.
const CLOCK_SPEEDS: [(&str, &str); 4] = [
    ("1", "real time"),
    ("0.1", "1/10"),
    ("0.01", "1/100"),
    ("0", "message by message"),
];

pub(super) fn render_page(live: &Live) -> String {
    let workload = &live.workload;
    let data = json!({
        "nodes": live.settings.nodes,
        "requests": workload.requests(),
        "nemesis": live.has_nemesis,
        "resumed": live.is_resumed,
        // Whether the workload has a `load` option, as the `jobs` workload does. That option sets the request rate to a
        // fraction of the cluster's capacity.
        "load": live.settings.options.iter().any(|(name, _)| name == "load"),
    });
    let content = html! {
        (lost_notice())
        (top_bar(workload.name()))
        main {
            (cluster_panel())
            (sidebar())
        }
        (modules::render_json_data("data", &data))
        (modules::render_scripts("live.js", &MODULES))
    };
    let title = format!("{}, live", workload.name());
    let style = [CLUSTER_STYLE, STYLE].concat();
    render(&title, &style, &html! {}, &content)
}

/// Renders the notice that a page shows while Eddy does not answer. It must be a child of `body` to stay in view.
pub(super) fn lost_notice() -> Html {
    html! {
        p id="lost" role="alert" hidden {
            "This page has lost its connection to Eddy, and continues if Eddy answers again. "
            "If Eddy has ended, see its terminal."
        }
    }
}

fn top_bar(workload: &str) -> Html {
    let metric = |id: &str, label: &str, window: Duration| {
        html! { div { dt { (label) " " small { "last " (window.as_secs()) " s" } } dd id=(id) { "–" } } }
    };
    html! {
        header {
            h1 { (workload) " " span.quiet { "live" } }
            dl id="recent" {
                (metric("rate", "ops/s", RATE_WINDOW))
                (metric("cost", "msgs/op", LATENCY_AND_MESSAGE_WINDOW))
                (metric("median", "ms median", LATENCY_AND_MESSAGE_WINDOW))
                (metric("slowest", "ms p99", LATENCY_AND_MESSAGE_WINDOW))
            }
            a id="verdict" class="verdict running" href="#why" { "no verdict yet" }
            button id="stop" title="Heals all faults, runs the final operations and checks the history" { "End the run" }
            p id="metrics" hidden {}
            p id="over" hidden {}
        }
    }
}

fn cluster_panel() -> Html {
    html! {
        section id="stage" aria-label="Cluster" {
            div class="tools" role="toolbar" aria-label="Network faults" {
                button id="split" title="Partitions the nodes into two halves" { "Partition" }
                button id="heal" title="Ends the network faults from commands" disabled { "Heal" }
                button id="lose" aria-pressed="false" title="Loses a tenth of the messages between nodes" { "Lose 10 %" }
                button id="delay" aria-pressed="false" title="Delays a tenth of the messages by up to a second" { "Delay 10 %" }
                button id="duplicate" aria-pressed="false" title="Delivers a tenth of the messages twice" { "Duplicate 10 %" }
            }
            div id="picture" {}
            div id="states" hidden {}
            div id="legend" class="quiet" {}
            form id="clock" {
                output id="time" { "0.0 s" }
                fieldset {
                    legend.unseen { "Clock speed" }
                    @for (speed, speed_label) in CLOCK_SPEEDS {
                        label { input type="radio" name="pace" value=(speed) checked[speed == "1"]; (speed_label) }
                    }
                }
                button type="button" id="step" disabled { "Next message" }
                span id="clocks" class="quiet" {}
            }
        }
    }
}

fn sidebar() -> Html {
    html! {
        aside {
            section id="selected" aria-live="polite" {}
            section {
                h2 { "Send a request" }
                form id="ask" {}
                ol id="replies" aria-live="polite" {}
            }
            section {
                h2 { "Generated traffic" }
                form id="traffic" {}
            }
            section id="table" hidden {}
            section id="why" {
                h2 { "Verdict" }
                p id="judged" class="quiet" {}
                pre id="explanation" class="why" hidden {}
                div id="crashes" {}
            }
            section id="happenings" {
                div.row {
                    h2 { "Log" }
                    select id="what" aria-label="What the log shows" {
                        option value="operations" { "operations" }
                        option value="messages" { "messages between nodes" }
                        option value="lost" { "lost messages" }
                        option value="commands" { "manual commands" }
                        option value="notes" { "warnings" }
                    }
                    input id="find" type="search" placeholder="n2, read …" aria-label="Find in the log";
                }
                ol id="log" {}
            }
        }
    }
}
