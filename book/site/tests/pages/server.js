// Serves the built site over HTTP, on this machine.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname } from 'node:path';

import { SITE } from './site.js';

const TYPES = { '.html': 'text/html', '.css': 'text/css', '.js': 'text/javascript', '.svg': 'image/svg+xml' };
/** As on GitHub Pages, the site is not at the root of its host. */
const PREFIX = '/glomers/';

const server = createServer(async ({ url }, response) => {
  const path = new URL(url, 'http://localhost').pathname;
  const file = new URL(`./${path.slice(PREFIX.length)}`, SITE);
  const content = path.startsWith(PREFIX) ? await readFile(file).catch(() => undefined) : undefined;
  const type = TYPES[extname(path)] ?? 'application/octet-stream';
  response.writeHead(content ? 200 : 404, { 'Content-Type': type, Connection: 'close' });
  response.end(content);
}).listen(0, '127.0.0.1');
const listening = once(server.unref(), 'listening');

/** Returns the address of the site's root. */
export async function servedSite() {
  await listening;
  return `http://127.0.0.1:${server.address().port}${PREFIX}`;
}
