//! Tests `eddy rank`. Its exports are read with real parsers.

use std::fs;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use serde_json::{Value as Json, json};

use crate::comparing::{
    can_simulate, create_test_directory, run_eddy, run_eddy_json, write_python_program,
};
use crate::executable::workspace_binary;

/// A broadcast node that sends each value to all nodes, until they acknowledge it. It replies to the client only after
/// half a second, when all nodes have the value.
const NODE: &str = r#"
import json, select, sys, time
values, unacknowledged, held = set(), {}, {}
def send(dest, body): print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
stdin, pending, tick = open(0, "rb", buffering=0), b"", time.monotonic()
while True:
    if select.select([stdin], [], [], max(0, tick - time.monotonic()))[0]:
        chunk = stdin.read(1 << 20)
        if not chunk: break
        *lines, pending = (pending + chunk).split(b"\n")
        for message in map(json.loads, lines):
            src, me, body = message["src"], message["dest"], message["body"]
            kind, reply = body["type"], {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
            if kind == "init": unacknowledged = {node: set() for node in body["node_ids"] if node != me}
            if kind == "read": reply["messages"] = [*values]
            if kind == "broadcast":
                values.add(body["message"])
                for waiting in unacknowledged.values(): waiting.add(body["message"])
            if kind == "batch":
                values.update(body["values"])
                reply = {"type": "ack", "values": body["values"]}
            if kind == "ack": unacknowledged[src].difference_update(body["values"])
            elif kind == "broadcast": held[time.monotonic() + 0.5] = (src, reply)
            else: send(src, reply)
    if (now := time.monotonic()) >= tick:
        tick = now + 0.3
        for node, waiting in unacknowledged.items():
            if waiting: send(node, {"type": "batch", "values": [*waiting]})
        for due in [due for due in held if due <= now]: send(*held.pop(due))
"#;

#[test]
fn all_has_a_table_and_a_chart_for_each_challenge_in_every_format() {
    let dir = create_test_directory();
    let text = run_eddy(&dir, "rank all", 0);
    let markdown = run_eddy(&dir, "rank all --markdown", 0);
    let page = fs::read_to_string(dir.path().join("store/rank/all.html")).unwrap();
    for part in ["s 3d and 3e (", " 4 (", "s 5b and 5c (", " 6c ("] {
        let title = format!("Challenge{part}");
        assert!(
            [&text, &markdown, &page]
                .iter()
                .all(|text| text.contains(&title)),
            "{title}"
        );
    }
    assert_eq!(page.matches("<div class=\"chart\">").count(), 4);
    assert_eq!(page.matches("src=").count(), 0);
    let json = run_eddy_json(&dir, "rank all --json", 0);
    assert_eq!(json[0]["challenges"], json!(["3d", "3e"]));
    assert_eq!(json.as_array().unwrap().len(), 4);
    for (index, challenge) in ["3d", "4", "5b", "6c"].into_iter().enumerate() {
        let alone = run_eddy_json(&dir, &format!("rank {challenge} --json"), 0);
        assert_eq!(json[index], alone, "{challenge}");
    }
}

/// The heading of each metric in the CSV, and its names in the JSON of a set and of any other workload.
const CSV_METRICS: [(&str, &str, &str); 11] = [
    ("msgs/op", "msgs/op", "msgs/op"),
    ("reply median ms", "reply-median-ms", "median ms"),
    ("reply max ms", "reply-max-ms", "max ms"),
    ("stable median ms", "median ms", ""),
    ("stable max ms", "max ms", ""),
    (
        "connected median ms",
        "connected-median-ms",
        "connected-median-ms",
    ),
    ("connected max ms", "connected-max-ms", "connected-max-ms"),
    ("healed-max-ms", "", "healed-max-ms"),
    ("lag ms", "", "lag ms"),
    ("bytes/op", "bytes/op", "bytes/op"),
    ("ok-fraction", "ok-fraction", "ok-fraction"),
];

/// Returns the row of the CSV that says the same as a program's JSON.
fn csv_row(challenge: &str, program: &Json) -> Vec<String> {
    let text = |value: &Json| value.as_str().unwrap().to_owned();
    let words =
        |key: &str| Vec::from_iter(program[key].as_array().unwrap().iter().map(text)).join(" ");
    let (runs, is_set) = match challenge {
        "3d" | "3e" => (3, true),
        "4" => (10, false),
        _ => (2, false),
    };
    let values = CSV_METRICS.map(|(heading, in_set, elsewhere)| {
        let worst = if heading == "ok-fraction" {
            "min"
        } else {
            "max"
        };
        let value = program["metrics"][if is_set { in_set } else { elsewhere }][worst].as_f64();
        value.map_or_default(|value| value.to_string())
    });
    let description = [
        challenge.to_owned(),
        text(&program["name"]),
        "Glomers".to_owned(),
        "simulated".to_owned(),
        runs.to_string(),
        text(&program["status"][challenge]),
    ];
    let remarks = [
        words("survives"),
        words("marks"),
        String::new(),
        String::new(),
    ];
    [&description[..], &values, &remarks].concat()
}

#[test]
fn csv_has_exactly_the_rows_of_the_json() {
    let dir = create_test_directory();
    let text = run_eddy(&dir, "rank all --csv", 0);
    let mut rows: Vec<Vec<String>> = csv::ReaderBuilder::new()
        .has_headers(false)
        .from_reader(text.as_bytes())
        .deserialize()
        .map(Result::unwrap)
        .collect();
    let header = [
        &["challenge", "program", "source", "bench", "runs", "result"][..],
        &CSV_METRICS.map(|(heading, ..)| heading),
        &["survives", "marks", "precision", "maelstrom"],
    ];
    assert_eq!(rows.remove(0), header.concat());

    let (mut ours, published): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| row[2] == "Glomers");
    let mut expected = Vec::new();
    let mut published_count = 0;
    for ranking in run_eddy_json(&dir, "rank all --json", 0)
        .as_array()
        .unwrap()
    {
        for challenge in ranking["challenges"].as_array().unwrap() {
            let programs = ranking["programs"].as_array().unwrap().iter();
            expected.extend(programs.map(|program| csv_row(challenge.as_str().unwrap(), program)));
        }
        published_count += ranking["published"].as_array().unwrap().len();
    }
    ours.sort();
    expected.sort();
    assert_eq!(ours, expected);
    assert_eq!(published.len(), published_count);
    let bounds = published.iter().find(|row| row[1] == "gAbelli").unwrap();
    assert_eq!(
        bounds.join("|"),
        "3d|gAbelli|https://github.com/gAbelli/fly-distributed-systems-challenges|maelstrom|||12|||270|390|||||||||\
         msgs/op: about; stable median ms: under; stable max ms: under|unknown"
    );
}

