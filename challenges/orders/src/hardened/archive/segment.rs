//! The archive stores the records of old orders and restocks in immutable files called *segments*. Each segment is a
//! hash table. Each *item* in the table holds a shard ID, a key and a record. The items are sorted by hash.
//!
//! A segment has three parts. First come the *buckets*, each a sequence of items. Next is the *directory*, which lists
//! the offset and checksum of each bucket. The directory also stores the end offset of the last bucket. Last is the
//! *footer*, which holds the directory's offset, the item count, and the base-2 logarithm of the bucket count. All
//! numbers are little-endian.
//!
//! If corruption made a record appear to be missing, a retried request could take effect twice. A lookup therefore
//! verifies the checksum of the whole bucket.

use std::cmp::Reverse;
use std::io::{self, ErrorKind, Write};
use std::vec;

use glomers::{stable_hash, stable_hash_with};

use super::{Contents, FileNumber};
use crate::hardened::shop::{Record, ShardId};

/// The magic bytes at the end of a segment file.
const MAGIC: [u8; 8] = *b"ARCHIVE1";

/// Size of the footer: three 64-bit integers and the magic bytes.
const FOOTER_BYTES: u64 = 32;

/// Size of a bucket's entry in the directory: a 64-bit offset and a 64-bit checksum.
const DIRECTORY_ENTRY_BYTES: u64 = 16;

/// Average number of items per bucket. With larger buckets, each lookup reads more bytes. With smaller buckets, the
/// directory grows.
const ITEMS_PER_BUCKET: u64 = 16;

/// A record in a segment. Items are ordered by hash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Item {
    hash: u64,
    pub(super) shard: ShardId,
    pub(super) key: String,
    /// The serialized record.
    value: Vec<u8>,
}

impl Item {
    pub(super) fn new(shard: ShardId, key: &str, record: &Record) -> io::Result<Self> {
        Ok(Self {
            hash: hash_of(shard, key),
            shard,
            key: key.to_owned(),
            value: serde_json::to_vec(record)?,
        })
    }

    pub(super) fn record(&self) -> io::Result<Record> {
        Ok(serde_json::from_slice(&self.value)?)
    }

    /// Returns the fields that determine this item's position in a segment.
    fn sort_key(&self) -> (u64, ShardId, &str) {
        (self.hash, self.shard, &self.key)
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.shard.to_le_bytes());
        for part in [self.key.as_bytes(), &self.value] {
            bytes.extend_from_slice(&(part.len() as u32).to_le_bytes());
            bytes.extend_from_slice(part);
        }
    }
}

/// Returns the hash of a key, which determines its bucket.
pub(super) fn hash_of(shard: ShardId, key: &str) -> u64 {
    // The high bits of the hash select the bucket. `stable_hash_with` uses FNV-1a, in which the last bytes of a key
    // barely affect the high bits. The hash therefore needs an extra mixing step.
    let hash = stable_hash_with(shard.into(), key.as_bytes());
    (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd)
}

/// Merges `older_segments` and `items` into a new segment. The segments must be listed from oldest to newest, and
/// `items` must be sorted. If a key occurs more than once, its newest item wins.
pub(super) fn write(
    file: &mut dyn Write,
    older_segments: &[Segment],
    items: Vec<Item>,
) -> io::Result<()> {
    let max_item_count =
        older_segments.iter().map(Segment::item_count).sum::<u64>() + items.len() as u64;
    let bucket_bits = max_item_count
        .div_ceil(ITEMS_PER_BUCKET)
        .next_power_of_two()
        .ilog2();
    let mut directory = Vec::new();
    let mut bucket = 0;
    let mut bytes = Vec::new();
    let mut offset = 0;
    let mut count = 0_u64;
    let mut finish_bucket = |bytes: &mut Vec<u8>, offset: &mut u64, directory: &mut Vec<u8>| {
        directory.extend_from_slice(&offset.to_le_bytes());
        directory.extend_from_slice(&stable_hash(bytes).to_le_bytes());
        *offset += bytes.len() as u64;
        let result = file.write_all(bytes);
        bytes.clear();
        result
    };
    let mut merge = Merge::new(older_segments, items)?;
    while let Some(item) = merge.next()? {
        while bucket < bucket_of(item.hash, bucket_bits) {
            finish_bucket(&mut bytes, &mut offset, &mut directory)?;
            bucket += 1;
        }
        item.encode(&mut bytes);
        count += 1;
    }
    while bucket < 1 << bucket_bits {
        finish_bucket(&mut bytes, &mut offset, &mut directory)?;
        bucket += 1;
    }
    directory.extend_from_slice(&offset.to_le_bytes());
    for number in [offset, count, u64::from(bucket_bits)] {
        directory.extend_from_slice(&number.to_le_bytes());
    }
    directory.extend_from_slice(&MAGIC);
    file.write_all(&directory)
}

