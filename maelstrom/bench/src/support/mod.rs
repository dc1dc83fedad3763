//! Small utilities that do not depend on clusters or runs. Every other module of this crate may import them.

pub(crate) mod clock;
pub(crate) mod decisions;
pub mod limits;
pub mod names;
pub(crate) mod panics;
pub mod progress;
pub mod seed;
pub mod skip;
pub mod stderr;
pub mod svg;
pub mod terminal;
pub mod text;
pub mod time_limit;
