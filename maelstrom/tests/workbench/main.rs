//! End-to-end tests of Eddy's commands, runs, simulations and reports.

#![expect(clippy::disallowed_methods, reason = "processes run in real time")]

mod agreement;
mod challenges;
mod check;
mod classic_mistakes;
mod comparing;
mod connected;
mod console;
mod crashes;
mod documented_commands;
mod endings;
mod executable;
mod failures;
mod interruption;
mod layers;
mod limited;
mod limits;
mod live;
mod maelstrom;
mod maelstrom_scripts;
mod manual;
mod one_build;
mod open_files;
mod pages;
mod processes;
mod progress;
mod ranking;
mod recorded_runs;
mod recovery;
mod reference;
mod refusals;
mod replays;
mod reports;
mod requests;
mod results;
mod scripts;
mod serve;
mod shards;
mod simulated;
mod stacks;
mod starters;
mod store;
mod suites;
mod swarm;
mod tuning;
