//! Mutants for the echo workload. A *mutant* is a node with one deliberate flaw. The checker must reject every mutant.

use std::cell::RefCell;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    None,
    EchoesPreviousRequest,
    SharesState,
    DuplicatesText,
    TruncatesText,
    RefusesRequests,
    NeverReplies,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::Echo,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "answer with the previous request",
            profile: FaultProfile::NoFaults,
            anomaly: "mismatch",
            run: |profile, seed| run(Flaw::EchoesPreviousRequest, profile, seed),
        },
        Mutant {
            flaw: "keep the text of concurrent requests in one shared variable",
            profile: FaultProfile::NoFaults,
            anomaly: "mismatch",
            run: |profile, seed| run(Flaw::SharesState, profile, seed),
        },
        Mutant {
            flaw: "repeat the text in the reply",
            profile: FaultProfile::NoFaults,
            anomaly: "mismatch",
            run: |profile, seed| run(Flaw::DuplicatesText, profile, seed),
        },
        Mutant {
            flaw: "return only the first 14 letters",
            profile: FaultProfile::NoFaults,
            anomaly: "mismatch",
            run: |profile, seed| run(Flaw::TruncatesText, profile, seed),
        },
        Mutant {
            flaw: "refuse every request",
            profile: FaultProfile::NoFaults,
            anomaly: "mismatch",
            run: |profile, seed| run(Flaw::RefusesRequests, profile, seed),
        },
        Mutant {
            flaw: "never answer",
            profile: FaultProfile::NoFaults,
            anomaly: "nothing succeeds",
            run: |profile, seed| run(Flaw::NeverReplies, profile, seed),
        },
    ],
);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Echo { echo: String },
}

struct Echo {
    flaw: Flaw,
    /// The text of the most recent request.
    last_text: RefCell<String>,
}

impl Node for Echo {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Value> {
        let previous_text = self.last_text.replace(echo.clone());
        let echo = match self.flaw {
            Flaw::None => echo,
            Flaw::EchoesPreviousRequest => previous_text,
            Flaw::SharesState => {
                sleep(ms(20)).await;
                self.last_text.borrow().clone()
            }
            Flaw::DuplicatesText => echo.repeat(2),
            Flaw::TruncatesText => echo.chars().take(14).collect(),
            Flaw::RefusesRequests => return Err(Error::temporarily_unavailable("not now")),
            Flaw::NeverReplies => std::future::pending().await,
        };
        Ok(json!({ "type": "echo_ok", "echo": echo }))
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(3, move |_: &Context| Echo {
        flaw,
        last_text: RefCell::default(),
    });
    let load = Load::of(workload::Echo).rate(100.0).time_limit(secs(10));
    profile.apply_to(simulation).run(load.concurrency(9))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
