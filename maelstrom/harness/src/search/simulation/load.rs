//! Configures the client load of a simulated run.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use super::script::Script;
use super::secs;
use crate::cluster::generator::Invocation;
use crate::run::check::Availability;
use crate::run::workload::{AnyWorkload, Settings, Topology, Workload};

/// The client load of a simulated run: a workload and its settings.
#[derive(Clone, Debug)]
pub struct Load {
    pub(super) workload: AnyWorkload,
    /// The workload's settings. Those that depend on the nodes or the network are filled in later.
    pub(super) settings: Settings,
    pub(super) fault_free_tail: Duration,
    /// The number of client threads, or `None` for the workload's default.
    pub(super) concurrency: Option<usize>,
    pub(super) final_operation: Option<Invocation>,
    /// For each scripted client (see `Load::client`), the index of its node and the operations that it sends.
    scripted_clients: Vec<(usize, Vec<Invocation>)>,
}

impl Load {
    /// Creates a load that runs for 10 seconds at 10 operations per second, with one client per node. All other
    /// settings have Maelstrom's defaults.
    pub fn of(workload: impl Workload + 'static) -> Load {
        Load::of_any(Arc::new(workload))
    }

    /// Like [`Load::of`], but for a type-erased workload.
    #[doc(hidden)]
    pub fn of_any(workload: AnyWorkload) -> Load {
        let settings = Settings {
            rate: 10.0,
            time_limit: secs(10),
            ..Settings::with_unknown_nodes(&*workload)
        };
        Load {
            workload,
            settings,
            fault_free_tail: Duration::ZERO,
            concurrency: None,
            final_operation: None,
            scripted_clients: Vec::new(),
        }
    }

    /// Sets a workload-specific option by name, for example `key-count`.
    ///
    /// # Panics
    ///
    /// Panics if the workload has no such option, or if the value is invalid.
    pub fn option(mut self, name: &str, value: impl Display) -> Load {
        let value = value.to_string();
        let specs = self.workload.options();
        let spec = specs
            .iter()
            .find(|spec| spec.name == name)
            .unwrap_or_else(|| panic!("{} has no option {name}", self.workload.name()));
        if let Err(error) = spec.accept(&value) {
            panic!("option {name} {error}, not {value}");
        }
        self.settings.options.set(name, value);
        self
    }

    /// Sets the number of operations per second, across all clients.
    pub fn rate(mut self, rate: f64) -> Load {
        self.settings.rate = rate;
        self
    }

    /// Sets the length of the main phase, in which clients generate operations.
    pub fn time_limit(mut self, time_limit: Duration) -> Load {
        self.settings.time_limit = time_limit;
        self
    }

    /// Sets the length of the fault-free period at the end of the main phase. The cluster must recover during this
    /// period.
    pub fn fault_free_tail(self, fault_free_tail: Duration) -> Load {
        Load {
            fault_free_tail,
            ..self
        }
    }

    /// Sets the number of client threads. Thread `i` sends its requests to node `i % node_count`.
    pub fn concurrency(self, concurrency: usize) -> Load {
        Load {
            concurrency: Some(concurrency),
            ..self
        }
    }

    /// Sets the minimum fraction of operations that must succeed.
    pub fn availability(mut self, availability: Availability) -> Load {
        self.settings.availability = Some(availability);
        self
    }

    /// Adds a *scripted client*, which sends `operations` to `node`, one after another. If a load has any scripted
    /// clients, the workload generates no random operations. The final phase (such as the final reads) then runs only
    /// if you set a [`final_operation`](Load::final_operation).
    ///
    /// Each operation is written as in a history: the function name followed by an EDN value, such as `write [0 1]`.
    ///
    /// # Panics
    ///
    /// Panics if a string is not a valid operation.
    pub fn client<O: AsRef<str>>(
        mut self,
        node: usize,
        operations: impl IntoIterator<Item = O>,
    ) -> Load {
        let operations = operations.into_iter().map(|text| text.as_ref().into());
        self.scripted_clients.push((node, operations.collect()));
        self
    }

    pub(super) fn has_scripted_clients(&self) -> bool {
        !self.scripted_clients.is_empty()
    }

    /// Assigns each scripted client to a thread, and sets the concurrency to the number of threads. Returns `None` if
    /// there are no scripted clients.
    ///
    /// Thread `i` always sends to node `i % node_count`. Threads are therefore added in groups of `node_count`, one for
    /// each node. A thread that gets no client stays idle.
    pub(super) fn build_script(&mut self, node_count: usize) -> Option<Script> {
        if !self.has_scripted_clients() {
            return None;
        }
        let mut threads: Vec<Vec<Invocation>> = vec![Vec::new(); node_count];
        for (node, operations) in &self.scripted_clients {
            assert!(
                *node < node_count,
                "a client of n{node}, in a cluster of {node_count} nodes"
            );
            let idle_thread = (*node..threads.len())
                .step_by(node_count)
                .find(|&thread| threads[thread].is_empty());
            let thread = idle_thread.unwrap_or_else(|| {
                threads.resize(threads.len() + node_count, Vec::new());
                threads.len() - node_count + node
            });
            threads[thread].clone_from(operations);
        }
        self.concurrency = Some(threads.len());
        Some(Script::new(threads))
    }

    /// Sets the number of keys that are active at the same time.
    pub fn key_count(self, key_count: usize) -> Load {
        self.option("key-count", key_count)
    }

    /// Sets the maximum length of a transaction, in micro-operations.
    pub fn max_txn_length(self, max_txn_length: usize) -> Load {
        self.option("max-txn-length", max_txn_length)
    }

    /// Sets the maximum number of writes per key.
    pub fn max_writes_per_key(self, max_writes_per_key: u64) -> Load {
        self.option("max-writes-per-key", max_writes_per_key)
    }

    /// Sets the topology that the broadcast workload suggests to the nodes.
    pub fn topology(self, topology: Topology) -> Load {
        self.option("topology", topology)
    }

    /// Sets the operation of the final phase, overriding the workload's default. Every client thread executes this
    /// operation once, after all faults have ended and the cluster has had time to recover. The history marks the
    /// operation with `:final? true`.
    ///
    /// The operation can be a string such as `read`, in the same syntax as for [`client`](Load::client).
    pub fn final_operation(self, invocation: impl Into<Invocation>) -> Load {
        let invocation = invocation.into();
        let is_marked_final = invocation.extra.iter().any(|(name, _)| name == "final?");
        Load {
            final_operation: Some(if is_marked_final {
                invocation
            } else {
                invocation.with("final?", true)
            }),
            ..self
        }
    }

    /// Sets the consistency model that transactions must satisfy.
    pub fn consistency_model(self, model: &str) -> Load {
        self.option("consistency-models", model)
    }
}
