//! A catalog of the anomalies that checkers report. For each anomaly, the catalog gives the meaning, the usual cause
//! and an example.
//!
//! The catalog is parsed from `anomalies.md`. It is shown in three places: on the page `anomalies.html`, below the
//! explanation of a failed run, and in the terminal (see [`format_as_text`]).

use std::sync::LazyLock;

use eddy_harness::tools::names::similar;
use eddy_harness::workload::ANOMALY_REFERENCE;
use maud::html;

use super::page;

/// All anomalies, grouped by workload.
static GROUPS: LazyLock<Vec<Group>> = LazyLock::new(|| parse_groups(ANOMALY_REFERENCE));

/// The prefix that marks an anomaly's usual cause in `anomalies.md`.
const MISTAKE_PREFIX: &str = "Usual mistake: ";

/// An anomaly that a checker can report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Anomaly {
    /// The anomaly's names. The first is the name that checkers report, and the rest are aliases.
    names: Vec<&'static str>,
    /// What the anomaly means, in complete sentences.
    pub meaning: String,
    /// The mistake that usually causes the anomaly.
    pub mistake: String,
    /// A short history that shows the anomaly.
    example: String,
}

/// The anomalies that can occur in one workload, or in several related workloads.
#[derive(Clone, Debug)]
struct Group {
    title: &'static str,
    /// The workloads that the group applies to. Empty if the group applies to all workloads.
    workloads: Vec<&'static str>,
    /// The anomalies, simplest first.
    anomalies: Vec<Anomaly>,
}

fn parse_groups(markdown: &'static str) -> Vec<Group> {
    let groups = markdown.split("\n# ").skip(1).map(|group| {
        let mut sections = group.split("\n## ");
        let heading = sections.next().unwrap_or_default().trim();
        let (title, workloads) = split_heading(heading);
        Group {
            title,
            workloads,
            anomalies: sections.map(Anomaly::parse).collect(),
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
    /// Returns the HTML `id` of an anomaly's section in `anomalies.html`.
    fn element_id(&self, anomaly: &Anomaly) -> String {
        match self.workloads.first() {
            Some(workload) => format!("{workload}-{}", anomaly.name()),
            None => anomaly.name().to_owned(),
        }
    }
}

impl Anomaly {
    fn parse(section: &'static str) -> Anomaly {
        let mut paragraphs = section.trim_end().split("\n\n");
        let mut next_paragraph = || paragraphs.next().unwrap_or_default();
        let (name, aliases) = split_heading(next_paragraph());
        Anomaly {
            names: [name].into_iter().chain(aliases).collect(),
            meaning: next_paragraph().replace('\n', " "),
            mistake: next_paragraph()
                .trim_start_matches(MISTAKE_PREFIX)
                .replace('\n', " "),
            example: next_paragraph().trim_start().replace("\n    ", "\n"),
        }
    }

    /// Returns the name that checkers report.
    pub(super) fn name(&self) -> &'static str {
        self.names[0]
    }
}

/// Looks up an anomaly of `workload` by name. Returns the HTML `id` of the anomaly's section in `anomalies.html`, and
/// the anomaly itself.
pub(super) fn find_by_name(workload: &str, name: &str) -> Option<(String, &'static Anomaly)> {
    let applies_to_workload =
        |group: &&Group| group.workloads.is_empty() || group.workloads.contains(&workload);
    GROUPS.iter().filter(applies_to_workload).find_map(|group| {
        let anomaly = group
            .anomalies
            .iter()
            .find(|anomaly| anomaly.name() == name)?;
        Some((group.element_id(anomaly), anomaly))
    })
}

/// Renders the page that lists all anomalies. The page is stored with the other pages of a run. If `has_messages` is
/// set, the navigation bar includes a link to the run's `messages.html`.
pub(super) fn render_page(has_messages: bool) -> String {
    let content = html! {
        h1 { "Anomalies" }
        p.quiet { "What checkers find, the usual mistake behind it, and an example of each." }
        @for group in &*GROUPS {
            h2 { (group.title) }
            @for anomaly in &group.anomalies {
                section id=(group.element_id(anomaly)) {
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

/// Returns the anomaly names that are similar to `name`, most similar first.
pub(crate) fn similar_names(name: &str) -> Vec<&'static str> {
    let anomalies = GROUPS.iter().flat_map(|group| &group.anomalies);
    similar(
        name,
        anomalies.flat_map(|anomaly| anomaly.names.iter().copied()),
    )
}

/// Formats the catalog as plain text. If `name` is given, only the anomalies with that name or alias are included.
pub(crate) fn format_as_text(name: Option<&str>) -> String {
    let mut text = String::new();
    for group in &*GROUPS {
        let is_wanted = |anomaly: &&Anomaly| name.is_none_or(|name| anomaly.names.contains(&name));
        let mut anomalies = group.anomalies.iter().filter(is_wanted).peekable();
        if anomalies.peek().is_some() {
            text += &format!("{}\n\n", group.title.to_uppercase());
        }
        for anomaly in anomalies {
            let names = anomaly.names.join(", ");
            let example = &anomaly.example;
            let meaning = &anomaly.meaning;
            let mistake = &anomaly.mistake;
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
    fn anomalies_have_unique_ids_and_complete_sentences() {
        let mut ids = BTreeSet::new();
        for group in &*GROUPS {
            for anomaly in &group.anomalies {
                assert!(ids.insert(group.element_id(anomaly)), "{}", anomaly.name());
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
        let id = |workload, name| find_by_name(workload, name).map(|(id, _)| id);
        assert_eq!(id("kafka", "G1a").as_deref(), Some("kafka-G1a"));
        assert_eq!(id("g-set", "lost").as_deref(), Some("broadcast-lost"));
        assert_eq!(id("echo", "G1a"), None);
    }

    #[test]
    fn catalog_text_is_filtered_by_name_and_similar_names_are_suggested() {
        let output = format_as_text(Some("split-brain"));
        assert!(output.starts_with("LEADER ELECTION"), "{output}");
        assert!(!output.contains("G1a"));
        assert!(format_as_text(None).contains("G1a") && format_as_text(Some("nothing")).is_empty());
        assert!(format_as_text(Some("phantom")).contains("\nG2-item, G2, write-skew, phantom\n"));
        assert_eq!(similar_names("lostwrite")[0], "lost-write");
        assert_eq!(similar_names("g1A")[0], "G1a");
        assert!(
            similar_names("nothing").is_empty(),
            "{:?}",
            similar_names("nothing")
        );
    }
}
