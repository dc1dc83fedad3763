//! Compresses and base64-encodes data for embedding in an HTML page.

use std::borrow::Cow;
use std::io::{self, BufWriter, Write};

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;

/// Calls `write` to produce the data, compresses the data with gzip, and encodes the result as base64.
fn compress_and_encode(
    write: impl FnOnce(&mut BufWriter<GzEncoder<Vec<u8>>>) -> io::Result<()>,
) -> String {
    let mut encoder = BufWriter::new(GzEncoder::new(Vec::new(), Compression::fast()));
    let write_result = write(&mut encoder);
    let gzip_bytes = write_result.and_then(|()| encoder.into_inner()?.finish());
    base64(&gzip_bytes.expect("writing to memory cannot fail"))
}

/// Serializes data as JSON, then compresses and base64-encodes the JSON.
pub(crate) fn pack_json(data: &impl Serialize) -> String {
    compress_and_encode(|out| Ok(serde_json::to_writer(out, data)?))
}

/// Joins lines with newlines, then compresses and base64-encodes the text.
pub(crate) fn pack_lines(lines: &[Cow<'_, str>]) -> String {
    compress_and_encode(|out| {
        for (i, line) in lines.iter().enumerate() {
            if i > 0 {
                out.write_all(b"\n")?;
            }
            out.write_all(line.as_bytes())?;
        }
        Ok(())
    })
}

/// Encodes bytes as standard base64.
pub fn base64(bytes: &[u8]) -> String {
    BASE64_STANDARD.encode(bytes)
}
