//! What must be in a run's record for each kind of sentence to be true.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::items;
use super::link_rules::writes;
use super::record::{Message, Record};

/// Decides whether a sentence is true, given the words that the pattern's wildcards matched.
pub type Rule = fn(&Sentence<'_>, &[&str]) -> bool;

pub const RULES: &[(&str, Rule)] = &[
    // Events that cite a message.
    ("% received * from %", |s, w| {
        s.cited().is_none_or(|it| {
            it.goes(w[2], w[0])
                && it.received.is_some()
                && (!w[1].starts_with('{') || quotes(w[1], it))
        })
    }),
    ("received value % for key % from", |s, w| {
        s.cited()
            .is_some_and(|it| w.iter().all(|word| holds(&it.content(), word)))
    }),
    ("% sent * to %: a partition dropped", was_dropped),
    ("% sent * to %: the network lost", was_dropped),
    ("% answered {*} from * with {*}.", |s, w| {
        s.request_of_cited()
            .zip(s.cited())
            .is_some_and(|(request, reply)| {
                request.is_from_client()
                    && reply.src == w[0]
                    && quotes(&format!("{{{}}}", w[1]), request)
                    && s.is_sent_by(request, w[2])
                    && quotes(&format!("{{{}}}", w[3]), reply)
            })
    }),
    ("% wrote * to key * of %.", |s, w| {
        s.cited().is_some_and(|it| {
            let value = &it.body[if it.is("cas") { "to" } else { "value" }];
            it.goes(w[0], w[3])
                && is(&it.body["key"], w[2])
                && shows(w[1], value)
                && s.is_served(it)
        })
    }),
    ("% read * from key * of %.", |s, w| {
        s.request_of_cited()
            .zip(s.cited())
            .is_some_and(|(request, reply)| {
                request.goes(w[0], w[3])
                    && is(&request.body["key"], w[2])
                    && shows(w[1], &reply.body["value"])
            })
    }),
    ("% found key * of % empty.", |s, w| {
        s.request_of_cited()
            .zip(s.cited())
            .is_some_and(|(request, reply)| {
                request.goes(w[0], w[2])
                    && is(&request.body["key"], w[1])
                    && reply.body["value"].is_null()
            })
    }),
    // Events that cite an operation.
    ("and it was acknowledged", |s, _| {
        s.operation()["type"] == "ok"
    }),
    ("read from %: % is missing", |s, w| {
        !holds(&s.operation()["value"], w[1])
    }),
    ("read from %: % is there", |s, w| {
        holds(&s.operation()["value"], w[1])
    }),
    ("Client % read % from %.", |s, w| {
        is(&s.operation()["value"], w[1])
    }),
    ("polled key % * with % at offset % (% times)", |s, w| {
        let pairs = items(&s.operation()["value"][0][1][w[0]]).iter();
        counts(
            w[4],
            pairs.filter(|pair| is(&pair[0], w[3]) && is(&pair[1], w[2])),
        )
    }),
    // Values that did not spread.
    ("% never got the value %", |s, w| {
        s.carriers(w[0], w[1]).all(|it| it.received.is_none())
            && !s.answers(w[0], "read").any(|it| holds(&it.content(), w[1]))
    }),
    ("% never got the value %: % sent it there once", |s, w| {
        s.carriers(w[0], w[1]).map(|it| &it.src).eq([w[2]])
    }),
    ("% never got the value %: none of the % messages", |s, w| {
        counts(w[2], s.carriers(w[0], w[1]))
    }),
    ("% never got the value %: no node sent", |s, w| {
        s.carriers(w[0], w[1]).count() == 0
    }),
    ("no node sent % to % again", |s, w| {
        s.carriers(w[1], w[0])
            .all(|it| it.sent as f64 <= s.source["time-ms"].as_f64().unwrap() * 1e3)
    }),
    ("but % never sent it to %", |s, w| {
        let headline = s.record.results["story"]["headline"].as_str().unwrap();
        super::search("the value %", headline).is_some_and(|value| {
            s.carriers(w[0], value[0]).any(|it| it.received.is_some())
                && s.carriers(w[1], value[0]).all(|it| it.src != w[0])
        })
    }),
    ("% never got value % for key %", |s, w| {
        let step = format!(",{},{}]", w[2], w[1]);
        s.all_cited()
            .any(|it| it.dest == w[0] && it.received.is_none() && holds(&it.content(), w[1]))
            && !s
                .answers(w[0], "txn")
                .any(|it| it.body.to_string().contains(&step))
    }),
    ("sent each other no messages", |s, _| {
        s.messages()
            .all(|it| it.is_from_client() || it.dest.starts_with('c'))
    }),
    // Sums.
    ("% returned a final value of %", |s, w| {
        s.messages()
            .any(|it| it.src == w[0] && is(&it.body["value"], w[1]))
    }),
    ("final value of % instead of %", |s, w| {
        s.acknowledged_sum() == w[1]
    }),
    ("acknowledged additions sum to %", |s, w| {
        s.acknowledged_sum() == w[0]
    }),
    ("added on %, and no node sent it a message", |s, w| {
        s.messages()
            .all(|it| it.dest != w[0] || it.is_from_client())
    }),
    ("% sent % an addition of %, and", |s, w| {
        s.all_cited()
            .any(|it| it.goes(w[0], w[1]) && it.received.is_none() && holds(&it.content(), w[2]))
    }),
    (
        "% received and counted % additions of % from other nodes, whose clients had made only %",
        |s, w| {
            let adds = (s.messages())
                .filter(|it| it.is_from_client() && it.dest != w[0] && is(&it.body["delta"], w[2]));
            let arrivals = (s.messages())
                .filter(|it| it.dest == w[0] && !it.is_from_client() && holds(&it.content(), w[2]))
                .flat_map(|it| 0..it.arrivals);
            counts(w[1], arrivals) && counts(w[3], adds)
        },
    ),
    ("% overwrote", |s, w| s.cited_writes_are_consecutive(w[0])),
    // Transactions.
    ("both read [*] from key % and then", |s, w| {
        s.cited_operations().all(|txn| {
            let is_listed = |read: &Json| w[0].split(' ').all(|it| it == "…" || holds(read, it));
            reads(txn, w[1]).any(is_listed)
        })
    }),
    (
        "two versions of key % in one transaction: one read of % saw value %",
        |s, w| {
            s.cited_operations().any(|txn| {
                reads(txn, w[0]).any(|it| holds(it, w[2]))
                    && reads(txn, w[0]).any(|it| !holds(it, w[2]))
            })
        },
    ),
    // Logs.
    ("No poll returned message % of key %", |s, w| {
        !s.record.history.iter().any(|it| {
            it["f"] == "poll"
                && items(&it["value"][0][1][w[1]])
                    .iter()
                    .any(|pair| is(&pair[1], w[0]))
        })
    }),
    (
        "final polls on % did not return message % of key % at its acknowledged offset %",
        |s, w| {
            let mut polls = s
                .answers(w[0], "poll")
                .filter(|it| it.sent >= s.stalled_since());
            !polls.any(|it| {
                items(&it.body["msgs"][w[2]])
                    .iter()
                    .any(|pair| is(&pair[0], w[3]) && is(&pair[1], w[1]))
            })
        },
    ),
    (
        "of key %*no poll of that key returned the offset",
        |s, w| {
            s.messages()
                .filter(|it| it.is_from_client() && it.is("poll"))
                .all(|poll| {
                    let pairs = s
                        .record
                        .reply(poll)
                        .map_or(&[][..], |it| items(&it.body["msgs"][w[0]]));
                    pairs
                        .iter()
                        .all(|pair| pair[0] != poll.body["offsets"][w[0]])
                })
        },
    ),
    ("% acknowledged the commit of offset % for key %", |s, w| {
        s.requests(w[0], "commit_offsets")
            .any(|it| is(&it.body["offsets"][w[2]], w[1]) && s.is_served(it))
    }),
    // Requests that failed.
    ("% sent % *, and got no usable reply", |s, w| {
        s.cited()
            .is_some_and(|it| it.goes(w[0], w[1]) && s.has_failed(it))
    }),
    ("% sent its last message, to %", |s, w| {
        let last = s.messages().rfind(|it| it.src == w[0]);
        last.zip(s.cited())
            .is_some_and(|(last, cited)| last.id == cited.id && last.dest == w[1])
    }),
    ("unanswered-request:", |s, _| {
        // A fault excuses a request, so the warning may count fewer.
        let unanswered = s.messages().filter(|it| {
            it.is_from_client() && it.received.is_some() && s.record.reply(it).is_none()
        });
        s.source["count"].as_u64().unwrap() + s.unrecorded_replies() <= unanswered.count() as u64
    }),
    ("% never answered a client's %", |s, w| {
        s.requests(w[0], w[1])
            .any(|it| s.record.reply(it).is_none())
    }),
    ("neither it nor the next % of that type", |s, w| {
        s.cited().is_some_and(|first| {
            let later = || {
                s.requests(&first.dest, first.body["type"].as_str().unwrap())
                    .filter(|it| it.id >= first.id)
            };
            counts(w[0], later().skip(1)) && later().all(|it| s.is_ignored(it))
        })
    }),
    ("% every % for % s", |s, w| {
        s.during_stall(w[1]).all(|it| s.has_failed(it))
    }),
    ("% of % % requests in % s", |s, w| {
        s.source["kind"] == "unavailable-majority"
            || counts(w[1], s.during_stall(w[2]))
                && counts(w[0], s.during_stall(w[2]).filter(|it| s.has_failed(it)))
    }),
    ("% ignored every % for", |s, w| {
        w[0] == "or" || s.during_stall(w[1]).all(|it| s.record.reply(it).is_none())
    }),
    ("% refused every % for", |s, w| {
        s.during_stall(w[1]).all(|it| s.record.reply(it).is_some())
    }),
    // Writes that the recovery check missed.
    (
        "% had no value for key %, although % had acknowledged the write of value %",
        |s, w| s.cites_write(w[1], w[3]),
    ),
    ("% lacked value % in list %", |s, w| {
        s.cites_write(w[2], w[1])
    }),
    ("% lacked value %, which", |s, w| {
        s.cites_write("null", w[1])
    }),
    (
        "final polls on % did not return message % of key %",
        |s, w| s.cites_write(w[2], w[1]),
    ),
    ("% sent nothing after * s", |s, w| {
        s.messages().all(|it| {
            it.src != w[0] || it.sent as f64 <= w[1].parse::<f64>().unwrap() * 1e6 + 500.0
        })
    }),
    ("% sent % no request after", |s, w| {
        s.failed_last(|it| it.goes(w[0], w[1]))
    }),
    ("%'s last request, % to %, never", |s, w| {
        s.failed_last(|it| it.src == w[0])
    }),
    (
        "% sent the same % to % * times from * s on, and % kept answering",
        was_retried_in_vain,
    ),
    ("and answered * such requests", |s, w| {
        s.cited()
            .is_some_and(|first| counts(w[0], s.copies(first).filter(|it| it.id >= first.id)))
    }),
];

fn was_dropped(s: &Sentence<'_>, w: &[&str]) -> bool {
    s.cited()
        .is_some_and(|it| it.goes(w[0], w[2]) && it.received.is_none())
}

/// Returns the results of a transaction's reads of one key.
fn reads<'a>(txn: &'a Json, key: &str) -> impl Iterator<Item = &'a Json> {
    let steps = items(&txn["value"]).iter();
    steps
        .filter(move |step| step[0] == "r" && is(&step[1], key))
        .map(|step| &step[2])
}

