//! Lets a script inject network faults directly, without a schedule.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::net::{Cut, EndpointId, Faults};

/// A handle through which a fault script controls the network.
#[derive(Clone)]
pub struct NetworkControl {
    pub(super) faults: Rc<RefCell<Faults>>,
}

impl NetworkControl {
    /// Partitions `left` from `right` in both directions, until the returned guard is dropped.
    pub fn cut(&self, left: &[usize], right: &[usize]) -> Cut {
        let both = left
            .iter()
            .flat_map(|&a| right.iter().flat_map(move |&b| [(a, b), (b, a)]));
        self.cut_links(both)
    }

    /// Drops messages from `senders` to `receivers`, until the returned guard is dropped.
    pub fn cut_one_way(&self, deaf: &[usize], mute: &[usize]) -> Cut {
        self.cut_links(deaf.iter().flat_map(|&a| mute.iter().map(move |&b| (a, b))))
    }

    fn cut_links(&self, links: impl Iterator<Item = (usize, usize)>) -> Cut {
        let mut blocked = BTreeMap::new();
        for (deaf, mute) in links {
            let endpoint = |node: usize| EndpointId(node as u32);
            let senders: &mut BTreeSet<_> = blocked.entry(endpoint(deaf)).or_default();
            senders.insert(endpoint(mute));
        }
        Cut::new(self.faults.clone(), blocked)
    }
}
