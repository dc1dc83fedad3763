//! Checks of the repository itself: its documents and its scripts.

mod build;
mod lesson_steps;
mod links;
mod new_challenge;
mod one_file;
mod results;
mod shards;
mod suites;
