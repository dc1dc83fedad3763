// The built site, whose directory BOOK_SITE names, and the sources that the tests compare it with.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { buildSync } from 'esbuild';

assert.ok(process.env.BOOK_SITE, 'BOOK_SITE must name the directory of the built site');

export const SITE = pathToFileURL(`${resolve(process.env.BOOK_SITE)}/`);
export const CHALLENGES = new URL('../../../../challenges/', import.meta.url);

/** A script that defines the global `inside`, with the exports of `inside/index.js`. */
export const INSIDE = buildSync({
  entryPoints: [fileURLToPath(new URL('inside/index.js', import.meta.url))],
  bundle: true,
  globalName: 'inside',
  footer: { js: 'globalThis.inside = inside;' },
  write: false,
}).outputFiles[0].text;

/** Returns the names of the challenges that have a `lesson.toml`. */
export function lessons() {
  return readdirSync(CHALLENGES).filter((name) => existsSync(new URL(`${name}/lesson.toml`, CHALLENGES)));
}

/** Returns the path and the HTML of every page. */
export function pages() {
  const paths = readdirSync(SITE, { recursive: true }).filter((path) => path.endsWith('.html'));
  return paths.sort().map((path) => ({ path, html: readFileSync(new URL(path, SITE), 'utf8') }));
}

/** @param {string} name  of a workload */
export function solution(name) {
  return readFileSync(new URL(`../../../own/solutions/${name}.js`, import.meta.url), 'utf8');
}
