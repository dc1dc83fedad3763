//! The panic hook for simulations. It silences expected panics, and records panics even if a node catches them.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
    /// The message and location of the first panic on this thread during the current call to [`capture_first_panic`].
    static FIRST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            // Use `try_with`, because the thread-local may already be destroyed if the thread panics while it exits.
            let _ = FIRST_PANIC.try_with(|first_panic| {
                first_panic
                    .borrow_mut()
                    .get_or_insert_with(|| info.to_string().replacen('\n', " ", 1));
            });
            if !IS_QUIET.get() {
                previous_hook(info);
            }
        }));
    });
}

/// Calls a function that is expected to panic. Returns the panic payload as an error, without printing the message.
pub(crate) fn catch_panic_quietly(function: impl FnOnce()) -> Result<(), Box<dyn Any + Send>> {
    install_hook();
    let was_quiet = IS_QUIET.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(function));
    IS_QUIET.set(was_quiet);
    result
}

/// Calls a function. Returns its result, and the first panic that was raised and caught inside it, if any. The panic is
/// formatted like `panicked at src/a.rs:1:2: message`.
pub(crate) fn capture_first_panic<T>(function: impl FnOnce() -> T) -> (T, Option<String>) {
    install_hook();
    FIRST_PANIC.take();
    (function(), FIRST_PANIC.take())
}

/// Returns the message in a panic's payload.
pub(crate) fn message(panic: &(dyn Any + Send)) -> &str {
    let literal = panic.downcast_ref::<&str>().copied();
    literal
        .or(panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("a panic without a message")
}
