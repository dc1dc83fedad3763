//! Tracks the last successful operation on each register, for the live view of a running cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::workload::tracker::{Row, Table, Tracker, format_age};
use crate::workload::{AnyWorkload, EffectKind};

/// The table shows at most this many registers. If there are more, it shows the most recently used ones.
const DISPLAYED_REGISTERS_MAX: usize = 8;

pub(super) struct RegisterTracker {
    workload: AnyWorkload,
    last_operations: BTreeMap<Value, LastOperation>,
}

struct LastOperation {
    at: Duration,
    text: String,
}

impl RegisterTracker {
    pub(super) fn new(workload: AnyWorkload) -> RegisterTracker {
        RegisterTracker {
            workload,
            last_operations: BTreeMap::new(),
        }
    }
}

impl Tracker for RegisterTracker {
    fn record_completion(&mut self, node: &str, _: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        let (key, description) = match &self.workload.effects(completion)[..] {
            [from, to] if from.kind == EffectKind::Compare => (
                to.key,
                format!("{} became {}", from.value.to_prose(), to.value.to_prose()),
            ),
            [write] if write.is_write() => {
                (write.key, format!("{} written", write.value.to_prose()))
            }
            [read] => (read.key, format!("{} read", read.value.to_prose())),
            _ => return,
        };
        let operation = LastOperation {
            at: completion.time,
            text: format!("{description} at {}", node),
        };
        self.last_operations.insert(key.clone(), operation);
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        let mut registers: Vec<(&Value, &LastOperation)> = self.last_operations.iter().collect();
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
