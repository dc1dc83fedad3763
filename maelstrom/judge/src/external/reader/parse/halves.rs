//! Parses the two halves of a large file in parallel.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::thread;

use anyhow::Result;

use super::Table;
use super::format;
use super::scan::Position;
use super::source::ChunkBuffer;
use crate::edn::Notation;

/// The minimum size of a file that is parsed on two threads, in bytes.
pub(super) const PARALLEL_MIN_BYTES: u64 = 8 << 20;

/// The number of bytes after the midpoint that are searched for the start of an entry.
const SPLIT_SEARCH_BYTES: u64 = 1 << 16;

/// The stack size of the second thread. Values may be nested hundreds of levels deep.
const STACK_BYTES: usize = 64 << 20;

/// Parses a file of at least `min_bytes` bytes on two threads.
///
/// Returns `None` if the file must be parsed sequentially instead. That happens if the file is too
/// small, compressed or not in UTF-8, or if no line near the middle begins with an entry. It also
/// happens if the file begins with prose, wraps its entries in an outer map, or has a syntax error.
/// The sequential parser then reports any error.
pub(in crate::external) fn parse_in_parallel(path: &Path, min_bytes: u64) -> Result<Option<Table>> {
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    if !metadata.is_file() || metadata.len() < min_bytes {
        return Ok(None);
    }
    let Some(middle) = find_entry_after(path, metadata.len() / 2)? else {
        return Ok(None);
    };
    let mut first_half = file.take(middle);
    let first = ChunkBuffer::read_first(&mut first_half)?;
    let Ok((notation, 0)) = first.text(0).and_then(format::detect) else {
        return Ok(None);
    };
    let (first, second) = thread::scope(|scope| {
        let second = thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn_scoped(scope, || parse_second_half(path, middle, notation));
        let first = first.parse_entries(&mut first_half, notation, 0);
        (first, second.map(|second| second.join()))
    });
    // Both halves must parse, and the split must not fall inside a wrapper such as
    // `{"events": […]}`. The `false` means that the first half does not end inside a wrapper.
    let (Ok((mut table, (end, false))), Ok(Ok(Ok((rest, _))))) = (first, second) else {
        return Ok(None);
    };
    table.append(rest, end.line - 1);
    Ok(Some(table))
}

/// Returns the byte offset of the first line after `offset` that begins with a map, or `None` if
/// there is none within `SPLIT_SEARCH_BYTES`.
fn find_entry_after(path: &Path, offset: u64) -> Result<Option<u64>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    let mut bytes = Vec::new();
    file.take(SPLIT_SEARCH_BYTES).read_to_end(&mut bytes)?;
    let line = bytes.windows(2).position(|pair| pair == b"\n{");
    Ok(line.map(|line| offset + line as u64 + 1))
}

fn parse_second_half(path: &Path, start: u64, notation: Notation) -> Result<(Table, Position)> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(start))?;
    ChunkBuffer::read_first(&mut file)?.parse_entries(&mut file, notation, 0)
}
