//! Callers of release 0.1.0, one module per crate.

use std::time::Duration;

use eddy_bench::simulation::{Load, Simulation, secs};
use eddy_bench::workload::{self, Workload};
use glomers::{AnyNode, Context, Node, Result};

/// Runs three nodes in simulation, and asserts that the run is valid and that most requests succeed.
fn assert_serves<N: Node>(workload: impl Workload + 'static, node: fn(&Context) -> N) {
    let load = Load::of(workload).rate(20.0).time_limit(secs(5));
    let run = Simulation::new(1).nodes(3, node).run(load);
    run.assert_valid();
    // In lin-kv, many compare-and-sets fail because the value differs.
    assert!(run.ok_fraction() > 0.3, "{}", run.ok_fraction());
}

/// `make api` does not see the items that one crate re-exports from another.
#[expect(unused_imports, reason = "the paths only have to exist")]
mod uses_reexports {
    use broadcast::Windows;
    use eddy::{
        Test, chart, check, edn, generator, history, nemesis, net, seed, service, simulation,
        steering, workload,
    };
    use eddy_bench::{chart as _, edn as _, history as _};
    use glomers::prelude::{Deserialize, Serialize, Value, json};
}

mod uses_bench {
    use super::*;

    fn nodes(chatter: bench::Chatter, flood: bench::Flood) -> [AnyNode; 2] {
        [AnyNode::new(chatter), AnyNode::new(flood)]
    }
}

mod uses_book {
    use book::{Acted, Answer, Conversation, Happening, NodeEvent, Question};

    fn ask() -> Result<Answer, String> {
        book::answer(&Question::about("broadcast"))
    }

    fn turn(conversation: &mut Conversation) -> String {
        conversation.turn("{}")
    }

    fn wake(Acted { wake, .. }: Acted) -> Option<Happening> {
        let nodes = vec![(0, NodeEvent::Resume)];
        wake.map(|at| Happening { at, nodes })
    }
}

mod uses_broadcast {
    use broadcast::Strategy::{self, Batches, Flood, Retry, Rounds, Star, Timed, Tree};

    use super::*;

    fn node(strategy: Strategy, cx: &Context) -> AnyNode {
        match strategy {
            Flood | Retry | Star | Tree | Batches | Timed => strategy.node(cx),
            Rounds => {
                let windows = broadcast::Windows::frugal();
                AnyNode::new(broadcast::steps::rounds::Broadcast::new(cx, windows))
            }
        }
    }
}

mod uses_dissemination {
    use dissemination::{Dissemination, Gossip, Origin, Windows};

    use super::*;

    fn exchange(gossip: Gossip<i64>, cx: &Context) -> Vec<(Origin, i64)> {
        let dissemination = Dissemination::new(cx, Windows::every(secs(1)));
        dissemination.publish(7);
        dissemination.handle("n1", gossip)
    }
}

mod uses_echo {
    use super::*;

    async fn answer(request: echo::Request, cx: &Context) -> Result<echo::Reply> {
        echo::Echo.handle(request, cx).await
    }
}

mod uses_eddy {
    use eddy::net::Latency;
    use eddy::simulation::Run;

    use super::*;

    fn test_program() -> Option<Run> {
        let test: eddy::Test = eddy::Test::new(eddy::workload::Echo)
            .command("./node", ["--verbose"])
            .node_count(3)
            .option("rate", 10)
            .concurrency(2)
            .latency(Latency::constant(Duration::ZERO))
            .seed(1);
        test.run().ok()
    }

    fn play() -> bool {
        eddy::play(|| eddy::Test::new(workload::Echo).simulated(|_: &Context| echo::Echo)).is_ok()
    }
}

mod uses_eddy_bench {
    use eddy_bench::seed::Seed;
    use eddy_bench::simulation::Swarm;
    use eddy_bench::steering::{Given, Person, Schedule};

    use super::*;

    fn draw(swarm: &Swarm, seed: Seed) -> Simulation {
        swarm.draw(seed).simulation().reordering().watch_states()
    }

    fn limit(schedule: Schedule, _: Given, _: Person) -> Result<Schedule, String> {
        schedule.with_rates_up_to(100.0)
    }
}

mod uses_eddy_judge {
    use eddy_judge::check::log::ErrorType;
    use eddy_judge::edn::Value;
    use eddy_judge::history::Operation;

    fn describe(operation: &Operation, value: &Value, error: ErrorType) -> Option<String> {
        let place = eddy_judge::check::findings::place(operation);
        error.may_pass().then(|| place + &value.words())
    }
}

mod uses_eddy_supervisor {
    use std::process::Command;

    use eddy_supervisor::{Error, Supervisor};

    use super::*;

    fn output(command: Command) -> Result<Vec<u8>, Error> {
        let mut guest = Supervisor::new()?.start(command, 1, Duration::ZERO)?;
        guest.run(secs(1))?;
        Ok(guest.take_stdout())
    }
}

mod uses_g_counter {
    use g_counter::share::{self, Share};

    use super::*;

    async fn next_share(cx: &Context) -> Share {
        share::of("n0", cx).await.followed_by(5)
    }
}

mod uses_g_set {
    use g_set::Strategy;
    use g_set::node::StepNode;
    use g_set::steps::whole::Whole;

    use super::*;

