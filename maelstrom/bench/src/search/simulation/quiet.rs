//! Panics that are expected, and of which nobody wants to read a hundred times.

use std::any::Any;
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Calls a function whose panic is an answer: it is returned, and its message is not printed.
pub(super) fn quietly(function: impl FnOnce()) -> Result<(), Box<dyn Any + Send>> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IS_QUIET.get() {
                usual(info);
            }
        }));
    });
    let before = IS_QUIET.replace(true);
    let ended = panic::catch_unwind(AssertUnwindSafe(function));
    IS_QUIET.set(before);
    ended
}
