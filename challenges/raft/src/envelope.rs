//! The wire format of Raft messages. An envelope holds a Raft packet and a *note*. A note is a message of the
//! admission protocol, which decides when a server with an empty disk may vote.

use serde::{Deserialize, Serialize};

use crate::admission::Note;
use crate::message::{Packet, Rpc, Term};

/// A [`Packet`] and its [`Note`].
// This struct repeats the packet's fields instead of using `#[serde(flatten)]`. A packet can contain raw JSON text
// (`ExactJson`), which serde cannot parse inside a flattened field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope<C> {
    /// The sender's current term.
    pub term: Term,
    /// The request or reply.
    pub rpc: Rpc<C>,
    /// The note for the receiver's [`Admission`](crate::Admission).
    pub admission: Note,
}

impl<C> Envelope<C> {
    /// Combines a packet with its note.
    pub fn new(Packet { term, rpc }: Packet<C>, admission: Note) -> Self {
        Self {
            term,
            rpc,
            admission,
        }
    }

    /// Splits the envelope into its packet and its note.
    pub fn into_packet_and_note(self) -> (Packet<C>, Note) {
        let packet = Packet {
            term: self.term,
            rpc: self.rpc,
        };
        (packet, self.admission)
    }
}