/// Returns the text of each cell in each row of the tables of a Markdown document, and the text of its first paragraph.
fn parse_markdown(markdown: &str) -> (Vec<Vec<String>>, String) {
    let mut rows = Vec::new();
    let mut paragraphs = Vec::new();
    let mut text = String::new();
    for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
        match event {
            Event::Start(Tag::TableHead | Tag::TableRow) => rows.push(Vec::new()),
            Event::Start(Tag::TableCell | Tag::Paragraph) => text.clear(),
            Event::Text(part) => text += &part,
            Event::End(TagEnd::TableCell) => rows.last_mut().unwrap().push(text.clone()),
            Event::End(TagEnd::Paragraph) => paragraphs.push(text.clone()),
            _ => {}
        }
    }
    (rows, paragraphs.remove(0))
}

#[test]
fn markdown_has_the_rows_of_the_console_and_leaves_a_readme_as_it_is() {
    let dir = create_test_directory();
    let markdown = run_eddy(&dir, "rank 4 --markdown", 0);
    let (rows, paragraph) = parse_markdown(&format!("My solutions.\n{markdown}"));
    assert_eq!(paragraph, "My solutions.");
    assert_eq!(
        rows[0].join("|"),
        "program|msgs/op|bytes/op|reply median ms|reply max ms|connected max ms|healed max ms|survives|4"
    );
    let text = run_eddy(&dir, "rank 4", 0);
    let console_rows: Vec<Vec<String>> = text
        .lines()
        .filter(|line| line.ends_with('✓'))
        .map(|line| {
            let cells = line
                .split("  ")
                .map(str::trim)
                .filter(|cell| !cell.is_empty());
            let mut cells =
                Vec::from_iter(cells.map(|cell| cell.replace("both", "partitions, crashes")));
            cells[0].insert_str(0, "Glomers: ");
            // Only the console has the median connected latency.
            cells.remove(5);
            cells
        })
        .collect();
    assert_eq!(console_rows.len(), 3, "{text}");
    assert_eq!(rows[1..], console_rows);
}

#[test]
fn table_of_3d_has_our_curve_and_fits_a_small_screen() {
    let dir = create_test_directory();
    let text = run_eddy(&dir, "rank 3d", 0);
    let (_, table) = text.split_once("\n\n").unwrap();
    assert!(table.lines().count() < 24, "{text}");
    let latencies = table
        .lines()
        .filter_map(|line| line.strip_prefix("  hardened, ")?.split(' ').next());
    assert_eq!(
        Vec::from_iter(latencies),
        ["110", "330", "480", "600", "900", "1100", "1700"]
    );
    assert!(!text.contains(" gossip ") && run_eddy(&dir, "rank 3d -v", 0).contains(" gossip "));
}

