//! Reading the two halves of a long file at the same time.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::thread;

use anyhow::Result;

use super::Table;
use super::format;
use super::scan::Position;
use super::source::Pieces;
use crate::edn::Notation;

/// The size of a file in bytes from which on two threads read it.
pub(super) const LONG: u64 = 8 << 20;

/// The bytes in the middle of a file in which an entry has to begin.
const MIDDLE: u64 = 1 << 16;

/// The stack of the second thread: values may be nested hundreds deep.
const STACK_BYTES: usize = 64 << 20;

/// Reads a file of at least `long` bytes. Returns nothing if it has to be read from the beginning to the end: because it is compressed or in
/// another encoding, because no line in the middle begins with an entry, or because something in it is wrong, which
/// then has to be said.
pub(in crate::external) fn read(path: &Path, long: u64) -> Result<Option<Table>> {
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    if !metadata.is_file() || metadata.len() < long {
        return Ok(None);
    }
    let Some(middle) = entry_after(path, metadata.len() / 2)? else {
        return Ok(None);
    };
    let mut before = file.take(middle);
    let first = Pieces::first(&mut before)?;
    let Ok((notation, 0)) = first.text(0).and_then(format::recognise) else {
        return Ok(None);
    };
    let (first, second) = thread::scope(|scope| {
        let second = thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn_scoped(scope, || half(path, middle, notation));
        let first = first.read(&mut before, notation, 0);
        (first, second.map(|second| second.join()))
    });
    // Without an error, and not in a list that belongs to a map.
    let (Ok((mut table, (end, false))), Ok(Ok(Ok((rest, _))))) = (first, second) else {
        return Ok(None);
    };
    table.append(rest, end.line - 1);
    Ok(Some(table))
}

/// Where the first line after an offset begins that begins with a map.
fn entry_after(path: &Path, offset: u64) -> Result<Option<u64>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    let mut bytes = Vec::new();
    file.take(MIDDLE).read_to_end(&mut bytes)?;
    let line = bytes.windows(2).position(|pair| pair == b"\n{");
    Ok(line.map(|line| offset + line as u64 + 1))
}

fn half(path: &Path, start: u64, notation: Notation) -> Result<(Table, Position)> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(start))?;
    Pieces::first(&mut file)?.read(&mut file, notation, 0)
}
