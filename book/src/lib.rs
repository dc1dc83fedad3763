//! The simulator that runs the book's examples. The *book* is the website that presents the lessons. The simulator
//! takes a [`RunRequest`], runs a challenge's cluster in virtual time, and returns a [`RunResponse`].
//!
//! A `RunRequest` can include *commands*, one per line. Each command injects a fault or a client operation at a given
//! time. The request fully determines the run, so a web page does not need to keep a cluster running. To inject a
//! fault, the page puts a command into the request's [`added`](RunRequest::added) and reruns the simulation. Up to the
//! time of that command, the new run is identical to the old run.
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
//! challenges and their steps (the successive implementations in a lesson). The `own/` directory runs nodes that users
//! write themselves. `pictures/` generates the pictures and numbers in the lessons.

pub mod catalog;
mod network;
mod own;
mod panel;
pub mod pictures;
mod request;
mod response;

pub use own::Conversation;
pub use request::RunRequest;
pub use response::{AnomalyExplanation, RunResponse, respond};
