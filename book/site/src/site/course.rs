//! The reading order of the lessons, and the index page that shows it.

use maud::{Html, html};

use crate::lesson::RenderedMarkdown;

/// The path of lesson 0, the introduction. Unlike the other lessons, it is not the README of a challenge.
pub(super) const BASICS_PATH: &str = "docs/basics.md";

/// The introductory text for the index page and for link previews.
pub(super) const TAGLINE: &str = "Each lesson starts with a program that fails and ends with one that survives. \
    The cluster runs in your browser, so you can partition it, crash its nodes and see what the checker finds.";

/// The part of the course that a lesson belongs to.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    /// A lesson that solves Fly.io challenges. The field lists their numbers, such as `3a`.
    Official(&'static [&'static str]),
    /// A lesson on a Maelstrom workload that is not a Fly.io challenge.
    Maelstrom,
    /// Further reading for the preceding lesson. The index page gives a companion no number and no card of its own.
    /// Instead, the preceding lesson's card links to it.
    Companion,
    /// A lesson on a workload that only Eddy, this project's test harness, provides.
    Eddy,
}

/// A lesson's place in the course.
pub(super) struct LessonEntry {
    /// The name of the lesson's directory in `challenges/`.
    pub name: &'static str,
    part: Part,
}

const fn entry(name: &'static str, part: Part) -> LessonEntry {
    LessonEntry { name, part }
}

/// The lessons in reading order. The top-level README links to them in the same order.
pub(super) const LESSONS: [LessonEntry; 14] = [
    entry("echo", Part::Official(&["1"])),
    entry("unique-ids", Part::Official(&["2"])),
    entry("broadcast", Part::Official(&["3a", "3b", "3c", "3d", "3e"])),
    entry("g-counter", Part::Official(&["4"])),
    entry("kafka", Part::Official(&["5a", "5b", "5c"])),
    entry("txn-rw-register", Part::Official(&["6a", "6b", "6c"])),
    entry("g-set", Part::Maelstrom),
    entry("pn-counter", Part::Maelstrom),
    entry("lin-kv", Part::Maelstrom),
    entry("raft", Part::Companion),
    entry("txn-list-append", Part::Maelstrom),
    entry("leader-election", Part::Eddy),
    entry("orders", Part::Eddy),
    entry("jobs", Part::Eddy),
];

/// A further page of a lesson that has a cluster of its own.
pub(super) struct Sequel {
    /// The page's path in the repository.
    pub path: &'static str,
    /// The scenario with which the page opens.
    pub run: &'static str,
    /// The step with which the page opens, which is the program that its text arrives at.
    pub step: &'static str,
}

pub(super) const SEQUELS: [Sequel; 3] = [
    Sequel {
        path: "challenges/broadcast/FAILOVER.md",
        run: "stranded",
        step: "failover",
    },
    Sequel {
        path: "challenges/kafka/FAILOVER.md",
        run: "failover",
        step: "failover",
    },
    Sequel {
        path: "challenges/lin-kv/RAFT.md",
        run: "deposed",
        step: "simple",
    },
];

/// A lesson's card on the index page.
pub(super) struct Card {
    pub entry: &'static LessonEntry,
    pub lesson: RenderedMarkdown,
    /// The number of steps in the lesson, for the progress bar. A lesson develops its solution in *steps*, each of
    /// which is a complete program.
    pub step_count: usize,
}

/// The URLs of lesson 0, the runtime's lesson, the glossary and the top-level README.
pub(super) struct Links {
    pub basics: String,
    pub runtime: String,
    pub glossary: String,
    pub readme: String,
}

/// Returns the navigation links of lesson 0. `root` is the relative path from that page to the site's root.
pub(super) fn basics_nav(root: &str, links: &Links) -> Html {
    let first_lesson = LESSONS[0].name;
    html! {
        b { "lesson 0" }
        a href=(links.glossary) { "glossary" }
        span.others { a.after href={ (root) "challenges/" (first_lesson) "/index.html" } { (first_lesson) } }
    }
}

/// Returns the content of the index page.
pub(super) fn render_index(cards: &[Card], links: &Links) -> Html {
    html! {
        header.hero {
            h1 { "Distributed systems that run while you read" }
            p.question { (TAGLINE) }
            p { a #start href=(links.basics) { "Start with lesson 0" } }
            p {
                "The lessons solve Fly.io's Gossip Glomers challenges and every other Maelstrom workload in Rust. You can "
                a href=(links.readme) { "run the solutions yourself" } ", "
                a href=(links.runtime) { "build their runtime" } ", or write your own solutions in JavaScript without installing anything. The "
                a href=(links.glossary) { "glossary" } " defines their terms."
            }
        }
        section.course {
            a.basics href=(links.basics) {
                b { span.number { "0" } "How the tests work" }
                span { "Nodes, clients, faults and checkers. Read this first if Maelstrom is new to you." }
            }
            h2 { "The Gossip Glomers challenges" }
            (lesson_list(cards, |part| matches!(part, Part::Official(_))))
            h2 { "More Maelstrom workloads" }
            (lesson_list(cards, |part| part == Part::Maelstrom))
            h2 { "Beyond Maelstrom" }
            (lesson_list(cards, |part| part == Part::Eddy))
        }
    }
}

/// Renders the card of each lesson whose `Part` satisfies `is_shown`. Lessons are numbered across the whole course, so
/// the list does not always start at 1.
fn lesson_list(cards: &[Card], is_shown: impl Fn(Part) -> bool) -> Html {
    let is_companion = |card: &&Card| card.entry.part == Part::Companion;
    let numbered_cards = cards
        .iter()
        .enumerate()
        .filter(|(_, card)| !is_companion(card))
        .zip(1..);
    html! {
        ol.lessons {
            @for ((index, card), number) in numbered_cards {
                @if is_shown(card.entry.part) {
                    (card.render(number, cards.get(index + 1).filter(is_companion)))
                }
            }
        }
    }
}

impl Card {
    fn render(&self, number: usize, companion: Option<&Card>) -> Html {
        let LessonEntry { name, part } = self.entry;
        html! {
            li value=(number) data-lesson=(name) {
                a.lesson href={ "challenges/" (name) "/index.html" } {
                    @if let Some(picture) = &self.lesson.first_image {
                        img src={ "challenges/" (name) "/" (picture) } alt="" loading="lazy";
                    }
                    b { span.number { (number) } span.title { (self.lesson.title) } }
                    span { (self.lesson.intro) }
                }
                p.progress { progress max=(self.step_count) value="0" aria-label="Steps that you have run" {} output {} }
                @if let Part::Official(challenges) = part {
                    p.tasks {
                        "Write your own:"
                        @for challenge in *challenges {
                            " " a href={ "challenges/" (name) "/own.html#" (challenge) } data-challenge=(challenge) { (challenge) }
                        }
                    }
                }
                @if let Some(companion) = companion {
                    p { "Further reading: " a href={ "challenges/" (companion.entry.name) "/index.html" } { (companion.lesson.title) } }
                }
            }
        }
    }
}
