//! The player: one page that holds every message of a run and shows the cluster at any moment of it.
//!
//! The page contains its data as compressed columns. Its modules in `assets/player` draw the cluster,
//! the bar of time, and the messages over time; it needs only a browser.

use eddy_bench::recording::{Recording, Sources};
use eddy_bench::trace::{Log, StateLog};
use maud::{Markup, PreEscaped, html};

use super::modules::{self, Module};
use super::page;

const STYLE: &str = include_str!("assets/player/player.css");

/// The elements of the page, which its modules fill.
const ELEMENTS: &str = include_str!("assets/player/player.html");

const MODULES: [Module; 26] = files! {
    "assets/player": "address.js" "arrows.js" "clock.js" "contradiction.js" "details.js" "filter.js" "keys.js" "known.js" "lanes.js"
        "legend.js" "load.js" "log.js" "marks.js" "messages.js" "notes.js" "page.js" "playback.js" "player.js" "scene.js" "selection.js"
        "span.js" "steering.js" "surface.js" "timebar.js" "units.js" "unpack.js";
};

/// Returns a page with the player, which `entry` starts. `data` is what the page knows, and `own` are modules beside those of
/// the player.
pub(crate) fn player_page(
    title: &str,
    nav: &Markup,
    data: &Markup,
    entry: &str,
    own: &[Module],
) -> String {
    let content = html! {
        (PreEscaped(ELEMENTS))
        (data)
        (modules::run(entry, &[&MODULES, own].concat()))
    };
    let style = [modules::CLUSTER_STYLE, STYLE].concat();
    page::render(title, &style, nav, &content)
}

/// Returns the page of a run's messages.
pub(super) fn page(shown: &Sources<'_, '_>, states: &StateLog, log: &Log) -> String {
    let [columns, bodies] = Recording::new(shown)
        .with_states(states)
        .with_log(log)
        .packed();
    let data = html! {
        script #data type="application/octet-stream" { (PreEscaped(columns)) }
        script #bodies type="application/octet-stream" { (PreEscaped(bodies)) }
    };
    let title = format!("Player · {}", shown.workload);
    let nav = page::nav("messages.html", true);
    player_page(&title, &nav, &data, "page.js", &[])
}
