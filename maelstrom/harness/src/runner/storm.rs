//! Detects a *storm*: messages that circle without a pause, or that multiply without bound.
//!
//! Volume alone proves nothing, because a flood can be heavy and still end. A storm feeds itself, and shows that in one
//! of two ways:
//!
//! - A message *circles* if it is sent again and again without a pause, each time at the end of a longer chain of
//!   messages, and far more often than clients send requests.
//! - A message *multiplies* if the number of its copies doubles at regular intervals. Under a retry timer, each doubling
//!   takes twice as long as the one before.
//!
//! Two messages are copies if they differ only in `msg_id` and `in_reply_to`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{BuildHasher, Hasher};
use std::sync::LazyLock;
use std::time::Duration;

use foldhash::fast::FixedState;
use memchr::memmem::Finder;

use crate::limits::Limit;
use crate::net::{Body, EndpointId, Net, Role};
use crate::text::shortened;

/// A longer gap between two messages ends their streak.
const PAUSE: Duration = Duration::from_millis(50);

/// The thresholds for copies of one message. A timer of 1 ms sends half as fast.
const CIRCLING_COPIES: Circle = Circle {
    messages: 10_000,
    laps: 10,
    per_second: 2_000,
    per_request: 100,
};

/// The thresholds for all messages on one link, which find a circle whose messages keep changing. They are higher,
/// because a leader may take thousands of round trips to repair a follower's log.
const CIRCLING_ON_LINK: Circle = Circle {
    messages: 50_000,
    laps: 5_000,
    per_second: 2_000,
    per_request: 1_000,
};

/// A node is *saturated* once it has sent this many messages in one second. A simulation cannot follow twice as many,
/// so lower thresholds apply from here on.
const SATURATED_MESSAGES_PER_SECOND: u64 = 50_000;

const SATURATED_COPIES: Circle = Circle {
    messages: 1_000,
    laps: 10,
    per_second: 2_000,
    per_request: 5,
};

const SATURATED_LINK: Circle = Circle {
    messages: 10_000,
    laps: 200,
    per_second: 2_000,
    per_request: 50,
};

/// At this rate, a node that keeps sending the same message is in a loop, even if it never waits for another message.
const LOOPING_MESSAGES_PER_SECOND: u64 = 90_000;

const LOOPING_COPIES: Circle = Circle {
    laps: 0,
    ..SATURATED_COPIES
};

/// The doublings of a message are timed from this number of copies on.
const FIRST_TIMED_COUNT: u64 = 32;

/// Growth is regular if the last two doublings took about as long as the two before. The ratio is 4 under a retry timer,
/// and 2 if retries of equal requests pile up.
const REGULAR_RATIOS: std::ops::RangeInclusive<f64> = 0.6..=1.4;

/// A change of pace can look regular once. A message therefore multiplies only if it grew regularly this many times in
/// a row, or if [`MULTIPLYING_MESSAGES`] different messages did so once.
const REGULAR_DOUBLINGS: u32 = 3;
const MULTIPLYING_MESSAGES: usize = 12;

/// Faster growth must always be regular several times in a row. A finite flood's copies arrive in a wave, whose front looks
/// exponential.
const SLOW_DOUBLING: Duration = Duration::from_millis(250);

/// A message is forgotten if it has not been sent for this long.
const MEMORY: Duration = Duration::from_secs(5);

/// Messages are forgotten only when more than this many are known.
const PRUNE_THRESHOLD: usize = 4096;

/// The maximum number of steps that are shown of a cycle.
const CYCLE_STEPS_MAX: usize = 5;

const BODY_CHARS_MAX: usize = 140;

/// What a run does about a storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StormPolicy {
    /// The run does not look for storms.
    Ignore,
    /// The run continues with a warning, so that it gets Maelstrom's verdict.
    Warn,
    /// The run aborts with the error [`Storm`].
    Abort,
}

/// The error for a run whose messages circle or multiply. The first line of its text states the problem, and the other
/// lines show the cycle.
#[derive(Debug)]
pub struct Storm {
    statement: String,
    cycle: Vec<String>,
}

impl fmt::Display for Storm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nThe messages that repeat:", self.statement)?;
        self.cycle
            .iter()
            .try_for_each(|step| write!(f, "\n  {step}"))
    }
}

impl std::error::Error for Storm {}

/// The node that wrote a message, and the message's receiver. The `src` of a forwarded message may name someone else.
type Link = [EndpointId; 2];

/// The minimums for a streak to count as a circle.
struct Circle {
    messages: u64,
    laps: u64,
    per_second: u64,
    per_request: u64,
}

