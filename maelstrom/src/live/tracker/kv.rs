//! Tracks the last successful operation on each register, for the live view of a running cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Row, Table, Tracker, format_age};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The table shows at most this many registers. If there are more, it shows the most recently used ones.
const DISPLAYED_REGISTERS_MAX: usize = 8;

#[derive(Default)]
pub(super) struct RegisterTracker(BTreeMap<Value, LastOperation>);

struct LastOperation {
    at: Duration,
    text: String,
}

impl Tracker for RegisterTracker {
    fn record_completion(&mut self, node: &str, _: &Operation, completion: &Operation) {
        let (Kind::Ok, Some([key, value])) = (completion.kind, completion.value.as_seq()) else {
            return;
        };
        let description = match (&*completion.f, value.as_seq()) {
            ("cas", Some([from, to])) => format!("{} became {}", from.to_prose(), to.to_prose()),
            ("write", _) => format!("{} written", value.to_prose()),
            _ => format!("{} read", value.to_prose()),
        };
        let operation = LastOperation {
            at: completion.time,
            text: format!("{description} at {}", node),
        };
        self.0.insert(key.clone(), operation);
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        let mut registers: Vec<(&Value, &LastOperation)> = self.0.iter().collect();
        registers.sort_by_key(|(_, operation)| std::cmp::Reverse(operation.at));
        registers.truncate(DISPLAYED_REGISTERS_MAX);
        registers.sort_by_key(|(key, _)| *key);
        let row = |(key, operation): (&Value, &LastOperation)| {
            Row::new([
                key.to_prose(),
                operation.text.clone(),
                format_age(now, operation.at),
            ])
        };
        Some(Table {
            title: "Registers".to_owned(),
            columns: &["key", "last answer", ""],
            rows: registers.into_iter().map(row).collect(),
        })
    }
}
