//! A node's on-disk archive. The shop keeps a *record* for each order and each restock (a delivery of new stock). When
//! a record has not been used for a while, the node moves it from memory to the archive.
//!
//! An archive is a list of immutable *segments*. Each segment is a file that contains a hash table. A lookup takes two
//! short reads per segment and needs no index in memory. New records are written as a new segment. In the background,
//! the newest segments are merged if they are of similar size, as in a log-structured merge tree (O'Neil et al., 1996).
//! Segment sizes therefore grow geometrically, and the number of segments grows logarithmically.
//!
//! The node's Raft log lists the current segments. The log also holds a snapshot of each shard of the shop's data, and
//! these snapshots omit the archived records. To switch to a new list of segments, the node rewrites the log
//! atomically. A crash just before or after the rewrite leaves unreferenced files, which the node removes when it next
//! starts.

#[cfg(unix)]
mod directory;
mod memory;
mod segment;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

#[cfg(unix)]
pub use directory::Directory;
use glomers::disk::DiskWriteFuture;
pub use memory::{MemoryFiles, NodeFiles};
use segment::{Item, Segment};

use crate::hardened::shop::{Record, ShardId};

/// Controls when segments are merged. Suppose that all segments newer than segment S hold N records in total. If S
/// holds fewer than `GROWTH_FACTOR * N` records, it is merged with those newer segments.
///
/// With a factor of 2, each record is written about log2(A / B) times, where A is the size of the archive and B is the
/// size of a new segment. A larger factor rewrites records more often, and a smaller factor leaves more segments to
/// search.
const GROWTH_FACTOR: u64 = 2;

/// Identifies a file. Numbers are not reused.
pub type FileNumber = u64;

/// A callback that writes the contents of a new file. It may run on another thread.
pub type Fill = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// A shared handle for reading the contents of a file.
pub type Contents = Arc<dyn ReadAt>;

/// An immutable file that supports random access.
pub trait ReadAt: Send + Sync {
    /// Returns the length in bytes.
    fn length(&self) -> io::Result<u64>;

    /// Fills `buffer` with the bytes that start at `offset`.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;
}

/// Returns the files in a node's directory, or the `simulated` ones if it has none.
pub(crate) fn open_files(dir: Option<&Path>, simulated: NodeFiles) -> Rc<dyn Files> {
    match dir {
        #[cfg(unix)]
        Some(dir) => Rc::new(Directory::new(dir)),
        #[cfg(not(unix))]
        Some(_) => panic!("the archive's files need Unix"),
        None => Rc::new(simulated),
    }
}

/// Durable storage for numbered files.
pub trait Files: 'static {
    /// Writes a new file, which is durable once the future completes. A crash before then may leave a partial file.
    fn create(&self, number: FileNumber, fill: Fill) -> DiskWriteFuture<'_>;

    /// Opens a file.
    fn open(&self, number: FileNumber) -> io::Result<Contents>;

    /// Returns the numbers of all files, including those left over from a crash.
    fn numbers(&self) -> io::Result<Vec<FileNumber>>;

    /// Removes a file.
    fn remove(&self, number: FileNumber) -> io::Result<()>;
}

/// The archive of a node.
pub(crate) struct Archive {
    files: Rc<dyn Files>,
    /// The segments, oldest first. If several segments contain the same key, the newest segment wins.
    segments: Vec<Segment>,
    next_file_number: FileNumber,
    /// The indexes of the segments that are being merged, or `None` if no merge is in progress.
    merge_range: Option<Range<usize>>,
    /// The input files of finished merges. They must be kept as long as the Raft log on disk references them.
    replaced_files: Vec<FileNumber>,
}

/// A plan for writing a new segment: its file number, and the callback that writes its contents.
pub(crate) struct SegmentPlan {
    pub(crate) number: FileNumber,
    pub(crate) fill: Fill,
}

impl Archive {
    /// Opens the archive that consists of `segments`, oldest first. Verifies these segments, and only then removes all
    /// other files.
    ///
    /// # Errors
    ///
    /// Returns an error if a file is unreadable or corrupt.
    pub(crate) fn open(files: Rc<dyn Files>, segments: &[FileNumber]) -> io::Result<Self> {
        let open_segment = |number: &FileNumber| {
            let segment = Segment::open(*number, files.open(*number)?)?;
            segment.verify()?;
            Ok(segment)
        };
        let open_segments = segments
            .iter()
            .map(open_segment)
            .collect::<io::Result<_>>()?;
        for number in files.numbers()? {
            if !segments.contains(&number) {
                files.remove(number)?;
            }
        }
        Ok(Self {
            segments: open_segments,
            next_file_number: segments.iter().max().map_or(1, |last| last + 1),
            merge_range: None,
            replaced_files: Vec::new(),
            files,
        })
    }

