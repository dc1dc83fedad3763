//! Defines and executes micro-operations, the individual reads and writes in a transaction.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::hardened::integer::Integer;
use crate::hardened::store::{Key, Store, Write};

/// One operation of a transaction. In JSON it is `["r", key, value]` or `["w", key, value]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Triple", into = "Triple")]
pub(crate) enum MicroOp {
    /// Reads a register.
    Read {
        /// The register.
        key: Key,
        /// The result of the read. It is `None` in a request. In a reply, `None` means that the register was never
        /// written.
        value: Option<Integer>,
    },
    /// Overwrites a register.
    Write {
        /// The register.
        key: Key,
        /// The register's new value.
        value: Integer,
    },
}

/// The JSON form of a micro-operation.
type Triple = (Function, Key, Option<Integer>);

#[derive(Serialize, Deserialize)]
enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "w")]
    Write,
}

impl TryFrom<Triple> for MicroOp {
    type Error = &'static str;

    fn try_from((function, key, value): Triple) -> Result<Self, Self::Error> {
        match (function, value) {
            (Function::Read, value) => Ok(Self::Read { key, value }),
            (Function::Write, Some(value)) => Ok(Self::Write { key, value }),
            // A register that holds null would be indistinguishable from a register that was never written.
            (Function::Write, None) => Err("cannot write null"),
        }
    }
}

impl From<MicroOp> for Triple {
    fn from(micro_op: MicroOp) -> Self {
        match micro_op {
            MicroOp::Read { key, value } => (Function::Read, key, value),
            MicroOp::Write { key, value } => (Function::Write, key, Some(value)),
        }
    }
}

/// Fills in the values of a transaction's reads, and returns its writes in order. A read sees the transaction's own
/// earlier writes.
pub(crate) fn execute(txn: &mut [MicroOp], store: &Store) -> Vec<Write> {
    let mut writes: Vec<Write> = Vec::new();
    for micro_op in txn {
        match micro_op {
            MicroOp::Read { key, value } => {
                let own_write = writes
                    .iter()
                    .rev()
                    .find(|(written_key, _)| written_key == key);
                *value = own_write
                    .map(|(_, value)| *value)
                    .or_else(|| store.read(*key));
            }
            MicroOp::Write { key, value } => writes.push((*key, *value)),
        }
    }
    writes
}

/// Returns a transaction's last write to each register. Earlier writes must not be replicated, because other nodes
/// could then read intermediate values.
pub(crate) fn write_set(writes: Vec<Write>) -> Vec<Write> {
    let last_writes: BTreeMap<Key, Integer> = writes.into_iter().collect();
    last_writes.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_str, to_string};

    use super::MicroOp;

    #[test]
    fn micro_ops_match_the_wire_format() {
        let cases = [
            (
                r#"["r",1,null]"#,
                MicroOp::Read {
                    key: 1.into(),
                    value: None,
                },
            ),
            (
                r#"["r",1,-2]"#,
                MicroOp::Read {
                    key: 1.into(),
                    value: Some((-2).into()),
                },
            ),
            (
                r#"["w",1,2]"#,
                MicroOp::Write {
                    key: 1.into(),
                    value: 2.into(),
                },
            ),
        ];
        for (json, micro_op) in cases {
            assert_eq!(from_str::<MicroOp>(json).unwrap(), micro_op);
            assert_eq!(to_string(&micro_op).unwrap(), json);
        }
    }

    #[test]
    fn malformed_micro_ops_are_rejected() {
        for json in [
            r#"["w",1,null]"#,
            r#"["append",1,2]"#,
            r#"["r",1]"#,
            r#"["r","x",null]"#,
        ] {
            assert!(from_str::<MicroOp>(json).is_err(), "{json}");
        }
    }
}
