//! Classifies workloads by the kind of data that they store. The *convergence check* tests whether the cluster recovers
//! after a run. The kind of data tells the check what behavior to expect from the nodes.

/// The kind of data that clients write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DataKind {
    /// A set. A `read` reply lists the elements in one field, and the string is the name of that field.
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
    /// The state of the `orders` or `leader-election` workload. These workloads verify their final state themselves, so
    /// the convergence check only tests whether nodes accept requests.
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

    /// Returns whether a node may *redirect* a request, that is, refuse it because another node should handle it. That
    /// other node could be the leader or a shard's owner, for example.
    pub fn allows_redirects(self) -> bool {
        !matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Ids)
    }

    /// Returns whether concurrent reads can abort each other. This can happen if a node executes each read as a
    /// transaction or as a Paxos round.
    pub fn reads_can_abort_each_other(self) -> bool {
        matches!(
            self,
            DataKind::LinKvRegisters | DataKind::Lists | DataKind::TxnRegisters
        )
    }

    /// Returns whether the workload ends with the same reads that the convergence check would perform. If so, the run's
    /// verdict already reflects any missing values.
    pub fn has_final_reads(self) -> bool {
        matches!(self, DataKind::Set(_) | DataKind::Counter | DataKind::Logs)
    }
}
