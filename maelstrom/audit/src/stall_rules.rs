//! What must be in a run's record for each of its `facts` to be true. `integration/stalls.rs` checks that each rule
//! accepts a fact and rejects one.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::record::{Message, Record};
use super::{items, search};

/// Decides whether a fact is true, given the words that the pattern's wildcards matched.
type Rule = fn(&Record, &[&str]) -> bool;

const RULES: [(&str, Rule); 6] = [
    (
        "The integers above 2^53 in the field % of the nodes' % messages are rounded to 64-bit floats, such as %",
        are_rounded,
    ),
    (
        "* never answered % % % from other nodes. % received the first from % at * s: ",
        were_never_answered,
    ),
    (
        "% answered %'s last % % requests for key * with error %, from * s on",
        were_refused,
    ),
    (
        "% answered %'s last % % requests with error %, from * s on",
        |record, words| were_refused(record, &[&words[..4], &["null"], &words[4..]].concat()),
    ),
    (
        "* sent no message to another node or a service in the whole run",
        |record, words| last_sent(record, words[0]).is_none(),
    ),
    (
        "* sent no message to another node or a service after * s",
        |record, words| last_sent(record, words[0]).is_some_and(|at| is_time(words[1], at)),
    ),
];

/// Returns a line for each fact that the messages do not support. The lines about states come last, and count nothing.
pub(crate) fn objections(record: &Record) -> Vec<String> {
    let is_supported = |fact: &str| {
        RULES
            .iter()
            .any(|(pattern, rule)| search(pattern, fact).is_some_and(|words| rule(record, &words)))
    };
    items(&record.results["facts"])
        .iter()
        .filter_map(Json::as_str)
        .take_while(|fact| !fact.ends_with("states differ:"))
        .filter(|fact| !is_supported(fact))
        .map(|fact| format!("false: {fact}"))
        .collect()
}

/// The example must be in that field, and no large integer there may change on its way through a float.
fn are_rounded(record: &Record, words: &[&str]) -> bool {
    let &[field, kind, example] = words else {
        return false;
    };
    let messages = record.messages.values().filter(|message| message.is(kind));
    let text = String::from_iter(messages.map(|message| format!("{} ", message.body[field])));
    let mut integers = text
        .split([' ', ',', ':', '[', ']', '{', '}'])
        .filter(|word| {
            word.parse::<i128>()
                .is_ok_and(|integer| integer.abs() > 1 << 53)
        });
    integers.clone().any(|digits| digits == example)
        && integers.all(|digits| digits.parse::<f64>().unwrap().to_string() == digits)
}

fn were_never_answered(record: &Record, words: &[&str]) -> bool {
    let &[nodes, count, kind, _, receiver, sender, time] = words else {
        return false;
    };
    let is_overdue = |at: i64| at + 2_000_000 <= record.end();
    let mut requests: BTreeMap<_, &Message> = BTreeMap::new();
    let candidates = between_servers(record)
        .filter(|message| message.is(kind) && message.is_request() && !message.is_relayed);
    for request in candidates {
        if let Some(msg_id) = request.body["msg_id"].as_u64()
            && request.received.is_some_and(is_overdue)
        {
            requests
                .entry((&request.src, &request.dest, msg_id))
                .or_insert(request);
        }
    }
    for reply in between_servers(record) {
        if let Some(msg_id) = reply.body["in_reply_to"].as_u64() {
            requests.remove(&(&reply.dest, &reply.src, msg_id));
        }
    }
    requests.retain(|_, request| names(nodes, &request.dest));
    // A long list leaves out some names, whose requests are counted too.
    let is_counted = match count.parse::<usize>() {
        Ok(count) if nodes.ends_with("other nodes") => return count >= requests.len(),
        count => count == Ok(requests.len()),
    };
    let first = requests.into_values().min_by_key(|request| request.id);
    is_counted
        && first.is_some_and(|first| {
            first.goes(sender, receiver) && is_time(time, first.received.unwrap())
        })
}

fn were_refused(record: &Record, words: &[&str]) -> bool {
    let &[service, node, count, kind, key, code, time] = words else {
        return false;
    };
    let key: Json = key.parse().unwrap();
    let code: Json = code.parse().unwrap();
    let refused: Vec<&Message> = record
        .messages
        .values()
        .rev()
        .filter(|request| request.goes(node, service) && request.is(kind))
        .filter(|request| key.is_null() || request.body["key"] == key)
        .filter_map(|request| Some((request, record.reply(request)?)))
        .take_while(|(_, reply)| reply.is("error") && reply.body["code"] == code)
        .map(|(request, _)| request)
        .collect();
    count.parse() == Ok(refused.len())
        && refused
            .last()
            .is_some_and(|first| is_time(time, first.sent))
}

/// Returns the time of the last message that one of the listed nodes sent to a server.
fn last_sent(record: &Record, nodes: &str) -> Option<i64> {
    between_servers(record)
        .filter(|message| names(nodes, &message.src))
        .map(|message| message.sent)
        .max()
}

fn between_servers(record: &Record) -> impl Iterator<Item = &Message> {
    record.messages.values().filter(|message| {
        !message.is_from_client() && !message.dest.starts_with('c') && message.src != message.dest
    })
}

fn names(list: &str, node: &str) -> bool {
    list.split([' ', ',']).any(|word| word == node)
}

fn is_time(seconds: &str, micros: i64) -> bool {
    seconds
        .parse()
        .is_ok_and(|seconds: f64| (seconds * 1e6 - micros.max(0) as f64).abs() <= 501.0)
}
