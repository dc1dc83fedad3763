//! Reading the two halves of a long file at the same time.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::thread;

use anyhow::Result;

use super::format;
use super::scan::Position;
use super::source::Pieces;
use super::{Dialect, Entry, Field, Further, Transcript};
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
pub(super) fn read(dialect: &Dialect, path: &Path, long: u64) -> Result<Option<Transcript>> {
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
            .spawn_scoped(scope, || half(dialect, path, middle, notation));
        let first = first.read(&mut before, dialect, notation, 0);
        (first, second.map(|second| second.join()))
    });
    // Without an error, and not in a list that belongs to a map.
    let (Ok((mut transcript, (end, false))), Ok(Ok(Ok((rest, _))))) = (first, second) else {
        return Ok(None);
    };
    // What such fields mean in a completion depends on the invocations before it.
    if transcript.has_invocations
        && (rest.has_spans || rest.has(&[Field::End]) || rest.has_starts_as_times)
    {
        return Ok(None);
    }
    transcript.append(rest, end.line - 1);
    Ok(transcript.arrange().is_ok().then_some(transcript))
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

fn half(
    dialect: &Dialect,
    path: &Path,
    start: u64,
    notation: Notation,
) -> Result<(Transcript, Position)> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(start))?;
    Pieces::first(&mut file)?.read(&mut file, dialect, notation, 0)
}

impl Transcript {
    /// Adds the entries of the rest of the file, which has so many lines before it.
    fn append(&mut self, rest: Transcript, lines: u32) {
        let renamed = self.cells.append(&rest.cells);
        drop(rest.cells);
        let (entries, further) = (self.entries.len() as u32, self.further.len() as u32);
        self.entries.reserve_exact(rest.entries.len());
        self.entries.extend(rest.entries.iter().map(|entry| Entry {
            process: renamed.cell(entry.process),
            value: renamed.cell(entry.value),
            function: renamed.text(entry.function),
            line: entry.line + lines,
            number: entry.number + entries,
            further: entry.further.saturating_add(further),
            ..*entry
        }));
        self.further
            .extend(rest.further.iter().map(|field| Further {
                first: field.first + further,
                name: renamed.text(field.name),
                value: renamed.cell(field.value),
                ..*field
            }));
        let functions = rest.functions.iter();
        self.functions
            .extend(functions.map(|(cell, name)| (renamed.cell(*cell), renamed.text(*name))));
        self.times.add(rest.times);
        self.has_spans |= rest.has_spans;
        self.has_ends |= rest.has_ends;
        self.has_arguments |= rest.has_arguments;
        let meanings = self.meanings.iter_mut().zip(rest.meanings);
        meanings.for_each(|(own, other)| *own |= other);
        let foreign = rest.foreign.iter().map(|line| line + lines);
        self.foreign.extend(foreign);
    }
}
