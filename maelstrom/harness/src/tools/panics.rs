//! The panic hook for simulations. It suppresses the output of expected panics. It also records a panic even if a
//! simulated node catches it.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    /// Whether panic messages on this thread are suppressed.
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
    /// The message and location of the first panic on this thread during the current call to [`capture_first_panic`].
    static FIRST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            // Use `try_with`, because a thread can panic while it exits, after its thread-locals have been destroyed.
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

/// Calls `function` and returns its result. If `function` caught any panics internally, also returns a description of
/// the first one, such as `panicked at src/a.rs:1:2: message`.
pub(crate) fn capture_first_panic<T>(function: impl FnOnce() -> T) -> (T, Option<String>) {
    install_hook();
    FIRST_PANIC.take();
    (function(), FIRST_PANIC.take())
}

/// Returns the location of the panic that `text` describes, such as `src/a.rs:1:2`.
pub(crate) fn location(text: &str) -> Option<&str> {
    let (_, rest) = text.split_once("panicked at ")?;
    let line = rest.lines().next()?;
    line.split(": ").next()
}

/// Returns the message in a panic's payload.
pub(crate) fn message(panic: &(dyn Any + Send)) -> &str {
    let literal = panic.downcast_ref::<&str>().copied();
    literal
        .or(panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("a panic without a message")
}
