//! The kind of data that each workload stores, and how nodes are allowed to serve it.

/// The kind of data that clients write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Store {
    /// A set, which a read returns in this field.
    Set(&'static str),
    Counter,
    /// The logs of kafka.
    Logs,
    /// The registers of lin-kv.
    Keys,
    /// The lists of transactions.
    Lists,
    /// The registers of transactions.
    Registers,
    /// Unique IDs, which cannot be read back.
    Ids,
    /// The state of a shop or an election, which the workload's final phase reads. Only availability is checked.
    Coordinated,
}

impl Store {
    /// Returns the store of a workload, or `None` if the check does not support the workload.
    pub fn of(workload: &str) -> Option<Store> {
        Some(match workload {
            "broadcast" => Store::Set("messages"),
            "g-set" => Store::Set("value"),
            "g-counter" | "pn-counter" => Store::Counter,
            "kafka" => Store::Logs,
            "lin-kv" => Store::Keys,
            "txn-list-append" => Store::Lists,
            "txn-rw-register" => Store::Registers,
            "unique-ids" => Store::Ids,
            "orders" | "leader-election" => Store::Coordinated,
            _ => return None,
        })
    }

    /// Returns whether a node may refuse a request that another node serves, as a follower or the wrong shard does.
    pub fn allows_redirects(self) -> bool {
        !matches!(self, Store::Set(_) | Store::Counter | Store::Ids)
    }

    /// Returns whether concurrent reads can abort each other, as transactions and rounds of Paxos can.
    pub fn has_conflicting_reads(self) -> bool {
        matches!(self, Store::Keys | Store::Lists | Store::Registers)
    }

    /// Returns whether the workload's final phase reads everything, so that the verdict counts missing values.
    pub fn has_final_reads(self) -> bool {
        matches!(self, Store::Set(_) | Store::Counter | Store::Logs)
    }
}
