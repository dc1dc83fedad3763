//! `book-unpack`: decompresses LZMA from stdin to stdout.
//!
//! The book runs a simulator in the browser. The simulator's file is compressed with LZMA, because a gzip file would be
//! two-thirds larger. Browsers cannot decompress LZMA, so each page first loads this program, which compiles to 31 KB
//! of WebAssembly.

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
