//! A wrapper with which a program chooses its node at run time.

use std::any::Any;
use std::rc::Rc;

use serde::de::IgnoredAny;

use super::raw_node::{MakeNode, RawNode};
use crate::{Context, IntoNode, Node, Result};

/// A node of any type, so that one function can return different nodes:
///
/// ```
/// # use glomers::prelude::*;
/// # use glomers::AnyNode;
/// fn choose(name: &str, simple: impl Node, clever: impl Node) -> AnyNode {
///     match name {
///         "simple" => AnyNode::new(simple),
///         _ => AnyNode::new(clever),
///     }
/// }
/// ```
pub struct AnyNode(Rc<dyn RawNode>);

impl AnyNode {
    /// Erases the type of a node. An `AnyNode` is not wrapped a second time.
    pub fn new(node: impl Node) -> Self {
        Self(into_raw_node(node))
    }
}

/// Returns the node that the server should run: the one inside an [`AnyNode`], or else `node` itself.
fn into_raw_node(node: impl Node) -> Rc<dyn RawNode> {
    match (&node as &dyn Any).downcast_ref() {
        Some(AnyNode(inner)) => Rc::clone(inner),
        None => Rc::new(node),
    }
}

/// This lets an `AnyNode` go wherever a node is expected. The runtime unwraps it and runs the inner
/// node, so it never calls these methods.
impl Node for AnyNode {
    type Request = IgnoredAny;
    type Reply = ();

    async fn handle(&self, _: IgnoredAny, _: &Context) -> Result<()> {
        unreachable!("the runtime takes the node out of its wrapper")
    }
}

/// Erases the type of the node that `make` returns.
pub(crate) fn erase_node_type<'m, M: IntoNode>(
    make: impl FnOnce(&Context) -> M + 'm,
) -> MakeNode<'m> {
    Box::new(|cx| Ok(into_raw_node(make(cx).into_node()?)))
}
