//! The values of `--strategy`.

/// The steps of the lesson, in order.
#[derive(Clone, Copy, clap::ValueEnum)]
pub enum Strategy {
    /// Read and write JSON lines by hand. Wrong, because unknown request types get no reply.
    ByHand,
    /// The one-file solution, which uses the glomers runtime. Echo needs no other, so `hardened` selects it too.
    #[value(aliases = ["runtime", "hardened"])]
    Simple,
}
