//! Classifies workloads by the kind of data that they store, which determines how nodes may serve requests.

/// The kind of data that clients write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DataKind {
    /// A set. The string names the field of a read reply that holds the elements.
    Set(&'static str),
    Counter,
    /// The logs of the `kafka` workload.
    Logs,
    /// The registers of the `lin-kv` workload.
    Keys,
    /// The lists of the `txn-list-append` workload.
    Lists,
    /// The registers of the `txn-rw-register` workload.
    Registers,
    /// Unique IDs, which cannot be read back.
    Ids,
    /// The state of the `orders` or `leader-election` workload. The workload's final phase already reads this state, so
    /// the check after the run only tests whether nodes accept requests.
    AvailabilityOnly,
}

impl DataKind {
    /// Returns the kind of data that a workload stores, or `None` if the convergence check (the test for recovery after
    /// a run) does not support the workload.
    pub fn of(workload: &str) -> Option<DataKind> {
        Some(match workload {
            "broadcast" => DataKind::Set("messages"),
            "g-set" => DataKind::Set("value"),
            "g-counter" | "pn-counter" => DataKind::Counter,
            "kafka" => DataKind::Logs,
            "lin-kv" => DataKind::Keys,
            "txn-list-append" => DataKind::Lists,
            "txn-rw-register" => DataKind::Registers,
            "unique-ids" => DataKind::Ids,
            "orders" | "leader-election" => DataKind::AvailabilityOnly,
            _ => return None,
        })
    }

    /// Returns whether a node may refuse a request because another node is responsible for it, such as the leader or
    /// the owner of a shard.
    pub fn allows_redirects(self) -> bool {
        !matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Ids)
    }

    /// Returns whether concurrent reads can abort each other, as happens with transactions and Paxos rounds.
    pub fn has_conflicting_reads(self) -> bool {
        matches!(self, DataKind::Keys | DataKind::Lists | DataKind::Registers)
    }

    /// Returns whether the workload's final phase reads all data, so that the verdict already reflects missing values.
    pub fn has_final_reads(self) -> bool {
        matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Logs)
    }
}