    pub(crate) fn files(&self) -> Rc<dyn Files> {
        Rc::clone(&self.files)
    }

    /// Returns the file numbers of the segments, oldest first.
    pub(crate) fn segments(&self) -> Vec<FileNumber> {
        self.segments.iter().map(Segment::number).collect()
    }

    /// Returns the record that `shard` has stored under `key`, or `None` if the archive has no such record.
    ///
    /// # Errors
    ///
    /// Returns an error if a file is unreadable or corrupt.
    pub(crate) fn get(&self, shard: ShardId, key: &str) -> io::Result<Option<Record>> {
        let hash = segment::hash_of(shard, key);
        for segment in self.segments.iter().rev() {
            if let Some(record) = segment.get(hash, shard, key)? {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    /// Returns all records of a shard. Reads the whole archive.
    ///
    /// # Errors
    ///
    /// Returns an error if a file is unreadable or corrupt.
    pub(crate) fn records_of(&self, shard: ShardId) -> io::Result<BTreeMap<String, Record>> {
        let mut records = BTreeMap::new();
        for segment in &self.segments {
            for item in segment.items() {
                let item = item?;
                if item.shard == shard {
                    let record = item.record()?;
                    records.insert(item.key, record);
                }
            }
        }
        Ok(records)
    }

    /// Returns a plan for a new segment that holds `records`, or `None` if `records` is empty. The caller writes the
    /// segment and then calls [`add_segment`](Self::add_segment).
    ///
    /// # Errors
    ///
    /// Returns an error if a record cannot be serialized.
    pub(crate) fn plan_segment<'a>(
        &mut self,
        records: impl IntoIterator<Item = (ShardId, &'a String, &'a Record)>,
    ) -> io::Result<Option<SegmentPlan>> {
        let mut items = records
            .into_iter()
            .map(|(shard, key, record)| Item::new(shard, key, record))
            .collect::<io::Result<Vec<_>>>()?;
        items.sort_unstable();
        Ok((!items.is_empty()).then(|| self.new_plan(Vec::new(), items)))
    }

    /// Returns a plan for merging the newest segments. Returns `None` if they do not need merging, or if a merge is
    /// already in progress. The caller writes the merged segment and then calls [`finish_merge`](Self::finish_merge).
    pub(crate) fn plan_merge(&mut self) -> Option<SegmentPlan> {
        let mut first = self.segments.len().checked_sub(1)?;
        let mut item_count = self.segments[first].item_count();
        while first > 0 && self.segments[first - 1].item_count() < GROWTH_FACTOR * item_count {
            first -= 1;
            item_count += self.segments[first].item_count();
        }
        let range = first..self.segments.len();
        if range.len() < 2 || self.merge_range.is_some() {
            return None;
        }
        let inputs = self.segments[range.clone()].to_vec();
        self.merge_range = Some(range);
        Some(self.new_plan(inputs, Vec::new()))
    }

    fn new_plan(&mut self, inputs: Vec<Segment>, items: Vec<Item>) -> SegmentPlan {
        let number = self.next_file_number;
        self.next_file_number += 1;
        let fill = move |file: &mut dyn Write| segment::write(file, &inputs, items);
        SegmentPlan {
            number,
            fill: Box::new(fill),
        }
    }

    /// Adds a segment whose file has been written.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read.
    pub(crate) fn add_segment(&mut self, number: FileNumber) -> io::Result<()> {
        let segment = Segment::open(number, self.files.open(number)?)?;
        self.segments.push(segment);
        Ok(())
    }

    /// Replaces the inputs of the current merge with the merged segment. The caller must have written that segment's
    /// file. The input files remain on disk until [`remove_replaced`](Self::remove_replaced) is called.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read.
    pub(crate) fn finish_merge(&mut self, number: FileNumber) -> io::Result<()> {
        let segment = Segment::open(number, self.files.open(number)?)?;
        // Segments that were added during the merge stay after the merged segment.
        let range = self.merge_range.take().expect("a merge was planned");
        let old_segments = self.segments.splice(range, [segment]);
        self.replaced_files
            .extend(old_segments.map(|segment| segment.number()));
        Ok(())
    }

    /// Removes the input files of finished merges. Call this only after the Raft log on disk has stopped referencing
    /// them.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be removed.
    pub(crate) fn remove_replaced(&mut self) -> io::Result<()> {
        std::mem::take(&mut self.replaced_files)
            .into_iter()
            .try_for_each(|number| self.files.remove(number))
    }
}
