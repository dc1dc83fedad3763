//! Writes the assets that all pages share: the style sheet, the scripts and the compressed WebAssembly simulator.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use flate2::Compression;
use flate2::write::GzEncoder;
use lzma_rust2::{LzmaOptions, LzmaWriter};
use serde_json::json;

use crate::page::PREVIEW;

/// The style sheets of Eddy's pages, followed by the book's own.
const STYLES: [&str; 4] = [
    "maelstrom/src/report/assets/page.css",
    "maelstrom/src/report/assets/cluster/cluster.css",
    "maelstrom/src/report/assets/story/story.css",
    "book/site/assets/book.css",
];

/// The file name of the WebAssembly decompressor, which is built in the same directory as the simulator.
const UNPACKER: &str = "book-unpack.wasm";

/// The size of the LZMA dictionary in bytes. It covers the whole module, and decompression needs this much memory.
const DICTIONARY_SIZE: u32 = 8 << 20;

/// Writes the assets to the root of the site. A draft build uses faster, weaker compression.
pub fn write(repository: &Path, module: &Path, out: &Path, is_draft: bool) -> Result<()> {
    let styles = STYLES
        .iter()
        .map(|path| fs::read_to_string(repository.join(path)).with_context(|| (*path).to_owned()));
    fs::write(out.join("book.css"), styles.collect::<Result<String>>()?)?;
    let read =
        |path: &Path| fs::read(path).with_context(|| format!("the module {}", path.display()));
    let unpacker = gzip(&read(&module.with_file_name(UNPACKER))?)?;
    let simulator = lzma(&read(module)?, if is_draft { 0 } else { 9 })?;
    fs::write(out.join("unpack.wasm.gz"), &unpacker)?;
    fs::write(out.join("clusters.wasm.lzma"), &simulator)?;
    // Pages opened from a `file:` URL load the same two files from a script instead.
    let encoded_modules = [unpacker, simulator].map(|packed| BASE64_STANDARD.encode(packed));
    let script = format!("globalThis.CLUSTERS = {};\n", json!(encoded_modules));
    fs::write(out.join("clusters.js"), script)?;
    let preview = repository.join("book/site/assets").join(PREVIEW);
    fs::copy(&preview, out.join(PREVIEW)).with_context(|| format!("{}", preview.display()))?;
    bundle(repository, out)
}

/// Writes the scripts, the editor's style sheet and the licenses of the bundled libraries.
fn bundle(repository: &Path, out: &Path) -> Result<()> {
    ensure!(
        repository.join("book/node_modules").is_dir(),
        "the book's JavaScript libraries are missing: run `npm ci --prefix book`"
    );
    let status = Command::new("node")
        .arg(repository.join("book/site/bundle.mjs"))
        .arg(out)
        .status()
        .context("cannot run `node`: building the book needs Node.js 20 or later")?;
    ensure!(status.success(), "bundling the book's scripts failed");
    Ok(())
}

fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}

fn lzma(bytes: &[u8], preset: u32) -> Result<Vec<u8>> {
    let options = LzmaOptions {
        dict_size: DICTIONARY_SIZE,
        ..LzmaOptions::with_preset(preset)
    };
    let mut encoder = LzmaWriter::new_use_header(Vec::new(), &options, Some(bytes.len() as u64))?;
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}
