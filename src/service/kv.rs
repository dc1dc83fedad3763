//! The client of the key-value stores: one interface for three levels of consistency.
//!
//! Keys and values are arbitrary JSON. Maelstrom compares them including their types: `1`, `1.0`
//! and `"1"` are three different values.

use std::panic::Location;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use crate::diagnostics::trace::Caller;
use crate::{Backoff, Call, Context, ErrorCode, Result};

/// A client of one of the stores; see [`Context::lin_kv`], [`Context::seq_kv`] and
/// [`Context::lww_kv`] for their guarantees.
///
/// Unlike [`Context::call`], its methods send nothing until they are awaited.
#[derive(Clone, Debug)]
pub struct Kv {
    cx: Context,
    service: &'static str,
    timeout: Option<Duration>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request<K, V> {
    Read {
        key: K,
    },
    Write {
        key: K,
        value: V,
    },
    Cas {
        key: K,
        from: V,
        to: V,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        create_if_not_exists: bool,
    },
}

#[derive(Deserialize)]
struct ReadOk<V> {
    value: V,
}

/// A reply without content.
#[derive(Deserialize)]
struct Done {}

impl Kv {
    pub(super) fn new(cx: Context, service: &'static str) -> Self {
        Self {
            cx,
            service,
            timeout: None,
        }
    }

    /// Sets the timeout of each request, as [`Context::call_within`] does. By default, a request
    /// waits like [`Context::call`].
    pub fn within(self, timeout: Duration) -> Self {
        Self {
            timeout: Some(timeout),
            ..self
        }
    }

    /// Returns the value of a key, or `None` if the key does not exist.
    #[track_caller]
    pub fn read<T: DeserializeOwned>(
        &self,
        key: impl Serialize,
    ) -> impl Future<Output = Result<Option<T>>> {
        self.read_with_caller(Location::caller(), key)
    }

    async fn read_with_caller<T: DeserializeOwned>(
        &self,
        caller: Caller,
        key: impl Serialize,
    ) -> Result<Option<T>> {
        let request = Request::<_, ()>::Read { key };
        match self.call(caller, &request).await {
            Ok(ReadOk { value }) => Ok(Some(value)),
            Err(error) if error.code == ErrorCode::KeyDoesNotExist => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Sets the value of a key unconditionally.
    #[track_caller]
    pub fn write(
        &self,
        key: impl Serialize,
        value: impl Serialize,
    ) -> impl Future<Output = Result<()>> {
        let caller = Location::caller();
        async move {
            let request = Request::Write { key, value };
            self.call(caller, &request).await.map(|Done {}| ())
        }
    }

    /// Changes the value of a key from `from` to `to` atomically.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::PreconditionFailed`] if the value is not `from`, and
    /// [`ErrorCode::KeyDoesNotExist`] if the key does not exist; nothing has changed then. On
    /// seq-kv both may refer to a stale state. After an error that is not definite, the change may
    /// have been made.
    #[track_caller]
    pub fn compare_and_set<V: Serialize>(
        &self,
        key: impl Serialize,
        from: V,
        to: V,
    ) -> impl Future<Output = Result<()>> {
        self.cas(Location::caller(), key, from, to, false)
    }

    /// Works like [`compare_and_set`](Self::compare_and_set), but creates a missing key with the
    /// value `to`. (lww-kv cannot create keys and returns `KeyDoesNotExist`.)
    #[track_caller]
    pub fn compare_and_set_or_create<V: Serialize>(
        &self,
        key: impl Serialize,
        from: V,
        to: V,
    ) -> impl Future<Output = Result<()>> {
        self.cas(Location::caller(), key, from, to, true)
    }

    /// Creates a key with this value. Also succeeds if the key already has this value, so it is
    /// safe to retry.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::PreconditionFailed`] if the key has another value.
    #[track_caller]
    pub fn create_if_absent(
        &self,
        key: impl Serialize,
        value: impl Serialize,
    ) -> impl Future<Output = Result<()>> {
        let caller = Location::caller();
        async move { self.cas(caller, key, &value, &value, true).await }
    }

    /// Replaces the value of a key with a function of it, and returns the new value.
    ///
    /// Reads the value, computes the new one, and writes it with compare-and-set. Starts over after
    /// a conflict with another writer. (lww-kv cannot create keys: updating a missing key is an
    /// error there.)
    ///
    /// # Errors
    ///
    /// Returns any error other than a conflict. If the error is indefinite, the update may have
    /// been made.
    #[track_caller]
    pub fn update<T: Serialize + DeserializeOwned>(
        &self,
        key: impl Serialize,
        change: impl FnMut(Option<T>) -> T,
    ) -> impl Future<Output = Result<T>> {
        self.update_with_caller(Location::caller(), key, change)
    }

    async fn update_with_caller<T: Serialize + DeserializeOwned>(
        &self,
        caller: Caller,
        key: impl Serialize,
        mut change: impl FnMut(Option<T>) -> T,
    ) -> Result<T> {
        // A conflict means that the store is up, so the pauses only have to separate the writers.
        let backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(100));
        let mut conflicts = 0;
        loop {
            // Compare with the raw JSON that was read: a `T` may serialize `1` as `1.0`.
            let old_json = self.read_with_caller::<Box<RawValue>>(caller, &key).await?;
            let old = old_json
                .as_ref()
                .map(|json| serde_json::from_str(json.get()))
                .transpose()?;
            let new = change(old);
            let new_json = to_raw_value(&new)?;
            let is_missing = old_json.is_none();
            let from = old_json.unwrap_or_else(|| RawValue::NULL.to_owned());
            match self.cas(caller, &key, from, new_json, is_missing).await {
                Ok(()) => return Ok(new),
                Err(error) if error.code == ErrorCode::PreconditionFailed => {}
                // seq-kv may use a stale state from before the key was created.
                Err(error) if error.code == ErrorCode::KeyDoesNotExist && !is_missing => {}
                Err(error) => return Err(error),
            }
            conflicts += 1;
            backoff.pause(conflicts, &self.cx, caller).await;
        }
    }

    async fn cas<V: Serialize>(
        &self,
        caller: Caller,
        key: impl Serialize,
        from: V,
        to: V,
        create_if_not_exists: bool,
    ) -> Result<()> {
        let request = Request::Cas {
            key,
            from,
            to,
            create_if_not_exists,
        };
        self.call(caller, &request).await.map(|Done {}| ())
    }

    fn call<R>(&self, caller: Caller, request: &impl Serialize) -> Call<R> {
        self.cx
            .call_with_caller(caller, self.timeout, self.service, request)
    }
}
