//! Callers of release 0.2.0, one module per crate. They use what that release added or renamed, where there is any.

use glomers::{AnyNode, Context, Node, Result};

mod uses_bench {
    use super::*;

    fn node(flood: bench::Flood) -> AnyNode {
        AnyNode::new(flood)
    }
}

mod uses_book {
    use book::{EventBatch, NodeOutput, RunRequest, RunResponse};

    fn respond() -> Result<RunResponse, String> {
        book::respond(&RunRequest::for_challenge("broadcast"))
    }

    fn wake(NodeOutput { wake, .. }: NodeOutput) -> Option<EventBatch> {
        let nodes = Vec::new();
        wake.map(|at| EventBatch { at, nodes })
    }
}

mod uses_broadcast {
    use broadcast::hardened::Broadcast;

    use super::*;

    fn nodes(cx: &Context) -> (AnyNode, Broadcast) {
        let hardened = Broadcast::new(cx, broadcast::Windows::swift());
        (broadcast::Variant::Simple.node(cx), hardened)
    }
}

mod uses_dissemination {
    use dissemination::{Dissemination, Origin, Vector};

    fn position(dissemination: &Dissemination<i64>) -> (Origin, Vector) {
        (dissemination.origin(), dissemination.vector())
    }
}

mod uses_echo {
    use super::*;

    fn node() -> AnyNode {
        AnyNode::new(echo::Echo)
    }
}

mod uses_eddy {
    use std::path::{Path, PathBuf};

    fn report(run: &eddy::simulation::Run) -> Option<PathBuf> {
        eddy::write_report(run, Path::new("store")).ok()
    }
}

mod uses_eddy_bench {
    use eddy_bench::seed::Seed;
    use eddy_bench::simulation::{Builder, Load, Outage, Swarm};
    use eddy_bench::{Test, workload};

    use super::*;

    fn test(outages: Vec<Outage>) -> Builder<Load> {
        Test::new(workload::Echo)
            .nodes(3, |_: &Context| echo::Echo)
            .outages(outages)
    }

    fn sample(swarm: &Swarm, seed: Seed) -> Builder<()> {
        swarm.sample(seed).simulation()
    }
}

mod uses_eddy_judge {
    use eddy_judge::check::log::ErrorType;
    use eddy_judge::check::{Analysis, models};
    use eddy_judge::edn::Value;
    use eddy_judge::history::History;

    fn describe(value: &Value, error: ErrorType) -> Option<String> {
        error.may_be_transient().then(|| value.to_prose())
    }

    fn check(history: &History) -> Option<Box<dyn Analysis>> {
        let mut options = models::Options::default();
        options.keys = None::<models::Keys>;
        options.cas_returns = None::<models::CasReturns>;
        let _ = (models::consistency_names(), models::NOT_RULED_OUT);
        let model: &models::NamedModel = models::find(models::MODELS[0].name)?;
        Some(model.check(history, &options))
    }
}

mod uses_eddy_supervisor {
    use eddy_supervisor::{Error, Supervisor};

    fn preempting() -> Result<Supervisor, Error> {
        let supervisor = Supervisor::new()?;
        supervisor.set_preemption(true);
        Ok(supervisor)
    }
}

mod uses_g_counter {
    use g_counter::hardened::share::{Share, read_share};

    use super::*;

    async fn next_share(cx: &Context) -> Share {
        read_share("n0", cx).await.next_version(5)
    }
}

mod uses_g_set {
    use g_set::Strategy::{self, Once, Retry, Rounds, Simple};

    fn is_correct(strategy: Strategy) -> bool {
        match strategy {
            Once => false,
            Retry | Simple | Rounds => true,
        }
    }
}

mod uses_glomers {
    use glomers::prelude::*;
    use glomers::sync::oneshot;

    async fn pause(done: oneshot::Sender<Instant>, cx: &Context) {
        cx.sleep(Duration::from_millis(cx.rng().random_range(0..10)))
            .await;
        let _ = done.send(Instant::now());
    }
}

mod uses_jobs {
    use glomers::prelude::Instant;
    use jobs::steps::Candidate;

    fn reserve(candidate: &mut Candidate, now: Instant) -> Instant {
        candidate.reserve_slot(now, 1);
        candidate.earliest_start(now)
    }

    fn ask(query: jobs::message::StatusQuery) -> jobs::Request {
        jobs::Request::Ask(query)
    }
}

mod uses_kafka {
    use kafka::steps::logs::MessagesByKey;

    use super::*;

    fn node(cx: &Context, _: MessagesByKey, _: kafka::hardened::Kafka) -> AnyNode {
        kafka::Variant::Simple.node(cx)
    }
}

mod uses_leader_election {
    use leader_election::Request;
    use leader_election::message::Envelope;

    fn request(envelope: Envelope) -> Request {
        Request::Lease(envelope)
    }
}

mod uses_lin_kv {
    use lin_kv::Strategy::{self, Simple};
    use lin_kv::steps::node::{Operation, StepNode};
    use lin_kv::steps::watched::Watched;

    use super::*;

    fn node(cx: &Context) -> (Strategy, AnyNode) {
        (
            Simple,
            AnyNode::new(StepNode(Watched::without_term_check(cx))),
        )
    }

    fn apply(operation: &Operation, registers: &mut lin_kv::Registers) -> Result<raft::ExactJson> {
        operation.apply_to(registers)
    }
}

mod uses_orders {
    use super::*;

    fn node(cx: &Context, options: &orders::Options) -> orders::Orders {
        orders::Orders::bully(cx, options)
    }
}

mod uses_pn_counter {
    use pn_counter::Strategy::Simple;

    use super::*;

    fn node(cx: &Context, _: pn_counter::hardened::PnCounter) -> AnyNode {
        Simple.node(cx)
    }
}

mod uses_raft {
    use raft::{AdmissionState, Disk, DiskWriteFuture, MemoryDisk, Wal};

    fn sync(disk: &mut MemoryDisk) -> DiskWriteFuture<'_> {
        disk.sync()
    }

    fn state(wal: &Wal) -> Option<&AdmissionState> {
        wal.admission_state(0)
    }

    fn receive<M: raft::StateMachine>(
        replica: &raft::Replica<M>,
        packet: raft::Packet<raft::LogCommand<M>>,
    ) {
        replica.receive("n0", packet.clone().into());
        let raft::Packet { term, rpc } = packet;
        let admission = None;
        replica.receive(
            "n0",
            raft::Message::<M> {
                term,
                rpc,
                admission,
            },
        );
    }

    /// The upgrade step for a caller of 0.1.0 that passes a message to a server.
    fn step<M: raft::StateMachine>(
        server: &mut raft::Raft<raft::LogCommand<M>>,
        from: &glomers::NodeId,
        message: raft::Message<M>,
    ) {
        server.step(Default::default(), from, message.into_packet_and_note().0);
    }
}

mod uses_txn_list_append {
    use txn_list_append::Strategy::{self, Simple};
    use txn_list_append::{Database, OnRoot};

    use super::*;

    async fn handle(request: <Database as Node>::Request, cx: &Context) -> bool {
        let database: Database = OnRoot::default();
        database.handle(request, cx).await.is_ok()
    }

    const STRATEGY: Strategy = Simple;
}

mod uses_txn_rw_register {
    use super::*;

    fn node(cx: &Context, _: txn_rw_register::hardened::Registers) -> AnyNode {
        txn_rw_register::Variant::Simple.node(cx)
    }
}

mod uses_unique_ids {
    use unique_ids::Strategy::Simple;

    use super::*;

    fn node(cx: &Context) -> Result<AnyNode> {
        Simple.node(cx)
    }
}
