//! The stream of server-sent events. Each event, called a part, is serialized once and read by any number of pages.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use super::updates::now;
use crate::http::{Bytes, Events};

/// The number of parts that are kept, which covers half a minute. A page that falls further behind misses some.
const PARTS_MAX: usize = 300;

/// How long parts are still produced after the last reader left, so that another page can take over from a closed page
/// without a gap.
const HANDOVER_MAX: Duration = Duration::from_secs(10);

#[derive(Default)]
struct Parts {
    parts: VecDeque<Bytes>,
    /// The ID of the oldest part that is kept.
    first: u64,
    readers: usize,
    last_disconnect_at: Option<Instant>,
    wakers: Vec<Waker>,
    is_over: bool,
}

impl Parts {
    /// Returns the ID of the next part.
    fn end(&self) -> u64 {
        self.first + self.parts.len() as u64
    }
}

/// A buffer of the most recent parts of the stream.
#[derive(Default)]
pub(super) struct Stream(Mutex<Parts>);

impl Stream {
    fn parts(&self) -> MutexGuard<'_, Parts> {
        self.0.lock().expect("reading a stream does not panic")
    }

    pub fn has_readers(&self) -> bool {
        self.parts().readers > 0
    }

    /// Returns whether the stream has a reader, or had one recently enough that another may take over.
    pub fn is_wanted(&self) -> bool {
        let parts = self.parts();
        let is_within_handover = |last_disconnect_at| now() < last_disconnect_at + HANDOVER_MAX;
        parts.readers > 0 || parts.last_disconnect_at.is_some_and(is_within_handover)
    }

    /// Appends a part, which must be JSON without line breaks.
    pub fn push(&self, part: &str) {
        let mut parts = self.parts();
        let event = format!("id: {}\ndata: {part}\n\n", parts.end());
        parts.parts.push_back(event.into());
        if parts.parts.len() > PARTS_MAX {
            parts.parts.pop_front();
            parts.first += 1;
        }
        parts.wakers.drain(..).for_each(Waker::wake);
    }

    /// Ends the stream. Readers still receive the buffered parts.
    pub fn end(&self) {
        let mut parts = self.parts();
        parts.is_over = true;
        parts.wakers.drain(..).for_each(Waker::wake);
    }

    /// Returns a reader that starts after the part with the ID `last`, or at the next new part if `last` is `None`.
    pub fn follow(self: &Arc<Stream>, last: Option<u64>) -> Reader {
        let mut parts = self.parts();
        parts.readers += 1;
        let next = last.map_or(parts.end(), |last| last.saturating_add(1).min(parts.end()));
        drop(parts);
        Reader {
            stream: Arc::clone(self),
            next,
        }
    }
}

/// Reads the stream for one page.
pub(super) struct Reader {
    stream: Arc<Stream>,
    next: u64,
}

impl Events for Reader {
    fn next(&mut self, waker: &Waker) -> Poll<Option<Bytes>> {
        let mut parts = self.stream.parts();
        self.next = self.next.max(parts.first);
        let part = parts.parts.get((self.next - parts.first) as usize);
        if let Some(part) = part.cloned() {
            self.next += 1;
            return Poll::Ready(Some(part));
        }
        if parts.is_over {
            return Poll::Ready(None);
        }
        parts.wakers.push(waker.clone());
        Poll::Pending
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        let mut parts = self.stream.parts();
        parts.readers -= 1;
        parts.last_disconnect_at = Some(now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_reader_resumes_after_the_last_part_of_a_closed_reader() {
        let stream = Arc::new(Stream::default());
        let read = |reader: &mut Reader| match reader.next(Waker::noop()) {
            Poll::Ready(part) => part.map(|part| String::from_utf8(part.to_vec()).unwrap()),
            Poll::Pending => Some("nothing yet".to_owned()),
        };
        assert!(!stream.is_wanted());
        let mut first = stream.follow(None);
        stream.push("1");
        assert_eq!(read(&mut first).unwrap(), "id: 0\ndata: 1\n\n");
        drop(first);
        assert!(!stream.has_readers() && stream.is_wanted());
        stream.push("2");
        let mut second = stream.follow(Some(0));
        let mut new = stream.follow(None);
        assert_eq!(read(&mut second).unwrap(), "id: 1\ndata: 2\n\n");
        assert_eq!(read(&mut new).unwrap(), "nothing yet");
        stream.end();
        assert_eq!([read(&mut second), read(&mut new)], [None, None]);
    }
}
