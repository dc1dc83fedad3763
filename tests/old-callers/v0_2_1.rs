//! Callers of release 0.2.1, one module for each crate that it added or extended.

use glomers::{Context, Result};

mod uses_eddy_checkers {
    use eddy_checkers::check::{Analysis, Verdict, linearizable};
    use eddy_checkers::history::{History, read_edn};

    fn check(text: &str) -> Option<Verdict> {
        let history: History = read_edn(text).ok()?;
        let analysis: linearizable::LinKvAnalysis = linearizable::check(&history);
        Some(analysis.verdict())
    }
}

mod uses_eddy_harness {
    use eddy_harness::net::Latency;
    use eddy_harness::phases::{Storm, StormPolicy};
    use eddy_harness::simulation::{Recovery, Run, ms};
    use eddy_harness::warning::{Warning, WarningKind};
    use eddy_harness::{Test, workload};

    use super::*;

    fn test(latency: impl Into<Latency>) -> Test {
        Test::new(workload::Echo)
            .nodes(3, |_: &Context| echo::Echo)
            .latency(Latency::constant(ms(5)))
            .latency(latency.into())
            .check_convergence()
            .require_failover()
    }

    fn findings(run: &Run) -> (Option<&Recovery>, &[Warning]) {
        (run.try_recovery(), run.warnings())
    }

    fn bug(Warning { kind, first, .. }: Warning) -> Option<(WarningKind, String)> {
        kind.proves_bug().then_some((kind, first))
    }

    fn storm(run: &Run, policy: StormPolicy) -> Option<&Storm> {
        match policy {
            StormPolicy::Ignore | StormPolicy::Warn => None,
            StormPolicy::Abort => run.failure()?.downcast_ref(),
        }
    }
}

mod uses_eddy_inspect {
    use eddy_harness::explanation::Explanation;
    use eddy_inspect::drawing::{Layout, draw};

    fn picture(explanation: &Explanation) -> String {
        draw(explanation, Layout::Wide)
    }
}

mod uses_eddy_models {
    use eddy_checkers::check::Analysis;
    use eddy_checkers::history::History;
    use eddy_models::{NamedModel, Options, find};

    fn check(history: &History) -> Option<Box<dyn Analysis>> {
        let model: &NamedModel = find("register")?;
        Some(model.check(history, &Options::default()))
    }
}

mod uses_eddy_supervised_host {
    use eddy_supervised_host::{CannotSimulate, SupervisedHost};

    fn refusal() -> Option<CannotSimulate> {
        SupervisedHost::check_available().err()
    }

    fn configure(host: SupervisedHost) -> SupervisedHost {
        host.preempt(true).limit_messages(Some(1_000_u64))
    }
}

mod uses_glomers {
    use super::*;

    fn internal_request(cx: &Context) -> Result<()> {
        cx.refuse_clients()
    }
}

mod uses_kafka {
    fn settings(node_count: usize) -> kafka::Settings {
        kafka::Settings::for_cluster(node_count)
    }
}

mod uses_raft {
    use raft::{FileDisk, MemoryDisk, StartMode};

    const HINT: &str = raft::NODE_REPLACEMENT_HINT;

    fn disks(file: FileDisk, memory: MemoryDisk) -> (FileDisk, MemoryDisk) {
        (
            file.with_start_mode(StartMode::Found),
            memory.with_start_mode(StartMode::Rejoin),
        )
    }
}
