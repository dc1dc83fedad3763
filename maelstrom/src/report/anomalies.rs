//! The anomalies that checkers find: what each name means, the usual mistake behind it, and an example.
//!
//! The source is `docs/anomalies.md`. The page `anomalies.html` and the sentences after an explanation are generated
//! from that file, and [`text`] formats it for a terminal.

use std::sync::LazyLock;

use eddy_bench::names::similar;
use maud::html;

use super::page;

/// Every anomaly, by workload.
static GROUPS: LazyLock<Vec<Group>> =
    LazyLock::new(|| read(include_str!("../../docs/anomalies.md")));

/// The prefix of the paragraph that describes the usual mistake.
const MISTAKE_PREFIX: &str = "Usual mistake: ";

/// An anomaly that a checker can report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// The name used in results, followed by its aliases.
    names: Vec<&'static str>,
    /// The meaning, in complete sentences.
    pub meaning: String,
    /// The mistake that usually causes the anomaly.
    pub mistake: String,
    /// A short history that shows the anomaly.
    example: String,
}

/// The anomalies of a group of workloads.
#[derive(Clone, Debug)]
struct Group {
    title: &'static str,
    /// The workloads; empty for all.
    workloads: Vec<&'static str>,
    /// The anomalies, the simplest first.
    anomalies: Vec<Anomaly>,
}

fn read(markdown: &'static str) -> Vec<Group> {
    let groups = markdown.split("\n# ").skip(1).map(|group| {
        let mut sections = group.split("\n## ");
        let heading = sections.next().unwrap_or_default().trim();
        let (title, workloads) = split_heading(heading);
        Group {
            title,
            workloads,
            anomalies: sections.map(Anomaly::read).collect(),
        }
    });
    groups.collect()
}

/// Splits a heading such as `name [one, two]` into the name and the bracketed items.
fn split_heading(heading: &'static str) -> (&'static str, Vec<&'static str>) {
    match heading.trim_end_matches(']').split_once(" [") {
        Some((name, items)) => (name, items.split(", ").collect()),
        None => (heading, Vec::new()),
    }
}

impl Group {
    /// Returns an anomaly's element ID on the page.
    fn id(&self, anomaly: &Anomaly) -> String {
        match self.workloads.first() {
            Some(workload) => format!("{workload}-{}", anomaly.name()),
            None => anomaly.name().to_owned(),
        }
    }
}

impl Anomaly {
    fn read(section: &'static str) -> Anomaly {
        let mut paragraphs = section.trim_end().split("\n\n");
        let mut next = || paragraphs.next().unwrap_or_default();
        let (name, others) = split_heading(next());
        Anomaly {
            names: [name].into_iter().chain(others).collect(),
            meaning: next().replace('\n', " "),
            mistake: next().trim_start_matches(MISTAKE_PREFIX).replace('\n', " "),
            example: next().trim_start().replace("\n    ", "\n"),
        }
    }

    /// Returns the name used in results.
    pub fn name(&self) -> &'static str {
        self.names[0]
    }
}

/// Looks up one of a workload's anomalies by name. Returns its element ID and the anomaly.
pub(super) fn of_name(workload: &str, name: &str) -> Option<(String, &'static Anomaly)> {
    let applies =
        |group: &&Group| group.workloads.is_empty() || group.workloads.contains(&workload);
    GROUPS.iter().filter(applies).find_map(|group| {
        let mut anomalies = group.anomalies.iter();
        let anomaly = anomalies.find(|anomaly| anomaly.name() == name)?;
        Some((group.id(anomaly), anomaly))
    })
}

/// Renders the page that lists all anomalies. It is stored with the other pages of a run.
pub(super) fn page(has_messages: bool) -> String {
    let content = html! {
        h1 { "Anomalies" }
        p.quiet { "What checkers find, the usual mistake behind it, and an example of each." }
        @for group in &*GROUPS {
            h2 { (group.title) }
            @for anomaly in &group.anomalies {
                section id=(group.id(anomaly)) {
                    h3 { (anomaly.name()) }
                    p { (anomaly.meaning) }
                    p { b { "Usual mistake. " } (anomaly.mistake) }
                    pre { (anomaly.example) }
                }
            }
        }
    };
    let style = "h3 { margin: 1.3rem 0 .2rem; font-size: 1rem; } p { margin: .2rem 0; }
section:target { outline: 2px solid var(--link); outline-offset: 6px; border-radius: 2px; }";
    let nav = page::nav("anomalies.html", has_messages);
    page::render("Anomalies · Eddy", style, &nav, &content)
}

/// Returns the names of anomalies that are similar to `name`, the most similar first.
pub fn nearest(name: &str) -> Vec<&'static str> {
    let all = GROUPS.iter().flat_map(|group| &group.anomalies);
    similar(name, all.flat_map(|anomaly| anomaly.names.iter().copied()))
}

/// Formats the anomalies called `name` as text, or all anomalies if `name` is `None`.
pub fn text(name: Option<&str>) -> String {
    let mut text = String::new();
    for group in &*GROUPS {
        let is_wanted = |anomaly: &&Anomaly| name.is_none_or(|name| anomaly.names.contains(&name));
        let mut anomalies = group.anomalies.iter().filter(is_wanted).peekable();
        if anomalies.peek().is_some() {
            text += &format!("{}\n\n", group.title.to_uppercase());
        }
        for anomaly in anomalies {
            let (names, example) = (anomaly.names.join(", "), &anomaly.example);
            let (meaning, mistake) = (&anomaly.meaning, &anomaly.mistake);
            let example = example.replace('\n', "\n      ");
            text += &format!(
                "{names}\n  {meaning}\n  {MISTAKE_PREFIX}{mistake}\n\n      {example}\n\n"
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_anomaly_has_a_unique_identifier_and_complete_sentences() {
        let mut ids = BTreeSet::new();
        for group in &*GROUPS {
            for anomaly in &group.anomalies {
                assert!(ids.insert(group.id(anomaly)), "{}", anomaly.name());
                for sentence in [&anomaly.meaning, &anomaly.mistake] {
                    assert!(sentence.ends_with('.'), "{}: {sentence}", anomaly.name());
                }
                assert!(!anomaly.example.is_empty(), "{}", anomaly.name());
            }
        }
        assert!(ids.len() > 70, "{ids:?}");
    }

    #[test]
    fn anomaly_lookup_depends_on_the_workload() {
        let id = |workload, name| of_name(workload, name).map(|(id, _)| id);
        assert_eq!(id("kafka", "G1a").as_deref(), Some("kafka-G1a"));
        assert_eq!(id("g-set", "lost").as_deref(), Some("broadcast-lost"));
        assert_eq!(id("echo", "G1a"), None);
    }

    #[test]
    fn text_contains_only_the_named_anomaly() {
        let found = text(Some("split-brain"));
        assert!(found.starts_with("LEADER ELECTION"), "{found}");
        assert!(!found.contains("G1a"));
        assert!(text(None).contains("G1a") && text(Some("nothing")).is_empty());
        assert!(text(Some("phantom")).contains("\nG2-item, G2, write-skew, phantom\n"));
        assert_eq!(nearest("lostwrite")[0], "lost-write");
        assert_eq!(nearest("g1A")[0], "G1a");
        assert!(nearest("nothing").is_empty(), "{:?}", nearest("nothing"));
    }
}