/// Messages that were sent without a [pause](PAUSE).
#[derive(Default)]
struct Streak {
    began_at: Duration,
    last_at: Duration,
    messages: u64,
    /// How many of the messages came later than the one before, and ended a longer chain. A burst counts once.
    laps: u64,
    last_hops: u64,
    /// The number of client requests in the run before the streak.
    earlier_requests: u64,
}

impl Streak {
    fn extend(&mut self, at: Duration, hops: u64, requests: u64) {
        if self.messages == 0 || at > self.last_at + PAUSE {
            *self = Streak {
                began_at: at,
                earlier_requests: requests,
                ..Streak::default()
            };
        }
        self.messages += 1;
        self.laps += u64::from(hops > self.last_hops && at > self.last_at);
        (self.last_at, self.last_hops) = (at, hops);
    }

    fn seconds(&self) -> f64 {
        (self.last_at - self.began_at).as_secs_f64()
    }

    fn is(&self, circle: &Circle, requests: u64) -> bool {
        self.messages >= circle.messages
            && self.laps >= circle.laps
            && self.messages as f64 >= circle.per_second as f64 * self.seconds()
            && self.messages >= circle.per_request * (requests - self.earlier_requests)
    }
}

/// The copies of one message on one link.
struct Copies {
    body: Body,
    count: u64,
    streak: Streak,
    /// The times at which `count` reached [`FIRST_TIMED_COUNT`] and each later power of two.
    doubled_at: Vec<Duration>,
    regular_doublings: u32,
}

impl Copies {
    /// Counts a copy. If it completes a regular doubling, returns how long a doubling takes.
    fn add(&mut self, at: Duration) -> Option<Duration> {
        self.count += 1;
        if self.count < FIRST_TIMED_COUNT || !self.count.is_power_of_two() {
            return None;
        }
        self.doubled_at.push(at);
        let &[first, _, middle, _, last] = self.doubled_at.last_chunk()?;
        let ratio = (last - middle).div_duration_f64(middle - first);
        // The copies of a burst can be spread in any way.
        let is_burst = self.streak.began_at <= first && self.streak.laps < CIRCLING_COPIES.laps;
        let is_regular = REGULAR_RATIOS.contains(&ratio) && !is_burst;
        self.regular_doublings = if is_regular {
            self.regular_doublings + 1
        } else {
            0
        };
        is_regular.then(|| (last - middle) / 2)
    }
}

/// Follows the messages that the nodes write.
#[derive(Default)]
pub(super) struct StormWatch {
    /// The copies by link and content.
    copies: foldhash::HashMap<(Link, u64), Copies>,
    size_after_pruning: usize,
    /// The streak of each link, with its latest message.
    links: foldhash::HashMap<Link, (Streak, Body)>,
    /// The second in which each node last wrote a message, and the number of its messages in that second.
    rates: BTreeMap<EndpointId, (u64, u64)>,
    /// The contents of the messages that have grown regularly.
    multiplying: BTreeSet<u64>,
    /// The number of client requests so far.
    pub requests: u64,
}

impl StormWatch {
    /// Records a message that a node wrote, and returns the storm if this message proves one. `at` is the time on
    /// the host's clock.
    pub fn record(&mut self, at: Duration, link: Link, body: &Body, net: &Net) -> Option<Storm> {
        if net.role(link[1]) == Role::Client {
            return None;
        }
        self.prune(at);
        let (hops, requests) = (net.hops(link[0]), self.requests);
        let (copies_circle, link_circle) = match self.count_in_second(at, link[0]) {
            ..SATURATED_MESSAGES_PER_SECOND => (&CIRCLING_COPIES, &CIRCLING_ON_LINK),
            LOOPING_MESSAGES_PER_SECOND.. => (&LOOPING_COPIES, &SATURATED_LINK),
            _ => (&SATURATED_COPIES, &SATURATED_LINK),
        };
        let content = Content::of(body);
        let copies = self.copies.entry((link, content.hash));
        let copies = copies.or_insert_with(|| Copies {
            body: body.clone(),
            count: 0,
            streak: Streak::default(),
            doubled_at: Vec::new(),
            regular_doublings: 0,
        });
        copies.streak.extend(at, hops, requests);
        let doubling_time = copies.add(at);
        let link_entry = self.links.entry(link);
        let (link_streak, latest) = link_entry.or_insert_with(|| (Streak::default(), body.clone()));
        link_streak.extend(at, hops, requests);
        *latest = body.clone();
        // Equal replies can answer many different requests.
        if content.is_final_reply {
            return None;
        }
        if doubling_time >= Some(SLOW_DOUBLING) {
            self.multiplying.insert(content.hash);
        }
        let is_confirmed = copies.regular_doublings >= REGULAR_DOUBLINGS
            || self.multiplying.len() >= MULTIPLYING_MESSAGES;

        let (what, count, how) = if let Some(time) = doubling_time.filter(|_| is_confirmed) {
            let how = format!(", and that number doubles every {} ms", time.as_millis());
            ("the same message", copies.count, how)
        } else if copies.streak.is(copies_circle, requests) {
            let how = format!(" in {:.3} s, without a pause", copies.streak.seconds());
            ("the same message", copies.streak.messages, how)
        } else if link_streak.is(link_circle, requests) {
            let how = format!(" in {:.3} s, without a pause", link_streak.seconds());
            ("a message", link_streak.messages, how)
        } else {
            return None;
        };
        let sender = net.name(link[0]);
        let receiver = if link[0] == link[1] {
            "itself"
        } else {
            net.name(link[1])
        };
        let statement = format!(
            "A message storm: {sender} sent {receiver} {what} {} times{how}.",
            Limit::Count(count)
        );
        let cycle = self.describe_cycle(link, (body, count), net);
        Some(Storm { statement, cycle })
    }

