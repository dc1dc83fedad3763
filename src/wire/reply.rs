//! Parses the body of a reply into the type that the caller expects.
//!
//! An enum without a serde tag is parsed like a request. Any other type gets the whole body,
//! including its header.

use serde::de::{DeserializeOwned, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

use super::request::{Expected, HeaderFilter, PartialHeader};

/// The body of a reply.
pub(super) struct ReplyBody<R>(pub(super) R);

impl<'de, R: DeserializeOwned> Deserialize<'de> for ReplyBody<R> {
    fn deserialize<D: Deserializer<'de>>(body: D) -> Result<Self, D::Error> {
        R::deserialize(EnumByType(body)).map(Self)
    }
}

/// A deserializer of an object that passes it to enums as [`HeaderFilter`] does, and unchanged to
/// other types.
struct EnumByType<D>(D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for EnumByType<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let fields = HeaderFilter {
            inner: self.0,
            header: &mut PartialHeader::default(),
            expected: Expected::Reply,
        };
        fields.deserialize_enum(name, variants, visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        visitor.visit_some(self)
    }

    /// Also how `RawValue` asks for the text of a value.
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.0.deserialize_newtype_struct(name, visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}
