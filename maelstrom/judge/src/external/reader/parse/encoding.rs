//! From the bytes of a file to text in UTF-8: decompressed, and decoded as its first bytes tell.
//!
//! Histories are read with it, and so are the other files that people write: lists of nodes, suites.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;
use std::str::Utf8Error;

use anyhow::{Error, Result, anyhow, bail, ensure};

use super::format::no_history;

/// What other programs compress with: the first bytes, the name, and the command that decompresses.
const COMPRESSED: [(&[u8], &str, &str); 5] = [
    (b"\x28\xb5\x2f\xfd", "zstd", "zstd -dc"),
    (b"\xfd7zXZ\0", "xz", "xz -dc"),
    (b"BZh", "bzip2", "bzip2 -dc"),
    (b"PK\x03\x04", "zip", "unzip -p"),
    (b"\x04\x22\x4d\x18", "lz4", "lz4 -dc"),
];

/// The number of bytes that tell an encoding.
const MARK: u64 = 8;

/// The longest text that [`read_text`] returns, in bytes. Suites, schedules and lists of nodes are far shorter.
pub const MAX_TEXT_BYTES: usize = 16 << 20;

/// How often a file may be gzipped. A download can add one layer, but a file that unpacks to itself has no end.
const GZIP_LAYERS: usize = 3;

/// The number of bytes of UTF-16 that are decoded at a time.
const UTF16_PIECE: u64 = 1 << 16;

/// Returns the text of a file in UTF-8 or UTF-16, with or without a byte order mark, plain or gzipped.
///
/// # Errors
///
/// The file cannot be read, is in another encoding, or is longer than [`MAX_TEXT_BYTES`].
pub fn read_text(path: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    stream(File::open(path)?)?
        .take(MAX_TEXT_BYTES as u64 + 1)
        .read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() <= MAX_TEXT_BYTES,
        "the file is longer than the limit of {} MiB",
        MAX_TEXT_BYTES >> 20
    );
    String::from_utf8(bytes).map_err(|error| invalid(error.as_bytes(), error.utf8_error(), 0))
}

/// Returns what remains to be read, as bytes in UTF-8.
///
/// # Errors
///
/// Says which encoding or compression stands in the way, and what to do about it.
pub(in crate::external) fn stream<'a>(from: impl Read + 'a) -> Result<Box<dyn Read + 'a>> {
    decode(Box::new(from), GZIP_LAYERS)
}

fn decode<'a>(mut from: Box<dyn Read + 'a>, gzip_layers: usize) -> Result<Box<dyn Read + 'a>> {
    let mut start = Vec::new();
    from.by_ref().take(MARK).read_to_end(&mut start)?;
    if start.starts_with(&[0x1f, 0x8b]) {
        ensure!(
            gzip_layers > 0,
            "the file is gzipped more than {GZIP_LAYERS} times"
        );
        let whole: Box<dyn Read + 'a> = Box::new(Cursor::new(start).chain(from));
        let inner = Gunzip(flate2::read::MultiGzDecoder::new(whole));
        return decode(Box::new(inner), gzip_layers - 1);
    }
    let compressed = COMPRESSED.iter().find(|(mark, ..)| start.starts_with(mark));
    if let Some((_, name, command)) = compressed {
        bail!("the file is compressed with {name}: decompress it first, with `{command} FILE`");
    }
    if start.starts_with(b"JEPSEN") {
        bail!("this is Jepsen's binary format: pass the history.edn of the same run");
    }
    let (skipped, units): (usize, fn([u8; 2]) -> u16) = match &start[..] {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            bail!("the file is in UTF-32: save it as UTF-8")
        }
        [0xff, 0xfe, ..] => (2, u16::from_le_bytes),
        [0xfe, 0xff, ..] => (2, u16::from_be_bytes),
        // Every history begins with an ASCII character.
        [1..=127, 0, ..] => (0, u16::from_le_bytes),
        [0, 1..=127, ..] => (0, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, text @ ..] => {
            return Ok(Box::new(Cursor::new(text.to_vec()).chain(from)));
        }
        _ => return Ok(Box::new(Cursor::new(start).chain(from))),
    };
    Ok(Box::new(Utf16 {
        source: from,
        unit: units,
        undecoded: start[skipped..].to_vec(),
        decoded: Cursor::default(),
    }))
}

/// Decodes UTF-16 piece by piece, so that the limits on entries and texts apply to it too.
struct Utf16<R> {
    source: R,
    unit: fn([u8; 2]) -> u16,
    undecoded: Vec<u8>,
    decoded: Cursor<Vec<u8>>,
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.decoded.read(buffer)?;
        if count > 0 || buffer.is_empty() {
            return Ok(count);
        }
        let mut piece = self.source.by_ref().take(UTF16_PIECE);
        let is_last = (piece.read_to_end(&mut self.undecoded)? as u64) < UTF16_PIECE;
        let mut units: Vec<u16> = self
            .undecoded
            .chunks_exact(2)
            .map(|pair| (self.unit)([pair[0], pair[1]]))
            .collect();
        // The second half of a surrogate pair may be in the next piece.
        units.pop_if(|unit| !is_last && (0xd800..0xdc00).contains(unit));
        self.undecoded.drain(..2 * units.len());
        let text = String::from_utf16(&units)
            .ok()
            .filter(|_| !is_last || self.undecoded.is_empty())
            .ok_or_else(|| io::Error::other("the file is in UTF-16, and damaged or cut off"))?;
        self.decoded = Cursor::new(text.into_bytes());
        self.decoded.read(buffer)
    }
}

/// A gzipped file, which says so if it is damaged.
struct Gunzip<R: Read>(flate2::read::MultiGzDecoder<R>);

impl<R: Read> Read for Gunzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(buffer);
        read.map_err(|error| {
            io::Error::other(format!(
                "the file is gzipped, and damaged or cut off: {error}"
            ))
        })
    }
}

/// Why bytes are no text, of which so many lines came before.
pub(super) fn invalid(bytes: &[u8], error: Utf8Error, lines_before: u32) -> Error {
    let valid = error.valid_up_to();
    let is_text = |byte: &u8| *byte >= b' ' || byte.is_ascii_whitespace();
    if !bytes.iter().take(1000).all(is_text) {
        return no_history("it is binary data");
    }
    anyhow!(
        "line {} is not UTF-8, because of the byte 0x{:02x}: the file is in an older encoding, such as Windows-1252. \
         Save it as UTF-8",
        lines_before + lines(&bytes[..valid]) + 1,
        bytes[valid],
    )
}

/// The number of line ends, as any system writes them.
pub(super) fn lines(bytes: &[u8]) -> u32 {
    let ends = bytes.iter().enumerate().filter(|(at, byte)| {
        **byte == b'\n' || (**byte == b'\r' && bytes.get(at + 1) != Some(&b'\n'))
    });
    ends.count() as u32
}
