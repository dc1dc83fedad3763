//! Mutants (deliberately broken implementations) of the Kafka-style log. These mutants store messages correctly, but
//! their polls return incorrect results. `Correct` is the implementation without bugs.

use glomers::prelude::*;

use super::{Correct, LogStore};

/// A way to corrupt the result of a poll.
trait Distortion: Default + 'static {
    /// On average, one in this many nonempty results is corrupted.
    const ONE_IN: u32;

    /// Corrupts a poll result, which is a list of `(offset, message)` pairs.
    fn distort(messages: &mut Vec<(usize, Value)>);
}

/// A correct store, except that `D` corrupts some poll results.
#[derive(Default)]
pub(super) struct DistortedPolls<D>(D);

impl<D: Distortion> LogStore for DistortedPolls<D> {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let mut messages = Correct.poll(key, from, cx).await?;
        if !messages.is_empty() && cx.rng().random_ratio(1, D::ONE_IN) {
            D::distort(&mut messages);
        }
        Ok(messages)
    }
}

/// Leaves out the first message.
#[derive(Default)]
pub(super) struct SkipsFirstMessage;

impl Distortion for SkipsFirstMessage {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.remove(0);
    }
}

/// Leaves out a message in the middle.
#[derive(Default)]
pub(super) struct SkipsMiddleMessage;

impl Distortion for SkipsMiddleMessage {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        if messages.len() > 2 {
            messages.remove(1);
        }
    }
}

/// Returns messages in the wrong order.
#[derive(Default)]
pub(super) struct ReversesMessages;

impl Distortion for ReversesMessages {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.reverse();
    }
}

/// Never returns the newest message.
#[derive(Default)]
pub(super) struct HidesNewestMessage;

impl Distortion for HidesNewestMessage {
    const ONE_IN: u32 = 1;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.pop();
    }
}

/// Makes every poll on node `n1` return no messages, as if `n1` never received the other nodes' writes.
#[derive(Default)]
pub(super) struct EmptyPollsOnOneNode;

impl LogStore for EmptyPollsOnOneNode {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        match cx.id() {
            "n1" => Ok(Vec::new()),
            _ => Correct.poll(key, from, cx).await,
        }
    }
}

/// Occasionally starts a poll one offset too early, and so returns a message that the client has already seen.
#[derive(Default)]
pub(super) struct RereadsMessages;

impl LogStore for RereadsMessages {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let rewind = usize::from(cx.rng().random_ratio(1, 50));
        Correct.poll(key, from.saturating_sub(rewind), cx).await
    }
}

/// Occasionally guesses the next message, and returns it before any client has sent it.
#[derive(Default)]
pub(super) struct ReturnsUnsentMessages;

impl LogStore for ReturnsUnsentMessages {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let mut messages = Correct.poll(key, from, cx).await?;
        // The messages for each key are consecutive integers, so the next message is easy to guess. Clients never send
        // a number above 16 (the default of `--max-writes-per-key`).
        let guess = messages
            .last()
            .and_then(|(offset, msg)| Some((offset + 1, msg.as_u64()? + 1)));
        if let Some((offset, msg)) = guess
            && msg <= 16
            && cx.rng().random_ratio(1, 20)
        {
            messages.push((offset, msg.into()));
        }
        Ok(messages)
    }
}
