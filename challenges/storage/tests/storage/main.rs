//! Tests of the record log, and of a node without a directory. Raft's tests damage the frames and the files at every byte,
//! and each solution's `durability.rs` runs real processes.

mod records;
mod waiting_node;

use std::collections::BTreeMap;

use glomers::prelude::*;
use storage::{Disk, RecordLog};

/// A node with numbered registers. Each write makes the register's previous record obsolete.
struct Registers {
    values: RefCell<BTreeMap<u32, String>>,
    log: RecordLog<(u32, String)>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Write { key: u32, value: String },
    Read,
}

impl Registers {
    fn open(cx: &Context, disk: Box<dyn Disk>, version: u32) -> Result<Self> {
        let mut values = BTreeMap::new();
        let log = RecordLog::open(cx, disk, version, |(key, value)| {
            _ = values.insert(key, value)
        })?;
        let values = RefCell::new(values);
        Ok(Self { values, log })
    }
}

impl Node for Registers {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, _: &Context) -> Result<Value> {
        let reply = match request {
            Request::Write { key, value } => {
                self.values.borrow_mut().insert(key, value.clone());
                self.log.append(&(key, value));
                self.log.compact_if_due(|| self.values.borrow().clone());
                json!({"type": "write_ok", "key": key})
            }
            Request::Read => json!({"type": "read_ok", "values": *self.values.borrow()}),
        };
        self.log.sync().await;
        Ok(reply)
    }
}
