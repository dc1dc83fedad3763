//! What code that was written against release 0.1.0 needs. Nothing else in this crate uses it.

use std::ops::{Deref, DerefMut};

use crate::message::{Envelope, Packet};

/// In 0.1.0, [`Request::Lease`](crate::Request::Lease) held a packet. This keeps the packet's fields within reach.
impl Deref for Envelope {
    type Target = Packet;

    fn deref(&self) -> &Packet {
        &self.packet
    }
}

impl DerefMut for Envelope {
    fn deref_mut(&mut self) -> &mut Packet {
        &mut self.packet
    }
}
