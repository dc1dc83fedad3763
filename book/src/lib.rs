//! The challenges as clusters that run where they are read: one question, one answer.
//!
//! A simulated run is a function of its seed and its commands. So a page that shows a cluster keeps nothing alive: a command
//! at some moment is one line more in the question, and the answer is computed anew. Everything before that moment stays
//! as it was.
//!
//! ```
//! let question = book::Question {
//!     step: Some("flood".to_owned()),
//!     commands: r#"
//!         {"at": 3, "do": "cut", "groups": [["n0", "n1", "n2"], ["n3", "n4"]]}
//!         {"at": 6, "do": "heal"}
//!     "#
//!     .to_owned(),
//!     ..book::Question::about("broadcast")
//! };
//! let answer = book::answer(&question).expect("the question is complete");
//! assert_eq!(answer.verdict, "invalid", "flooding loses values in a partition");
//! ```
//!
//! The program `glomers-book` answers a question on each line of its input, natively and as a WebAssembly module, which
//! the pages of the book run in the browser. Both give the same run, message for message.
//!
//! # Reading order
//!
//! `question.rs` and `answer.rs`, what goes in and what comes out; `catalog/`, the challenges with their steps;
//! `own/`, clusters whose nodes are programs of the reader;
//! `pictures/`, what the READMEs of lessons show of their runs.

mod answer;
pub mod catalog;
mod network;
mod own;
pub mod pictures;
mod question;

pub use answer::{Answer, Event, Figure, Story, answer};
pub use own::{Acted, Conversation, Happening, NodeEvent};
pub use question::Question;
