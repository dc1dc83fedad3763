//! Renders a run's warnings. Warnings that prove a bug come first, because the verdict may not reflect them.

use eddy_bench::runner::Warning;
use maud::{Markup, html};

/// Returns whether any of the warnings proves a bug.
pub(super) fn prove_bug(warnings: &[Warning]) -> bool {
    warnings.iter().any(|warning| warning.kind.proves_bug())
}

/// Shows the warnings that prove a bug.
pub(super) fn bugs(warnings: &[Warning]) -> Markup {
    html! {
        @if prove_bug(warnings) {
            section.bugs {
                h2 { "Warnings that prove a bug" }
                (list(warnings.iter().filter(|warning| warning.kind.proves_bug())))
            }
        }
    }
}

/// Shows all other warnings, and the remarks of the checker.
pub(super) fn others(warnings: &[Warning], remarks: &[String]) -> Markup {
    let others = warnings.iter().filter(|warning| !warning.kind.proves_bug());
    html! {
        @if others.clone().next().is_some() || !remarks.is_empty() {
            h2 { "Warnings" }
            (list(others))
            @for remark in remarks { p { (remark) } }
        }
    }
}

/// Lists each kind once, with its total count and its first example.
fn list<'a>(warnings: impl Iterator<Item = &'a Warning>) -> Markup {
    let warnings: Vec<&Warning> = warnings.collect();
    html! {
        ul.warnings {
            @for of_kind in warnings.chunk_by(|a, b| a.kind == b.kind) {
                @let count = of_kind.iter().map(|warning| warning.count).sum();
                @let nodes: Vec<&str> = of_kind.iter().filter_map(|warning| warning.node.as_deref()).collect();
                li {
                    b { (of_kind[0].kind.counted(count)) }
                    @if !nodes.is_empty() { " (" (nodes.join(", ")) ")" }
                    @if count == 1 { ": " } @else { ". The first: " }
                    (of_kind[0].first)
                }
            }
        }
    }
}
