//! Tests that the correct node passes, both in simulation and as a process. The checker must catch the careless node,
//! and the failing run must shrink to a few events.

use bank::{Bank, CarelessTeller, Teller};
use eddy::Test;
use eddy::check::Verdict;
use eddy::net::Latency;
use eddy::simulation::explore::{Scope, explore};
use eddy::simulation::{Load, Outage, RecoveryStatus, Run, for_each_seed, ms, secs, shrink, story};
use glomers::prelude::*;

fn test() -> Test {
    Test::new(Bank).node_count(3).rate(50.0).time_limit(secs(5))
}

#[test]
fn one_step_transfers_keep_the_total_on_every_seed() {
    for_each_seed(|seed| {
        let test = test().seed(seed).latency(Latency::constant(ms(10)));
        let run = test.simulated(|_: &Context| Teller::new(5)).run();
        run.expect("the options fit together").assert_valid();
    });
}

#[test]
fn total_is_kept_in_every_order() {
    let explored = explore(&Scope::new(), |order| {
        let load = Load::of(Bank)
            .option("accounts", 2)
            .client(0, ["transfer {:from 0 :to 1 :amount 5}"])
            .client(1, ["transfer {:from 1 :to 0 :amount 5}", "balances"]);
        order
            .simulation()
            .nodes(2, |_: &Context| Teller::new(2))
            .run(load)
            .assert_safe();
    });
    explored.assert_exhausted();
}

#[test]
fn bank_recovers_after_a_partition() {
    let run = test()
        .seed(1)
        .outages([Outage::Partition(secs(2))])
        .simulated(|_: &Context| Teller::new(5))
        .run()
        .expect("the options fit together");
    assert_eq!(run.recovery().status, RecoveryStatus::Recovered);
    assert_eq!(run.recovery().failovers.len(), 1);
}

/// A teller that refuses every request after its closing time.
struct ClosingTeller {
    teller: Teller,
    closes_at: Instant,
}

impl Node for ClosingTeller {
    type Request = <Teller as Node>::Request;
    type Reply = <Teller as Node>::Reply;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Self::Reply> {
        if Instant::now() > self.closes_at {
            return Err(Error::temporarily_unavailable("the bank is closed"));
        }
        self.teller.handle(request, cx).await
    }
}

#[test]
fn bank_that_closes_is_valid_but_stuck() {
    let teller = |_: &Context| ClosingTeller {
        teller: Teller::new(5),
        closes_at: Instant::now() + secs(4),
    };
    let run = test()
        .seed(1)
        .check_convergence()
        .simulated(teller)
        .run()
        .expect("the options fit together");
    assert_eq!(run.verdict(), Verdict::Valid);
    assert_eq!(run.recovery().status, RecoveryStatus::Stuck);
}

#[test]
fn program_passes_on_real_processes() {
    let test = test().command(env!("CARGO_BIN_EXE_teller"), [""; 0]);
    test.run()
        .expect("the program can be started")
        .assert_valid();
}

fn careless() -> Run {
    let test = test()
        .seed(1)
        .simulated(|_: &Context| CarelessTeller::new(5));
    test.run().expect("the options fit together")
}

#[test]
fn two_step_transfer_is_found_and_explained() {
    let run = careless();
    assert_eq!(run.verdict(), Verdict::Invalid);
    let why = run
        .results()
        .explanation()
        .expect("an invalid run has a reason");
    assert!(
        why.contains("wrong-total: money appeared or disappeared"),
        "{why}"
    );
}

#[test]
fn failing_run_is_shrunk_to_a_transfer_and_a_read() {
    let smallest = shrink(60, careless).expect("the run is not valid");
    assert_eq!(smallest.operations(), 2);
    println!("{}", story(&smallest).join("\n"));
}
