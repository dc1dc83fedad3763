//! Renders the adversary's moves on a run's index page.

use eddy_bench::explanation::Explanation;
use eddy_bench::text::counted;
use eddy_bench::trace::{AdversaryMove, adversary_moves};
use maud::{Markup, html};

use crate::history::History;

/// The number of moves that are visible by default. They cover about five rounds.
const VISIBLE_MOVES: usize = 20;

/// Renders the moves that led up to the anomaly, followed by a collapsed list of all moves. Renders nothing if the run
/// had no adversary.
pub(super) fn moves(history: &History, explanation: Option<&Explanation>) -> Markup {
    let all = adversary_moves(history);
    let events = explanation.into_iter().flat_map(|it| &it.events);
    let end = events.map(|event| event.at).max();
    let before_anomaly = &all[..all.partition_point(|it| Some(it.at) <= end)];
    let last = &before_anomaly[before_anomaly.len().saturating_sub(VISIBLE_MOVES)..];
    html! {
        @if !all.is_empty() { h2 { "The adversary's moves" } }
        @if !last.is_empty() {
            p.quiet { "These led up to the anomaly." }
            (lines(last))
        }
        @if last.len() < all.len() {
            details { summary { "All " (counted(all.len(), "move")) } (lines(&all)) }
        }
    }
}

fn lines(moves: &[AdversaryMove<'_>]) -> Markup {
    html! { pre.why { @for line in moves { (line) "\n" } } }
}
