//! Renders the adversary section of a run's HTML report. The *adversary* is a fault injector that observes the run and
//! attacks the most important node, such as the leader. Each action of the adversary is called a *move*.

use eddy_harness::explanation::Explanation;
use eddy_harness::text::counted;
use eddy_harness::trace::{AdversaryMove, adversary_moves};
use maud::{Markup, html};

use crate::history::History;

/// The maximum number of moves that are visible when the page opens. The adversary attacks repeatedly, and each attack
/// takes several moves. This limit covers about five attacks.
const VISIBLE_MOVES: usize = 20;

/// Renders up to two lists of moves. If `explanation` describes an anomaly, a visible list shows the moves that led up
/// to the anomaly. A second, collapsed list shows all moves, but is omitted if all moves are already visible. Renders
/// nothing if the run had no adversary.
pub(super) fn render_moves(history: &History, explanation: Option<&Explanation>) -> Markup {
    let all_moves = adversary_moves(history);
    let events = explanation
        .into_iter()
        .flat_map(|explanation| &explanation.events);
    // Without an explanation, `anomaly_end` is `None`, and `moves_before_anomaly` is empty.
    let anomaly_end = events.map(|event| event.at).max();
    let moves_before_anomaly = &all_moves
        [..all_moves.partition_point(|adversary_move| Some(adversary_move.at) <= anomaly_end)];
    let visible_moves =
        &moves_before_anomaly[moves_before_anomaly.len().saturating_sub(VISIBLE_MOVES)..];
    html! {
        @if !all_moves.is_empty() { h2 { "The adversary's moves" } }
        @if !visible_moves.is_empty() {
            p.quiet { "These led up to the anomaly." }
            (render_move_list(visible_moves))
        }
        @if visible_moves.len() < all_moves.len() {
            details { summary { "All " (counted(all_moves.len(), "move")) } (render_move_list(&all_moves)) }
        }
    }
}

fn render_move_list(moves: &[AdversaryMove<'_>]) -> Markup {
    html! { pre.why { @for adversary_move in moves { (adversary_move) "\n" } } }
}
