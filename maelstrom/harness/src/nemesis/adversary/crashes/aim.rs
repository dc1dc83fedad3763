//! The record of an aimed crash: which write it was meant to destroy, and which nodes had that write.
//!
//! The record is the value of the `:kill` request in the history, so a stored run has it too.

use crate::edn::Value;
use crate::history::{History, Operation, Process};
use crate::text::list;

/// The write at which a crash was aimed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Aim {
    /// The history index of the write's invocation.
    pub write: usize,
    /// The history index of the read that first returned the write, or `None` if the crash followed its acknowledgement.
    pub read: Option<usize>,
    /// The nodes that had received the write, in the order in which it reached them.
    pub holders: Vec<String>,
    /// Whether the holders received the value itself. Otherwise they are all nodes that a chain of messages had reached.
    pub is_traced: bool,
    /// Whether the write had also reached a service, by the same rule.
    pub has_reached_service: bool,
}

impl Aim {
    pub(super) fn to_edn(&self) -> Value {
        let holders = self.holders.iter().map(String::as_str);
        Value::map([
            ("write", self.write.into()),
            ("read", self.read.map_or(Value::Nil, Value::from)),
            ("holders", Value::vector(holders)),
            ("traced?", self.is_traced.into()),
            ("service?", self.has_reached_service.into()),
        ])
    }

    /// Returns the aim in a history entry, or `None` if the entry does not request an aimed crash.
    pub fn of(entry: &Operation) -> Option<Aim> {
        if entry.process != Process::Nemesis || entry.f != "kill" {
            return None;
        }
        let index = |field: &str| usize::try_from(entry.value.get(field)?.as_int()?).ok();
        let is_set = |field: &str| entry.value.get(field) == Some(&Value::from(true));
        let holders = entry.value.get("holders")?.as_seq()?;
        Some(Aim {
            write: index("write")?,
            read: index("read"),
            holders: holders
                .iter()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect(),
            is_traced: is_set("traced?"),
            has_reached_service: is_set("service?"),
        })
    }

    /// Says which nodes had the write, as in `only n0 and n1 had received it`.
    pub fn describe_holders(&self) -> String {
        let holders = list(self.holders.iter().cloned());
        if self.is_traced || self.holders.len() == 1 {
            format!("only {holders} had received it")
        } else {
            format!("it could have reached only {holders}")
        }
    }
}

/// Returns the number of aimed crashes in a history. Nodes that crash together count once.
#[doc(hidden)]
pub fn count_aimed_crashes(history: &History) -> usize {
    history.iter().filter_map(Aim::of).count()
}
