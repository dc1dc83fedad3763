//! The simulator behind the book, the website that presents the lessons. It takes a request ([`RunRequest`]), runs a
//! challenge's cluster in virtual time, and returns a response ([`RunResponse`]).
//!
//! A request can include *commands*, which inject a fault or a client request at a given time. A simulated run is fully
//! determined by its request, so a web page of the book does not need to keep a cluster running. To inject a command,
//! the page adds a line to the request and reruns the simulation. Everything before the command's time stays the same.
//!
//! ```
//! let request = book::RunRequest {
//!     step: Some("flood".to_owned()),
//!     commands: r#"
//!         {"at": 3, "do": "cut", "groups": [["n0", "n1", "n2"], ["n3", "n4"]]}
//!         {"at": 6, "do": "heal"}
//!     "#
//!     .to_owned(),
//!     ..book::RunRequest::for_challenge("broadcast")
//! };
//! let response = book::respond(&request).expect("the request is valid");
//! assert_eq!(response.verdict, "invalid", "flooding loses values in a partition");
//! ```
//!
//! The `glomers-book` program handles one request per input line. It runs natively, and in the browser as a WebAssembly
//! module. Both builds produce the same run, message for message.
//!
//! # Reading order
//!
//! Start with `request.rs` and `response.rs`, which define the request and the response. `catalog/` lists the
//! challenges and their steps (the successive implementations in a lesson). `own/` runs nodes that the reader has
//! written. `pictures/` generates the pictures and numbers in the lessons.

pub mod catalog;
mod compat;
mod network;
mod own;
pub mod pictures;
mod request;
mod response;

#[expect(deprecated, reason = "released names")]
pub use compat::{Answer, Figure, Question, Story, answer};
pub use own::{Conversation, EventBatch, NodeEvent, NodeOutput};
pub use request::RunRequest;
pub use response::{AnomalyExplanation, Event, Metric, RunResponse, respond};
