//! `book-unpack`: decompresses LZMA from stdin to stdout.
//!
//! The book's simulator is compressed with LZMA, because gzip would make it two-thirds larger. Browsers cannot
//! decompress LZMA, so each page first loads this program as a 31 KB WebAssembly module.

use std::io::{self, Read, Write};

/// The memory limit for decompression, in KiB.
const MAX_MEMORY_KIB: u32 = 64 << 10;

fn main() -> io::Result<()> {
    let mut reader =
        lzma_rust2::LzmaReader::new_mem_limit(io::stdin().lock(), MAX_MEMORY_KIB, None)?;
    let mut unpacked = Vec::new();
    reader.read_to_end(&mut unpacked)?;
    io::stdout().write_all(&unpacked)
}
