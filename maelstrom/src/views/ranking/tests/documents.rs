//! Tests the Markdown, the page and the exports.

use eddy_harness::analysis::ending::Statement;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

use super::*;
use crate::check::{AbortCause, Verdict};
use crate::results::RunResult;
use crate::tuning::tests::storm as flood;

#[test]
fn only_your_rows_are_bold_in_documents() {
    let rankings = [rank("3d", "node", &broadcast(3.0, [130.0, 250.0], 0.4))];
    let markdown = markdown::to_markdown(&rankings);
    let bold = Vec::from_iter(markdown.lines().filter(|line| line.starts_with("| **")));
    assert!(
        matches!(bold[..], [row] if row.starts_with("| **node** | 3.00 |")),
        "{markdown}"
    );
    assert!(page::to_html(&rankings).contains("<strong>node</strong>"));
}

/// Returns the first cell of each row in each table, and the text of each paragraph.
fn parse_markdown(markdown: &str) -> (Vec<Vec<String>>, Vec<String>) {
    let mut tables: Vec<Vec<Vec<String>>> = Vec::new();
    let mut paragraphs = Vec::new();
    let mut text = String::new();
    for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
        match event {
            Event::Start(Tag::Table(_)) => tables.push(Vec::new()),
            Event::Start(Tag::TableHead | Tag::TableRow) => tables.last_mut().unwrap().push(vec![]),
            Event::Start(Tag::TableCell | Tag::Paragraph) => text.clear(),
            Event::Text(part) => text += &part,
            Event::End(TagEnd::TableCell) => {
                let row = tables.last_mut().unwrap().last_mut().unwrap();
                row.push(text.clone());
            }
            Event::End(TagEnd::Paragraph) => paragraphs.push(text.clone()),
            _ => {}
        }
    }
    let names = |rows: &Vec<Vec<String>>| rows[1..].iter().map(|row| row[0].clone()).collect();
    (tables.iter().map(names).collect(), paragraphs)
}

#[test]
fn readme_folds_away_the_rows_that_your_program_was_not_compared_with() {
    let rankings = [rank("3d", "node", &broadcast(24.0, [330.0, 650.0], 100.0))];
    let (tables, _) = parse_markdown(&markdown::to_markdown(&rankings));
    assert_eq!(
        tables[0],
        [
            "node",
            "Glomers: simple",
            "Glomers: hardened, 600 ms",
            "Glomers: hardened, 900 ms",
            "Fly.io's limit, 3d",
            "Fly.io's limit, 3e"
        ]
    );
    assert_eq!(tables[1].len(), rankings[0].rows().len() - 4);
}

/// Returns a run with a valid history, and a warning of each kind.
fn run_with(kinds: &[WarningKind]) -> RunResult {
    let mut result = SuiteResult::example("4", &[&[("msgs_per_op", 9.0)]]);
    let mut run = result.runs.remove(0);
    run.revise(|_, warnings| {
        warnings.extend(kinds.iter().map(|&kind| Warning {
            kind,
            node: None,
            count: 1,
            first: "n0 wrote `Up. Waiting` at 1.5 s. It had logged:\n{}".to_owned(),
            subject: Box::default(),
        }));
    });
    run
}

fn rank_runs(runs: Vec<RunResult>, partition_runs: Vec<RunResult>) -> Ranking {
    let result_of = |runs| SuiteResult {
        runs,
        ..SuiteResult::example("4", &[])
    };
    let mut result = result_of(runs);
    result.with_partitions =
        (!partition_runs.is_empty()).then(|| Box::new(result_of(partition_runs)));
    rank_result("4", "node", result)
}

