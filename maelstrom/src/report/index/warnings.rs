//! Renders a run's warnings. Some warnings prove that a node has a bug, even if the checker found the history valid.
//! Those warnings are shown first.

use eddy_harness::ending::proofs;
use eddy_harness::warning::{Warning, Weight};
use maud::{Markup, html};

/// Renders the warnings that prove a bug. If the page `explains_stall`, it already shows those of the recovery check.
pub(super) fn render_bug_warnings(warnings: &[Warning], explains_stall: bool) -> Markup {
    let bugs = proofs(warnings)
        .filter(|warning| !(explains_stall && warning.kind.recovery_status().is_some()));
    html! {
        @if bugs.clone().next().is_some() {
            section.bugs {
                h2 { "Warnings that prove a bug" }
                (render_list(bugs))
            }
        }
    }
}

/// Renders the warnings that do not prove a bug, followed by the checker's remarks.
pub(super) fn render_other_warnings(warnings: &[Warning], remarks: &[String]) -> Markup {
    let other_warnings = warnings
        .iter()
        .filter(|warning| warning.kind.weight() != Weight::Proof);
    html! {
        @if other_warnings.clone().next().is_some() || !remarks.is_empty() {
            h2 { "Warnings" }
            (render_list(other_warnings))
            @for remark in remarks { p { (remark) } }
        }
    }
}

/// Renders one list item for each kind of warning. The item shows how often the warning occurred, and describes the
/// first occurrence.
fn render_list<'a>(warnings: impl Iterator<Item = &'a Warning>) -> Markup {
    let warnings: Vec<&Warning> = warnings.collect();
    html! {
        ul.warnings {
            @for same_kind in warnings.chunk_by(|a, b| a.kind == b.kind) {
                @let count = same_kind.iter().map(|warning| warning.count).sum();
                @let nodes: Vec<&str> = same_kind.iter().filter_map(|warning| warning.node.as_deref()).collect();
                li {
                    b { (same_kind[0].kind.counted(count)) }
                    @if !nodes.is_empty() { " (" (nodes.join(", ")) ")" }
                    @if count == 1 { ": " } @else if nodes.len() > 1 { ". For example: " } @else { ". The first: " }
                    (same_kind[0].first)
                }
            }
        }
    }
}
