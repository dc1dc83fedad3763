// Bundles the scripts of the site: node bundle.mjs OUT
//
// The bundles are classic scripts, because browsers do not load modules from file:// addresses.

import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { build } from 'esbuild';

import { readRuntime } from '../own/runtime.mjs';

const site = fileURLToPath(new URL('.', import.meta.url));
const out = resolve(process.argv[2]);

/** @type {import('esbuild').BuildOptions} */
const common = {
  absWorkingDir: site,
  bundle: true,
  format: 'iife',
  target: 'es2022',
  minify: true,
  metafile: true,
  legalComments: 'none',
  banner: { js: '/*! The licences of the bundled libraries are in licences.txt. */' },
};
const RUNTIME = JSON.stringify(readRuntime());

// A page on file:// cannot start a worker from a file, so each page carries the worker's source text.
const worker = await build({ ...common, entryPoints: ['assets/worker.js'], define: { RUNTIME }, write: false });
const pages = await build({
  ...common,
  entryPoints: [
    { in: 'assets/book.js', out: 'book' },
    { in: 'assets/own/main.js', out: 'own' },
    { in: 'assets/own/own.css', out: 'own' },
  ],
  define: { RUNTIME, WORKER: JSON.stringify(worker.outputFiles[0].text) },
  outdir: out,
});

const inputs = [worker, pages].flatMap(({ metafile }) => Object.keys(metafile.inputs));
const libraries = new Set(inputs.flatMap((path) => path.match(/.*node_modules\/(@[^/]+\/)?[^/]+/)?.[0] ?? []));
writeFileSync(join(out, 'licences.txt'), [...libraries].sort().map(credit).join('\n\n'));

/**
 * Returns the name, version and licence text of a bundled package.
 * @param {string} library  its directory, relative to this file
 */
function credit(library) {
  const directory = join(site, library);
  const { name, version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  const licence = readdirSync(directory).find((file) => /^licen[cs]e/i.test(file));
  if (!licence) throw new Error(`${name} is bundled, but has no licence file to credit`);
  return `==== ${name} ${version} ====\n\n${readFileSync(join(directory, licence), 'utf8').trim()}\n`;
}