    fn node(strategy: Strategy, cx: &Context) -> AnyNode {
        match strategy {
            Strategy::Whole => AnyNode::new(StepNode::from(Whole)),
            Strategy::Once | Strategy::Retry | Strategy::Rounds => strategy.node(cx),
        }
    }
}

mod uses_glomers {
    use glomers::prelude::*;

    struct Forward;

    impl Node for Forward {
        type Request = Value;
        type Reply = Value;

        async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
            let leader: Option<String> = cx.lin_kv().read("leader").await?;
            let leader = leader.ok_or_else(|| Error::temporarily_unavailable("no leader"))?;
            cx.call(&leader, &request).await
        }
    }

    glomers::compile_once!(Forward);

    fn main() -> std::process::ExitCode {
        run(|_| Forward)
    }
}

mod uses_jobs {
    use glomers::prelude::Instant;
    use jobs::policy::Candidate;

    fn book(candidate: &mut Candidate, now: Instant) -> Instant {
        candidate.book(now, 1);
        candidate.start(now)
    }

    fn ask(ask: jobs::message::Ask) -> jobs::Request {
        jobs::Request::Ask(ask)
    }
}

mod uses_kafka {
    use super::*;

    fn node(cx: &Context) -> AnyNode {
        kafka::Strategy::InSync.node(cx)
    }

    fn count(found: kafka::logs::Found, _: kafka::steps::in_sync::Kafka) -> usize {
        found.values().map(Vec::len).sum()
    }
}

mod uses_leader_election {
    use leader_election::{Clock, LeaderElection, Timing};

    use super::*;

    fn node(cx: &Context, disk: raft::MemoryDisk, timing: Timing, clock: Clock) -> LeaderElection {
        LeaderElection::lease(cx, disk, timing, clock).unwrap_or(LeaderElection::majority(cx))
    }

    fn term(request: leader_election::Request) -> u64 {
        match request {
            leader_election::Request::Lease(packet) => packet.term,
            _ => 0,
        }
    }
}

mod uses_lin_kv {
    use glomers::prelude::*;
    use lin_kv::node::{Operation, Step, StepNode};
    use lin_kv::steps::small_raft::{Answer, End, Entry, Message, SmallRaft};

    use super::{assert_serves, workload};

    /// A step that wraps the small Raft. `Node` is in scope too, and also has a method `background`.
    struct Wrapper(SmallRaft);

    impl Step for Wrapper {
        type Message = Message;
        type Answer = Answer;

        async fn perform(&self, operation: &Operation, cx: &Context) -> Result<raft::ExactJson> {
            cx.log(&operation.word());
            self.0.perform(operation, cx).await
        }

        fn receive(&self, message: Message, cx: &Context) -> Answer {
            self.0.receive(message, cx)
        }

        async fn background(&self, cx: &Context) {
            self.0.background(cx).await;
        }
    }

    fn is_newer(theirs: End, ours: End, _: Entry) -> bool {
        theirs > ours
    }

    const STRATEGY: lin_kv::Strategy = lin_kv::Strategy::SmallRaft;

    #[test]
    fn small_raft_serves_as_a_step() {
        assert_serves(workload::LinKv, |cx| StepNode(Wrapper(SmallRaft::new(cx))));
    }
}

mod uses_orders {
    use super::*;

    fn node(cx: &Context, options: &orders::Options) -> orders::Orders {
        orders::Orders::ring(cx, options)
    }
}

mod uses_pn_counter {
    use std::collections::BTreeMap;

    use pn_counter::node::{Step, StepNode};
    use pn_counter::steps::merge::{Known, Merge};

    use super::*;

    async fn merge(totals: BTreeMap<String, (u64, i64)>, cx: &Context) {
        let merge = Merge::new(cx);
        merge.add(1, cx);
        merge.receive(Known { totals }, cx);
        merge.background(cx).await;
    }

    const STRATEGY: pn_counter::Strategy = pn_counter::Strategy::Merge;

    #[test]
    fn merge_serves_as_a_step() {
        assert_serves(workload::PnCounter, |cx| StepNode(Merge::new(cx)));
    }
}

mod uses_raft {
    use raft::{Disk, MemoryDisk, Written};

    fn sync(disk: &mut MemoryDisk) -> Written<'_> {
        disk.sync()
    }
}

mod uses_txn_list_append {
    use txn_list_append::node::Request;
    use txn_list_append::{OnLog, OnRoot, Reply, Strategy};

    use super::*;

    async fn handle(node: &OnRoot, request: Request, cx: &Context) -> Result<Reply> {
        node.handle(request, cx).await
    }

    fn old_paths(node: txn_list_append::steps::replicated::OnLog) -> (OnLog, Strategy) {
        (node, Strategy::Root)
    }

    #[test]
    fn on_root_serves_transactions() {
        assert_serves(workload::TxnListAppend, |_| {
            txn_list_append::steps::root::OnRoot::default()
        });
    }
}

mod uses_txn_rw_register {
    use super::*;

    fn node(cx: &Context, _: txn_rw_register::steps::rounds::Registers) -> AnyNode {
        txn_rw_register::Strategy::Rounds.node(cx)
    }
}

mod uses_unique_ids {
    use unique_ids::node::Step;
    use unique_ids::steps::node_count::NodeCount;

    use super::*;

    fn generate(cx: &Context) -> String {
        NodeCount::default().generate(cx)
    }

    const STRATEGY: unique_ids::Strategy = unique_ids::Strategy::NodeCount;
}