    /// Counts a message, and returns how many its node has written in this second.
    fn count_in_second(&mut self, at: Duration, node: EndpointId) -> u64 {
        let (second, count) = self.rates.entry(node).or_default();
        if *second != at.as_secs() {
            (*second, *count) = (at.as_secs(), 0);
        }
        *count += 1;
        *count
    }

    fn prune(&mut self, now: Duration) {
        if self.copies.len() > PRUNE_THRESHOLD.max(2 * self.size_after_pruning) {
            self.copies
                .retain(|_, copies| now <= copies.streak.last_at + MEMORY);
            self.size_after_pruning = self.copies.len();
        }
    }

    /// Describes a message, and then what each receiver in turn sends most often, until the path closes.
    fn describe_cycle(&self, link: Link, (body, count): (&Body, u64), net: &Net) -> Vec<String> {
        let mut steps = vec![(link, body, count)];
        while steps.len() < CYCLE_STEPS_MAX {
            let sender = steps[steps.len() - 1].0[1];
            if steps.iter().any(|(link, ..)| link[0] == sender) {
                break;
            }
            let copies = self.copies.iter();
            let copies = copies.map(|((link, _), copies)| (*link, &copies.body, copies.count));
            let links = self.links.iter();
            let links = links.map(|(link, (streak, body))| (*link, body, streak.messages));
            // Prefer a message that repeats about as often, and one that closes the path.
            let is_frequent =
                |&(link, _, copies): &(Link, &Body, u64)| link[0] == sender && copies >= count / 4;
            let rank = |&(next, body, copies): &(Link, &Body, u64)| {
                (next[1] == link[0], copies, next, body.clone())
            };
            let next_step = (copies.filter(is_frequent).max_by_key(rank))
                .or_else(|| links.filter(is_frequent).max_by_key(rank));
            match next_step {
                Some(step) => steps.push(step),
                None => break,
            }
        }
        let describe = |([from, to], body, count): (Link, &Body, u64)| {
            let (from, to, count) = (net.name(from), net.name(to), Limit::Count(count));
            let body = shortened(body, BODY_CHARS_MAX);
            format!("{from} → {to}, {count} times: {body}")
        };
        steps.into_iter().map(describe).collect()
    }
}

/// What identifies the copies of a message.
struct Content {
    /// The hash of the body without the numbers in its IDs.
    hash: u64,
    /// Whether the message is a reply that ends its exchange. An error with an ID of its own may be answered in turn.
    is_final_reply: bool,
}

impl Content {
    /// Searches the text, because parsing every body would make simulations several times slower.
    fn of(body: &str) -> Content {
        static ID_FIELDS: LazyLock<[Finder<'static>; 2]> =
            LazyLock::new(|| ["\"msg_id\"", "\"in_reply_to\""].map(Finder::new));
        let mut hasher = FixedState::default().build_hasher();
        let (mut rest, mut has_ids) = (body, [false; 2]);
        while let Some((end, field)) = (ID_FIELDS.iter().zip(0..))
            .filter_map(|(name, field)| {
                Some((name.find(rest.as_bytes())? + name.needle().len(), field))
            })
            .min()
        {
            hasher.write(&rest.as_bytes()[..end]);
            let value = rest[end..].trim_start_matches([':', ' ']);
            // Serde and Go write `null` or 0 for an unset field.
            has_ids[field] |= value.starts_with(|c| matches!(c, '1'..='9'));
            rest = value.trim_start_matches(|c: char| c.is_ascii_digit());
        }
        hasher.write(rest.as_bytes());
        let [has_msg_id, is_reply] = has_ids;
        Content {
            hash: hasher.finish(),
            is_final_reply: is_reply && !(has_msg_id && body.contains("\"error\"")),
        }
    }
}
