// Tests a lesson and the editor in any browser, over HTTP and from file://.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname } from 'node:path';

import { INSIDE, SITE, solution } from './site.js';

/** Opens a page and awaits an expression in it. @typedef {(url: string, script: string) => Promise<void>} Visit */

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

/**
 * @param {import('node:test').TestContext} context
 * @param {Visit} visit
 */
export async function smoke(context, visit) {
  await listening;
  const roots = { 'over HTTP': `http://127.0.0.1:${server.address().port}${PREFIX}`, 'from file://': SITE.href };
  /** @param {string} call */
  const script = (call) => `(() => { ${INSIDE}; return inside.${call}; })()`;
  for (const [name, root] of Object.entries(roots)) {
    await context.test(`a lesson gives its verdicts ${name}`, () =>
      visit(`${root}challenges/kafka/index.html`, script('smokeLesson()')),
    );
    await context.test(`own code runs and its errors have lines ${name}`, () =>
      visit(`${root}challenges/echo/own.html`, script(`smokeWorkshop(${JSON.stringify(solution('echo'))})`)),
    );
  }
}
