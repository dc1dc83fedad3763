//! The state machine that Raft replicates. It is a plain key-value store with no replication logic of its own.

use std::collections::BTreeMap;

use glomers::ExactJson;
use glomers::prelude::*;
use raft::StateMachine;

/// The state machine, with one register per key. Keys are stored as canonical JSON text, so that `1` and `"1"` differ.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Registers(BTreeMap<String, ExactJson>);

/// A change to a register.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the workload specifies these fields")]
pub enum Change {
    /// Sets the value.
    Write { key: ExactJson, value: ExactJson },
    /// Sets the value to `to` if the current value is `from`.
    Cas {
        key: ExactJson,
        from: ExactJson,
        to: ExactJson,
    },
}

/// The reason why a register rejects an operation.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// The key was never written.
    NoSuchKey,
    /// A compare-and-set found an unexpected value. The field is the register's actual value.
    Is(ExactJson),
}

impl StateMachine for Registers {
    type Command = Change;

    /// `Ok` if the change took effect, or else the reason for the refusal. Every replica applies the changes in log
    /// order, so all replicas compute the same output.
    type Output = Result<(), Refusal>;

    fn apply(&mut self, change: &Change) -> Result<(), Refusal> {
        match change {
            Change::Write { key, value } => {
                self.0.insert(key.canonical(), value.clone());
            }
            Change::Cas { key, from, to } => {
                let register = self.0.get_mut(&key.canonical()).ok_or(Refusal::NoSuchKey)?;
                if register != from {
                    return Err(Refusal::Is(register.clone()));
                }
                *register = to.clone();
            }
        }
        Ok(())
    }

    fn describe(change: &Change) -> String {
        match change {
            Change::Write { key, value } => format!("{key}={value}"),
            Change::Cas { key, from, to } => format!("{key}={from}→{to}"),
        }
    }
}

impl Registers {
    /// Returns the value of a key.
    pub(super) fn read(&self, key: &ExactJson) -> Result<ExactJson, Refusal> {
        self.0
            .get(&key.canonical())
            .cloned()
            .ok_or(Refusal::NoSuchKey)
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NoSuchKey => Self::key_does_not_exist("this key was never written"),
            Refusal::Is(value) => Self::precondition_failed(format!("the value is {value}")),
        }
    }
}
