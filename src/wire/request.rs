//! Parses the body of a request into the node's request type.
//!
//! The IDs in the header belong to the runtime. The request type sees only `type` and its own
//! fields, so it may use `#[serde(deny_unknown_fields)]`.

use std::borrow::Cow;
use std::fmt;

use serde::de::{DeserializeOwned, DeserializeSeed, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::value::RawValue;

use super::text::Text;
use super::type_as_variant::TypeAsVariant;

/// The body of a request other than `init`.
pub(crate) struct RequestBody<'a, R> {
    pub(crate) header: RequestHeader<'a>,
    pub(crate) request: R,
}

/// The fields of a request that the runtime uses.
pub(crate) struct RequestHeader<'a> {
    pub(crate) msg_id: Option<&'a RawValue>,
    pub(crate) kind: Cow<'a, str>,
}

impl<'de: 'a, 'a, R: DeserializeOwned> Deserialize<'de> for RequestBody<'a, R> {
    fn deserialize<D: Deserializer<'de>>(body: D) -> Result<Self, D::Error> {
        let mut header = PartialHeader::default();
        let request = R::deserialize(HeaderFilter {
            inner: body,
            header: &mut header,
            expected: Expected::Request,
        })?;
        let header = RequestHeader {
            msg_id: header.msg_id,
            // A request type such as `Value` does not require a type itself.
            kind: header.kind.ok_or_else(|| D::Error::missing_field("type"))?,
        };
        Ok(Self { header, request })
    }
}

/// The part of a header that has been read so far.
#[derive(Default)]
pub(super) struct PartialHeader<'a> {
    kind: Option<Cow<'a, str>>,
    msg_id: Option<&'a RawValue>,
    // A field must not appear twice, even if its first value is `null`.
    has_msg_id: bool,
    has_in_reply_to: bool,
}

/// The kind of body that is being parsed. Only a reply may have an `in_reply_to`.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Expected {
    Request,
    Reply,
}

/// Hides `msg_id` and `in_reply_to` from the type being parsed, and fills in the header on the way.
///
/// serde reaches a field through a deserializer, a visitor and a map. This type wraps the first
/// two in turn, and [`VisibleFields`] wraps the map.
pub(super) struct HeaderFilter<'h, 'de, T> {
    pub(super) inner: T,
    pub(super) header: &'h mut PartialHeader<'de>,
    pub(super) expected: Expected,
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for HeaderFilter<'_, 'de, D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_any(HeaderFilter {
            inner: visitor,
            header: self.header,
            expected: self.expected,
        })
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.deserialize_any(TypeAsVariant(visitor))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option
        unit unit_struct newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for HeaderFilter<'_, 'de, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with a type")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.inner.visit_map(VisibleFields {
            map,
            header: self.header,
            expected: self.expected,
            peeked_type: None,
        })
    }
}

/// The fields of a body, without its IDs.
struct VisibleFields<'h, 'de, A> {
    map: A,
    header: &'h mut PartialHeader<'de>,
    expected: Expected,
    /// The value of `type`, which is read with its key and kept until the visitor asks for it.
    peeked_type: Option<Text<'de>>,
}

impl<'de, A: MapAccess<'de>> VisibleFields<'_, 'de, A> {
    /// Returns the name of the next visible field. Fails if the message turns out to be meant for
    /// the runtime, so that even a request type such as `Value` never gets a reply or an `init`.
    /// No one sees that error: the server parses the line again, and dispatches on its header.
    fn next_name(&mut self) -> Result<Option<Text<'de>>, A::Error> {
        let map = &mut self.map;
        while let Some(key) = map.next_key::<Text<'de>>()? {
            match key.0.as_ref() {
                "msg_id" if self.header.has_msg_id => {
                    return Err(A::Error::duplicate_field("msg_id"));
                }
                "msg_id" => {
                    self.header.has_msg_id = true;
                    self.header.msg_id = map.next_value()?;
                }
                "in_reply_to" if self.header.has_in_reply_to => {
                    return Err(A::Error::duplicate_field("in_reply_to"));
                }
                "in_reply_to" => {
                    self.header.has_in_reply_to = true;
                    let is_reply = map.next_value::<Option<&RawValue>>()?.is_some();
                    if is_reply && self.expected == Expected::Request {
                        return Err(A::Error::custom("this is a reply"));
                    }
                }
                "type" if self.header.kind.is_some() => {
                    return Err(A::Error::duplicate_field("type"));
                }
                "type" => {
                    let kind = map.next_value::<Text<'de>>()?;
                    if kind.0 == "init" {
                        return Err(A::Error::custom("this is an init"));
                    }
                    self.header.kind = Some(kind.0.clone());
                    self.peeked_type = Some(kind);
                    return Ok(Some(key));
                }
                _ => return Ok(Some(key)),
            }
        }
        Ok(None)
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for VisibleFields<'_, 'de, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        match self.next_name()? {
            Some(name) => name.pass_to(seed).map(Some),
            None => Ok(None),
        }
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        match self.peeked_type.take() {
            Some(kind) => kind.pass_to(seed),
            None => self.map.next_value_seed(seed),
        }
    }
}
