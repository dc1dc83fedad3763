//! The panic hook for simulations. It silences expected panics, and records panics that a node catches.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
    /// The first panic on this thread since [`first_during`] began, with its location.
    static FIRST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            // Use `try_with`, because the thread-local may already be destroyed if the thread panics while it exits.
            let _ = FIRST_PANIC.try_with(|first| {
                first
                    .borrow_mut()
                    .get_or_insert_with(|| info.to_string().replacen('\n', " ", 1));
            });
            if !IS_QUIET.get() {
                previous_hook(info);
            }
        }));
    });
}

/// Calls a function that is expected to panic. The panic is returned, and its message is not printed.
pub(crate) fn quietly(function: impl FnOnce()) -> Result<(), Box<dyn Any + Send>> {
    install_hook();
    let was_quiet = IS_QUIET.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(function));
    IS_QUIET.set(was_quiet);
    result
}

/// Calls a function, and also returns the first panic that was caught inside it: `panicked at src/a.rs:1:2: no`.
pub(crate) fn first_during<T>(function: impl FnOnce() -> T) -> (T, Option<String>) {
    install_hook();
    FIRST_PANIC.take();
    (function(), FIRST_PANIC.take())
}
