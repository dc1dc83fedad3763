//! Classifies workloads by the kind of data that they store. The *convergence check* tests whether the cluster recovers
//! after a run. The kind of data tells the check what behavior to expect from the nodes.

/// The kind of data that clients write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DataKind {
    /// A set. The string is the name of the field in which a `read` reply lists the elements.
    Set(&'static str),
    Counter,
    /// The logs of the `kafka` workload.
    Logs,
    /// The registers of the `lin-kv` workload.
    LinKvRegisters,
    /// The lists of the `txn-list-append` workload.
    Lists,
    /// The registers of the `txn-rw-register` workload.
    TxnRegisters,
    /// Unique IDs, which cannot be read back.
    Ids,
    /// The state of the `orders` or `leader-election` workload. These workloads read their own state at the end of the
    /// run, so the convergence check only tests whether nodes accept requests.
    AvailabilityOnly,
}

impl DataKind {
    /// Returns the kind of data that a workload stores, or `None` if the convergence check does not support the
    /// workload.
    pub fn of(workload: &str) -> Option<DataKind> {
        Some(match workload {
            "broadcast" => DataKind::Set("messages"),
            "g-set" => DataKind::Set("value"),
            "g-counter" | "pn-counter" => DataKind::Counter,
            "kafka" => DataKind::Logs,
            "lin-kv" => DataKind::LinKvRegisters,
            "txn-list-append" => DataKind::Lists,
            "txn-rw-register" => DataKind::TxnRegisters,
            "unique-ids" => DataKind::Ids,
            "orders" | "leader-election" => DataKind::AvailabilityOnly,
            _ => return None,
        })
    }

    /// Returns whether a node may refuse a request on the grounds that another node (such as the leader or a shard's
    /// owner) should handle it.
    pub fn allows_redirects(self) -> bool {
        !matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Ids)
    }

    /// Returns whether concurrent reads can abort each other, as happens with transactions and Paxos rounds.
    pub fn has_conflicting_reads(self) -> bool {
        matches!(
            self,
            DataKind::LinKvRegisters | DataKind::Lists | DataKind::TxnRegisters
        )
    }

    /// Returns whether the workload itself reads all data at the end of the run. If it does, the run's verdict already
    /// reflects any missing values.
    pub fn has_final_reads(self) -> bool {
        matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Logs)
    }
}
