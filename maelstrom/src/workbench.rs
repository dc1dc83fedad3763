//! Defines `Workbench`, the entry point for extending Eddy with custom workloads and faults.

use crate::nemesis::{FaultSpec, Faults};
use crate::session::Session;
use crate::workload::{Workload, Workloads};

/// A builder for the `eddy` command-line program. Use it to create your own binary with additional workloads and
/// faults. In this example, `Bank` stands for a workload of your own:
///
/// ```no_run
/// # use eddy::workload::Echo as Bank;
/// fn main() -> std::process::ExitCode {
///     eddy::Workbench::new().workload(Bank).main()
/// }
/// ```
#[derive(Clone, Debug, Default)]
pub struct Workbench {
    pub(crate) workloads: Workloads,
    pub(crate) faults: Faults,
    pub(crate) session: Session,
}

impl Workbench {
    /// Creates a `Workbench` that has only the built-in workloads and faults.
    pub fn new() -> Workbench {
        Workbench::default()
    }

    /// Adds a workload.
    ///
    /// # Panics
    ///
    /// Panics if a workload with the same name exists.
    pub fn workload(mut self, workload: impl Workload + 'static) -> Workbench {
        self.workloads.add(workload);
        self
    }

    /// Adds a fault that users can select with `--nemesis`.
    ///
    /// # Panics
    ///
    /// Panics if a fault with the same name exists.
    pub fn fault(mut self, fault: FaultSpec) -> Workbench {
        self.faults.add(fault);
        self
    }

    /// Runs `command` with a copy of this `Workbench` that belongs to `session`.
    pub(crate) fn in_session<T>(
        &self,
        session: &Session,
        command: impl FnOnce(&Workbench) -> T,
    ) -> T {
        let workbench = Workbench {
            session: session.clone(),
            ..self.clone()
        };
        session.run(|| command(&workbench))
    }
}
