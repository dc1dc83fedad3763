//! What must be in a run's record for each kind of sentence to be true.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::items;
use super::record::{Message, Record, writes};

/// Decides whether a sentence is true, given the words that the pattern's wildcards matched.
pub type Rule = fn(&Sentence<'_>, &[&str]) -> bool;

pub(crate) const RULES: &[(&str, Rule)] = &[
    // Events that cite a message.
    ("% received * from %", |s, w| {
        s.cited().is_none_or(|cited| {
            cited.goes(w[2], w[0])
                && cited.received.is_some()
                && (!w[1].starts_with('{') || quotes(w[1], cited))
        })
    }),
    ("received value % for key % from", |s, w| {
        s.cited()
            .is_some_and(|cited| w.iter().all(|word| holds(&cited.content(), word)))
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
        s.cited().is_some_and(|write| {
            let value = &write.body[if write.is("cas") { "to" } else { "value" }];
            write.goes(w[0], w[3])
                && is(&write.body["key"], w[2])
                && shows(w[1], value)
                && s.is_served(write)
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
        s.carriers(w[0], w[1])
            .all(|message| message.received.is_none())
            && !s
                .answers(w[0], "read")
                .any(|reply| holds(&reply.content(), w[1]))
    }),
    ("% never got the value %: % sent it there once", |s, w| {
        s.carriers(w[0], w[1])
            .map(|message| &message.src)
            .eq([w[2]])
    }),
    ("% never got the value %: none of the % messages", |s, w| {
        counts(w[2], s.carriers(w[0], w[1]))
    }),
    ("% never got the value %: no node sent", |s, w| {
        s.carriers(w[0], w[1]).count() == 0
    }),
    ("no node sent % to % again", |s, w| {
        s.carriers(w[1], w[0])
            .all(|message| message.sent as f64 <= s.source["time-ms"].as_f64().unwrap() * 1e3)
    }),
    ("but % never sent it to %", |s, w| {
        let headline = s.record.results["story"]["headline"].as_str().unwrap();
        super::search("the value %", headline).is_some_and(|value| {
            s.carriers(w[0], value[0])
                .any(|message| message.received.is_some())
                && s.carriers(w[1], value[0])
                    .all(|message| message.src != w[0])
        })
    }),
    ("% never got value % for key %", |s, w| {
        let step = format!(",{},{}]", w[2], w[1]);
        let was_lost = s.all_cited().any(|message| {
            message.dest == w[0] && message.received.is_none() && holds(&message.content(), w[1])
        });
        was_lost
            && !s
                .answers(w[0], "txn")
                .any(|reply| reply.body.to_string().contains(&step))
    }),
    ("sent each other no messages", |s, _| {
        s.messages()
            .all(|message| message.is_from_client() || message.dest.starts_with('c'))
    }),
    // Sums.
    ("% returned a final value of %", |s, w| {
        s.messages()
            .any(|message| message.src == w[0] && is(&message.body["value"], w[1]))
    }),
    ("final value of % instead of %", |s, w| {
        s.acknowledged_sum() == w[1]
    }),
    ("acknowledged additions sum to %", |s, w| {
        s.acknowledged_sum() == w[0]
    }),
    ("added on %, and no node sent it a message", |s, w| {
        s.messages()
            .all(|message| message.dest != w[0] || message.is_from_client())
    }),
    ("% sent % an addition of %, and", |s, w| {
        s.all_cited().any(|message| {
            message.goes(w[0], w[1])
                && message.received.is_none()
                && holds(&message.content(), w[2])
        })
    }),
    (
        "% received and counted % additions of % from other nodes, whose clients had made only %",
        |s, w| {
            let adds = s.messages().filter(|request| {
                request.is_from_client() && request.dest != w[0] && is(&request.body["delta"], w[2])
            });
            let arrivals = s
                .messages()
                .filter(|message| {
                    message.dest == w[0]
                        && !message.is_from_client()
                        && holds(&message.content(), w[2])
                })
                .flat_map(|message| 0..message.arrivals);
            counts(w[1], arrivals) && counts(w[3], adds)
        },
    ),
    ("% overwrote", |s, w| s.cited_writes_are_consecutive(w[0])),
    // Transactions.
    ("both read [*] from key % and then", |s, w| {
        s.cited_operations().all(|txn| {
            let is_listed = |read: &Json| {
                w[0].split(' ')
                    .all(|element| element == "…" || holds(read, element))
            };
            reads(txn, w[1]).any(is_listed)
        })
    }),
    (
        "two versions of key % in one transaction: one read of % saw value %",
        |s, w| {
            s.cited_operations().any(|txn| {
                reads(txn, w[0]).any(|list| holds(list, w[2]))
                    && reads(txn, w[0]).any(|list| !holds(list, w[2]))
            })
        },
    ),
    // Logs.
    ("No poll returned message % of key %", |s, w| {
        !s.record.history.iter().any(|entry| {
            entry["f"] == "poll"
                && items(&entry["value"][0][1][w[1]])
                    .iter()
                    .any(|pair| is(&pair[1], w[0]))
        })
    }),
    (
        "final polls on % did not return message % of key % at its acknowledged offset %",
        |s, w| {
            let mut polls = s
                .answers(w[0], "poll")
                .filter(|reply| reply.sent >= s.stalled_since());
            !polls.any(|reply| {
                items(&reply.body["msgs"][w[2]])
                    .iter()
                    .any(|pair| is(&pair[0], w[3]) && is(&pair[1], w[1]))
            })
        },
    ),
    (
        "of key %*no poll of that key returned the offset",
        |s, w| {
            s.messages()
                .filter(|request| request.is_from_client() && request.is("poll"))
                .all(|poll| {
                    let pairs = s
                        .record
                        .reply(poll)
                        .map_or(&[][..], |reply| items(&reply.body["msgs"][w[0]]));
                    pairs
                        .iter()
                        .all(|pair| pair[0] != poll.body["offsets"][w[0]])
                })
        },
    ),
    ("% acknowledged the commit of offset % for key %", |s, w| {
        s.requests(w[0], "commit_offsets")
            .any(|request| is(&request.body["offsets"][w[2]], w[1]) && s.is_served(request))
    }),
    // Requests that failed.
    ("% sent % *, and got no usable reply", |s, w| {
        s.cited()
            .is_some_and(|request| request.goes(w[0], w[1]) && s.has_failed(request))
    }),
    ("% sent its last message, to %", |s, w| {
        let last = s.messages().rfind(|message| message.src == w[0]);
        last.zip(s.cited())
            .is_some_and(|(last, cited)| last.id == cited.id && last.dest == w[1])
    }),
    ("unanswered-request:", |s, _| {
        // A fault excuses a request, so the warning may count fewer.
        let unanswered = s.messages().filter(|request| {
            request.is_from_client()
                && request.received.is_some()
                && s.record.reply(request).is_none()
        });
        s.source["count"].as_u64().unwrap() + s.unrecorded_replies() <= unanswered.count() as u64
    }),
    ("% never answered a client's %", |s, w| {
        s.requests(w[0], w[1])
            .any(|request| s.record.reply(request).is_none())
    }),
    ("neither it nor the next % of that type", |s, w| {
        s.cited().is_some_and(|first| {
            let later = || {
                s.requests(&first.dest, first.body["type"].as_str().unwrap())
                    .filter(|request| request.id >= first.id)
            };
            counts(w[0], later().skip(1)) && later().all(|request| s.is_ignored(request))
        })
    }),
    ("% every % for % s", |s, w| {
        s.during_stall(w[1]).all(|request| s.has_failed(request))
    }),
    ("% of % % requests in % s", |s, w| {
        s.source["kind"] == "unavailable-majority"
            || counts(w[1], s.during_stall(w[2]))
                && counts(
                    w[0],
                    s.during_stall(w[2]).filter(|request| s.has_failed(request)),
                )
    }),
    ("% ignored every % for", |s, w| {
        w[0] == "or"
            || s.during_stall(w[1])
                .all(|request| s.record.reply(request).is_none())
    }),
    ("% refused every % for", |s, w| {
        s.during_stall(w[1])
            .all(|request| s.record.reply(request).is_some())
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
        s.messages().all(|message| {
            message.src != w[0] || message.sent as f64 <= w[1].parse::<f64>().unwrap() * 1e6 + 500.0
        })
    }),
    ("% sent % no request after", |s, w| {
        s.failed_last(|request| request.goes(w[0], w[1]))
    }),
    ("%'s last request, % to %, never", |s, w| {
        s.failed_last(|request| request.src == w[0])
    }),
    (
        "% sent the same % to % * times from * s on, and % kept answering",
        was_retried_in_vain,
    ),
    ("and answered * such requests", |s, w| {
        s.cited()
            .is_some_and(|first| counts(w[0], s.copies(first).filter(|copy| copy.id >= first.id)))
    }),
];

fn was_dropped(s: &Sentence<'_>, w: &[&str]) -> bool {
    s.cited()
        .is_some_and(|cited| cited.goes(w[0], w[2]) && cited.received.is_none())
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
        .filter(|request| request.goes(w[0], w[2]) && request.is(w[1]));
    let Some(example) = copies.max_by_key(|request| request.id) else {
        return false;
    };
    let count: usize = w[3].replace(',', "").parse().unwrap();
    let outcome = |request| {
        s.record.reply(request).map(|reply| {
            if reply.is("error") {
                reply.body["code"].clone()
            } else {
                reply.content()
            }
        })
    };
    let refused = s
        .copies(example)
        .rev()
        .take_while(|copy| outcome(copy) == outcome(example));
    let asked = s
        .requests(w[0], w[1])
        .filter(|request| request.content() == example.content());
    refused.count() >= count && asked.count() < s.copies(example).count()
}

pub struct Sentence<'a> {
    pub(crate) record: &'a Record,
    /// The story, the event or the warning that the sentence is from.
    pub source: &'a Json,
}

impl<'a> Sentence<'a> {
    pub(crate) fn messages(&self) -> impl DoubleEndedIterator<Item = &'a Message> {
        self.record.messages.values()
    }

    pub(crate) fn cited(&self) -> Option<&'a Message> {
        self.record.messages.get(&self.source["message"].as_u64()?)
    }

    pub(crate) fn all_cited(&self) -> impl Iterator<Item = &'a Message> {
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

    pub(crate) fn request_of_cited(&self) -> Option<&'a Message> {
        let id = self.cited()?.id;
        self.messages().find(|request| {
            self.record
                .reply(request)
                .is_some_and(|reply| reply.id == id)
        })
    }

    fn operation(&self) -> &'a Json {
        &self.record.history[self.source["operation"].as_u64().unwrap() as usize]
    }

    /// Returns the clients' requests of one type that reached a node.
    fn requests(&self, node: &str, kind: &str) -> impl Iterator<Item = &'a Message> {
        self.messages().filter(move |request| {
            request.is_from_client()
                && request.dest == node
                && request.is(kind)
                && request.received.is_some()
        })
    }

    pub(crate) fn answers(&self, node: &str, kind: &str) -> impl Iterator<Item = &'a Message> {
        self.requests(node, kind)
            .filter_map(|request| self.record.reply(request))
    }

    /// Returns the answered requests that equal `request`.
    fn copies(&self, request: &Message) -> impl DoubleEndedIterator<Item = &'a Message> {
        self.messages().filter(|other| {
            other.goes(&request.src, &request.dest)
                && other.content() == request.content()
                && self.record.reply(other).is_some()
        })
    }

    /// Returns the messages to a node that hold a value.
    fn carriers(&self, node: &str, value: &str) -> impl Iterator<Item = &'a Message> {
        self.messages()
            .filter(move |message| message.dest == node && holds(&message.content(), value))
    }

    pub(crate) fn is_served(&self, request: &Message) -> bool {
        self.record
            .reply(request)
            .is_some_and(|reply| !reply.is("error"))
    }

    /// Returns whether a client got nothing at all before its next request.
    fn is_ignored(&self, request: &Message) -> bool {
        let mut later = self
            .record
            .messages
            .range(request.id + 1..)
            .take_while(|(_, message)| message.src != request.src);
        self.record.reply(request).is_none()
            && later.all(|(_, message)| message.dest != request.src)
    }

    /// Returns whether the story cites the last of some requests, and no reply to it arrived.
    fn failed_last(&self, is_included: impl Fn(&Message) -> bool) -> bool {
        self.messages()
            .rfind(|message| message.is_request() && is_included(message))
            .is_some_and(|last| {
                self.all_cited().any(|cited| cited.id == last.id)
                    && self
                        .record
                        .reply(last)
                        .is_none_or(|reply| reply.received.is_none())
            })
    }

    /// Returns whether no other write to a service's key succeeded between two cited writes to it. `subject` must be
    /// the node of the second one, unless the sentence is about a node's own "second write".
    fn cited_writes_are_consecutive(&self, subject: &str) -> bool {
        let is_write = |request: &&Message| {
            request.is_to_service()
                && (request.is("write") || request.body["from"] != request.body["to"])
                && self.is_served(request)
        };
        let [first, second] = self.all_cited().filter(is_write).collect::<Vec<_>>()[..] else {
            return !["lost-update", "overwritten"]
                .iter()
                .any(|cause| self.source["cause"] == *cause);
        };
        first.body["key"] == second.body["key"]
            && (second.src == subject || subject == "write" && first.src == second.src)
            && !self.messages().filter(is_write).any(|write| {
                write.body["key"] == first.body["key"]
                    && first.received < write.received
                    && write.received < second.received
            })
    }

    /// Returns the requests of one type to the stalled nodes. A warning about an outage may have no stall.
    fn during_stall(&self, kind: &str) -> impl Iterator<Item = &'a Message> {
        items(&self.record.recovery["stall"]["nodes"])
            .iter()
            .flat_map(move |node| self.requests(node.as_str().unwrap(), kind))
            .filter(|request| request.sent > self.stalled_since())
    }

    /// Returns whether `sender`, which may say that the client is new, is true of a request.
    fn is_sent_by(&self, request: &Message, sender: &str) -> bool {
        match sender.strip_prefix("the new client ") {
            Some(name) => self
                .messages()
                .find(|message| message.src == name)
                .is_some_and(|first| first.id == request.id),
            None => request.src == sender,
        }
    }

    /// Returns whether the operation of a request had ended when `reply` was sent.
    fn is_late(&self, request: &Message, reply: &Message) -> bool {
        let history = &self.record.history;
        request.operation.is_some_and(|index| {
            let mut later = history[index as usize + 1..].iter();
            let end = later.find(|entry| entry["process"] == history[index as usize]["process"]);
            end.is_some_and(|end| {
                end["type"] != "ok" && end["time"].as_i64() <= Some(reply.sent * 1000)
            })
        })
    }

    pub(crate) fn has_failed(&self, request: &Message) -> bool {
        self.record.reply(request).is_none_or(|reply| {
            let is_missing_key = request.is("read") && reply.body["code"] == 20;
            reply.is("error") && !is_missing_key
                || reply.received.is_none()
                || self.is_late(request, reply)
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

    pub(crate) fn acknowledged_sum(&self) -> String {
        let adds = self
            .record
            .history
            .iter()
            .filter(|entry| entry["f"] == "add" && entry["type"] == "ok");
        adds.filter_map(|add| add["value"].as_i64())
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
                .filter(|request| {
                    request.is_from_client()
                        && request.is(kind)
                        && self.record.reply(request).is_some()
                })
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
    value == text || text.parse::<Json>().is_ok_and(|parsed| parsed == *value)
}

/// Returns whether a value occurs at any depth. The result of a transaction's read does not count.
pub(crate) fn holds(data: &Json, value: &str) -> bool {
    match data {
        Json::Array(items) => data[0] != "r" && items.iter().any(|item| holds(item, value)),
        Json::Object(fields) => fields
            .iter()
            .any(|(name, field)| name == value || holds(field, value)),
        scalar => is(scalar, value),
    }
}

/// Returns whether a text is a value, with any parts left out.
fn shows(text: &str, value: &Json) -> bool {
    let whole = value.to_string();
    let mut parts = text.split(['…', ',', '{', '}', '[', ']']);
    is(value, text) || text.contains('…') && parts.all(|part| whole.contains(part))
}

fn quotes(text: &str, message: &Message) -> bool {
    shows(text, &message.content()) || shows(text, &message.body)
}