/// The last copies must all have got one kind of answer, and clients must not have asked for each of them.
fn was_retried_in_vain(s: &Sentence<'_>, w: &[&str]) -> bool {
    // The story may also cite the write that the copies conflict with, which comes earlier.
    let copies = s
        .all_cited()
        .filter(|it| it.goes(w[0], w[2]) && it.is(w[1]));
    let Some(example) = copies.max_by_key(|it| it.id) else {
        return false;
    };
    let count: usize = w[3].replace(',', "").parse().unwrap();
    let outcome = |request| {
        s.record.reply(request).map(|it| {
            if it.is("error") {
                it.body["code"].clone()
            } else {
                it.content()
            }
        })
    };
    let refused = s
        .copies(example)
        .rev()
        .take_while(|it| outcome(it) == outcome(example));
    let asked = s
        .requests(w[0], w[1])
        .filter(|it| it.content() == example.content());
    refused.count() >= count && asked.count() < s.copies(example).count()
}

pub struct Sentence<'a> {
    pub record: &'a Record,
    /// The story, the event or the warning that the sentence is from.
    pub source: &'a Json,
}

impl<'a> Sentence<'a> {
    pub fn messages(&self) -> impl DoubleEndedIterator<Item = &'a Message> {
        self.record.messages.values()
    }

    pub fn cited(&self) -> Option<&'a Message> {
        self.record.messages.get(&self.source["message"].as_u64()?)
    }

    pub fn all_cited(&self) -> impl Iterator<Item = &'a Message> {
        items(&self.record.results["story"]["events"])
            .iter()
            .filter_map(|event| self.record.messages.get(&event["message"].as_u64()?))
    }

    fn cited_operations(&self) -> impl Iterator<Item = &'a Json> {
        items(&self.record.results["story"]["events"])
            .iter()
            .filter_map(|event| {
                self.record
                    .history
                    .get(event["operation"].as_u64()? as usize)
            })
    }

    pub fn request_of_cited(&self) -> Option<&'a Message> {
        let id = self.cited()?.id;
        self.messages()
            .find(|it| self.record.reply(it).is_some_and(|reply| reply.id == id))
    }

    fn operation(&self) -> &'a Json {
        &self.record.history[self.source["operation"].as_u64().unwrap() as usize]
    }

    /// Returns the clients' requests of one type that reached a node.
    fn requests(&self, node: &str, kind: &str) -> impl Iterator<Item = &'a Message> {
        self.messages().filter(move |it| {
            it.is_from_client() && it.dest == node && it.is(kind) && it.received.is_some()
        })
    }

    pub fn answers(&self, node: &str, kind: &str) -> impl Iterator<Item = &'a Message> {
        self.requests(node, kind)
            .filter_map(|it| self.record.reply(it))
    }

    /// Returns the answered requests that equal `request`.
    fn copies(&self, request: &Message) -> impl DoubleEndedIterator<Item = &'a Message> {
        self.messages().filter(|it| {
            it.goes(&request.src, &request.dest)
                && it.content() == request.content()
                && self.record.reply(it).is_some()
        })
    }

    /// Returns the messages to a node that hold a value.
    fn carriers(&self, node: &str, value: &str) -> impl Iterator<Item = &'a Message> {
        self.messages()
            .filter(move |it| it.dest == node && holds(&it.content(), value))
    }

    pub fn is_served(&self, request: &Message) -> bool {
        self.record.reply(request).is_some_and(|it| !it.is("error"))
    }

    /// Returns whether a client got nothing at all before its next request.
    fn is_ignored(&self, request: &Message) -> bool {
        let mut later = self
            .record
            .messages
            .range(request.id + 1..)
            .take_while(|(_, it)| it.src != request.src);
        self.record.reply(request).is_none() && later.all(|(_, it)| it.dest != request.src)
    }

    /// Returns whether the story cites the last of some requests, and no reply to it arrived.
    fn failed_last(&self, is_included: impl Fn(&Message) -> bool) -> bool {
        self.messages()
            .rfind(|it| it.is_request() && is_included(it))
            .is_some_and(|last| {
                self.all_cited().any(|it| it.id == last.id)
                    && self
                        .record
                        .reply(last)
                        .is_none_or(|it| it.received.is_none())
            })
    }

    /// Returns whether no other write to a service's key succeeded between two cited writes to it. `subject` must be
    /// the node of the second one, unless the sentence is about a node's own "second write".
    fn cited_writes_are_consecutive(&self, subject: &str) -> bool {
        let is_write = |it: &&Message| {
            it.is_to_service()
                && (it.is("write") || it.body["from"] != it.body["to"])
                && self.is_served(it)
        };
        let [first, second] = self.all_cited().filter(is_write).collect::<Vec<_>>()[..] else {
            return !["lost-update", "overwritten"]
                .iter()
                .any(|cause| self.source["cause"] == *cause);
        };
        first.body["key"] == second.body["key"]
            && (second.src == subject || subject == "write" && first.src == second.src)
            && !self.messages().filter(is_write).any(|it| {
                it.body["key"] == first.body["key"]
                    && first.received < it.received
                    && it.received < second.received
            })
    }

    /// Returns the requests of one type to the stalled nodes. A warning about an outage may have no stall.
    fn during_stall(&self, kind: &str) -> impl Iterator<Item = &'a Message> {
        items(&self.record.recovery["stall"]["nodes"])
            .iter()
            .flat_map(move |node| self.requests(node.as_str().unwrap(), kind))
            .filter(|it| it.sent > self.stalled_since())
    }

    /// Returns whether `sender`, which may say that the client is new, is true of a request.
    fn is_sent_by(&self, request: &Message, sender: &str) -> bool {
        match sender.strip_prefix("the new client ") {
            Some(name) => {
                (self.messages().find(|it| it.src == name)).is_some_and(|it| it.id == request.id)
            }
            None => request.src == sender,
        }
    }

    /// Returns whether the operation of a request had ended when `reply` was sent.
    fn is_late(&self, request: &Message, reply: &Message) -> bool {
        let history = &self.record.history;
        request.operation.is_some_and(|index| {
            let mut later = history[index as usize + 1..].iter();
            let end = later.find(|it| it["process"] == history[index as usize]["process"]);
            end.is_some_and(|it| {
                it["type"] != "ok" && it["time"].as_i64() <= Some(reply.sent * 1000)
            })
        })
    }

    pub fn has_failed(&self, request: &Message) -> bool {
        self.record.reply(request).is_none_or(|it| {
            let is_missing_key = request.is("read") && it.body["code"] == 20;
            it.is("error") && !is_missing_key || it.received.is_none() || self.is_late(request, it)
        })
    }

    /// Returns whether the events below a headline have a client's write. A warning has no events.
    fn cites_write(&self, key: &str, value: &str) -> bool {
        self.source["headline"].is_null()
            || self
                .cited_requests()
                .flat_map(writes)
                .any(|write| is(write[0], key) && is(write[1], value))
    }

    fn stalled_since(&self) -> i64 {
        self.record.recovery["stall"]["since-us"].as_i64().unwrap()
    }

    pub fn acknowledged_sum(&self) -> String {
        let adds = self
            .record
            .history
            .iter()
            .filter(|it| it["f"] == "add" && it["type"] == "ok");
        adds.filter_map(|it| it["value"].as_i64())
            .sum::<i64>()
            .to_string()
    }

    /// Returns the number of replies to clients that had closed, which the messages lack. A node can attest to them
    /// by logging `answers the poll of c1` for each reply of a type.
    fn unrecorded_replies(&self) -> u64 {
        let mut logged: BTreeMap<&str, usize> = BTreeMap::new();
        for words in self
            .record
            .log
            .lines()
            .filter_map(|line| super::search("the % of c", line.split_once("answers ")?.1))
        {
            *logged.entry(words[0]).or_default() += 1;
        }
        let recorded = |kind| {
            self.messages()
                .filter(|it| it.is_from_client() && it.is(kind) && self.record.reply(it).is_some())
                .count()
        };
        logged
            .into_iter()
            .map(|(kind, count)| count.saturating_sub(recorded(kind)) as u64)
            .sum()
    }
}

fn counts(number: &str, things: impl Iterator) -> bool {
    number.replace(',', "").parse() == Ok(things.count())
}

fn is(value: &Json, text: &str) -> bool {
    value == text || text.parse::<Json>().is_ok_and(|it| it == *value)
}

/// Returns whether a value occurs at any depth. The result of a transaction's read does not count.
pub fn holds(data: &Json, value: &str) -> bool {
    match data {
        Json::Array(items) => data[0] != "r" && items.iter().any(|it| holds(it, value)),
        Json::Object(fields) => fields
            .iter()
            .any(|(name, it)| name == value || holds(it, value)),
        scalar => is(scalar, value),
    }
}

/// Returns whether a text is a value, with any parts left out.
fn shows(text: &str, value: &Json) -> bool {
    let (whole, mut parts) = (
        value.to_string(),
        text.split(['…', ',', '{', '}', '[', ']']),
    );
    is(value, text) || text.contains('…') && parts.all(|part| whole.contains(part))
}

pub fn quotes(text: &str, message: &Message) -> bool {
    shows(text, &message.content()) || shows(text, &message.body)
}
