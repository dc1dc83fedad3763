//! The guarantees of the node runtime, on a paused clock.

mod calls;
mod delivery;
mod hostile;
mod init;
mod journal;
mod late_replies;
mod lifecycle;
mod pending;
mod relaying;
mod replies;
mod rig;
mod services;
mod show;
mod wire;
