//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

/// Has no effect, and can be removed.
#[deprecated = "this macro has no effect; remove the call"]
#[macro_export]
macro_rules! compile_once {
    ($node:ty) => {
        const _: fn($node) -> $crate::AnyNode = $crate::AnyNode::new;
    };
}
