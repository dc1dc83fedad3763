//! End-to-end tests of Eddy's commands, runs, simulations and reports.

#![expect(clippy::disallowed_methods, reason = "processes run in real time")]

mod agreement;
mod challenges;
mod check;
mod comparing;
mod console;
mod documented_commands;
mod interruption;
mod limited;
mod limits;
mod live;
mod maelstrom;
mod maelstrom_scripts;
mod processes;
mod recovery;
mod reference;
mod reports;
mod scripts;
mod serve;
mod shards;
mod simulated;
mod starters;
mod store;
mod suites;
mod swarm;
