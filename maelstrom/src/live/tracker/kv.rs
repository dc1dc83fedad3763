//! Tracks the last successful operation on each register.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Row, Table, Tracker, ago};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The maximum number of registers that are shown. The most recently used ones are kept.
const SHOWN_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Registers(BTreeMap<Value, Answer>);

struct Answer {
    at: Duration,
    text: String,
}

impl Tracker for Registers {
    fn end(&mut self, node: &str, _: &Operation, completion: &Operation) {
        let (Kind::Ok, Some([key, value])) = (completion.kind, completion.value.as_seq()) else {
            return;
        };
        let reported = match (&*completion.f, value.as_seq()) {
            ("cas", Some([from, to])) => format!("{} became {}", from.words(), to.words()),
            ("write", _) => format!("{} written", value.words()),
            _ => format!("{} read", value.words()),
        };
        let answer = Answer {
            at: completion.time,
            text: format!("{reported} at {}", node),
        };
        self.0.insert(key.clone(), answer);
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        let mut latest: Vec<(&Value, &Answer)> = self.0.iter().collect();
        latest.sort_by_key(|(_, answer)| std::cmp::Reverse(answer.at));
        latest.truncate(SHOWN_MAX);
        latest.sort_by_key(|(key, _)| *key);
        let row = |(key, answer): (&Value, &Answer)| {
            Row::new([key.words(), answer.text.clone(), ago(now, answer.at)])
        };
        Some(Table {
            title: "Registers".to_owned(),
            columns: &["key", "last answer", ""],
            rows: latest.into_iter().map(row).collect(),
        })
    }
}
