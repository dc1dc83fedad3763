//! Decompresses a file and converts its text to UTF-8.
//!
//! Eddy uses this module to read histories and other input files, such as node lists and test suite
//! files.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;
use std::str::Utf8Error;

use anyhow::{Error, Result, anyhow, bail, ensure};
use encoding_rs_io::DecodeReaderBytesBuilder;

use super::format::not_a_history_error;

/// The unsupported compression formats. Each tuple has a format's magic bytes, its name, and the
/// command that decompresses it.
const UNSUPPORTED_COMPRESSION_FORMATS: [(&[u8], &str, &str); 5] = [
    (b"\x28\xb5\x2f\xfd", "zstd", "zstd -dc"),
    (b"\xfd7zXZ\0", "xz", "xz -dc"),
    (b"BZh", "bzip2", "bzip2 -dc"),
    (b"PK\x03\x04", "zip", "unzip -p"),
    (b"\x04\x22\x4d\x18", "lz4", "lz4 -dc"),
];

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];

/// The number of leading bytes that are examined to tell binary data from text in another encoding.
const BINARY_PROBE_BYTES: usize = 1000;

/// The number of leading bytes that are examined to identify the format of a file.
const MAGIC_LENGTH: u64 = 8;

/// The maximum length of the text that [`read_text`] returns, in bytes. Test suite files, fault
/// schedules and node lists are far shorter.
#[doc(hidden)]
pub const MAX_TEXT_BYTES: usize = 16 << 20;

/// The maximum number of nested gzip layers. More than one layer is allowed, because a gzipped file
/// can be gzipped again when it is downloaded. The limit prevents an endless loop on a file that
/// decompresses to itself.
const MAX_GZIP_LAYERS: usize = 3;

/// Reads a text file. The file may be in UTF-8, or in UTF-16 with a byte order mark, and may be
/// gzipped.
///
/// # Errors
///
/// Returns an error if the file cannot be read, is in another encoding, or is longer than
/// [`MAX_TEXT_BYTES`].
#[doc(hidden)]
pub fn read_text(path: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    decoding_reader(File::open(path)?)?
        .take(MAX_TEXT_BYTES as u64 + 1)
        .read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() <= MAX_TEXT_BYTES,
        "the file is longer than the limit of {} MiB",
        MAX_TEXT_BYTES >> 20
    );
    String::from_utf8(bytes)
        .map_err(|error| invalid_utf8_error(error.as_bytes(), error.utf8_error(), 0))
}

/// Wraps a reader so that it yields decompressed UTF-8.
///
/// # Errors
///
/// Returns an error if the encoding or compression is not supported. The error tells the user what
/// to do.
pub(in crate::reader) fn decoding_reader<'a>(input: impl Read + 'a) -> Result<Box<dyn Read + 'a>> {
    decode(Box::new(input), MAX_GZIP_LAYERS)
}

fn decode<'a>(
    mut input: Box<dyn Read + 'a>,
    remaining_gzip_layers: usize,
) -> Result<Box<dyn Read + 'a>> {
    let mut header = Vec::new();
    input.by_ref().take(MAGIC_LENGTH).read_to_end(&mut header)?;
    if header.starts_with(GZIP_MAGIC) {
        ensure!(
            remaining_gzip_layers > 0,
            "the file is gzipped more than {MAX_GZIP_LAYERS} times"
        );
        let compressed_stream: Box<dyn Read + 'a> = Box::new(Cursor::new(header).chain(input));
        let inner = GzipDecoder(flate2::read::MultiGzDecoder::new(compressed_stream));
        return decode(Box::new(inner), remaining_gzip_layers - 1);
    }
    let compression_format = UNSUPPORTED_COMPRESSION_FORMATS
        .iter()
        .find(|(magic, ..)| header.starts_with(magic));
    if let Some((_, name, command)) = compression_format {
        bail!("the file is compressed with {name}: decompress it first, with `{command} FILE`");
    }
    if header.starts_with(b"JEPSEN") {
        bail!("this is Jepsen's binary format: pass the history.edn of the same run");
    }
    // These files would decode without an error, to a text that is full of NUL characters.
    if let [0, ..] | [1..=127, 0, ..] | [0xff, 0xfe, 0, 0, ..] = header[..] {
        bail!(
            "the file is binary, in UTF-32, or in UTF-16 without a byte order mark: save it as UTF-8"
        );
    }
    // UTF-8 passes through unchanged, so that the caller can name the line of an invalid byte.
    let text = DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(Cursor::new(header).chain(input));
    Ok(Box::new(text))
}

/// A gzip decoder whose errors explain that the file is damaged.
struct GzipDecoder<R: Read>(flate2::read::MultiGzDecoder<R>);

impl<R: Read> Read for GzipDecoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| {
            io::Error::other(format!(
                "the file is gzipped, but is damaged or cut off: {error}"
            ))
        })
    }
}

/// Returns the error for bytes that are not valid UTF-8. `lines_before` is the number of lines in
/// the file before `bytes`.
pub(super) fn invalid_utf8_error(bytes: &[u8], error: Utf8Error, lines_before: u32) -> Error {
    let valid_length = error.valid_up_to();
    let is_text = |byte: &u8| *byte >= b' ' || byte.is_ascii_whitespace();
    if !bytes.iter().take(BINARY_PROBE_BYTES).all(is_text) {
        return not_a_history_error("it is binary data");
    }
    anyhow!(
        "line {} is not UTF-8, because of the byte 0x{:02x}: the file is in an older encoding, such as Windows-1252. \
         Save it as UTF-8",
        lines_before + count_line_endings(&bytes[..valid_length]) + 1,
        bytes[valid_length],
    )
}

/// Counts the line endings, which can be LF, CRLF or CR.
pub(super) fn count_line_endings(bytes: &[u8]) -> u32 {
    let line_endings = bytes.iter().enumerate().filter(|(index, byte)| {
        **byte == b'\n' || (**byte == b'\r' && bytes.get(index + 1) != Some(&b'\n'))
    });
    line_endings.count() as u32
}
