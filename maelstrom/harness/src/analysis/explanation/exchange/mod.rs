//! Shows the exchange behind a failure: the messages, log lines and faults that concern its
//! subject.
//!
//! One rule selects them, for every workload, phase and harness. A line is there because it
//! concerns the subject, and never because it is near in time.
//!
//! | failure | the exchange shows |
//! |---|---|
//! | a missing or wrong value | the messages with that value or key, and the link that should have carried it |
//! | a wrong value or sum without a complete cause | also the update that was handled unlike the others |
//! | a wrong sum in a counter | the updates, from near the node's last correct read if no cause is known |
//! | a failed request | that request, and the calls for which its node was waiting |
//! | a node that crashed on Eddy | the node's last input and log lines |
//!
//! Of several kills, it prefers those that can have erased the missing data. If the search has spent its budget, the
//! exchange may show only the messages that the headline names.
//!
//! | module | job |
//! |---|---|
//! | `activity` | puts the record's messages, log lines and faults in one order |
//! | `finding` | finds what the headline cites, from its subject and its events |
//! | `scope` | derives the subject's keys, nodes and period from that |
//! | `content` | tells whether a message has a key or a value |
//! | `work` | follows what a node did for one request |
//! | `changes` | finds the update that changed the subject in an unusual way |
//! | `strands` | lists everything that concerns the subject |
//! | `excerpt` | keeps both ends of what is too long, and counts the rest |
//! | `wording` | turns the excerpt into aligned lines |

mod activity;
mod changes;
mod content;
mod excerpt;
mod finding;
mod scope;
mod strands;
mod wording;
mod work;

use std::collections::BTreeSet;

use super::records::Records;
use crate::cluster::trace::Log;
use crate::run::check::exchange::Exchange;
use crate::run::warning::Warning;
use activity::{Activity, Item};
use scope::Scope;

/// Returns the exchange behind the events of the run's diagnosis, or else behind its failing
/// request.
pub(super) fn find(records: &Records<'_>, log: &Log, warnings: &[Warning]) -> Exchange {
    let activity = Activity::new(records, log);
    let Some(scope) = Scope::of(&activity, warnings) else {
        return Exchange::default();
    };
    let excerpt = scope.excerpt(&scope.strands());

    let mut send_times = BTreeSet::new();
    let mut log_lines = Vec::new();
    for &item in &excerpt.items {
        match item {
            Item::Message(row) => {
                send_times.extend(
                    activity
                        .with_reply(row)
                        .map(|row| activity.message(row).sent_us),
                );
            }
            Item::Log(index) => log_lines.push(log.lines[index].clone()),
            Item::Event(_) | Item::Fault(_) => {}
        }
    }
    Exchange {
        heading: scope.heading(),
        subject: scope.to_json(),
        events: excerpt.lines,
        nodes: scope.node_names(),
        log: log_lines,
        untimed: Vec::new(),
        period_us: send_times
            .first()
            .zip(send_times.last())
            .map(|(&from_us, &to_us)| [from_us, to_us]),
    }
}
