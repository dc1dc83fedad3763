//! The values of `--strategy`.

/// The steps of the lesson, in order.
#[derive(Clone, Copy, clap::ValueEnum)]
pub enum Strategy {
    /// Read and write JSON lines by hand. Wrong, because unknown request types get no reply.
    ByHand,
    /// The one-file solution, which uses the glomers runtime.
    Simple,
    /// The same node, with a request type that the runtime parses faster.
    #[value(alias = "runtime")]
    Hardened,
}
