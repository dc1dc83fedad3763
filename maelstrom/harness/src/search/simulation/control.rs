//! Lets a test inject network faults directly, instead of scheduling them through a nemesis. The test injects the
//! faults from an async function, which is called a *fault script*.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::cluster::net::{Cut, EndpointId, Faults};

/// A handle through which a fault script controls the network.
#[derive(Clone)]
pub struct NetworkControl {
    pub(super) faults: Rc<RefCell<Faults>>,
}

impl NetworkControl {
    /// Blocks all messages between the nodes in `left` and the nodes in `right`, until the returned guard is dropped.
    /// Nodes are identified by index.
    pub fn cut(&self, left: &[usize], right: &[usize]) -> Cut {
        let links = left
            .iter()
            .flat_map(|&a| right.iter().flat_map(move |&b| [(a, b), (b, a)]));
        self.cut_links(links)
    }

    /// Blocks all messages from `senders` to `receivers`, until the returned guard is dropped.
    pub fn cut_one_way(&self, receivers: &[usize], senders: &[usize]) -> Cut {
        self.cut_links(
            receivers
                .iter()
                .flat_map(|&a| senders.iter().map(move |&b| (a, b))),
        )
    }

    fn cut_links(&self, links: impl Iterator<Item = (usize, usize)>) -> Cut {
        let mut blocked_senders = BTreeMap::new();
        for (receiver, sender) in links {
            let endpoint = |node: usize| EndpointId(node as u32);
            let senders: &mut BTreeSet<_> = blocked_senders.entry(endpoint(receiver)).or_default();
            senders.insert(endpoint(sender));
        }
        Cut::new(self.faults.clone(), blocked_senders)
    }
}
