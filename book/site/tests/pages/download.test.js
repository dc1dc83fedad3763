// What a page says if the simulator does not arrive.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { withPage } from './browser.js';
import { servedSite } from './server.js';
import { SITE } from './site.js';

/** @type {Record<string, { file: string, handle: (route: import('playwright-core').Route) => Promise<void> }>} */
const FAILURES = {
  'a lost connection': { file: 'clusters.wasm.lzma', handle: (route) => route.abort() },
  'a missing file': { file: 'unpack.wasm.gz', handle: (route) => route.fulfill({ status: 404 }) },
  "a proxy's page": { file: 'unpack.wasm.gz', handle: (route) => route.fulfill({ body: '<h1>Sign in</h1>' }) },
  'half a file': {
    file: 'clusters.wasm.lzma',
    handle: async (route) => route.fulfill({ body: (await (await route.fetch()).body()).subarray(0, 50_000) }),
  },
  'a missing script beside a file:// page': { file: 'clusters.js', handle: (route) => route.abort() },
};

for (const [name, { file, handle }] of Object.entries(FAILURES)) {
  test(`after ${name}, the page says that the download failed`, async () => {
    const root = file === 'clusters.js' ? SITE.href : await servedSite();
    await withPage(
      `${root}challenges/echo/index.html`,
      async (page) => {
        await page.locator('#summary', { hasNotText: 'Starting' }).waitFor();
        const text = await page.locator('#stage').innerText();
        assert.match(text, /^The download of the simulator failed/);
        assert.doesNotMatch(text, /browser|Kill/);
      },
      { before: (page) => page.route(`**/${file}`, handle), expectedError: /^Failed to load resource/ },
    );
  });
}
