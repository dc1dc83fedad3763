//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

use std::collections::BTreeMap;

use crate::seed::Seed;
use crate::simulation::explore::Scope;
use crate::simulation::{Configuration, Swarm};
use crate::steering::Schedule;
use crate::warning::WarningKind;
use crate::workload::{JobsAnalysis, Settings, Topology, Workload};

impl Schedule {
    /// Deprecated name of [`Self::require_rates_up_to`].
    #[deprecated(since = "0.2.0", note = "renamed to `require_rates_up_to`")]
    pub fn with_rates_up_to(self, max: f64) -> Result<Schedule, String> {
        self.require_rates_up_to(max)
    }
}

impl WarningKind {
    /// Deprecated name of [`Self::is_fatal_in_maelstrom`].
    #[deprecated(since = "0.2.0", note = "renamed to `is_fatal_in_maelstrom`")]
    pub fn is_fatal_upstream(self) -> bool {
        self.is_fatal_in_maelstrom()
    }
}

impl Topology {
    /// Deprecated name of [`Self::neighbors`].
    #[deprecated(since = "0.2.0", note = "renamed to `neighbors`")]
    pub fn neighbours(self, nodes: &[String]) -> BTreeMap<String, Vec<String>> {
        self.neighbors(nodes)
    }
}

impl JobsAnalysis {
    /// Deprecated name of [`Self::utilization`].
    #[deprecated(since = "0.2.0", note = "renamed to `utilization`")]
    pub fn used(&self) -> &BTreeMap<String, f64> {
        self.utilization()
    }
}

impl Settings {
    /// Deprecated name of [`Self::with_unknown_nodes`].
    #[deprecated(since = "0.2.0", note = "renamed to `with_unknown_nodes`")]
    pub fn of_history(workload: &dyn Workload) -> Settings {
        Self::with_unknown_nodes(workload)
    }
}

impl Scope {
    /// Deprecated name of [`Self::in_long_runs`].
    #[deprecated(since = "0.2.0", note = "renamed to `in_long_runs`")]
    pub fn or_in_sim(self, enlarge: impl FnOnce(Scope) -> Scope) -> Scope {
        self.in_long_runs(enlarge)
    }
}

impl Swarm {
    /// Deprecated name of [`Self::sample`].
    #[deprecated(since = "0.2.0", note = "renamed to `sample`")]
    pub fn draw(&self, seed: Seed) -> Configuration {
        self.sample(seed)
    }
}