fn bucket_of(hash: u64, bucket_bits: u32) -> u64 {
    hash.checked_shr(u64::BITS - bucket_bits).unwrap_or(0)
}

/// An open segment file.
#[derive(Clone)]
pub(super) struct Segment {
    number: FileNumber,
    /// A handle for reading the file.
    contents: Contents,
    directory_offset: u64,
    count: u64,
    /// The base-2 logarithm of the number of buckets.
    bucket_bits: u32,
}

impl Segment {
    pub(super) fn open(number: FileNumber, contents: Contents) -> io::Result<Self> {
        let length = contents.length()?;
        let Some(footer_offset) = length.checked_sub(FOOTER_BYTES) else {
            return Err(corruption_error(number, "is too short"));
        };
        let footer: [u8; FOOTER_BYTES as usize] = read_array(&contents, footer_offset)?;
        let [directory_offset, count, bucket_bits] =
            [0, 8, 16].map(|offset| read_u64(&footer, offset));
        // The directory ends with 8 extra bytes, which hold the end offset of the last bucket.
        let is_valid = footer[24..] == MAGIC
            && bucket_bits < 48
            && directory_offset
                .checked_add((DIRECTORY_ENTRY_BYTES << bucket_bits) + 8 + FOOTER_BYTES)
                == Some(length);
        if is_valid {
            Ok(Self {
                number,
                contents,
                directory_offset,
                count,
                bucket_bits: bucket_bits as u32,
            })
        } else {
            Err(corruption_error(number, "has no valid footer"))
        }
    }

    /// Reads the whole segment and verifies the checksum of every bucket. The footer has no checksum, so this method
    /// also checks that the footer's item count is correct.
    pub(super) fn verify(&self) -> io::Result<()> {
        let mut count = 0;
        for bucket in 0..1 << self.bucket_bits {
            let bytes = self.read_bucket(bucket)?;
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                self.decode(&mut rest)?;
                count += 1;
            }
        }
        if count != self.count {
            return Err(corruption_error(
                self.number,
                "has a wrong item count in its footer",
            ));
        }
        Ok(())
    }

    pub(super) fn number(&self) -> FileNumber {
        self.number
    }

    /// Returns the number of items.
    pub(super) fn item_count(&self) -> u64 {
        self.count
    }

    pub(super) fn get(&self, hash: u64, shard: ShardId, key: &str) -> io::Result<Option<Record>> {
        let bytes = self.read_bucket(bucket_of(hash, self.bucket_bits))?;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let (item_shard, item_key, value) = self.decode(&mut rest)?;
            if item_shard == shard && item_key == key.as_bytes() {
                return Ok(Some(serde_json::from_slice(value)?));
            }
        }
        Ok(None)
    }

    /// Returns all items in ascending order.
    pub(super) fn items(&self) -> Items {
        Items {
            segment: self.clone(),
            next_bucket: 0,
            items: Vec::new().into_iter(),
        }
    }

    /// Returns the items of a bucket in ascending order.
    fn bucket_items(&self, bucket: u64) -> io::Result<Vec<Item>> {
        let bytes = self.read_bucket(bucket)?;
        let mut rest = &bytes[..];
        let mut items = Vec::new();
        while !rest.is_empty() {
            let (shard, key, value) = self.decode(&mut rest)?;
            let key = String::from_utf8(key.to_vec()).map_err(io::Error::other)?;
            items.push(Item {
                hash: hash_of(shard, &key),
                shard,
                key,
                value: value.to_vec(),
            });
        }
        Ok(items)
    }

    /// Reads the bytes of a bucket and verifies their checksum.
    fn read_bucket(&self, bucket: u64) -> io::Result<Vec<u8>> {
        // Read the bucket's directory entry and the following offset, which is where the bucket ends.
        let entry: [u8; 24] = read_array(
            &self.contents,
            self.directory_offset + bucket * DIRECTORY_ENTRY_BYTES,
        )?;
        let [start, checksum, end] = [0, 8, 16].map(|offset| read_u64(&entry, offset));
        if start > end || end > self.directory_offset {
            return Err(corruption_error(self.number, "has no valid directory"));
        }
        let mut bytes = vec![0; (end - start) as usize];
        self.contents.read_at(start, &mut bytes)?;
        if stable_hash(&bytes) == checksum {
            Ok(bytes)
        } else {
            Err(corruption_error(
                self.number,
                "has a bucket with a wrong checksum",
            ))
        }
    }

    /// Decodes the shard, key and value of the first item in `rest`, and advances `rest` past that item.
    fn decode<'a>(&self, rest: &mut &'a [u8]) -> io::Result<(ShardId, &'a [u8], &'a [u8])> {
        let bytes: &'a [u8] = rest;
        let mut try_decode = || {
            let (shard, remainder) = bytes.split_at_checked(4)?;
            let shard = ShardId::from_le_bytes(shard.try_into().ok()?);
            let (key, remainder) = split_length_prefixed(remainder)?;
            let (value, remainder) = split_length_prefixed(remainder)?;
            *rest = remainder;
            Some((shard, key, value))
        };
        try_decode()
            .ok_or_else(|| corruption_error(self.number, "has a bucket with a truncated item"))
    }
}

