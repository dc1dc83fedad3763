//! Reads the environment variables that size a search, such as `EDDY_SEEDS`.

/// Parses an environment variable as a number. Returns `None` if the variable is unset, and panics if it is malformed.
pub(super) fn number_from_env(name: &str) -> Option<u64> {
    try_number_from_env(name).unwrap_or_else(|error| panic!("{error}"))
}

/// Like `number_from_env`, but returns an error instead of panicking.
pub(super) fn try_number_from_env(name: &str) -> Result<Option<u64>, String> {
    let parse = |text: String| {
        text.parse()
            .map_err(|_| format!("{name} must be a number, not {text}"))
    };
    std::env::var(name).ok().map(parse).transpose()
}
