//! Tests that each workload's documentation (its Markdown *page*) agrees with the workload's client. The page must list
//! exactly the request types that the client sends, and the client must accept the page's example replies.

use std::collections::BTreeSet;

use super::*;

/// Returns the (request, reply) pairs in a page's table of examples.
fn examples(page: &str) -> Vec<(Json, Json)> {
    let rows = page.lines().filter(|line| line.starts_with("| `{"));
    rows.map(|row| {
        let parts: Vec<&str> = row.split('`').collect();
        let json = |text: &str| {
            serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"))
        };
        (json(parts[1]), json(parts[3]))
    })
    .collect()
}

fn field_names(body: &Json) -> BTreeSet<&String> {
    body.as_object()
        .expect("a body is an object")
        .keys()
        .collect()
}

#[test]
fn page_examples_match_client_behavior() {
    for workload in built_in() {
        let name = workload.name();
        let examples = examples(workload.protocol());
        assert!(!examples.is_empty(), "{name} shows no example");
        let mut sent_types = BTreeSet::new();
        let settings = Settings {
            rate: 300.0,
            ..settings(4, 8, 300.0)
        };
        let settings_with_options = Settings {
            options: Options::defaults(&workload.options()),
            ..settings.clone()
        };
        if let Some(set_up) = workload.set_up(&settings_with_options, "n0") {
            let example = examples
                .iter()
                .find(|(request, _)| request["type"] == set_up.request["type"]);
            let (request, reply) = example.unwrap_or_else(|| panic!("{name} shows no set-up"));
            assert_eq!(field_names(request), field_names(&set_up.request), "{name}");
            assert_eq!(reply["type"], *set_up.reply_type, "{name}");
            sent_types.insert(set_up.request["type"].to_string());
        }
        // The closure below plays the node, and answers each request with the page's example reply. If the client
        // rejects a reply, the operation completes as `info`.
        let history = run(&*workload, settings, 20, |_, request| {
            let request_type = &request["type"];
            let example = examples
                .iter()
                .find(|(example_request, _)| example_request["type"] == *request_type);
            let (example_request, reply) =
                example.unwrap_or_else(|| panic!("{name} shows no {request_type}"));
            assert_eq!(field_names(example_request), field_names(request), "{name}");
            sent_types.insert(request_type.to_string());
            let mut reply = reply.clone();
            reply["in_reply_to"] = 1.into();
            Some(reply)
        });
        // The kafka workload's `crash` operation always completes as `info`, so it does not indicate a rejected reply.
        let rejected_op = history
            .clients()
            .find(|op| op.kind == Kind::Info && op.f != "crash");
        assert!(rejected_op.is_none(), "{name}: {rejected_op:?}");
        let documented_types: BTreeSet<String> = examples
            .iter()
            .map(|(request, _)| request["type"].to_string())
            .collect();
        assert_eq!(
            documented_types, sent_types,
            "{name}: the page's requests differ from those that clients send"
        );
    }
}

#[test]
fn page_has_a_title_and_covers_anomalies() {
    for workload in built_in() {
        let name = workload.name();
        let page = workload.protocol();
        assert!(page.starts_with(&format!("# {name}\n")), "{name}");
        assert!(
            page.contains("| anomaly | meaning |") || page.contains("`eddy anomalies`"),
            "{name}"
        );
    }
}

#[test]
fn request_specs_match_the_page_and_describe_every_field() {
    for workload in built_in() {
        let name = workload.name();
        let requests = workload.requests();
        let spec_examples: Vec<(Json, Json)> = requests
            .iter()
            .map(|spec| (spec.request.clone(), spec.reply.clone()))
            .collect();
        assert_eq!(spec_examples, examples(workload.protocol()), "{name}");
        let settings = Settings {
            options: Options::defaults(&workload.options()),
            ..settings(2, 2, 1.0)
        };
        let set_up = workload.set_up(&settings, "n0");
        for spec in requests {
            let described_fields: BTreeSet<&String> =
                spec.fields.iter().map(|field| &field.name).collect();
            let mut fields = field_names(&spec.request);
            fields.retain(|field| *field != "type");
            assert_eq!(described_fields, fields, "{name}: {}", spec.request);
            let is_set_up = set_up
                .as_ref()
                .is_some_and(|set_up| set_up.request["type"] == spec.request["type"]);
            // The test harness (`Source::Bench`) sends the setup request, and clients send all other requests.
            assert_eq!(spec.from == Source::Bench, is_set_up, "{name}");
        }
    }
}

/// When a user sends a request by hand, the harness converts it to an operation so that the checker sees it. The client
/// then converts that operation back to a request, which must equal the original request.
#[test]
fn manual_request_round_trips_through_operation() {
    // These requests cannot be converted to an operation. The first three belong to the kafka workload, and depend on
    // what the client has read before. `executed` belongs to the jobs workload, and depends on which jobs have run.
    let excluded_types = [
        "poll",
        "commit_offsets",
        "list_committed_offsets",
        "executed",
    ];
    for workload in built_in() {
        let settings = settings(2, 2, 1.0);
        let specs = workload.requests().into_iter();
        for spec in specs.filter(|spec| spec.from == Source::Client) {
            let request = spec.request;
            let is_excluded = excluded_types
                .iter()
                .any(|excluded| request["type"] == *excluded);
            let operation = workload.operation("n1", &request);
            assert_eq!(operation.is_none(), is_excluded, "{request}");
            let Some(operation) = operation else { continue };
            assert!(workload.functions().contains(&&*operation.f), "{request}");
            match workload.client(&settings).invoke(&operation) {
                Step::Call(sent_request) => assert_eq!(sent_request, request),
                other => panic!("{request} became {other:?}"),
            }
        }
    }
}