/// An iterator over the items of a segment. It reads one bucket at a time.
pub(super) struct Items {
    segment: Segment,
    next_bucket: u64,
    items: vec::IntoIter<Item>,
}

impl Iterator for Items {
    type Item = io::Result<Item>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(item) = self.items.next() {
                return Some(Ok(item));
            }
            if self.next_bucket == 1 << self.segment.bucket_bits {
                return None;
            }
            match self.segment.bucket_items(self.next_bucket) {
                Ok(items) => self.items = items.into_iter(),
                Err(e) => return Some(Err(e)),
            }
            self.next_bucket += 1;
        }
    }
}

/// A merge of several sorted sources, which are listed from oldest to newest. If a key occurs in more than one source,
/// the item from the newest source wins.
struct Merge {
    sources: Vec<Source>,
}

/// A sorted stream of items, with one item of lookahead.
struct Source {
    head: Option<Item>,
    rest: Box<dyn Iterator<Item = io::Result<Item>>>,
}

impl Source {
    fn new(items: impl Iterator<Item = io::Result<Item>> + 'static) -> io::Result<Self> {
        let mut source = Self {
            head: None,
            rest: Box::new(items),
        };
        source.advance()?;
        Ok(source)
    }

    /// Returns the lookahead item, and reads the next item in its place.
    fn advance(&mut self) -> io::Result<Option<Item>> {
        let next = self.rest.next().transpose()?;
        Ok(std::mem::replace(&mut self.head, next))
    }
}

impl Merge {
    fn new(older_segments: &[Segment], items: Vec<Item>) -> io::Result<Self> {
        let older_segments = older_segments
            .iter()
            .map(|segment| Source::new(segment.items()));
        let newest = Source::new(items.into_iter().map(Ok));
        Ok(Self {
            sources: older_segments.chain([newest]).collect::<io::Result<_>>()?,
        })
    }

    fn next(&mut self) -> io::Result<Option<Item>> {
        let heads = self
            .sources
            .iter()
            .enumerate()
            .filter_map(|(index, source)| Some((index, source.head.as_ref()?)));
        // Find the smallest head. In a tie, the last (newest) source must win. `min_by_key` would pick the first, so
        // use `max_by_key` with `Reverse`.
        let winner = heads.max_by_key(|(_, head)| Reverse(head.sort_key()));
        let Some(winner) = winner.map(|(index, _)| index) else {
            return Ok(None);
        };
        let item = self.sources[winner].advance()?;
        for source in &mut self.sources {
            if source.head.as_ref().map(Item::sort_key) == item.as_ref().map(Item::sort_key) {
                source.advance()?;
            }
        }
        Ok(item)
    }
}

fn read_array<const N: usize>(contents: &Contents, offset: u64) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    contents.read_at(offset, &mut bytes)?;
    Ok(bytes)
}

fn read_u64(bytes: &[u8], offset: usize) -> u64 {
    let bytes = bytes[offset..offset + 8].try_into();
    u64::from_le_bytes(bytes.expect("eight bytes"))
}

/// Splits a length-prefixed byte string off the front of `bytes`. Returns that string and the rest.
fn split_length_prefixed(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, remainder) = bytes.split_at_checked(4)?;
    let length = u32::from_le_bytes(length.try_into().ok()?);
    remainder.split_at_checked(length as usize)
}

fn corruption_error(number: FileNumber, problem: &str) -> io::Error {
    let text = format!("archive file {number} {problem}");
    io::Error::new(ErrorKind::InvalidData, text)
}