#[test]
fn readme_has_one_paragraph_on_the_worst_failure() {
    let storm = || run_with(&[WarningKind::Storm]);
    let bad_line = || run_with(&[WarningKind::MalformedLine]);
    let crash = || RunResult::of_error(AbortCause::Node, &anyhow::anyhow!("n0 crashed."));
    let mut invalid = run_with(&[]);
    invalid.revise(|observations, _| {
        observations.verdict = Verdict::Invalid;
        observations.failures.insert("wrong-sum".to_owned());
        observations.statement = Some(Statement::new("n0 read 4 instead of 5."));
    });
    let mut conclusions = Vec::new();
    for (runs, partition_runs, cell) in [
        (vec![bad_line()], vec![], "wrong"),
        (vec![bad_line(), crash()], vec![], "wrong"),
        (vec![crash()], vec![invalid], "wrong"),
        (vec![storm()], vec![], "stopped"),
        (vec![flood()], vec![], "stopped"),
        (vec![flood()], vec![crash()], "wrong"),
        (
            vec![run_with(&[WarningKind::Storm, WarningKind::MalformedLine])],
            vec![],
            "wrong",
        ),
    ] {
        let markdown = markdown::to_markdown(&[rank_runs(runs, partition_runs)]);
        let row = markdown.lines().find(|line| line.starts_with("| **node"));
        assert!(row.unwrap().ends_with(&format!("| {cell} |")), "{markdown}");
        assert!(markdown.contains(&format!("\n- {cell}: ")), "{markdown}");
        let (_, paragraphs) = parse_markdown(&markdown);
        conclusions.extend(
            paragraphs
                .into_iter()
                .filter(|text| text.starts_with("node")),
        );
    }
    expect![[r#"
        node meets Maelstrom's checks, but fails one of Eddy's own: n0 wrote `Up. Waiting` at 1.5 s. Its metrics do not count.
        node fails: n0 crashed. Its metrics do not count.
        node breaks a rule of the workload itself with partitions: n0 read 4 instead of 5. Its metrics do not count.
        node exceeds Eddy's own limit on messages, with no wrong answer until then. Maelstrom would not have stopped the run. n0 wrote `Up. Waiting` at 1.5 s. Its metrics do not count.
        node exceeds Eddy's own limit on messages, with no wrong answer until then. Maelstrom would not have stopped the run. The nodes sent more than 1 messages in the first 0.0 s, far more than the challenge allows. Its metrics do not count.
        node fails with partitions: n0 crashed. Its metrics do not count.
        node meets Maelstrom's checks, but fails one of Eddy's own: n0 wrote `Up. Waiting` at 1.5 s. Its metrics do not count."#]].assert_eq(&conclusions.join("\n"));
}

#[test]
fn stopped_program_is_not_compared() {
    assert_eq!(
        standing(&rank_runs(vec![flood()], vec![])).sentence,
        "node is not compared, because it sent more messages than Eddy allows."
    );
}

#[test]
fn readme_has_no_table_without_your_program() {
    let mut without_yours = rank("6c", "other", &[]);
    without_yours.entries.retain(|entry| !entry.is_yours());
    let rankings = [rank_runs(vec![run_with(&[])], vec![]), without_yours];
    let (tables, _) = parse_markdown(&markdown::to_markdown(&rankings));
    assert_eq!(tables.len(), 1);
}

#[test]
fn readme_explains_only_those_of_our_rows_that_it_shows() {
    let mut rankings = [rank("3d", "node", &broadcast(3.0, [130.0, 250.0], 0.4))];
    let explained = |rankings: &[Ranking]| {
        let markdown = markdown::to_markdown(rankings);
        ["rows named Glomers", "wrong on purpose"].map(|words| markdown.contains(words))
    };
    assert_eq!(explained(&rankings), [true, false]);
    rankings[0].shows_steps = true;
    assert_eq!(explained(&rankings), [true, true]);
    rankings[0].entries.retain(Entry::is_yours);
    assert_eq!(explained(&rankings), [false, false]);
}

#[test]
fn name_of_a_program_stays_text_in_markdown() {
    for name in ["<b>[a](b)|*c*", "# a", "1. a", "- a"] {
        let rankings = [rank("3d", name, &broadcast(0.5, [130.0, 250.0], 0.4))];
        let (tables, paragraphs) = parse_markdown(&markdown::to_markdown(&rankings));
        assert!(tables[0].contains(&name.to_owned()), "{tables:?}");
        let expected = standing(&rankings[0]).text();
        assert!(
            expected.starts_with(name) && paragraphs.contains(&expected),
            "{paragraphs:?}"
        );
    }
}

#[test]
fn name_of_a_program_stays_text() {
    let name = "=<b>[a](b)|,\"";
    let rankings = [rank("3d", name, &broadcast(24.0, [180.0, 200.0], 0.4))];
    let in_html = "<strong>=&lt;b&gt;[a](b)|,&quot;</strong>";
    assert!(page::to_html(&rankings).contains(in_html));
    let chart = rankings[0].to_svg(Layout::Wide);
    let chart = roxmltree::Document::parse(&chart).unwrap();
    assert!(chart.descendants().any(|node| node.text() == Some(name)));
    let csv = export::to_csv(&rankings);
    let records = Vec::from_iter(
        csv::Reader::from_reader(csv.as_bytes())
            .into_records()
            .map(Result::unwrap),
    );
    let yours = records.iter().find(|record| &record[2] == "yours").unwrap();
    assert_eq!(yours[1], format!("'{name}"));
}
