//! Logs that store messages correctly, but have a flaw in their polls.

use glomers::prelude::*;

use super::{Correct, Logs};

/// A change to the result of a poll, applied to one in `ONE_IN` polls on average.
pub trait Distortion: Default + 'static {
    const ONE_IN: u32;

    fn distort(messages: &mut Vec<(usize, Value)>);
}

/// Correct logs whose polls are distorted.
#[derive(Default)]
pub struct Distorted<D>(D);

impl<D: Distortion> Logs for Distorted<D> {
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
pub struct Skips;

impl Distortion for Skips {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.remove(0);
    }
}

/// Leaves out a message in the middle.
#[derive(Default)]
pub struct LeavesGaps;

impl Distortion for LeavesGaps {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        if messages.len() > 2 {
            messages.remove(1);
        }
    }
}

/// Returns messages in the wrong order.
#[derive(Default)]
pub struct Reverses;

impl Distortion for Reverses {
    const ONE_IN: u32 = 50;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.reverse();
    }
}

/// Never returns the newest message.
#[derive(Default)]
pub struct HidesTheNewest;

impl Distortion for HidesTheNewest {
    const ONE_IN: u32 = 1;

    fn distort(messages: &mut Vec<(usize, Value)>) {
        messages.pop();
    }
}

/// Returns no messages on one node, as if that node never received the other nodes' writes.
#[derive(Default)]
pub struct EmptyPollsOnOneNode;

impl Logs for EmptyPollsOnOneNode {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        match cx.id() {
            "n1" => Ok(Vec::new()),
            _ => Correct.poll(key, from, cx).await,
        }
    }
}

/// Returns messages that the client has already seen.
#[derive(Default)]
pub struct RereadsMessages;

impl Logs for RereadsMessages {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let back = usize::from(cx.rng().random_ratio(1, 50));
        Correct.poll(key, from.saturating_sub(back), cx).await
    }
}

/// Returns the next message before it is sent, by guessing it correctly.
#[derive(Default)]
pub struct ReturnsUnsentMessages;

impl Logs for ReturnsUnsentMessages {
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let mut messages = Correct.poll(key, from, cx).await?;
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
