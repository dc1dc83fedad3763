//! The record of an aimed crash. It is the value of the `:kill` request in the history, so a stored run has it too.

use crate::edn::Value;
use crate::history::{History, Operation, Process};

/// The write at which a crash was aimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Aim {
    /// The history index of the write's invocation.
    pub write: usize,
    /// The history index of the read that first returned the write, or `None` if the crash followed its acknowledgement.
    pub read: Option<usize>,
    /// Whether the messages between servers had shown the value of any write.
    pub is_traced: bool,
}

impl Aim {
    pub(super) fn to_edn(self) -> Value {
        Value::map([
            ("write", self.write.into()),
            ("read", self.read.map_or(Value::Nil, Value::from)),
            ("traced?", self.is_traced.into()),
        ])
    }

    /// Returns the aim in a history entry, or `None` if the entry does not request an aimed crash.
    pub(crate) fn of(entry: &Operation) -> Option<Aim> {
        if entry.process != Process::Nemesis || entry.f != "kill" {
            return None;
        }
        let index = |field: &str| usize::try_from(entry.value.get(field)?.as_int()?).ok();
        Some(Aim {
            write: index("write")?,
            read: index("read"),
            is_traced: entry.value.get("traced?") == Some(&Value::from(true)),
        })
    }
}

/// Returns the number of aimed crashes in a history. Nodes that crash together count once.
#[doc(hidden)]
pub fn count_aimed_crashes(history: &History) -> usize {
    history.iter().filter_map(Aim::of).count()
}