#[test]
#[ignore = "needs ptrace"]
fn other_options_run_our_solutions_and_leave_out_the_published_results() {
    let Some(counter) = workspace_binary("g-counter") else {
        return;
    };
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    fs::copy(counter, dir.path().join("mine")).unwrap();
    let suite = "[[suite]]\nname = 'small'\nbin = 'mine'\nfly = { msgs_per_op = 0.001 }\n\
                 options = '-w g-counter --node-count 2 --rate 20 --time-limit 5 --nemesis partition'";
    fs::write(dir.path().join("mine.toml"), suite).unwrap();
    let from_file = run_eddy_json(&dir, "rank --file mine.toml --seeds 1 --json", 0);
    let from_options =
        "rank 4 --bin ./mine --node-count 2 --rate 20 --time-limit 5 --limit msgs_per_op=0.001";
    let from_options = run_eddy_json(&dir, &format!("{from_options} --seeds 1 --json"), 0);
    for (json, test) in [(from_file, "small"), (from_options, "4")] {
        let programs = json["programs"].as_array().unwrap();
        let names = Vec::from_iter(
            programs
                .iter()
                .map(|program| program["name"].as_str().unwrap()),
        );
        assert_eq!(names, ["mine", "simple", "hardened", "hardened, local"]);
        assert_eq!(programs[0]["metrics"], programs[2]["metrics"]);
        assert_eq!(programs[0]["status"][test], "not solved");
    }
    let json = run_eddy_json(&dir, "rank 5c --rate 10 --seeds 1 --json", 0);
    assert_eq!(json["published"], json!([]));
}

#[test]
fn bad_limit_and_missing_programs_of_ours_are_named() {
    let dir = create_test_directory();
    for (command, advice) in [
        ("rank 3d --limit 250", "such as max=250"),
        ("tune 3d --limit max=250ms", "without a unit"),
        (
            "tune 3d --limit maximum=250",
            "there is no metric maximum: expected",
        ),
        ("rank 3d --limit nonsense-ms=3", "no metric nonsense-ms"),
        ("rank 3d --limit bytes/op=5", "bytes/op takes no limit"),
        ("rank 3d --limit ok=5", "at most 1"),
        ("rank 3d --limit lag=5", "broadcast has no lag"),
        (
            "rank 4 --limit stable-max-ms=5",
            "no maximum stable latency",
        ),
        // The shipped results lack this metric.
        ("rank 3d --limit p99=500 --bin-dir nowhere", "no node at"),
        (
            "rank 3d --rate 10 --bin-dir nowhere",
            "no node at nowhere/broadcast",
        ),
        ("tune 3d --bin-dir nowhere", "no node at nowhere/broadcast"),
    ] {
        let error = run_eddy(&dir, command, 254);
        assert!(error.contains(advice), "{error}");
    }
}

#[test]
fn own_limit_replaces_those_of_the_challenge_that_was_named() {
    let dir = create_test_directory();
    let json = run_eddy_json(&dir, "rank 3e --limit max=250 --json", 0);
    assert_eq!(json["challenges"], json!(["3e"]));
    let programs = json["programs"].as_array().unwrap().iter();
    let settings = programs
        .filter(|program| program["status"]["3e"] == "solved")
        .filter_map(|program| program["max-latency-ms"].as_u64());
    assert_eq!(Vec::from_iter(settings), [110, 330]);
}

#[test]
fn all_refuses_what_fits_only_one_challenge() {
    let dir = create_test_directory();
    for (options, advice) in [
        ("--bin maelstrom-broadcast", "eddy rank all DIR"),
        ("--svg chart.svg", "--html"),
        ("nowhere", "nowhere is not a directory"),
    ] {
        let error = run_eddy(&dir, &format!("rank all {options}"), 254);
        assert!(error.contains(advice), "{error}");
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn program_in_a_directory_does_not_win_by_acknowledging_late() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    write_python_program(&dir, "mine/maelstrom-broadcast", NODE);
    let json = run_eddy_json(&dir, "rank all mine --seeds 1 --json", 0);
    let programs = json[0]["programs"].as_array().unwrap();
    let yours = Vec::from_iter(programs.iter().filter(|program| program["yours"] == true));
    let [program] = yours[..] else {
        panic!("3d and 3e have one program: {yours:?}");
    };
    assert_eq!(program["status"]["3d"], "solved");
    assert_eq!(program["metrics"]["max ms"]["max"], 0.0);
    assert!(program["metrics"]["reply-max-ms"]["max"].as_f64() > Some(500.0));
    let lesson = program["standing"]["lesson"].as_str().unwrap();
    assert!(lesson.starts_with("challenges/broadcast/README.md#"));
}
